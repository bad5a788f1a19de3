<!-- The bench with real tabs. It listens to them while it is on the page. -->
<script lang="ts">
  import { onDestroy, untrack } from "svelte";
  import { markTabsOf, syncTabMarks } from "../../components/tab-marks.ts";
  import Bench from "../bench/Bench.svelte";
  import TabsStatus from "./TabsStatus.svelte";
  import { TabsVisit } from "./tabs-visit.ts";

  let { cluster, key }: { cluster: string; key?: string | undefined } = $props();

  const NAMES_POLL_MS = 500;

  // Another cluster gets a new bench.
  const tabs = untrack(() => new TabsVisit(cluster));
  markTabsOf(tabs.cluster);
  const timer = setInterval(() => void syncTabMarks(), NAMES_POLL_MS);
  onDestroy(() => {
    clearInterval(timer);
    tabs.close();
  });
</script>

<!-- Wait for the shop's names, so that the recording starts with them. -->
{#await syncTabMarks() then}
  <Bench {tabs} firstKey={key}>
    {#snippet status(session)}<TabsStatus {session} {tabs} />{/snippet}
  </Bench>
{/await}
