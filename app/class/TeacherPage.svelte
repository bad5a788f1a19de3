<!--
  The teacher's page. Its first screen is the projector view, which follows the current task; the settings and results
  are below. The page runs its own node, so the class continues without the server.
-->
<script lang="ts">
  import { onDestroy, untrack } from "svelte";
  import NewerVersion from "../components/NewerVersion.svelte";
  import { unconfirmedWords } from "../shared/access-words.ts";
  import { type Invite, fragmentOf, guestInvite } from "../shared/invite.ts";
  import { CatalogueState } from "../state/catalogue.svelte.ts";
  import { ClusterState, type OpenStore } from "../state/cluster.svelte.ts";
  import { DeviceDisk } from "../state/device-disk.ts";
  import { PhoneAddress } from "../state/phone-address.svelte.ts";
  import { RareBookState } from "../state/rare-book.svelte.ts";
  import { errorWords, isServer, openingWords } from "../shared/words.ts";
  import AccessPanel from "./AccessPanel.svelte";
  import { ClassAccess } from "./class-access.svelte.ts";
  import GroupsPanel from "./GroupsPanel.svelte";
  import JoinCard from "./JoinCard.svelte";
  import JoinPanel from "./JoinPanel.svelte";
  import { markingOf, tasksByPopularity } from "./marking.ts";
  import { CALL_MS } from "./roll-call.ts";
  import RoomBoard from "./room/RoomBoard.svelte";
  import Roster from "./Roster.svelte";
  import { shortCode } from "./short-code.svelte.ts";
  import TaskBar from "./TaskBar.svelte";
  import TaskBoard from "./TaskBoard.svelte";
  import TaskChooser from "./TaskChooser.svelte";
  import { PLANS, type Task, taskNamed } from "./tasks.ts";
  import { type Taught, taught, taughtClasses } from "./taught.ts";
  import { TeacherState } from "./teacher-state.svelte.ts";
  import TourBoard from "./TourBoard.svelte";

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
  /** Hides the settings and the results by name, so that scrolling cannot put them on the projector. */
  let isProjecting = $state(false);
  let showsFullCode = $state(false);

  const link = $derived(access?.link.current);
  const forPupils: Invite | undefined = $derived(link && { ...guestInvite(invite, link.grant), class: "pupil" });
  const code = shortCode(invite, () => link?.grant);
  const shortAddress = $derived(new URL("join", address.chosen ?? location.href).href.replace("http://", ""));
  const place = $derived(room?.now.on?.place);
  const rounds = $derived(place === undefined ? 0 : markingOf(place).questions.length);
  const round = $derived(Math.max(0, Math.min(room?.round ?? 0, rounds - 1)));
  const accessError = $derived(access?.failure ?? access?.fault);
  const plan = $derived((PLANS[own.minutes] ?? []).flatMap((id) => taskNamed(id) ?? []));
  const next = $derived(plan.find((task) => !own.had.includes(task.place) && task.place !== place));
  const pupils = $derived((room?.pupils ?? []).filter(({ isRemoved }) => !isRemoved));
  const here = $derived(pupils.filter(({ id }) => room?.present.includes(id)).length);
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
      // Students can neither write the catalogue nor create the rare book's table, so this page does both for them.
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
    if (own.unlisted.length === 0 || room?.list !== "live") return;
    // The old list is cleared only once the group is saved.
    void untrack(() => room?.adoptHidden(own.unlisted))?.then((isSaved) => isSaved && keep({ unlisted: [] }));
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

  /** A group that is taught again continues the plan with the tasks that it has not answered. */
  function onGroupSwitched(): void {
    keep({ had: tasksByPopularity(pupils) });
    void set(undefined);
    scrollTo(0, 0);
  }

  function enlarge(): void {
    showsFullCode = true;
    fullCode?.showModal();
  }
</script>

<svelte:head><title>Your class · Tabring</title></svelte:head>

