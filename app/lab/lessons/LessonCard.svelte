<!--
  A lesson's card: an introduction, then for each round a prediction, the moves and the outcome, and finally the
  takeaway. While a teacher holds back a round's result, the card only collects the student's vote.
-->
<script lang="ts">
  import { tick, untrack } from "svelte";
  import { desk } from "../../class/desk.svelte.ts";
  import { followClass } from "../../class/follow-class.svelte.ts";
  import NextRow from "../bench/NextRow.svelte";
  import { unitOf } from "../course/units.ts";
  import { type LabPlace, fragmentBig, fragmentOfPlace } from "../place.ts";
  import type { LabSession } from "../session.svelte.ts";
  import { lessons } from "./index.ts";
  import { type Lesson, type Observation, type Step, pictureOf, unbroken } from "./lesson.ts";
  import {
    type Predictions,
    keepPredictions,
    keepRounds,
    keepSeen,
    keptPredictions,
    withPrediction,
  } from "./progress.ts";
  import Verdict from "./Verdict.svelte";

  interface Props {
    session: LabSession;
    lesson: Lesson;
    big: boolean;
    /** The index of the current round, which is also the number of finished rounds. */
    index: number;
    step: Step;
  }
  let { session, lesson, big, index = $bindable(), step = $bindable() }: Props = $props();

  let predictions = $state.raw<Predictions>({ first: [], last: [] });
  /** The choice that will be played when the teacher releases the result. */
  let vote = $state<string>();
  let observed = $state.raw<Observation | undefined>();
  /** True while progress is being loaded or saved, so that a second press does not skip a round. */
  let busy = false;
  let card: HTMLElement | null;
  const loaded = keptPredictions(untrack(() => lesson.id)).then((kept) => (predictions = kept));

  const place = $derived(fragmentOfPlace({ page: "lesson", id: lesson.id }));
  const round = $derived(lesson.rounds[index]);
  const unit = $derived(unitOf("lesson", lesson.id));
  const following = $derived.by(() => {
    const related = lessons.filter(({ id }) => unitOf("lesson", id) === unit);
    return related.includes(lesson) ? related[related.indexOf(lesson) + 1] : undefined;
  });
  const overview = $derived<LabPlace>(unit ? { page: "unit", id: unit.id } : { page: "lessons" });
  const asks = $derived(step === "predict" && round !== undefined);
  const hasPlayed = $derived(step === "do" || step === "compare");
  const isHeld = $derived(asks && desk.holds(place, index));
  const words = $derived.by(() => {
    if (round === undefined) return following ? "Next lesson" : unit ? "On to the unit’s tasks" : "The course";
    return step === "intro" ? "Start" : asks ? "Just show me" : "Continue";
  });

  $effect(() => {
    ({ key: session.key, drawing: session.drawing } = pictureOf(lesson, index, round !== undefined && !hasPlayed));
  });
  $effect(() => {
    if (step !== "do" || session.performing || round === undefined) return;
    observed = round.observe(session.scene.world);
    step = "compare";
    void keepSeen(lesson.id, index + 1);
  });
  $effect(() => {
    desk.shown = { place, round: Math.min(index, lesson.rounds.length - 1) };
    return () => (desk.shown = undefined);
  });
  followClass({
    place: untrack(() => place),
    rounds: untrack(() => lesson.rounds.length),
    round: () => index,
    hasBegun: () => step !== "intro",
    hasPlayed: () => hasPlayed,
    goTo: backTo,
  });
  // A vote survives a reload, and is played as soon as the teacher releases the result.
  $effect(() => {
    const handedIn = desk.voteIn(place, index);
    if (isHeld && vote === undefined && handedIn) untrack(() => void predict(handedIn));
    else if (asks && !isHeld && vote !== undefined) untrack(play);
  });

  async function predict(choice: string): Promise<void> {
    if (busy) return;
    busy = true;
    const at = index;
    // The class's copy is saved synchronously, so the vote survives a reload during the waits below.
    desk.vote(place, at, choice);
    await loaded;
    // The prediction is saved before the result is shown, so that a reload cannot replace it.
    const all = withPrediction(predictions, at, choice);
    await keepPredictions(lesson.id, all);
    busy = false;
    predictions = all;
    if (card !== null && index === at) vote = choice;
  }
  function play(): void {
    // The question is about the lesson's own run, so undo the student's experiments first.
    if (session.touched) backTo(index);
    vote = undefined;
    step = "do";
    session.pause();
    session.show(round?.moves ?? []);
    void tick().then(() => document.getElementById("lab-next")?.focus());
  }
  async function next(): Promise<void> {
    if (busy) return;
    if (round === undefined) return go(following ? { page: "lesson", id: following.id } : overview);
    if (asks) return predict("");
    if (step === "compare") {
      const at = index;
      await saveFinished(at + 1);
      if (index !== at) return;
      if (lesson.rounds[at + 1]?.setup) backTo(at + 1);
      else index++;
    }
    step = "predict";
    await focusText();
  }
  async function saveFinished(rounds: number): Promise<void> {
    busy = true;
    await keepRounds(lesson.id, predictions.first.slice(0, rounds));
    busy = false;
  }
  async function focusText(): Promise<void> {
    await tick();
    // The student may have left the page while the round was being saved.
    (card?.querySelector("legend") ?? card?.querySelector("h2"))?.focus();
    card?.scrollTo(0, 0);
  }
  function back(): void {
    if (busy) return;
    if (step === "intro") go(overview);
    else if (step !== "predict") backTo(index);
    else if (index > 0) backTo(index - 1);
    else step = "intro";
  }
  /** Returns to the question of a round by replaying a new simulation up to that point. */
  function backTo(earlier: number): void {
    index = earlier;
    step = "predict";
    vote = undefined;
    session.begin(lesson.options);
    session.prepare(lesson, index);
    session.key = pictureOf(lesson, index, true).key;
  }
  /** Undoes the student's experiments, because the subject and the card describe the lesson's own run. */
  export function restore(): void {
    if (!session.touched) return;
    const [was, voted] = [step, vote];
    backTo(index);
    if (was === "compare") session.perform(round!.moves);
    if (was !== "do") [step, vote] = [was, voted];
  }
  function go(to: LabPlace): void {
    location.hash = fragmentBig(fragmentOfPlace(to), big);
  }
  async function again(): Promise<void> {
    await keepSeen(lesson.id, index);
    await saveFinished(0);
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
  <div class={["tight", { known: step !== "intro" && round !== undefined }]}>
    <h2 id="lesson-title" tabindex="-1">{lesson.title}</h2>
    {#if step === "intro"}
      <p>{unbroken(lesson.idea)}</p>
    {:else if round !== undefined && lesson.rounds.length > 1}
      <p class="small soft">Question {index + 1} of {lesson.rounds.length}</p>
    {/if}
  </div>

  <div class={["snug", { unseen: asks || step === "intro" }]} aria-live="polite">
    {#if round === undefined}
      <p class="takeaway" data-testid="lesson-takeaway">{unbroken(lesson.takeaway)}</p>
      {#if lesson.discuss !== undefined}
        <p><strong>Think about it:</strong> {lesson.discuss}</p>
      {/if}
      <details class="small">
        <summary>Simplifications and sources</summary>
        <p class="soft">{lesson.simplified}</p>
        <p class="soft breaks">In the paper: section {lesson.section}. In the code: <code>{lesson.file}</code>.</p>
      </details>
      <p><button class="plain" onclick={again}>Repeat this lesson</button></p>
    {:else if step === "do"}
      <p class={{ soft: session.stoppedAt !== undefined }}>{round.action}</p>
      {#if session.stoppedAt !== undefined}
        <p data-testid="lesson-stop"><strong>{session.stoppedAt}</strong></p>
      {/if}
    {:else if step === "compare" && observed !== undefined}
      <Verdict {round} {observed} first={predictions.first[index] ?? ""} last={predictions.last[index] ?? ""} />
    {/if}
  </div>

  <div class="next snug">
    {#if asks && round !== undefined}
      <fieldset class="tight">
        <legend tabindex="-1">{unbroken(round.question)}</legend>
        <div class={["choices", { short: Object.values(round.choices).every(({ length }) => length <= 10) }]}>
          {#each Object.entries(round.choices) as [id, answer] (id)}
            <button
              class={{ primary: !isHeld || vote === undefined || vote === id }}
              aria-pressed={isHeld ? vote === id : undefined}
              data-choice={id}
              onclick={() => predict(id)}
            >
              {answer}
            </button>
          {/each}
        </div>
      </fieldset>
    {/if}
    {#if isHeld}
      <p class="soft" role="status" data-testid="lesson-held">
        {vote === undefined
          ? "Vote now. Your teacher will show the result later."
          : `${desk.voteWords(place)} You can change it until your teacher shows the result.`}
      </p>
    {:else}
      <NextRow {session} {big} {words} quiet={asks} {back} next={() => void next()} />
    {/if}
  </div>
</section>

<style>
  .choices {
    display: grid;
    gap: 0.25rem;
  }
  /* The question follows the title, while Back and Next stay in place from step to step. */
  @media (min-width: 40.01rem) and (min-height: 36.01rem) {
    section.task .next:has(fieldset) {
      position: static;
      flex: 1;
      align-content: space-between;
    }
    .choices {
      gap: var(--gap-s);
    }
    section.task legend {
      margin-bottom: var(--gap);
      font-weight: 400;
    }
  }
  .choices button {
    padding: 0.25rem 0.75rem;
    font-weight: 400;
    text-align: left;
  }
  .short {
    grid-template-columns: 1fr 1fr;
  }
  .short:has(> :nth-child(3):last-child) {
    grid-template-columns: repeat(3, 1fr);
  }
  .takeaway {
    padding-left: 0.75rem;
    border-left: 3px solid var(--act);
    font-weight: 600;
  }
  :is(h2, legend):focus {
    outline: none;
  }
  /* A small phone, a phone in landscape orientation, or a zoomed window. */
  @media (max-height: 36rem) {
    section {
      font-size: 0.875em;
      line-height: 1.25;
    }
  }
  @media (max-height: 30rem) {
    .choices button {
      min-height: 2rem;
    }
    /* The choices must not slide over the text above them. */
    section.task div.next {
      position: static;
    }
  }
  @media (max-width: 40rem), (max-height: 30rem) {
    .known {
      display: none;
    }
  }
  @media (max-width: 40rem) and (min-height: 30rem) {
    /* Never clip a question or an explanation; shrink the subject instead. */
    section {
      flex: none;
      max-height: 80%;
    }
    :global(main:has([data-testid="lesson"]) #stage) {
      flex-shrink: 1;
    }
  }
</style>
