<!-- The space-time diagram of a story. Later steps are faint, and a press on any mark chooses its step. -->
<script lang="ts">
  import { NODE_COLOURS, NODE_MARKS } from "../../../components/node-marks.ts";
  import { type Arrow, type Fitted, HEAD, LINE, type Label } from "./story-layout.ts";
  import type { Story } from "./story.ts";

  type Props = { story: Story; drawing: Fitted; current: number; choose: (step: number) => void };
  let { story, drawing, current, choose }: Props = $props();

  const { layout, scale, stretch } = $derived(drawing);
  const { width } = $derived(layout);
  const height = $derived(layout.height * stretch);

  const colourOf = (node: number) => NODE_COLOURS[node % NODE_MARKS];
  const when = (step: number) => (step > current ? "later" : step === current ? "now" : "past");
  const isBlamed = (step: number | undefined) => step !== undefined && story.steps[step]!.isBlamed === true;
  const isOutcome = ({ is }: Label) => is === "report" || is === "answer";
  /** What a step reports or answers is at fault, rather than what caused the step. */
  const isMarkable = (label: Label) =>
    layout.labels.some((other) => other.step === label.step && isOutcome(other))
      ? isOutcome(label)
      : !["send", "store", "pause"].includes(label.is);

  function pathOf({ node, fromY, end, stub }: Arrow) {
    const [x1, y1] = [layout.x(node), fromY * stretch];
    const [x, y] = [(end ?? stub).x, (end ?? stub).y * stretch];
    const isLoop = x === x1;
    const [bendX, bendY] = isLoop ? [x1 + 34, (y1 + y) / 2] : [x1, y1];
    const angle = (Math.atan2(y - bendY, x - bendX) * 180) / Math.PI;
    return { d: `M${x1} ${y1}${isLoop ? `Q${bendX} ${bendY}` : "L"} ${x} ${y}`, tip: `translate(${x} ${y})`, angle };
  }

  function zigzag(x: number, from: number, to: number): string {
    const teeth = Math.max(1, Math.round((to - from) / 7));
    const points = Array.from(
      { length: teeth + 1 },
      (_, i) => `${x + (i % 2) * 6 - 3} ${from + (i * (to - from)) / teeth}`,
    );
    return `M${points.join("L")}`;
  }

  // The keyboard has the arrow keys and the list of steps instead.
  function pressable(svg: SVGElement): void {
    svg.onclick = ({ target }) => {
      const step = (target as Element).closest<SVGElement>("[data-step]")?.dataset["step"];
      if (step !== undefined) choose(Number(step));
    };
  }
</script>

