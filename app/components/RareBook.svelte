<!-- Sells the last copy of a rare book at most once, and explains why a tab cannot sell it. -->
<script lang="ts">
  import { tick } from "svelte";
  import { NoMajorityError } from "../../src/base/errors.ts";
  import { desk } from "../class/desk.svelte.ts";
  import type { ClusterState } from "../state/cluster.svelte.ts";
  import type { Purchase, RareBookState } from "../state/rare-book.svelte.ts";
  import { errorWords } from "../shared/words.ts";
  import MissingVotes from "./MissingVotes.svelte";
  import Voters from "./Voters.svelte";

  type Props = { rare: RareBookState | undefined; cluster: ClusterState; shopper: string | undefined };
  let { rare, cluster, shopper }: Props = $props();

  let shelf = $state<HTMLElement>();

  const copy = $derived(rare?.copy);
  const purchase = $derived(rare?.purchase);
  const isMine = $derived(copy?.sale !== undefined && copy.sale === purchase?.operation);
  const name = $derived(desk.pupil?.name ?? shopper);
  const canBuy = $derived(rare?.canBuy === true && name !== undefined);
  const tables = $derived(cluster.status?.tables);
  const hasSeveralVoters = $derived(tables !== undefined && tables.needed > 1);

  async function open(): Promise<void> {
    rare?.open();
    await tick();
    shelf?.focus({ preventScroll: true });
  }

  /** Ignores the second click of a double click that opened the glass case. */
  function buy({ detail: clicks }: MouseEvent): void {
    if (clicks < 2 && name !== undefined) void rare?.buy(name);
  }

  function wordsOf({ outcome, number, buyer }: Purchase): string {
    switch (outcome) {
      case "open":
        return rare?.fault === undefined
          ? "Buying…"
          : "Your purchase is not decided yet. This tab keeps asking, even after a reload, and never buys twice.";
      case "won":
        return isMine ? "" : `You bought copy ${number}.`;
      case "lost":
        return copy?.number === number && copy.buyer === buyer
          ? `This tab did not get copy ${number}: another tab with your name was first.`
          : `You did not get copy ${number}: somebody else was first.`;
      case "refused":
        return `You did not get copy ${number}: the voters could not be reached. Nothing was bought.`;
      case "undone":
        return `Your purchase of copy ${number} was lost when the shop went on without some votes.`;
    }
  }
</script>

<svelte:document onvisibilitychange={() => document.hidden || rare?.wake()} />

<section
  class="card stack"
  aria-labelledby="rare-title"
  data-testid="rare-book"
  data-copy={copy?.number}
  data-buyer={copy?.buyer}
  data-purchase={purchase && `${purchase.number} ${purchase.outcome}`}
>
  <div>
    <h2 id="rare-title">The last copy</h2>
    <p class="small soft">
      <cite>Alice’s Adventures in Wonderland</cite>, first edition. Two carts can be merged, two sales of this book
      cannot. So it is kept in a table, where the nodes vote on each sale.
    </p>
  </div>

  <!-- The buttons keep their positions and focus, so that a double click cannot land on a different button. -->
  <div class="snug">
    {#if rare?.isOpen}
      <button class={{ primary: hasSeveralVoters }} data-testid="rare-buy" aria-disabled={!canBuy} onclick={buy}>
        Buy the last copy
      </button>
      <button data-testid="rare-restock" aria-disabled={!rare.canRestock} onclick={() => rare.restock()}>
        Put a new copy on the shelf
      </button>
    {:else}
      <button data-testid="rare-open" disabled={rare === undefined} onclick={open}>Open the glass case</button>
    {/if}
  </div>

  {#if rare?.isOpen}
    <div class="tight breaks" role="status" tabindex="-1" bind:this={shelf} data-testid="rare-state">
      <p class="serif">
        {#if copy === undefined}
          {rare.fault === undefined ? "Looking at the shelf…" : "This tab cannot see the shelf."}
        {:else}
          {rare.fault === undefined ? "Copy" : "When this tab last looked, copy"}
          {copy.number}
          {rare.fault === undefined ? "is" : "was"}
          {copy.buyer === undefined ? "on the shelf" : isMine ? "yours" : `sold to ${copy.buyer}`}.
        {/if}
      </p>
      <p class="small optional">{purchase && wordsOf(purchase)}</p>
    </div>
    <Voters {cluster} />
    {#if rare.waitsForTable}
      <p class="small soft" role="status">Waiting for your teacher’s page to put the book on the shelf.</p>
    {:else if rare.fault instanceof NoMajorityError}
      <MissingVotes {rare} {cluster} votes={rare.fault} />
    {:else if rare.fault !== undefined}
      <p class="small bad" role="alert">{errorWords(rare.fault)}</p>
    {/if}
  {/if}
</section>

<style>
  button[aria-disabled="true"] {
    opacity: 0.55;
    cursor: default;
  }
</style>
