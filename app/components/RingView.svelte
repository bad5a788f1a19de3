<!--
  The ring: which node owns which tokens, and where this cart's key falls. The adjacent table shows the same data as
  numbers.
-->
<script lang="ts">
  import type { NodeId } from "../../src/core/protocol/identifiers.ts";
  import { tokenOf } from "../state/hash.ts";
  import { count } from "../shared/words.ts";
  import NodeMark from "./NodeMark.svelte";
  import NodeName from "./NodeName.svelte";
  import { tabMark, tabName } from "./tab-marks.ts";
  import { SIZE, arcsOf, pointAt, sector, text } from "../lab/bench/ring-geometry.ts";

  let { owners, cartKey }: { owners: readonly NodeId[]; cartKey: string } = $props();

  const OUTER = 92;
  const INNER = 66;
  const MIDDLE = `${SIZE / 2 - 100} ${SIZE / 2 - 100} 200 200`;

  const partition = $derived(owners.length === 0 ? undefined : tokenOf(cartKey, owners.length));
  const owner = $derived(partition === undefined ? undefined : owners[partition]);
</script>

<figure class="snug" data-testid="ring" data-owners={new Set(owners).size}>
  <svg viewBox={MIDDLE} role="img" aria-label="The ring of {count(owners.length, 'token')}, coloured by owner">
    <NodeMark prefix="ring" />
    {#each arcsOf(owners) as arc (arc.from)}
      {@const outline = sector(arc.from / owners.length, arc.to / owners.length, INNER, OUTER)}
      <path d={outline} fill="url(#ring-{tabMark(arc.owner).mark})" class="arc">
        <title>{count(arc.to - arc.from, "token")} of {tabName(arc.owner)}</title>
      </path>
    {/each}
    {#if partition !== undefined}
      {@const share = (partition + 0.5) / owners.length}
      {@const pin = pointAt(share, INNER - 26)}
      <path d="M{text(pin)}L{text(pointAt(share, OUTER + 4))}" class="needle" />
      <circle cx={pin.x} cy={pin.y} r="4.5" class="key" />
    {/if}
  </svg>
  <figcaption class="small soft">
    {#if partition === undefined || owner === undefined}
      The ring appears when this tab has reached its cluster.
    {:else}
      The ring is cut into tokens, equal parts that each belong to a node. The pin shows this cart’s key
      <code class="breaks">{cartKey}</code>: it falls on token {partition}, owned by <NodeName {...tabMark(owner)} />.
      The other copies are on the next different nodes, clockwise.
    {/if}
  </figcaption>
</figure>

<style>
  figure {
    max-width: 18rem;
  }
  .arc {
    stroke: var(--card);
    stroke-width: 0.6;
  }
  .needle {
    stroke: var(--ink);
    stroke-width: 2;
  }
  .key {
    fill: var(--ink);
  }
</style>