<svg class="head" viewBox="0 0 {width} {HEAD}" width={width * scale} height={HEAD * scale} aria-hidden="true">
  {#each story.nodes as name, node (node)}
    <g transform="translate({layout.x(node)} {HEAD / 2})" color={colourOf(node)}>
      <path d="M0 0V{HEAD / 2}" class="lane" />
      <circle r="12" />
      <text dy="0.35em">{name}</text>
    </g>
  {/each}
</svg>
<svg
  viewBox="0 0 {width} {height}"
  width={width * scale}
  height={height * scale}
  role="img"
  aria-label="Space-time diagram. “All steps as text” tells the same."
  data-testid="story-diagram"
  {@attach pressable}
>
  {#each layout.spans as { is, xs, step, lastStep, fromY, toY }, i (i)}
    {const [from, to] = $derived([fromY * stretch, toY === undefined ? height : toY * stretch])}
    <g data-when={when(step)} class={[is, { blamed: isBlamed(step) || isBlamed(lastStep) }]}>
      {#if is === "partition"}<rect y={from} {width} height={to - from} />{/if}
      {#each xs as x (x)}<path d={is === "partition" ? zigzag(x, from, to) : `M${x} ${from}V${to}`} />{/each}
    </g>
  {/each}
  {#each story.nodes.keys() as node (node)}
    <path d="M{layout.x(node)} 0V{height}" class="lane" color={colourOf(node)} />
  {/each}
  {#each layout.spans.filter(({ is }) => is === "down" || is === "gone") as { is, xs, fromY, toY }, i (i)}
    <path d="M{xs[0]} {fromY * stretch}V{toY === undefined ? height : toY * stretch}" class="gaps {is}" />
  {/each}
  {#each layout.arrows as arrow, i (i)}
    {const { d, tip, angle } = $derived(pathOf(arrow))}
    {const { step, fate } = $derived(arrow.end ?? { step: arrow.step, fate: "in-flight" })}
    <g
      class="arrow"
      color={colourOf(arrow.node)}
      data-fate={fate}
      data-step={step}
      data-when={step === current ? "now" : when(arrow.step)}
    >
      <path {d} class="target" />
      <path {d} class="shaft" />
      {#if fate === "lost"}
        <path d="M-4 -4L4 4M4 -4L-4 4" transform={tip} class="cross" />
      {:else}
        <path d="M-3 0L-11 -3.5V3.5Z" transform="{tip} rotate({angle})" class="tip" />
      {/if}
      {#if (arrow.end ?? arrow.stub).x === arrow.stub.x && arrow.to !== arrow.node}
        <text transform={tip} x={arrow.to < arrow.node ? -9 : 9} dy="0.35em">{story.nodes[arrow.to]}</text>
      {/if}
    </g>
  {/each}
  {#each layout.dots as { step, node, y }, i (i)}
    <g
      transform="translate({layout.x(node)} {y * stretch})"
      class={[
        "dot",
        { blamed: isBlamed(step) && !layout.labels.some((label) => label.step === step && isMarkable(label)) },
      ]}
      color={colourOf(node)}
      data-step={step}
      data-when={when(step)}
    >
      <circle r="9" class="halo" />
      <circle r="3.5" />
    </g>
  {/each}
  {#each layout.labels as label, i (i)}
    {const { is, step, x, y, lines, side, ...size } = $derived(label)}
    <!-- A message's label stays on its arrow when the diagram is stretched, and any other stays centred. -->
    {const textX = $derived(is === "send" ? (side > 0 ? 3 : size.width - 3) : size.width / 2)}
    {const textAnchor = $derived(is === "send" ? (side > 0 ? "start" : "end") : "middle")}
    {const anchor = $derived(is === "send" ? size.height : size.height / 2)}
    <g
      transform="translate({x} {(y + anchor) * stretch - anchor})"
      class={["label", { blamed: isBlamed(step) && isMarkable(label), faint: label.isFaint }]}
      color={colourOf(label.node ?? 0)}
      data-is={is}
      data-step={step}
      data-when={when(step)}
    >
      <rect width={size.width} height={size.height} rx={is === "send" || is === "store" ? 3 : 9} />
      {#each lines as line, row (row)}
        <text
          x={textX}
          text-anchor={textAnchor}
          y={size.height / 2 + (row - (lines.length - 1) / 2) * LINE}
          dy="0.35em"
        >
          {line}
        </text>
      {/each}
    </g>
  {/each}
</svg>

<style>
  svg {
    display: block;
    fill: none;
  }
  text {
    fill: var(--ink);
    font:
      12px ui-monospace,
      "SF Mono",
      "DejaVu Sans Mono",
      monospace;
  }
  .head {
    position: sticky;
    top: 0;
    z-index: 1;
    background: var(--card);
  }
  .head circle {
    fill: var(--card);
    stroke: currentColor;
    stroke-width: 3.5;
  }
  .head text {
    font: 700 14px var(--sans);
    text-anchor: middle;
  }
  .lane {
    stroke: currentColor;
    stroke-width: 2;
  }
  [data-step] {
    cursor: pointer;
  }
  [data-when="later"] {
    opacity: 0.22;
  }
  .partition rect {
    fill: var(--fault);
    opacity: 0.07;
  }
  .partition path {
    stroke: var(--fault);
    stroke-width: 1.5;
  }
  .request path {
    stroke: var(--ink);
    stroke-width: 10;
    opacity: 0.2;
  }
  .request.blamed path {
    stroke: var(--fault);
    opacity: 0.4;
  }
  .gaps {
    stroke: var(--card);
    stroke-width: 3;
    stroke-dasharray: 6 2;
  }
  .gaps.gone {
    stroke-width: 5;
    stroke-dasharray: none;
  }
  .target {
    stroke: transparent;
    stroke-width: 10;
  }
  .shaft,
  .cross {
    stroke: currentColor;
    stroke-width: 1.4;
  }
  .cross {
    stroke: var(--fault);
    stroke-width: 2.25;
  }
  [data-when="now"] .shaft {
    stroke-width: 2.75;
  }
  [data-fate="lost"] .shaft {
    stroke: var(--fault);
    stroke-dasharray: 6 3;
  }
  [data-fate="duplicate"] .shaft {
    stroke-dasharray: 9 3;
  }
  [data-fate="in-flight"] .shaft {
    stroke-width: 1.2;
    stroke-dasharray: 2 3;
  }
  [data-fate="in-flight"] .tip {
    opacity: 0.4;
  }
  .arrow text {
    fill: var(--soft);
    font-size: 9px;
    text-anchor: middle;
  }
  .faint text {
    fill: var(--soft);
    font-style: italic;
  }
  .label[data-is="report"] rect {
    fill: var(--act);
    stroke: var(--act);
  }
  .label[data-is="report"] text {
    fill: var(--card);
    font-weight: 700;
  }
  .tip,
  .dot {
    fill: currentColor;
  }
  .halo {
    fill: transparent;
  }
  .dot[data-when="now"] .halo {
    fill: currentColor;
    fill-opacity: 0.25;
  }
  .dot.blamed .halo {
    stroke: var(--fault);
    stroke-width: 2;
  }
  .label rect {
    fill: var(--card);
    stroke: var(--soft);
  }
  .label[data-when="now"] text {
    font-weight: 700;
  }
  .label[data-when="now"] rect {
    stroke-width: 2;
  }
  [data-is="send"] rect {
    fill-opacity: 0.85;
    stroke: none;
  }
  .label:is([data-is="ask"], [data-is="answer"]) rect {
    fill: var(--ink);
    stroke: var(--ink);
  }
  .label:is([data-is="ask"], [data-is="answer"], .blamed) text {
    fill: var(--card);
  }
  [data-is="store"] rect {
    fill: color-mix(in srgb, currentColor 14%, var(--card));
    stroke: currentColor;
  }
  .label:is([data-is="timer"], [data-is="duplicate"]) rect {
    fill: var(--heed-paper);
    stroke: var(--heed);
  }
  .label:is([data-is="crash"], [data-is="network"]) rect {
    fill: var(--fault-paper);
    stroke: var(--fault);
  }
  .label[data-is="heal"] rect {
    stroke: var(--act);
  }
  [data-is="pause"] rect {
    stroke: none;
    fill: var(--paper);
  }
  [data-is="pause"] text {
    fill: var(--soft);
  }
  [data-is="caption"] rect {
    stroke-dasharray: 3 3;
  }
  .label.blamed[data-is] rect {
    fill: var(--fault);
    stroke: var(--fault);
  }
</style>
