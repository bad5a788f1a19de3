<!--
  The one drawing of a cluster: nodes with their tags, messages in flight, a zigzag between the sides of a network
  partition and, if asked for, the ring on which keys are placed.

  It is as wide as its parent. Set `--cluster-height` to give it a height, or `--ring` to limit the height that follows
  from its width. The type grows with the room. Labels are HTML, so that the browser measures them.
-->
<script lang="ts">
  import type { Snippet } from "svelte";
  import type { HTMLAttributes } from "svelte/elements";
  import { type ClusterLayout, type Point, type Size, clusterLayout } from "./cluster-layout.ts";
  import type { FigureLink, FigureMessage, FigureNode, FigureRing } from "./cluster-picture.ts";
  import ClusterNode from "./ClusterNode.svelte";
  import KeyRing from "./KeyRing.svelte";

  interface Props extends HTMLAttributes<HTMLElement> {
    label: string;
    nodes: readonly FigureNode[];
    messages?: readonly FigureMessage[];
    links?: readonly FigureLink[];
    ring?: FigureRing | undefined;
    /** The lines of labels to leave room for, so that the nodes stay in place when tags appear. */
    lines?: number;
    /** Drawn on the middle of each link. */
    onLink?: Snippet<[link: FigureLink]>;
    /** Replaces the usual layout. It gives the centres of the nodes, whose labels get `labelWidth` em. */
    arrange?: (box: Size) => ClusterLayout;
    labelWidth?: number;
    /** SVG that is drawn below the nodes and messages. */
    backdrop?: Snippet<[box: Size]>;
  }
  let {
    label,
    nodes,
    messages = [],
    links = [],
    ring,
    lines = 2,
    onLink,
    arrange,
    labelWidth,
    backdrop,
    children,
    ...rest
  }: Props = $props();

  const DIAMOND = "M0 -6.5L6.5 0L0 6.5L-6.5 0Z";
  /** In em: a node with its margin, a line of labels, a character of a label, and the widest cell. */
  const [NODE, LINE, CHARACTER, CELL_MAX] = [3.5, 1.5, 0.52, 9];
  /** More named nodes are listed, with their labels beside them in a cell of this size, which allows larger type. */
  const [STACKED_MAX, LIST_CELL] = [12, { width: 11, height: 2.8 }];

  let width = $state(0);
  let height = $state(0);

  // These estimates only space the nodes. A label that is wider than its cell wraps.
  const widthOf = (words = ""): number => words.length * CHARACTER + 1.2;
  const cellWidth = $derived(
    Math.min(
      CELL_MAX,
      Math.max(
        lines > 0 ? 5.5 : NODE,
        ...nodes.flatMap(({ name, tags = [] }) => [widthOf(name) - 1, ...tags.map(({ words }) => widthOf(words))]),
      ),
    ),
  );
  const labelHeight = $derived(LINE * Math.max(lines, ...nodes.map(linesOf)));
  const isList = $derived(nodes.length > STACKED_MAX && nodes[0]!.name !== undefined);
  // A string, so that the layout is not computed again for every frame of an animation.
  const groups = $derived(nodes.map(({ group = 0 }) => group).join());
  const { em, places, cuts, clearance } = $derived(
    arrange?.({ width, height }) ??
      clusterLayout(
        groups === "" ? [] : groups.split(",").map(Number),
        { width, height },
        isList ? LIST_CELL : { width: cellWidth, height: NODE + labelHeight },
        Math.max(15, Math.sqrt(width * height) / 22),
      ),
  );
  const shift = $derived(isList ? { x: LIST_CELL.width / 2 - 1.3, y: 0 } : { x: 0, y: arrange ? 0 : labelHeight / 2 });
  const centres = $derived(
    new Map(nodes.map(({ id }, i) => [id, { x: places[i]!.x - em * shift.x, y: places[i]!.y - em * shift.y }])),
  );

  function linesOf({ name, tags = [] }: FigureNode): number {
    let [count, used] = [name === undefined ? 0 : 1, Infinity];
    for (const needed of tags.map(({ words }) => widthOf(words))) {
      used += needed;
      if (used > cellWidth) [count, used] = [count + Math.ceil(needed / cellWidth), needed];
    }
    return count;
  }

  function between(from: Point, to: Point, share: number): Point {
    return { x: from.x + share * (to.x - from.x), y: from.y + share * (to.y - from.y) };
  }

  /** A message keeps to its right, so that it passes its reply, and gets no further than a cut. */
  function wayOf({ from, to, progress = 1 }: FigureMessage): { start: Point; end: Point; isLost: boolean } | undefined {
    const [a, b] = [centres.get(from), centres.get(to)];
    if (a === undefined || b === undefined) return undefined;
    const length = Math.hypot(b.x - a.x, b.y - a.y);
    if (length === 0) return { start: a, end: { x: a.x - 1.9 * em, y: a.y }, isLost: false };
    const aside = ({ x, y }: Point): Point => ({
      x: x - (0.4 * em * (b.y - a.y)) / length,
      y: y + (0.4 * em * (b.x - a.x)) / length,
    });
    const rim = Math.min(0.5, (2 * em) / length);
    const wall = Math.min(...cuts.map((x) => (x - a.x) / (b.x - a.x)).filter((share) => share > 0 && share < 1));
    const share = rim + progress * (1 - 2 * rim);
    return { start: aside(a), end: aside(between(a, b, Math.min(share, wall))), isLost: share >= wall };
  }

  /** A vertical zigzag around 0, 0. */
  function zigzag(length: number, tooth: number): string {
    const teeth = Math.max(4, Math.round(length / (tooth || 1) / 3));
    return Array.from({ length: teeth + 1 }, (_, i) => `${tooth * (-1) ** i},${length * (i / teeth - 0.5)}`).join(" ");
  }
