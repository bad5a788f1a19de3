<!-- A label in the drawing of the ring, centred on x and y, or starting at x. It never leaves the drawing. -->
<script lang="ts">
  import type { Tag } from "./node-tags.ts";
  import { SIZE } from "./ring-geometry.ts";
  import { tagWidth } from "./tag-places.ts";

  let { kind, words, x, y, starts = false }: Tag & { x: number; y: number; starts?: boolean } = $props();

  const half = $derived(tagWidth(words) / 2);
  const middle = $derived(Math.max(half + 2, Math.min(SIZE - half - 2, starts ? x + half : x)));
</script>

<g transform="translate({middle} {y})" data-tag={kind}>
  <rect x={-half} y="-15" width={2 * half} height="30" rx={kind === "note" || kind === "seat" ? 15 : 5} />
  <text dy="0.35em" textLength={words.length > 5 ? 2 * half - 16 : undefined} lengthAdjust="spacingAndGlyphs">
    {words}
  </text>
</g>

<style>
  g {
    fill: var(--paper);
    pointer-events: none;
  }
  rect {
    stroke: currentColor;
    stroke-width: 2;
  }
  text {
    fill: currentColor;
    text-anchor: middle;
    font: 600 22px var(--sans);
  }
  [data-tag="sibling"] {
    stroke-dasharray: 6 4;
  }
  [data-tag="hint"] {
    fill: var(--heed-paper);
    color: var(--heed);
  }
  [data-tag="seat"] {
    color: var(--act);
  }
  [data-tag="fault"] {
    fill: var(--fault-paper);
    color: var(--fault);
  }
  [data-tag="note"] {
    fill: var(--ink);
    color: var(--card);
  }
</style>
