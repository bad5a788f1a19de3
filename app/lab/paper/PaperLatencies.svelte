<!--
  Figure 4 of the paper: latencies of reads and writes over days and nights, and the rate of requests that
  causes them.
-->
<script lang="ts">
  import type { LatencyFigures, PartOfDay } from "../../../src/sim/paper/figures/latencies.ts";
  import LineChart from "./LineChart.svelte";
  import Table from "../../components/Table.svelte";

  let { figures }: { figures: LatencyFigures } = $props();

  /** Parts of a day: the quietest one after warm-up, and the busiest. */
  const EARLY = 1;
  const NOON = 3;

  const { served, controls, dayMs, partHours } = $derived(figures);
  const noon = $derived(served.byHour[NOON]!);
  const early = $derived(served.byHour[EARLY]!);
  const places = $derived(
    served.parts.map((_, i) => {
      const perDay = served.byHour.length;
      return i % perDay === 0 ? `day ${i / perDay + 1}` : i % perDay === NOON ? "12 h" : "";
    }),
  );
  const series = $derived([
    { name: "reads, 99.9%", values: served.parts.map(({ reads }) => reads.p999Ms) },
    { name: "writes, 99.9%", values: served.parts.map(({ writes }) => writes.p999Ms) },
    { name: "reads, mean", values: served.parts.map(({ reads }) => reads.meanMs) },
    { name: "writes, mean", values: served.parts.map(({ writes }) => writes.meanMs) },
  ]);
  const WORDS = {
    "days and nights": "days and nights",
    "even load": "the same load, spread evenly",
    "a quarter of the load": "days and nights, a quarter of the load",
  } as const;

  function hours({ fromHour }: PartOfDay): string {
    return `${fromHour} to ${fromHour + partHours} h`;
  }
  function times({ p999Ms, meanMs }: PartOfDay["reads"]): string {
    return (p999Ms / meanMs).toFixed(1);
  }
</script>

<h2>Figure 4: days and nights</h2>
<p>
  <strong>The paper:</strong> over 30 days of its peak season, latencies (the time that callers wait) rise by day and
  fall by night, like the rate of requests. Writes take longer than reads. The 99.9th percentile, which only one request
  in a thousand exceeds, is about 200 ms, an order of magnitude above the mean.
</p>
<p>
  <strong>Here:</strong>
  {served.days} days, a point for every {partHours} hours, in milliseconds on a logarithmic axis; below it the requests
  a second.
</p>
<LineChart
  label="Latencies of reads and writes through {served.days} days"
  {places}
  {series}
  axis={{ least: 5, most: 300, isLogarithmic: true }}
  ticks={[10, 30, 100, 300]}
/>
<LineChart
  label="Requests a second through {served.days} days"
  {places}
  series={[{ name: "requests a second", values: served.parts.map(({ perSecond }) => perSecond) }]}
  axis={{ least: 0, most: 200, isLogarithmic: false }}
  ticks={[0, 50, 100, 150, 200]}
/>
<Table
  label="Figure 4 in numbers"
  caption="Milliseconds that callers waited, by the time of day, all {served.days} days together"
  columns={["Hours", "Requests a second", "Reads, mean", "Reads, 99.9%", "Writes, mean", "Writes, 99.9%"]}
  numbers
  data-testid="paper-hours"
>
  {#each served.byHour as part (part.fromHour)}
    {const { perSecond, reads, writes } = $derived(part)}
    <tr>
      <th scope="row">{hours(part)}</th>
      {#each [perSecond, reads.meanMs, reads.p999Ms, writes.meanMs, writes.p999Ms] as value, i (i)}
        <td>{value.toFixed(1)}</td>
      {/each}
    </tr>
  {/each}
</Table>
<p>
  Where does the wave come from? From requests that queue at disks. Spread the same requests evenly, or send a quarter
  of them, and it is gone:
</p>
<Table
  label="Figure 4 without its wave"
  caption="Mean latency in milliseconds, from {hours(early)} and from {hours(noon)}"
  columns={["Load", "Reads, early", "Reads, about noon", "Writes, early", "Writes, about noon"]}
  numbers
  data-testid="paper-controls"
>
  {#each [served, ...controls] as { world, byHour } (world)}
    <tr data-world={world}>
      <th scope="row">{WORDS[world]}</th>
      {#each ["reads", "writes"] as const as of (of)}
        {#each [EARLY, NOON] as part (part)}<td>{byHour[part]![of].meanMs.toFixed(1)}</td>{/each}
      {/each}
    </tr>
  {/each}
</Table>
<p class="small soft">
  What differs: we simulate {served.days} days instead of 30, and a day takes {dayMs / 60_000} minutes. Each hour has
  its full rate of requests, but takes only {dayMs / 24_000} seconds, while the nodes’ own work runs at its usual pace.
  We chose by hand how busy each hour is. The disks are simulated, too: each has one arm, which needs 5 to 15 ms for a
  request and stalls at one in 200. So compare the wave, not the milliseconds. About noon the 99.9th percentile is
  {times(noon.reads)} times the mean for reads and {times(noon.writes)} times for writes, early in the morning
  {times(early.reads)} and {times(early.writes)}: less than the paper’s order of magnitude. The paper’s objects had many
  sizes, ours have one. And because a caller waits for only 2 of 3 answers, one stalled disk is hardly ever noticed.
</p>
