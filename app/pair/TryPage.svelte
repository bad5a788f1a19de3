<!-- The page `#/try`: three nodes side by side in one page, and the ways on to real tabs and to the lab. -->
<script lang="ts">
  import { fragmentOf } from "../shared/invite.ts";
  import { rememberedInvites } from "../shared/remembered.ts";
  import { serverAnswers } from "../shared/server.ts";
  import { foundCluster } from "../start/found-cluster.ts";
  import { serversShop } from "../start/servers-shop.ts";
  import Playground from "./Playground.svelte";

  let run = $state(0);
  let needsInvite = $state(false);

  const ending = isSecureContext
    ? { label: "Try it with real tabs", go: () => void openShop() }
    : { label: "Go on in the lab", go: () => void (location.hash = "#/lab") };

  /** Opens the server's shop, or else the one that this browser opened last, or else a new one. */
  async function openShop(): Promise<void> {
    const known = serversShop() ?? (await rememberedInvites())[0];
    if (known !== undefined) location.hash = fragmentOf(known);
    else if (isSecureContext) location.hash = fragmentOf(foundCluster({ sameBrowser: !(await serverAnswers()) }));
    else needsInvite = true;
  }

  // The link that led here may have been far down another page.
  scrollTo(0, 0);
</script>

<svelte:head>
  <title>Three nodes, one cart · Tabring</title>
</svelte:head>

<div class="page">
  <header>
    <a class="brand alone" href="#/">Tabring</a>
    <h1>Three Dynamo nodes in one page</h1>
    <nav aria-label="Demo">
      <button class="plain" onclick={() => run++}>Start over</button>
      <button class="plain" onclick={openShop}>Real tabs</button>
      <a class="button plain" href="#/lab">Lab</a>
    </nav>
  </header>
  <main class="snug">
    {#if needsInvite}
      <p class="card heed" role="alert">
        This page was loaded over plain HTTP, where a browser cannot start a cluster of real tabs. Open an invite link,
        or open this page on localhost or over HTTPS.
      </p>
    {/if}
    {#key run}<Playground {ending} />{/key}
  </main>
</div>

<style>
  .page {
    max-width: 78rem;
    margin: 0 auto;
    padding: 0 var(--gap-l) var(--gap);
  }
  header {
    display: flex;
    flex-wrap: wrap;
    align-items: center;
    column-gap: var(--gap);
    padding-block: var(--gap-s);
  }
  h1 {
    font-size: var(--lead);
  }
  nav {
    display: flex;
    margin-left: auto;
  }
  nav a.button {
    padding: 0 var(--gap-s);
    border-color: transparent;
  }
  @media (max-width: 60rem) {
    .page {
      padding-inline: var(--gap-s);
    }
    header {
      column-gap: 0;
      padding: 0 0 0 0.25rem;
    }
    h1 {
      position: absolute;
      width: 1px;
      height: 1px;
      overflow: hidden;
      clip-path: inset(50%);
    }
    nav {
      font-size: 0.875rem;
    }
  }
</style>
