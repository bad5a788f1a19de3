<!--
  The voters of the rare book's table, and the majority that last changed them. It offers the tabs that are needed for
  a majority vote, also during a cut.
-->
<script lang="ts">
  import type { Seat } from "../../src/core/tables/table-request.ts";
  import { count } from "../shared/words.ts";
  import type { ClusterState } from "../state/cluster.svelte.ts";
  import { replacement, spareShortage, voterShortage, votesOf, withVotingZone } from "../state/voting-tab.ts";
  import { newTabFragment } from "./new-tab.ts";
  import TabName from "./TabName.svelte";
  import TabNames from "./TabNames.svelte";

  let { cluster }: { cluster: ClusterState } = $props();

  /** The last two configurations that this tab has seen. */
  let known = $state.raw<{ before: readonly Seat[]; now: readonly Seat[] }>({ before: [], now: [] });

  const tables = $derived(cluster.status?.tables);
  const seats = $derived(
    [...(tables?.reached ?? []), ...(tables?.missing ?? [])].sort((a, b) => a.node.localeCompare(b.node)),
  );
  const total = $derived(votesOf(seats));
  const reached = $derived(
    seats.filter(({ node }) => !isCut(node) && tables?.reached.some((seat) => seat.node === node)),
  );
  const hasMajority = $derived(2 * votesOf(reached) > total);
  const replaced = $derived(hasMajority ? replacement(known.before, known.now, isAway) : undefined);
  const shortage = $derived(voterShortage(cluster.nodes, tables?.tableVotes));
  // A light client cannot vote, and the address of a projected page has no room for a zone.
  const canOpen = $derived(cluster.status?.role === "member" && cluster.invite.projected !== true);
  const wanted = $derived.by(() => {
    if (!canOpen || reached.length < seats.length || replaced !== undefined) return undefined;
    return seats.length > 1 ? spareShortage(cluster.nodes, tables?.tableVotes) : shortage?.tabs ? shortage : undefined;
  });

  $effect.pre(() => {
    const text = (all: readonly Seat[]): string => all.map(({ node }) => node).join();
    if (seats.length > 0 && text(seats) !== text(known.now)) known = { before: known.now, now: seats };
  });

  /** The page knows of a deliberate cut at once, seconds before the node misses the voters behind it. */
  function isCut(node: string): boolean {
    const { cuts, cutOffTabs, status } = cluster;
    if (node === status?.node) return false;
    return cuts === "all" || cutOffTabs.includes(node) || (cuts !== "none" && cuts.some((id) => id === node));
  }

  function isAway(node: string): boolean {
    return isCut(node) || cluster.nodes.some((info) => info.node === node && info.reachability !== "up");
  }
</script>

{#if tables !== undefined && seats.length > 0}
  <div class="snug small" data-testid="rare-voters" data-votes={total} data-needed={tables.needed}>
    {#if replaced !== undefined}
      <p role="status" data-testid="rare-replaced">
        <strong>This side had the majority: {replaced.majority} of {replaced.total} votes.</strong>
        It voted to go on without <TabNames {cluster} nodes={replaced.lost} />. The other side can neither sell the book
        nor change the voters.
      </p>
    {/if}
    {#if seats.length > 1}
      <p role="status">
        {#if hasMajority}
          <strong>A sale needs a majority: {tables.needed} of {total} votes.</strong>
        {:else}
          <strong>This side has {votesOf(reached)} of {total} votes, so it cannot sell.</strong> These are the voters
          that it last knew. A majority elsewhere may have changed them.
        {/if}
      </p>
      <ul class="row" aria-label="Voters">
        {#each seats as seat (seat.node)}
          {const { node, votes } = $derived(seat)}
          {const isMissing = $derived(!reached.includes(seat))}
          <li class={{ missing: isMissing }} data-testid="rare-voter" data-node={node} data-reached={!isMissing}>
            <TabName {cluster} {node} />: {count(votes, "vote")}{isMissing ? ", not reachable" : ""}
          </li>
        {/each}
      </ul>
      {#if wanted !== undefined}
        <p><strong>Open 1 more tab.</strong> A spare tab takes the seat of a voter that you cut off.</p>
      {:else if reached.length === seats.length && replaced === undefined}
        <p class="soft">Cut a tab off, and try to buy the book on both sides.</p>
      {/if}
    {:else if replaced !== undefined}
      <p>
        Too few tabs are left to share the votes, so that majority left the sales to
        <TabName {cluster} node={seats[0]!.node} /> until more are back.
      </p>
    {:else}
      <p role="status">
        For now, <TabName {cluster} node={seats[0]!.node} /> decides alone.
        {#if shortage === undefined}
          The server runs with <code>--table-votes servers</code>, so tabs do not vote.
        {:else if !hasMajority}
          Other voters can be added only while it is reachable.
        {:else if shortage.tabs === 0}
          The votes are being handed out…
        {:else if canOpen}
          <strong>Open {count(shortage.tabs, "more tab")} to put each sale to a majority vote.</strong>
        {:else}
          Tabs share the votes once three of them are nodes{shortage.zone === undefined ? "" : ", in two browsers"}.
        {/if}
      </p>
    {/if}
    {#if wanted !== undefined}
      <a
        class="button"
        href={withVotingZone(newTabFragment(cluster.invite), wanted.zone)}
        target="_blank"
        rel="noopener"
        data-testid="rare-add-voter"
      >
        Open a voting tab
      </a>
      {#if wanted.zone !== undefined}
        <p class="soft">
          Next to a server, tabs vote only if they are in different browsers (zones). A voting tab pretends to be in
          another browser.
        </p>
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
