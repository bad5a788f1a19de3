<!--
  The shop of one cluster. Opens this tab's node, then the catalogue, the shopper's session, the cart and the
  bestsellers.
-->
<script lang="ts">
  import { onDestroy, untrack } from "svelte";
  import type { Book } from "./books.ts";
  import Bestsellers from "./components/Bestsellers.svelte";
  import BookDetail from "./components/BookDetail.svelte";
  import CartPanel from "./components/CartPanel.svelte";
  import Catalogue from "./components/Catalogue.svelte";
  import FaultControls from "./components/FaultControls.svelte";
  import InviteBox from "./components/InviteBox.svelte";
  import ShopperBox from "./components/ShopperBox.svelte";
  import SiblingsPanel from "./components/SiblingsPanel.svelte";
  import StatusDetails from "./components/StatusDetails.svelte";
  import StatusStrip from "./components/StatusStrip.svelte";
  import { goTo } from "./components/focus.ts";
  import { isCartId, type Invite } from "./invite.ts";
  import { fragmentOfPlace } from "./lab/place.ts";
  import { rememberTabFact, tabFact } from "./remembered.ts";
  import type { CartState } from "./state/cart.svelte.ts";
  import { CatalogueState } from "./state/catalogue.svelte.ts";
  import { ClusterState, type OpenStore } from "./state/cluster.svelte.ts";
  import { NOTHING_SOLD } from "./state/sales-records.ts";
  import { SalesState } from "./state/sales.svelte.ts";
  import { SessionState, shopperOf } from "./state/session.svelte.ts";
  import { count, errorCode, openingWords, refusalWords, shortNode } from "./words.ts";

  let { openStore, invite }: { openStore: OpenStore; invite: Invite } = $props();

  const teachPanel = () => import("./class/TeachPanel.svelte");
  const pupilNotice = () => import("./class/PupilNotice.svelte");

  // Another cluster gets a new Shop component, so the first invite is the only one.
  const cluster = untrack(() => new ClusterState(openStore, invite));
  const name = cluster.invite.cluster;

  let catalogue = $state.raw<CatalogueState>();
  let session = $state.raw<SessionState>();
  let sales = $state.raw<SalesState>();
  let cart = $state.raw<CartState>();
  let looking = $state<string>();
  let loadError = $state.raw<unknown>();

  const cartKey = $derived(`carts/${cart?.id ?? startCart()}`);
  const owners = $derived(cluster.preferenceList(cartKey));
  /** The store, in a tab that was opened by the link of a class. Its panels are loaded only then. */
  const inClass = $derived(cluster.ready && invite.class !== undefined ? cluster.store : undefined);
  /**
   * The user stopped the node, or it left, was removed, had its data deleted, or lost its database to a newer page.
   */
  const stopped = $derived(
    cluster.phase === "closed" || (cluster.phase === "open" && cluster.status?.state === "closed"),
  );
  const canAdd = $derived(cart !== undefined && cluster.phase === "open" && !stopped);
  const waitsLong = $derived(cluster.status?.state === "waiting");

  void cluster.open();
  onDestroy(() => cluster.dispose());

  $effect(() => {
    const store = cluster.ready ? cluster.store : undefined;
    if (store === undefined) return;
    const stop = new AbortController();
    untrack(() => {
      catalogue = new CatalogueState(store, name, stop.signal);
      session = new SessionState(store, name, stop.signal);
      sales = new SalesState(store, stop.signal);
      void catalogue.open();
      void session.open();
      void sales.follow();
      void openCart(store, stop.signal);
    });
    return () => stop.abort();
  });

  /** The cart that this tab had, else the one in the link, else one named after the shopper. */
  function startCart(): string {
    const known = tabFact(name, "cart") ?? cluster.invite.cart;
    if (known !== undefined && isCartId(known)) return known;
    const own = shopperOf(name)
      .normalize("NFD")
      .toLowerCase()
      .replace(/[^a-z0-9-]/g, "");
    return isCartId(own) ? own : "cart";
  }

  /** Loads the cart separately, because it needs Yjs and would delay the first view of the shop. */
  async function openCart(store: NonNullable<typeof cluster.store>, signal: AbortSignal): Promise<void> {
    try {
      const { CartState } = await import("./state/cart.svelte.ts");
      if (signal.aborted) return;
      const id = cart?.id ?? startCart();
      rememberTabFact(name, "cart", id);
      cart = new CartState(store, id, () => session?.name ?? shopperOf(name), signal);
      void cart.follow();
    } catch (error) {
      if (!signal.aborted) loadError = error;
    }
  }

  function switchTo(id: string): void {
    rememberTabFact(name, "cart", id);
    void cart?.switchTo(id);
  }

  function titleOf(id: string): string {
    return catalogue?.titleOf(id) ?? id.replaceAll("-", " ");
  }

  function add(book: Book): void {
    void cart?.add(book.id);
  }

  function look(id: string): void {
    looking = id;
    void session?.looked(id);
  }

  async function checkOut(): Promise<void> {
    const bought = await cart?.checkOut();
    if (bought !== undefined) await sales?.add(bought);
  }
</script>

<svelte:head>
  <title>{session?.name ?? "Opening"} · {shortNode(cluster.status?.node ?? "")} · Tabring Books</title>
</svelte:head>

