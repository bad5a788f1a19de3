<!-- The cart: its books, how safely it is stored, and whose it is. -->
<script lang="ts">
  import { QUANTITY_MAX } from "../../src/reconcile/cart-names.ts";
  import { isCartId } from "../invite.ts";
  import type { CartState } from "../state/cart.svelte.ts";
  import type { CatalogueState } from "../state/catalogue.svelte.ts";
  import { priceOfCart } from "../state/cart-price.ts";
  import { count, errorCode, errorWords, listed, price, unreadWords } from "../words.ts";
  import { goTo } from "./focus.ts";
  import { STRATEGY_NAMES } from "./strategy-words.ts";

  interface Props {
    cart: CartState | undefined;
    catalogue: CatalogueState | undefined;
    checkOut: () => Promise<void>;
    switchTo: (id: string) => void;
  }
  let { cart, catalogue, checkOut, switchTo }: Props = $props();

  let wanted = $state("");
  let refused = $state(false);
  let paying = $state(false);

  const rows = $derived([...(cart?.items ?? [])]);
  const isAtRisk = $derived(cart?.kept === "one" || cart?.kept === "page");
  const unreadable = $derived((cart?.versions.length ?? 0) - (cart?.readable.length ?? 0));
  const priced = $derived(priceOfCart(cart?.items ?? new Map(), (id) => catalogue?.listed(id)));
  /** Why checkout has to wait; empty if it need not. */
  const waitsFor = $derived.by(() => {
    if (cart === undefined) return "";
    if (cart.conflicted) return "Choose a version first, so that it is clear what you buy.";
    if (!cart.known) return "You can check out as soon as the cart can be read.";
    if (priced.cents !== undefined) return "";
    if (catalogue?.phase === "ready") {
      const titles = listed(priced.unpriced.map((id) => catalogue.titleOf(id)));
      return `These books are not sold here: ${titles}. Remove them to check out.`;
    }
    return priced.unpriced.length === 1
      ? "The price has not been read yet. You can check out as soon as it is there."
      : "The prices have not been read yet. You can check out as soon as they are there.";
  });

  const KEPT_WORDS = {
    "nothing-yet": "",
    saving: "Saving…",
    one: "Kept on 1 node. It will be copied when other nodes can store it.",
    page: "Not kept yet: it is only on this page, which tries again by itself. Leave the tab open.",
  };
  function keptWords({ kept, keptOn, hintedFor }: CartState): string {
    if (kept !== "confirmed") return KEPT_WORDS[kept];
    const [was, it, itIs] = hintedFor === 1 ? ["was", "it", "it is"] : ["were", "them", "they are"];
    const hint = `of this cart ${was} away: another node keeps a copy for ${it} (a hint) until ${itIs} back.`;
    return `Kept on ${count(keptOn, "node")}.${hintedFor > 0 ? ` ${count(hintedFor, "owner")} ${hint}` : ""}`;
  }

  function noticeWords(of: CartState): string {
    if (of.notice === undefined) return "";
    if (of.notice.kind === "checked-out") return `Thank you! ${count(of.notice.copies, "book")} bought.`;
    const { strategy, versions, chosen } = of.notice;
    const [what, how] = [`${count(versions, "version")} of this cart`, STRATEGY_NAMES[strategy]];
    if (chosen) return `${what} were merged into one, as you chose: ${how}.`;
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

  /** Moves the focus to the cart, because the focused button disappears with its row. */
  function remove(of: CartState, book: string): void {
    void of.remove(book);
    document.getElementById("cart")?.focus({ preventScroll: true });
  }

  async function pay(): Promise<void> {
    paying = true;
    await checkOut();
    paying = false;
  }
</script>

<section
  class="card stack"
  id="cart"
  tabindex="-1"
  aria-labelledby="cart-title"
  data-testid="cart"
  data-cart={cart?.id}
  data-opened={cart?.opened ?? false}
  data-conflict={cart?.conflicted ?? false}
  data-kept={cart?.kept}
>
  <header>
    <h2 id="cart-title">Cart</h2>
    {#if cart !== undefined}<span class="soft">of <strong data-testid="cart-id">{cart.id}</strong></span>{/if}
  </header>

  {#if cart === undefined || !cart.opened}
    <p class="soft" role="status">Fetching the cart…</p>
  {:else}
    {#if !cart.known}
      <p class="small heed card" role="status" data-testid="cart-unread">
        What is in this cart cannot be read right now: {unreadWords(cart.readFault)}. It is safe, and appears here when
        it can be read. Books that you add meanwhile are kept beside it.
      </p>
    {:else if cart.readFault !== undefined}
      <p class="small soft" role="status" data-testid="cart-stale">
        This is the cart as it was last read: {unreadWords(cart.readFault)} right now.
      </p>
    {/if}
    {#if cart.conflicted}
      <p class="small heed card" data-testid="cart-preview">
        {#if unreadable > 0}
          {count(unreadable, "version")} of this cart cannot be read by this page, and
          {unreadable === 1 ? "is left as it is" : "are left as they are"}. Choose what to keep before you continue.
        {:else}
          This cart has {count(cart.versions.length, "version")}. Below is how the default would merge them. Choose one,
          or just continue.
        {/if}
        <button class="plain" data-testid="see-versions" onclick={() => goTo("siblings")}>See the versions</button>
      </p>
    {/if}
    {#if rows.length === 0}
      {#if cart.known && cart.readable.length === cart.versions.length}
        <p class="soft" data-testid="cart-empty">Nothing in it yet.</p>
      {/if}
    {:else}
      <ul>
        {#each rows as [id, copies] (id)}
          {@const title = catalogue?.titleOf(id) ?? id}
          {@const listing = catalogue?.listed(id)}
          <li class="tight" data-testid="cart-item" data-book={id} data-quantity={copies}>
            <div class="what spread">
              <span class="serif">{title}</span>
              <span class="small soft numbers"
                >{listing === undefined ? "no price yet" : price(listing.cents * copies)}</span
              >
            </div>
            <div class="copies" role="group" aria-label="Copies of {title}">
              <button aria-label="One fewer" data-testid="cart-fewer" onclick={() => cart.step(id, -1)}>−</button>
              <span class="numbers" data-testid="cart-quantity">{copies}</span>
              <button
                aria-label="One more"
                data-testid="cart-more"
                disabled={copies >= QUANTITY_MAX}
                onclick={() => cart.step(id, 1)}>+</button
              >
              <button
                class="plain remove"
                data-testid="cart-remove"
                aria-label="Remove {title}"
                onclick={() => remove(cart, id)}>Remove</button
              >
            </div>
          </li>
        {/each}
      </ul>
      <p class="spread lead">
        <span>Total</span>
        <strong class="numbers" data-testid="cart-total"
          >{priced.cents === undefined || !cart.known ? "not known yet" : price(priced.cents)}</strong
        >
      </p>
      <button
        class="primary"
        data-testid="check-out"
        disabled={paying || waitsFor !== ""}
        aria-describedby={waitsFor === "" ? undefined : "waits-for"}
        onclick={pay}>Check out</button
      >
      {#if waitsFor !== ""}<p id="waits-for" class="small soft" data-testid="check-out-waits">{waitsFor}</p>{/if}
    {/if}

    <div role="status" class="small">
      <p class="optional" class:warn={isAtRisk} data-testid="cart-kept">{keptWords(cart)}</p>
      <p class="optional" data-testid="cart-notice">{noticeWords(cart)}</p>
    </div>
    {#if cart.error !== undefined}
      <p class="card fault small" role="alert" data-testid="cart-error" data-code={errorCode(cart.error)}>
        {errorWords(cart.error)}
      </p>
    {/if}

    <form class="share tight" onsubmit={change}>
      <label for="cart-wanted" class="small soft">Share a cart: open the same name in as many tabs as you like.</label>
      <div class="row">
        <input
          id="cart-wanted"
          type="text"
          data-testid="cart-id-input"
          autocomplete="off"
          autocapitalize="none"
          maxlength="24"
          placeholder={cart.id}
          aria-invalid={refused}
          bind:value={wanted}
        />
        <button data-testid="cart-id-open">Open cart</button>
      </div>
      {#if refused}<p class="small warn" role="alert">
          A cart’s name is 1 to 24 letters a to z, digits or hyphens.
        </p>{/if}
    </form>
  {/if}
</section>

<style>
  header {
    display: flex;
    gap: var(--gap-s);
    align-items: baseline;
  }
  li {
    padding: 0.625rem 0;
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
