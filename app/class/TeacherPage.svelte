<!-- The teacher's page, designed for a projector. It runs its own node, so the class continues without the server. -->
<script lang="ts">
  import { onDestroy, untrack } from "svelte";
  import LocalAddress from "../components/LocalAddress.svelte";
  import NewerVersion from "../components/NewerVersion.svelte";
  import QrCode from "../components/QrCode.svelte";
  import { unconfirmedWords } from "../shared/access-words.ts";
  import { type Invite, fragmentOf, guestInvite } from "../shared/invite.ts";
  import { CatalogueState } from "../state/catalogue.svelte.ts";
  import { ClusterState, type OpenStore } from "../state/cluster.svelte.ts";
  import { DeviceDisk } from "../state/device-disk.ts";
  import { PhoneAddress } from "../state/phone-address.svelte.ts";
  import { RareBookState } from "../state/rare-book.svelte.ts";
  import { errorWords, isServer, openingWords } from "../shared/words.ts";
  import AccessPanel from "./AccessPanel.svelte";
  import AllAnswers from "./AllAnswers.svelte";
  import { ClassAccess } from "./class-access.svelte.ts";
  import { CALL_MS } from "./roll-call.ts";
  import RoomBoard from "./room/RoomBoard.svelte";
  import Roster from "./Roster.svelte";
  import TaskBoard from "./TaskBoard.svelte";
  import TaskChooser from "./TaskChooser.svelte";
  import { PLANS, type Task, taskNamed } from "./tasks.ts";
  import { type Taught, taught, taughtClasses } from "./taught.ts";
  import { TeacherState } from "./teacher-state.svelte.ts";

  let given: { openStore: OpenStore; invite: Invite } = $props();

  const CROWD = 45;
  const ASK_MS = 15_000;
  const cluster = untrack(() => new ClusterState(given.openStore, given.invite));
  const invite = untrack(() => ({ ...given.invite, cart: undefined }));
  const shop = fragmentOf({ cluster: invite.cluster, secret: "", light: true, projected: true });
  const disk = new DeviceDisk(invite.cluster);
  const address = new PhoneAddress();

  let own = $state.raw<Taught>({ invite, atMs: 0, minutes: 45, had: [], unlisted: [] });
  let access = $state.raw<ClassAccess>();
  let room = $state.raw<TeacherState>();
  let fullCode: HTMLDialogElement | undefined = $state();
  let showsWayBack = $state(false);
  let showsFullCode = $state(false);

  const link = $derived(access?.link.current);
  const forPupils: Invite | undefined = $derived(link && { ...guestInvite(invite, link.grant), class: "pupil" });
  const accessError = $derived(access?.failure ?? access?.fault);
  const plan = $derived((PLANS[own.minutes] ?? []).flatMap((id) => taskNamed(id) ?? []));
  const next = $derived(plan.find(({ place }) => !own.had.includes(place) && place !== room?.now.on?.place));
  const pupils = $derived((room?.pupils ?? []).filter(({ id, isRemoved }) => !isRemoved && !own.unlisted.includes(id)));
  const hasKeeper = $derived(cluster.nodes.some((node) => isServer(node) && node.capacity > 0));
  const isClosed = $derived(cluster.phase === "open" && cluster.status?.state === "closed");

  void cluster.open();
  void taughtClasses().then((all) => keep(all.find((one) => one.invite.cluster === invite.cluster) ?? {}));
  onDestroy(() => {
    cluster.dispose();
    disk.close();
  });

  $effect(() => {
    if (invite.sameBrowser === true) return;
    void address.ask();
    const timer = setInterval(() => void address.ask(), ASK_MS);
    return () => clearInterval(timer);
  });

  $effect(() => {
    const store = cluster.ready && !isClosed ? cluster.store : undefined;
    if (store === undefined) return;
    const stop = new AbortController();
    const opened = untrack(() => new TeacherState(store, stop.signal));
    const timer = setInterval(() => opened.call(), CALL_MS);
    room = opened;
    untrack(() => {
      access = new ClassAccess(store, stop.signal);
      // Pupils can neither write the catalogue nor create the rare book's table, so this page does both for them.
      void new CatalogueState(store, disk, stop.signal).open();
      void new RareBookState(store, invite.cluster, stop.signal).follow();
    });
    return () => {
      clearInterval(timer);
      stop.abort();
      room = access = undefined;
    };
  });

  $effect(() => {
    const unlisted = own.unlisted.filter((id) => room?.present.includes(id) !== true);
    if (unlisted.length < own.unlisted.length) keep({ unlisted });
  });

  function keep(change: Partial<Taught>): void {
    own = { ...own, ...change, invite, atMs: Date.now() };
    void taught.keep(invite.cluster, own);
  }

  /** Without a task the class goes to the shop. */
  async function set(on: Task | undefined): Promise<void> {
    const isSaved = await room?.give(on);
    if (isSaved === true && on !== undefined && !own.had.includes(on.place)) keep({ had: [...own.had, on.place] });
  }

  function startOver(): void {
    keep({ had: [], unlisted: room?.pupils.map(({ id }) => id) ?? [] });
    void set(undefined);
  }

  function enlarge(): void {
    showsFullCode = true;
    fullCode?.showModal();
  }