<header class="top">
  <div class="inner row">
    <a class="brand alone" href="#/" data-testid="home">Tabring Books</a>
    <span class="small soft grow breaks" data-testid="cluster-id">{name}</span>
    <a
      class="alone small"
      href={fragmentOfPlace({ page: "tabs", cluster: name })}
      target="_blank"
      rel="noopener"
      data-testid="to-tabs-lab">See this cluster in the lab<span class="unseen"> (a new tab)</span></a
    >
    {#if session !== undefined}<ShopperBox {session} {titleOf} {look} />{/if}
  </div>
</header>

<main>
  <h1 class="unseen">The bookshop of {name}</h1>
  <StatusStrip {cluster} {owners} />

  {#if stopped}
    <section class="card fault stack" data-testid="node-closed">
      <h2>Stopped</h2>
      <p data-testid="node-closed-why">
        {#if cluster.phase === "closed"}
          This tab’s node, its part of the cluster, is stopped. It is still a member: this browser keeps its data and
          its id. The other tabs continue without it and keep the writes that it misses.
        {:else}{cluster.status?.reason}{/if}
      </p>
      <div><button class="primary" data-testid="node-reopen" onclick={() => cluster.open()}>Open it again</button></div>
    </section>
  {:else if cluster.phase === "failed"}
    <section class="card fault stack" role="alert" data-testid="cluster-error" data-code={errorCode(cluster.error)}>
      <h2>This cluster could not be opened</h2>
      <p>{openingWords(cluster.error)}</p>
      <div class="row">
        <button class="primary" data-testid="cluster-retry" onclick={() => cluster.open()}>Try again</button>
        <a href="#/">Back to the start</a>
      </div>
    </section>
  {:else if waitsLong}
    <section class="card heed stack" data-testid="cluster-waiting">
      <h2>Waiting for the other tabs</h2>
      <p>
        No member of this cluster, the group of tabs that share the data, answers yet. This tab alone must not act as
        the whole cluster. Open another of its tabs, or check that the link is right. This page continues by itself.
        {#if invite.sameBrowser}
          This cluster has no server. It can be joined only in the one browser where it was started.
        {/if}
      </p>
    </section>
  {/if}
  {#if cluster.refusal !== undefined}
    <div class="card heed row" role="alert" data-testid="refused" data-code={errorCode(cluster.refusal.error)}>
      <p class="small grow">{refusalWords(cluster.refusal.error)}</p>
      <button onclick={() => (cluster.refusal = undefined)}>OK</button>
    </div>
  {/if}
  {#if loadError !== undefined}
    <p class="card fault" role="alert">
      The part of this page that handles carts could not be loaded. Reload the page when the server is back; nothing is
      lost.
    </p>
  {/if}

  {#if inClass !== undefined}
    {#if invite.class === "teacher"}
      {#await teachPanel() then { default: TeachPanel }}<TeachPanel store={inClass} {invite} />{/await}
    {:else}
      {#await pupilNotice() then { default: PupilNotice }}
        <PupilNotice store={inClass} pupil={session?.name ?? ""} />
      {/await}
    {/if}
  {/if}

  {#if cart !== undefined && cart.opened && cart.conflicted}
    <SiblingsPanel {cart} self={cluster.status?.node} {titleOf} />
  {/if}

  <div class="columns" hidden={cluster.phase === "failed"}>
    <div>
      <Catalogue {catalogue} sold={sales?.sold ?? NOTHING_SOLD} {canAdd} {add} {look} />
    </div>
    <aside class="stack side" aria-label="Cart and cluster">
      <CartPanel {cart} {catalogue} {checkOut} {switchTo} />
      <FaultControls {cluster} />
      <InviteBox {invite} cartId={cart?.id} />
      <Bestsellers {sales} {titleOf} {look} />
    </aside>
  </div>

  <StatusDetails {cluster} {cartKey} />
</main>

{#if cart !== undefined && cart.opened}
  <button class="to-cart primary" onclick={() => goTo("cart")}
    >Cart{cart.known ? ` · ${count(cart.copies, "book")}` : ""}</button
  >
{/if}

{#if looking !== undefined && catalogue !== undefined}
  {#key looking}
    <BookDetail
      {catalogue}
      id={looking}
      sold={sales?.sold.get(looking) ?? 0}
      {canAdd}
      {add}
      close={() => (looking = undefined)}
    />
  {/key}
{/if}

<style>
  .top {
    border-bottom: 1px solid var(--line);
    background: var(--card);
  }
  .inner,
  main {
    max-width: 80rem;
    margin: 0 auto;
    padding: 0 var(--gap);
  }
  .inner {
    gap: 0 var(--gap);
    min-height: 4rem;
  }
  .brand {
    font-size: var(--title);
    color: var(--act);
    text-decoration: none;
  }
  main {
    display: grid;
    gap: 1.5rem;
    padding-top: var(--gap);
    padding-bottom: 5rem;
  }
  .columns {
    display: grid;
    grid-template-columns: minmax(0, 1fr) 22rem;
    gap: var(--gap-l);
    align-items: start;
  }
  .columns[hidden] {
    display: none;
  }
  .grow {
    flex: 1;
  }
  .to-cart {
    display: none;
  }
  @media (max-width: 56rem) {
    .columns {
      grid-template-columns: minmax(0, 1fr);
    }
    .to-cart {
      display: block;
      position: fixed;
      right: var(--gap);
      bottom: var(--gap);
      border-radius: var(--touch);
      box-shadow: 0 3px 12px rgb(0 0 0 / 30%);
    }
  }
</style>
