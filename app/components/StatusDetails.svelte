<!-- Detailed status: all nodes, and the latest events at this node. -->
<script lang="ts">
  import type { ClusterState } from "../state/cluster.svelte.ts";
  import { timeOfDay } from "../shared/words.ts";
  import { tabMark } from "./tab-marks.ts";
  import NodeName from "./NodeName.svelte";
  import StatusNotes from "./StatusNotes.svelte";
  import { noteWords } from "./note-words.ts";

  let { cluster }: { cluster: ClusterState } = $props();

  let open = $state(false);

  const LINK_WORDS = {
    webrtc: "direct (WebRTC)",
    websocket: "to the server",
    relayed: "passed on (relayed)",
    memory: "in memory",
    none: "none",
  };
  const REACH_WORDS = { up: "answers", suspect: "has been silent for a while", down: "is away" };
</script>

{#if cluster.status !== undefined && !cluster.stopped}<StatusNotes status={cluster.status} />{/if}
<details class="card" data-testid="details" bind:open>
  <summary>What is going on underneath</summary>
  {#if open}
    <div class="inside">
      <!-- svelte-ignore a11y_no_noninteractive_tabindex -->
      <div class="table" tabindex="0" role="group" aria-label="Tabs">
        <table class="small">
          <caption class="unseen">
            The nodes of this cluster, as this tab sees them
          </caption>
          <thead>
            <tr>
              <th scope="col">Tab (node)</th>
              <th scope="col">State</th>
              <th scope="col">Link</th>
              <th scope="col" class="number">Ring parts (tokens)</th>
              <th scope="col" class="number">Parts stored</th>
              <th scope="col" class="number">Waiting for it (hints)</th>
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
                  <NodeName {...tabMark(node.node)} />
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

      <div class="stack snug">
        <h3>Latest events in this tab</h3>
        {#if cluster.trace.length === 0}<p class="small soft">Nothing yet.</p>{/if}
        <!-- svelte-ignore a11y_no_noninteractive_tabindex -->
        <ol tabindex="0" class="small tight breaks" data-testid="trace">
          {#each cluster.trace as line (line.number)}
            <li>
              <span class="soft numbers">{timeOfDay(line.atMs)}</span>
              {#each noteWords(line.note) as part, i (i)}
                {#if i % 2 === 0}{part}{:else}<NodeName {...tabMark(part)} />{/if}
              {/each}
            </li>
          {/each}
        </ol>
      </div>
    </div>
  {/if}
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
  .table {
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
