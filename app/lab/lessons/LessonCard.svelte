<!-- A lesson beside the ring: its idea, then for each round: predict, watch with stops at events, compare. -->
<script lang="ts">
  import { tick, untrack } from "svelte";
  import { desk } from "../../class/desk.svelte.ts";
  import NextRow from "../bench/NextRow.svelte";
  import { type LabPlace, fragmentBig, fragmentOfPlace } from "../place.ts";
  import type { LabSession } from "../session.svelte.ts";
  import { lessons } from "./index.ts";
  import type { Lesson, Observation } from "./lesson.ts";
  import LessonFigure from "./LessonFigure.svelte";
  import { forgetLesson, keepRounds } from "./progress.ts";

  type Props = { session: LabSession; lesson: Lesson; predicted: readonly string[]; big: boolean };
  let { session, lesson, predicted, big }: Props = $props();

  /** The predictions of the finished rounds. */
  let done = $state.raw(untrack(() => predicted));
  let step = $state<"intro" | "predict" | "do" | "compare">(untrack(() => done.length) === 0 ? "intro" : "predict");
  let choice = $state<string | undefined>();
  let observed = $state.raw<Observation | undefined>();
  /** True while progress is being saved, so that a second press does not skip a round. */
  let saving = false;
  let card: HTMLElement | null;

  const round = $derived(lesson.rounds[done.length]);
  const number = $derived(lessons.indexOf(lesson) + 1);
  const following = $derived(lessons[number]);
  const isRight = $derived(observed?.answer === choice);
  const asks = $derived(step === "predict" && round !== undefined);
  const words = $derived.by(() => {
    if (round === undefined) return following === undefined ? "All lessons" : "Next lesson";
    return step === "intro" ? "Start" : asks ? "Just show me" : "Continue";
  });

  $effect(() => {
    const hasRun = done.length > 0 || step === "do" || step === "compare";
    session.drawing = {
      without: round && lesson.without,
      valueWords: lesson.valueWords,
      note: hasRun ? lesson.note : undefined,
    };
    card!.scrollTop = 0;
  });
  $effect(() => {
    if (step !== "do" || session.performing || round === undefined) return;
    observed = round.observe(session.scene.world);
    step = "compare";
  });

  function run(prediction: string | undefined): void {
    // The question is about the lesson's own run, so undo the learner's experiments first.
    if (session.touched) backTo(done.length);
    choice = prediction;
    desk.handIn(fragmentOfPlace({ page: "lesson", id: lesson.id }), [...done, prediction ?? ""]);
    step = "do";
    session.pause();
    session.show(round?.moves ?? []);
    document.getElementById("lab-next")?.focus();
  }
  async function next(): Promise<void> {
    if (saving) return;
    if (round === undefined) return go(following ? { page: "lesson", id: following.id } : { page: "lessons" });
    if (asks) return run(undefined);
    if (step === "compare") {
      // The round is saved before it is shown as done.
      const all = [...done, choice ?? ""];
      saving = true;
      await keepRounds(lesson.id, all);
      saving = false;
      done = all;
    }
    step = "predict";
    await focusText();
  }
  async function focusText(): Promise<void> {
    await tick();
    // The learner may have left the page while the round was being saved.
    (card?.querySelector("legend") ?? card?.querySelector("h2"))?.focus();
  }
  function back(): void {
    if (saving) return;
    if (step === "intro") go({ page: "lessons" });
    else if (step !== "predict") backTo(done.length);
    else if (done.length > 0) backTo(done.length - 1);
    else step = "intro";
  }
  /** Returns to the prediction step of a round by replaying a new simulation up to that point. */
  function backTo(index: number): void {
    done = done.slice(0, index);
    step = "predict";
    session.begin(lesson.options);
    session.prepare(lesson, index);
  }
  function go(place: LabPlace): void {
    location.hash = fragmentBig(fragmentOfPlace(place), big);
  }
  async function again(): Promise<void> {
    await forgetLesson(lesson.id);
    backTo(0);
    await focusText();
  }
</script>

<section
  class="card stack task"
  aria-labelledby="lesson-title"
  data-testid="lesson"
  data-lesson={lesson.id}
  data-step={round === undefined ? "over" : step}
  bind:this={card}
>
  <div class="tight" class:known={step !== "intro" && round !== undefined}>
    <p class="small soft">
      Lesson {number} of {lessons.length}{#if round !== undefined && lesson.rounds.length > 1}, part {done.length + 1} of
        {lesson.rounds.length}{/if}
    </p>
    <h2 id="lesson-title" tabindex="-1">{lesson.title}</h2>
    {#if step === "intro" || (asks && !big)}<p>{lesson.idea}</p>{/if}
  </div>

  <div class="snug" class:unseen={asks || step === "intro"} aria-live="polite">
    {#if round === undefined}
      <p><strong>Lesson done.</strong> Press a node to experiment, or go on.</p>
      <p class="small soft">Simplified here: {lesson.simplified}</p>
      <p class="small soft breaks">In the paper: section {lesson.section}. In the code: <code>{lesson.file}</code>.</p>
      <p><button class="plain" onclick={again}>Repeat this lesson</button></p>
    {:else if step === "do"}
      <p class:soft={session.stoppedAt !== undefined}>{round.action}</p>
      {#if session.stoppedAt !== undefined}<p data-testid="lesson-stop"><strong>{session.stoppedAt}</strong></p>{/if}
    {:else if step === "compare" && observed !== undefined}
      {#if observed.figure !== undefined}<LessonFigure figure={observed.figure} />{/if}
      <div class="snug" data-testid="lesson-outcome" data-answer={observed.answer} data-right={isRight}>
        <p>
          <strong>{isRight ? "✓ You were right" : "The answer"}: “{round.choices[observed.answer]}”.</strong>
          {#if choice !== undefined && !isRight}You expected “{round.choices[choice]}”.{/if}
          {observed.seen}
        </p>
        <p>{round.why}</p>
      </div>
    {/if}
  </div>

  <div class="next snug">
    {#if asks && round !== undefined}
      <fieldset class="tight">
        <legend tabindex="-1">{round.question}</legend>
        {#each Object.entries(round.choices) as [id, answer] (id)}
          <button class="primary" data-choice={id} onclick={() => run(id)}>{answer}</button>
        {/each}
      </fieldset>
    {/if}
    <NextRow {session} {big} {words} quiet={asks} {back} next={() => void next()} />
  </div>
</section>

<style>
  fieldset button {
    padding: 0.25rem 0.75rem;
    font-weight: 400;
    text-align: left;
  }
  :is(h2, legend):focus {
    outline: none;
  }
  /* A small phone, or a phone in landscape orientation. */
  @media (max-height: 36rem) {
    section {
      font-size: 0.875em;
      line-height: 1.25;
    }
  }
  @media (max-width: 40rem) {
    .known {
      display: none;
    }
    /* Never clip a question or its choices; shrink the ring instead. */
    section[data-step="predict"] {
      flex: none;
      max-height: 80%;
    }
    :global(main:has([data-step="predict"]) #stage) {
      flex-shrink: 1;
    }
  }
</style>
