<!-- The start page: start a cluster, join one by its link, or return to a known one. -->
<script lang="ts">
  import Bookshelf from "./components/Bookshelf.svelte";
  import { newInvite, parseInvite, type Invite } from "./invite.ts";
  import { forgetInvite, rememberedInvites, rememberTabFact } from "./remembered.ts";
  import { serverAnswers } from "./server.ts";
  import { count, errorWords } from "./words.ts";

  let { open, broken }: { open: (invite: Invite) => void; broken: boolean } = $props();

  /** The store is large, so this page appears before it is loaded. */
  const store = () => import("../src/index.ts");

  let link = $state("");
  let refused = $state(false);
  let known = $state.raw<readonly { readonly cluster: string; readonly invite: Invite | undefined }[]>([]);
  let forgotten = $state("");
  /** Assumed until the server has answered or failed to, because most people open this page through it. */
  let hasServer = $state(true);

  void listKnown();
  void serverAnswers().then((answers) => (hasServer = answers));

  async function listKnown(): Promise<void> {
    const invites = await rememberedInvites();
    const withData = await store()
      .then(({ knownClusters }) => knownClusters())
      .catch(() => []);
    const names = [...new Set([...invites.map((invite) => invite.cluster), ...withData])];
    known = names.map((cluster) => ({ cluster, invite: invites.find((invite) => invite.cluster === cluster) }));
  }

  function found(place: Pick<Invite, "sameBrowser">): void {
    const invite = { ...newInvite(), ...place };
    rememberTabFact(invite.cluster, "founding", "yes");
    open(invite);
  }

  function join(event: SubmitEvent): void {
    event.preventDefault();
    const invite = parseInvite(link.trim());
    refused = invite === undefined;
    if (invite !== undefined) open(invite);
  }

  async function forget(cluster: string): Promise<void> {
    try {
      const { forgetCluster } = await store();
      const { held } = await forgetCluster(cluster);
      if (held.length === 0) await forgetInvite(cluster);
      const holds = held.length === 1 ? "holds its" : "hold their";
      if (held.length === 0) forgotten = `This browser has forgotten ${cluster}.`;
      else forgotten = `${count(held.length, "open tab")} of ${cluster} still ${holds} data. Close them first.`;
    } catch (error) {
      forgotten = errorWords(error);
    }
    await listKnown();
  }
</script>

<main class="stack article">
  <header class="stack">
    <Bookshelf />
    <p class="brand">Tabring Books</p>
    <h1>A bookshop that lives in your browser tabs</h1>
    <p class="lead">
      Every open tab keeps a share of the shop’s data and copies it to other tabs, so you can close a tab or cut its
      network without losing saved data. Start a cluster (a group of tabs that share one shop), open its link in a few
      more tabs, and cut some connections.
    </p>
  </header>

  {#if broken}
    <p class="card fault" role="alert" data-testid="invite-broken">
      The link that brought you here is incomplete or was changed. Nothing was sent. Copy the whole link again and paste
      it below.
    </p>
  {/if}

  <div class="ways tiles" style:--tile="20rem">
    <section class="card stack" aria-labelledby="found-title">
      <h2 id="found-title">Start a new cluster</h2>
      <p class="soft">
        This tab becomes its first node, a member that keeps a share of the data. You get a link for the other tabs.
      </p>
      {#if hasServer}
        <button class="primary" data-testid="start-cluster" onclick={() => found({})}>Start a new cluster</button>
      {:else}
        <p class="heed notice" role="status" data-testid="no-server">
          No server answers here. This page was served as plain files, or its server is down.
        </p>
      {/if}
      <div class="near tight">
        <button
          class={hasServer ? "plain" : "primary"}
          data-testid="start-same-browser"
          aria-describedby="near-words"
          onclick={() => found({ sameBrowser: true })}>Start in this browser only</button
        >
        <p class="small soft" id="near-words">
          Needs no server: the tabs of this browser find each other by themselves, and no other device can join.
        </p>
      </div>
    </section>

    <form class="card stack" onsubmit={join} aria-labelledby="join-title">
      <h2 id="join-title">Paste an invite link</h2>
      <label class="soft" for="invite">Join a cluster that somebody has started.</label>
      <div class="paste">
        <input
          id="invite"
          type="text"
          data-testid="invite-input"
          autocomplete="off"
          spellcheck="false"
          placeholder="…/#/shop?cluster=…"
          aria-invalid={refused}
          aria-describedby={refused ? "invite-refused" : undefined}
          bind:value={link}
        />
        <button data-testid="join-cluster">Join</button>
      </div>
      {#if refused}
        <p id="invite-refused" class="refused" role="alert">
          This invite link is incomplete. A whole one contains <code>cluster=…&amp;secret=…</code>. Copy all of it.
        </p>
      {/if}
    </form>
  </div>

  <section class="card row lab" aria-labelledby="lab-title">
    <div class="snug">
      <h2 id="lab-title">How does it work?</h2>
      <p class="soft">
        A lab where you can take a cluster apart, and fifteen short lessons. It runs in this page and needs no other tab
        and no server.
      </p>
    </div>
    <a class="button" href="#/lab/lessons" data-testid="to-lessons">Take a lesson</a>
    <a class="button plain" href="#/lab" data-testid="to-lab">Open the lab</a>
  </section>

  {#if known.length > 0}
    <section class="stack" aria-labelledby="known-title">
      <h2 id="known-title">Known in this browser</h2>
      <ul class="known snug" data-testid="known-clusters">
        {#each known as { cluster, invite } (cluster)}
          <li class="card row" data-cluster={cluster}>
            <span class="name">{cluster}</span>
            {#if invite?.sameBrowser}<span class="small soft">this browser only</span>{/if}
            {#if invite === undefined}
              <span class="small soft">Data is kept here, but the link is needed to open it.</span>
            {:else}
              <button onclick={() => open(invite)} aria-label="Open {cluster}">Open</button>
            {/if}
            <button class="plain danger" onclick={() => forget(cluster)} aria-label="Forget {cluster}">Forget</button>
          </li>
        {/each}
      </ul>
    </section>
  {/if}
  <p class="small soft" role="status">{forgotten}</p>

  <footer class="small soft">
    A teaching model of Dynamo, the database that Amazon described in 2007. The link contains the cluster’s secret after
    the <code>#</code>, a part that browsers never send. Whoever has the link can join; nobody else can.
  </footer>
</main>

<style>
  main {
    max-width: 56rem;
  }
  header {
    justify-items: start;
    gap: 0.75rem;
  }
  .brand {
    color: var(--act);
  }
  .lead {
    max-width: 40rem;
  }
  .ways .card {
    padding: 1.5rem;
    align-content: start;
  }
  .near .plain {
    justify-self: start;
    padding: 0;
  }
  .notice {
    padding: 0.5rem 0.75rem;
    border: 1px solid;
    border-radius: var(--round);
  }
  .paste {
    display: flex;
    gap: var(--gap-s);
  }
  .lab {
    padding: 1.5rem;
    gap: var(--gap);
  }
  .lab div {
    flex: 1 1 20rem;
  }
  .refused {
    color: var(--fault);
  }
  .known li {
    padding: var(--gap-s) var(--gap);
  }
  .name {
    flex: 1;
    font-weight: 600;
    overflow-wrap: anywhere;
  }
</style>
