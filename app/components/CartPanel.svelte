<!-- The cart: its books, how safely it is stored, and whose it is. -->
<script lang="ts">
  import type { KeptHint } from "../shop/ring/cart-reports.svelte.ts";
  import { QUANTITY_MAX } from "../../src/reconcile/cart-names.ts";
  import { isCartId } from "../shared/invite.ts";
  import type { CartState } from "../state/cart.svelte.ts";
  import type { CatalogueState } from "../state/catalogue.svelte.ts";
  import { priceOfCart } from "../state/cart-price.ts";
  import { count, errorCode, errorWords, listed, price } from "../shared/words.ts";
  import type { ClusterState } from "../state/cluster.svelte.ts";
  import CartCopies from "./CartCopies.svelte";
  import { goTo } from "./focus.ts";
  import Loaded from "./Loaded.svelte";
  import { MERGE_CHOICES } from "./merge-choices.ts";
  import { unreadWords } from "./status-words.ts";

  interface Props {
    cart: CartState | undefined;
    catalogue: CatalogueState;
    cluster: ClusterState;
    /** The id of the shopper's own cart. */
    own: string;
    switchTo: (id: string) => void;
    hints?: readonly KeptHint[];
  }
  let { cart, catalogue, cluster, own, switchTo, hints = [] }: Props = $props();

  const sharing = () => import("./CartSharing.svelte");

  let showsSharing = $state(false);
  let wanted = $state("");
  let refused = $state(false);
  let clicked: string | undefined;

  const rows = $derived([...(cart?.items ?? [])]);
  const error = $derived(cart?.refusal ?? cart?.progress?.error);
  const whyUnread = $derived(
    (cart?.quorums.r ?? 1) > 1 && errorCode(cart!.readFault) === "quorum"
      ? "fewer than R nodes answer"
      : unreadWords(cart?.readFault),
  );
  const cameBack = $derived(cart?.notice?.kind === "reconciled" ? cart.notice.broughtBack : []);
  const isOwn = $derived(cart === undefined || cart.id === own);
  const unreadable = $derived((cart?.versions.length ?? 0) - (cart?.readable.length ?? 0));
  const priced = $derived(priceOfCart(cart?.items ?? new Map(), (id) => catalogue.listed(id)));
  /** Why checkout is currently unavailable; empty if it is available. */
  const waitsFor = $derived.by(() => {
    if (cart === undefined) return "";
    if (cart.conflicted) return "Choose a version first, so that it is clear what you buy.";
    if (!cart.known) return "You can check out as soon as the cart can be read.";
    if (priced.cents !== undefined) return "";
    if (catalogue.phase === "ready") {
      const titles = listed(priced.unpriced.map((id) => catalogue.titleOf(id)));
      return `These books are not sold here: ${titles}. Remove them to check out.`;
    }
    return priced.unpriced.length === 1
      ? "The price has not been read yet. You can check out as soon as it is there."
      : "The prices have not been read yet. You can check out as soon as they are there.";
  });

  function noticeWords(of: CartState): string {
    if (of.notice === undefined) return "";
    if (of.notice.kind === "checked-out") return `Thank you! ${count(of.notice.copies, "book")} bought.`;
    const { strategy, versions, chosen } = of.notice;
    const [what, how] = [`${count(versions, "version")} of this cart`, `“${MERGE_CHOICES[strategy]}”`];
    if (chosen) return versions === 1 ? "The cart was replaced." : `${what} were merged, as you chose: ${how}.`;
    return `There ${versions === 1 ? "was" : "were"} ${what}. Your change merged them in the default way: ${how}.`;
  }

  function change(event: SubmitEvent): void {
    event.preventDefault();
    const id = wanted.trim().toLowerCase();
    refused = !isCartId(id);
    if (refused) return;
    switchTo(id);
    wanted = "";
  }

  /** After a row has gone, the next one is under the pointer. The rest of a double click must not change that book. */
  function ifSameBook({ detail }: MouseEvent, book: string, change: () => unknown): void {
    if (detail <= 1) clicked = book;
    if (book === clicked) change();
  }

  /** Moves the focus to the cart, because the focused button disappears with its row. */
  function remove(of: CartState, book: string): void {
    void of.remove(book);
    document.getElementById("cart")?.focus({ preventScroll: true });
  }
</script>

<section
  class="card snug"
  id="cart"
  inert={cluster.stopped}
  tabindex="-1"
  aria-labelledby="cart-title"
  data-testid="cart"
  data-cart={cart?.id}
  data-opened={cart?.opened ?? false}
  data-conflict={cart?.conflicted ?? false}
  data-kept={cart?.progress?.kept ?? "nothing-yet"}
