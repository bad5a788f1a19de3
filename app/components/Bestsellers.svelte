<!-- The books that sold most. Their counters stay correct when several tabs sell at the same time. -->
<script lang="ts">
  import type { SalesState } from "../state/sales.svelte.ts";
  import { unreadWords } from "./status-words.ts";

  interface Props {
    sales: SalesState | undefined;
    /** Whether a device that is away may know of more sales. */
    mayLackSales: boolean;
    titleOf: (id: string) => string;
    look: (id: string) => void;
  }
  let { sales, mayLackSales, titleOf, look }: Props = $props();
</script>

<section class="card stack" aria-labelledby="best-title" data-testid="bestsellers">
  <h2 id="best-title">Bestsellers</h2>
  {#if sales === undefined || !sales.known}
    <p class="soft small" role="status" data-testid="bestsellers-unread">
      {#if sales?.readFault === undefined}
        Counting what was sold…
      {:else}
        What was sold cannot be read right now: {unreadWords(sales.readFault)}. The list appears when it can be read.
      {/if}
    </p>
  {:else if sales.bestsellers.length === 0}
    <p class="soft small" data-testid="nothing-sold">
      {mayLackSales ? "The open devices know of no sale." : "Nothing sold yet."} The first purchase starts the list.
    </p>
  {:else}
    <ol>
      {#each sales.bestsellers as [id, copies] (id)}
        <li class="spread" data-testid="bestseller" data-book={id} data-count={copies}>
          <button class="plain" onclick={() => look(id)}>{titleOf(id)}</button>
          <span class="small soft numbers">{copies} sold</span>
        </li>
      {/each}
    </ol>
  {/if}
</section>

<style>
  li {
    align-items: center;
    gap: var(--gap);
    border-bottom: 1px solid var(--line);
  }
  li:last-child {
    border-bottom: 0;
  }
  .plain {
    padding: 0.25rem 0;
    font-family: var(--serif);
    text-align: left;
    color: var(--ink);
  }
  span {
    white-space: nowrap;
  }
</style>