</script>

<div class={["cluster", { hasRing: ring }]} role="group" aria-label={label} {...rest}>
  <div class="parts">
    {#if ring}
      <div class="keys"><KeyRing {ring} {nodes} /></div>
    {/if}
    <div class="network" bind:clientWidth={width} bind:clientHeight={height} style:--em="{em}px">
      <svg aria-hidden="true">
        {#if width > 0}{@render backdrop?.({ width, height })}{/if}
        {#each links as { from, to, cut } (`${from} ${to}`)}
          {const [a, b] = $derived([centres.get(from), centres.get(to)])}
          {#if a && b}
            {const { x, y } = $derived(between(a, b, 0.5))}
            {const turn = $derived((Math.atan2(b.y - a.y, b.x - a.x) * 180) / Math.PI)}
            <path class={["link", { broken: cut }]} d="M{a.x} {a.y}L{b.x} {b.y}" />
            <g class="cut" transform="translate({x} {y}) rotate({turn})">
              {#if cut && !onLink}<polyline points={zigzag(2 * em, em / 5)} />{/if}
              {#if cut === "one-way"}<path d="M{-1.2 * em} {-em / 2}l{em / 2} {em / 2}l{-em / 2} {em / 2}" />{/if}
            </g>
          {/if}
        {/each}
        {#each cuts as x, i (i)}
          <polyline class="cut" points={zigzag(height - em, em / 2.5)} transform="translate({x} {height / 2})" />
        {/each}
        {#each messages as message (message.id)}
          {const way = $derived(wayOf(message))}
          {#if way}
            {const { start, end } = $derived(way)}
            <g
              class={[
                `message ${way.isLost ? "fault" : (message.tone ?? "act")}`,
                { travels: message.progress === undefined },
              ]}
              style:--travel="{message.travelMs ?? 700}ms linear {message.delayMs ?? 0}ms backwards"
            >
              {#if messages.length <= 24}
                <path class="trail" d="M{start.x} {start.y}L{end.x} {end.y}" pathLength="1" />
              {/if}
              <path
                class={["parcel", { reply: message.isReply }]}
                d={message.outline ?? DIAMOND}
                style:--from="{start.x}px {start.y}px"
                style:translate="{end.x}px {end.y}px"
                style:scale={em / 10}
                {...message.attributes}
              >
                {#if message.title}<title>{message.title}</title>{/if}
              </path>
            </g>
          {/if}
        {/each}
      </svg>
      <!-- Nodes appear once the box is measured. They would otherwise slide in from its corner. -->
      {#each width > 0 && height > 0 ? nodes : [] as node (node.id)}
        <ClusterNode
          {node}
          at={centres.get(node.id)!}
          {isList}
          {clearance}
          labelWidth={labelWidth ?? (isList ? LIST_CELL.width - 2.7 : cellWidth)}
        />
      {/each}
      {#each onLink ? links : [] as link (`${link.from} ${link.to}`)}
        {const { x, y } = $derived(between(centres.get(link.from)!, centres.get(link.to)!, 0.5))}
        <div class="on-link" style:left="{x}px" style:top="{y}px">{@render onLink?.(link)}</div>
      {/each}
    </div>
  </div>
  {@render children?.()}
</div>

<style>
  .cluster {
    position: relative;
    container-type: size;
    width: 100%;
    height: var(--cluster-height, auto);
    max-height: var(--ring);
    aspect-ratio: var(--cluster-ratio, 4 / 3);
    user-select: none;
  }
  .hasRing {
    aspect-ratio: 3 / 4;
  }
  .parts {
    display: flex;
    flex-direction: column;
    align-items: center;
    height: 100%;
  }
  :not(.hasRing) > .parts {
    padding-top: var(--cluster-top, 0);
  }
  .keys {
    flex: none;
    width: min(100cqw, 52cqh);
  }
  .network {
    position: relative;
    flex: 1;
    align-self: stretch;
  }
  @container (min-aspect-ratio: 5 / 4) {
    .parts {
      flex-direction: row;
    }
    .keys {
      width: min(100cqh, 46cqw);
    }
  }
  svg {
    position: absolute;
    width: 100%;
    height: 100%;
    overflow: visible;
    fill: none;
    stroke-linecap: round;
    stroke-linejoin: round;
  }
  .link {
    stroke: var(--soft);
    stroke-width: calc(var(--em) / 7);
  }
  .broken {
    stroke: var(--fault);
    opacity: 0.3;
  }
  .cut {
    stroke: var(--fault);
    stroke-width: calc(var(--em) / 4.5);
  }
  .on-link {
    position: absolute;
    translate: -50% -50%;
  }
  .act {
    color: var(--act);
  }
  .heed {
    color: var(--heed);
  }
  .message.fault {
    color: var(--fault);
  }
  .trail {
    stroke: currentColor;
    stroke-width: calc(var(--em) / 4);
    opacity: 0.25;
  }
  .parcel {
    fill: currentColor;
    stroke: var(--card);
  }
  .reply {
    fill: var(--card);
    stroke: currentColor;
    stroke-width: 2;
  }
  @media (prefers-reduced-motion: no-preference) {
    .travels .trail {
      stroke-dasharray: 1 2;
      animation: draw var(--travel);
    }
    .travels .parcel {
      animation: travel var(--travel);
    }
  }
  @keyframes draw {
    from {
      stroke-dashoffset: 1;
    }
  }
  @keyframes travel {
    from {
      translate: var(--from);
    }
  }
</style>
