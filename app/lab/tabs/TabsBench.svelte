<!-- The bench with real tabs. It listens to them while it is on the page. -->
<script lang="ts">
  import { onDestroy, untrack } from "svelte";
  import { markTabsOf } from "../../components/tab-marks.ts";
  import Bench from "../bench/Bench.svelte";
  import TabsStatus from "./TabsStatus.svelte";
  import { TabsVisit } from "./tabs-visit.ts";

  let { cluster, key }: { cluster: string; key?: string | undefined } = $props();

  // Another cluster gets a new bench.
  const tabs = untrack(() => new TabsVisit(cluster));
  markTabsOf(tabs.cluster);
  onDestroy(() => tabs.close());
</script>

<Bench {tabs} firstKey={key}>
  {#snippet status(session)}<TabsStatus {session} {tabs} />{/snippet}
</Bench>
