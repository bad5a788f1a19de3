<!-- The voters of the rare book's table. While one node decides alone, it offers the tabs that a majority needs. -->
<script lang="ts">
  import { count } from "../shared/words.ts";
  import type { ClusterState } from "../state/cluster.svelte.ts";
  import { voterShortage, withVotingZone } from "../state/voting-tab.ts";
  import { newTabFragment } from "./new-tab.ts";
  import TabName from "./TabName.svelte";

  let { cluster }: { cluster: ClusterState } = $props();

  const tables = $derived(cluster.status?.tables);
  const seats = $derived(
    [...(tables?.reached ?? []), ...(tables?.missing ?? [])].sort((a, b) => a.node.localeCompare(b.node)),
  );
  const total = $derived(seats.reduce((sum, { votes }) => sum + votes, 0));
  const shortage = $derived(voterShortage(cluster.nodes, tables?.tableVotes));
  // A light client cannot vote, and the address of a projected page has no room for a zone.
  const canOpen = $derived(cluster.status?.role === "member" && cluster.invite.projected !== true);
</script>

{#if tables !== undefined && seats.length > 0}
  <div class="snug small" data-testid="rare-voters" data-votes={total} data-needed={tables.needed}>
    {#if seats.length > 1}
      <p role="status"><strong>A sale needs a majority: {tables.needed} of {total} votes.</strong></p>
      <ul class="row" aria-label="Voters">
        {#each seats as { node, votes } (node)}
          {@const isMissing = tables.missing.some((seat) => seat.node === node)}
          <li class:missing={isMissing} data-testid="rare-voter" data-node={node} data-reached={!isMissing}>
            <TabName {cluster} {node} />: {count(votes, "vote")}{isMissing ? ", not reachable" : ""}
          </li>
        {/each}
      </ul>
      {#if tables.missing.length === 0}<p class="soft">Cut a tab off, and try to buy the book on both sides.</p>{/if}
    {:else}
      <p role="status">
        For now, <TabName {cluster} node={seats[0]!.node} /> decides alone.
        {#if shortage === undefined}
          The server runs with <code>--table-votes servers</code>, so tabs do not vote.
        {:else if !tables.available}
          Other voters can be added only while it is reachable.
        {:else if shortage.tabs === 0}
          The votes are being handed out…
        {:else if canOpen}
          <strong>Open {count(shortage.tabs, "more tab")} to put each sale to a majority vote.</strong>
        {:else}
          Tabs share the votes once three of them are nodes{shortage.zone === undefined ? "" : ", in two browsers"}.
        {/if}
      </p>
      {#if canOpen && tables.available && shortage !== undefined && shortage.tabs > 0}
        <a
          class="button"
          href={withVotingZone(newTabFragment(cluster.invite), shortage.zone)}
          target="_blank"
          rel="noopener"
          data-testid="rare-add-voter"
        >
          Open a voting tab
        </a>
        {#if shortage.zone !== undefined}
          <p class="soft">
            Next to a server, tabs vote only if they are in different browsers (zones). A voting tab pretends to be in
            another browser.
          </p>
        {/if}
      {/if}
    {/if}
  </div>
{/if}

<style>
  li {
    padding: 0.125rem 0.625rem;
    border: 1px solid var(--act);
    border-radius: var(--round);
  }
  .missing {
    border: 1px dashed var(--fault);
    color: var(--fault);
  }
  a {
    justify-content: center;
    font-size: var(--text);
  }
</style>
