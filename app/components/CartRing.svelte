<!-- The ring as this tab sees it: the cart, the nodes that keep its copies and hints, and its writes in flight. -->
<script lang="ts">
  import { nodeLabel } from "../lab/node-label.ts";
  import { count, isServer, listed } from "../shared/words.ts";
  import { type CartTraffic, FLIGHT_MS, type Flight } from "../state/cart-traffic.svelte.ts";
  import type { ClusterState } from "../state/cluster.svelte.ts";
  import { NODE_COLOURS } from "./node-marks.ts";
  import { type PlacedNode, type Point, RING_RADIUS, placeNodes, pointAt } from "./ring-layout.ts";
  import { tabMark, tabName } from "./tab-marks.ts";

  type Props = { cluster: ClusterState; cartKey: string | undefined; traffic: CartTraffic };
  let { cluster, cartKey, traffic }: Props = $props();

  const CENTRE: Point = { x: 0, y: 0 };
  /** With more nodes than this, a caption would run into the next node. */
  const CAPTIONED_MAX = 5;

  const self = $derived(cluster.status?.node);
  const wanted = $derived([
    ...traffic.hints.map(({ holder }) => holder),
    ...cluster.cutOffTabs,
    ...cluster.nodes.filter(isServer).map(({ node }) => node),
  ]);
  // A stopped node has no current information about the others.
  const nodes = $derived(cluster.stopped ? [] : cluster.nodes);
  const placed = $derived(placeNodes(nodes, cartKey === undefined ? [] : cluster.preferenceList(cartKey), wanted));
  const keepers = $derived(placed.filter(keepsCopy));
  const arcEnd = $derived(keepers.at(-1));
  /** A light client is not on the ring, so it is drawn in the centre. */
  const isLight = $derived(cluster.status?.role === "light" && !cluster.stopped);
  const description = $derived(
    [
      `The ring has ${count(nodes.length, "node")}.`,
      keepers.length > 0 ? `This cart is kept by ${listed(keepers.map(({ info }) => label(info.node)))}.` : "",
      ...traffic.hints.map(({ holder, target }) => `${label(holder)} keeps a hint for ${label(target)}.`),
      ...placed.filter(isAway).map(({ info }) => `${label(info.node)} cannot be reached.`),
    ].join(" "),
  );

  function label(node: string): string {
    return nodeLabel(tabName(node));
  }

  function keepsCopy({ role }: PlacedNode): boolean {
    return role !== undefined && role !== "fallback";
  }

  function isCut(node: string): boolean {
    if (node === self) return cluster.cuts === "all";
    return (
      cluster.cutOffTabs.includes(node) || (typeof cluster.cuts !== "string" && cluster.cuts.some((id) => id === node))
    );
  }

  function isAway({ info }: PlacedNode): boolean {
    return !info.self && (cluster.cuts === "all" || isCut(info.node) || info.reachability === "down");
  }

  /** A node sends into a cut link until it notices the cut. Those messages never arrive. */
  function isDelivered({ from, to }: Flight): boolean {
    return from === to || !(isCut(from) || isCut(to));
  }

  function pointOf(node: string): Point | undefined {
    return isLight && node === self ? CENTRE : placed.find(({ info }) => info.node === node);
  }

  function captionOf(one: PlacedNode): string {
    if (placed.length > CAPTIONED_MAX) return "";
    if (one.info.self) return "this tab";
    if (isCut(one.info.node)) return "cut off";
    return isServer(one.info) ? "server" : isAway(one) && cluster.cuts !== "all" ? "away" : "";
  }
</script>

