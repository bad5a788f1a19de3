<!--
  What N, R and W do and do not guarantee, and how often a read misses a write: calculated combinatorially, predicted by
  a model, and measured with real nodes.

  The measurement runs between frames in separate worlds, and does not affect the lab's world.
-->
<script lang="ts">
  import { onDestroy, untrack } from "svelte";
  import type { LabOptions } from "../../../src/lab/worlds/options.ts";
  import { shareOf, verdictOf } from "../../../src/lab/views/quorum-math.ts";
  import { Measurement, type Measured, predict } from "../../../src/lab/views/staleness.ts";
  import { count } from "../../shared/words.ts";
  import type { LabSession } from "../session.svelte.ts";
  import FigureRow from "./FigureRow.svelte";
  import Table from "../../components/Table.svelte";
  import Choice from "./Choice.svelte";

  let { session }: { session: LabSession } = $props();

  const MOST = 7;
  const PREDICTED = 4_000;
  /** How long a measurement runs before yielding to the page. */
  const SLICE_MS = 25;

  const scene = $derived(session.scene);
  const given = untrack(() => session.options.parameters);
  let n = $state(Math.min(MOST, given.n));
  let r = $state(Math.min(MOST, given.r));
  let w = $state(Math.min(MOST, given.w));
  let waitMs = $state(0);
  let trials = $state(200);
  let measured = $state.raw<Measured | undefined>();
  /** The settings that were measured, because the sliders may have moved since. */
  let measuredAs = $state("");
  let isMeasuring = $state(false);
  let timer: ReturnType<typeof setTimeout> | undefined;

  const nodes = $derived(session.options.nodes);
  // Serialized to a string, so that a new scene with the same slowdowns does not trigger a recomputation.
  const slowText = $derived(
    JSON.stringify(nodes.map(({ name }) => scene.nodes.find((node) => node.name === name)?.networkSlowness ?? 1)),
  );
  const slowness = $derived(JSON.parse(slowText) as number[]);
  const slow = $derived(
    nodes.flatMap(({ name }, i) => (slowness[i] === 1 ? [] : [{ node: name, factor: slowness[i]! }])),
  );
  const verdict = $derived(verdictOf({ n, r, w }, nodes.length));
  const sum = $derived(`R + W = ${Math.min(r, verdict.copies) + Math.min(w, verdict.copies)}`);
  function predicted(coordinators: "apart" | "owners"): ReturnType<typeof predict> {
    const { latencyMs, jitterMs, seed } = session.options;
    return predict({ n, r, w }, { latencyMs, jitterMs, slowness }, { waitMs, trials: PREDICTED, seed, coordinators });
  }
  const apart = $derived(predicted("apart"));
  const owners = $derived(predicted("owners"));
  const options = $derived<LabOptions>({
    ...session.options,
    parameters: { ...session.options.parameters, n, r, w },
  });
  const share = $derived(measured === undefined ? undefined : shareOf(measured.stale, measured.trials));

  onDestroy(stop);

  function setN(next: number): void {
    n = next;
    r = Math.min(r, next);
    w = Math.min(w, next);
  }
  function percent(part: number): string {
    return `${(100 * part).toFixed(part > 0 && part < 0.1 ? 1 : 0)}%`;
  }
  function measure(): void {
    clearTimeout(timer);
    const measurement = new Measurement({ options, slowness: slow, waitMs, trials });
    measuredAs = `N ${n}, R ${r}, W ${w}, after ${waitMs} ms`;
    const slice = (): void => {
      const until = performance.now() + SLICE_MS;
      let goesOn = true;
      while (goesOn && performance.now() < until) goesOn = measurement.next();
      measured = measurement.measured;
      timer = goesOn ? setTimeout(slice) : undefined;
      isMeasuring = goesOn;
    };
    isMeasuring = true;
    measured = measurement.measured;
    timer = setTimeout(slice);
  }
  function stop(): void {
    clearTimeout(timer);
    isMeasuring = false;
  }
</script>

<div class="fields">
  <label>
    N, copies of each key: {n}
    <input
      type="range"
      min="1"
      max={MOST}
      value={n}
      oninput={(event) => setN(Number(event.currentTarget.value))}
      data-testid="lab-quorum-n"
    />
  </label>
  <label>
    R, answers to a get: {r}
    <input type="range" min="1" max={n} bind:value={r} data-testid="lab-quorum-r" />
  </label>
  <label>
    W, answers to a put: {w}
    <input type="range" min="1" max={n} bind:value={w} data-testid="lab-quorum-w" />
  </label>
</div>

<section
  class="card stack"
  class:heed={!verdict.overlaps}
  data-testid="lab-verdict"
  data-overlaps={verdict.overlaps}
  data-reads-stand={verdict.readsStand}
  data-writes-stand={verdict.writesStand}
  aria-live="polite"
