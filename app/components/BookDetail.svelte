<!-- One book, read from its own key. -->
<script lang="ts">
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

  const reading = $derived(catalogue.book(id));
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
  {#await reading}
    <p class="soft">Taking it from the shelf…</p>
  {:then read}
    {@const book = read ?? catalogue.listed(id)}
    {#if book === undefined}
      <p>This book cannot be read right now. Try again in a moment.</p>
    {:else}
      <div class="book">
        <div class="cover"><Cover title={book.title} author={book.author} cloth={shelf} /></div>
        <div class="stack">
          <h2>{book.title}</h2>
          <p>{book.author}<br /><span class="soft">First published {yearText(book.year)}</span></p>
          <p class="soft small">
            {catalogue.shelves[shelf]?.name ?? ""}{sold > 0 ? ` · ${sold} sold` : ""}
          </p>
          <p class="lead numbers">{price(book.cents)}</p>
        </div>
      </div>
      <p class="small soft">
        {#if read === undefined}As listed on its shelf. No tab that has the book’s own record answers.
        {:else}Read from the key <code>catalogue/{book.id}</code>. One copy (replica) is enough to answer.{/if}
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
  {:catch error}
    <p role="alert">{errorWords(error)}</p>
  {/await}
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
