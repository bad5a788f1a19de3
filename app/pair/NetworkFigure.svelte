<!-- The three nodes, the links between them with a button to cut or heal each, and the writes in flight. -->
<script lang="ts">
  import type { FigureLink } from "../cluster/cluster-picture.ts";
  import ClusterFigure from "../cluster/ClusterFigure.svelte";
  import type { ClusterState } from "./cluster-state.ts";
  import { LINKS, type Link, NODES, TRAVEL_MS, endsOf, sidesOf } from "./network.ts";
  import { colourOf } from "./node-colour.ts";
  import type { Action } from "./page-cluster.ts";

  let { cluster, act }: { cluster: ClusterState; act: (action: Action) => void } = $props();

  const sides = $derived(sidesOf(cluster.cuts));
  const nodes = $derived(
    NODES.map((id) => ({ id, letter: id, colour: colourOf(id), group: sides.findIndex((side) => side.includes(id)) })),
  );
  const links = $derived(
    LINKS.map((link): FigureLink => {
      const [from, to] = endsOf(link);
      return { from, to, cut: cluster.cuts.includes(link) ? "both" : undefined };
    }),
  );
  const messages = $derived(
    cluster.flights.map((flight) => ({
      ...flight,
      travelMs: TRAVEL_MS,
      attributes: { "data-flight": flight.from + flight.to },
    })),
  );
</script>

<ClusterFigure label="The nodes and their links" {nodes} {links} {messages} lines={0} data-testid="try-ring">
  {#snippet onLink({ from, to, cut })}
    <button
      class={{ cut }}
      aria-label="{cut ? 'Heal' : 'Cut'} link between {from} and {to}"
      onclick={() => act({ kind: cut ? "heal" : "cut", links: [(from + to) as Link] })}
    >
      <span>
        {#if !cut}
          <svg viewBox="0 0 16 16" aria-hidden="true">
            <circle cx="3.5" cy="4" r="2.3" />
            <circle cx="3.5" cy="12" r="2.3" />
            <path d="M5.4 5.4L15 13M5.4 10.6L15 3" />
          </svg>
        {/if}
        {cut ? "Heal" : "Cut"} link
      </span>
    </button>
  {/snippet}
</ClusterFigure>

<style>
  /* The button is a full touch target. Only its smaller label is drawn, so that it does not look like a node. */
  button {
    min-width: var(--touch);
    padding: 0;
    border: 0;
    background: none;
    color: var(--act);
    font-size: var(--small);
  }
  span {
    display: flex;
    align-items: center;
    gap: 0.25em;
    padding: 0.1em 0.4em;
    border: 1px solid;
    border-radius: 0.25em;
    background: var(--card);
    white-space: nowrap;
  }
  button:hover span {
    text-decoration: underline;
  }
  svg {
    width: 1em;
    height: 1em;
    fill: none;
    stroke: currentColor;
    stroke-width: 1.5;
    stroke-linecap: round;
  }
  .cut span {
    background: var(--fault-paper);
    color: var(--fault);
  }
</style>
