<!-- A summary of this tab's status: its state, its name, and how many tabs answer. -->
<script lang="ts">
  import type { ClusterState } from "../state/cluster.svelte.ts";
  import { count, isServer, listed } from "../shared/words.ts";
  import NodeName from "./NodeName.svelte";
  import { FAULT_WORDS, statusWord } from "./status-words.ts";
  import { tabMark } from "./tab-marks.ts";

  let { cluster }: { cluster: ClusterState } = $props();

  /** A tab that is only busy is not away. The count of tabs that answer still shows it. */
  const status = $derived(cluster.status?.onlySlow ? { ...cluster.status, state: "online" as const } : cluster.status);
  const tabs = $derived(cluster.nodes.filter((node) => !isServer(node)));
  const answering = $derived(tabs.filter(({ node }) => cluster.hears(node)).length);
  /** A stopped node has no current information about other nodes, so none is shown. */
  const isStopped = $derived(status?.state === "closed");
  /** The ring shows network partitions. */
  const faults = $derived((status?.faults ?? []).filter((fault) => fault !== "cut"));
  const tone = $derived.by(() => {
    if (status === undefined || isStopped || status.state === "alone") return "bad";
    if (status.diskRefusal !== undefined || cluster.cuts === "all") return "bad";
    if (status.state === "degraded" || cluster.cuts !== "none") return "some";
    return status.state === "online" ? "good" : "busy";
  });
  const MARKS = { good: "●", some: "◐", bad: "○", busy: "◌" };
</script>

<section class="strip small" aria-label="Where this tab stands" data-testid="status">
  <p role="status" class="line row">
    <span
      class="pill"
      data-tone={tone}
      data-testid="status-state"
      data-state={status?.state ?? "opening"}
      data-ready={cluster.ready}
    >
      <span aria-hidden="true">{MARKS[tone]}</span>
      {status === undefined ? "Opening" : cluster.cuts === "all" && !isStopped ? "Offline" : statusWord(status)}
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
    {#if faults.length > 0}
      <span
        class="pill"
        data-tone="bad"
        data-testid="status-faults"
        title="These faults were set on purpose, in the lab or in code. You can end them in the lab."
      >
        On purpose: {listed(faults.map((fault) => FAULT_WORDS[fault]))}
      </span>
    {/if}
    {#if status !== undefined && tabs.length > 0 && !isStopped}
      <span data-testid="status-nodes" data-reachable={status.reachable} data-members={status.members}>
        {answering} of {count(tabs.length, "tab")} answer{answering === 1 ? "s" : ""}
      </span>
    {/if}
  </p>

  {#if
    status !== undefined &&
    !isStopped &&
    (status.state === "waiting" || status.state === "leaving" || status.diskRefusal !== undefined)
  }
    <p data-testid="status-reason">{status.reason}</p>
  {:else if status?.awaited !== undefined && !isStopped}
    <p data-testid="status-awaited">
      A device that is away may have later changes. They appear when it is back, and you can go on meanwhile.
    </p>
  {/if}
</section>

<style>
  .strip {
    display: grid;
    gap: 0.375rem;
  }
  .line {
    gap: 0.25rem 0.75rem;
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
</style>
