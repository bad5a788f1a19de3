<!-- A table's hash range as a band of partitions, each with its load, and the writes over time. -->
<script lang="ts">
  import type { Rates } from "../../model/views/table-heat.ts";
  import { type HeatSubject, rateWords } from "../heat.ts";

  let { subject }: { subject: HeatSubject } = $props();

  const [LEFT, WIDTH, BAND_Y, BARS_HEIGHT, FLOOR, CHART_HEIGHT] = [10, 580, 185, 125, 405, 105];
  const { seconds, recent, partitions, keys, leaders, share, budget } = $derived(subject);
  const xOf = (position: number): number => LEFT + WIDTH * position;
  const busiest = $derived(Math.max(14, ...partitions.map(({ sent }) => sent)));
  const peak = $derived(Math.max(14, ...seconds.map(({ sent }) => sent)));
</script>

{#snippet bar(rates: Rates, x: number, width: number, floor: number, scale: number)}
  {const [sent, admitted, throttled] = $derived([scale * rates.sent, scale * rates.admitted, scale * rates.throttled])}
  <rect class="sent" {x} {width} y={floor - sent} height={sent} />
  <rect class="admitted" {x} {width} y={floor - admitted} height={admitted} />
  <rect fill="url(#throttled)" {x} {width} y={floor - admitted - throttled} height={throttled} />
{/snippet}

<svg viewBox="0 0 600 440">
  <!-- The stripes tell throttled from admitted writes without colour. -->
  <pattern id="throttled" width="8" height="8" patternUnits="userSpaceOnUse" patternTransform="rotate(45)">
    <rect width="8" height="8" fill="var(--fault-paper)" />
    <rect width="4" height="8" fill="var(--fault)" />
  </pattern>
  <text class="strong" x={LEFT} y="20">Writes a second, by partition</text>
  {#each partitions as partition, i (partition.from)}
    {const { from, to, sent } = $derived(partition)}
    {const [x, width] = $derived([xOf(from), xOf(to) - xOf(from)])}
    {@render bar(partition, x + 3, Math.max(1, width - 6), BAND_Y - 2, BARS_HEIGHT / busiest)}
    <rect class={["partition", { hot: sent > 0 }]} {x} {width} y={BAND_Y} height="36" rx="5" />
    <text class="middle" x={x + width / 2} y={BAND_Y + 25}>{leaders[i]}</text>
  {/each}
  {#if share === undefined}
    <text class="end" x={LEFT + WIDTH} y="20">{budget}</text>
  {:else}
    {const y = $derived(BAND_Y - 2 - BARS_HEIGHT * Math.min(1, share / busiest))}
    <path class="share" d="M{LEFT} {y}h{WIDTH}" />
    <text class="end" x={LEFT + WIDTH} y={y - 8}>{budget}</text>
  {/if}
  {#each partitions.filter(({ sent }) => sent > 0) as { from, to, sent } (from)}
    <text class="middle strong load" x={xOf((from + to) / 2)} y={BAND_Y - 9 - (BARS_HEIGHT * sent) / busiest}>
      {Math.round(sent)}
    </text>
  {/each}
  {#each keys as position (position)}<path d="M{xOf(position)} {BAND_Y + 39}l-4 12h8z" />{/each}
  <text class="end soft" x={LEFT + WIDTH} y={BAND_Y + 74}>letter: leader · ▲ busy key</text>

  <text class="strong" x={LEFT} y={FLOOR - CHART_HEIGHT - 12}>The last {seconds.length} seconds</text>
  {#each seconds as second, i (i)}
    {@render bar(second, xOf(i / seconds.length), WIDTH / seconds.length - 3, FLOOR, CHART_HEIGHT / peak)}
  {/each}
  <path class="axis" d="M{LEFT} {FLOOR}h{WIDTH}" />
  {#each ["admitted", "throttled"] as const as outcome, i (outcome)}
    <rect class={outcome} fill="url(#throttled)" x={210 + 200 * i} y={FLOOR + 12} width="18" height="18" />
    <text x={235 + 200 * i} y={FLOOR + 28} data-rate={outcome}>{rateWords(recent[outcome])} {outcome}</text>
  {/each}
</svg>

<style>
  svg {
    fill: var(--ink);
    font-size: 20px;
    font-variant-numeric: tabular-nums;
  }
  .strong {
    font-weight: 700;
  }
  .load {
    paint-order: stroke;
    stroke: var(--card);
    stroke-width: 10;
  }
  .middle {
    text-anchor: middle;
  }
  .end {
    text-anchor: end;
  }
  .soft {
    fill: var(--soft);
  }
  /* What remains visible of this bar is the writes that failed or are still waiting. */
  .sent {
    fill: var(--line);
  }
  .admitted {
    fill: var(--act);
  }
  .partition {
    fill: var(--card);
    stroke: var(--soft);
    stroke-width: 2;
  }
  .hot {
    fill: var(--heed-paper);
    stroke: var(--heed);
  }
  .share {
    stroke: var(--ink);
    stroke-width: 2.5;
    stroke-dasharray: 8 6;
  }
  .axis {
    stroke: var(--soft);
    stroke-width: 1.5;
  }
</style>
