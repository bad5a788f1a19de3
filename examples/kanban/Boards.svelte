<script lang="ts">
  import { type KnownCluster, forgetCluster, inviteLink, knownClusters, newCluster } from "tabring";
  import { type LinkedStore, reactive } from "tabring/svelte";
  import { tell } from "./notice.svelte.ts";

  const { linked }: { linked: LinkedStore } = $props();
  const boards = reactive(knownClusters({ remembered: true, live: true }));
  const problem = $derived(linked.error ?? boards.error);
  let name = $state("");
  let leaving = $state<string>();

  function create() {
    // Without VITE_SEED, the signaling server is the one that serves this page.
    const seed = import.meta.env["VITE_SEED"] as string | undefined;
    linked.open(newCluster({ name: name.trim(), seeds: seed ? [seed] : undefined }));
  }

  async function forget({ cluster, name = "Untitled" }: KnownCluster, everywhere: boolean) {
    const question = everywhere
      ? `Delete “${name}” from this device and from the server? Other devices keep what they have.`
      : `Leave “${name}”? You will need its link to come back.`;
    if (!confirm(question)) return;
    leaving = cluster;
    const { held } = await forgetCluster(cluster, {
      everywhere,
      confirm: () => everywhere || confirm("No other device has all of this board, so work may be lost. Leave anyway?"),
    }).finally(() => (leaving = undefined));
    if (held.length > 0) tell("The board is open in another tab. Close that tab, and try again.");
  }
</script>

<svelte:head>
  <title>Your boards</title>
</svelte:head>

<main class="boards">
  <h1>Your boards</h1>
  <p>Every board has a link to share. There are no accounts, and the server cannot read your cards.</p>
  {#if problem}<p role="alert">{problem.message}</p>{/if}
  <form class="row" method="dialog" onsubmit={create}>
    <input
      bind:value={name}
      aria-label="New board"
      placeholder="Name of a new board"
      required
      pattern=".*\S.*"
      maxlength="200"
    />
    <button>Create</button>
  </form>
  <ul>
    {#each boards.current as board (board.invite.secret)}
      <li>
        <a href={inviteLink(board.invite, location.href).href}>{board.name ?? "Untitled"}</a>
        {#if leaving === board.cluster}
          <small role="status">Removing…</small>
        {:else}
          <button disabled={leaving !== undefined} onclick={() => forget(board, false)}>Leave</button>
          <button disabled={leaving !== undefined} onclick={() => forget(board, true)}>Delete</button>
        {/if}
      </li>
    {/each}
  </ul>
</main>
