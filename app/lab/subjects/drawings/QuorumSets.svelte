<!-- The nodes in a row, with one set around the quorum of a write and another around the quorum of a read. -->
<script lang="ts">
  import { NODE_COLOURS } from "../../../components/node-marks.ts";
  import { arcsOf } from "../../bench/ring-geometry.ts";
  import type { LabSession } from "../../session.svelte.ts";
  import Copy from "../parts/Copy.svelte";
  import Disc from "../parts/Disc.svelte";
  import Messages from "../parts/Messages.svelte";
  import Zigzag from "../parts/Zigzag.svelte";
  import type { QuorumSets } from "../quorum-sets.ts";

  let { subject, session }: { subject: QuorumSets; session: LabSession } = $props();

  const { nodes, common } = $derived(subject);
  const step = $derived(596 / nodes.length);
  const isRoomy = $derived(nodes.length <= 3);
  const xOf = (i: number): number => 2 + step * (i + 0.5);
  const places = $derived(new Map(nodes.map(({ id }, i) => [id, { x: xOf(i), y: isRoomy ? 205 : 212 }])));
  const sets = $derived(
    [
      { name: "write", set: subject.write, top: 92, labelAt: 80 },
      { name: "read", set: subject.read, top: 122, labelAt: 374 },
    ].flatMap(({ set, ...rest }) => {
      if (set === undefined) return [];
      // A set whose members are not neighbours is drawn in pieces.
      const runs = arcsOf(nodes.map(({ letter }) => set.members.includes(letter))).filter(({ owner }) => owner);
      const middle = runs.length === 0 ? 300 : (xOf(runs[0]!.from) + xOf(runs.at(-1)!.to - 1)) / 2;
      const half = 7 * set.words.length;
      return [{ ...rest, ...set, runs, x: Math.min(600 - half, Math.max(half, middle)) }];
    }),
  );
</script>

<svg viewBox="0 0 600 440">
  <text class="soft" x="300" y="28">{subject.rule}</text>
  {#each sets as { name, top, labelAt, runs, x, words, state } (name)}
    <g class="{name} {state}">
      {#each runs as { from, to }, i (i)}
        <rect y={top} height="224" rx="48" x={step * from + 13} width={step * (to - from) - 22} />
      {/each}
      <text class="label" {x} y={labelAt}>{words}</text>
    </g>
  {/each}
  {#each nodes as { id, side }, i (id)}
    {#if i > 0 && side !== nodes[i - 1]!.side}<Zigzag x={xOf(i - 0.5)} from={100} to={340} />{/if}
  {/each}
  <Messages {session} {places} />
  {#each nodes as { id, letter, isDown, value, role } (id)}
    {const { x, y } = $derived(places.get(id)!)}
    {const isLatest = $derived(value === subject.write?.values[0])}
    <text class="soft role" {x} y="164">{role}</text>
    <Disc {x} {y} r={isRoomy ? 44 : 33} {letter} {isDown} colour={NODE_COLOURS[session.markOf(id)]!} />
    <Copy {x} y={278} width={isRoomy ? 104 : 70} {value} isFaint={!isLatest} />
  {/each}
  <text class={["label", { apart: common?.length === 0 }]} x="300" y="424">{subject.verdict}</text>
</svg>

<style>
  text {
    fill: currentColor;
    font-size: 22px;
    text-anchor: middle;
  }
  .role {
    font-size: 19px;
  }
  .label {
    font-weight: 700;
  }
  .apart {
    color: var(--fault);
  }
  .write {
    color: var(--heed);
  }
  .read {
    color: var(--act);
  }
  rect {
    fill: currentColor;
    fill-opacity: 0.14;
    stroke: currentColor;
    stroke-width: 4;
  }
  :is(.waiting, .failed) rect {
    fill-opacity: 0.05;
    stroke-dasharray: 10 8;
  }
  @media (prefers-reduced-motion: no-preference) {
    rect {
      transition:
        x 0.5s,
        width 0.5s;
    }
  }
</style>
