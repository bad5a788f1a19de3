<!-- The books in a cart. Books that differ from the other carts are highlighted, and removed ones struck out. -->
<script lang="ts">
  import type { Quantities } from "../../../src/reconcile/quantities.ts";
  import { quantitiesWords, titleOf } from "./cart-text.ts";

  type Props = { items: Quantities; others: readonly Quantities[]; removed?: readonly string[] };
  let { items, others, removed = [] }: Props = $props();

  const books = $derived([...new Set([...items.keys(), ...removed])].sort());
</script>

<p class="serif row" data-items={[...items].map(([id, copies]) => `${id}:${copies}`).join(" ")}>
  {#each books as id (id)}
    {const copies = $derived(items.get(id))}
    {#if copies === undefined}
      <del>{titleOf(id)}<span class="unseen">, removed</span></del>
    {:else}
      {const words = $derived(quantitiesWords(new Map([[id, copies]])))}
      {#if others.some((other) => other.get(id) !== copies)}<mark>{words}</mark>{:else}<span>{words}</span>{/if}
    {/if}
  {:else}
    nothing
  {/each}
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
