<!-- The part of the shop that stays in sight: the state of the network, the nodes, and Open, Cut and Heal. -->
<script lang="ts">
  import { count, isServer } from "../shared/words.ts";
  import type { CartTraffic } from "../state/cart-traffic.svelte.ts";
  import type { ClusterState } from "../state/cluster.svelte.ts";
  import CartFigure from "./CartFigure.svelte";
  import { goTo } from "./focus.ts";
  import { newTabFragment } from "./new-tab.ts";
  import NodeName from "./NodeName.svelte";
  import { tabMark } from "./tab-marks.ts";
  import TabName from "./TabName.svelte";

  interface Props {
    cluster: ClusterState;
    cartKey: string | undefined;
    traffic: CartTraffic;
    conflicted: boolean;
    /** The control that the guide asks for next. */
    suggested: "add" | "open" | "cut" | "heal" | undefined;
  }
  let { cluster, cartKey, traffic, conflicted, suggested }: Props = $props();

  let heal: HTMLButtonElement | undefined;

  const usable = $derived(cluster.phase === "open" && !cluster.stopped && cluster.ready);
  const cuts = $derived(cluster.stopped ? "none" : cluster.cuts);
  const cutTabs = $derived(cluster.stopped ? [] : cluster.cutOffTabs);
  const away = $derived(usable ? cluster.nodes.filter(({ reachability }) => reachability === "down") : []);
  const tone = $derived(cuts !== "none" || cutTabs.length > 0 ? "cut" : away.length > 0 ? "away" : "calm");
  const tabs = $derived(cluster.nodes.filter((node) => !isServer(node)).length);
  const servers = $derived(cluster.nodes.length - tabs);
  const ownerHasHint = $derived(
    cartKey !== undefined &&
      cluster
        .preferenceList(cartKey)
        .some(({ node, role }) => role !== "fallback" && traffic.hints.some(({ holder }) => holder === node)),
  );

  // Conflicting versions appear at the top of the page. Take the user there if they are still at "Heal".
  $effect(() => {
    if (conflicted && document.activeElement === heal) goTo("siblings");
  });
</script>

<section id="ring-panel" tabindex="-1" aria-label="The cluster" data-testid="ring-panel" data-tone={tone}>
  <p class="headline" role="status" data-testid="ring-headline">
    {#if tone === "cut"}<span aria-hidden="true">✂&#xfe0e;</span>{/if}
    {#if cuts !== "none"}
      <span data-testid="status-cuts" data-cuts={cuts === "all" ? cuts : cuts.length}>
        {cuts === "all" ? "This tab is cut off" : `Cut off from ${count(cuts.length, "node")}`}
      </span>
    {:else if cutTabs.length === 1}
      Tab <NodeName {...tabMark(cutTabs[0]!)} /> is cut off
    {:else if cutTabs.length > 1}
      {cutTabs.length} tabs are cut off
    {:else if away.length === 1}
      Cannot reach <TabName {cluster} node={away[0]!.node} />
    {:else if away.length > 1}
      Cannot reach {away.length} nodes
    {:else if usable}
      The cluster: {count(tabs, "tab")}{servers > 0 ? `, ${count(servers, "server")}` : ""}
    {:else}
      {cluster.stopped ? "This tab is stopped" : "Looking for the cluster…"}
    {/if}
  </p>
  <div class="ring"><CartFigure {cluster} {cartKey} {traffic} /></div>
  <p class="legend soft">
    {#if traffic.hints.length === 0}An owner keeps a copy of your cart.
    {:else if ownerHasHint}A hint is a write kept for an absent owner. With no fallback in reach, an owner keeps it.
    {:else}A hint is a write that a fallback keeps for an absent owner.{/if}
  </p>
  <div class="controls">
    <a
      class="button"
      class:plain={suggested !== "open"}
      href={newTabFragment(cluster.invite)}
      target="_blank"
      rel="noopener"
      data-testid="invite-open"
    >
      Open a new tab
    </a>
    <button
      class:primary={suggested === "cut"}
      data-testid="fault-cut-off"
      disabled={!usable}
      onclick={() => cluster.cutOff()}
    >
      Cut this tab off
    </button>
    <button
      class:primary={suggested === "heal"}
      data-testid="fault-heal"
      disabled={!usable}
      bind:this={heal}
      onclick={() => {
        cluster.heal();
        heal?.focus();
      }}
    >
      Heal
    </button>
  </div>
</section>
{#if cuts !== "none"}<div class="frame"></div>{/if}

<style>
  section {
    display: grid;
    overflow: hidden;
    border: 1px solid var(--line);
    border-radius: var(--round);
    background: var(--card);
  }
  section:focus-visible {
    outline-offset: -3px;
  }
  .headline {
    padding: 0 var(--gap-s);
    border-bottom: 1px solid var(--line);
    font-weight: 600;
    line-height: 2.25rem;
    text-align: center;
  }
  [data-tone="away"] .headline {
    background: var(--heed-paper);
    color: var(--heed);
  }
  section[data-tone="cut"] {
    border-color: var(--fault);
  }
  [data-tone="cut"] .headline {
    background: var(--fault);
    color: var(--card);
  }
  .ring {
    --cluster-height: min(15rem, 36vh);
    min-width: 0;
    padding: var(--gap-s) 0.25rem 0;
  }
  .legend {
    padding: 0 var(--gap);
    font-size: 0.75rem;
    line-height: 1.3;
    text-align: center;
  }
  .controls {
    display: grid;
    gap: var(--gap-s);
    padding: 0.75rem var(--gap) var(--gap);
  }
  .controls a {
    justify-content: center;
  }
  .controls a.plain {
    color: inherit;
  }
  .frame {
    position: fixed;
    inset: 0;
    z-index: 3;
    border: 5px solid var(--fault);
    pointer-events: none;
  }
  /* In a narrow window the panel is a bar across the top. */
  @media (max-width: 39.99rem) {
    section {
      position: sticky;
      top: 0;
      z-index: 2;
      margin: 0 calc(-1 * var(--gap));
      border-width: 0 0 1px;
      border-radius: 0;
      box-shadow: 0 2px 6px rgb(0 0 0 / 12%);
    }
    .headline {
      line-height: 2rem;
    }
    .ring {
      --cluster-height: 6.75rem;
      padding-top: 0.25rem;
    }
    .controls {
      grid-template-columns: auto auto minmax(4rem, auto);
      gap: 0.25rem;
      padding: 0.25rem var(--gap-s) 0.375rem;
    }
    .controls > * {
      padding: 0 0.25rem;
      font-size: 0.875rem;
    }
  }
  /* The bar would cover most of a window that is both narrow and short. */
  @media (max-width: 39.99rem) and (max-height: 30rem) {
    section {
      position: static;
    }
  }
  @media (min-width: 40rem) and (max-height: 34rem) {
    .legend {
      display: none;
    }
    .controls {
      gap: 0.25rem;
      padding: 0.25rem var(--gap-s) var(--gap-s);
    }
  }
</style>
