<!--
  The current task in big type: one round at a time, beside its drawing. The votes appear when the teacher shows them,
  and the right answer when the teacher reveals it. The parent creates a new board for each task.
-->
<script lang="ts">
  import { untrack } from "svelte";
  import { unbroken } from "../lab/lessons/lesson.ts";
  import { ballotOf } from "./ballots.ts";
  import { type Marking, isCorrect } from "./marking.ts";
  import type { Pupil } from "./pupil.ts";
  import TaskStage from "./TaskStage.svelte";
  import type { TeacherState } from "./teacher-state.svelte.ts";
  import VoteTally from "./VoteTally.svelte";
  import WallText from "./WallText.svelte";

  type Props = { room: TeacherState; pupils: readonly Pupil[]; place: string; marking: Marking; round: number };
  let { room, pupils, place, marking, round }: Props = $props();

  const { questions, introduction, discuss } = untrack(() => marking);
  const isOwn = untrack(() => room.questions.has(place));

  /** The round whose votes are shown. */
  let uncovered = $state<number>();

  const question = $derived(questions[round]!);
  const isRevealed = $derived(room.isRevealed(round));
  const isLast = $derived(round === questions.length - 1);
  const showsVotes = $derived(isRevealed || uncovered === round || question.isSelfReported);
  const ballots = $derived(pupils.flatMap((pupil) => ballotOf(pupil, place, round) ?? []));
  const found = (vote: "first" | "last") => ballots.filter((ballot) => isCorrect(question, ballot[vote])).length;

  function step(event: MouseEvent): void {
    // A double click must not skip a step.
    if (event.detail < 2) void (isRevealed ? room.ask(round + 1) : room.reveal(round));
  }
</script>

<div class={["board", { own: isOwn }]}>
  {#if !isOwn}
    <!-- A simulation cannot run backwards, so a round that is held back again gets a new one. -->
    {#key `${round} ${isRevealed}`}<TaskStage {place} {round} {isRevealed} />{/key}
  {/if}
  <WallText label="The question" scaleMax={isOwn ? 1.8 : 1.25}>
    {#if introduction !== undefined && round === 0 && !showsVotes}
      <p class="soft" data-testid="teach-introduction">{unbroken(introduction)}</p>
    {/if}
    <p class={["question", { known: isRevealed && !isOwn }]} dir="auto" data-testid="teach-question">
      {unbroken(question.words)}
    </p>
    {#if showsVotes}
      <VoteTally {question} {ballots} {isRevealed} />
    {:else if question.offered.length > 0}
      <ul class={{ short: question.offered.every(({ length }) => length <= 12) }}>
        {#each question.offered as words (words)}<li>{words}</li>{/each}
      </ul>
    {/if}
    {#if showsVotes && !isRevealed && !question.isSelfReported && (room.hold.isOn || isOwn)}
      <p><strong>Convince someone who voted differently, then vote again.</strong></p>
    {/if}
    {#if isRevealed && question.solution !== undefined}
      <p data-testid="teach-right">
        {#if ballots.length > 0}
          <strong>{found("first")} of {ballots.length} were right at first, {found("last")} in the end.</strong>
        {/if}
        {question.solution().why}
      </p>
      {#if discuss !== undefined && isLast}
        <p class="discuss" data-testid="teach-discuss"><strong>Discuss:</strong> {discuss}</p>
      {/if}
    {/if}

    {#snippet controls()}
      {#if !isRevealed || !isLast}
        <button class="primary" data-testid="teach-step" disabled={room.list === "loading"} onclick={step}>
          {isRevealed ? "Next question" : question.solution === undefined ? "End the vote" : "Reveal the answer"}
        </button>
      {/if}
      {#if !isRevealed && !question.isSelfReported}
        <button data-testid="teach-show" onclick={() => (uncovered = showsVotes ? undefined : round)}>
          {showsVotes ? "Hide" : "Show"} the votes
        </button>
      {/if}
      {#if questions.length > 1}
        <div class="rounds" role="group" aria-label="Questions of this lesson">
          {#each questions.keys() as i (i)}
            <button aria-label="Question {i + 1}" aria-pressed={i === round} onclick={() => room.ask(i)}>
              {i + 1}
            </button>
          {/each}
        </div>
      {/if}
    {/snippet}
  </WallText>
</div>

<style>
  .board {
    display: grid;
    grid-template: minmax(0, 1fr) / minmax(0, 1fr) minmax(0, 1fr);
    gap: 0.5em;
  }
  .own {
    grid-template-columns: minmax(0, 1fr);
  }
  .question {
    font-size: 1.2em;
    font-weight: 600;
    line-height: 1.2;
  }
  .known {
    font-size: 1em;
  }
  ul {
    display: grid;
    gap: 0.3em;
  }
  .short {
    display: flex;
    flex-wrap: wrap;
  }
  li {
    padding: 0.25em 0.7em;
    border: 2px solid var(--line);
    border-radius: var(--round);
    white-space: pre-wrap;
  }
  .discuss {
    padding: 0.3em 0.7em;
    border-left: 4px solid var(--heed);
    background: var(--heed-paper);
  }
  .rounds {
    display: flex;
    gap: 0.2em;
    margin-left: auto;
  }
  .rounds button {
    padding-inline: 0.7em;
  }
  [aria-pressed="true"] {
    border: 2px solid var(--act);
    color: var(--act);
  }
  @media (max-width: 50rem) {
    .board {
      grid-template: none / minmax(0, 1fr);
    }
  }
</style>
