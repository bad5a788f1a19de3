<!-- The replication progress of the cart's last change, and the hints waiting for offline tabs. -->
<script lang="ts">
  import type { KeptHint } from "../shop/ring/cart-reports.svelte.ts";
  import type { CartState } from "../state/cart.svelte.ts";
  import type { ClusterState } from "../state/cluster.svelte.ts";
  import TabName from "./TabName.svelte";
  import TabNames from "./TabNames.svelte";

  type Props = { cluster: ClusterState; cart: CartState; hints?: readonly KeptHint[] };
  let { cluster, cart, hints = [] }: Props = $props();

  const kept = $derived(cart.progress?.kept === "refused" ? undefined : cart.progress?.kept);
  const safety = $derived(cluster.store?.safety);
  const isInMailbox = $derived(cluster.status?.mailbox === "connected" && $safety?.state === "safe");
  const others = $derived(cart.progress?.nodes.filter((node) => node !== cluster.status?.node) ?? []);
</script>

<div role="status" class="small tight" data-testid="cart-kept">
  {#if kept === "saving"}
    <p>Saving on this device…</p>
  {:else if kept === "page"}
    <p class="bad">Not saved yet: this device’s storage is full or blocked. Leave the tab open; it tries again.</p>
  {:else if kept !== undefined}
    <p>✓ {others.length > 0 || isInMailbox ? "Saved." : "Saved on this device."}</p>
  {/if}
  {#if others.length > 0}
    <p>
      ✓ Copied to <TabNames {cluster} nodes={others} />.{kept === "one"
        ? " More copies follow when tabs are back."
        : ""}
    </p>
  {:else if kept !== undefined && isInMailbox}
    <p>✓ Copied to the server’s mailbox.</p>
  {:else if kept === "confirmed"}
    <p class="soft">No other tab was there to take a copy.</p>
  {:else if kept !== undefined}
    <p class="waits">◌ Waiting to be copied to other tabs.</p>
  {/if}
  {#each hints as { holder, target } (holder + target)}
    <p data-testid="cart-hint" data-holder={holder} data-target={target}>
      A copy for <TabName {cluster} node={target} /> waits at <TabName {cluster} node={holder} /> (a hint).
    </p>
  {/each}
</div>

<style>
  div:not(:has(p)) {
    position: absolute;
  }
  .waits {
    color: var(--heed);
    font-weight: 600;
  }
</style>
