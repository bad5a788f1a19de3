<!-- What the visitor can do to the cluster: open a tab, cut, heal, choose this tab's quorums, and read. -->
<script lang="ts">
  import { goTo } from "../../components/focus.ts";
  import { newTabFragment } from "../../components/new-tab.ts";
  import type { CartState } from "../../state/cart.svelte.ts";
  import type { ClusterState } from "../../state/cluster.svelte.ts";
  import type { Step } from "../guide.ts";

  type Props = { cluster: ClusterState; cart: CartState | undefined; suggested: Step["control"] };
  let { cluster, cart, suggested }: Props = $props();

  const QUORUMS = [
    ["w", "W", "the nodes that must acknowledge a write"],
    ["r", "R", "the nodes that must answer a read"],
  ] as const;

  let heal: HTMLButtonElement | undefined;

  const isOpen = $derived(cluster.phase === "open" && !cluster.stopped);
  const usable = $derived(isOpen && cluster.ready);
  const n = $derived(cluster.status?.parameters?.n);
  /** The store would lower a larger quorum to this number. */
  const replicas = $derived(cluster.nodes.filter(({ capacity }) => capacity > 0).length);

  // Conflicting versions appear below the ring. Take the keyboard there if it is still at "Heal".
  $effect(() => {
    if (cart?.conflicted && heal?.matches(":focus-visible")) goTo("siblings");
  });
</script>

<div class="controls">
  <div>
    <a
      class={["button", { plain: suggested !== "open" }]}
      href={newTabFragment(cluster.invite)}
      target="_blank"
      rel="noopener"
      data-testid="invite-open"
    >
      Open a new tab
    </a>
    <button
      class={{ primary: suggested === "cut" }}
      data-testid="fault-cut-off"
      disabled={!usable}
      onclick={() => cluster.cutOff()}
    >
      Cut this tab off
    </button>
    <button
      class={{ primary: suggested === "heal" }}
      data-testid="fault-heal"
      disabled={!isOpen}
      bind:this={heal}
      onclick={() => cluster.heal()}
    >
      Heal
    </button>
  </div>
  <div>
    <span class="soft" title="The nodes that keep each key">N = {n ?? "?"}</span>
    {#each QUORUMS as [name, letter, meaning] (name)}
      <label title="{letter}: {meaning}">
        {letter}<span class="unseen">: {meaning}</span>
        <select
          data-testid="quorum-{name}"
          disabled={cart === undefined || !usable}
          bind:value={() => cart?.quorums[name] ?? 0, (value: number) => cart?.setQuorum(name, value || undefined)}
        >
          <option value={0}>auto</option>
          {#each { length: n ?? 0 }, i (i)}<option value={i + 1} disabled={i >= replicas}>{i + 1}</option>{/each}
        </select>
      </label>
    {/each}
    <button data-testid="cart-read" disabled={cart?.opened !== true || !isOpen} onclick={() => cart?.readNow()}>
      Read
    </button>
  </div>
</div>

<style>
  div,
  label {
    display: flex;
    gap: 0.25rem;
    align-items: center;
  }
  .controls {
    flex-wrap: wrap;
    gap: 0.25rem var(--gap-s);
    padding: 0.375rem var(--gap-s);
    font-size: 0.875rem;
    font-weight: 600;
    white-space: nowrap;
  }
  .controls > div {
    flex: auto;
    flex-wrap: wrap;
  }
  a.button,
  button {
    flex: auto;
    justify-content: center;
    min-width: var(--touch);
    padding: 0 0.375rem;
  }
  a.button.plain {
    color: inherit;
  }
  label {
    margin-left: 0.375rem;
  }
  select {
    padding: 0 0.125rem;
  }
</style>
