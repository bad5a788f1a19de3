<!-- The finer points of this tab's status: its role, its hints, the server, and data that it is still copying. -->
<script lang="ts">
  import type { StoreStatus } from "../../src/client/api.ts";
  import { count } from "../shared/words.ts";

  let { status }: { status: StoreStatus } = $props();

  const SEED_WORDS = {
    connected: "Server connected",
    connecting: "Looking for the server",
    "same-browser": "The tabs find each other through the browser",
    none: "No server",
  };

  /** Every link begins on the relay, so the note would otherwise flash whenever a tab joins. */
  const RELAYED_MS = 3_000;
  const isRelayed = $derived(status.relayedPeers > 0);
  let staysRelayed = $state(false);
  $effect(() => {
    if (!isRelayed) return;
    const timer = setTimeout(() => (staysRelayed = true), RELAYED_MS);
    return () => {
      clearTimeout(timer);
      staysRelayed = false;
    };
  });
</script>

{#if status.role === "light"}
  <p class="small" data-testid="light-meaning">
    {status.guest === undefined ? "This tab is a light client" : "You are a guest here"}: you can shop like everybody,
    but this tab keeps no copies for others. Your changes wait on this device while there is no connection.
    {#if !isSecureContext && status.guest === undefined}
      Keeping copies, and reloading without the server, need an https address.
    {/if}
  </p>
{/if}

<p class="row small soft">
  {#if status.hintsOwed > 0}
    <span data-testid="status-hints" data-count={status.hintsOwed}>
      This tab keeps {count(status.hintsOwed, "copy", "copies")} for others that are away (hints)
    </span>
  {/if}
  <span data-testid="status-seed" data-seed={status.seed}>
    {SEED_WORDS[status.seed]}
  </span>
  {#if isRelayed && staysRelayed}
    <span data-testid="status-relayed">
      No direct link to {count(status.relayedPeers, "tab")}: the
      {status.seed === "same-browser" ? "browser" : "server"} passes messages on
    </span>
  {/if}
  {#if status.partitionsJoining > 0}
    <span data-testid="status-joining">
      Still copying {count(status.partitionsJoining, "part")} of the data (partitions)
    </span>
  {/if}
  {#if status.oneZone && status.members > 1}
    <span data-testid="one-zone">All copies are in this browser</span>
  {/if}
</p>

<style>
  .row {
    gap: 0.25rem var(--gap);
  }
</style>
