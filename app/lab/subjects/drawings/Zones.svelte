<!-- Each zone is a building with its nodes and their copies. It goes dark when all of its nodes are down. -->
<script lang="ts">
  import { NODE_COLOURS } from "../../../components/node-marks.ts";
  import type { LabSession } from "../../session.svelte.ts";
  import Copy from "../parts/Copy.svelte";
  import Disc from "../parts/Disc.svelte";
  import Messages from "../parts/Messages.svelte";
  import type { Zones } from "../zones.ts";

  let { subject, session }: { subject: Zones; session: LabSession } = $props();

  const xOf = (zone: number): number => 100 + 200 * zone;
  const yOf = (floor: number): number => 160 + 142 * floor;
  const places = $derived(
    new Map(subject.zones.flatMap(({ nodes }, i) => nodes.map(({ id }, k) => [id, { x: xOf(i), y: yOf(k) }]))),
  );
</script>

<svg viewBox="0 0 600 440">
  {#each subject.zones as { name, nodes }, i (name)}
    {const isDark = $derived(nodes.every(({ isDown }) => isDown))}
    <path class={{ isDark }} d="M{xOf(i) - 86} 400V72l86 -48l86 48V400Z" />
    <text x={xOf(i)} y="94" font-size="26">{name}</text>
    {#if isDark}<text class="dark" x={xOf(i)} y="428" font-size="22">no power</text>{/if}
  {/each}
  <Messages {session} {places} />
  {#each subject.zones.flatMap(({ nodes }) => nodes) as { id, letter, isDown, value } (id)}
    {const { x, y } = $derived(places.get(id)!)}
    {#if subject.repliers.includes(letter)}
      <rect x={x - 78} y={y - 46} width="156" height="134" rx="18" />
      <text class="replied" {x} y="428" font-size="22">{letter} replied</text>
    {/if}
    <Disc {x} {y} r={34} {letter} {isDown} colour={NODE_COLOURS[session.markOf(id)]!} />
    <Copy {x} y={y + 60} width={138} {value} isFaint={isDown} />
  {/each}
</svg>

<style>
  path {
    fill: var(--paper);
    stroke: var(--soft);
    stroke-width: 2;
    stroke-linejoin: round;
  }
  .isDark {
    fill: var(--fault-paper);
    stroke: var(--fault);
    stroke-dasharray: 8 6;
  }
  text {
    fill: var(--ink);
    font-weight: 700;
    text-anchor: middle;
  }
  .dark {
    fill: var(--fault);
  }
  .replied {
    fill: var(--act);
  }
  rect {
    fill: color-mix(in srgb, var(--act) 14%, transparent);
    stroke: var(--act);
    stroke-width: 3;
  }
</style>
