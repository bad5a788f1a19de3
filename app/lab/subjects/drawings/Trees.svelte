<!-- Two Merkle trees side by side. A hash is a colour, and gets its verdict when the comparison reaches it. -->
<script lang="ts">
  import type { Flight } from "../../model/worlds/world.ts";
  import type { Point } from "../../../cluster/cluster-layout.ts";
  import { count } from "../../../shared/words.ts";
  import { digestWords } from "../../lab-words.ts";
  import type { LabSession } from "../../session.svelte.ts";
  import Board from "../parts/Board.svelte";
  import type { TreesSubject } from "../trees.ts";

  let { subject, session }: { subject: TreesSubject; session: LabSession } = $props();

  const [CENTRES, CELL, RECORDS_Y] = [[145, 455], 34, 300];
  const { names, levels, records, keys, messages, hashesSent, recordsSent } = $derived(subject);
  const yOf = (level: number): number => 32 + 72 * level;
  const xOf = (side: number, level: number, i: number): number => CENTRES[side]! + (level === 0 ? 0 : CELL * (i - 3.5));
  const colourOf = (digest: number): string =>
    digest === 0 ? "var(--card)" : `oklch(${76 + (digest % 7) * 2}% 0.11 ${digest % 360})`;
  /** A hash that differed gets a tick once the repair has made it equal. */
  const signOf = (verdict: string, [left, right]: readonly number[]): string =>
    verdict === "equal" ? "=" : left === right ? "✓" : "≠";
  const root = $derived(levels[0]![0]!);
  const messageOf = (flight: Flight) => messages.find(({ id }) => id === flight.id);

  function wordsOf(flight: Flight): string | undefined {
    const message = messageOf(flight);
    if (message?.records) return count(message.records, "record");
    return message && (message.hashes > 0 ? count(message.hashes, "hash", "hashes") : "");
  }

  /** A message crosses between the trees at the level that it is about. */
  function curveOf(from: Point, to: Point, flight: Flight): [Point, Point, Point] {
    const level = messageOf(flight)?.level ?? 0;
    const y = level < levels.length ? yOf(level) - (level === 0 ? 0 : 34) : RECORDS_Y + 20;
    const reach = from.x < to.x ? 55 : -55;
    return [
      { x: 300 - reach, y },
      { x: 300, y },
      { x: 300 + reach, y },
    ];
  }
</script>

<Board {session} {wordsOf} {curveOf} nodes={names.map((name, side) => ({ name, x: side === 0 ? 36 : 564, y: 36 }))}>
  {#snippet lines()}
    {#each CENTRES as centre, side (side)}
      {#each levels as hashes, level (level)}
        {const y = $derived(yOf(level))}
        {#each hashes as { digests, isOnPath, verdict }, i (i)}
          {const [x, digest] = $derived([xOf(side, level, i), digests[side]!])}
          {const width = $derived(level === 0 ? 104 : CELL - 5)}
          {#if isOnPath && level + 1 < levels.length}
            {#each levels[level + 1]! as child, j (j)}
              <path class={child.verdict} d="M{x} {y + 15}L{xOf(side, level + 1, j)} {yOf(level + 1) - 15}" />
            {/each}
          {:else if isOnPath}
            <path class={verdict} d="M{x} {y + 15}L{centre} {RECORDS_Y - 12}" />
          {:else if level + 1 < levels.length}
            <path class="folded" d="M{x} {y + 15}l-7 10h14z" />
          {/if}
          <rect class={verdict} x={x - width / 2} y={y - 15} {width} height="30" rx="5" fill={colourOf(digest)} />
          {#if level === 0}
            <text class="hash" {x} y={y + 7}>{digestWords(digest)}</text>
          {:else if verdict}
            <text class={["hash", { empty: digest === 0 }]} {x} y={y + 7}>{signOf(verdict, digests)}</text>
          {/if}
        {/each}
      {/each}
      <rect class="leaf" x={centre - 125} y={RECORDS_Y - 12} width="250" height={14 + 25 * records.length} rx="8" />
      {#each records as { key, values }, i (key)}
        <text x={centre} y={RECORDS_Y + 14 + 25 * i} class={{ bad: values[0] !== values[1] }}>
          {key}: {values[side]}
        </text>
      {/each}
    {/each}
    {#if root.verdict}<text class="sign" x="300" y={yOf(0) + 13}>{signOf(root.verdict, root.digests)}</text>{/if}
    <text x="300" y="388">
      <tspan class="strong">{keys} keys</tspan>
      {#if messages.length > 0}
        · sent: <tspan class="strong sent">{count(hashesSent, "hash", "hashes")}</tspan>, {count(recordsSent, "record")}
      {/if}
    </text>
    <rect class="all" x="20" y="402" width="560" height="26" />
    <rect class="sent" x="20" y="402" width={hashesSent && Math.max(3, (560 * hashesSent) / keys)} height="26" />
  {/snippet}
</Board>

<style>
  text {
    text-anchor: middle;
  }
  path,
  rect {
    stroke: var(--soft);
    stroke-width: 1.2;
  }
  .differs {
    stroke: var(--fault);
    stroke-width: 4.5;
  }
  .folded,
  .all {
    fill: var(--line);
  }
  .leaf {
    fill: var(--card);
  }
  /* The colours of hashes are light in both themes. */
  .hash {
    fill: #2b2420;
    font-weight: 700;
  }
  .sign {
    font-size: 40px;
    font-weight: 700;
  }
  .empty {
    fill: var(--ink);
  }
  .bad {
    fill: var(--fault);
  }
  .strong {
    font-weight: 700;
  }
  .sent {
    fill: var(--act);
    stroke: none;
  }
</style>
