<!-- Asks which cluster's tabs the lab should show, and offers those that this browser remembers. -->
<script lang="ts">
  import { rememberedInvites } from "../../shared/remembered.ts";
  import { fragmentOfPlace } from "../place.ts";
  import WorldSwitch from "./WorldSwitch.svelte";

  const known = rememberedInvites();
</script>

<svelte:head>
  <title>Real tabs · Tabring Lab</title>
</svelte:head>

<main class="stack" data-testid="lab-tabs-chooser">
  <header class="row">
    <p class="brand"><a href="#/">Tabring</a></p>
    <h1>The lab on real tabs</h1>
    <WorldSwitch here="tabs" cluster={undefined} />
  </header>
  {#await known then invites}
    {#if invites.length > 0}
      <p>Choose a cluster. Its tabs must be open in this browser; the lab asks them what they do.</p>
      <ul class="snug">
        {#each invites as { cluster } (cluster)}
          {const href = $derived(fragmentOfPlace({ page: "tabs", cluster }))}
          <li class="card row">
            <span class="name">{cluster}</span>
            <a class="button" {href} data-cluster={cluster} aria-label="Look at it: {cluster}">Look at it</a>
          </li>
        {/each}
      </ul>
    {:else}
      <p data-testid="lab-tabs-none">This browser remembers no cluster.</p>
    {/if}
    <section class="card stack" aria-labelledby="how-title">
      <h2 id="how-title">How to start one</h2>
      <ol class="steps">
        <li>Go to <a href="#/">the start page</a> and start a new cluster, or paste an invite link.</li>
        <li>
          Open the invite link in two more windows of this browser. Windows side by side are best: a hidden tab is slow.
        </li>
        <li>Follow the shop’s link to the lab, or come back here.</li>
      </ol>
    </section>
  {/await}
  <p>You can also <a href={fragmentOfPlace({ page: "trace" })}>open the trace of a Playwright test</a>.</p>
</main>

<style>
  main {
    max-width: 56rem;
    margin: 0 auto;
    padding: var(--gap);
  }
  header {
    align-items: baseline;
    gap: var(--gap-s) var(--gap);
  }
  h1 {
    font-size: var(--title);
  }
  /* Gives the name its own line instead of breaking it beside the button. */
  .name {
    flex: 1 0 auto;
    max-width: 100%;
    font-weight: 600;
    overflow-wrap: anywhere;
  }
  .steps {
    padding-left: 1.5rem;
    list-style: decimal;
  }
</style>
