<script lang="ts">
  import type { Store } from "tabring";
  import { conflictsOf, resolving } from "tabring/crdt";
  import { reactive } from "tabring/svelte";
  import { newKey } from "../page.ts";
  import Editor from "./Editor.svelte";
  import { type Card, cardsOf, COLUMNS } from "./club.ts";

  const { store, readonly }: { store: Store; readonly: boolean } = $props();
  const bucket = $derived(cardsOf(store));
  const cards = $derived(reactive(bucket.live()));
  let title = $state("");
  let editing = $state.raw<{ key: string; shown: Card }>();

  async function add() {
    const typed = title;
    title = "";
    await bucket.put(newKey(), { title: typed, column: "To do" }).catch((error: unknown) => {
      title ||= typed;
      throw error; // `page.ts` shows it.
    });
  }

  function close() {
    document.getElementById(editing!.key)?.focus(); // A moved card has a new button, which the dialog does not know.
    editing = undefined;
  }
</script>

{#if !readonly}
  <form class="row" method="dialog" onsubmit={add}>
    <input aria-label="New card" placeholder="New card" maxlength="200" pattern=".*\S.*" required bind:value={title} />
    <button>Add</button>
  </form>
{/if}

<div class="columns">
  {#each COLUMNS as column (column)}
    <section aria-label={column}>
      <h2>{column}</h2>
      <ul>
        {#each cards.current.filter(({ value }) => value.column === column) as { key, value } (key)}
          <li>
            <span>{value.title}</span>
            {#if !readonly}
              <button id={key} aria-label="Edit {value.title}" onclick={() => (editing = { key, shown: value })}>
                Edit
              </button>
            {/if}
            {#each Object.entries(conflictsOf(value)) as [field, choices] (field)}
              <fieldset disabled={readonly}>
                <legend class="warning">Conflict: which {field} is right?</legend>
                {#each choices as choice (choice)}
                  <button onclick={() => bucket.update(key, resolving(value, { [field]: choice }))}>{choice}</button>
                {/each}
              </fieldset>
            {/each}
          </li>
        {/each}
      </ul>
    </section>
  {/each}
</div>
{#if cards.unreadable?.length}
  <p class="warning">Cards that this version cannot read: {cards.unreadable.length}</p>
{/if}

{#if editing}<Editor {store} {...editing} onclose={close} />{/if}
