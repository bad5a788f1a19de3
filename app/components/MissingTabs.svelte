<!-- Says which tabs are missing when the shop needs them, and offers to continue without them or to start over. -->
<script lang="ts">
  import { fragmentOf, newInvite } from "../shared/invite.ts";
  import { rememberTabFact } from "../shared/remembered.ts";
  import type { ClusterState } from "../state/cluster.svelte.ts";
  import { errorWords, isServer } from "../shared/words.ts";
  import TabNames from "./TabNames.svelte";

  let { cluster, isUnread }: { cluster: ClusterState; isUnread: boolean } = $props();

  /** A grace period, because after a reload all tabs count as offline until they reply. */
  const PATIENCE_MS = 3_000;

  let isShown = $state(false);
  let error = $state.raw<unknown>();

  const status = $derived(cluster.status);
  const missing = $derived(cluster.nodes.filter((node) => node.capacity > 0 && node.reachability === "down"));
  const ids = $derived(missing.map(({ node }) => node));
  const isAlone = $derived(
    !cluster.nodes.some((node) => !node.self && node.capacity > 0 && node.reachability !== "down"),
  );
  const isNeeded = $derived(
    cluster.ready && missing.length > 0 && status?.faults.length === 0 && (isUnread || isAlone),
  );
  const lacksServer = $derived(status?.seed === "connecting" || missing.some(isServer));
  /** A tab that cannot reach the server may itself be the disconnected one, so it must not remove members. */
  const removes = $derived(status?.role === "member" && !lacksServer);

  $effect(() => {
    isShown = false;
    error = undefined;
    const timer = isNeeded ? setTimeout(() => (isShown = true), PATIENCE_MS) : undefined;
    return () => clearTimeout(timer);
  });

  async function proceed(): Promise<void> {
    isShown = false;
    try {
      if (removes) await cluster.store?.goOnWithout(ids);
    } catch (refusal) {
      error = refusal;
      isShown = isNeeded;
    }
  }

  function startOver(): void {
    const invite = { ...newInvite(), sameBrowser: status?.seed !== "connected" };
    rememberTabFact(invite.cluster, "founding", "yes");
    location.hash = fragmentOf(invite);
  }
</script>

{#if isShown}
  <section
    class="card heed stack"
    aria-labelledby="missing-title"
    data-testid="missing-tabs"
    data-nodes={ids.join(" ")}
  >
    <h2 id="missing-title">Part of this shop is missing</h2>
    <p role="status">
      Waiting for <TabNames {cluster} nodes={ids} />. What is kept only there is not lost, but cannot be read now.
      {#if lacksServer}
        Check this device’s connection, or start the server again.
      {:else}
        To bring a tab back, open this shop’s link in the browser where it was: once for each tab.
      {/if}
    </p>
    <div class="tiles" style:--tile="16rem">
      <div class="stack snug">
        <button class="primary" data-testid="missing-continue" onclick={proceed}>Continue with what is here</button>
        <p class="small">
          {#if removes}
            The shop stops waiting and refills its shelves. Carts and sales that only the missing tabs have stay away
            until those tabs are opened again.
          {:else}
            Your changes are saved on this device, and copied when the others are back.
          {/if}
        </p>
      </div>
      {#if status?.role === "member"}
        <div class="stack snug">
          <button data-testid="missing-start-over" onclick={startOver}>Start over</button>
          <p class="small">
            Opens a new shop with a new link{status?.seed === "connected" ? "" : ", for this browser only"}. Nothing is
            deleted: the start page still lists this one.
          </p>
        </div>
      {/if}
    </div>
    {#if error !== undefined}<p class="bad" role="alert">{errorWords(error)}</p>{/if}
  </section>
{/if}
