<!-- One exercise for practice or in a class. The student's code is kept in this browser. -->
<script lang="ts">
  import { DELIVERY_WORDS, desk } from "../../class/desk.svelte.ts";
  import { KeptMap } from "../../shared/kept-map.ts";
  import { type LabPlace, SEED_MAX, fragmentOfPlace } from "../place.ts";
  import ExerciseWork from "./ExerciseWork.svelte";
  import { EXERCISE_TITLES, type ExerciseId, isExerciseId } from "./titles.ts";

  let { place }: { place: Extract<LabPlace, { page: "exercise" }> } = $props();

  const IDS = Object.keys(EXERCISE_TITLES) as ExerciseId[];
  const drafts = new KeptMap<string>("tabring-exercises", "drafts");
  const kept = drafts.all();

  const { id, seed } = $derived(place);
  const title = $derived(isExerciseId(id) ? EXERCISE_TITLES[id] : "No such exercise");
  const index = $derived(IDS.findIndex((each) => each === id));
  const following = $derived(IDS[index + 1]);
  const delivery = $derived(desk.pupil?.deliveryOf(fragmentOfPlace(place)));
</script>

<svelte:head><title>{title} · Tabring Lab</title></svelte:head>

<main class="stack">
  <header class="tight">
    <nav class="row" aria-label="Lab">
      <p class="brand"><a href="#/">Tabring</a></p>
      <a class="alone" href={fragmentOfPlace({ page: "lessons" })}>All lessons and exercises</a>
    </nav>
    {#if index >= 0}<p class="small soft">Exercise {index + 1} of {IDS.length}, number {seed}</p>{/if}
    <h1>{title}</h1>
  </header>
  {#if isExerciseId(id)}
    {#await kept then all}
      <ExerciseWork
        {id}
        {seed}
        source={all.find(([name]) => name === id)?.[1]}
        onSource={(source: string) => void drafts.keep(id, source)}
        onVerdict={({ outcome }) => desk.handIn(fragmentOfPlace(place), outcome === "passed" ? ["done"] : [])}
      />
    {/await}
    {#if delivery !== undefined}<p class="card" class:heed={delivery !== "arrived"}>{DELIVERY_WORDS[delivery]}</p>{/if}
    <p class="row onward">
      {#if following !== undefined}
        <a class="alone" href={fragmentOfPlace({ ...place, id: following })}>Next: {EXERCISE_TITLES[following]}</a>
      {/if}
      <a class="alone" href={fragmentOfPlace({ ...place, seed: (seed % SEED_MAX) + 1 })}>Try another number</a>
    </p>
  {:else}
    <p class="card heed" role="alert">
      There is no exercise “{id}”. Choose one from the list of lessons and exercises.
    </p>
  {/if}
</main>

<style>
  main {
    max-width: 76rem;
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
