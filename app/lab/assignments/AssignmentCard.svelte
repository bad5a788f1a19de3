<!--
  An assignment beside the ring: the task, and the verdict with a hint or an explanation. While the teacher holds the
  result back, an answer is handed in as a vote and nothing is revealed.
-->
<script lang="ts">
  import { tick, untrack } from "svelte";
  import { DELIVERY_WORDS, desk } from "../../class/desk.svelte.ts";
  import { keepSeen } from "../lessons/progress.ts";
  import { fragmentOfPlace } from "../place.ts";
  import type { LabSession } from "../session.svelte.ts";
  import { type Assignment, type Posed, answerTo, answerWords, isRight } from "./assignment.ts";
  import { judgeRun } from "./mark-run.ts";
  import TaskInput from "./TaskInput.svelte";

  type Props = { session: LabSession; posed: Posed; assignment: Assignment; seed: number };
  let { session, posed, assignment, seed }: Props = $props();

  /** The highest number that a practice address accepts. Homework uses the seeds above it. */
  const SEED_MAX = 9_999;

  const { task } = untrack(() => posed);
  const placeOf = (seed: number): string =>
    fragmentOfPlace({ page: "assignment", id: assignment.id, seed, answers: false });
  const place = untrack(() => placeOf(seed));
  const delivery = $derived(desk.pupil?.deliveryOf(place));
  /** The answer that the student has submitted, including before a reload. */
  const handedIn = $derived(desk.pupil?.answerTo(place)?.answer);
  const isHeld = $derived(desk.holds(place, 0));

  let chosen = $state.raw<readonly string[]>([]);
  /** The last answer submitted on this page. A hands-on task is judged at that moment, which yields its hint. */
  let given = $state.raw<{ readonly answer: readonly string[]; readonly hint?: string | undefined }>();
  let feedback: HTMLElement | undefined = $state();
  let shown = $state(false);

  /** Computed on first use, because it simulates a cluster. */
  const right = $derived(task.by === "doing" ? ["done"] : answerTo(posed));
  const verdict = $derived(given === undefined || isHeld ? undefined : isRight(given.answer, right));

  // A vote that was cast before a reload still gets its verdict when the teacher releases the result.
  $effect(() => {
    if (!isHeld || handedIn === undefined || given !== undefined) return;
    given = { answer: handedIn };
    if (task.by === "choosing") chosen = handedIn;
  });
  $effect(() => {
    if (verdict === true) void keepSeen(`solved/${assignment.id}`, 1);
  });
  // On a phone, the result would otherwise appear below the fold.
  $effect(() => {
    void verdict;
    if (given !== undefined) void tick().then(() => feedback?.scrollIntoView({ block: "nearest" }));
  });

  function check(event: SubmitEvent): void {
    event.preventDefault();
    if (task.by === "choosing") given = { answer: chosen };
    else {
      const { done, hint } = judgeRun(posed, session.link!, () => session.time.world);
      given = { answer: done ? ["done"] : [], hint };
    }
    desk.handIn(place, given.answer);
  }
  function see(): void {
    shown = true;
    // The question is about the posed cluster, so undo the student's experiments first.
    session.begin(posed.options);
    session.prepare({ ...posed, rounds: [] }, 0);
    session.show(task.moves);
  }
</script>

<section
  class="card stack task"
  aria-labelledby="assignment-title"
  data-testid="assignment"
  data-assignment={assignment.id}
  data-seed={seed}
>
  <div class="heading">
    <h2 id="assignment-title">{assignment.title}</h2>
    <p class="small soft">Number {seed} · <a href={placeOf((seed % SEED_MAX) + 1)}>Next number</a></p>
  </div>
  <form id="assignment-form" class="snug" onsubmit={check}>
    <TaskInput {session} {posed} bind:chosen revealed={verdict === true} onStartAgain={() => (given = undefined)} />
  </form>
  <div class={["feedback snug", { unseen: given === undefined && handedIn === undefined }]} bind:this={feedback}>
    {#if delivery !== undefined && handedIn !== undefined}
      <p class={["card", { heed: delivery !== "arrived" }]} data-testid="assignment-kept" data-delivery={delivery}>
        {DELIVERY_WORDS[delivery]}
        {#if task.by === "choosing"}<span class="soft">You answered: {answerWords(posed, handedIn)}.</span>{/if}
      </p>
    {/if}
    <div role="status">
      {#if given !== undefined && isHeld}
        <p class="outcome" data-testid="assignment-held">
          You can change your vote until your teacher shows the result.
        </p>
      {:else if given !== undefined}
        <p class="outcome" data-testid="assignment-outcome" data-right={verdict}>
          {#if verdict}
            <strong>✓ {task.by === "doing" ? "Done." : "Right."}</strong> {posed.why}
          {:else if task.by === "doing"}
            <strong>✗ Not yet.</strong> {given.hint}
          {:else}
            <strong>✗ Not right.</strong> {task.hint(given.answer, right)}
          {/if}
        </p>
      {/if}
    </div>
    {#if verdict && assignment.discuss !== undefined}
      <p class="small soft">To think about: {assignment.discuss}</p>
    {/if}
  </div>
  <div class="row next">
    <button
      form="assignment-form"
      class={{ primary: !verdict }}
      data-testid="assignment-check"
      disabled={task.by === "choosing" && chosen.length === 0}
    >
      {isHeld
        ? given === undefined
          ? "Vote"
          : "Change my vote"
        : `Check my ${task.by === "doing" ? "work" : "answer"}`}
    </button>
    {#if verdict && task.by === "choosing" && task.moves.length > 0}
      <button
        class="primary"
        data-testid="assignment-see"
        onclick={() => (session.performing ? session.finish() : see())}
      >
        {session.performing ? "Skip to the end" : shown ? "See it again" : "See it happen"}
      </button>
    {/if}
  </div>
</section>

<style>
  .heading {
    display: flex;
    flex-wrap: wrap;
    gap: 0 var(--gap);
    align-items: baseline;
    justify-content: space-between;
  }
  /* Keeps the verdict clear of the buttons, which stick to the bottom of the card. */
  .feedback {
    scroll-margin-bottom: calc(var(--touch) + var(--gap-l));
  }
  .outcome[data-right="false"] {
    border-color: var(--heed);
  }
  @media (max-width: 40rem) {
    .feedback {
      font-size: 0.875rem;
    }
  }
</style>
