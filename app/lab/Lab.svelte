<!-- Shows the page of the lab that the address names. Each page is loaded on demand. -->
<script lang="ts">
  import Bench from "./bench/Bench.svelte";
  import type { LabPlace } from "./place.ts";
  import Loaded from "../components/Loaded.svelte";

  let { place }: { place: LabPlace } = $props();

  const failed = "A part of the lab could not be loaded.";
</script>

{#if place.page === "free" && place.run !== undefined}
  <Loaded code={import("./bench/LinkedBench.svelte")} props={{ text: place.run }} waiting="Opening the lab…" {failed} />
{:else if place.page === "free"}
  <Bench />
{:else if place.page === "tabs" && place.cluster === undefined}
  <Loaded code={import("./tabs/TabsChooser.svelte")} props={{}} {failed} />
{:else if place.page === "tabs" && place.cluster !== undefined}
  <Loaded code={import("./tabs/TabsBench.svelte")} props={{ cluster: place.cluster }} {failed} />
{:else if place.page === "seed"}
  {@const waiting = "Simulating up to the moment that you chose…"}
  <Loaded code={import("./seeds/SeedBench.svelte")} props={{ place }} {waiting} {failed} />
{:else if place.page === "paper"}
  <Loaded code={import("./paper/PaperResults.svelte")} props={{}} waiting="Opening the paper’s results…" {failed} />
{:else if place.page === "lessons" || place.page === "lesson" || place.page === "assignment"}
  <Loaded code={import("./LearnPages.svelte")} props={{ place }} waiting="Opening the lessons…" {failed} />
{/if}
