<!-- The ring below the nodes: its partitions, the key's pin, the walk from the key, and a zigzag around each cut. -->
<script lang="ts">
  import type { FigureNode } from "../../cluster/cluster-picture.ts";
  import { SIZE, arcsOf, pointAt, sector, text } from "../../lab/bench/ring-geometry.ts";
  import { BAND, MARKED_BAND, type RingLayout, enlarged, slotsOf } from "./ring-layout.ts";

  interface Props {
    layout: RingLayout;
    /** The first `members` of the nodes are on the ring. */
    nodes: readonly FigureNode[];
    members: number;
    /** Each partition's token owner, beginning at the key. */
    firsts: readonly string[];
    key: string | undefined;
    colourOf: (node: string) => string;
    /** The node whose partitions stand out. */
    marked: string | undefined;
  }
  let { layout, nodes, members, firsts, key, colourOf, marked }: Props = $props();

  const TEETH = 28;

  const { em, centre, radius, places } = $derived(layout);
  // Strings, so that the arcs are not drawn again whenever a node's tags change. A server stands first, wherever its
  // partitions are.
  const owners = $derived(firsts.join());
  const order = $derived(
    nodes
      .slice(0, members)
      .map(({ id, shape }) => (shape === "server" ? "-" : id))
      .join(),
  );
  const listOf = (joined: string): string[] => (joined === "" ? [] : joined.split(","));
  const arcs = $derived(arcsOf(listOf(owners)));
  const shareAt = $derived(enlarged(listOf(owners), listOf(order)));
  const end = $derived(slotsOf(members)[nodes.findLastIndex(({ rank }) => rank?.role === "owner")]);
  const pin = $derived(pointAt(0, radius));
  const zigzag = $derived(
    Array.from({ length: TEETH }, (_, i) => text(pointAt(i / TEETH, (i % 2 ? 1.6 : 2) * em))).join(" "),
  );
</script>

<g transform="translate({centre.x - SIZE / 2} {centre.y - SIZE / 2})">
  <!-- One path for each owner, because the ring has hundreds of arcs, and most of them move when a tab joins. -->
  {#each new Set(listOf(owners)) as owner (owner)}
    {const half = $derived((owner === marked ? MARKED_BAND : BAND) * em)}
    <path
      class={["arc", { marked: owner === marked }]}
      d={arcs
        .filter((arc) => arc.owner === owner)
        .map(({ from, to }) => sector(shareAt(from), shareAt(to), radius - half, radius + half))
        .join("")}
      style:--colour={colourOf(owner)}
    />
  {/each}
  {#if key !== undefined && end !== undefined}
    {const tip = $derived(end - (2.3 * em) / (2 * Math.PI * radius))}
    {const head = $derived(text(pointAt(tip, radius)))}
    <path class="walk" d="M{text(pin)}A{radius} {radius} 0 {tip > 0.5 ? 1 : 0} 1 {head}" />
    <path class="ink" d="M.7 0L-.1 -.4V.4Z" transform="translate({head}) rotate({360 * tip}) scale({em})" />
    <circle class="ink" cx={pin.x} cy={pin.y} r={0.45 * em} />
    <text class="ink" x={pin.x + 0.5 * em} y={pin.y - 1.2 * em} data-testid="ring-key">
      {key.length > 24 ? `${key.slice(0, 23)}…` : key}
    </text>
  {/if}
</g>
{#each nodes as { id, group }, i (id)}
  {#if group}<polygon points={zigzag} transform="translate({places[i]!.x - SIZE / 2} {places[i]!.y - SIZE / 2})" />{/if}
{/each}

<style>
  .arc {
    fill: color-mix(in srgb, var(--colour) 55%, var(--card));
  }
  .marked {
    fill: var(--colour);
  }
  .walk {
    stroke: var(--ink);
    stroke-width: calc(var(--em) / 8);
  }
  .ink {
    fill: var(--ink);
  }
  text {
    font-size: calc(0.92 * var(--em));
    font-weight: 600;
    text-anchor: end;
  }
  polygon {
    fill: var(--fault-paper);
    stroke: var(--fault);
    stroke-width: calc(var(--em) / 7);
  }
</style>
