<!-- One shelf of books at a time. -->
<script lang="ts">
  import type { Book } from "../shop/books.ts";
  import type { CatalogueState } from "../state/catalogue.svelte.ts";
  import { errorWords, price } from "../shared/words.ts";
  import { unreadWords } from "./status-words.ts";
  import Cover from "./Cover.svelte";

  interface Props {
    catalogue: CatalogueState;
    sold: ReadonlyMap<string, number>;
    canAdd: boolean;
    add: (book: Book) => void;
    look: (id: string) => void;
    /** Highlights the first book's "Add" button. */
    suggestsAdd?: boolean;
  }
  let { catalogue, sold, canAdd, add, look, suggestsAdd = false }: Props = $props();

  const PAGE = 8;
  let first = $state(0);

  const books = $derived(inWindow(catalogue.shelves.map((one) => one.books)));

  /** Interleaves the shelves: the first book of each shelf, then the second of each, and so on. */
  function inWindow(lists: readonly (readonly Book[])[]): readonly Book[] {
    const longest = Math.max(0, ...lists.map((list) => list.length));
    return Array.from({ length: longest }, (_, i) => lists.flatMap((list) => list[i] ?? [])).flat();
  }
</script>

<section
  class="tight"
  id="books"
  tabindex="-1"
  aria-labelledby="catalogue-title"
  data-testid="catalogue"
  data-phase={catalogue.phase}
>
  <header class="spread">
    <h2 id="catalogue-title" class="minor">Books</h2>
    {#if books.length > PAGE}
      <button
        class="plain small"
        data-testid="more-books"
        onclick={() => (first = first + PAGE < books.length ? first + PAGE : 0)}
      >
        Other books
      </button>
    {/if}
  </header>

  <ul class="books">
    {#each books.slice(first, first + PAGE) as book, i (book.id)}
      <li data-testid="book" data-book={book.id}>
        <button class="look" onclick={() => look(book.id)} aria-label="Look at {book.title} ({book.author})">
          <Cover title={book.title} author={book.author} cloth={catalogue.shelfOf(book.id)} />
        </button>
        <div class="about">
          <h3>{book.title}</h3>
          <p class="small soft">{price(book.cents)} · {book.author}</p>
          {#if (sold.get(book.id) ?? 0) > 0}
            <p class="small soft" data-testid="sold" data-count={sold.get(book.id)}>{sold.get(book.id)} sold</p>
          {/if}
        </div>
        <button
          class={["add", { primary: suggestsAdd && i === 0 }]}
          data-testid="add-to-cart"
          disabled={!canAdd}
          onclick={() => add(book)}
          aria-label="Add {book.title} to the cart"
        >
          Add
        </button>
      </li>
    {/each}
  </ul>
  {#if catalogue.fault !== undefined && catalogue.phase === "loading"}
    <p class="card heed small" role="status" data-testid="catalogue-halts">
      The shelves are not stored yet; the shop keeps trying. {errorWords(catalogue.fault)}
    </p>
  {:else if catalogue.fault !== undefined}
    <p class="card heed small" role="status" data-testid="catalogue-unread">
      The shelves cannot be read right now: {unreadWords(catalogue.fault)}. These are the books that came with this
      page.
    </p>
  {/if}
</section>

<style>
  header {
    align-items: center;
  }
  header button {
    min-height: 2rem;
  }
  .books {
    display: grid;
    gap: var(--gap-s) var(--gap);
    --cover-text: 0.3125rem;
  }
  li {
    display: grid;
    grid-template-columns: var(--touch) minmax(0, 1fr) auto;
    gap: var(--gap-s);
    align-items: center;
    /* The board of the shelf. */
    border-bottom: 3px solid var(--line);
  }
  .add {
    padding: 0 0.625rem;
  }
  .look {
    align-self: end;
    padding: 0;
    border: 0;
    border-radius: 4px;
    background: none;
    font-weight: 400;
    text-align: left;
  }
  h3 {
    font-size: 0.9375rem;
    line-height: 1.1;
  }
  .about p {
    overflow: hidden;
    margin: 0;
    text-overflow: ellipsis;
    white-space: nowrap;
  }
  /* On a phone the shelf scrolls sideways, so that the cart is close to the ring. */
  @media (max-width: 35.99rem) {
    .books {
      grid-auto-columns: 15.5rem;
      grid-auto-flow: column;
      overflow-x: auto;
    }
  }
</style>
