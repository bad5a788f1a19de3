<!-- The books in a cart. Books that differ from the other carts are highlighted. -->
<script lang="ts">
  import type { Quantities } from "../../../src/reconcile/quantities.ts";
  import { quantitiesWords, titleOf } from "./cart-text.ts";

  let { items, others }: { items: Quantities; others: readonly Quantities[] } = $props();

  const books = $derived([...new Set([items, ...others].flatMap((cart) => [...cart.keys()]))].sort());
</script>

<p class="serif row" data-items={[...items].map(([id, copies]) => `${id}:${copies}`).join(" ")}>
  {#each books as id (id)}
    {@const copies = items.get(id)}
    {#if copies === undefined}
      <del><span class="unseen">without </span>{titleOf(id)}</del>
    {:else}
      {@const words = quantitiesWords(new Map([[id, copies]]))}
      {#if others.some((other) => other.get(id) !== copies)}<mark>{words}</mark>{:else}<span>{words}</span>{/if}
    {/if}
  {:else}nothing{/each}
</p>

<style>
  mark {
    padding: 0 0.25em;
    border-bottom: 2px solid;
    background: var(--heed-paper);
    color: var(--heed);
  }
  del {
    position: relative;
    color: var(--fault);
  }
</style>
