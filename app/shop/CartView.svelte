<!-- The page of a read-only cart link. Titles and prices come from this build, as the link covers only the cart. -->
<script lang="ts">
  import { onMount } from "svelte";
  import Bookshelf from "../components/Bookshelf.svelte";
  import NoAccess from "../components/NoAccess.svelte";
  import { accessNotice } from "../shared/access-words.ts";
  import type { Invite } from "../shared/invite.ts";
  import { CART_VIEWER } from "../shared/roles.ts";
  import { storeOptionsOf } from "../shared/server.ts";
  import { openingWords, price } from "../shared/words.ts";
  import { priceOfCart } from "../state/cart-price.ts";
  import type { OpenStore } from "../state/cluster.svelte.ts";
  import { ViewedCart } from "../state/viewed-cart.svelte.ts";
  import { books } from "./books.ts";

  let { openStore, invite }: { openStore: OpenStore; invite: Invite } = $props();

  let cart = $state.raw<ViewedCart>();
  let error = $state.raw<unknown>();

  const notice = $derived(accessNotice(cart?.guest, CART_VIEWER));
  const bookOf = (id: string) => books.find((book) => book.id === id);

  onMount(() => {
    const stop = new AbortController();
    openStore({ ...storeOptionsOf(invite), cache: false, signal: stop.signal }).then(
      (store) => {
        if (stop.signal.aborted) return void store.close();
        stop.signal.addEventListener("abort", () => void store.close());
        window.tabring = { store };
        cart = new ViewedCart(store);
      },
      (failure: unknown) => (error = failure),
    );
    return () => {
      stop.abort();
      window.tabring = undefined;
    };
  });
</script>

<svelte:head>
  <title>A shared cart · Tabring Books</title>
</svelte:head>

<main class="stack article" data-testid="cart-view" data-state={cart?.state}>
  <header class="snug">
    <Bookshelf />
    <p class="brand"><a href="#/">Tabring Books</a></p>
    <h1>A cart shared with you</h1>
  </header>
  {#if notice !== undefined}
    <NoAccess {notice} />
  {:else if error !== undefined}
    <p class="card fault" role="alert">{openingWords(error)}</p>
  {:else if cart?.items === undefined}
    <p class="card" role="status">Looking for the cart… It appears when a tab or server that has it is online.</p>
  {:else}
    {const { cents } = $derived(priceOfCart(cart.items, bookOf))}
    <section class="card stack" aria-label="The cart">
      <ul class="snug">
        {#each cart.items as [id, copies] (id)}
          {const book = $derived(bookOf(id))}
          <li class="spread" data-testid="cart-item" data-book={id} data-quantity={copies}>
            <span class="breaks">{copies} × <span class="serif">{book?.title ?? id}</span></span>
            <span class="soft numbers">{book === undefined ? "no price" : price(book.cents * copies)}</span>
          </li>
        {:else}
          <li class="soft">Nothing in it yet.</li>
        {/each}
      </ul>
      <p class="spread lead">
        <span>Total</span>
        <strong class="numbers" data-testid="cart-total">{cents === undefined ? "not known" : price(cents)}</strong>
      </p>
      {#if cart.hasUnreadableVersion}
        <p class="card heed small">This page cannot read one version of the cart, so books may be missing.</p>
      {/if}
      <p class="small soft" role="status">
        Read-only.
        {cart.state === "live"
          ? "Changes appear here as they are made."
          : "Part of the shop is offline, so the cart may have changed."}
      </p>
    </section>
  {/if}
</main>

<style>
  main {
    max-width: 36rem;
  }
  li {
    gap: var(--gap);
    padding-bottom: var(--gap-s);
    border-bottom: 1px solid var(--line);
  }
</style>
