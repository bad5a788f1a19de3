<script lang="ts">
  import { conflictsOf, resolving } from "tabring/crdt";
  import type { Cards, Item } from "./cards.ts";

  const { cards, item }: { cards: Cards; item: Item } = $props();
  // Of two concurrent moves, the later one is simply shown. Texts are work, so their users choose.
  const conflicts = $derived(conflictsOf(item.card));
</script>

{item.card.title}
{#if item.card.notes}<small>{item.card.notes}</small>{/if}
{#if item.revived}
  <fieldset>
    <legend>Deleted while somebody was changing it.</legend>
    <button onclick={() => cards.update(item.id, (card = item.card) => card)}>Keep</button>
    <button onclick={() => cards.delete(item.id)}>Delete</button>
  </fieldset>
{/if}
{#each ["title", "notes"] as const as field (field)}
  {#if conflicts[field]}
    <fieldset>
      <legend>Edited at the same time. Which {field} do you want to keep?</legend>
      {#each conflicts[field] as text (text)}
        <button onclick={() => cards.update(item.id, resolving(item.card, { [field]: text }))}>
          {text || "None"}
        </button>
      {/each}
    </fieldset>
  {/if}
{/each}
