<!-- A node by its letter and colour, as in the lab. -->
<script lang="ts">
  import type { ClusterState } from "../state/cluster.svelte.ts";
  import { isServer } from "../shared/words.ts";
  import NodeName from "./NodeName.svelte";
  import { tabMark } from "./tab-marks.ts";

  let { cluster, node }: { cluster: ClusterState; node: string } = $props();

  const isOfServer = $derived(cluster.nodes.some((info) => info.node === node && isServer(info)));
</script>

<span>
  {node === cluster.status?.node ? "this tab" : isOfServer ? "the server" : "tab"}
  <NodeName {...tabMark(node)} />
</span>

<style>
  span {
    white-space: nowrap;
  }
</style>
