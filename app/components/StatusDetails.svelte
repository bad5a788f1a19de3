<!-- For the curious: all nodes, the ring, and the latest events at this node. -->
<script lang="ts">
  import type { ClusterState } from "../state/cluster.svelte.ts";
  import { shortNode, timeOfDay } from "../words.ts";
  import { nodeMarks } from "./node-marks.ts";
  import NodeMark from "./NodeMark.svelte";
  import RingView from "./RingView.svelte";
  import { noteWords } from "./note-words.ts";

  let { cluster, cartKey }: { cluster: ClusterState; cartKey: string } = $props();

  const owners = $derived(cluster.snapshot >= 0 ? (cluster.store?.ring().owners ?? []) : []);
  const marks = $derived(nodeMarks(cluster.nodes.filter((node) => node.capacity > 0).map((node) => node.node)));

  const LINK_WORDS = {
    webrtc: "direct (WebRTC)",
    websocket: "to the server",
    relayed: "relayed by the server",
    memory: "in memory",
    none: "none",
  };
  const REACH_WORDS = { up: "answers", suspect: "has been silent for a while", down: "is away" };
</script>

<details class="card" data-testid="details">
  <summary>What is going on underneath</summary>
  <div class="inside">
    <div class="table">
      <table class="small">
        <caption class="unseen">The nodes of this cluster, as this tab sees them</caption>
        <thead>
          <tr>
            <th scope="col">Node</th>
            <th scope="col">State</th>
            <th scope="col">Link</th>
            <th scope="col" class="number">Tokens</th>
            <th scope="col" class="number">Holds</th>
            <th scope="col" class="number">Hints for it</th>
          </tr>
        </thead>
        <tbody>
          {#each cluster.nodes as node (node.node)}
            <tr
              data-testid="node-row"
              data-node={node.node}
              data-reachability={node.reachability}
              data-link={node.link ?? "none"}
            >
              <th scope="row">
                {#if node.capacity > 0}
                  <NodeMark prefix="mark-{node.node.slice(0, 8)}" mark={marks.get(node.node) ?? 0} />
                {/if}
                <code>{shortNode(node.node)}</code>
              </th>
              <td>
                {REACH_WORDS[node.reachability]}{node.hidden ? ", in the background" : ""}{node.capacity === 0
                  ? ", keeps no data"
                  : ""}
              </td>
              <td>{node.self ? "this tab" : LINK_WORDS[node.link ?? "none"]}</td>
              <td class="number">{node.tokens}</td>
              <td class="number">{node.partitionsHeld}</td>
              <td class="number">{node.hintsOwed}</td>
            </tr>
          {/each}
        </tbody>
      </table>
    </div>

    <RingView {owners} {marks} {cartKey} />

    <div class="stack snug">
      <h3>Latest events at this node</h3>
      {#if cluster.trace.length === 0}<p class="small soft">Nothing yet.</p>{/if}
      <ol class="small tight breaks" data-testid="trace">
        {#each cluster.trace as line (line.number)}
          <li><span class="soft numbers">{timeOfDay(line.atMs)}</span> {noteWords(line.note)}</li>
        {/each}
      </ol>
    </div>
  </div>
</details>

<style>
  details {
    padding: 0 var(--gap);
  }
  .inside {
    display: grid;
    gap: var(--gap-l);
    padding-bottom: var(--gap);
  }
  @media (min-width: 48rem) {
    .inside {
      grid-template-columns: 18rem minmax(0, 1fr);
    }
  }
  .table {
    grid-column: 1 / -1;
    overflow-x: auto;
  }
  th,
  td {
    padding: 0.375rem 0.75rem 0.375rem 0;
    white-space: nowrap;
  }
  thead th {
    color: var(--soft);
    font-weight: 400;
  }
  .number {
    text-align: right;
    font-variant-numeric: tabular-nums;
  }
  ol {
    max-height: 16rem;
    overflow-y: auto;
  }
</style>
