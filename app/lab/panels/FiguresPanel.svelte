<!-- Node metrics: latencies, versions, the rate of background work, and load relative to the mean. -->
<script lang="ts" module>
  import { ShareRecords } from "../../../src/lab/views/figures.ts";
  import { type LabWorld, isUp } from "../../../src/lab/worlds/world.ts";

  /**
   * The history of each node's background work limit while this panel is open. Switching worlds or seeking backwards
   * starts a new history.
   */
  const records = new WeakMap<LabWorld, ShareRecords>();
</script>

<script lang="ts">
  import {
    BALANCE_THRESHOLD,
    type LatencyBar,
    SHARES_BACK_MS,
    type ShareSample,
    balanceIn,
    liveFigures,
    placeAmong,
  } from "../../../src/lab/views/figures.ts";
  import { count } from "../../shared/words.ts";
  import { spanWords } from "../lab-words.ts";
  import { type Move, get, put, wait } from "../lessons/lesson.ts";
  import { nodeLabel } from "../node-label.ts";
  import type { LabSession } from "../session.svelte.ts";
  import Table from "../../components/Table.svelte";

  let { session }: { session: LabSession } = $props();

  const WIDTH = 480;
  /** Below this width, the drawing is so small that its text has to be larger. */
  const NARROW = 400;
  const LINE_HEIGHT = 60;
  /** The height of the tallest bar. */
  const TALLEST = 64;
  /** How many requests "Some traffic" makes, and for how many keys. */
  const TRAFFIC = 60;
  const TRAFFIC_KEYS = 8;
  const TRAFFIC_PAUSE_MS = 20;
  const LINE_WORDS = "The share of background work over the last minute, while it was looked at";
  const VERSION_WORDS = ["none", "1", "2", "3", "4 or more"];
  const WHY_WORDS = {
    idle: "there are no requests, so it is unlimited",
    steady: "callers are served well",
    requests: "requests take too long",
    disk: "the disk takes too long",
    queue: "timers come late",
    failures: "storage fails",
  } as const;

  let of = $state("");
  let room = $state(WIDTH);
  /** The height of the text, in units of the drawing. */
  const letters = $derived(room < NARROW ? 19 : 11);
  /** The bars stand on `base`, with three lines of text above them and one below. */
  const base = $derived(TALLEST + 3 * letters);
  const height = $derived(base + letters + 3);

  const scene = $derived(session.scene);
  const nodes = $derived(scene.nodes.filter(isUp));
  const node = $derived(nodes.find(({ name }) => name === of));
  const live = $derived(liveFigures(scene.world, node?.id));
  const operations = $derived(
    live === undefined
      ? []
      : [
          { name: "get", word: "Gets", figures: live.figures.gets, bars: live.getBars },
          { name: "put", word: "Puts", figures: live.figures.puts, bars: live.putBars },
        ],
  );
  const balance = $derived(balanceIn(scene.world));
  const mostOff = $derived(Math.max(2, ...balance.nodes.map(({ off }) => 1 + off)));
  /** Background work is shown for one node: the selected one, otherwise the one chosen on the ring. */
  const watched = $derived(node ?? nodes.find(({ name }) => name === session.node) ?? nodes[0]);
  const background = $derived(watched === undefined ? undefined : scene.world.viewOf(watched.id)?.background);
  const samples = $derived.by((): readonly ShareSample[] => {
    if (watched === undefined || background === undefined) return [];
    let ofWorld = records.get(scene.world);
    if (ofWorld === undefined) records.set(scene.world, (ofWorld = new ShareRecords()));
    const record = ofWorld.of(watched.id);
    record.add(scene.now, background);
    return [...record.samples];
  });

  const isChange = ({ share, why }: ShareSample, i: number): boolean =>
    share !== samples[i - 1]?.share || why !== samples[i - 1]?.why;
  const tallest = (bars: readonly LatencyBar[]): number => Math.max(1, ...bars.map((bar) => bar.count));
  const percent = (share: number): string => `${Math.round(share * 1_000) / 10}%`;
  /** Draws a step for each sample, up to now. */
  function linePath(from: readonly ShareSample[], now: number): string {
    const x = (at: number): string => (WIDTH * Math.max(0, 1 - (now - at) / SHARES_BACK_MS)).toFixed(1);
    const y = (share: number): string => (LINE_HEIGHT - 4 - share * (LINE_HEIGHT - 8)).toFixed(1);
    const steps = from.map(({ at, share }, i) => (i === 0 ? `M${x(at)} ${y(share)}` : `H${x(at)}V${y(share)}`));
    return `${steps.join("")}H${x(now)}`;
  }

  function traffic(): void {
    const names = nodes.map(({ name }) => name);
    if (names.length === 0) return;
    const moves: Move[] = [];
    for (let i = 0; i < TRAFFIC; i++) {
      const at = names[i % names.length]!;
      const key = `figures/${i % TRAFFIC_KEYS}`;
      moves.push(i % 3 === 0 ? put(at, key, `figure ${i}`, i % 2 === 0 ? "none" : "seen") : get(at, key));
      moves.push(wait(TRAFFIC_PAUSE_MS));
    }
    session.perform([...moves, { do: "wait", forMs: 1_000 }]);
  }
