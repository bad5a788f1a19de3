<!-- One book. It is shown as listed on its shelf until it has been read from its own key. -->
<script lang="ts">
  import { untrack } from "svelte";
  import { yearText, type Book } from "../shop/books.ts";
  import type { CatalogueState } from "../state/catalogue.svelte.ts";
  import { errorWords, price } from "../shared/words.ts";
  import Cover from "./Cover.svelte";

  interface Props {
    catalogue: CatalogueState;
    id: string;
    sold: number;
    canAdd: boolean;
    add: (book: Book) => void;
    close: () => void;
  }
  let { catalogue, id, sold, canAdd, add, close }: Props = $props();

  /** Undefined while the book's own record is being read. */
  let read = $state.raw<{ book?: Book | undefined; error?: unknown }>();
  untrack(() => catalogue.book(id)).then(
    (book) => (read = { book }),
    (error: unknown) => (read = { error }),
  );

  const book = $derived(read?.book ?? catalogue.listed(id));
  const shelf = $derived(catalogue.shelfOf(id));

  let dialog = $state<HTMLDialogElement>();
</script>

<dialog
  class="card"
  {@attach (opened: HTMLDialogElement) => opened.showModal()}
  bind:this={dialog}
  onclose={close}
  aria-label={catalogue.titleOf(id)}
  data-testid="book-detail"
  data-book={id}
>
  {#if book === undefined}
    <p>
      {read === undefined ? "Taking it from the shelf…" : "This book cannot be read right now. Try again in a moment."}
    </p>
  {:else}
    <div class="book">
      <div class="cover"><Cover title={book.title} author={book.author} cloth={shelf} /></div>
      <div class="stack">
        <h2>{book.title}</h2>
        <p>{book.author}<br /><span class="soft">First published {yearText(book.year)}</span></p>
        <p class="soft small">{catalogue.shelves[shelf]?.name ?? ""}{sold > 0 ? ` · ${sold} sold` : ""}</p>
        <p class="lead numbers">{price(book.cents)}</p>
      </div>
    </div>
    <p class="small soft" data-testid="detail-source">
      {#if read?.book !== undefined}
        Read from the key <code>catalogue/{book.id}</code>. One copy (replica) is enough to answer.
      {:else}
        As listed on its shelf.
        {read === undefined
          ? "Looking for the book’s own record…"
          : "No tab that answers has a record of this book alone."}
      {/if}
    </p>
    <button
      class="primary"
      disabled={!canAdd}
      data-testid="detail-add"
      onclick={() => {
        add(book);
        dialog?.close();
      }}
    >
      Add to the cart
    </button>
  {/if}
  {#if read?.error !== undefined}<p role="alert">{errorWords(read.error)}</p>{/if}
  <button data-testid="detail-close" onclick={() => dialog?.close()}>Close</button>
</dialog>

<style>
  dialog {
    width: min(32rem, calc(100vw - 2rem));
    padding: 1.5rem;
    color: var(--ink);
  }
  dialog[open] {
    display: grid;
    gap: var(--gap);
  }
  dialog::backdrop {
    background: rgb(20 15 10 / 55%);
  }
  .book {
    display: grid;
    grid-template-columns: minmax(6rem, 9rem) 1fr;
    gap: 1.25rem;
  }
  .lead {
    font-weight: 600;
  }
</style>
