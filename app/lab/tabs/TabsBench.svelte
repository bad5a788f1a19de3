<!-- The bench with real tabs. It listens to them while it is on the page. -->
<script lang="ts">
  import { onDestroy, untrack } from "svelte";
  import Bench from "../bench/Bench.svelte";
  import TabsStatus from "./TabsStatus.svelte";
  import { TabsVisit } from "./tabs-visit.ts";

  let { cluster }: { cluster: string } = $props();

  // Another cluster gets a new bench.
  const tabs = untrack(() => new TabsVisit(cluster));
  onDestroy(() => tabs.close());
</script>

<Bench {tabs}>
  {#snippet status(session)}<TabsStatus {session} {tabs} />{/snippet}
</Bench>
