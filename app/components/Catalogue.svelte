<!-- The shelves, the search and the books. While the shelves are being filled, it shows the progress. -->
<script lang="ts">
  import type { Book } from "../shop/books.ts";
  import { yearText } from "../shop/books.ts";
  import type { CatalogueState } from "../state/catalogue.svelte.ts";
  import { count, errorWords, price } from "../shared/words.ts";
  import { unreadWords } from "./status-words.ts";
  import Cover from "./Cover.svelte";

  interface Props {
    catalogue: CatalogueState | undefined;
    sold: ReadonlyMap<string, number>;
    canAdd: boolean;
    add: (book: Book) => void;
    look: (id: string) => void;
    /** Highlights the first book's "Add" button. */
    suggestsAdd?: boolean;
  }
  let { catalogue, sold, canAdd, add, look, suggestsAdd = false }: Props = $props();

  const PAGE = 8;
  let search = $state("");
  let shelf = $state("all");
  let shown = $state(PAGE);

  const hasBooks = $derived((catalogue?.shelves.length ?? 0) > 0);
  const words = $derived(fold(search).split(" ").filter(Boolean));
  const found = $derived(
    (shelf === "all"
      ? inWindow(catalogue?.shelves.map((one) => one.books) ?? [])
      : (catalogue?.shelves.find((one) => one.id === shelf)?.books ?? [])
    ).filter((book) => {
      const text = fold(`${book.title} ${book.author} ${yearText(book.year)}`);
      return words.every((word) => text.includes(word));
    }),
  );

  /** Interleaves the shelves: the first book of each shelf, then the second of each, and so on. */
  function inWindow(lists: readonly (readonly Book[])[]): readonly Book[] {
    const longest = Math.max(0, ...lists.map((list) => list.length));
    return Array.from({ length: longest }, (_, i) => lists.flatMap((list) => list[i] ?? [])).flat();
  }

  /** Ignores case and accents, so that "bronte" finds Brontë. */
  function fold(text: string): string {
    return text
      .normalize("NFD")
      .replace(/[\u0300-\u036f]/g, "")
      .toLowerCase();
  }
</script>

<section
  class="stack"
  id="books"
  tabindex="-1"
  aria-labelledby="catalogue-title"
  data-testid="catalogue"
  data-phase={catalogue?.phase ?? "closed"}
>
  <h2 id="catalogue-title" class="unseen">Books</h2>

  {#if catalogue === undefined || catalogue.phase === "looking"}
    {#if catalogue?.fault !== undefined}
      <p class="card heed small" role="status" data-testid="catalogue-unread">
        The shelves cannot be read right now: {unreadWords(catalogue.fault)}.
        {hasBooks ? "These are the books as this device last saw them." : "The books appear when they can be read."}
      </p>
    {:else if !hasBooks}<p class="card soft" role="status">Looking through the shelves…</p>{/if}
  {:else if catalogue.phase === "loading"}
    <div class="card stack" role="status">
      <p>Putting the books on the shelves: {catalogue.written} of {catalogue.total}.</p>
      <progress
        max={catalogue.total}
        value={catalogue.written}
        aria-label="Books on the shelves"
        data-testid="catalogue-progress"
      ></progress>
      {#if catalogue.fault !== undefined}
        <p class="small" data-testid="catalogue-halts">
          Paused; it continues by itself. {errorWords(catalogue.fault)}
        </p>
      {/if}
    </div>
  {:else if catalogue.phase === "waiting" && !hasBooks}
    <p class="card soft" role="status">
      Another tab is putting the books on the shelves. They appear here when it is done.
    </p>
  {/if}
  {#if catalogue !== undefined && hasBooks}
    <div class="filters">
      <input
        type="search"
        aria-label="Search by title, author or year"
        placeholder="Search"
        data-testid="search"
        bind:value={search}
        oninput={() => (shown = PAGE)}
      />
      <select aria-label="Shelf" bind:value={shelf} onchange={() => (shown = PAGE)}>
        <option value="all">All shelves</option>
        {#each catalogue.shelves as one (one.id)}<option value={one.id}>{one.name}</option>{/each}
      </select>
    </div>
    <p
      class="small soft"
      class:unseen={found.length > 0}
      role="status"
      data-testid="catalogue-count"
      data-count={found.length}
    >
      {found.length === 0 ? "Nothing on the shelves matches that." : count(found.length, "book")}
    </p>
    <ul class="books">
      {#each found.slice(0, shown) as book, i (book.id)}
        <li data-testid="book" data-book={book.id}>
          <button class="look" onclick={() => look(book.id)} aria-label="Look at {book.title}">
            <Cover title={book.title} author={book.author} cloth={catalogue.shelfOf(book.id)} />
          </button>
          <div class="about">
            <h3>{book.title}</h3>
            <p class="small soft">{book.author}, {yearText(book.year)}</p>
            {#if (sold.get(book.id) ?? 0) > 0}
              <p class="small soft" data-testid="sold" data-count={sold.get(book.id)}>{sold.get(book.id)} sold</p>
            {/if}
          </div>
          <div class="buy spread">
            <span class="numbers">{price(book.cents)}</span>
            <button
              class="add"
              class:primary={suggestsAdd && i === 0}
              data-testid="add-to-cart"
              disabled={!canAdd}
              onclick={() => add(book)}
              aria-label="Add {book.title} to the cart"
            >
              Add
            </button>
          </div>
        </li>
      {/each}
    </ul>
    {#if found.length > shown}
      <button class="more" data-testid="more-books" onclick={() => (shown += PAGE)}>
        Show {Math.min(PAGE, found.length - shown)} more
      </button>
    {/if}
  {/if}
</section>

<style>
  progress {
    width: 100%;
    height: 0.75rem;
    accent-color: var(--act);
  }
  .filters {
    display: grid;
    grid-template-columns: repeat(2, minmax(0, 1fr));
    gap: var(--gap-s);
  }
  .books {
    display: grid;
    grid-template-columns: repeat(auto-fill, minmax(8rem, 1fr));
    gap: 1.5rem var(--gap);
    --cover-text: 0.8125rem;
  }
  .books li {
    display: grid;
    grid-template-rows: auto 1fr auto;
    gap: var(--gap-s);
  }
  .add {
    padding: 0 0.75rem;
  }
  .look {
    display: block;
    padding: 0;
    border: 0;
    background: none;
    text-align: left;
    font-weight: 400;
    border-radius: 4px;
  }
  .about h3 {
    font-size: var(--text);
    overflow-wrap: anywhere;
  }
  .buy {
    align-items: center;
  }
  .more {
    justify-self: center;
  }
  /* On a phone each book is a row, so that several fit below the nodes. */
  @media (max-width: 39.99rem) {
    .books {
      grid-template-columns: minmax(0, 1fr);
      gap: 0.75rem;
      --cover-text: 0.4375rem;
    }
    .books li {
      grid-template: auto / 3.75rem minmax(0, 1fr) auto;
      gap: 0.75rem;
      align-items: center;
    }
    .buy {
      flex-direction: column;
    }
  }
</style>