{#snippet book(x: number, y: number, kind: "copy" | "coming" | "hint")}
  <g class="book {kind}" transform="translate({x} {y})">
    <rect x="-6" y="-8" width="12" height="16" rx="2" />
    <path d="M-2.5 -8V8" />
  </g>
{/snippet}

{#snippet scissors(isShown: boolean)}
  {#if isShown}
    <circle r="22" class="cut-line" />
    <text x="-19" y="-16" class="scissors">✂&#xfe0e;</text>
  {/if}
{/snippet}

<svg viewBox="-102 -92 204 198" role="img" aria-label={description} data-testid="ring" style:--flight="{FLIGHT_MS}ms">
  <circle r={RING_RADIUS} class="track" />
  {#if arcEnd !== undefined}
    {@const start = pointAt(0)}
    <path
      class="owned"
      d="M{start.x} {start.y}A{RING_RADIUS} {RING_RADIUS} 0 {arcEnd.share > 0.5 ? 1 : 0} 1 {arcEnd.x} {arcEnd.y}"
    />
    <g transform="translate(0 {-RING_RADIUS})" class="key">
      <rect x="-22" y="-11" width="44" height="22" rx="11" />
      <text>cart</text>
    </g>
  {/if}
  {#if nodes.length > placed.length}<text y={isLight ? -28 : 0} class="caption">
      +{nodes.length - placed.length} more
    </text>{/if}

  {#each traffic.flights as flight (flight.id)}
    {@const [from, to] = [pointOf(flight.from), pointOf(flight.to)]}
    {#if from !== undefined && to !== undefined && isDelivered(flight)}
      <g
        class="flight"
        class:hinted={flight.isHint}
        data-testid="ring-write"
        data-from={flight.from}
        data-to={flight.to}
      >
        {#if flight.from === flight.to}
          <circle cx={to.x} cy={to.y} r="25" class="halo" />
        {:else}
          <path d="M{from.x} {from.y}L{to.x} {to.y}" class="trail" />
          <g class="parcel" style:--from="{from.x}px, {from.y}px" style:--to="{to.x}px, {to.y}px">
            {@render book(0, 0, flight.isHint ? "hint" : "copy")}
          </g>
        {/if}
      </g>
    {/if}
  {/each}

  {#each placed as one (one.info.node)}
    {@const { node } = one.info}
    {@const hasHint = traffic.hints.some(({ holder }) => holder === node)}
    <g
      class="node"
      class:away={isAway(one)}
      class:self={one.info.self}
      style:transform="translate({one.x}px, {one.y}px)"
      style:--colour={NODE_COLOURS[tabMark(node).mark]}
      data-testid="ring-node"
      data-node={node}
      data-copy={keepsCopy(one)}
      data-hint={hasHint}
      data-cut={isCut(node)}
    >
      {@render scissors(isCut(node))}
      <rect x="-15" y="-15" width="30" height="30" rx={isServer(one.info) ? 4 : 15} class="body" />
      <text class="letter">{label(node)}</text>
      <text y={isCut(node) ? 31 : 27} class="caption" class:alarm={isCut(node)}>{captionOf(one)}</text>
      {#if keepsCopy(one)}{@render book(17, -12, one.role === "joining" ? "coming" : "copy")}{/if}
      {#if hasHint}{@render book(19, 7, "hint")}{/if}
    </g>
  {/each}
  {#if isLight}
    <g class="node self" style:--colour="var(--soft)" data-testid="ring-client">
      {@render scissors(cluster.cuts === "all")}
      <rect x="-9" y="-14" width="18" height="28" rx="4" class="body" />
      <text y="27" class="caption">you</text>
    </g>
  {/if}
</svg>

<style>
  svg {
    display: block;
    width: 100%;
    overflow: visible;
  }
  text {
    fill: var(--ink);
    font-size: 14px;
    text-anchor: middle;
    dominant-baseline: central;
  }
  .track,
  .owned {
    fill: none;
    stroke: var(--line);
    stroke-width: 4;
  }
  .owned {
    stroke: var(--act);
  }
  .key rect {
    fill: var(--act);
  }
  .key text {
    fill: var(--on-act);
    font-weight: 600;
  }
  .body {
    fill: var(--card);
    stroke: var(--colour);
    stroke-width: 4;
  }
  .letter {
    font-size: 16px;
    font-weight: 700;
  }
  .caption {
    font-size: var(--ring-caption, 14px);
    fill: var(--soft);
    stroke: var(--card);
    stroke-width: 4;
    stroke-linejoin: round;
    paint-order: stroke;
  }
  .self .body {
    fill: var(--ink);
  }
  .self .letter {
    fill: var(--card);
  }
  .self .caption {
    fill: var(--ink);
    font-weight: 600;
  }
  .node .alarm,
  .scissors {
    fill: var(--fault);
    font-weight: 600;
  }
  .scissors {
    font-size: 22px;
    stroke: var(--card);
    stroke-width: 4;
    paint-order: stroke;
  }
  .away .body {
    stroke-dasharray: 4 3;
    stroke-width: 2;
  }
  .away .letter {
    fill: var(--soft);
  }
  .cut-line {
    fill: var(--fault-paper);
    stroke: var(--fault);
    stroke-width: 2.5;
    stroke-dasharray: 6 4;
  }
  .book {
    fill: var(--act);
    stroke: var(--card);
    stroke-width: 1.5;
  }
  .book.hint {
    fill: var(--heed-paper);
    stroke: var(--heed);
  }
  .book.coming,
  .away .book {
    opacity: 0.45;
  }
  .flight {
    color: var(--act);
  }
  .hinted {
    color: var(--heed);
  }
  .trail,
  .halo {
    fill: none;
    stroke: currentcolor;
    stroke-width: 2;
  }
  .trail {
    stroke-dasharray: 2 4;
  }
  /* With reduced motion, the trail alone shows the write. */
  .parcel {
    transform: translate(var(--to));
  }
  @media (prefers-reduced-motion: no-preference) {
    .node {
      transition: transform 0.4s;
    }
    .parcel {
      animation: travel var(--flight) ease-in-out;
    }
    .halo {
      animation: fade var(--flight) forwards;
    }
  }
  @keyframes travel {
    from {
      transform: translate(var(--from));
    }
  }
  @keyframes fade {
    to {
      opacity: 0;
    }
  }
</style>
