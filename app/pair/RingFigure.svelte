<!-- The hash ring with the cart's position, the three nodes, the links between them, and the writes in flight. -->
<script lang="ts">
  import { tokenOf } from "../state/hash.ts";
  import { CART_KEY, type ClusterState } from "./cluster-state.ts";
  import { LINKS, NODES, type NodeName, TRAVEL_MS, endsOf, isCutOff } from "./network.ts";
  import { colourOf } from "./node-colour.ts";
  import NodeBadge from "./NodeBadge.svelte";
  import type { Action } from "./page-cluster.ts";

  let { cluster, act }: { cluster: ClusterState; act: (action: Action) => void } = $props();

  const RING_RADIUS = 47;
  const NODE_RADIUS = 35;

  /** A point in percent of the figure. `turn` runs clockwise from 0 at the top to 1. */
  function pointAt(turn: number, radius: number): { x: number; y: number } {
    return { x: 50 + radius * Math.sin(2 * Math.PI * turn), y: 50 - radius * Math.cos(2 * Math.PI * turn) };
  }

  const placeOf = (node: NodeName) => pointAt((NODES.indexOf(node) - 1) / NODES.length, NODE_RADIUS);
  const pin = pointAt(tokenOf(CART_KEY, 1_024) / 1_024, RING_RADIUS);

  function arcOf(partition: number): string {
    const [from, to] = [0.06, 0.94].map((part) => pointAt((partition + part) / cluster.owners.length, RING_RADIUS));
    return `M${from!.x} ${from!.y}A${RING_RADIUS} ${RING_RADIUS} 0 0 1 ${to!.x} ${to!.y}`;
  }
</script>

<div class="ring" role="group" aria-label="The ring and the links between the nodes" data-testid="try-ring">
  <svg viewBox="0 0 100 100" aria-hidden="true">
    <circle class="track" cx="50" cy="50" r={RING_RADIUS} />
    {#each cluster.owners as owner, partition (partition)}
      <path class="partition" d={arcOf(partition)} stroke={colourOf(owner)} />
    {/each}
    {#each LINKS as link (link)}
      {@const [from, to] = endsOf(link).map(placeOf)}
      <path class="wire" class:cut={cluster.cuts.includes(link)} d="M{from!.x} {from!.y}L{to!.x} {to!.y}" />
    {/each}
  </svg>
  <span class="at pin" style:left="{pin.x}%" style:top="{pin.y}%">cart</span>
  {#each LINKS as link (link)}
    {@const [a, b] = endsOf(link)}
    {@const isCut = cluster.cuts.includes(link)}
    <button
      class="at link"
      class:cut={isCut}
      style:left="{(placeOf(a).x + placeOf(b).x) / 2}%"
      style:top="{(placeOf(a).y + placeOf(b).y) / 2}%"
      style:--angle="{Math.atan2(placeOf(b).y - placeOf(a).y, placeOf(b).x - placeOf(a).x)}rad"
      aria-label="{isCut ? 'Heal' : 'Cut'} the link between {a} and {b}"
      onclick={() => act({ kind: isCut ? "heal" : "cut", links: [link] })}
    >
      <svg viewBox="0 0 24 24" aria-hidden="true">
        {#if isCut}
          <path d="M6 6L18 18M6 18L18 6" />
        {:else}
          <circle cx="6" cy="6" r="3" /><circle cx="6" cy="18" r="3" /><path d="M8 8L21 19M8 16L21 5" />
        {/if}
      </svg>
      {isCut ? "Heal" : "Cut"}
    </button>
  {/each}
  {#each cluster.flights as { id, from, to } (id)}
    <span
      class="at flight"
      aria-hidden="true"
      data-flight={from + to}
      style:--from-x="{placeOf(from).x}%"
      style:--from-y="{placeOf(from).y}%"
      style:--to-x="{placeOf(to).x}%"
      style:--to-y="{placeOf(to).y}%"
      style:border-color={colourOf(from)}
      style:animation-duration="{TRAVEL_MS}ms"
    >
      write
    </span>
  {/each}
  {#each NODES as node (node)}
    {@const { x, y } = placeOf(node)}
    <span class="at node" class:alone={isCutOff(node, cluster.cuts)} style:left="{x}%" style:top="{y}%">
      <NodeBadge {node} />
    </span>
  {/each}
</div>

<style>
  .ring {
    position: relative;
    width: var(--ring-size);
    height: var(--ring-size);
  }
  svg {
    display: block;
    fill: none;
  }
  .track {
    stroke: var(--line);
    stroke-width: 0.5;
  }
  .partition {
    stroke-width: 3;
  }
  .wire {
    stroke: var(--soft);
    stroke-width: 1.1;
  }
  .wire.cut {
    stroke: var(--fault);
    stroke-dasharray: 1.2 2.2;
  }
  .at {
    position: absolute;
    transform: translate(-50%, -50%);
  }
  .node {
    display: flex;
    border-radius: 50%;
    font-size: calc(var(--ring-size) / 14);
  }
  .alone {
    outline: 2px dashed var(--fault);
    outline-offset: 2px;
  }
  .pin,
  .flight {
    padding: 0 0.45em;
    border: 2px solid var(--ink);
    border-radius: 1em;
    background: var(--card);
    font-size: var(--small);
    font-weight: 700;
    pointer-events: none;
  }
  .link {
    --size: max(var(--touch), var(--ring-size) / 7);
    display: grid;
    place-content: center;
    justify-items: center;
    width: var(--size);
    height: var(--size);
    padding: 0;
    border: 2px solid var(--soft);
    border-radius: 50%;
    font-size: 0.75rem;
    line-height: 1.1;
  }
  /* Extends the button along its line, so that a click anywhere on the link counts. */
  .link::before {
    content: "";
    position: absolute;
    top: 50%;
    left: 50%;
    width: calc(var(--ring-size) * 0.46);
    height: 1.5rem;
    transform: translate(-50%, -50%) rotate(var(--angle));
  }
  .link svg {
    width: calc(var(--size) * 0.38);
    stroke: currentcolor;
    stroke-width: 2.2;
    stroke-linecap: round;
  }
  .link.cut {
    border-color: var(--fault);
    background: var(--fault-paper);
    color: var(--fault);
  }
  /* Without motion, a write rests on its link until it arrives. */
  .flight {
    left: calc(0.72 * var(--from-x) + 0.28 * var(--to-x));
    top: calc(0.72 * var(--from-y) + 0.28 * var(--to-y));
    border-width: 3px;
    background: var(--ink);
    color: var(--paper);
  }
  @media (prefers-reduced-motion: no-preference) {
    .flight {
      animation: fly linear forwards;
    }
  }
  @keyframes fly {
    from {
      left: var(--from-x);
      top: var(--from-y);
    }
    to {
      left: var(--to-x);
      top: var(--to-y);
    }
  }
</style>
