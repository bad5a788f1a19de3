<!-- Several nodes within a sentence. -->
<script lang="ts">
  import type { ClusterState } from "../state/cluster.svelte.ts";
  import TabName from "./TabName.svelte";

  let { cluster, nodes }: { cluster: ClusterState; nodes: readonly string[] } = $props();
</script>

{#each nodes as node, i (node)}
  {i === 0 ? "" : i === nodes.length - 1 ? " and " : ", "}<TabName {cluster} {node} />
{/each}
