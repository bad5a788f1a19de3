<!--
  A small line chart. Each line has its own dashes, its own shape of dots, and its name below. The table
  beside the chart has the same values.
-->
<script lang="ts">
  import {
    type Axis,
    CHART_BOTTOM,
    CHART_HEIGHT,
    CHART_LEFT,
    CHART_WIDTH,
    type Series,
    lineOf,
    xOf,
    yOf,
  } from "./chart.ts";

  interface Props {
    label: string;
    places: readonly string[];
    series: readonly Series[];
    axis: Axis;
    ticks: readonly number[];
  }
  let { label, places, series, axis, ticks }: Props = $props();

  /** With more points than this on the x axis, the markers are drawn smaller. */
  const ROOMY = 12;
  const DASHES = ["", "8 4", "2 4", "10 3 2 3"];
  const scale = $derived(places.length > ROOMY ? " scale(0.7)" : "");
</script>

{#snippet dot(at: number)}
  {#if at % 4 === 0}
    <circle r="4.5" />
  {:else if at % 4 === 1}
    <rect x="-4" y="-4" width="8" height="8" />
  {:else if at % 4 === 2}
    <path d="M0 -5.5L5 4H-5Z" />
  {:else}
    <path d="M0 -6L6 0L0 6L-6 0Z" />
  {/if}
{/snippet}

<figure class="stack">
  <svg viewBox="0 0 {CHART_WIDTH} {CHART_HEIGHT}" role="img" aria-label="{label}; the table below says the same">
    {#each ticks as tick (tick)}
      <line x1={CHART_LEFT} x2={CHART_WIDTH} y1={yOf(tick, axis)} y2={yOf(tick, axis)} class="grid" />
      <text x={CHART_LEFT - 6} y={yOf(tick, axis) + 4} class="end">{tick}</text>
    {/each}
    {#each places as place, i (i)}
      <text x={xOf(i, places.length)} y={CHART_HEIGHT - CHART_BOTTOM + 18} class="middle">{place}</text>
    {/each}
    {#each series as each, i (each.name)}
      <g data-series={each.name}>
        <path d={lineOf(each, axis)} class="line" stroke-dasharray={DASHES[i % DASHES.length]} />
        {#each each.values as value, place (place)}
          {#if value !== undefined}
            <g
              transform="translate({xOf(place, places.length)} {yOf(value, axis)}){scale}"
              class="dot"
              data-value={value}
            >
              {@render dot(i)}
            </g>
          {/if}
        {/each}
      </g>
    {/each}
  </svg>
  <ul class="row small" aria-hidden="true">
    {#each series as each, i (each.name)}
      <li>
        <svg width="44" height="14" viewBox="0 0 44 14">
          <path d="M0 7H44" class="line" stroke-dasharray={DASHES[i % DASHES.length]} />
          <g transform="translate(22 7)" class="dot">{@render dot(i)}</g>
        </svg>
        {each.name}
      </li>
    {/each}
  </ul>
</figure>

<style>
  figure {
    gap: var(--gap-s);
    container-type: inline-size;
  }
  figure > svg {
    display: block;
    width: 100%;
    max-width: 44rem;
    overflow: visible;
  }
  .grid {
    stroke: var(--line);
  }
  text {
    fill: var(--soft);
    font-size: 13px;
  }
  /* On a phone the chart shrinks to less than half its size, so enlarge the text to keep it readable. */
  @container (max-width: 24rem) {
    text {
      font-size: 22px;
    }
    .middle {
      transform: translateY(4px);
    }
  }
  .end {
    text-anchor: end;
  }
  .middle {
    text-anchor: middle;
  }
  .line {
    fill: none;
    stroke: var(--ink);
    stroke-width: 2;
  }
  .dot {
    fill: var(--act);
    stroke: var(--card);
    stroke-width: 1;
  }
  li {
    display: flex;
    align-items: center;
    gap: 0.35rem;
    margin-right: var(--gap-s);
  }
</style>
