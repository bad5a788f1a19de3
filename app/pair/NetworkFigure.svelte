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
      class:cut
      aria-label="{cut ? 'Heal' : 'Cut'} the link between {from} and {to}"
      onclick={() => act({ kind: cut ? "heal" : "cut", links: [(from + to) as Link] })}
    >
      {cut ? "Heal" : "Cut"}
    </button>
  {/snippet}
</ClusterFigure>

<style>
  button {
    width: max(var(--touch), 2.6 * var(--em));
    height: max(var(--touch), 2.6 * var(--em));
    padding: 0;
    border: 2px solid var(--soft);
    border-radius: 50%;
    font-size: var(--small);
  }
  .cut {
    border-color: var(--fault);
    background: var(--fault-paper);
    color: var(--fault);
  }
</style>
