<!-- A row of log entries for each voter, coloured by term. Below them, each lease is a bar in time. -->
<script lang="ts">
  import type { Flight } from "../../model/worlds/world.ts";
  import type { Point } from "../../../cluster/cluster-layout.ts";
  import { nodeLabel } from "../../node-label.ts";
  import type { LabSession } from "../../session.svelte.ts";
  import type { LogsSubject } from "../logs.ts";
  import Board from "../parts/Board.svelte";

  let { subject, session }: { subject: LogsSubject; session: LabSession } = $props();

  const [LOG_X, CELL, ROW, LEFT, RIGHT, AXIS_Y] = [214, 55, 82, 20, 590, 408];
  const SPAN_MS = 6_000;
  const ZIGZAG = Array.from({ length: 31 }, (_, i) => `${20 * i},${5 * (-1) ** i}`).join(" ");

  const { logs, latest, since } = $derived(subject);
  const yOf = (row: number): number => 62 + ROW * row;
  const holders = $derived(logs.flatMap(({ entries }, row) => (entries[latest]?.value === undefined ? [] : [row])));
  /** The axis stops after SPAN_MS. The handover of the lease would otherwise shrink to nothing in later rounds. */
  const xOf = (at: number): number => LEFT + (RIGHT - LEFT) * Math.min(1, Math.max(0, at - since) / SPAN_MS);
  const nowX = $derived(xOf(session.frame.now));

  const wordsOf = ({ topic }: Flight): string | undefined =>
    topic === "vote" ? "vote?" : topic === undefined ? undefined : "";
  function curveOf(from: Point, to: Point): [Point, Point, Point] {
    const x = from.x - 30;
    return [
      { x, y: from.y },
      { x: x - 10 - Math.abs(to.y - from.y) / 4, y: (from.y + to.y) / 2 },
      { x, y: to.y },
    ];
  }
</script>

<Board {session} {wordsOf} {curveOf} size={0.9} nodes={logs.map(({ name }, row) => ({ name, x: 62, y: yOf(row) }))}>
  {#snippet lines()}
    <text class="soft" x={LEFT} y="18">Log, with terms. Entries with no price are Raft’s own.</text>
    {#each logs as { name, role, term, isCutOff, entries }, row (name)}
      {const y = $derived(yOf(row))}
      <text class={{ strong: role === "leader" }} x="96" y={y - 4} data-role={role}>{role}</text>
      <text class="term{term % 2} strong" x="96" y={y + 20}>term {term}</text>
      {#each entries as { term: ofTerm, value, isCommitted }, i (i)}
        <g
          class={[`entry term${ofTerm % 2}`, { committed: isCommitted }]}
          transform="translate({LOG_X + CELL * i} {y})"
        >
          <rect y="-26" width={CELL - 5} height="52" rx="6" />
          <text x={(CELL - 5) / 2} y={value === undefined ? 7 : -5}>{ofTerm}</text>
          {#if value !== undefined}<text class="strong" x={(CELL - 5) / 2} y="18">{value}</text>{/if}
        </g>
      {/each}
      {#if isCutOff}<polyline points={ZIGZAG} transform="translate(0 {y + ROW / 2})" />{/if}
    {/each}
    {#if holders.length > 0}
      {const [x, top, bottom] = $derived([LOG_X + CELL * latest, yOf(holders[0]!) - 31, yOf(holders.at(-1)!) + 31])}
      <rect class="majority" x={x - 4} y={top} width={CELL + 3} height={bottom - top} rx="9" />
      <text class="middle strong" x={x + CELL / 2} y={yOf(logs.length - 1) + 54}>majority</text>
    {/if}

    {#each logs as { name, term, leases } (name)}
      {#each leases as { from, until } (from)}
        <g class="entry committed term{term % 2}">
          <rect x={xOf(from)} y={AXIS_Y - 58} width={xOf(until) - xOf(from)} height="48" rx="6" />
          {#if xOf(until) - xOf(from) > 100}
            <text x={(xOf(from) + xOf(until)) / 2} y={AXIS_Y - 27}>{nodeLabel(name)}’s lease</text>
          {/if}
        </g>
      {/each}
    {/each}
    <path class="axis" d="M{LEFT} {AXIS_Y}H{RIGHT}" />
    {#each [0, 2, 4, 6] as second (second)}
      <path class="axis" d="M{xOf(since + 1_000 * second)} {AXIS_Y}v6" />
      <text class="middle soft" x={Math.min(580, xOf(since + 1_000 * second))} y={AXIS_Y + 26}>{second}s</text>
    {/each}
    {#if nowX < RIGHT}
      <path class="now" d="M{nowX} {AXIS_Y - 72}v14m0 48v10" />
      <text class="middle strong" x={nowX} y={AXIS_Y - 78}>now</text>
    {:else}
      <text class="end strong" x={RIGHT} y={AXIS_Y - 78}>now {Math.round((session.frame.now - since) / 1_000)}s →</text>
    {/if}
  {/snippet}
</Board>

<style>
  .soft {
    fill: var(--soft);
  }
  .strong {
    font-weight: 700;
  }
  .middle,
  .entry text {
    text-anchor: middle;
  }
  .end {
    text-anchor: end;
  }
  .term1 {
    color: var(--heed);
    fill: currentColor;
  }
  .term0 {
    color: var(--act);
    fill: currentColor;
  }
  .entry rect {
    fill: var(--card);
    stroke: currentColor;
    stroke-width: 2;
    stroke-dasharray: 5 5;
  }
  .committed rect {
    fill: currentColor;
    stroke: none;
  }
  .committed text {
    fill: var(--card);
  }
  .majority,
  .now {
    fill: none;
    stroke: var(--ink);
    stroke-width: 3;
  }
  .axis {
    stroke: var(--soft);
    stroke-width: 1.5;
  }
  polyline {
    fill: none;
    stroke: var(--fault);
    stroke-width: 3.5;
  }
</style>
