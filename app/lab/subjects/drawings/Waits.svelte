<!-- A bar in time for each node that a request waits for, and below them a chart of the writes so far. -->
<script lang="ts">
  import type { LabSession } from "../../session.svelte.ts";
  import Board from "../parts/Board.svelte";
  import Chip from "../parts/Chip.svelte";
  import type { WaitsSubject } from "../waits.ts";

  let { subject, session }: { subject: WaitsSubject; session: LabSession } = $props();

  const [LEFT, RIGHT, FLOOR, CHART_HEIGHT, BAR] = [180, 590, 410, 100, 11.5];
  const { title, beganAt, spanMs, lanes, answeredMs, writes } = $derived(subject);
  const step = $derived(writes.length > 0 ? 56 : 80);
  const yOf = (lane: number): number => 88 + step * (lane + 0.4);
  const xOf = (ms: number): number => LEFT + (RIGHT - LEFT) * Math.min(1, ms / spanMs);
  const bottom = $derived(yOf(lanes.length - 0.5));
  const labelOf = (i: number): string | undefined => writes[i] && (writes[i].isUsual ? "usual" : `W = ${writes[i].w}`);
</script>

<Board {session} size={step / 80} nodes={lanes.map(({ name }, i) => ({ name, x: 30, y: yOf(i) }))}>
  {#snippet lines()}
    <text x="300" y="22" class="middle strong">{title}</text>
    <path class="axis" d="M{LEFT} 80V{bottom}H{RIGHT}" />
    <text x={LEFT} y={bottom + 22} class="middle soft">0</text>
    <text x={RIGHT} y={bottom + 22} class="end soft">{spanMs} ms</text>
    {#each lanes as { name, fault, askedMs, repliedMs, answersPings }, i (name)}
      {const y = $derived(yOf(i))}
      {#if answersPings !== undefined}<text x="66" y={y + (fault ? -4 : 7)}>ping {answersPings ? "✓" : "✗"}</text>{/if}
      {#if fault}<text x="66" y={y + (answersPings === undefined ? 7 : 20)} class="bad">{fault}</text>{/if}
      {#if askedMs !== undefined}
        {const [from, to] = $derived([xOf(askedMs), xOf(repliedMs ?? session.frame.now - beganAt)])}
        <rect
          class={{ open: repliedMs === undefined }}
          x={from}
          y={y - 15}
          width={Math.max(5, to - from)}
          height="30"
          rx="5"
        />
        {#if i === 0}
          <text x="66" y={y + 7} class="soft">own copy</text>
        {:else if repliedMs === undefined && to > from + 110}
          <text x={from + 12} y={y + 7} class="bad">no reply</text>
        {/if}
      {/if}
    {/each}
    {#if answeredMs !== undefined}<path class="answered" d="M{xOf(answeredMs)} 66V{bottom}" />{/if}
    {#if writes.length > 0}
      <path class="axis" d="M10 {FLOOR}H{RIGHT}" />
      <text x="10" y={FLOOR - 60} class="soft">The wait for each write</text>
    {/if}
    {#each writes as { ms, isUsual }, i (i)}
      {const height = $derived(CHART_HEIGHT * Math.min(1, ms / spanMs))}
      <rect class={{ usual: isUsual }} x={12 + BAR * i} y={FLOOR - height} width={BAR - 3} {height} />
      {#if labelOf(i) !== labelOf(i - 1)}<text x={12 + BAR * i} y={FLOOR + 23}>{labelOf(i)}</text>{/if}
    {/each}
  {/snippet}
  {#if answeredMs !== undefined}
    <Chip x={xOf(answeredMs)} y={56} tone="ink" staysInside>answered after {Math.round(answeredMs)} ms</Chip>
  {/if}
</Board>

<style>
  .middle {
    text-anchor: middle;
  }
  .end {
    text-anchor: end;
  }
  .strong {
    font-weight: 600;
  }
  .soft,
  rect.usual {
    fill: var(--soft);
  }
  .bad {
    fill: var(--fault);
  }
  rect {
    fill: var(--act);
  }
  .open {
    fill: var(--fault-paper);
    stroke: var(--fault);
    stroke-width: 2;
    stroke-dasharray: 6 5;
  }
  .axis {
    fill: none;
    stroke: var(--soft);
    stroke-width: 1.5;
  }
  .answered {
    stroke: var(--ink);
    stroke-width: 3;
  }
</style>
