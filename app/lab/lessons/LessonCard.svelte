<!-- A lesson beside the ring: predict, run, compare. -->
<script lang="ts">
  import { tick } from "svelte";
  import { fragmentOfPlace } from "../place.ts";
  import type { LabSession } from "../session.svelte.ts";
  import { lessons } from "./index.ts";
  import type { Lesson, Observation } from "./lesson.ts";
  import { forgetLesson, keepRounds } from "./progress.ts";

  interface Props {
    session: LabSession;
    lesson: Lesson;
    predicted: readonly string[];
    /** In big type, Page Down and Page Up move between the steps. */
    big?: boolean;
  }
  let { session, lesson, predicted, big = false }: Props = $props();

  /** The index of the current round. */
  // svelte-ignore state_referenced_locally
  let at = $state(predicted.length);
  // svelte-ignore state_referenced_locally
  let done = $state.raw(predicted);
  let choice = $state<string | undefined>();
  let step = $state<"predict" | "do" | "compare">("predict");
  let observed = $state.raw<Observation | undefined>();
  /** True while progress is being saved, so that a second key press does not skip a round. */
  let goingOn = false;
  let heading: HTMLElement | undefined = $state();

  const isOver = $derived(at >= lesson.rounds.length);
  const round = $derived(lesson.rounds[at]);
  const next = $derived(lessons[lessons.indexOf(lesson) + 1]);
  const isRight = $derived(observed?.answer === choice);
  const verdict = $derived(isRight ? "You were right." : "It went differently.");

  $effect(() => {
    if (step !== "do" || session.performing || round === undefined) return;
    observed = round.observe(session.scene.world);
    step = "compare";
  });

  function perform(): void {
    if (round === undefined) return;
    step = "do";
    session.show(round.moves);
  }
  /** Saves the round before it is shown as done. */
  async function goOn(): Promise<void> {
    if (goingOn) return;
    goingOn = true;
    done = [...done, choice ?? ""];
    await keepRounds(lesson.id, done);
    goingOn = false;
    at++;
    choice = undefined;
    observed = undefined;
    step = "predict";
    await tick();
    heading?.focus();
  }
  /** Returns to the prediction of a round. A new simulation is played up to there. */
  function backTo(round: number): void {
    at = round;
    done = done.slice(0, round);
    choice = undefined;
    observed = undefined;
    step = "predict";
    session.begin(lesson.options);
    session.perform([...lesson.before, ...lesson.rounds.slice(0, round).flatMap(({ moves }) => moves)]);
  }
  /** A presenter can continue without choosing a prediction, because the class has said it aloud. */
  function onkeydown(event: KeyboardEvent): void {
    if (!big || event.ctrlKey || event.metaKey || event.altKey) return;
    if (event.key === "PageDown") {
      if (isOver) return;
      if (step === "predict") perform();
      else if (step === "do") session.finish();
      else void goOn();
    } else if (event.key === "PageUp") {
      if (step === "predict" && at === 0) return;
      backTo(step === "predict" ? at - 1 : at);
    } else return;
    event.preventDefault();
  }
  async function again(): Promise<void> {
    await forgetLesson(lesson.id);
    location.reload();
  }
</script>

<svelte:window {onkeydown} />
<section
  class="card stack task"
  aria-labelledby="lesson-title"
  data-testid="lesson"
  data-lesson={lesson.id}
  data-step={isOver ? "over" : step}
>
  <p class="small"><a class="alone" href={fragmentOfPlace({ page: "lessons" })}>All lessons</a></p>
  <h2 id="lesson-title" tabindex="-1" bind:this={heading}>{lesson.title}</h2>
  <p>{lesson.idea}</p>

  {#if isOver || round === undefined}
    <p><strong>Lesson done.</strong> Use the panels to experiment with this cluster, or take the next lesson.</p>
    <p class="small soft">Simplified here: {lesson.simplified}</p>
    <p class="small soft">In the paper: section {lesson.section}. In the code: <code>{lesson.file}</code>.</p>
    <div class="row">
      {#if next !== undefined}
        {@const href = fragmentOfPlace({ page: "lesson", id: next.id })}
        <a class="button" {href} data-testid="lesson-next">Next: {next.title}</a>
      {/if}
      <button class="plain" onclick={again}>Repeat this lesson</button>
    </div>
  {:else}
    {#if lesson.rounds.length > 1}<p class="small soft">Part {at + 1} of {lesson.rounds.length}</p>{/if}
    <fieldset class="snug" disabled={step !== "predict"}>
      <legend>{round.question}</legend>
      {#each Object.entries(round.choices) as [id, words] (id)}
        {@const right = step === "compare" && observed?.answer === id}
        {@const wrong = step === "compare" && choice === id && !isRight}
        <label class="check row" class:right class:wrong>
          <input type="radio" name="prediction" value={id} bind:group={choice} data-choice={id} />
          <span>{words}</span>
          {#if right}<span class="mark">✓ what happened</span>{/if}
          {#if wrong}<span class="mark">your prediction</span>{/if}
        </label>
      {/each}
    </fieldset>

    {#if step === "predict"}
      <div class="row">
        <button class="primary" disabled={choice === undefined} data-testid="lesson-do" onclick={perform}
          >Run it and see</button
        >
        {#if choice === undefined}<span class="small soft">First choose what you expect.</span>{/if}
      </div>
      <p class="small soft">{round.action}</p>
    {:else if step === "do"}
      <p role="status">{round.action}</p>
      <div class="row">
        <button data-testid="lesson-finish" onclick={() => session.finish()}>Skip to the end</button>
      </div>
    {:else if observed !== undefined}
      <div
        class="outcome stack"
        role="status"
        data-testid="lesson-outcome"
        data-answer={observed.answer}
        data-right={isRight}
      >
        <p><strong>{choice === undefined ? "This is what happened." : verdict}</strong> {observed.seen}</p>
        <p>{round.why}</p>
      </div>
      <div class="row"><button class="primary" data-testid="lesson-go-on" onclick={goOn}>Continue</button></div>
    {/if}
  {/if}
</section>

<style>
  fieldset label span:first-of-type {
    flex: 1 1 12rem;
  }
  fieldset label.right {
    border-color: var(--act);
    border-width: 2px;
  }
  fieldset label.wrong {
    border-style: dashed;
    border-color: var(--fault);
  }
  .mark {
    margin-left: auto;
    font-size: var(--small);
    font-weight: 600;
  }
  h2:focus {
    outline: none;
  }
</style>
