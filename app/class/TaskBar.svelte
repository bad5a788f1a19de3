<!-- The title of the current task, and the controls that apply to the whole class. -->
<script lang="ts">
  import { fragmentBig } from "../lab/place.ts";
  import type { Task } from "./tasks.ts";
  import type { TeacherState } from "./teacher-state.svelte.ts";

  interface Props {
    room: TeacherState;
    next: Task | undefined;
    set: (task: Task | undefined) => Promise<void>;
    /** The address of the shop. */
    shop: string;
    /** Whether members refuse changes to answers. */
    isLocked: boolean;
  }
  let { room, next, set, shop, isLocked }: Props = $props();

  const { on, frozen } = $derived(room.now);

  const isOwn = $derived(room.questions.has(on?.place ?? ""));
  const title = $derived(isOwn ? "A question" : (on?.title ?? "The shop"));

  /** A double click must not skip a task. */
  function goOn(event: MouseEvent): void {
    if (event.detail < 2) void set(next);
  }

  async function hold({ currentTarget: box }: { currentTarget: HTMLInputElement }): Promise<void> {
    await room.holdBack(box.checked);
    box.checked = room.hold.isOn;
  }
</script>

<div class="bar">
  <h2 data-testid="teach-on">{frozen ? "Stopped" : "Now"}: {title}</h2>
  <div class="row controls">
    <label class="check">
      <input type="checkbox" data-testid="teach-hold" checked={room.hold.isOn} onchange={hold} />Hold back results
    </label>
    <button class={{ heed: frozen }} data-testid="teach-freeze" onclick={() => room.set({ frozen: !frozen })}>
      {frozen ? "Continue the class" : "Stop the class"}
    </button>
    {#if next !== undefined || on !== undefined}
      <button class={["next", { primary: on === undefined }]} data-testid="teach-next" onclick={goOn}>
        {next === undefined ? "Finish in the shop" : `Next: ${next.question ? "your question" : next.title}`}
      </button>
    {/if}
    {#if on?.place !== "#/lab/room" && !isOwn}
      <a class="alone" href={on === undefined ? shop : fragmentBig(on.place, true)} target="_blank" rel="noopener">
        Open it in a new tab
      </a>
    {/if}
  </div>
</div>
{#if frozen && isLocked}<p class="card heed" data-testid="teach-locked">Answers are locked until you continue.</p>{/if}
{#if room.failed}
  <p class="bad" role="alert">Your last change could not be saved, so students may not have it. Try again.</p>
{/if}
{#if room.conflict}
  <p class="heed card small" data-testid="teach-siblings">
    Two pages changed this class at the same time. The later change counts, and your next one replaces both.
  </p>
{/if}

<style>
  .bar {
    display: flex;
    flex-wrap: wrap;
    gap: 0 var(--gap);
    align-items: center;
    justify-content: space-between;
  }
  .controls {
    font-size: max(0.6em, var(--small));
  }
  .next {
    max-width: 15em;
    overflow: hidden;
    text-overflow: ellipsis;
    white-space: nowrap;
    border-color: var(--act);
  }
</style>
