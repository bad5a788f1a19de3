<!-- Versions from the oldest at the top, each with its vector clock. The counter that its write raised is filled. -->
<script lang="ts">
  import type { VectorClocks } from "../vector-clocks.ts";

  let { subject }: { subject: VectorClocks } = $props();

  const [WIDTH, HEIGHT, CELL] = [270, 84, 54];

  const { letters, generations } = $derived(subject);
  /** Two writes without a history have the drawing to themselves, so they are stacked and enlarged. */
  const isPair = $derived(generations.length === 1);
  const step = $derived(Math.min(150, (432 - HEIGHT) / Math.max(1, generations.length - 1)));
  const cards = $derived(
    generations.flatMap((versions, row) =>
      versions.map((version, i) => ({
        ...version,
        x: isPair ? 300 : 300 + 324 * (i - (versions.length - 1) / 2),
        y: isPair ? 76 + 204 * i : 220 + step * (row - (generations.length - 1) / 2),
        hasSibling: i > 0 && versions.every(({ counters, isReplaced }) => counters && !isReplaced),
      })),
    ),
  );
</script>

<svg viewBox="0 0 600 440">
  {#each cards as { value, writer, counters, isReplaced, parents, note, x, y, hasSibling } (value)}
    {#each cards.filter((card) => parents.includes(card.value)) as parent (parent.value)}
      {const [from, to] = $derived([parent.y + HEIGHT / 2, y - HEIGHT / 2 - 2])}
      {const [start, end] = $derived([parent.x + (x - parent.x) * 0.4, x - (x - parent.x) * 0.4])}
      {const turn = $derived((Math.atan2(to - from, end - start) * 180) / Math.PI)}
      <path class="edge" d="M{start} {from}L{end} {to}" />
      <path class="edge" d="M-10 -7L0 0L-10 7" transform="translate({end} {to}) rotate({turn})" />
    {/each}
    {const middle = $derived(-(CELL * letters.length) / 2 - 4)}
    <g
      class={["version", { isReplaced, coming: !counters }]}
      style:translate="{x}px {y}px"
      style:scale={isPair ? 1.4 : 1}
    >
      <rect class="frame" x={-WIDTH / 2} y={-HEIGHT / 2} width={WIDTH} height={HEIGHT} rx="14" />
      <text class="name" x={middle} y="0">{value}</text>
      <text class="soft" x={middle} y="27">at {writer}</text>
      {#each letters as letter, i (letter)}
        {const left = $derived(WIDTH / 2 - 6 - CELL * (letters.length - i))}
        <g class={["cell", { raised: counters && letter === writer, zero: !counters?.[i] }]}>
          <rect x={left} y={-HEIGHT / 2 + 7} width={CELL - 4} height={HEIGHT - 14} rx="9" />
          <text x={left + CELL / 2 - 2} y="-14" font-size="19">{letter}</text>
          <text x={left + CELL / 2 - 2} y="26" font-size="40" font-weight="700">{counters?.[i] ?? "?"}</text>
        </g>
      {/each}
      <text y={HEIGHT / 2 + 26}>{note}</text>
    </g>
    {#if hasSibling}
      {#if !isPair}<path class="parallel" d="M294 {y - 18}v36m12 0v-36" />{/if}
      {#if cards.at(-1)!.y === y}
        <text class="siblings" x="300" y={y + HEIGHT / 2 + (isPair ? 100 : 34)}>concurrent: both are kept</text>
      {/if}
    {/if}
  {/each}
</svg>

<style>
  text {
    fill: currentColor;
    text-anchor: middle;
  }
  svg {
    font-size: 20px;
  }
  .name {
    font: 600 34px var(--serif);
  }
  .frame {
    fill: var(--card);
    stroke: var(--act);
    stroke-width: 4;
  }
  :is(.isReplaced, .coming) .frame {
    stroke: var(--soft);
    stroke-width: 1.5;
  }
  .coming .frame {
    stroke-dasharray: 7 6;
  }
  .isReplaced .name {
    color: var(--soft);
    text-decoration: line-through;
  }
  .cell rect {
    fill: color-mix(in srgb, var(--act) 14%, var(--card));
  }
  .zero {
    color: var(--soft);
  }
  .zero rect {
    fill: var(--paper);
  }
  .raised {
    color: var(--on-act);
  }
  .raised rect {
    fill: var(--act);
  }
  .isReplaced .raised rect {
    fill: var(--soft);
  }
  .edge,
  .parallel {
    fill: none;
    stroke: var(--soft);
    stroke-width: 3;
    stroke-linecap: round;
    stroke-linejoin: round;
  }
  .parallel {
    stroke: var(--heed);
    stroke-width: 5;
  }
  .siblings {
    color: var(--heed);
    font-size: 22px;
    font-weight: 700;
  }
  @media (prefers-reduced-motion: no-preference) {
    .version,
    rect {
      transition: 0.5s;
    }
  }
</style>
