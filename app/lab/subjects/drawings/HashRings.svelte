<!-- Up to three rings. Keys are dots in their owner's colour, and the bars in the middle compare the nodes' shares. -->
<script lang="ts">
  import { NODE_COLOURS } from "../../../components/node-marks.ts";
  import { SIZE, arcsOf, pointAt, sector } from "../../bench/ring-geometry.ts";
  import type { HashRing, HashRings } from "../hash-rings.ts";
  import Disc from "../parts/Disc.svelte";

  let { subject }: { subject: HashRings } = $props();

  const [INNER, OUTER] = [222, 254];
  const [BAR, BASE, FAIR] = [42, 356, 84];
  /** Keys that fall into the same one of these slots are stacked. */
  const SLOTS = 96;
  const letterOf = (node: number): string => String.fromCharCode(65 + node);

  const count = $derived(subject.rings.length);
  const scale = $derived([0.68, 0.46, 0.36][count - 1]!);
  const middle = $derived(count === 1 ? 190 : 180);
  const captionAt = $derived([406, 362, 316][count - 1]!);

  /** Keys that stay are inside the ring, and keys that move step out of it. */
  function dotsOf({ keys = [] }: HashRing) {
    const heights: Record<string, number> = {};
    return keys.map(({ at, owner, hasMoved }) => {
      const slot = Math.floor(at * SLOTS);
      const height = heights[`${slot} ${hasMoved}`] ?? 0;
      heights[`${slot} ${hasMoved}`] = height + 1;
      const radius = hasMoved ? OUTER + 15 + 13 * height : INNER - 13 - 14 * height;
      return { ...pointAt((slot + 0.5) / SLOTS, radius), owner, hasMoved };
    });
  }
</script>

<svg viewBox="0 0 600 440">
  {#each subject.rings as ring, i (i)}
    {const { owners, shares } = $derived(ring)}
    {const arcs = $derived(arcsOf(owners))}
    {const left = $derived((SIZE - shares.length * BAR) / 2)}
    <g class="moves" style:translate="{(600 * (i + 0.5)) / count}px 0">
      <g
        class="moves"
        style:transform="translate(0, {middle}px) scale({scale}) translate({-SIZE / 2}px, {-SIZE / 2}px)"
      >
        {#each arcs as { owner, from, to } (from)}
          {const path = $derived(sector(from / owners.length, to / owners.length, INNER, OUTER))}
          <path class="arc" d={path} fill={NODE_COLOURS[owner]} />
        {:else}
          <circle class="bare" cx={SIZE / 2} cy={SIZE / 2} r={(INNER + OUTER) / 2} />
        {/each}
        {#each ring.hasTokens ? arcs : [] as { owner, to }, k (k)}
          {const { x, y } = $derived(pointAt(to / owners.length, (INNER + OUTER) / 2))}
          <!-- The last range continues past the top of the ring if it has the same owner as the first. -->
          {#if to < owners.length || owner !== owners[0]}
            {#if arcs.length <= shares.length + 1}
              <Disc {x} {y} r={38} letter={letterOf(owner)} colour={NODE_COLOURS[owner]!} />
            {:else}
              {const at = $derived(pointAt(to / owners.length, OUTER + 14))}
              <circle cx={at.x} cy={at.y} r="7" fill={NODE_COLOURS[owner]} />
            {/if}
          {/if}
        {/each}
        {#each dotsOf(ring) as { x, y, owner, hasMoved }, k (k)}
          <circle
            class={["moves", { hasMoved }]}
            r={hasMoved ? 8 : 6}
            style:fill={NODE_COLOURS[owner]}
            style:translate="{x}px {y}px"
          />
        {/each}
        {#each shares as share, node (node)}
          {const x = $derived(left + BAR * node)}
          <g class="moves" style:translate="{x}px {BASE}px">
            <rect
              class="moves"
              x="4"
              y={-FAIR}
              width={BAR - 8}
              height={FAIR}
              fill={NODE_COLOURS[node]}
              style:scale="1 {share}"
            />
            {#if count < 3}<text x={BAR / 2} y="40" font-size="38">{letterOf(node)}</text>{/if}
          </g>
        {/each}
        {#if !ring.keys}<path class="fair" d="M{left - 10} {BASE - FAIR}H{SIZE - left + 10}" />{/if}
      </g>
      <text y={captionAt} font-size="22" font-weight="700">{ring.title}</text>
      <text y={captionAt + 27} font-size="20">{ring.result}</text>
    </g>
  {/each}
</svg>

<style>
  text {
    fill: var(--ink);
    text-anchor: middle;
  }
  .arc {
    stroke: var(--card);
    stroke-width: 2;
  }
  .bare {
    fill: none;
    stroke: var(--line);
    stroke-width: 8;
  }
  .hasMoved {
    stroke: var(--ink);
    stroke-width: 2;
  }
  .fair {
    stroke: var(--ink);
    stroke-width: 3;
    stroke-dasharray: 8 6;
  }
  @media (prefers-reduced-motion: no-preference) {
    .moves {
      transition: 0.8s;
    }
  }
</style>
