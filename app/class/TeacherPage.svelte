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
  import { PhoneAddress } from "../state/phone-address.svelte.ts";
  import { RareBookState } from "../state/rare-book.svelte.ts";
  import { errorWords, isServer, openingWords } from "../shared/words.ts";
  import AccessPanel from "./AccessPanel.svelte";
  import { ClassAccess } from "./class-access.svelte.ts";
  import ExerciseBoard from "./ExerciseBoard.svelte";
  import GroupsPanel from "./GroupsPanel.svelte";
  import HistoryBoard, { type ShownHistory } from "./HistoryBoard.svelte";
  import JoinCard from "./JoinCard.svelte";
  import JoinPanel from "./JoinPanel.svelte";
  import { markingOf, tasksByPopularity } from "./marking.ts";
  import { READY_PLANS, taskOfStep } from "./plans/plan.ts";
  import PlanPanel from "./plans/PlanPanel.svelte";
  import { SavedPlans } from "./plans/saved-plans.svelte.ts";
  import ReplayForm from "./ReplayForm.svelte";
  import { CALL_MS } from "./roll-call.ts";
  import RoomBoard from "./room/RoomBoard.svelte";
  import Roster from "./Roster.svelte";
  import { shortCode } from "./short-code.svelte.ts";
  import TaskBar from "./TaskBar.svelte";
  import TaskBoard from "./TaskBoard.svelte";
  import type { Task } from "./tasks.ts";
  import { type Taught, taught, taughtClasses } from "./taught.ts";
  import { TeacherState } from "./teacher-state.svelte.ts";
  import TourBoard from "./TourBoard.svelte";

  let given: { openStore: OpenStore; invite: Invite } = $props();

  const CROWD = 45;
  const ASK_MS = 15_000;
  const cluster = untrack(() => new ClusterState(given.openStore, given.invite));
  const invite = untrack(() => ({ ...given.invite, cart: undefined }));
  const shop = fragmentOf({ cluster: invite.cluster, secret: "", light: true, projected: true });
  const address = new PhoneAddress();
  const saved = new SavedPlans();

  let own = $state.raw<Taught>({ invite, atMs: 0, minutes: 45, had: [], unlisted: [] });
  let access = $state.raw<ClassAccess>();
  let room = $state.raw<TeacherState>();
  let fullCode: HTMLDialogElement | undefined = $state();
  /** Hides the settings and the results by name, so that scrolling cannot put them on the projector. */
  let isProjecting = $state(false);
  let showsFullCode = $state(false);
  /** Replaces the task on the projector. It is a copy, so that a student's next check does not change it. */
  let histories = $state.raw<readonly ShownHistory[]>();

  const link = $derived(access?.link.current);
  const forPupils: Invite | undefined = $derived(link && { ...guestInvite(invite, link.grant), class: "pupil" });
  const code = shortCode(invite, () => link?.grant);
  const shortAddress = $derived(new URL("join", address.chosen ?? location.href).href.replace("http://", ""));
  const place = $derived(room?.now.on?.place);
  const marking = $derived(markingOf(place ?? "", room?.questions));
  const rounds = $derived(marking.questions.length);
  const round = $derived(Math.max(0, Math.min(room?.round ?? 0, rounds - 1)));
  const asked = $derived(
    place === undefined || rounds === 0 ? undefined : { place, round, question: marking.questions[round]! },
  );
  const accessError = $derived(access?.failure ?? access?.fault);
  const plans = $derived(new Map([...READY_PLANS, ...saved.all]));
  const planId = $derived(own.plan !== undefined && plans.has(own.plan) ? own.plan : `${own.minutes}`);
  const plan = $derived(plans.get(planId)!);
  const next = $derived(
    plan.steps.map(taskOfStep).find((task) => task && !own.had.includes(task.place) && task.place !== place),
  );
  const pupils = $derived((room?.pupils ?? []).filter(({ isRemoved }) => !isRemoved));
  const here = $derived(pupils.filter(({ id }) => room?.present.includes(id)).length);
  const hasKeeper = $derived(cluster.nodes.some((node) => isServer(node) && node.capacity > 0));
  const isClosed = $derived(cluster.phase === "open" && cluster.status?.state === "closed");

  void cluster.open();
  void saved.load();
  void taughtClasses().then((all) => keep(all.find((one) => one.invite.cluster === invite.cluster) ?? {}));
  onDestroy(() => cluster.dispose());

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
      void new CatalogueState().open(store, stop.signal);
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
    project(undefined);
    const isSaved = await room?.give(on);
    if (isSaved === true && on !== undefined && !own.had.includes(on.place)) keep({ had: [...own.had, on.place] });
  }

  /** A group that is taught again continues the plan with the tasks that it has not answered. */
  function onGroupSwitched(): void {
    keep({ had: tasksByPopularity(pupils) });
    void set(undefined);
  }

  function project(shown: readonly ShownHistory[] | undefined): void {
    histories = shown;
    scrollTo(0, 0);
  }

  function enlarge(): void {
    showsFullCode = true;
    fullCode?.showModal();
  }
