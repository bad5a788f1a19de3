<!-- A history that the student can continue by hand from any step. -->
<script lang="ts">
  import { type Snippet, tick } from "svelte";
  import type { Move, Plan } from "../nodes/plan.ts";
  import type { SteerRequest, Steered, SteeredHistory } from "../steer.ts";
  import MoveList from "./MoveList.svelte";
  import type { Story } from "./story.ts";
  import StoryView from "./StoryView.svelte";

  interface Props {
    story: Story;
    big: boolean;
    actions: Snippet<[Story]> | undefined;
    plan: Plan;
    steer: (request: SteerRequest) => Promise<Steered>;
    /** The headline until the student steers. */
    status?: string;
    /** Whether "Run to the end" is offered. */
    mayFinish?: boolean;
  }
  let { story: original, big, actions, plan, steer, status, mayFinish = true }: Props = $props();

  const UNDO_MAX = 200;

  let trail = $state.raw<readonly SteeredHistory[]>([]);
  let isBusy = $state(false);
  let trouble = $state("");
  let bar: HTMLElement | undefined = $state();

  const latest = $derived(trail.at(-1));
  const story = $derived(latest === undefined ? original : { ...latest.story, exercise: original.exercise });
  const last = $derived(story.steps.length - 1);
  const isOpen = $derived(latest !== undefined && latest.choices.length > 0);

  async function act(action: SteerRequest["action"]): Promise<void> {
    if (isBusy) return;
    [isBusy, trouble] = [true, ""];
    const request = { plan: latest?.plan ?? plan, ownFrom: latest?.ownFrom, action };
    const result = await steer(request).catch((error: unknown) => ({
      error: error instanceof Error ? error.message : String(error),
    }));
    isBusy = false;
    if ("error" in result) trouble = result.error;
    else await show([...trail, result].slice(-UNDO_MAX));
  }

  async function show(next: readonly SteeredHistory[]): Promise<void> {
    if (isBusy) return;
    [trail, trouble] = [next, ""];
    await tick();
    // The button that was pressed may be gone.
    if (document.activeElement === document.body) bar?.focus({ preventScroll: true });
  }
</script>

{#snippet controls(current: number)}
  <!-- Nothing can follow a broken promise. -->
  {const isBroken = $derived(current === last && story.failure !== "")}
  {const from = $derived(story.steps[isBroken ? current - 1 : current]?.position)}
  <div class="bar small" role="group" aria-label="Steering" aria-busy={isBusy} tabindex="-1" bind:this={bar}>
    {#if isOpen && current === last}
      {#if mayFinish}<button onclick={() => act("finish")}>Run to the end</button>{/if}
    {:else if from !== undefined}
      <button class="primary" onclick={() => act({ from })}>Steer from {isBroken ? "the step before" : "here"}</button>
    {/if}
    {#if latest !== undefined}
      <button onclick={() => show(trail.slice(0, -1))}>Undo</button>
      <button class="plain" onclick={() => show([])}>Stop steering</button>
    {/if}
  </div>
  {#if trouble !== ""}<p class="bad small breaks" role="alert">{trouble}</p>{/if}
{/snippet}

{#snippet moves(current: number)}
  {#if isOpen && current === last}
    <MoveList groups={latest?.choices ?? []} make={(move: Move) => void act({ move })} />
  {:else if isOpen}
    <p class="soft">This is an earlier step. Steer from here, or go to the last step to continue.</p>
  {:else}
    <p class="soft">The history has ended. Undo the last move, or steer from an earlier step.</p>
  {/if}
{/snippet}

<StoryView
  {story}
  {big}
  {actions}
  {controls}
  moves={latest && moves}
  status={
    latest === undefined
      ? status
      : isOpen
        ? "You are steering. No promise is broken so far."
        : "The history ran to its end, and kept every promise."
  }
/>

<style>
  .bar {
    display: flex;
    flex-wrap: wrap;
    gap: 0.25rem;
    outline: none;
  }
  button {
    padding-inline: 0.6em;
  }
  @media (pointer: fine) {
    button {
      min-height: 2rem;
    }
  }
  [aria-busy="true"] button {
    cursor: progress;
  }
</style>
