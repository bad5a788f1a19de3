<!-- A conflict: the versions side by side, and how each strategy would merge them. -->
<script lang="ts">
  import { tick } from "svelte";
  import type { Difference } from "../../src/reconcile/cart-comparison.ts";
  import { defaultCartStrategy, type CartStrategy } from "../../src/reconcile/cart-names.ts";
  import type { Quantities } from "../../src/reconcile/quantities.ts";
  import type { CartReports } from "../shop/ring/cart-reports.svelte.ts";
  import { labelOf } from "../shop/ring/cart-ring.ts";
  import { clockWords } from "../shop/ring/version-clock.ts";
  import type { CartState } from "../state/cart.svelte.ts";
  import type { Version } from "../state/cart-versions.ts";
  import type { ClusterState } from "../state/cluster.svelte.ts";
  import { goTo } from "./focus.ts";
  import { MERGE_CHOICES } from "./merge-choices.ts";
  import { revealed } from "./revealed.ts";
  import TabNames from "./TabNames.svelte";
  import { count, timeOfDay } from "../shared/words.ts";
  import { namedAmong, outcomeWords, STRATEGY_IDEAS, STRATEGY_NAMES, isHarm } from "./strategy-words.ts";

  interface Props {
    cart: CartState;
    cluster: ClusterState;
    reports: CartReports | undefined;
    titleOf: (id: string) => string;
  }
  let { cart, cluster, reports, titleOf }: Props = $props();

  /** The strategy that the shop's guide asks for, because it shows the paper's anomaly. */
  const SUGGESTED: CartStrategy = "union";

  const readable = $derived(cart.versions.flatMap((version, i) => (version.cart === undefined ? [] : [i])));
  const nameOf = $derived(namedAmong(readable));

  /** Moves the focus to the cart, because this panel disappears with the conflict. */
  function use(strategy: CartStrategy): void {
    void cart.reconcile(strategy);
    void tick().then(() => goTo("cart"));
  }

  function removedIn(index: number): readonly Difference[] {
    return cart.comparison?.removed.filter(({ versions }) => versions.includes(readable.indexOf(index))) ?? [];
  }

  function nodesOf(version: Version): readonly string[] {
    return [...new Set(version.dots.map((dot) => dot.actor.slice(0, 32)))];
  }
</script>

