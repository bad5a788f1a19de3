<!-- The steps of a counterexample beside the ring. Pressing a step plays it. -->
<script lang="ts">
  import { wait } from "../lessons/lesson.ts";
  import type { LabSession } from "../session.svelte.ts";
  import type { Replay } from "./replay-link.ts";
  import { EXERCISE_TITLES } from "./titles.ts";

  let { session, replay, restore }: { session: LabSession; replay: Replay; restore: () => void } = $props();

  const { steps } = $derived(replay);
  const current = $derived(steps.findIndex(({ endsAt }) => session.scene.now <= endsAt));
  const hasDiverged = $derived((void session.scene, session.link?.run.acts.at(-1) !== replay.run.acts.at(-1)));

  function play(first: number, last: number): void {
    const from = steps[first - 1]?.endsAt ?? 0;
    session.finish();
    session.seek(from);
    session.show([wait(steps[last]!.endsAt - from)]);
  }
</script>

<section class="card snug task" aria-labelledby="replay-title" data-testid="replay">
  <div>
    <p class="small soft">{EXERCISE_TITLES[replay.id]}</p>
    <h2 id="replay-title" class="minor">A counterexample</h2>
  </div>
  <p class="bad breaks" data-testid="replay-failure">{replay.failure}</p>
  <ol>
    {#each steps as { says }, i (i)}
      <li>
        <button class="plain" aria-current={i === current && "step"} disabled={hasDiverged} onclick={() => play(i, i)}>
          <span class="numbers">{i + 1}.</span>
          <span>{says}</span>
        </button>
      </li>
    {/each}
  </ol>
  <div class="row next">
    {#if hasDiverged}
      <button class="primary" onclick={restore}>Restore the counterexample</button>
      <span class="small soft">You have changed this run.</span>
    {:else}
      <button class="primary" data-testid="replay-play" onclick={() => play(0, steps.length - 1)}>
        Play all steps
      </button>
      {#if session.performing}<button class="plain" onclick={() => session.finish()}>Skip</button>{/if}
    {/if}
  </div>
</section>

<style>
  li button {
    display: flex;
    gap: var(--gap-s);
    align-items: center;
    width: 100%;
    color: var(--ink);
    font-weight: 400;
    line-height: 1.25;
    text-align: left;
  }
  li [aria-current="step"] {
    border-color: var(--act);
    font-weight: 600;
  }
  @media (pointer: fine) {
    li button {
      min-height: 1.75rem;
    }
  }
</style>
