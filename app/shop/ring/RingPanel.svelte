<!-- The centre of the shop: the state of the network, the ring, what has just happened, and the controls. -->
<script lang="ts">
  import NodeName from "../../components/NodeName.svelte";
  import { tabMark } from "../../components/tab-marks.ts";
  import TabName from "../../components/TabName.svelte";
  import { count, isServer } from "../../shared/words.ts";
  import type { CartState } from "../../state/cart.svelte.ts";
  import type { ClusterState } from "../../state/cluster.svelte.ts";
  import type { Step } from "../guide.ts";
  import { cartRing, labelOf } from "./cart-ring.ts";
  import type { CartWatch } from "./cart-watch.svelte.ts";
  import CartFigure from "./CartFigure.svelte";
  import { narrate } from "./narration.ts";
  import Narrator from "./Narrator.svelte";
  import RingControls from "./RingControls.svelte";
  import RingKey from "./RingKey.svelte";

  interface Props {
    cluster: ClusterState;
    cart: CartState | undefined;
    cartKey: string | undefined;
    watch: CartWatch;
    /** The control that the guide asks for next. */
    suggested: Step["control"];
  }
  let { cluster, cart, cartKey, watch, suggested }: Props = $props();

  const usable = $derived(cluster.phase === "open" && !cluster.stopped && cluster.ready);
  const cuts = $derived(cluster.stopped ? "none" : cluster.cuts);
  const cutTabs = $derived(cluster.stopped ? [] : cluster.cutOffTabs);
  const away = $derived(usable ? cluster.nodes.filter(({ reachability }) => reachability === "down") : []);
  const tone = $derived(cuts !== "none" || cutTabs.length > 0 ? "cut" : away.length > 0 ? "away" : "calm");
  const tabs = $derived(cluster.nodes.filter((node) => !isServer(node)).length);
  /** A server that only introduces the tabs to each other is not on the ring. */
  const servers = $derived(cluster.nodes.filter((node) => isServer(node) && node.capacity > 0).length);
  const ring = $derived(cartRing(cluster, cartKey));
  const narration = $derived(
    narrate(watch.story.current?.happening, {
      ...ring,
      self: cluster.status?.node ?? "",
      labelOf,
      arrivalsOf: (operation) => watch.reports?.arrivalsOf(operation, cluster.invite.grant !== undefined) ?? [],
    }),
  );

  // A conflict lasts, so its sentence returns whenever nothing else is happening.
  $effect(() => {
    const { story, reports } = watch;
    const clocks = cart?.versions.map(({ operation }) => reports?.clockOf(operation)) ?? [];
    const siblings = { kind: "siblings", clocks } as const;
    const isTold = JSON.stringify(story.current?.happening) === JSON.stringify(siblings);
    if (clocks.length > 1 && story.isResting && !isTold) story.tell(siblings);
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
  <CartFigure {cluster} {cart} {ring} {watch} {narration} />
  <Narrator story={watch.story} narration={ring.list.length > 0 || watch.story.current ? narration : undefined} />
</section>
<div class="below">
  <RingControls {cluster} {cart} {suggested} />
  <RingKey {cluster} {ring} />
</div>
{#if cuts !== "none"}<div class="frame"></div>{/if}

<style>
  section,
  .below {
    background: var(--card);
  }
  section {
    --cluster-height: min(55vw, max(30vh, 13rem));
  }
  section:focus-visible {
    outline-offset: -3px;
  }
  .headline {
    padding: 0 var(--gap-s);
    font-weight: 600;
    line-height: 2rem;
    text-align: center;
  }
  [data-tone="away"] .headline {
    background: var(--heed-paper);
    color: var(--heed);
  }
  [data-tone="cut"] .headline {
    background: var(--fault);
    color: var(--card);
  }
  .frame {
    position: fixed;
    inset: 0;
    z-index: 3;
    border: 4px solid var(--fault);
    pointer-events: none;
  }
  @media (min-width: 68rem) {
    section {
      --cluster-height: clamp(18rem, 100vh - 22rem, 28rem);
    }
  }
  @media (max-width: 67.99rem) {
    section,
    .below {
      margin-inline: calc(-1 * var(--gap));
    }
    .below {
      border-bottom: 1px solid var(--line);
    }
  }
  /* The ring stays in sight while the visitor shops below it, unless it would cover most of the window. */
  @media (max-width: 67.99rem) and (min-height: 40rem) {
    section {
      position: sticky;
      top: 0;
      z-index: 2;
    }
  }
</style>
