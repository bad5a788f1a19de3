<!--
  The shop of one cluster. Opens this tab's node, then the catalogue, the shopper's session, the cart, the
  bestsellers and the rare book.
-->
<script lang="ts">
  import { onDestroy, untrack } from "svelte";
  import type { Book } from "./books.ts";
  import { cartAtCut } from "./cart-at-cut.ts";
  import { STEP_COUNT, nextStep } from "./guide.ts";
  import { CartWatch } from "./ring/cart-watch.svelte.ts";
  import RingPanel from "./ring/RingPanel.svelte";
  import { desk } from "../class/desk.svelte.ts";
  import AnotherTab from "../components/AnotherTab.svelte";
  import Bestsellers from "../components/Bestsellers.svelte";
  import BookDetail from "../components/BookDetail.svelte";
  import CartPanel from "../components/CartPanel.svelte";
  import Catalogue from "../components/Catalogue.svelte";
  import FaultControls from "../components/FaultControls.svelte";
  import InviteBox from "../components/InviteBox.svelte";
  import MissingTabs from "../components/MissingTabs.svelte";
  import NewerVersion from "../components/NewerVersion.svelte";
  import NoAccess from "../components/NoAccess.svelte";
  import SkipLink from "../components/SkipLink.svelte";
  import RareBook from "../components/RareBook.svelte";
  import ShopperBox from "../components/ShopperBox.svelte";
  import SiblingsPanel from "../components/SiblingsPanel.svelte";
  import StatusDetails from "../components/StatusDetails.svelte";
  import StatusStrip from "../components/StatusStrip.svelte";
  import { goTo } from "../components/focus.ts";
  import { keptWord, refusalWords } from "../components/status-words.ts";
  import { followTabMarks, markTabsOf, tabName } from "../components/tab-marks.ts";
  import { accessNotice } from "../shared/access-words.ts";
  import { CLASS_CARTS, PUPIL } from "../shared/roles.ts";
  import type { Invite } from "../shared/invite.ts";
  import { nodeLabel } from "../lab/node-label.ts";
  import { fragmentOfPlace } from "../lab/place.ts";
  import { recallCart, recallShopper, rememberCart, rememberShopper } from "../state/cart-choice.ts";
  import { DeviceDisk } from "../state/device-disk.ts";
  import type { CartState } from "../state/cart.svelte.ts";
  import { CatalogueState } from "../state/catalogue.svelte.ts";
  import { ClusterState, type OpenStore } from "../state/cluster.svelte.ts";
  import { RareBookState } from "../state/rare-book.svelte.ts";
  import { NOTHING_SOLD } from "../state/sales-records.ts";
  import { SalesState } from "../state/sales.svelte.ts";
  import { SessionState } from "../state/session.svelte.ts";
  import { count, errorCode, isServer, openingWords } from "../shared/words.ts";

  let { openStore, invite }: { openStore: OpenStore; invite: Invite } = $props();

  // A different cluster gets a new Shop component, so the invite never changes.
  const cluster = untrack(() => new ClusterState(openStore, invite));
  const name = cluster.invite.cluster;
  const disk = new DeviceDisk(name);
  const watch = new CartWatch(cluster);
  const catalogue = new CatalogueState();
  markTabsOf(name);

  let session = $state.raw<SessionState>();
  let sales = $state.raw<SalesState>();
  let rare = $state.raw<RareBookState>();
  let cart = $state.raw<CartState>();
  let own = $state("");
  let looking = $state<string>();
  let isConflictInView = $state(false);
  let loadError = $state.raw<unknown>();

  const cartKey = $derived(cart === undefined || cart.id === "" ? undefined : `carts/${cart.id}`);
  const linkedCart = $derived(invite.cart);
  const isOnline = $derived(cluster.status?.state === "online");
  const stopped = $derived(cluster.stopped);
  const notice = $derived(accessNotice(cluster.status?.guest, PUPIL));
  const running = $derived(
    cluster.usable && cluster.phase === "open" && !stopped && notice === undefined ? cluster.store : undefined,
  );
  const isUnread = $derived(
    (catalogue.phase === "looking" && catalogue.fault !== undefined) || (cart?.opened === true && !cart.known),
  );
  const canAdd = $derived(cart?.opened === true && running !== undefined);
  const waitsLong = $derived(cluster.usable && cluster.status?.state === "waiting");
  const cut = $derived(cluster.cuts !== "none" ? "here" : cluster.cutOffTabs.length > 0 ? "elsewhere" : "none");
  const copies = $derived(cart?.copies ?? 0);
  const contents = $derived(JSON.stringify([...(cart?.items ?? [])]));
  const isCartOpen = $derived(cart?.opened === true);
  const atCut = $derived(
    isCartOpen ? cartAtCut(name, cart!.id, cut !== "none", () => untrack(() => ({ copies, contents }))) : undefined,
  );
  /** Light clients appear in no list of nodes, so they cannot tell whether the other tab is still open. */
  const hasOtherTab = $derived(
    cluster.hasMetTab &&
      (cluster.status?.role === "light" ||
        cluster.nodes.some((node) => !node.self && !isServer(node) && node.reachability !== "down")),
  );
  const step = $derived(
    nextStep({
      books: atCut?.copies ?? copies,
      hasOtherTab,
      cut,
      hasChanged: contents !== atCut?.contents,
      conflicted: cart?.conflicted ?? false,
      isUnreadable: cart?.comparison === undefined,
      cameBack: cart?.notice?.kind === "reconciled" && cart.notice.broughtBack.length > 0,
    }),
  );

  const title = $derived(
    `${cluster.cuts === "none" ? "" : "✂ Cut off · "}${session?.name ?? "Opening"} · ` +
      `${isSecureContext ? nodeLabel(tabName(cluster.status?.node ?? "")) : "guest"} · Tabring Books`,
  );
  const isShown = $derived(cluster.phase !== "failed" && notice === undefined);

  void cluster.open();
  onDestroy(() => {
    cluster.dispose();
    disk.close();
  });

  $effect(() => {
    const store = running;
    if (store === undefined) return;
    const stop = new AbortController();
    untrack(() => {
      followTabMarks(store, stop.signal);
      cart = undefined;
      sales = new SalesState(store, stop.signal);
      rare = new RareBookState(store, name, stop.signal);
      void catalogue.open(store, stop.signal);
      void sales.follow();
      void rare.follow();
      void openCart(store, stop.signal);
    });
    return () => stop.abort();
  });
  $effect(() => {
    const current = session;
    if (cluster.ready) untrack(() => void current?.open());
  });
  $effect(() => session && rememberShopper(disk, session.name));
  $effect(() => {
    if (running !== undefined && cartKey !== undefined) return watch.follow(running, cartKey);
    return undefined;
  });
  $effect(() => {
    // Browsers do not reload the page when a pasted link differs only after the "#".
    if (linkedCart !== undefined) untrack(() => cart && switchTo(linkedCart));
  });
  $effect(() => {
    // A refusal is about the nodes that could be reached at the time.
    if (cut === "none" && isOnline) untrack(() => cart?.forgetRefusal());
  });

  /** Loads the cart separately, because it needs Yjs and would delay the first view of the shop. */
  async function openCart(store: NonNullable<typeof cluster.store>, signal: AbortSignal): Promise<void> {
    try {
      const [{ CartState }, choice] = await Promise.all([
        import("../state/cart.svelte.ts"),
        recallCart(disk, cluster.invite.cart),
        recallShopper(disk),
      ]);
      if (signal.aborted) return;
      const shopper = new SessionState(store, name, signal);
      session = shopper;
      cart = new CartState(store, disk, () => shopper.name, signal);
      cart.onRequest = (request, startedAtMs) => watch.reports?.onRequest(request, startedAtMs);
      own = store.status.person ?? choice.own;
      loadError = undefined;
      switchTo(choice.open === choice.own ? own : choice.open);
      void cart.follow();
    } catch (error) {
      if (!signal.aborted) loadError = error;
    }
  }

  function switchTo(id: string): void {
    rememberCart(disk, { own, open: id });
    void cart?.open(invite.grant === undefined || id === own ? id : CLASS_CARTS + id);
  }

  function watchConflict(panel: HTMLElement): () => void {
    const observer = new IntersectionObserver((entries) => (isConflictInView = entries.at(-1)!.isIntersecting));
    observer.observe(panel);
    return () => {
      observer.disconnect();
      isConflictInView = false;
    };
  }

  function titleOf(id: string): string {
    return catalogue.titleOf(id);
  }

  function add(book: Book): void {
    void cart?.step(book.id, 1);
  }

  function look(id: string): void {
    looking = id;
    void session?.looked(id);
  }