>
  <header>
    <h2 id="cart-title" class="minor">{isOwn ? "Your cart" : "Shared cart"}</h2>
    {#if cart !== undefined}<code class="soft small breaks" data-testid="cart-id">{cart.id}</code>{/if}
  </header>

  {#if cart === undefined || !cart.opened}
    <p class="soft" role="status">Fetching the cart…</p>
  {:else}
    {#if error !== undefined}
      <p class="card fault small" role="alert" data-testid="cart-error" data-code={errorCode(error)}>
        {errorWords(error)}
      </p>
    {/if}
    {#if !cart.known}
      <p class="small heed card" role="status" data-testid="cart-unread">
        What is in this cart cannot be read right now: {whyUnread}.
        {rows.length > 0 ? "This is what this device knows of it." : "It may well have books."} You can still change it.
      </p>
    {:else if cart.readFault !== undefined}
      <p class="small soft" role="status" data-testid="cart-stale">
        This is the cart as it was last read: {whyUnread} right now.
      </p>
    {/if}
    {#if cart.conflicted}
      <p class="small heed card" data-testid="cart-preview">
        {#if unreadable > 0}
          {count(unreadable, "version")} of this cart cannot be read by this page, and
          {unreadable === 1 ? "is left as it is" : "are left as they are"}. Choose what to keep before you continue.
        {:else}
          This cart has {count(cart.versions.length, "version")}. Until you choose how to merge them, removed books are
          left out.
        {/if}
        <button class="see" data-testid="see-versions" onclick={() => goTo("siblings")}>See the versions</button>
      </p>
    {/if}
    {#if rows.length === 0}
      {#if cart.known && cart.readable.length === cart.versions.length}
        <p class="soft" data-testid="cart-empty">
          {cluster.status?.awaited === undefined ? "Nothing in it yet." : "Nothing in it on the devices that are open."}
        </p>
      {/if}
    {:else}
      <ul>
        {#each rows as [id, copies] (id)}
          {const title = $derived(catalogue.titleOf(id))}
          {const listing = $derived(catalogue.listed(id))}
          <li class="tight" data-testid="cart-item" data-book={id} data-quantity={copies}>
            <div class="what spread">
              <span class="serif">{title}</span>
              <span class="small soft numbers">
                {listing === undefined ? "no price yet" : price(listing.cents * copies)}
              </span>
            </div>
            {#if cameBack.includes(id)}
              <p class="small heed card" data-testid="came-back">
                <strong>Removed, and back again.</strong> Keeping every book never loses an “Add”, but it can undo a
                “Remove”. Amazon accepted that for its carts (Dynamo paper, section 4.4).
              </p>
            {/if}
            <div class="copies" role="group" aria-label="Copies of {title}">
              <button
                aria-label="One fewer"
                data-testid="cart-fewer"
                onclick={(event) => ifSameBook(event, id, () => cart.step(id, -1))}
              >
                −
              </button>
              <span class="numbers" data-testid="cart-quantity">{copies}</span>
              <button
                aria-label="One more"
                data-testid="cart-more"
                disabled={copies >= QUANTITY_MAX}
                onclick={() => cart.step(id, 1)}
              >
                +
              </button>
              <button
                class="plain remove"
                data-testid="cart-remove"
                aria-label="Remove {title}"
                onclick={(event) => ifSameBook(event, id, () => remove(cart, id))}
              >
                Remove
              </button>
            </div>
          </li>
        {/each}
      </ul>
      <p class="spread lead">
        <span>Total</span>
        <strong class="numbers" data-testid="cart-total">
          {priced.cents === undefined || !cart.known ? "not known yet" : price(priced.cents)}
        </strong>
      </p>
      <button
        data-testid="check-out"
        disabled={waitsFor !== ""}
        aria-describedby={waitsFor === "" ? undefined : "waits-for"}
        onclick={() => cart.checkOut()}
      >
        Check out
      </button>
      {#if waitsFor !== ""}<p id="waits-for" class="small soft" data-testid="check-out-waits">{waitsFor}</p>{/if}
    {/if}

    <p class="small optional" role="status" data-testid="cart-notice">{noticeWords(cart)}</p>
    <CartCopies {cluster} {cart} {hints} />

    {#if !isOwn}<button data-testid="cart-own" onclick={() => switchTo(own)}>Back to your own cart</button>{/if}
    <form class="share tight" onsubmit={change}>
      <label for="cart-wanted" class="small soft">
        {cluster.invite.grant === undefined
          ? "To share a cart, open its name on another device."
          : "To shop with a classmate, agree on a cart name and both open it."}
      </label>
      <div class="row">
        <input
          id="cart-wanted"
          type="text"
          data-testid="cart-id-input"
          autocomplete="off"
          autocapitalize="none"
          maxlength="24"
          placeholder="Name"
          oninput={() => (refused = false)}
          aria-invalid={refused}
          bind:value={wanted}
        />
        <button data-testid="cart-id-open">Open cart</button>
      </div>
      {#if refused}
        <p class="small warn" role="alert">A cart’s name is 1 to 24 letters a to z, digits or hyphens.</p>
      {/if}
    </form>
    {#if cluster.invite.grant === undefined && cluster.ready && !cluster.stopped}
      <details bind:open={showsSharing}>
        <summary data-testid="cart-share">Share this cart read-only</summary>
        {#if showsSharing && cluster.store !== undefined}
          {#key cart.id}
            <Loaded
              code={sharing()}
              props={{ store: cluster.store, invite: cluster.invite, cartId: cart.id }}
              failed="Sharing could not be loaded."
            />
          {/key}
        {/if}
      </details>
    {/if}
  {/if}
</section>

<style>
  header {
    display: flex;
    flex-wrap: wrap;
    gap: 0 var(--gap-s);
    align-items: baseline;
  }
  li {
    padding: 0.25rem 0 var(--gap-s);
    border-bottom: 1px solid var(--line);
  }
  .what {
    gap: var(--gap);
  }
  .copies {
    display: flex;
    align-items: center;
    gap: 0.25rem;
  }
  .copies button {
    width: var(--touch);
    padding: 0;
    font-size: var(--lead);
  }
  .copies span {
    min-width: 2rem;
    text-align: center;
  }
  .copies .remove {
    width: auto;
    margin-left: auto;
    padding: 0 0.25rem;
    font-size: var(--small);
    font-weight: 400;
  }
  .see {
    display: block;
    margin-top: var(--gap-s);
  }
  .warn {
    color: var(--heed);
    font-weight: 600;
  }
  .small.card {
    padding: 0.625rem 0.75rem;
  }
  .share {
    padding-top: 0.75rem;
    border-top: 1px solid var(--line);
  }
  .share .row {
    flex-wrap: nowrap;
  }
  .share button {
    flex: none;
  }
</style>
