<!-- The page of a worked history. It loads the history's recording and the student's earlier predictions. -->
<script lang="ts">
  import { manualPage } from "../../../shared/manual.ts";
  import { keptProgress } from "../../lessons/progress.ts";
  import { fragmentOfPlace } from "../../place.ts";
  import { unitOf } from "../units.ts";
  import { workedHistoryNamed } from "./index.ts";
  import type { Recording } from "./recorded-node.ts";
  import { progressName } from "./worked-history.ts";
  import WorkedSteps from "./WorkedSteps.svelte";

  let { id }: { id: string } = $props();

  const recordings = import.meta.glob<Recording>("./recordings/*.json", { import: "default" });
  const history = $derived(workedHistoryNamed(id));
  const unit = $derived(history && unitOf("exercise", id));
  const title = $derived(history?.title ?? "No such worked history");
</script>

<svelte:head>
  <title>{title} · Tabring Lab</title>
</svelte:head>

<main {@attach () => scrollTo(0, 0)}>
  <header class="row">
    <p class="brand"><a href="#/">Tabring</a></p>
    <h1>{title}</h1>
    {#if unit === undefined}
      <a class="alone" href={fragmentOfPlace({ page: "lessons" })}>All units</a>
    {:else}
      <a class="alone" href={fragmentOfPlace({ page: "unit", id: unit.id })}>Unit: {unit.title}</a>
    {/if}
    <a class="alone" href={manualPage("course")}>Manual</a>
  </header>
  {#if history === undefined}
    <p class="card heed breaks" role="alert">
      There is no worked history “{id}”. Choose one from a unit of the course.
    </p>
  {:else}
    {#await Promise.all([recordings[`./recordings/${id}.json`]!(), keptProgress()])}
      <p role="status">Opening the history…</p>
    {:then [recording, progress]}
      <WorkedSteps {history} {recording} predicted={progress[progressName(history)] ?? []} />
    {:catch}
      <p class="card fault" role="alert">The history could not be loaded. Reload the page when the server is back.</p>
    {/await}
  {/if}
</main>

<style>
  main {
    max-width: 100rem;
    margin: 0 auto;
    padding: 0.25rem var(--gap-s) var(--gap-s);
  }
  header {
    gap: 0 var(--gap);
    padding: 0 var(--gap-s) 0.25rem;
  }
  h1 {
    margin-right: auto;
    font-size: var(--lead);
  }
  @media (max-width: 48rem) {
    h1 {
      order: 1;
      width: 100%;
    }
  }
</style>
