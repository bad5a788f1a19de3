<!-- The drawn part of the space-time diagram: the nodes' lines, with requests, messages, versions and faults. -->
<script lang="ts">
  import { type Arrow, type Diagram, FONT_SIZE, LINE_HEIGHT } from "./space-time-layout.ts";

  let { diagram, laneWidth }: { diagram: Diagram; laneWidth: number } = $props();

  const { lanes, height } = $derived(diagram);
  const width = $derived(lanes.length * laneWidth);
  const x = (lane: number): number => (lane + 0.5) * laneWidth;

  /** A message that has not arrived stops short of its receiver. */
  function endOf({ from, to, sentY, receivedY }: Arrow): { x: number; y: number; angle: number } {
    const short = receivedY === undefined ? 0.4 * laneWidth : 2;
    const end = { x: x(to) - Math.sign(to - from) * short, y: receivedY ?? sentY + 10 };
    return { ...end, angle: (Math.atan2(end.y - sentY, end.x - x(from)) * 180) / Math.PI };
  }
</script>

<svg viewBox="0 0 {width} {height}" style:width="{width / FONT_SIZE}em" style:height="{height / FONT_SIZE}em">
  {#each diagram.spans.filter(({ is }) => is === "cut") as { lane, fromY, toY = height }, i (i)}
    <rect x={lane * laneWidth} y={fromY} width={laneWidth} height={toY - fromY} class="cut" />
  {/each}
  {#each lanes as node, lane (node)}<path d="M{x(lane)} 0V{height}" class="lane" />{/each}
  {#each diagram.pauses as { y }, i (i)}<path d="M0 {y}H{width}" class="pause" />{/each}
  {#each diagram.notes as { y, lane, tone }, i (i)}
    <path d="M{lane === undefined ? 0 : x(lane)} {y}H{width}" class="leader" data-tone={tone} />
  {/each}
  {#each diagram.spans as { is, lane, fromY, toY = height }, i (i)}
    {#if is === "request"}
      <path d="M{x(lane)} {fromY}V{toY}" class="request" />
    {:else if is === "stop"}
      <path d="M{x(lane)} {fromY}V{toY}" class="erased" />
      <path d="M{x(lane)} {fromY}V{toY}" class="stopped" />
      {#if toY > fromY}<rect x={x(lane) - 5} y={fromY - 5} width="10" height="10" class="stop" />{/if}
    {/if}
  {/each}
  {#each diagram.arrows as arrow, i (i)}
    {const { family, isReply, isLost } = $derived(arrow.message)}
    {const end = $derived(endOf(arrow))}
    {const fate = $derived(isLost ? "lost" : arrow.receivedY === undefined ? "in-flight" : "arrived")}
    <g class={["arrow", { reply: isReply }]} data-arrow={family} data-fate={fate}>
      <path d="M{x(arrow.from)} {arrow.sentY}L{end.x} {end.y}" class="shaft" />
      {#if isLost}
        <path d="M-4 -4L4 4M4 -4L-4 4" transform="translate({end.x} {end.y})" class="cross" />
      {:else}
        <path d="M0 0L-7 -3V3Z" transform="translate({end.x} {end.y}) rotate({end.angle})" class="tip" />
      {/if}
    </g>
  {/each}
  {#each diagram.chips as { lane, y, lines, is }, i (i)}
    {const half = $derived(2 * Math.max(...lines.map(({ length }) => length)) + 8.5)}
    <g transform="translate({x(lane)} {y})" class="chip" data-chip={is}>
      <rect x={-half} width={2 * half} height={lines.length * LINE_HEIGHT} rx="4" />
      {#each lines as line, row (row)}<text y={(row + 0.5) * LINE_HEIGHT} dy="0.35em">{line}</text>{/each}
    </g>
  {/each}
</svg>

<style>
  svg {
    display: block;
    fill: none;
  }
  .cut {
    fill: var(--fault);
    opacity: 0.14;
  }
  .lane {
    stroke: var(--soft);
  }
  .pause {
    stroke: var(--card);
    stroke-width: 8;
  }
  .leader {
    stroke: var(--soft);
    stroke-dasharray: 1 3;
  }
  .leader[data-tone="fault"] {
    stroke: var(--fault);
    stroke-dasharray: 5 3;
  }
  .leader[data-tone="mended"] {
    stroke: var(--act);
    stroke-dasharray: 5 3;
  }
  .request {
    stroke: var(--ink);
    stroke-width: 5;
    stroke-linecap: round;
  }
  .erased {
    stroke: var(--card);
    stroke-width: 3;
  }
  .stopped {
    stroke: var(--fault);
    stroke-width: 2;
    stroke-dasharray: 2 5;
  }
  .stop {
    fill: var(--fault);
  }
  .arrow {
    color: var(--heed);
  }
  .arrow:is([data-arrow="read"], [data-arrow="request"]) {
    color: var(--soft);
  }
  .arrow[data-arrow="write"] {
    color: var(--act);
  }
  .arrow[data-fate="lost"] {
    color: var(--fault);
  }
  .shaft,
  .cross {
    stroke: currentColor;
    stroke-width: 1.75;
  }
  .reply .shaft {
    stroke-width: 0.75;
  }
  [data-fate="in-flight"] .shaft {
    stroke-dasharray: 4 3;
  }
  .tip {
    fill: currentColor;
  }
  .chip {
    color: var(--act);
    fill: var(--card);
  }
  .chip:not([data-chip="record"]) {
    color: var(--heed);
    fill: var(--heed-paper);
  }
  .chip rect {
    stroke: currentColor;
    stroke-width: 1.25;
  }
  [data-chip="hint"] rect {
    stroke-dasharray: 3 2;
  }
  text {
    fill: currentColor;
    font: 700 11px var(--sans);
    text-anchor: middle;
  }
</style>
