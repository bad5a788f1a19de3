<!-- Two clocks with a second hand, and below each the write that it stamps. -->
<script lang="ts">
  import { NODE_COLOURS } from "../../../components/node-marks.ts";
  import type { LabSession } from "../../session.svelte.ts";
  import Disc from "../parts/Disc.svelte";
  import type { WallClocks } from "../wall-clocks.ts";

  let { subject, session }: { subject: WallClocks; session: LabSession } = $props();

  const RADIUS = 96;
  const TICKS = Array.from({ length: 60 }, (_, second) => second);

  const right = $derived(Math.min(...subject.clocks.map(({ seconds }) => seconds)));
  const tip = (seconds: number): string =>
    `${(RADIUS - 6) * Math.sin((seconds * Math.PI) / 30)} ${(6 - RADIUS) * Math.cos((seconds * Math.PI) / 30)}`;
</script>

<svg viewBox="0 0 600 440">
  {#each subject.clocks as { id, letter, seconds, time, error, value, stamp, fate }, i (id)}
    {const colour = $derived(NODE_COLOURS[session.markOf(id)]!)}
    <g transform="translate({155 + 290 * i} 106)">
      <circle class="face" r={RADIUS} stroke={colour} />
      <path class="ahead" d="M0 0L{tip(right)}A{RADIUS - 6} {RADIUS - 6} 0 0 1 {tip(seconds)}Z" />
      {#each TICKS as second (second)}
        <path class="tick" d="M0 {8 - RADIUS}v{second % 5 === 0 ? 12 : 4}" transform="rotate({6 * second})" />
      {/each}
      <path class="hand" d="M0 12V{14 - RADIUS}" transform="rotate({6 * seconds})" />
      <circle r="7" fill="var(--ink)" />
      <text class="numbers" y="48" font-size="26" font-weight="700">{time}</text>
      <Disc x={-92} y={-70} {letter} {colour} />
      <text class={{ wrong: seconds > right }} y={RADIUS + 30} font-size="22">{error}</text>
    </g>
    <g
      class={["write", { coming: !stamp, kept: fate.endsWith("kept"), dropped: fate.endsWith("dropped") }]}
      transform="translate({155 + 290 * i} 316)"
    >
      <g class="sheet">
        <rect x="-112" y="-58" width="224" height="116" rx="14" />
        <text class="value" y="-12">“{value}”</text>
        <text class="numbers" y="34" font-size="30" font-weight="700">{stamp ?? (i === 0 ? "first" : "second")}</text>
      </g>
      <text y="104" font-size="22" font-weight="700">{fate}</text>
    </g>
  {/each}
</svg>

<style>
  text {
    fill: currentColor;
    text-anchor: middle;
  }
  .face {
    fill: var(--paper);
    stroke-width: 7;
  }
  .tick {
    stroke: var(--soft);
    stroke-width: 2;
  }
  .hand {
    stroke: var(--ink);
    stroke-width: 5;
    stroke-linecap: round;
  }
  .ahead {
    fill: var(--heed);
    opacity: 0.35;
  }
  .wrong {
    color: var(--heed);
    font-weight: 700;
  }
  .value {
    font: 600 36px var(--serif);
  }
  rect {
    fill: var(--card);
    stroke: currentColor;
    stroke-width: 3;
  }
  .coming {
    color: var(--soft);
  }
  .coming rect {
    stroke-width: 1.5;
    stroke-dasharray: 7 6;
  }
  .coming .numbers {
    font-size: 22px;
    font-weight: 400;
  }
  .kept {
    color: var(--act);
  }
  .dropped {
    color: var(--fault);
  }
  .dropped .sheet {
    transform: translateY(8px) rotate(7deg);
  }
  .dropped rect {
    fill: var(--fault-paper);
  }
  .dropped .value {
    text-decoration: line-through;
  }
  @media (prefers-reduced-motion: no-preference) {
    .sheet {
      transition: transform 0.6s;
    }
  }
</style>
