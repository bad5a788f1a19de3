<!-- The current task and the teacher's controls. Answers stay hidden until revealed, and are shown without names. -->
<script lang="ts">
  import { fragmentBig } from "../lab/place.ts";
  import type { Pupil } from "./pupil.ts";
  import { type Task, markingOf, tally } from "./tasks.ts";
  import type { TeacherState } from "./teacher-state.svelte.ts";

  interface Props {
    room: TeacherState;
    pupils: readonly Pupil[];
    next: Task | undefined;
    set: (task: Task | undefined) => Promise<void>;
    /** The address of the shop. */
    shop: string;
    /** Whether members refuse changes to answers. */
    isLocked: boolean;
  }
  let { room, pupils, next, set, shop, isLocked }: Props = $props();

  let uncovered = $state<string>();
  const { on, frozen } = $derived(room.now);
  const marking = $derived(on && markingOf(on.place));
  const shows = $derived(on !== undefined && uncovered === on.place);
  const given = $derived(pupils.flatMap(({ answers }) => answers.filter(({ task }) => task === on?.place)));

  /** A double click must not skip a task. */
  function goOn(event: MouseEvent): void {
    if (event.detail < 2) void set(next);
  }
</script>

<section class="card stack" class:heed={frozen} aria-labelledby="task-title">
  <div class="row spread">
    <h2 id="task-title" data-testid="teach-on">{frozen ? "Stopped" : "Now"}: {on?.title ?? "The shop"}</h2>
    <a href={on === undefined ? shop : fragmentBig(on.place, true)} target="_blank" rel="noopener">
      Open it in a new tab
    </a>
  </div>
  <div class="row">
    {#if next !== undefined || on !== undefined}
      <button class="primary" data-testid="teach-next" onclick={goOn}>
        {next === undefined ? "Finish in the shop" : `Next: ${next.title}`}
      </button>
    {/if}
    <button data-testid="teach-freeze" onclick={() => room.set({ frozen: !frozen })}>
      {frozen ? "Continue the class" : "Stop the class"}
    </button>
    {#if on !== undefined}
      <button data-testid="teach-show" onclick={() => (uncovered = shows ? undefined : on.place)}>
        {shows ? "Hide" : "Show"} the answers
      </button>
    {/if}
  </div>
  {#if marking === undefined}<p>Scan the code, type your name, and put a book into your cart.</p>
  {:else if !shows}<p>{marking.questions[0]?.words}</p>{/if}
  {#if frozen && isLocked}<p data-testid="teach-locked">Answers are locked until you continue.</p>{/if}
  {#if room.failed}
    <p class="bad" role="alert">Your last change could not be saved, so pupils may not have it. Try again.</p>
  {/if}
  {#if room.conflict}
    <p class="heed card small" data-testid="teach-siblings">
      Two pages changed this class at the same time. The later change counts, and your next one replaces both.
    </p>
  {/if}
  {#if shows && marking !== undefined}
    {#each marking.questions as question, i (i)}
      <p>{question.words}</p>
      <ul class="tight" data-testid="teach-tally">
        {#each tally( question, given.map(({ answer }) => answer) ) as [said, times] (said)}
          <li class="spread" style:--share="{(100 * times) / given.length}%">
            <span>{said}</span> <strong>{times}</strong>
          </li>
        {:else}
          <li>No answers yet.</li>
        {/each}
      </ul>
    {/each}
    {#if marking.right !== undefined}
      {@const right = given.filter(({ answer }) => marking.right?.is(answer))}
      <p data-testid="teach-right">
        <strong>The right answer: {marking.right.words}.</strong>
        {right.length} of {given.length} found it, {right.filter(({ tries }) => tries === 1).length} at the first try.
        {marking.right.why}
      </p>
    {/if}
  {/if}
</section>

<style>
  button {
    min-height: max(var(--touch), 2.5em);
  }
  a {
    font-size: 0.85em;
  }
  li {
    gap: var(--gap);
    padding-bottom: 0.6em;
    background: linear-gradient(var(--act), var(--act)) 0 100% / var(--share, 0) 0.5em no-repeat;
  }
</style>