{#snippet codes()}
  <JoinCard link={forPupils && address.chosen && address.linkOf(forPupils)} address={shortAddress} code={code.text} />
{/snippet}

<main data-testid="teach-panel">
  <div class="wall" data-testid="teach-wall">
    <header class="row">
      <h1 class="breaks">
        Your class{#if room !== undefined}: <bdi>{room.groups[0].name}</bdi>{/if}
      </h1>
      {#if place !== undefined && code.text !== undefined}
        <p class="breaks" data-testid="teach-join-line">Join at {shortAddress} with <strong>{code.text}</strong></p>
      {/if}
      {#if forPupils !== undefined && address.chosen !== undefined}
        <button class="plain" data-testid="teach-enlarge" onclick={enlarge}>Enlarge the code</button>
      {/if}
      <button class="plain" data-testid="teach-project" onclick={() => (isProjecting = !isProjecting)}>
        {isProjecting ? "Show settings" : "Projector view"}
      </button>
      <a class="brand alone" href="#/" target="_blank" rel="noopener">Tabring</a>
    </header>
    <NewerVersion store={cluster.store} />

    {#if cluster.phase === "failed" || isClosed}
      <div class="card fault stack" role="alert">
        <p>{isClosed ? cluster.status?.reason : openingWords(cluster.error)}</p>
        <div><button class="primary" onclick={() => cluster.open()}>Open the class again</button></div>
      </div>
    {:else if room === undefined || access === undefined}
      <p class="card" role="status">Opening your class… {cluster.status?.reason}</p>
    {:else}
      <TaskBar {room} {next} {set} {shop} isLocked={access.isLocked} />
      {#if accessError !== undefined}
        <p class="card fault" role="alert" data-testid="teach-access-error">
          The students’ access could not be updated. {errorWords(accessError)}
        </p>
      {/if}
      <p class="small optional" role="status">{unconfirmedWords(access.unconfirmed)}</p>
      <div class="stage" class:joining={place === undefined}>
        {#if place === undefined}
          <JoinPanel {access} {address} invite={forPupils} {codes} />
        {:else if place === "#/lab/room"}
          {@const students = pupils.map(({ id, person, name }) => ({
            id,
            person,
            name,
            here: room!.present.includes(id),
          }))}
          <RoomBoard store={cluster.store!} group={room.groups[0].id} {students} />
        {:else if rounds > 0}
          {#key place}<TaskBoard {room} {pupils} {place} {round} />{/key}
        {:else if place === "#/lab"}
          <TourBoard />
        {/if}
        <div class="stack">
          {#if place === undefined}<p>Join, type your name, and put a book into your cart.</p>{/if}
          <Roster {room} {pupils} place={rounds > 0 ? place : undefined} {round} />
          {#if !hasKeeper && room.present.length >= CROWD}<p class="card heed">
              One tab serves at most 48 phones. For more, open the link “Teach a class” that the server prints.
            </p>{/if}
        </div>
      </div>
    {/if}
  </div>

  {#if room !== undefined && access !== undefined}
    <div class="desk" class:stack={!isProjecting} hidden={isProjecting}>
      <p class="soft">
        Keep this tab open. Answers are saved {hasKeeper
          ? "on the server"
          : "in the tabs that store the data, such as this one"}.
      </p>
      <div class="tiles" style:--tile="18rem">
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
              <li aria-current={task.place === place ? "step" : undefined}>
                {task.title}
                {own.had.includes(task.place) ? "✓" : ""}
              </li>
            {/each}
          </ol>
        </section>
        <section class="card stack" aria-labelledby="other-title">
          <h2 id="other-title">Something else</h2>
          <TaskChooser {set} />
          <a class="alone" href="#/lab/homework" target="_blank" rel="noopener">Set homework</a>
        </section>
        <AccessPanel {access} pupils={room.everyone} groups={room.groups} {invite} />
        {#if place !== undefined}<JoinPanel {access} {address} invite={forPupils} {codes} />{/if}
      </div>
      <GroupsPanel {room} switched={onGroupSwitched} />
    </div>
  {/if}
</main>

<dialog bind:this={fullCode} aria-label="The code for joining" onclose={() => (showsFullCode = false)}>
  {#if showsFullCode}{@render codes()}{/if}
  <form method="dialog" class="row spread">
    <p class="lead">{here} here</p>
    <button class="primary">Close</button>
  </form>
</dialog>

<style>
  .wall {
    /* Scale the text with the screen width. */
    --text: clamp(1rem, 1.55vw, 2.25rem);
    --title: calc(1.35 * var(--text));
    --code: min(31vw, 58vh);
    display: flex;
    flex-direction: column;
    gap: var(--gap-s);
    min-height: 100vh;
    padding: 0 max(var(--gap), 2vw) var(--gap);
    font-size: var(--text);
  }
  header {
    gap: 0 var(--gap);
    border-bottom: 1px solid var(--line);
    font-size: max(0.75em, var(--small));
  }
  h1 {
    margin-right: auto;
    font-size: var(--text);
  }
  .stage {
    display: grid;
    grid-template-columns: minmax(0, 1fr);
    gap: var(--gap-s) max(var(--gap), 2vw);
  }
  .joining {
    grid-template-columns: minmax(0, 2fr) minmax(0, 1fr);
    align-items: start;
  }
  .desk {
    --code: 10rem;
    grid-template-columns: minmax(0, 1fr);
    padding: var(--gap) max(var(--gap), 2vw) var(--gap-l);
    border-top: 1px solid var(--line);
  }
  ol {
    padding-left: 2em;
    list-style: decimal;
  }
  [aria-current] {
    font-weight: 600;
  }
  dialog[open] {
    --code: min(48vw, 78vh);
    display: grid;
    grid-template-columns: minmax(0, 1fr);
    align-content: center;
    gap: var(--gap);
    width: 100vw;
    height: 100dvh;
    max-width: none;
    max-height: none;
    padding-inline: max(var(--gap), 3vw);
    border: 0;
    background: var(--paper);
    color: var(--ink);
  }
  @media (max-width: 50rem) {
    .wall,
    dialog[open] {
      --code: 22rem;
    }
    .joining {
      grid-template-columns: minmax(0, 1fr);
    }
  }
</style>