</script>

<svelte:head>
  <title>{title}</title>
</svelte:head>

<header class="top">
  {#if isShown}
    <SkipLink to="books" text="Skip to the books" />
    <SkipLink to="cart" text="Skip to the cart" />
  {/if}
  <div class="inner row">
    <a class="brand alone" href="#/" data-testid="home">Tabring Books</a>
    <span class="small soft cluster" data-testid="cluster-id">{name}</span>
    <a
      class="alone small"
      href={fragmentOfPlace({ page: "tabs", cluster: name, ...(cartKey !== undefined && { key: cartKey }) })}
      target="_blank"
      rel="noopener"
      data-testid="to-tabs-lab"
    >
      See it in the lab<span class="unseen">(a new tab)</span>
    </a>
  </div>
</header>

<main>
  <h1 class="unseen">The bookshop of {name}</h1>
  <div class="notices stack">
    <NewerVersion store={cluster.store} />
    {#if running !== undefined}<MissingTabs {cluster} {isUnread} />{/if}

    {#if notice !== undefined}
      <!-- A pupil's bar shows the same notice. -->
      {#if desk.pupil === undefined}<NoAccess {notice} />{/if}
    {:else if stopped}
      <section class="card fault stack" data-testid="node-closed">
        <h2>Stopped</h2>
        <p data-testid="node-closed-why">
          {#if cluster.phase === "closed"}
            This tab’s node, its part of the cluster, is stopped. It is still a member: this browser keeps its data and
            its id. The other tabs continue without it and keep the writes that it misses.
          {:else}
            {cluster.status?.reason}
          {/if}
        </p>
        <div>
          <button class="primary" data-testid="node-reopen" onclick={() => cluster.open()}>Open it again</button>
        </div>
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
          {#if cluster.status?.seed === "connecting"}
            This device cannot reach the server. Check its connection, or start the server again.
          {:else}
            None of the tabs that share this shop (its cluster) answers yet. Open another of its tabs, or check that the
            link is right.
          {/if}
          This page continues by itself.
          {#if invite.sameBrowser}
            This cluster has no server. It can be joined only in the one browser where it was started.
          {/if}
        </p>
        <div><a class="alone" href="#/">Start over with another shop</a></div>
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
        The part of this page that handles carts could not be loaded. Reload the page when the server is back; nothing
        is lost.
      </p>
    {/if}
  </div>

  {#if isShown}
    <div class="floor">
      <p class="guide" role="status" data-testid="guide" data-step={step.number ?? "done"}>
        <span class="soft">
          Make a removed book come back, {step.number === undefined ? "done" : `${step.number} of ${STEP_COUNT}`}:
        </span>
        <strong>{step.text}</strong>
      </p>
      <div class="ring"><RingPanel {cluster} {cart} {cartKey} {watch} suggested={step.control} /></div>
      <div class="shopping">
        {#if cart !== undefined && canAdd && cart.conflicted}
          <div class="siblings" {@attach watchConflict}>
            <SiblingsPanel {cart} {cluster} reports={watch.reports} {titleOf} />
          </div>
        {/if}
        <div class="shelf">
          <Catalogue
            {catalogue}
            sold={sales?.sold ?? NOTHING_SOLD}
            {canAdd}
            {add}
            {look}
            suggestsAdd={step.control === "add"}
          />
        </div>
        <div class="cart snug">
          <SkipLink to="ring-panel" text="Skip to the ring" />
          <CartPanel {cart} {catalogue} {cluster} {own} {switchTo} hints={watch.hints} />
          <StatusStrip {cluster} />
        </div>
      </div>
    </div>

    <div class="more tiles">
      <div class="stack">
        <RareBook rare={running && rare} {cluster} shopper={session?.name} />
        <FaultControls {cluster} />
      </div>
      {#if invite.grant !== undefined || invite.projected}
        <AnotherTab {invite} />
      {:else}
        <InviteBox {invite} cartId={cart?.id} />
      {/if}
      <div class="stack">
        {#if session !== undefined}<ShopperBox {session} {titleOf} {look} />{/if}
        <Bestsellers {sales} mayLackSales={cluster.status?.awaited !== undefined} {titleOf} {look} />
      </div>
    </div>
  {/if}

  {#if notice === undefined}<StatusDetails {cluster} />{/if}
</main>

<!-- The button floats, and would cover the text of a conflict. -->
{#if cart !== undefined && cart.opened && notice === undefined && !isConflictInView}
  <button class="to-cart" data-testid="to-cart" onclick={() => goTo("cart")}>
    Cart{cart.known || cart.copies > 0 ? ` · ${count(cart.copies, "book")}` : ""}{#if cart.conflicted}
      <small>several versions</small>
    {:else if cart.progress !== undefined}
      <small>{keptWord(cart.progress, cluster.status?.node)}</small>
    {/if}
  </button>
{/if}

{#if looking !== undefined}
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
    max-width: 90rem;
    margin: 0 auto;
    padding: 0 var(--gap);
  }
  .inner {
    gap: 0 var(--gap);
  }
  .brand {
    font-size: var(--title);
    color: var(--act);
    text-decoration: none;
  }
  main,
  .shopping {
    display: grid;
    grid-template-columns: minmax(0, 1fr);
    gap: var(--gap);
    align-items: start;
  }
  main {
    padding-bottom: 5rem;
  }
  .notices {
    padding-top: var(--gap);
  }
  .notices:not(:has(:global(*))) {
    display: none;
  }
  .guide {
    padding: var(--gap-s) 0;
    font-size: clamp(0.8125rem, 2.3vw, 1rem);
    line-height: 1.3;
    text-align: center;
  }
  .ring {
    display: contents;
  }
  .shopping {
    padding-top: var(--gap-s);
  }
  .shopping :global(*) {
    scroll-margin-top: var(--covered, 1rem);
  }
  .siblings {
    grid-column: 1 / -1;
  }
  .more {
    --tile: 18rem;
    align-items: start;
  }
  .grow {
    flex: 1;
  }
  .to-cart {
    display: none;
  }
  .to-cart small {
    display: block;
    margin-top: -0.25rem;
    font-weight: 400;
  }
  .cluster {
    flex: 1;
    overflow: hidden;
    text-overflow: ellipsis;
    white-space: nowrap;
  }
  @media (max-width: 35.99rem) {
    .inner {
      justify-content: space-between;
    }
    .brand {
      font-size: var(--lead);
    }
    .cluster {
      display: none;
    }
    /* The longest step has three lines, and the buttons below must not move under a finger. */
    .guide {
      align-content: center;
      min-height: 3.5rem;
      padding: 0;
    }
    .to-cart {
      display: block;
      position: fixed;
      /* Above the ring, which sticks to the window. */
      z-index: 3;
      right: var(--gap);
      bottom: var(--gap);
      border-color: var(--act);
      border-radius: var(--touch);
      box-shadow: 0 3px 12px rgb(0 0 0 / 30%);
    }
  }
  @media (min-width: 36rem) {
    .shopping {
      grid-template-columns: repeat(2, minmax(0, 1fr));
    }
  }
  /* The ring sticks to the top of such a window. */
  @media (max-width: 67.99rem) and (min-height: 40rem) {
    .shopping {
      --covered: calc(min(55vw, max(30vh, 13rem)) + 6.5rem);
    }
  }
  @media (min-width: 68rem) {
    .floor {
      display: grid;
      grid-template:
        "guide guide guide"
        "shelf ring cart"
        "siblings siblings cart" 1fr / 16rem minmax(0, 1fr) 17rem;
      gap: 0 var(--gap);
      align-items: start;
    }
    .shopping {
      display: contents;
    }
    .guide {
      grid-area: guide;
      padding: 0.75rem 0;
    }
    .ring {
      display: block;
      grid-area: ring;
      overflow: hidden;
      border: 1px solid var(--line);
      border-radius: var(--round);
    }
    .shelf {
      grid-area: shelf;
    }
    .cart {
      grid-area: cart;
    }
    .siblings {
      grid-area: siblings;
      margin-top: var(--gap);
    }
  }
</style>
