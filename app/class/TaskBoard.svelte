<!--
  The current task in big type: one round at a time, beside its ring. The votes appear when the teacher shows them, and
  the right answer when the teacher reveals it. The parent creates a new board for each task.
-->
<script lang="ts">
  import { untrack } from "svelte";
  import { ballotOf, isCorrect, markingOf } from "./marking.ts";
  import type { Pupil } from "./pupil.ts";
  import TaskRing from "./TaskRing.svelte";
  import type { TeacherState } from "./teacher-state.svelte.ts";
  import VoteTally from "./VoteTally.svelte";

  type Props = { room: TeacherState; pupils: readonly Pupil[]; place: string; round: number };
  let { room, pupils, place, round }: Props = $props();

  const { questions, discuss } = untrack(() => markingOf(place));
  const hasRing = untrack(() => /^#\/lab\/(lesson|assignment)\//.test(place));

  /** The round whose votes are shown. */
  let uncovered = $state<number>();

  const question = $derived(questions[round]!);
  const isRevealed = $derived(room.isRevealed(round));
  const showsVotes = $derived(isRevealed || uncovered === round || question.isSelfReported);
  const ballots = $derived(pupils.flatMap((pupil) => ballotOf(pupil, place, round) ?? []));
  const found = (vote: "first" | "last") => ballots.filter((ballot) => isCorrect(question, ballot[vote])).length;

  function step(): void {
    void (isRevealed ? room.ask(round + 1) : room.reveal(round));
  }
</script>

<div class="board" class:alone={!hasRing}>
  {#if hasRing}{#key round}<TaskRing {place} {round} {isRevealed} />{/key}{/if}
  <section class="card snug" aria-label="The question">
    <p class="question" class:known={isRevealed} data-testid="teach-question">{question.words}</p>
    {#if showsVotes}
      <VoteTally {question} {ballots} {isRevealed} />
    {:else if question.offered.length > 0}
      <ul class="row">
        {#each question.offered as words (words)}<li>{words}</li>{/each}
      </ul>
    {/if}
    {#if question.isSelfReported}
      <p class="soft note">Self-reported: each student’s own page checks the work. Homework is checked by your page.</p>
    {:else if showsVotes && !isRevealed && room.hold.isOn}
      <p><strong>Convince someone who voted differently, then vote again.</strong></p>
    {/if}
    {#if isRevealed}
      <p class="note" data-testid="teach-right">
        {#if ballots.length > 0}
          <strong>{found("first")} of {ballots.length} were right at first, {found("last")} in the end.</strong>
        {/if}
        {question.solution().why}
      </p>
      {#if discuss !== undefined && round === questions.length - 1}
        <p class="discuss" data-testid="teach-discuss"><strong>Discuss:</strong> {discuss}</p>
      {/if}
    {/if}
    <div class="row note controls">
      {#if hasRing && (!isRevealed || round < questions.length - 1)}
        <button class="primary" data-testid="teach-step" onclick={(event) => event.detail < 2 && step()}>
          {isRevealed ? "Next question" : "Reveal the answer"}
        </button>
      {/if}
      {#if !isRevealed && !question.isSelfReported}
        <button data-testid="teach-show" onclick={() => (uncovered = showsVotes ? undefined : round)}>
          {showsVotes ? "Hide" : "Show"} the votes
        </button>
      {/if}
      {#if questions.length > 1}
        <div class="row rounds" role="group" aria-label="Questions of this lesson">
          {#each questions.keys() as i (i)}
            <button aria-label="Question {i + 1}" aria-pressed={i === round} onclick={() => room.ask(i)}>
              {i + 1}
            </button>
          {/each}
        </div>
      {/if}
    </div>
  </section>
</div>

<style>
  .board {
    display: grid;
    grid-template-columns: minmax(0, 2fr) minmax(0, 3fr);
    gap: var(--gap);
  }
  section {
    display: flex;
    flex-direction: column;
  }
  .question {
    font-size: 1.35em;
    font-weight: 600;
    line-height: 1.25;
  }
  .known {
    font-size: 1em;
  }
  li {
    padding: 0.3em 0.8em;
    border: 1px solid var(--line);
    border-radius: var(--round);
    font-size: 1.1em;
  }
  .note {
    font-size: max(0.85em, var(--small));
    line-height: 1.35;
  }
  .discuss {
    padding: 0.3em 0.7em;
    border-left: 4px solid var(--heed);
    background: var(--heed-paper);
    line-height: 1.3;
  }
  .controls {
    margin-top: auto;
  }
  .rounds {
    margin-left: auto;
  }
  [aria-pressed="true"] {
    border: 2px solid var(--act);
    color: var(--act);
  }
  .board.alone {
    display: block;
  }
  @media (max-width: 50rem) {
    .board {
      grid-template-columns: minmax(0, 1fr);
    }
    section {
      order: -1;
    }
    .question {
      font-size: 1.1em;
    }
  }
</style>