{#snippet items(quantities: Quantities)}
  {#if quantities.size === 0}
    <p class="soft">An empty cart.</p>
  {:else}
    <ul class="items tight">
      {#each quantities as [id, copies] (id)}
        <li data-book={id} data-quantity={copies}>
          <span class="numbers soft">{copies} ×</span> <span class="serif">{titleOf(id)}</span>
        </li>
      {/each}
    </ul>
  {/if}
{/snippet}

<section
  class="card heed stack"
  id="siblings"
  tabindex="-1"
  aria-labelledby="siblings-title"
  data-testid="siblings"
  data-count={cart.versions.length}
>
  <div class="versions stack" data-testid="siblings-versions" {@attach revealed}>
    <div data-testid="siblings-explanation">
      <h2 id="siblings-title">{readable.length > 0 ? "Which cart is right?" : "This cart cannot be read"}</h2>
      {#if cart.versions.length > 1}
        <p>
          This cart was changed in tabs that had not heard from each other. So there are
          {cart.versions.length} versions (siblings). The shop keeps {cart.versions.length === 2 ? "both" : "all"} and
          asks you.
        </p>
      {/if}
      {#if readable.length < cart.versions.length}
        <p data-testid="siblings-unreadable">
          This page cannot read {count(cart.versions.length - readable.length, "version")}. Another program may have
          written something else under the cart’s key, or a newer page wrote it: reload to find out. Your choice below
          replaces what cannot be read.
        </p>
      {/if}
    </div>

    <ul class="tiles" style:--tile="8.5rem">
      {#each cart.versions as version, i (version.operation)}
        {const clock = $derived(clockWords(reports?.clockOf(version.operation), version.dots, labelOf))}
        <li
          class="card stack"
          data-testid="sibling"
          data-operation={version.operation}
          data-nodes={nodesOf(version).join(" ")}
        >
          <div>
            <h3>
              Version {i + 1}
              <code data-testid="sibling-clock" data-whole={clock.note === undefined}>{clock.text}</code>
            </h3>
            <p class="small">
              {#if version.cart !== undefined}Saved by <strong>{version.cart.by}</strong>{:else}Saved{/if}
              {#if version.dots.length > 0}
                through <TabNames {cluster} nodes={nodesOf(version)} />
              {/if}
              at {timeOfDay(version.atMs)}
            </p>
            {#if clock.note}<p class="small soft">{clock.note}</p>{/if}
          </div>
          {#if version.cart !== undefined}
            {@render items(version.cart.items)}
            {#each removedIn(i) as { item, copies } (item)}
              <p class="small bad" data-testid="sibling-removed">Removed here: {copies}&nbsp;× {titleOf(item)}</p>
            {/each}
          {:else}
            <p class="small" role="alert">{version.fault?.message}</p>
          {/if}
        </li>
      {/each}
    </ul>
  </div>
  {#if cart.comparison !== undefined}
    {const comparison = $derived(cart.comparison)}
    <h3>Three ways to merge them (reconciliation)</h3>
    <p class="small">
      Choose “{MERGE_CHOICES[SUGGESTED]}” to see what Amazon’s carts did. If you keep shopping instead, the shop uses “{
        MERGE_CHOICES[defaultCartStrategy]
      }”.
    </p>
    <ul class="tiles" style:--tile="15rem">
      {#each comparison.outcomes as outcome (outcome.strategy)}
        <li
          class={["card stack outcome", { suggested: outcome.strategy === SUGGESTED }]}
          data-testid="outcome"
          data-strategy={outcome.strategy}
        >
          <div>
            <h4 class="serif">{MERGE_CHOICES[outcome.strategy]}</h4>
            <p class="small soft">
              {STRATEGY_IDEAS[outcome.strategy].slice(0, -1)}{outcome.strategy === "yjs"
                ? ""
                : ` (${STRATEGY_NAMES[outcome.strategy]})`}.
            </p>
          </div>
          {@render items(outcome.quantities)}
          <ul class="small effects tight" data-testid="outcome-effects">
            {#each outcomeWords(outcome, comparison, titleOf, nameOf) as sentence (sentence)}
              <li class={{ bad: isHarm(sentence) }}>{sentence}</li>
            {/each}
          </ul>
          <button
            class={{ primary: outcome.strategy === SUGGESTED }}
            data-testid="reconcile-{outcome.strategy}"
            onclick={() => use(outcome.strategy)}
          >
            {MERGE_CHOICES[outcome.strategy]}
          </button>
        </li>
      {/each}
    </ul>
  {:else}
    <button class="primary" data-testid="reconcile-observed-remove" onclick={() => use(defaultCartStrategy)}>
      Start over with an empty cart
    </button>
  {/if}
</section>

<style>
  /* The top of the card belongs in view too, and `--covered` is the height of a ring that sticks above it. */
  section .versions {
    scroll-margin-block: calc(var(--covered, 0rem) + var(--gap)) var(--gap);
  }
  /* Two versions stand side by side on a phone too, so that they can be compared. */
  @media (max-width: 35.99rem) {
    h3 code {
      display: block;
    }
    .versions .tiles {
      gap: var(--gap-s);
    }
    .versions .card {
      gap: var(--gap-s);
      padding: var(--gap-s);
    }
  }
  .items li {
    display: flex;
    gap: var(--gap-s);
  }
  .items .numbers {
    flex: none;
  }
  .outcome {
    grid-template-rows: auto auto 1fr auto;
  }
  .outcome button {
    padding: 0 0.25rem;
  }
  .suggested {
    border-color: var(--act);
    box-shadow: 0 0 0 1px var(--act);
  }
  h4 {
    margin: 0;
    font-size: var(--lead);
    line-height: 1.2;
  }
  .effects {
    align-content: end;
  }
</style>
