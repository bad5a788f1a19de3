<!-- The start page: start a cluster or a class, join one by its link, or return to a known one. -->
<script lang="ts">
  import { forgetSeats, knownSeats, type Seat } from "../class/seats.ts";
  import { type Taught, taught, taughtClasses } from "../class/taught.ts";
  import Bookshelf from "../components/Bookshelf.svelte";
  import { fragmentOf, newInvite, readInvite, type Invite } from "../shared/invite.ts";
  import { forgetInvite, rememberedInvites, rememberTabFact } from "../shared/remembered.ts";
  import { isOwnAddress, serverAnswers } from "../shared/server.ts";
  import { count, errorWords } from "../shared/words.ts";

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
  void serverAnswers().then((answers) => (hasServer = answers));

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

  function found(place: Pick<Invite, "sameBrowser" | "class">): void {
    const invite = { ...newInvite(), ...place };
    rememberTabFact(invite.cluster, "founding", "yes");
    open(invite);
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
      const { held } = await forgetCluster(cluster);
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

<main class="stack article">
  <header class="stack">
    <Bookshelf />
    <p class="brand">Tabring Books</p>
    <h1>A bookshop that lives in your browser tabs</h1>
    <p class="lead">
      Every open tab keeps a share of the shop’s data and copies it to other tabs, so you can close a tab or cut its
      network without losing saved data.
    </p>
  </header>

  {#if fault !== undefined}
    <p class="card fault" role="alert" data-testid="invite-broken">
      The link that brought you here cannot be used: {fault}. Nothing was opened. Copy the whole link again and paste it
      below.
    </p>
  {/if}

  {#if seats[0] !== undefined && classes.length === 0}
    <p><a class="button" href={fragmentOf(seats[0].invite)} data-testid="back-to-class">Back to your class</a></p>
  {/if}

  <div class="ways tiles" style:--tile="20rem">
    <section class="card stack" aria-labelledby="found-title">
      <h2 id="found-title">Start a new cluster</h2>
      <p class="soft">
        A cluster is a group of tabs that share one shop. Open its link in more tabs, and cut some connections.
      </p>
      {#if !isSecureContext}
        <p class="heed notice" data-testid="plain-http">
          This page came by plain http, where a browser can join a cluster but cannot start one. Ask for an invite link,
          or open this page at localhost or by https.
        </p>
      {:else if hasServer}
        <button class="primary" data-testid="start-cluster" onclick={() => found({})}>Start a new cluster</button>
      {:else}
        <p class="heed notice" role="status" data-testid="no-server">
          No server answers here. This page was served as plain files, or its server is down.
        </p>
      {/if}
      {#if isSecureContext}
        <div class="near tight">
          <button
            class={hasServer ? "plain" : "primary"}
            data-testid="start-same-browser"
            aria-describedby="near-words"
            onclick={() => found({ sameBrowser: true })}
          >
            Start in this browser only
          </button>
          <p class="small soft" id="near-words">
            Needs no server: the tabs of this browser find each other by themselves, and no other device can join.
          </p>
        </div>{/if}
    </section>

    <section class="card stack" aria-labelledby="teach-title">
      <div class="stack">
        <h2 id="teach-title">For teachers</h2>
        <p class="soft">
          A page for the projector: pupils join by a QR code, get tasks on their phones, and you see who has answered.
          {#if !isSecureContext}Open it by the link that the server prints.{/if}
        </p>
      </div>
      {#if classes[0] !== undefined}
        <a class="button" href={fragmentOf({ ...classes[0].invite, projected: true })} data-testid="continue-class">
          Continue your class
        </a>
      {/if}
      {#if isSecureContext}
        <button
          class:primary={classes.length === 0}
          data-testid="start-class"
          onclick={() => found({ class: "teacher", sameBrowser: !hasServer })}
        >
          {classes.length === 0 ? "Teach a class" : "New class"}
        </button>
      {/if}
    </section>

    <section class="card stack" aria-labelledby="lab-title">
      <div class="stack">
        <h2 id="lab-title">How does it work?</h2>
        <p class="soft">
          A lab where you can take a cluster apart, and seventeen short lessons. It runs in this page and needs no other
          tab and no server.
        </p>
      </div>
      <a class="button" href="#/lab/lessons" data-testid="to-lessons">Take a lesson</a>
      <a class="button plain" href="#/lab" data-testid="to-lab">Open the lab</a>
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
          {refusal}
        </p>
      {:else if foreign !== undefined}
        {@const { invite, page } = foreign}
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
              {#if mayTeach(invite)}<button
                  onclick={() => open({ ...invite, class: "teacher" })}
                  aria-label="Teach with {cluster}"
                >
                  Teach
                </button>{/if}
            {/if}
            <button class="plain danger" onclick={() => forget(cluster)} aria-label="Forget {cluster}">Forget</button>
          </li>
        {/each}
      </ul>
    </section>
  {/if}
  <p class="small soft" role="status">{forgotten}</p>

  <footer class="small soft">
    A teaching model of Dynamo, the database that Amazon described in 2007. An invite link contains the cluster’s secret
    after the <code>#</code>, a part that browsers never send. Whoever has the link can join; nobody else can. Class
    links and read-only cart links are guest links, which do not contain the secret.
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
  .ways a.button {
    justify-content: center;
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