</script>

<svelte:window onfocus={() => saved.load()} />
<svelte:head>
  <title>Your class · Tabring</title>
</svelte:head>

{#snippet codes()}
  <JoinCard link={forPupils && address.chosen && address.linkOf(forPupils)} address={shortAddress} code={code.text} />
{/snippet}

<main data-testid="teach-panel">
  <div
    class={["wall", { filled: histories !== undefined || (place !== undefined && place !== "#/lab/room") }]}
    data-testid="teach-wall"
  >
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
      {#if histories !== undefined}
        {#key histories}<HistoryBoard {histories} close={() => project(undefined)} />{/key}
      {:else}
        <TaskBar {room} {next} {set} {shop} isLocked={access.isLocked} />
      {/if}
      {#if accessError !== undefined}
        <p class="card fault" role="alert" data-testid="teach-access-error">
          The students’ access could not be updated. {errorWords(accessError)}
        </p>
      {/if}
      <p class="small optional" role="status">{unconfirmedWords(access.unconfirmed)}</p>
      <!-- A history only hides the stage, because the room's ring would end if it were removed. -->
      <div class={["stage", { joining: place === undefined }]} hidden={histories !== undefined}>
        {#if place === undefined}
          <JoinPanel {access} {address} invite={forPupils} {codes} />
        {:else if place === "#/lab/room"}
          {const students = $derived(
            pupils.map(({ id, person, name }) => ({
              id,
              person,
              name,
              here: room!.present.includes(id),
            })),
          )}
          <RoomBoard store={cluster.store!} group={room.groups[0].id} {students} />
        {:else if rounds > 0 && place.startsWith("#/lab/exercise/")}
          {#key place}<ExerciseBoard {room} {pupils} {place} show={project} />{/key}
        {:else if rounds > 0}
          {#key place}<TaskBoard {room} {pupils} {place} {marking} {round} />{/key}
        {:else if place === "#/lab"}
          <TourBoard />
        {:else}
          <p class="card">Waiting for this task. If another page of a newer release has given it, reload this one.</p>
        {/if}
        <div class="stack">
          {#if place === undefined}<p>Join, type your name, and put a book into your cart.</p>{/if}
          <Roster {room} {pupils} {asked} isStrip={place !== undefined} />
          {#if !hasKeeper && room.present.length >= CROWD}
            <p class="card heed">
              One tab serves at most 48 phones. For more, open the link “Teach a class” that the server prints.
            </p>
          {/if}
        </div>
      </div>
    {/if}
  </div>

  {#if room !== undefined && access !== undefined}
    <div class={["desk", { stack: !isProjecting }]} hidden={isProjecting}>
      <p class="soft">
        Keep this tab open. Answers are saved
        {hasKeeper ? "on the server" : "in the tabs that store the data, such as this one"}.
      </p>
      <PlanPanel {saved} id={planId} {plan} choose={(id: string) => keep({ plan: id })} {place} had={own.had} {set} />
      <div class="tiles" style:--tile="18rem">
        <ReplayForm show={(text: string) => project([{ text }])} />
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
    /* 30 px on a screen of 1920 by 1080. */
    --text: max(1rem, min(2.78vh, 1.9vw));
    --title: calc(1.35 * var(--text));
    --code: min(31vw, 58vh);
    display: flex;
    flex-direction: column;
    gap: 0.3em;
    min-height: 100vh;
    padding: 0 max(var(--gap), 1.2vw) 0.4em;
    font-size: var(--text);
  }
  header {
    gap: 0 var(--gap);
    border-bottom: 1px solid var(--line);
    font-size: max(0.6em, var(--small));
  }
  h1 {
    margin-right: auto;
    font-size: 1.35em;
  }
  header p {
    font-size: 1.35em;
  }
  .stage:not([hidden]) {
    display: grid;
    grid-template-columns: minmax(0, 1fr);
    gap: var(--gap-s) max(var(--gap), 2vw);
  }
  .stage.joining {
    grid-template-columns: minmax(0, 2fr) minmax(0, 1fr);
    align-items: start;
  }
  .desk {
    --code: 10rem;
    grid-template-columns: minmax(0, 1fr);
    padding: var(--gap) max(var(--gap), 2vw) var(--gap-l);
    border-top: 1px solid var(--line);
  }
  /* A task takes exactly one screen, and its drawing and text grow to fill it. */
  @media (width > 50rem) {
    .filled {
      height: 100vh;
      min-height: 32rem;
    }
    .filled .stage {
      flex: 1;
      grid-template-rows: minmax(0, 1fr) auto;
      min-height: 0;
    }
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
    .stage.joining {
      grid-template-columns: minmax(0, 1fr);
    }
  }
</style>