</script>

<svelte:head><title>Your class · Tabring</title></svelte:head>

<main class="stack" data-testid="teach-panel">
  <header class="row">
    <h1>Your class</h1>
    <p class="soft">
      {#if room !== undefined}Keep this tab open. Answers are saved {hasKeeper
          ? "on the server"
          : "in the tabs that store the data, such as this one"}.{/if}
    </p>
    <a class="brand alone" href="#/" target="_blank" rel="noopener">Tabring</a>
  </header>
  <NewerVersion store={cluster.store} />

  {#if room?.now.on?.place === "#/lab/room" && cluster.store !== undefined}
    {@const students = pupils.map(({ id, person, name }) => ({ id, person, name, here: room!.present.includes(id) }))}
    <RoomBoard store={cluster.store} group={room.groups[0].id} {students} />
  {/if}

  <div class="wall">
    <section class="snug join" aria-label="Joining">
      {#if forPupils !== undefined}
        {#if address.chosen !== undefined}
          <QrCode text={address.linkOf(forPupils)} label="The link for your class" />
        {:else if invite.sameBrowser}
          <p class="card heed">
            This class has no server, so only tabs of this browser can join. For phones, run <code>npm start</code>.
          </p>
        {/if}
        <LocalAddress {address} />
        <div class="row">
          {#if address.chosen !== undefined}<button data-testid="teach-enlarge" onclick={enlarge}>
              Enlarge the code
            </button>{/if}
          <a class="button plain" href={fragmentOf(forPupils)} target="_blank" rel="noopener">Try it as a pupil</a>
          <button data-testid="teach-close-link" disabled={access?.isBusy} onclick={() => access?.closeLink()}>
            Close to newcomers
          </button>
        </div>
      {:else if access?.link.isEnded}
        <div class="card stack" role="status" data-testid="teach-closed">
          <h2>Closed to newcomers</h2>
          <p>Pupils who have joined stay in the class, and can come back in the same browser.</p>
          <button data-testid="teach-open-link" disabled={access.isBusy} onclick={() => access?.openLink()}>
            Open with a new code
          </button>
          {#if address.chosen !== undefined}
            <!-- Pupils may have joined by different links. The start page knows which one each browser has. -->
            <details bind:open={showsWayBack}>
              <summary data-testid="teach-way-back">A code for coming back</summary>
              {#if showsWayBack}<QrCode text={address.chosen} label="The start page" />{/if}
              <p>Scan it, and press “Back to your class”.</p>
            </details>
          {/if}
        </div>
      {:else if access !== undefined}
        <p class="card" role="status">Preparing the code…</p>
      {/if}
    </section>

    <div class="stack">
      {#if cluster.phase === "failed" || isClosed}
        <div class="card fault stack" role="alert">
          <p>{isClosed ? cluster.status?.reason : openingWords(cluster.error)}</p>
          <div><button class="primary" onclick={() => cluster.open()}>Open the class again</button></div>
        </div>
      {:else if room === undefined}
        <p class="card" role="status">Opening your class… {cluster.status?.reason}</p>
      {:else}
        <TaskBoard {room} {pupils} {next} {set} {shop} isLocked={access?.isLocked === true} />
        {#if accessError !== undefined}
          <p class="card fault" role="alert" data-testid="teach-access-error">
            The pupils’ access could not be updated. {errorWords(accessError)}
          </p>
        {/if}
        <p class="small optional" role="status">{unconfirmedWords(access?.unconfirmed ?? 0)}</p>
        <Roster {room} {pupils} />
        {#if !hasKeeper && room.present.length >= CROWD}<p class="card heed">
            One tab serves at most 48 phones. For more, open the link “Teach a class” that the server prints.
          </p>{/if}
      {/if}
    </div>
  </div>

  {#if room !== undefined}
    <div class="tiles" style:--tile="20rem">
      <section class="card stack" aria-labelledby="plan-title">
        <h2 id="plan-title">Lesson plan</h2>
        <div class="row">
          {#each Object.keys(PLANS).map(Number) as minutes (minutes)}
            <label class="check">
              <input
                type="radio"
                name="plan"
                checked={own.minutes === minutes}
                onchange={() => keep({ minutes })}
              />{minutes} minutes
            </label>
          {/each}
        </div>
        <ol>
          {#each plan as task (task.place)}
            <li aria-current={task.place === room.now.on?.place ? "step" : undefined}>
              {task.title}
              {own.had.includes(task.place) ? "✓" : ""}
            </li>
          {/each}
        </ol>
        <div><button data-testid="teach-start-over" onclick={startOver}>Start over with a new group</button></div>
        <p class="small soft">The plan begins again, and pupils who are away leave the list. All answers stay.</p>
      </section>
      <section class="card stack" aria-labelledby="other-title">
        <h2 id="other-title">Something else</h2>
        <TaskChooser {set} />
      </section>
      {#if access !== undefined}<AccessPanel {access} pupils={room.pupils} {invite} />{/if}
    </div>
    <AllAnswers pupils={room.pupils} />
  {/if}
</main>

<dialog bind:this={fullCode} aria-label="The code for joining" onclose={() => (showsFullCode = false)}>
  {#if showsFullCode && forPupils !== undefined}<QrCode
      text={address.linkOf(forPupils)}
      label="The link for your class"
    />{/if}
  <form method="dialog" class="stack">
    <h2>Scan to join</h2>
    <p class="lead">{room?.present.length ?? 0} here</p>
    <button class="primary">Close</button>
  </form>
</dialog>

<style>
  main {
    /* Scale the text with the screen width. */
    --text: clamp(1rem, 1.4vw, 2rem);
    --title: calc(1.5 * var(--text));
    --code: 100%;
    padding: var(--gap-s) max(var(--gap), 2vw) var(--gap-l);
    grid-template-columns: minmax(0, 1fr);
    font-size: var(--text);
  }
  header {
    gap: 0 var(--gap);
    justify-content: space-between;
    align-items: baseline;
  }
  header p {
    flex: 1 1 14rem;
    font-size: 0.85em;
  }
  h1 {
    font-size: var(--title);
  }
  .wall {
    display: grid;
    grid-template-columns: min(34%, 66vh) minmax(0, 1fr);
    gap: max(var(--gap), 2vw);
    align-items: start;
  }
  ol {
    padding-left: 2em;
    list-style: decimal;
  }
  [aria-current] {
    font-weight: 600;
  }
  dialog[open] {
    --code: 100%;
    display: grid;
    grid-template-columns: min(70vw, 86vh) auto;
    place-content: center;
    align-items: center;
    gap: var(--gap-l);
    width: 100vw;
    height: 100dvh;
    max-width: none;
    max-height: none;
    border: 0;
    background: var(--paper);
    color: var(--ink);
  }
  @media (max-width: 50rem) {
    .wall,
    dialog[open] {
      grid-template-columns: minmax(0, 1fr);
    }
    header p,
    .join {
      order: 1;
    }
  }
</style>
