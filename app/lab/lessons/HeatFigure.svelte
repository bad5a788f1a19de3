<!-- A table's hash range as a band of partitions, with their load and leaders, and its writes over time. -->
<script lang="ts">
  import type { Figure } from "./figure.ts";

  let { figure }: { figure: Extract<Figure, { of: "heat" }> } = $props();

  const OUTCOMES = ["admitted", "throttled", "waiting", "failed"] as const;
  const { seconds, recent, partitions, keys } = $derived(figure);
  const top = $derived(Math.max(10, ...seconds.map(({ sent }) => sent)));
  const shown = $derived(OUTCOMES.filter((outcome, i) => i < 2 || seconds.some((second) => second[outcome] > 0)));
  const history = $derived(shown.map((outcome) => `${outcome}: ${seconds.map((each) => each[outcome]).join(", ")}`));
  const rounded = (rate: number): number => Math.round(10 * rate) / 10;
</script>

<div class="heat numbers">
  <p class="line soft"><span>Partitions by hash: leader, writes/s</span> <span aria-hidden="true">▴ busy key</span></p>
  <ol aria-label="The partitions, in hash order">
    {#each partitions as { from, to, sent, throttled }, i (from)}
      <li style:width="{100 * (to - from)}%" style:--heat="{(40 * sent) / top}%" class:over={throttled > 0}>
        <span class="unseen">Leader</span> <b>{figure.leaders[i]}</b>
        {Math.round(sent)}
        <span class="unseen">writes a second, {rounded(throttled)} throttled</span>
      </li>
    {/each}
  </ol>
  <div class="keys">
    {#each keys as position (position)}<span style:left="{100 * position}%"></span>{/each}
  </div>
  <div class="chart" role="img" aria-label="Writes in each of the last {seconds.length} seconds. {history.join('. ')}">
    <div class="axis soft"><span>{top}/s</span><span>0</span></div>
    {#each seconds as second, i (i)}
      <div class="bar">
        {#each shown as outcome (outcome)}<i class={outcome} style:height="{(100 * second[outcome]) / top}%"></i>{/each}
      </div>
    {/each}
  </div>
  <p class="line">
    <span class="soft">Last {seconds.length} s</span>
    {#each shown as outcome (outcome)}
      <span data-rate={outcome}><i class={outcome}></i> {outcome} {Math.round(recent[outcome])}/s</span>
    {/each}
  </p>
</div>

<style>
  .heat {
    display: grid;
    gap: 2px;
    line-height: 1.25;
  }
  .line {
    display: flex;
    flex-wrap: wrap;
    column-gap: 0.5em;
    justify-content: space-between;
  }
  .line i {
    display: inline-block;
    width: 0.8em;
    height: 0.8em;
  }
  ol {
    display: flex;
    min-width: 0;
  }
  li {
    position: relative;
    overflow: hidden;
    border: 1px solid var(--soft);
    background: rgb(255 90 0 / var(--heat));
    line-height: 1.9;
    text-align: center;
    white-space: nowrap;
  }
  .over {
    box-shadow: inset 0 0 0 2px var(--fault);
  }
  .keys {
    position: relative;
    height: 0.7em;
  }
  .keys span {
    position: absolute;
    width: 0.4em;
    height: 0.4em;
    background: var(--ink);
    clip-path: polygon(50% 0, 100% 100%, 0 100%);
    translate: -50%;
  }
  .chart {
    display: flex;
    gap: 1px;
    height: clamp(2.2em, 10vh, 7em);
  }
  .axis {
    display: grid;
    align-content: space-between;
    padding-right: 0.3em;
    line-height: 1;
    text-align: right;
  }
  .bar {
    display: flex;
    flex: 1;
    flex-direction: column-reverse;
    border-bottom: 1px solid var(--soft);
  }
  .admitted {
    background: var(--act);
  }
  /* The stripes tell throttled from admitted writes without colour. */
  .throttled {
    background: repeating-linear-gradient(135deg, var(--fault) 0 2px, var(--fault-paper) 2px 4px);
  }
  .waiting {
    box-shadow: inset 0 0 0 1px var(--soft);
  }
  .failed {
    background: repeating-linear-gradient(var(--ink) 0 1px, var(--card) 1px 3px);
  }
</style>
