<!-- A summary of this tab's status: connection, copies of this cart, hints and server. -->
<script lang="ts">
  import type { PreferenceEntry } from "../../src/api.ts";
  import type { ClusterState } from "../state/cluster.svelte.ts";
  import { count, isServer, listed } from "../shared/words.ts";
  import NodeName from "./NodeName.svelte";
  import { FAULT_WORDS, statusWord } from "./status-words.ts";
  import { tabMark } from "./tab-marks.ts";
  import TabName from "./TabName.svelte";

  let { cluster, owners }: { cluster: ClusterState; owners: readonly PreferenceEntry[] } = $props();

  const status = $derived(cluster.status);
  const tabs = $derived(cluster.nodes.filter((node) => !isServer(node)));
  const answering = $derived(tabs.filter((tab) => tab.reachability === "up").length);
  /** A stopped node has no current information about other nodes, so none is shown. */
  const isStopped = $derived(status?.state === "closed");
  const cut = $derived(cluster.cuts === "all" ? "all" : cluster.cuts === "none" ? "none" : String(cluster.cuts.length));
  /** Network partitions have a separate label. */
  const faults = $derived((status?.faults ?? []).filter((fault) => fault !== "cut"));
  const tone = $derived.by(() => {
    if (status === undefined || isStopped || status.state === "alone") return "bad";
    if (status.diskRefusal !== undefined || cut === "all") return "bad";
    if (status.state === "degraded" || cut !== "none") return "some";
    return status.state === "online" ? "good" : "busy";
  });
  const SEED_WORDS = {
    connected: "Server connected",
    connecting: "Looking for the server",
    "same-browser": "The tabs find each other through the browser",
    none: "No server",
  };
  const MARKS = { good: "●", some: "◐", bad: "○", busy: "◌" };

  const cutWords = $derived(
    cut === "all" ? "cut off by hand" : cut === "none" ? "" : `cut from ${count(Number(cut), "other")} by hand`,
  );

  const ROLE_WORDS: Readonly<Record<PreferenceEntry["role"], string>> = {
    owner: "",
    joining: ", still copying",
    holder: ", handing over",
    fallback: ", standing in",
  };
</script>

<section class="strip" aria-label="Where this tab stands" data-testid="status">
  <p role="status" class="line row">
    <span
      class="pill"
      data-tone={tone}
      data-testid="status-state"
      data-state={status?.state ?? "opening"}
      data-ready={cluster.ready}
    >
      <span aria-hidden="true">{MARKS[tone]}</span>
      {status === undefined ? "Opening" : cut === "all" && !isStopped ? "Offline" : statusWord(status)}
    </span>
    <!-- A phone on plain HTTP becomes a new node on each reload and appears in no list, so it gets no letter. -->
    {#if status !== undefined && isSecureContext}
      <span data-testid="node-id" data-node={status.node}>This is tab <NodeName {...tabMark(status.node)} /></span>
    {/if}
    {#if status?.role === "light"}
      <span class="pill" data-tone="busy" data-testid="status-light">
        {status.guest === undefined ? "Light client" : "Guest"}
      </span>
    {/if}
    {#if status?.seed === "same-browser"}
      <span class="pill" data-tone="some" data-testid="same-browser">This browser only: no server</span>
    {/if}
    {#if cutWords !== ""}<span class="pill" data-tone="bad" data-testid="status-cuts" data-cuts={cut}>
        ✂ {cutWords}
      </span>{/if}
    {#if faults.length > 0}<span
        class="pill"
        data-tone="bad"
        data-testid="status-faults"
        title="These faults were set on purpose, in the lab or in code. You can end them in the lab."
      >
        On purpose: {listed(faults.map((fault) => FAULT_WORDS[fault]))}
      </span>{/if}
    {#if status !== undefined && tabs.length > 0 && !isStopped}
      <span data-testid="status-nodes" data-reachable={status.reachable} data-members={status.members}>
        {answering} of {count(tabs.length, "tab (node)", "tabs (nodes)")} answer{answering === 1 ? "s" : ""}
      </span>
    {/if}
  </p>

  {#if status?.role === "light"}
    <p class="small" data-testid="light-meaning">
      {status.guest === undefined ? "This tab is a light client" : "You are a guest here"}: you can shop like everybody,
      but this tab keeps no copies for others. Your changes wait on this device while there is no connection.
      {#if !isSecureContext && status.guest === undefined}Keeping copies, and reloading without the server, need an
        https address.{/if}
    </p>
  {/if}

  {#if owners.length > 0 && !isStopped}
    <p class="line row small soft owners">
      <span>Copies of this cart (replicas):</span>
      {#each owners.filter((entry) => entry.role !== "fallback") as entry (entry.node)}
        <span
          class="owner"
          class:away={!entry.reachable}
          data-testid="owner"
          data-node={entry.node}
          data-role={entry.role}
          data-reachable={entry.reachable}
        >
          <TabName {cluster} node={entry.node} />{ROLE_WORDS[entry.role]}{entry.reachable ? "" : ", away"}
        </span>
      {/each}
    </p>
  {/if}

  {#if status !== undefined}
    <p class="line row small soft">
      {#if !isStopped}
        {#if status.hintsOwed > 0}<span data-testid="status-hints" data-count={status.hintsOwed}>
            This tab keeps {count(status.hintsOwed, "copy", "copies")} for others that are away (hints)
          </span>{/if}
        <span data-testid="status-seed" data-seed={status.seed}>
          {SEED_WORDS[status.seed]}
        </span>
      {/if}
      {#if status.relayedPeers > 0 && !isStopped}<span data-testid="status-relayed">
          No direct link to {count(status.relayedPeers, "tab")}: the {status.seed === "same-browser"
            ? "browser"
            : "server"} passes messages on
        </span>{/if}
      {#if status.partitionsJoining > 0 && !isStopped}
        <span data-testid="status-joining">
          Still copying {count(status.partitionsJoining, "part")} of the data (partitions)
        </span>
      {/if}
      {#if status.oneZone && status.members > 1 && !isStopped}
        <span data-testid="one-zone">All copies are in this browser</span>
      {/if}
    </p>
    {#if !isStopped && (status.state === "waiting" || status.state === "leaving" || status.diskRefusal !== undefined)}
      <p class="small" data-testid="status-reason">{status.reason}</p>
    {/if}
  {/if}
</section>

<style>
  .strip {
    display: grid;
    gap: 0.375rem;
  }
  .line {
    gap: 0.25rem var(--gap);
  }
  .pill {
    display: inline-flex;
    gap: 0.375rem;
    align-items: center;
    padding: 0.0625rem 0.75rem;
    border: 1px solid currentcolor;
    border-radius: var(--touch);
    font-weight: 600;
    color: var(--act);
  }
  .pill[data-tone="some"],
  .pill[data-tone="busy"] {
    color: var(--heed);
  }
  .pill[data-tone="bad"] {
    color: var(--fault);
  }
  .owners {
    gap: 0.25rem 0.5rem;
  }
  .owner {
    padding: 0.125rem 0.5rem;
    border: 1px solid var(--line);
    border-radius: var(--touch);
    background: var(--card);
  }
  .away {
    border-style: dashed;
    color: var(--fault);
  }
</style>
