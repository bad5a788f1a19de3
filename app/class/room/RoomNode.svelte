<!-- A student's controls for one node of the room: the side of the room, the cart and its siblings. -->
<script lang="ts">
  import { onDestroy, untrack } from "svelte";
  import type { Store } from "../../../src/client/api.ts";
  import CartVersions from "./CartVersions.svelte";
  import { BOOKS, type Book, NODES_MAX, POLL_MS, SIDES, booksIn } from "./room-messages.ts";
  import { RoomRemote } from "./room-remote.svelte.ts";
  import "./room.css";

  let { store, id }: { store: Store; id: string } = $props();

  const stop = new AbortController();
  const remote = untrack(() => new RoomRemote(store, id, stop.signal));
  const timer = setInterval(() => remote.poll(), POLL_MS);
  onDestroy(() => {
    clearInterval(timer);
    stop.abort();
  });

  const node = $derived(remote.isTeacherAway ? undefined : remote.node);
  const cart = $derived(node?.cart ?? []);
  const books = $derived(booksIn(cart));
  const versions = $derived(cart.map(({ number }) => number));
  /** The books that the student leaves out of the merge of these siblings. */
  let dropped = $state.raw<{ of: string; books: readonly Book[] }>({ of: "", books: [] });
  const kept = $derived(books.filter((book) => dropped.of !== versions.join() || !dropped.books.includes(book)));

  function toggle(book: Book): void {
    dropped = { of: versions.join(), books: books.filter((each) => kept.includes(each) === (each === book)) };
  }
</script>

{#if node === undefined}
  <p class="card" role="status" data-testid="room-waiting">
    {#if remote.isTeacherAway && remote.node !== undefined}
      The cluster does not answer. Your teacher’s page was closed or reloaded, or this device is offline. Still trying…
    {:else if remote.whyNoNode === "full"}
      The cluster is full with {NODES_MAX} nodes. Work with a neighbour who has one.
    {:else if remote.whyNoNode === "unlisted"}
      You get a node as soon as your name is in your teacher’s list.
    {:else}
      This device will control one node of the cluster. Waiting for your teacher to start it…
    {/if}
  </p>
{:else}
  {const isCut = $derived(node.phase === "cut")}
  <section class={["side snug", { isCut }]} data-side={node.side} data-testid="room-side" aria-label="Your side">
    <div role="status">
      <h2>{node.side === "left" ? "● Left side" : "■ Right side"}</h2>
      {#if isCut}
        <p>
          <strong>Cut off from the {node.side === "left" ? "right" : "left"} side.</strong>
          Your side has {node.sideSize === 1 ? "only your node" : `${node.sideSize} nodes`}.
        </p>
      {:else if node.phase === "healed"}
        <p>The network has healed. Read the cart: is there a conflict?</p>
      {:else if node.phase === "found"}
        <p>The conflict has been found. Read the cart and merge it.</p>
      {:else if node.phase === "merged"}
        <p>The siblings are merged. Read the cart to see the result.</p>
      {:else}
        <p>As you face the projector, where do you sit?</p>
      {/if}
    </div>
    {#if !isCut}
      <div class="pair">
        {#each SIDES as side (side)}
          <button aria-pressed={node.side === side} onclick={() => remote.ask({ do: "sit", side })}>
            I sit {side}
          </button>
        {/each}
      </div>
    {/if}
  </section>

  <p
    class={["card result", { fault: !remote.isBusy && node.result?.isFailure }]}
    role="status"
    data-testid="room-result"
  >
    {#if remote.isBusy}
      Waiting for your node…
    {:else if remote.hasRestarted}
      Your teacher has restarted the cluster with an empty cart.
    {:else}
      {node.result?.words ?? "Tap a book to add it to the class’s cart, or to remove it."}
    {/if}
  </p>

  <section class="snug" aria-labelledby="room-cart" aria-busy={remote.isBusy}>
    <div class="spread">
      <h2 id="room-cart" class="minor">{cart.length > 1 ? "You found siblings" : "The cart"}</h2>
      <button class={{ primary: cart.length < 2 }} data-testid="room-read" onclick={() => remote.ask({ do: "read" })}>
        Read the cart
      </button>
    </div>
    {#if cart.length > 1}
      <CartVersions versions={cart} />
      <p class="small soft">Tap a book to leave it out of the merged cart.</p>
      <div class="books">
        {#each books as book (book)}
          <button aria-pressed={kept.includes(book)} onclick={() => toggle(book)}>{book}</button>
        {/each}
      </div>
      <button
        class="primary"
        data-testid="room-merge"
        onclick={() => remote.ask({ do: "merge", books: kept, versions })}
      >
        {kept.length === books.length
          ? "Merge and keep every book"
          : `Merge and keep ${kept.length} of ${books.length}`}
      </button>
    {:else}
      <p class="small soft breaks">
        {#if cart[0] !== undefined}
          As you last saw it: V{cart[0].number} by <bdi>{cart[0].by}</bdi>.
        {:else if node.cart === undefined}
          You have not read it yet.
        {:else}
          It was empty when you last read it.
        {/if}
      </p>
      <div class="books">
        {#each BOOKS as book (book)}
          {const isIn = $derived(books.includes(book))}
          <button aria-pressed={isIn} onclick={() => remote.ask({ do: isIn ? "remove" : "add", book })}>{book}</button>
        {/each}
      </div>
    {/if}
  </section>

  <p class="small soft breaks" data-testid="room-holds">
    Your node is {node.isOwner ? "an" : "not an"} owner of the cart. It stores
    {node.holds.map((number) => `V${number}`).join(" and ") || "no copy"}{#if node.hintsFor.length > 0}
      , with a hint for <bdi>{node.hintsFor.join(", ")}</bdi>
    {/if}. Reads and writes wait for {node.quorum} {node.quorum === 1 ? "node" : "nodes"}.
  </p>
{/if}

<style>
  .side {
    padding: 0.75rem var(--gap);
    border-radius: var(--round);
    background: var(--side);
    color: var(--paper);
    line-height: 1.3;
  }
  .side h2 {
    font: 700 var(--display) / 1.2 var(--sans);
  }
  /* The frame shows the side from across the room, however far the page is scrolled. */
  .isCut::after {
    content: "";
    position: fixed;
    inset: 0;
    border: 0.5rem dashed var(--side);
    pointer-events: none;
  }
  .pair,
  .books {
    display: grid;
    grid-template-columns: 1fr 1fr;
    gap: var(--gap-s);
  }
  .pair button {
    border-color: var(--paper);
    outline-color: var(--paper);
    background: none;
  }
  .pair [aria-pressed="true"] {
    background: var(--paper);
    color: var(--side);
  }
  /* Tall enough for most results, so that the books do not move under a finger. */
  .result {
    display: grid;
    align-items: center;
    min-height: 5rem;
    padding-block: var(--gap-s);
    line-height: 1.3;
  }
  .spread {
    align-items: center;
  }
  .books {
    grid-template-columns: repeat(3, minmax(0, 1fr));
  }
  .books button {
    padding: 0;
    font-weight: 400;
  }
  .books [aria-pressed="true"] {
    border-color: var(--act);
    background: var(--act);
    color: var(--on-act);
    font-weight: 600;
  }
  .books [aria-pressed="true"]::before {
    content: "✓ " / "";
  }
  [aria-busy="true"] button {
    cursor: progress;
  }
</style>
