<!-- Below the ring: each node's true share, the dormant tabs, and how to read the drawing. -->
<script lang="ts">
  import { listed } from "../../shared/words.ts";
  import type { ClusterState } from "../../state/cluster.svelte.ts";
  import { type CartRing, colourOf, labelOf } from "./cart-ring.ts";

  let { cluster, ring }: { cluster: ClusterState; ring: CartRing } = $props();

  const NAMED_MAX = 6;

  const nodes = $derived([...new Set(ring.firsts)].sort((a, b) => labelOf(a).localeCompare(labelOf(b))));
  const dormant = $derived(cluster.stopped ? [] : cluster.dormant.map(({ node }) => labelOf(node)).sort());
</script>

<div class="small">
  <ul aria-label="Shares of the ring" data-testid="ring-shares">
    {#each nodes as node (node)}
      {const percent = $derived(Math.round(100 * ring.shareOf(node)))}
      <li style:flex-grow={percent} style:--colour={colourOf(node)}>
        <b>{labelOf(node)}</b>
        {percent}%{nodes.length <= 2 ? " of the ring" : ""}
      </li>
    {/each}
  </ul>
  {#if dormant.length > 0}
    <p data-testid="ring-dormant">
      <b>Dormant: {dormant.length > NAMED_MAX ? `${dormant.length} tabs` : listed(dormant)}.</b>
      A tab that stays away leaves the ring and gets no hints. A new tab in its browser brings it back.
    </p>
  {/if}
  <details>
    <summary>Select a node to cut or heal it. What do I see?</summary>
    <p><b>1, 2, 3</b> is the preference list: the nodes clockwise from the key.</p>
    <p>The first N own the cart, and the others are fallbacks. Servers and separate devices are preferred.</p>
    <p>While the shop is small and no server keeps it, a fallback has an <b>extra</b> copy, which no quorum counts.</p>
    <p>Of the {ring.firsts.length} partitions, those after the key are drawn larger.</p>
    <p><b>[A:2 B:1]</b> is a copy’s vector clock: it has seen two writes from A and one from B.</p>
    <p>Two dashed clocks are siblings. A dotted label is what this tab cannot know now.</p>
    <p><b>◆</b> is a message, and <b>◇</b> its reply. A <b>hint</b> is a write that is kept for an absent owner.</p>
    <p><b>W and R</b> are the replies that this tab’s writes and reads wait for.</p>
    <p>“auto” asks for 2, but settles for fewer. Try W = 3 or R = 1 during a cut.</p>
  </details>
</div>

<style>
  div {
    padding: 0 var(--gap-s);
  }
  ul {
    display: flex;
    gap: 2px;
    min-height: 1.25rem;
  }
  li {
    flex-basis: 0;
    overflow: hidden;
    border-radius: 0.25rem;
    background: color-mix(in srgb, var(--colour) 35%, var(--card));
    text-align: center;
    white-space: nowrap;
  }
  p {
    margin: 0.25rem 0 var(--gap-s);
  }
  summary {
    justify-content: center;
    min-height: 2rem;
    font-weight: 400;
  }
  @media (prefers-reduced-motion: no-preference) {
    li {
      transition: flex-grow 1s;
      animation: grow 1s;
    }
  }
  @keyframes grow {
    from {
      flex-grow: 0;
    }
  }
</style>
