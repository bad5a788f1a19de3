<!-- One exercise for practice or in a class. The student's code is kept in this browser. -->
<script lang="ts">
  import { DELIVERY_WORDS, desk } from "../../class/desk.svelte.ts";
  import { manualPage } from "../../shared/manual.ts";
  import { LADDER, UNITS, unitOf } from "../course/units.ts";
  import { keepPass, keptProgress, passOf } from "../lessons/progress.ts";
  import { type LabPlace, SEED_MAX, fragmentOfPlace } from "../place.ts";
  import type { Verdict } from "./check.ts";
  import { draftOf, draftsLoaded, keepDraft } from "./drafts.svelte.ts";
  import ExerciseWork from "./ExerciseWork.svelte";
  import { EXERCISE_TITLES, type ExerciseId, isExerciseId } from "./titles.ts";

  let { place }: { place: Extract<LabPlace, { page: "exercise" }> } = $props();

  const { id, seed } = $derived(place);
  const title = $derived(isExerciseId(id) ? EXERCISE_TITLES[id] : "No such exercise");
  const kind = $derived(
    LADDER.includes(id) ? `Write the node, step ${LADDER.indexOf(id) + 1} of ${LADDER.length}` : "Exercise",
  );
  const unit = $derived(unitOf("exercise", id));
  const after = (ids: readonly string[]) => (ids.includes(id) ? ids[ids.indexOf(id) + 1] : undefined);
  const following = $derived([...new Set([after(unit?.exercises ?? []), after(LADDER)])].filter(isKnown));
  const nextUnit = $derived(unit && UNITS[UNITS.indexOf(unit) + 1]);
  const delivery = $derived(desk.pupil?.deliveryOf(fragmentOfPlace(place)));

  /** Read again when another student takes this seat. */
  const progress = $derived(Promise.all([keptProgress(), draftsLoaded]).then(([all]) => all));

  function onVerdict({ outcome, replay }: Verdict): void {
    const source = draftOf(id);
    if (outcome === "passed" && source !== undefined) void keepPass(id, seed, source);
    const counterexample = outcome === "failed" ? replay : undefined;
    desk.handInCheck(fragmentOfPlace(place), outcome === "undecided" ? "error" : outcome, counterexample);
  }

  function isKnown(other: string | undefined): other is ExerciseId {
    return other !== undefined && isExerciseId(other);
  }
</script>

<svelte:head>
  <title>{title} · Tabring Lab</title>
</svelte:head>

<main class="stack" {@attach () => scrollTo(0, 0)}>
  <header class="tight">
    <nav class="row" aria-label="Lab">
      <p class="brand"><a href="#/">Tabring</a></p>
      {#if unit === undefined}
        <a class="alone" href={fragmentOfPlace({ page: "lessons" })}>All units</a>
      {:else}
        <a class="alone" href={fragmentOfPlace({ page: "unit", id: unit.id })}>Unit: {unit.title}</a>
      {/if}
      <a class="alone" href={manualPage("exercises")}>Manual</a>
    </nav>
    {#if isExerciseId(id)}<p class="small soft">{kind} · number {seed}</p>{/if}
    <h1>{title}</h1>
    {#if unit?.worked.includes(id)}
      <p>New to this? Begin with <a href={fragmentOfPlace({ page: "worked", id })}>a worked history</a>.</p>
    {:else if unit !== undefined && LADDER.includes(id)}
      <p>
        New to this? Begin with the lessons on
        <a href={fragmentOfPlace({ page: "lesson", id: "vector-clocks" })}>vector clocks</a> and on
        <a href={fragmentOfPlace({ page: "unit", id: unit.id })}>{unit.title.toLowerCase()}</a>.
      </p>
    {/if}
  </header>
  {#if isExerciseId(id)}
    {#await progress then all}
      {const pass = $derived(passOf(all, id))}
      <ExerciseWork
        {id}
        {seed}
        source={draftOf(id)}
        isSolved={pass?.seed === seed && pass.source === draftOf(id)}
        onSource={(source: string) => keepDraft(id, source)}
        {onVerdict}
      />
    {/await}
    {#if delivery !== undefined}
      <p class={["card", { heed: delivery !== "arrived" }]}>{DELIVERY_WORDS[delivery]}</p>
    {/if}
    <p class="row onward">
      {#each following as next (next)}
        <a class="alone" href={fragmentOfPlace({ ...place, id: next })}>Next: {EXERCISE_TITLES[next]}</a>
      {/each}
      {#if nextUnit !== undefined && unit?.exercises.at(-1) === id}
        <a class="alone" href={fragmentOfPlace({ page: "unit", id: nextUnit.id })}>Next unit: {nextUnit.title}</a>
      {/if}
      <a class="alone" href={fragmentOfPlace({ ...place, seed: (seed % SEED_MAX) + 1 })}>Try another number</a>
    </p>
  {:else}
    <p class="card heed" role="alert">There is no exercise “{id}”. Choose one from a unit of the course.</p>
  {/if}
</main>

<style>
  main {
    grid-template-columns: minmax(0, 1fr);
    max-width: 90rem;
    margin: 0 auto;
    padding: var(--gap-s) var(--gap) var(--gap-l);
  }
  nav,
  .onward {
    column-gap: var(--gap-l);
  }
  h1 {
    font-size: clamp(var(--title), 4vw, var(--display));
  }
</style>
