<!--
  The ring on which keys are placed: each partition with the letter of its first owner, the key's pin, and an arrow
  that walks clockwise from the key and numbers the owners as it meets them. The owners can be found from this alone.
-->
<script lang="ts">
  import { SIZE, arcsOf, pointAt, sector, text } from "../lab/bench/ring-geometry.ts";
  import { count } from "../shared/words.ts";
  import type { FigureNode, FigureRing } from "./cluster-picture.ts";

  let { ring, nodes }: { ring: FigureRing; nodes: readonly Pick<FigureNode, "id" | "letter" | "colour">[] } = $props();

  const [INNER, OUTER, WALK] = [186, 256, 286];
  /** The share of the ring that an arc needs for a letter, and that a short arrow covers. */
  const [NAMED_MIN, ARROW_MIN] = [1 / 64, 0.06];

  const { firsts, key, walk = [], marked = [], note } = $derived(ring);
  const shareOf = (steps: number): number => ((key?.partition ?? 0) + steps + 0.5) / firsts.length;
  const start = $derived(shareOf(0));
  const length = $derived(Math.min(0.96, ARROW_MIN + Math.max(0, ...walk.map((steps = 0) => steps)) / firsts.length));
  const [pin, head, end] = $derived([pointAt(start, OUTER - 8), pointAt(start, WALK), pointAt(start + length, WALK)]);
</script>

<div>
  <svg viewBox="0 0 {SIZE} {SIZE}" role="img" aria-label="The ring of {count(firsts.length, 'partition')}">
    {#each arcsOf(firsts) as { owner, from, to } (from)}
      {const node = $derived(nodes.find(({ id }) => id === owner))}
      {const [begins, ends] = $derived([from / firsts.length, to / firsts.length])}
      <g style:--colour={node?.colour ?? "var(--line)"}>
        <path d={sector(begins, ends, INNER, OUTER)} class="arc" data-owner={owner}>
          <title>{count(to - from, "partition")} of {node?.letter ?? "nobody"}</title>
        </path>
        <path d={sector(begins, ends, OUTER - 14, OUTER)} class="arc rim" />
      </g>
      {#if node !== undefined && ends - begins >= NAMED_MIN}
        <text
          transform="translate({text(pointAt((begins + ends) / 2, (INNER + OUTER) / 2 - 7))})"
          font-size={Math.min(38, (1500 * (ends - begins)) / Math.max(1, 0.75 * node.letter.length))}
          data-arc-name={from}
        >
          {node.letter}
        </text>
      {/if}
    {/each}
    {#each marked as each (each)}
      <path
        d={sector(each / firsts.length, (each + 1) / firsts.length, INNER, OUTER)}
        class="line"
        data-marked={each}
      />
    {/each}
    {#if key}
      <g data-testid="lab-ring-walk" data-partition={key.partition}>
        <path d="M{text(pin)}L{text(head)}A{WALK} {WALK} 0 {length > 0.5 ? 1 : 0} 1 {text(end)}" class="line" />
        <path d="M18 0L-6 -13V13Z" transform="translate({text(end)}) rotate({360 * (start + length)})" />
        <circle cx={head.x} cy={head.y} r="16" />
        {#each walk as steps, i (i)}
          <!-- With many partitions, neighbouring numbers would cover each other. -->
          {#if steps !== undefined && firsts.length <= 64}
            <g transform="translate({text(pointAt(shareOf(steps), WALK))})" data-steps={steps}>
              <circle r="22" />
              <text class="number">{i + 1}</text>
            </g>
          {/if}
        {/each}
      </g>
    {/if}
  </svg>
  {#if key}
    <p>
      <span class="soft">{note ?? "● key"}</span>
      <strong data-testid="lab-ring-key">{key.name}</strong>
    </p>
  {/if}
</div>

<style>
  div {
    position: relative;
    container-type: inline-size;
  }
  svg {
    display: block;
    fill: var(--ink);
    font-weight: 700;
  }
  text {
    text-anchor: middle;
    dominant-baseline: central;
    pointer-events: none;
  }
  .arc {
    fill: color-mix(in srgb, var(--colour) 28%, var(--card));
    stroke: var(--card);
    stroke-width: 3;
  }
  .rim {
    fill: var(--colour);
    pointer-events: none;
  }
  .number {
    fill: var(--card);
    font-size: 32px;
  }
  .line {
    fill: none;
    stroke: var(--ink);
    stroke-width: 6;
    stroke-linejoin: round;
  }
  p {
    position: absolute;
    inset: 27% 23%;
    display: grid;
    align-content: center;
    overflow: hidden;
    font-size: max(0.75rem, 6cqw);
    line-height: 1.25;
    text-align: center;
    overflow-wrap: anywhere;
  }
</style>
