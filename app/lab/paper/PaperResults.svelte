<!--
  The paper's results next to ours, with the differences and their causes.

  Our results come from simulated runs with fixed seeds, and `npm run paper:results` recomputes them. The paper's come
  from its text and tables. Results that the paper only plots are described in the paper's own words.
-->
<script lang="ts">
  import type { PaperResults } from "../../../src/sim/paper/figures/results.ts";
  import LineChart from "./LineChart.svelte";
  import PaperLatencies from "./PaperLatencies.svelte";
  import PaperVersions from "./PaperVersions.svelte";
  import json from "./paper-results.json";
  import Table from "../../components/Table.svelte";
  import ShareBar from "./ShareBar.svelte";

  // A test checks that the file has this shape.
  const results = json as unknown as PaperResults;

  const { figure4, figure5, figure6, figure8, versions, paperVersions, table2, paperTable2, losses, parameters } =
    results;
  const tenths = figure5[0]?.series.map((_, i) => `${i + 1}`) ?? [];
  const sizes = [...new Set(figure8.map(({ size }) => size))];
  const PLACEMENTS = [1, 2, 3] as const;
  const efficiency = (size: number, placement: number): number | undefined =>
    figure8.find((point) => point.size === size && point.placement === placement)?.efficiency.mean;

  function ms(value: number): string {
    return value < 10 ? value.toFixed(2) : value.toFixed(1);
  }
  function percent(share: number): string {
    return `${Math.round(100 * share)}%`;
  }
</script>

<svelte:head>
  <title>The paper's results · Tabring Lab</title>
</svelte:head>

