<!--
  The ring itself: the partitions with the names of their nodes, the key's pin, and an arrow that walks clockwise from
  the key and numbers the partition at which it meets each owner. A student can find the owners from this alone.
-->
<script lang="ts">
  import type { NodeId } from "../../../src/core/protocol/identifiers.ts";
  import { count } from "../../shared/words.ts";
  import type { LabSession } from "../session.svelte.ts";
  import { TOKENS_INNER, TOKENS_OUTER, WALK_RADIUS, arcsOf, pointAt, sector, text } from "./ring-geometry.ts";

  interface Props {
    session: LabSession;
    /** The first owner of each partition. */
    firsts: readonly (NodeId | undefined)[];
    /** The partition of the key. */
    partition: number;
    /** For each owner, the number of partitions from the key to it; see `walkOf`. */
    walk: readonly (number | undefined)[];
  }
  let { session, firsts, partition, walk }: Props = $props();

  /** The share of the ring that an arc needs for a name, and that a short arrow covers. */
  const [NAMED_MIN, ARROW_MIN] = [1 / 64, 0.06];

  const shareOf = (steps: number): number => (partition + steps + 0.5) / firsts.length;
  const start = $derived(shareOf(0));
  const length = $derived(Math.min(0.96, ARROW_MIN + Math.max(0, ...walk.map((steps = 0) => steps)) / firsts.length));
  const [pin, head, end] = $derived([
    pointAt(start, TOKENS_OUTER - 4),
    pointAt(start, WALK_RADIUS),
    pointAt(start + length, WALK_RADIUS),
  ]);
</script>

{#each arcsOf(firsts) as { owner, from, to } (from)}
  {@const label = owner === undefined ? "nobody" : session.labelOf(owner)}
  <path
    d={sector(from / firsts.length, to / firsts.length, TOKENS_INNER, TOKENS_OUTER)}
    fill="url(#lab-{session.markOf(owner ?? '')})"
    class="arc"
    data-owner={owner}
  >
    <title>{count(to - from, "partition")} of {label}</title>
  </path>
  {#if owner !== undefined && (to - from) / firsts.length >= NAMED_MIN}
    {@const at = pointAt((from + to) / 2 / firsts.length, (TOKENS_INNER + TOKENS_OUTER) / 2)}
    {@const radius = firsts.length > 32 ? 12 : 16}
    <g transform="translate({text(at)})" class="name" aria-hidden="true" data-arc-name={from}>
      <circle r={radius} />
      <text dy="0.35em" font-size={radius * Math.min(1.45, 2.5 / label.length)}>{label}</text>
    </g>
  {/if}
{/each}

{#each session.drawing.marks?.(session.scene.world) ?? [] as marked (marked)}
  <path
    d={sector(marked / firsts.length, (marked + 1) / firsts.length, TOKENS_INNER - 3, TOKENS_OUTER + 3)}
    class="marked"
    data-marked={marked}
  />
{/each}

<g aria-hidden="true" data-testid="lab-ring-walk" data-partition={partition}>
  <path
    d="M{text(pin)}L{text(head)}A{WALK_RADIUS} {WALK_RADIUS} 0 {length > 0.5 ? 1 : 0} 1 {text(end)}"
    class="arrow"
  />
  <path d="M12 0L-4 -8V8Z" transform="translate({text(end)}) rotate({360 * (start + length)})" />
  <circle cx={head.x} cy={head.y} r="10" />
  {#each walk as steps, i (i)}
    <!-- With many partitions, neighbouring numbers would cover each other. -->
    {#if steps !== undefined && firsts.length <= 64}
      <g transform="translate({text(pointAt(shareOf(steps), WALK_RADIUS))})" class="number" data-steps={steps}>
        <circle r="14" />
        <text dy="0.35em">{i + 1}</text>
      </g>
    {/if}
  {/each}
</g>

<style>
  .arc {
    stroke: var(--card);
    stroke-width: 2;
  }
  g {
    fill: var(--ink);
    font-family: var(--sans);
    font-weight: 700;
    text-anchor: middle;
    pointer-events: none;
  }
  .name circle,
  .number text {
    fill: var(--card);
  }
  .number {
    font-size: 20px;
  }
  .arrow,
  .marked {
    fill: none;
    stroke: var(--ink);
    stroke-width: 3;
    stroke-linejoin: round;
  }
  .marked {
    stroke-width: 6;
  }
</style>
