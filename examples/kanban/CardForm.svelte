<script lang="ts">
  import { untrack } from "svelte";
  import { edited } from "tabring/crdt";
  import { COLUMNS, type Cards, type Item } from "./cards.ts";
  import { tell } from "./notice.svelte.ts";

  const { cards, item, onclose }: { cards: Cards; item: Item; onclose: () => void } = $props();
  const { id, card } = untrack(() => item);
  const draft = $state({ ...card, place: { ...card.place } });

  /** Escape saves too, because Undo can revert an edit, but nothing could bring back a discarded text. */
  async function save({ returnValue }: HTMLDialogElement) {
    onclose();
    const result = { ...draft, title: draft.title.trim() || card.title };
    // Only the changed fields are written, so a colleague's edits since the form opened stay.
    if (JSON.stringify(result) !== JSON.stringify(card)) await cards.update(id, edited(card, result));
    if (returnValue !== "delete") return;
    tell(`“${result.title}” is deleted. Undo brings it back.`);
    await cards.delete(id);
  }
</script>

<dialog
  aria-label="Edit card"
  {@attach (dialog: HTMLDialogElement) => dialog.showModal()}
  onclose={(event) => save(event.currentTarget)}
>
  <form class="column" method="dialog">
    <label>Title <input bind:value={draft.title} /></label>
    <label>Notes <textarea bind:value={draft.notes} rows="4"></textarea></label>
    <label>
      Column
      <select bind:value={draft.place.column}>
        {#each COLUMNS as column (column)}<option>{column}</option>{/each}
      </select>
    </label>
    <div class="row"><button>Save</button> <button class="danger" value="delete">Delete card</button></div>
  </form>
</dialog>