<main class="stack article" data-testid="paper">
  <header class="stack">
    <p class="brand"><a href="#/">Tabring</a></p>
    <h1>The paper's results, and ours</h1>
    <p class="lead">
      Dynamo’s authors measured a service with real customers. Here the nodes of this project answer the same questions,
      on simulated networks and disks. Compare which way is better, and by how much, but not the milliseconds: ours are
      those of simulated disks. Back to <a href="#/lab/free">the lab</a>.
    </p>
    <p class="small soft">
      All figures are computed by <code>{results.command}</code>: seed {parameters.seed}, {parameters.clusters} clusters
      of each placement, {parameters.seconds} seconds of load for figure 5, {parameters.requests} requests for table 2.
      Each also has its own command: <code>npm run paper:latencies</code>, <code>paper:durability</code>,
      <code>paper:balance</code>, <code>paper:versions</code>, <code>paper:coordination</code>. The same command gives
      the same figures everywhere.
    </p>
  </header>

  <section class="card stack" data-testid="paper-figure-4">
    <PaperLatencies figures={figure4} />
  </section>

  <section class="card stack" data-testid="paper-figure-5">
    <h2>Figure 5: a buffer for writes</h2>
    <p>
      <strong>The paper:</strong> writing to memory first lowers the 99.9th percentile of latencies by a factor of five
      at peak traffic, even with a small buffer; a crash may lose what waited there.
    </p>
    <p>
      <strong>Here:</strong> 99.9th percentile of puts in each tenth of the run, in milliseconds, on a logarithmic axis.
    </p>
    <LineChart
      label="Latencies of puts, in tenths of the run"
      places={tenths}
      series={figure5.map(({ mode, series }) => ({ name: mode, values: series }))}
      axis={{ least: 1, most: 1_000, isLogarithmic: true }}
      ticks={[1, 10, 100, 1_000]}
    />
    <Table
      label="Figure 5 in numbers"
      caption="Milliseconds from a put to its answer, over the whole run; and what a power failure lost"
      columns={["Mode", "Median", "99%", "99.9%", "Lost when the power failed"]}
      numbers
    >
      {#each figure5 as each (each.mode)}
        {const loss = $derived(losses.find(({ mode, fault }) => mode === each.mode && fault === "power fails"))}
        <tr data-mode={each.mode} data-tail={each.p999Ms}>
          <th scope="row">{each.mode}</th>
          <td>{ms(each.p50Ms)}</td>
          <td>{ms(each.p99Ms)}</td>
          <td>{ms(each.p999Ms)}</td>
          <td>{loss === undefined ? "" : `${loss.lost} of ${loss.acknowledged} puts`}</td>
        </tr>
      {/each}
    </Table>
    <p class="small soft">
      What differs: our disks are simulated. Now and then one stalls and delays the requests behind it, which causes our
      slowest puts. The paper shows a day with its peak; our load is even.
    </p>
  </section>

  <section class="card stack" data-testid="paper-figure-6">
    <h2>Figure 6: nodes out of balance</h2>
    <p>
      <strong>The paper:</strong> a node is out of balance if its load is 15% away from the mean. At low load about 20%
      of the nodes are, at high load about 10%, because then many popular keys spread the work.
    </p>
    <p>
      <strong>Here:</strong> 30 nodes, N = 3, each placement with as many tokens as fit into the same metadata (what
      every node must know about the ring).
    </p>
    <Table
      label="Figure 6 in numbers"
      caption="Share of the nodes out of balance: mean over clusters (lowest to highest)"
      columns={["Placement", "Keys", "Low load", "Eight times as much"]}
      numbers
    >
      {#each figure6 as each (`${each.placement} ${each.keys}`)}
        <tr data-placement={each.placement} data-keys={each.keys} data-low={each.low.mean} data-high={each.high.mean}>
          <th scope="row">{each.placement}</th>
          <td>{each.keys === "zipf" ? "few are hot" : "all alike"}</td>
          {#each [each.low, each.high] as { mean, least, most }, i (i)}
            <td><ShareBar share={mean} minWidth="6rem" />{percent(mean)} ({percent(least)} to {percent(most)})</td>
          {/each}
        </tr>
      {/each}
    </Table>
    <p class="small soft">
      What differs: the paper measures half-hours of a day in production; we measure windows with a fixed number of
      requests. If few keys are hot, that is very popular, their owners are busy with every placement, and more requests
      only make that clearer. The paper saw the opposite, because at high load many of its keys were popular. In
      <a href="#/lab/free">the lab</a> the Plan panel moves tokens off the busiest node.
    </p>
  </section>

  <section class="card stack" data-testid="paper-figure-8">
    <h2>Figure 8: three placements</h2>
    <p>
      <strong>The paper:</strong> placement 3 balances best, placement 2 worst, at every size of the membership metadata
      that nodes keep.
    </p>
    <p><strong>Here:</strong> efficiency, which is the mean load divided by the highest, against bytes of metadata.</p>
    <LineChart
      label="Efficiency of three placements against bytes of metadata"
      places={sizes.map((size) => `${size}`)}
      series={PLACEMENTS.map((placement) => ({
        name: `placement ${placement}`,
        values: sizes.map((size) => efficiency(size, placement)),
      }))}
      axis={{ least: 0.3, most: 1, isLogarithmic: false }}
      ticks={[0.4, 0.6, 0.8, 1]}
    />
    <Table
      label="Figure 8 in numbers"
      caption="Efficiency at so many bytes of metadata, 30 nodes, N = 3"
      columns={["Bytes", ...PLACEMENTS.map((placement) => `Placement ${placement}`)]}
      numbers
    >
      {#each sizes as size (size)}
        <tr data-size={size}>
          <th scope="row">{size}</th>
          {#each PLACEMENTS as placement (placement)}
            <td>{efficiency(size, placement)?.toFixed(3) ?? "none fits"}</td>
          {/each}
        </tr>
      {/each}
    </Table>
    <p class="small soft">
      What differs: the bytes are those of our own encoding, in which a token of placement 2 takes four. This is a large
      part of why it falls behind. With hardly one partition for each node, placement 3 cannot be even either, and is
      not the best there.
    </p>
  </section>

  <section class="card stack" data-testid="paper-versions">
    <PaperVersions figures={versions} paper={paperVersions} />
  </section>

  <section class="card stack" data-testid="paper-table-2">
    <h2>Table 2: who coordinates</h2>
    <p>
      <strong>The paper:</strong> a client that knows the members can ask an owner directly. This saves a network hop
      and the load balancer.
    </p>
    <Table
      label="Table 2"
      caption="Milliseconds: ours, and the paper's in brackets"
      columns={["Coordination", "Reads, 99.9%", "Writes, 99.9%", "Reads, mean", "Writes, mean"]}
      numbers
    >
      {#each table2 as { coordination, reads, writes } (coordination)}
        {const paper = $derived(paperTable2[coordination])}
        <tr data-coordination={coordination}>
          <th scope="row">{coordination}</th>
          <td>{ms(reads.p999)} ({paper.reads.p999})</td>
          <td>{ms(writes.p999)} ({paper.writes.p999})</td>
          <td>{ms(reads.mean)} ({paper.reads.mean})</td>
          <td>{ms(writes.mean)} ({paper.writes.mean})</td>
        </tr>
      {/each}
    </Table>
    <p class="small soft">
      What differs: our load balancer takes no time, and the delays of messages are drawn from a fixed distribution.
      Client-driven coordination is faster here, too, but by less, because it saves only the hop.
    </p>
  </section>
</main>

<style>
  main,
  .card {
    grid-template-columns: minmax(0, 1fr);
  }
</style>