</script>

<div class="row">
  <label>
    Of
    <select bind:value={of} data-testid="lab-figures-of">
      <option value="">all nodes together</option>
      {#each nodes as { id, name } (id)}<option value={name}>{nodeLabel(name)}</option>{/each}
    </select>
  </label>
  <button
    data-testid="lab-figures-traffic"
    disabled={nodes.length === 0 || session.traced !== undefined}
    onclick={traffic}
  >
    Some traffic
  </button>
  <button data-testid="lab-figures-minute" onclick={() => session.skip(60_000)}>Let a minute pass</button>
</div>

{#if live === undefined}
  <p class="soft">No node is running.</p>{:else}<p class="small soft">
    p50, p99 and p99.9 are the times within which 50%, 99% and 99.9% of the requests were answered.
  </p>
  {#each operations as { name, word, figures, bars } (name)}
    <section
      class="stack"
      aria-label="Latency of {name}s"
      data-testid="lab-latency-{name}"
      data-requests={figures.requests}
      bind:clientWidth={room}
    >
      <h2 class="minor">{word}: how long they took</h2>
      {#if figures.latency.count === 0}
        <p class="soft small">None yet.</p>
      {:else}
        {@const counted = count(figures.latency.count, name)}
        {@const marks = [
          { mark: "p50", ms: figures.latency.p50Ms },
          { mark: "p99", ms: figures.latency.p99Ms },
          { mark: "p99.9", ms: figures.latency.p999Ms },
        ]}
        <svg
          class="drawing"
          viewBox="0 0 {WIDTH} {height}"
          style:--letters="{letters}px"
          role="img"
          aria-label="{counted} by latency, on a logarithmic scale; the table below says the same"
        >
          {#each bars as bar, i (bar.fromMs)}
            {@const tall = (bar.count / tallest(bars)) * TALLEST}
            <rect
              x={(i * WIDTH) / bars.length + 0.5}
              y={base - tall}
              width={WIDTH / bars.length - 1}
              height={tall}
              class="bar"
              data-from={bar.fromMs}
              data-count={bar.count}
            />
          {/each}
          <line x1="0" x2={WIDTH} y1={base} y2={base} class="axis" />
          {#each marks as { mark, ms }, i (mark)}
            {@const x = placeAmong(bars, ms) * WIDTH}
            <line x1={x} x2={x} y1={4 + i * letters} y2={base} class="mark dash{i}" data-mark={mark} data-ms={ms} />
          {/each}
          {#each marks as { mark, ms }, i (mark)}
            {@const x = placeAmong(bars, ms) * WIDTH}
            <text x={x + (x > WIDTH * 0.8 ? -4 : 4)} y={1 + (i + 1) * letters} class:before={x > WIDTH * 0.8}>
              {mark}
              {spanWords(ms)}
            </text>
          {/each}
          <text x="0" y={height - 2}>{spanWords(bars[0]?.fromMs ?? 0)}</text>
          <text x={WIDTH} y={height - 2} class="before">{spanWords(bars.at(-1)?.toMs ?? 0)}</text>
        </svg>
        <details>
          <summary>As a table</summary>
          <Table
            label="Table of latencies of {name}s"
            columns={["From", "To", "Requests"]}
            class="numbers small"
            data-testid="lab-latency-{name}-table"
          >
            {#snippet caption()}
              {counted}: mean {spanWords(figures.latency.meanMs)},
              {marks.map(({ mark, ms }) => `${mark} ${spanWords(ms)}`).join(", ")}, longest {spanWords(
                figures.latency.maxMs,
              )}
            {/snippet}
            {#each bars.filter((bar) => bar.count > 0) as bar (bar.fromMs)}
              <tr><td>{spanWords(bar.fromMs)}</td><td>{spanWords(bar.toMs)}</td><td>{bar.count}</td></tr>
            {/each}
          </Table>
        </details>
      {/if}
    </section>
  {/each}

  <section class="stack" aria-label="Versions that reads found">
    <h2 class="minor">Versions that reads found</h2>
    <Table
      label="Table of versions"
      columns={["Versions", "Gets", "Share", ""]}
      class="numbers small"
      data-testid="lab-versions-seen"
    >
      {#each live.figures.versionsSeen as seen, i (i)}
        {@const share = live.figures.versionShares[i] ?? 0}
        <tr data-count={seen}>
          <th scope="row">{VERSION_WORDS[i]}</th><td>{seen}</td><td>{percent(share)}</td>
          <td class="wide"><span class="beam" style:width="{share * 100}%"></span></td>
        </tr>
      {/each}
    </Table>
    <p class="small soft">The paper found that 99.94% of its reads saw one version (section 6.3).</p>
  </section>
{/if}

<section class="stack" aria-label="Admission control">
  <h2 class="minor">Background work at {watched ? nodeLabel(watched.name) : "nobody"}</h2>
  {#if background === undefined}
    <p class="soft small">This node is not running.</p>
  {:else}
    {@const { share, why, perSecond, waiting, granted, grantedIdle } = background}
    {@const slices = Number.isFinite(perSecond) ? `, ${perSecond.toFixed(1)} slices a second` : ""}
    <p class="small" data-testid="lab-admission" data-share={share} data-why={why}>
      Background work, such as copying and repair, may use <strong>{percent(share)}</strong> of full speed{slices}:
      {WHY_WORDS[why]}. {waiting.length === 0 ? "Nothing is held back." : `Held back: ${waiting.join(", ")}.`}
      {Math.round(granted)} slices of it were granted while there were requests, {Math.round(grantedIdle)} while there were
      none.
    </p>
    <svg
      class="drawing"
      viewBox="0 0 {WIDTH} {LINE_HEIGHT}"
      style:--letters="{letters}px"
      role="img"
      aria-label="{LINE_WORDS}; the list below says the same"
      data-testid="lab-share-line"
      data-samples={samples.length}
    >
      <line x1="0" x2={WIDTH} y1="4" y2="4" class="axis" />
      <line x1="0" x2={WIDTH} y1={LINE_HEIGHT - 4} y2={LINE_HEIGHT - 4} class="axis" />
      <path d={linePath(samples, scene.now)} class="line" />
      <text x="2" y={letters + 3}>100%</text>
      <text x={WIDTH - 2} y={LINE_HEIGHT - 8} class="before">now</text>
    </svg>
    <details>
      <summary>As a list</summary>
      <ol class="small numbers">
        {#each samples.filter(isChange) as sample (sample.at)}
          <li>{spanWords(Math.max(0, scene.now - sample.at))} ago: {percent(sample.share)}, {WHY_WORDS[sample.why]}</li>
        {/each}
      </ol>
    </details>
  {/if}
</section>

<section class="stack" aria-label="Load against the mean">
  <h2 class="minor">Load against the mean</h2>
  {#if balance.nodes.length === 0}
    <p class="soft small" data-testid="lab-balance" data-out="0">No whole minute has passed yet.</p>
  {:else}
    {@const out = balance.outOfBalance.length}
    <p class="small" data-testid="lab-balance" data-out={out}>
      {out === 0 ? "No node is" : count(out, "node is", "nodes are")} off its share by more than
      {percent(BALANCE_THRESHOLD)} (the paper’s rule, figure 6), over
      {count(Math.max(...balance.nodes.map(({ minutes }) => minutes)), "minute")}.
    </p>
    <Table
      label="Load of each node"
      columns={["Node", "A minute", "Its share", "Off", ""]}
      class="numbers small"
      data-testid="lab-balance-table"
    >
      {#each balance.nodes as each (each.node)}
        {@const isOut = balance.outOfBalance.includes(each.node)}
        <tr data-node-off={session.nameOf(each.node)} data-out={isOut}>
          <th scope="row">{session.labelOf(each.node)}</th>
          <td>{each.perMinute.toFixed(1)}</td>
          <td>{each.sharePerMinute.toFixed(1)}</td>
          <td class:bad={isOut}>{each.off > 0 ? "+" : ""}{percent(each.off)}{isOut ? ", out of balance" : ""}</td>
          <td class="wide">
            <span class="track">
              <span
                class="band"
                style:left="{((1 - BALANCE_THRESHOLD) / mostOff) * 100}%"
                style:width="{((2 * BALANCE_THRESHOLD) / mostOff) * 100}%"
              ></span><span class="beam" class:out={isOut} style:width="{((1 + each.off) / mostOff) * 100}%"></span>
            </span>
          </td>
        </tr>
      {/each}
    </Table>
    <p class="small soft">The frame marks loads within {percent(BALANCE_THRESHOLD)} of a node’s share.</p>
  {/if}
</section>

<style>
  .bar {
    fill: var(--act);
  }
  .axis {
    stroke: var(--line);
  }
  .mark {
    stroke: var(--ink);
    stroke-width: 1.5;
  }
  .dash1 {
    stroke-dasharray: 6 3;
  }
  .dash2 {
    stroke-dasharray: 2 3;
  }
  text {
    /* A halo keeps a word readable where it crosses the line of another mark. */
    paint-order: stroke;
    stroke: var(--card);
    stroke-width: 4px;
    fill: var(--ink);
    font: var(--letters) var(--sans);
  }
  .before {
    text-anchor: end;
  }
  .line {
    fill: none;
    stroke: var(--act);
    stroke-width: 2;
  }
  .wide {
    width: 45%;
    min-width: 6rem;
  }
  .beam {
    display: block;
    height: 0.6rem;
    background: var(--act);
  }
  .beam.out {
    background: repeating-linear-gradient(45deg, var(--fault) 0 4px, var(--fault-paper) 4px 7px);
  }
  .track {
    position: relative;
    display: block;
    padding: 0.2rem 0;
  }
  .band {
    position: absolute;
    top: 0;
    bottom: 0;
    border: 1px solid var(--soft);
  }
</style>