>
  <h2 class="minor">
    {sum}, {verdict.overlaps ? "more than" : "not more than"} N = {verdict.copies}:
    {verdict.overlaps ? "reads find the latest write" : "reads may miss writes"}
  </h2>
  {#if verdict.copies < n}
    <p>
      There are only {count(nodes.length, "node")}, so each key has {count(verdict.copies, "copy", "copies")}, and a
      request cannot wait for more.
    </p>
  {/if}
  <p>
    {#if verdict.overlaps}
      Each key has owners, the nodes that keep its copies. Whichever {r} of them a get (a read) hears, at least one is among
      the {w} that confirmed the put (the write). While the owners answer, a get that starts after a put was confirmed finds
      it, or what has replaced it.
    {:else}
      Each key has owners, the nodes that keep its copies. A get (a read) may hear {r} of them that the put (the write) has
      not reached yet. With random owners, and if nothing else arrives, it misses the put {percent(verdict.missChance)} of
      the time.
    {/if}
  </p>
  <ul class="tight small">
    <li>
      Gets work while
      {#if verdict.readsStand === 0}all owners of the key answer;
      {:else}up to {verdict.readsStand} of the {verdict.copies} owners of the key are down;{/if}
      puts while {verdict.writesStand === 0 ? "all of them answer" : `up to ${verdict.writesStand} of them are down`}.
      Here fallbacks count too, so requests work until {count(verdict.sloppy.readsStand, "node")} (gets) or {verdict
        .sloppy.writesStand} (puts) of all {nodes.length} are down, as long as one node that knows the key is left.
    </li>
    <li>
      {#if verdict.disksStand === 0}
        If a disk is lost, a put that was confirmed just before may be lost with it: only one node surely had it.
      {:else}
        A put that was just confirmed survives the loss of any {count(verdict.disksStand, "disk")}, but not of one more.
      {/if}
    </li>
  </ul>
</section>

<details>
  <summary>What R + W &gt; N does not promise</summary>
  <ul class="tight small">
    <li>
      These quorums are sloppy: when an owner is down or slow, a fallback keeps a hint. A put may be confirmed by
      fallbacks that a later get does not ask. Then the get misses it until the hint is delivered. A request can insist
      on real owners (PR and PW); then it fails instead.
    </li>
    <li>Two puts that do not know of each other have no order. Both stay side by side, and the reader merges them.</li>
    <li>
      A get that runs at the same time as a put may find it or not, and the next get may miss what this one found.
    </li>
    <li>A failed put may have reached some owners, and a later get may find it.</li>
    <li>There is no order between writes to different keys.</li>
  </ul>
</details>

<section class="stack">
  <h2 class="minor">How often a get misses a put that was just confirmed</h2>
  <div class="fields">
    <label>
      Wait before the get: {waitMs} ms
      <input type="range" min="0" max="300" step="5" bind:value={waitMs} data-testid="lab-quorum-wait" />
    </label>
    <Choice label="Trials" of={[50, 200, 1_000, 4_000]} bind:value={trials} testid="lab-quorum-trials" />
  </div>
  <div class="row">
    <button class="primary" data-testid="lab-measure" onclick={measure}>Measure with real nodes</button>
    <button data-testid="lab-measure-stop" disabled={!isMeasuring} onclick={stop}>Stop</button>
  </div>
  <Table
    label="Stale reads, predicted and measured"
    caption="Gets that miss a confirmed put, for N {n}, R {r}, W {w}"
    columns={["How it was found", "Stale", "Of"]}
    numbers
    data-testid="lab-stale"
  >
    <FigureRow
      heading="By counting, if nothing else arrives in time"
      cells={[percent(verdict.missChance), "all"]}
      data-testid="lab-stale-counted"
    />
    <FigureRow
      heading="By a model (PBS) with the delays of this network, coordinators apart from the owners"
      cells={[percent(apart.stale / apart.trials), apart.trials]}
      data-testid="lab-stale-apart"
    />
    <FigureRow
      heading="The same model, coordinators among the owners, as here"
      cells={[percent(owners.stale / owners.trials), owners.trials]}
      data-testid="lab-stale-owners"
    />
    {#if measured !== undefined && share !== undefined}
      <FigureRow
        heading="Measured: {measuredAs}"
        cells={[measured.trials === 0 ? "…" : percent(share.share), measured.trials]}
        data-testid="lab-stale-measured"
        data-trials={measured.trials}
        data-stale={measured.stale}
        data-over={measured.isOver}
      />
    {/if}
  </Table>
  <p class="small" role="status">
    {#if measured !== undefined && share !== undefined}
      {@const failed = `, and ${measured.failed} trials without an answer, which are left out`}
      {isMeasuring ? "Running" : measured.isOver ? "Done" : "Stopped"}: {count(measured.stale, "stale get")} of
      {measured.trials}{measured.failed === 0 ? "" : failed}. The true share is between {percent(share.from)} and
      {percent(share.to)}, with 95% confidence.
    {/if}
  </p>
  <details>
    <summary>Why the numbers differ</summary>
    <ul class="tight small">
      <li>
        Counting ignores time. It assumes the worst moment: only the nodes that confirmed the put have it, and no other
        node ever gets it.
      </li>
      <li>
        Here a put is sent to all N owners at once, not only to W, and the others have it a moment later. So most of the
        risk has passed before the answer reaches the caller.
      </li>
      <li>
        A coordinator is the node that handles a request. PBS, a published model of stale reads, keeps it apart from the
        owners. Here it is one of the owners and hears itself first. With R = W = 1, two callers at two owners each hear
        only their own node, which misses more often. A caller elsewhere has a longer way and misses less.
      </li>
      <li>
        A get asks all N owners and waits for the first R answers. After a while it gives up on slow owners and asks
        others, and it repairs outdated copies. The models leave that out.
      </li>
      <li>
        Every trial has its own key and two callers at two nodes. The models draw new delays for each trial, a simulated
        cluster draws them once. So {trials} trials are spread over several clusters.
      </li>
    </ul>
  </details>
</section>

<div class="row">
  <button data-testid="lab-quorum-begin" onclick={() => session.begin(options)}>
    Start a cluster with N {n}, R {r}, W {w}
  </button>
  <span class="small soft">It replaces the present one. Copy its link first if you want to keep it.</span>
</div>
