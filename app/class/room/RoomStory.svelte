<!-- Tells the class what has happened on the shared cluster, and what to do next. -->
<script lang="ts">
  import CartVersions from "./CartVersions.svelte";
  import type { Board } from "./shared-ring.ts";

  let { board }: { board: Board } = $props();
</script>

<div class="snug" role="status" data-testid="room-story">
  {#if board.phase === "whole"}
    <h2>One cluster, one cart</h2>
    <p>Choose your side of the room, and add a book. The first three nodes clockwise from the cart are its owners.</p>
  {:else if board.phase === "cut"}
    <h2 class="bad">The room is cut in two</h2>
    <p>No message crosses this network partition. Keep adding and removing books on both sides.</p>
  {:else if board.phase === "healed" && board.hasConflict}
    <h2>Healed. Who finds the conflict?</h2>
    <p>Read the cart. If you get only one version, the other is still on its way: read again.</p>
  {:else if board.phase === "healed"}
    <h2>Healed, without a conflict</h2>
    <p>The nodes hold no concurrent versions. Cut again, and change the cart on both sides.</p>
  {:else if board.phase === "found"}
    <h2 class="breaks"><bdi>{board.finder}</bdi> found the conflict</h2>
    <p>These versions are concurrent, so the nodes kept them as siblings. Who merges them?</p>
  {:else}
    <h2 class="breaks"><bdi>{board.merger}</bdi> merged the siblings</h2>
    <p class="breaks"><bdi>{board.finder}</bdi> found the conflict. Did a book that you removed come back?</p>
  {/if}
</div>
{#if board.phase !== "cut" && board.phase !== "healed" && board.cart.length > 0}
  <CartVersions versions={board.cart} />
{/if}

<style>
  h2 {
    font-size: 1.45em;
  }
  p {
    line-height: 1.3;
  }
</style>
