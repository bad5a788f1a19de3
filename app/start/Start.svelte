<!--
  The start page. It says what Tabring is and leads to `#/try`. Below that are the shop, the lab, the pages for classes,
  and the clusters that this browser knows.
-->
<script lang="ts">
  import { forgetSeats, knownSeats, type Seat } from "../class/seats.ts";
  import { type Taught, taught, taughtClasses } from "../class/taught.ts";
  import { fragmentOf, readInvite, type Invite } from "../shared/invite.ts";
  import { manualPage } from "../shared/manual.ts";
  import { forgetInvite, rememberedInvites } from "../shared/remembered.ts";
  import { isOwnAddress, serverAnswers } from "../shared/server.ts";
  import { count, errorWords } from "../shared/words.ts";
  import { foundCluster } from "./found-cluster.ts";
  import { serversShop } from "./servers-shop.ts";
  import TabsFigure from "./TabsFigure.svelte";

  let { open, fault }: { open: (invite: Invite) => void; fault: string | undefined } = $props();

  /** The store is large, so this page appears before it is loaded. */
  const store = () => import("../../src/index.ts");

  let link = $state("");
  let refusal = $state("");
  const refused = $derived(refusal !== "");
  /** A pasted link that points to a different address than this page. */
  let foreign = $state.raw<{ readonly invite: Invite; readonly page: string }>();
  let classes = $state.raw<readonly Taught[]>([]);
  let seats = $state.raw<readonly Seat[]>([]);
  let known = $state.raw<readonly { readonly cluster: string; readonly invite: Invite | undefined }[]>([]);
  let forgotten = $state("");
  /** Assume a server until the check completes, because most people load this page from one. */
  let hasServer = $state(true);

  void listKnown();
  const serverCheck = serverAnswers().then((answers) => (hasServer = answers));

  async function openShop(): Promise<void> {
    open(serversShop() ?? foundCluster((await serverCheck) ? {} : { sameBrowser: true }));
  }

  function mayTeach({ cluster, grant }: Invite): boolean {
    const isPupil = seats.some((seat) => seat.invite.cluster === cluster);
    return grant === undefined && (!isPupil || classes.length > 0);
  }

  async function listKnown(): Promise<void> {
    [classes, seats] = await Promise.all([taughtClasses(), knownSeats()]);
    const invites = [...(await rememberedInvites()), ...seats.map(({ invite }) => invite)];
    const withData = await store()
      .then(({ knownClusters }) => knownClusters())
      .catch(() => []);
    const names = [...new Set([...invites.map((invite) => invite.cluster), ...withData])];
    known = names.map((cluster) => ({ cluster, invite: invites.find((invite) => invite.cluster === cluster) }));
  }

  function join(event: SubmitEvent): void {
    event.preventDefault();
    const reading = readInvite(link);
    foreign = undefined;
    refusal = "";
    if (reading === undefined && link.includes("#/class/"))
      refusal = "This is the address of a teacher’s page. To join the class, use the link below its QR code.";
    else if (reading === undefined)
      refusal = "This has no invite in it: the part from # on is missing. If it is a shortened link, open it instead.";
    else if ("fault" in reading) refusal = `This link cannot be used: ${reading.fault}. Ask for the whole link again.`;
    else if (isElsewhere(reading.page)) foreign = reading;
    else open(reading.invite);
  }

  /** On a phone, a localhost link was copied on the server's computer, so it refers to this page. */
  function isElsewhere(page: string): boolean {
    try {
      const folder = new URL(".", page);
      if (isOwnAddress(folder.hostname) && !isOwnAddress(location.hostname)) return false;
      return folder.href !== new URL(".", location.href).href;
    } catch {
      return false; // only the fragment was pasted
    }
  }

  async function forget(cluster: string): Promise<void> {
    try {
      const { forgetCluster } = await store();
      const question = `This browser may have the only copy of the data of ${cluster}. Delete it for good?`;
      const { held, declined } = await forgetCluster(cluster, { confirm: () => confirm(question) });
      if (declined) return;
      if (held.length === 0) await Promise.all([forgetInvite(cluster), forgetSeats(cluster), taught.forget(cluster)]);
      const holds = held.length === 1 ? "holds its" : "hold their";
      if (held.length === 0) forgotten = `This browser has forgotten ${cluster}.`;
      else forgotten = `${count(held.length, "open tab")} of ${cluster} still ${holds} data. Close them first.`;
    } catch (error) {
      forgotten = errorWords(error);
    }
    await listKnown();
  }
</script>

<svelte:head>
  <title>Tabring: Amazon’s Dynamo, with browser tabs as nodes</title>
</svelte:head>

