<!-- A node waits in the bottom row until it hears the news. It then moves to its round, joined to its teller. -->
<script lang="ts">
  import type { Point } from "../../../cluster/cluster-layout.ts";
  import type { LabSession } from "../../session.svelte.ts";
  import Board from "../parts/Board.svelte";
  import type { SpreadSubject } from "../spread.ts";

  let { subject, session }: { subject: SpreadSubject; session: LabSession } = $props();

  const { names, rounds } = $derived(subject);
  const known = $derived(rounds.flat().length);
  const xOf = (round: number): number => (600 * (round + 0.5)) / Math.max(4, rounds.length);

  const places = $derived.by(() => {
    const placed: Record<string, Point> = {};
    rounds.forEach((nodes, round) => {
      // Nodes stand in the order of their tellers, so that the lines do not cross.
      const tellerY = ({ teller = "" }: (typeof nodes)[number]): number => placed[teller]?.y ?? 0;
      const step = Math.min(100, 320 / nodes.length);
      for (const [i, { name }] of [...nodes].sort((a, b) => tellerY(a) - tellerY(b)).entries())
        placed[name] = { x: xOf(round), y: 220 + step * (i - (nodes.length - 1) / 2) };
    });
    return placed;
  });

  /** Before there is any news, the nodes stand in a circle. */
  function waitingAt(i: number): Point {
    const angle = (2 * Math.PI * i) / names.length;
    if (known === 0) return { x: 300 + 230 * Math.sin(angle), y: 220 - 180 * Math.cos(angle) };
    return { x: (600 * (i + 0.5)) / names.length, y: 415 };
  }
  const nodes = $derived(
    names.map((name, i) => ({ name, ...(places[name] ?? waitingAt(i)), isFaint: known > 0 && !(name in places) })),
  );
</script>

<Board
  {session}
  {nodes}
  size={known === 0 ? 1 : 0.78}
  wordsOf={({ kind }) => (kind === "gossip-news" ? "" : undefined)}
>
  {#snippet lines()}
    {#if known === 0}<text x="300" y="227">{names.length} nodes, none in charge</text>{/if}
    {#each rounds as nodes, round (round)}
      {const total = $derived(rounds.slice(0, round + 1).flat().length)}
      <text x={xOf(round)} y="20" class="round">{round === 0 ? "start" : `round ${round}`}</text>
      <text x={xOf(round)} y="46"><tspan class="total">{total}</tspan> {total === 1 ? "knows" : "know"}</text>
      {#each nodes as { name, teller = "" } (name)}
        {const [from, to] = $derived([places[teller], places[name]!])}
        {#if from}
          {const middle = $derived((from.x + to.x) / 2)}
          <path d="M{from.x} {from.y}C{middle} {from.y} {middle} {to.y} {to.x} {to.y}" />
        {/if}
      {/each}
    {/each}
  {/snippet}
</Board>

<style>
  text {
    text-anchor: middle;
  }
  .round {
    fill: var(--soft);
  }
  .total {
    font-weight: 700;
  }
  path {
    fill: none;
    stroke: var(--act);
    stroke-width: 3;
  }
</style>
