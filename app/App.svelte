<!-- Routes to the page that the URL names. The lab and `#/try` join no cluster unless this browser is in a class. -->
<script lang="ts">
  import { hasSeats } from "./class/seat-trace.ts";
  import { fragmentOfPlace, labPlaceIn } from "./lab/place.ts";
  import type { OpenStore } from "./state/cluster.svelte.ts";
  import Loaded from "./components/Loaded.svelte";

  let { openStore }: { openStore: OpenStore } = $props();

  const lab = () => import("./lab/Lab.svelte");
  const tryPage = () => import("./pair/TryPage.svelte");
  const visit = () => import("./start/Visit.svelte");
  const failed = "A part of this page could not be loaded. Your data is safe in this browser.";

  let hash = $state(location.hash);
  let visits = $state(false);
  const labPlace = $derived(labPlaceIn(hash));
  const isTry = $derived(/^#\/try\/?(\?|$)/.test(hash));
  const needsNoInvite = $derived(isTry || labPlace !== undefined);

  async function follow(): Promise<void> {
    if (location.hash.startsWith("#/start?")) (await import("./start/servers-shop.ts")).takeStartLink();
    hash = location.hash;
    if (visits || !needsNoInvite || (await hasSeats())) visits = true;
  }
  void follow();
</script>

<svelte:window onhashchange={follow} />
<svelte:document onvisibilitychange={follow} />

{#if visits}
  <Loaded code={visit()} props={{ openStore, hash, inLab: needsNoInvite, failed }} {failed} />
{/if}
{#if labPlace !== undefined}
  {#key fragmentOfPlace(labPlace)}
    <Loaded code={lab()} props={{ place: labPlace }} waiting="Opening the lab…" {failed} />
  {/key}
{:else if isTry}
  <Loaded code={tryPage()} props={{}} waiting="Starting three nodes…" {failed} />
{/if}