<main class="stack article">
  {#if fault !== undefined}
    <p class="card fault" role="alert" data-testid="invite-broken">
      The link that brought you here cannot be used: {fault}. Nothing was opened. Copy the whole link again and paste it
      under “Paste an invite link”.
    </p>
  {/if}

  {#if seats[0] !== undefined && classes.length === 0}
    <p><a class="button" href={fragmentOf(seats[0].invite)} data-testid="back-to-class">Back to your class</a></p>
  {/if}

  <header>
    <div class="pitch stack">
      <p class="brand">Tabring</p>
      <h1>Amazon’s Dynamo, with browser tabs as nodes</h1>
      <p class="lead">
        A replicated database that keeps accepting writes when the network fails. Cut one of three nodes off, and see
        why a book that you removed from your cart can come back.
      </p>
      <a class="button way-in" href="#/try" data-testid="to-try">Try it in one minute</a>
      <p class="small soft">It runs in this page. There is nothing to install.</p>
    </div>
    <TabsFigure />
  </header>

  <div class="ways tiles" style:--tile="17rem">
    <section class="stack" aria-labelledby="found-title">
      <h2 class="minor" id="found-title">The shop, in real tabs</h2>
      <p class="soft">A bookshop in which every tab that you open is a node. Close tabs or cut them off as you shop.</p>
      {#if !isSecureContext}
        <p class="heed notice" data-testid="plain-http">
          This page was loaded over plain HTTP, where a browser can join a cluster but cannot start one. Ask for an
          invite link, or open this page on localhost or over HTTPS.
        </p>
      {:else}
        <div class="row">
          <button data-testid={hasServer ? "start-cluster" : "start-same-browser"} onclick={openShop}>
            Open a shop
          </button>
        </div>
        {#if !hasServer}
          <p class="small soft" role="status" data-testid="no-server">
            No server answers here, so only tabs of this browser can join.
          </p>
        {/if}
      {/if}
    </section>

    <section class="stack" aria-labelledby="lab-title">
      <h2 class="minor" id="lab-title">The course and the lab</h2>
      <p class="soft">
        Seven units, from consistent hashing to consensus. Break a simulated cluster, and write its nodes.
      </p>
      <div class="row">
        <a class="button plain" href="#/lab/lessons" data-testid="to-lessons">Take the course</a>
        <a class="button plain" href="#/lab" data-testid="to-lab">Open the lab</a>
        <a class="button plain" href={manualPage("course")}>Read the manual</a>
      </div>
    </section>

    <section class="stack" aria-labelledby="teach-title">
      <h2 class="minor" id="teach-title">In class</h2>
      <p class="soft">
        Students answer on their own devices while you project the results. Homework is a link.
        {#if !isSecureContext}To teach, open the link that the server prints.{/if}
      </p>
      <div class="row">
        <a class="button plain" href="#/join" data-testid="to-join">Join a class</a>
        {#if classes[0] !== undefined}
          <a
            class="button plain"
            href={fragmentOf({ ...classes[0].invite, projected: true })}
            data-testid="continue-class"
          >
            Continue your class
          </a>
        {/if}
        {#if isSecureContext}
          <button
            data-testid="start-class"
            onclick={() => open(foundCluster({ class: "teacher", sameBrowser: !hasServer }))}
          >
            {classes.length === 0 ? "Teach a class" : "New class"}
          </button>
        {/if}
        <a class="button plain" href="#/lab/homework" data-testid="to-homework">Set homework</a>
      </div>
    </section>
  </div>

  <div class="ways">
    <form class="stack" onsubmit={join} aria-labelledby="join-title">
      <h2 class="minor" id="join-title">Paste an invite link</h2>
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
          {refusal}
        </p>
      {:else if foreign !== undefined}
        {const { invite, page } = $derived(foreign)}
        <p class="breaks" role="alert" data-testid="invite-foreign">This link belongs to another address: {page}</p>
        <div class="row">
          <a class="button" href={page + fragmentOf(invite)} rel="noreferrer">Open it there</a>
          <button type="button" onclick={() => open(invite)}>Try it here</button>
        </div>
      {/if}
    </form>
  </div>

  {#if known.length > 0}
    <section class="stack" aria-labelledby="known-title">
      <h2 class="minor" id="known-title">Known in this browser</h2>
      <ul class="known snug" data-testid="known-clusters">
        {#each known as { cluster, invite } (cluster)}
          <li class="card row" data-cluster={cluster}>
            <span class="name">{cluster}</span>
            {#if invite?.sameBrowser}<span class="small soft">this browser only</span>{/if}
            {#if invite === undefined}
              <span class="small soft">Data is kept here, but the link is needed to open it.</span>
            {:else}
              <button onclick={() => open(invite)} aria-label="Open {cluster}">Open</button>
              {#if mayTeach(invite)}
                <button onclick={() => open({ ...invite, class: "teacher" })} aria-label="Teach with {cluster}">
                  Teach
                </button>
              {/if}
            {/if}
            <button class="plain danger" onclick={() => forget(cluster)} aria-label="Forget {cluster}">Forget</button>
          </li>
        {/each}
      </ul>
    </section>
  {/if}
  <p class="small soft" role="status">{forgotten}</p>

  <footer class="small soft">
    Tabring is an independent implementation of the design that Amazon published in 2007. An invite link contains the
    cluster’s secret after the <code>#</code>, a part that browsers never send. Whoever has the link can join; nobody
    else can. Class links and read-only cart links are guest links, which do not contain the secret.
  </footer>
</main>

<style>
  header {
    display: grid;
    gap: var(--gap-l);
    align-items: center;
    justify-items: center;
  }
  .pitch {
    justify-items: start;
  }
  h1 {
    font-size: clamp(2rem, 4vw, 2.75rem);
  }
  .brand {
    color: var(--act);
  }
  a.way-in {
    min-height: 3.5rem;
    padding: 0 var(--gap-l);
    font-size: var(--lead);
  }
  @media (min-width: 48rem) {
    header {
      grid-template-columns: 3fr 2fr;
      padding-block: var(--gap);
    }
  }
  .ways {
    gap: var(--gap-l);
    padding-top: var(--gap-l);
    border-top: 1px solid var(--line);
  }
  .ways .stack {
    gap: var(--gap-s);
  }
  .ways button,
  .ways a.button {
    padding-inline: 0.75rem;
    font-size: 0.875rem;
  }
  .ways button {
    background: none;
    color: var(--act);
  }
  form {
    max-width: 36rem;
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
