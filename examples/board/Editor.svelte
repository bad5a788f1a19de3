<script lang="ts">
  import { onMount, untrack } from "svelte";
  import type { Store } from "tabring";
  import { edited } from "tabring/crdt";
  import { type Card, cardsOf, COLUMNS } from "./club.ts";

  const { store, key, shown, onclose }: { store: Store; key: string; shown: Card; onclose: () => void } = $props();
  const draft = $state(untrack(() => ({ ...shown })));
  let dialog: HTMLDialogElement;
  let failure = $state("");
  onMount(() => dialog.showModal());

  /** After a failure the dialog stays open, so that the draft is not lost. */
  const closeAfter = (write: Promise<unknown>) =>
    write.then(
      () => dialog?.close(), // The user may have closed it already.
      (error: Error) => (failure = error.message),
    );

  function save(event: SubmitEvent) {
    event.preventDefault();
    // `edited` writes only the fields that the user changed, and keeps what others have changed meanwhile.
    void closeAfter(cardsOf(store).update(key, edited(shown, draft)));
  }
</script>

<dialog aria-label="Edit card" bind:this={dialog} {onclose}>
  <form class="column" onsubmit={save}>
    <label>Title <input maxlength="200" pattern=".*\S.*" required bind:value={draft.title} /></label>
    <label>
      Column
      <select bind:value={draft.column}>
        {#each COLUMNS as column (column)}<option>{column}</option>{/each}
      </select>
    </label>
    {#if failure}<p role="alert">{failure}</p>{/if}
    <div class="row">
      <button>Save</button>
      <button type="button" onclick={() => dialog.close()}>Cancel</button>
      <button type="button" onclick={() => closeAfter(cardsOf(store).delete(key))}>Delete</button>
    </div>
  </form>
</dialog>
