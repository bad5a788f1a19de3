<!-- The class bar above each of a student's pages: name, current task, and delivery status of the answer. -->
<script lang="ts">
  import { onDestroy, untrack } from "svelte";
  import type { Store } from "../../src/client/api.ts";
  import NewerVersion from "../components/NewerVersion.svelte";
  import NoAccess from "../components/NoAccess.svelte";
  import { accessNotice } from "../shared/access-words.ts";
  import { PUPIL } from "../shared/roles.ts";
  import { fragmentOf } from "../shared/invite.ts";
  import { fragmentBig } from "../lab/place.ts";
  import type { OpenStore } from "../state/cluster.svelte.ts";
  import { errorWords } from "../shared/words.ts";
  import { DELIVERY_WORDS, desk } from "./desk.svelte.ts";
  import NameForm from "./NameForm.svelte";
  import { connectPupil } from "./pupil-line.ts";
  import { PupilState } from "./pupil-state.svelte.ts";
  import { lastVote } from "./pupil.ts";
  import { CALL_MS } from "./roll-call.ts";
  import { type Seat, keepSeat, knownSeats, seatInGroup } from "./seats.ts";
  import StopNotice from "./StopNotice.svelte";

  type Props = { openStore: OpenStore; seat: Seat; hash: string; left: () => void; sit: (seat: Seat) => void };
  let { openStore, seat: first, hash, left, sit }: Props = $props();

  let seat = untrack(() => first);
  const shop = fragmentOf(seat.invite);
  const stop = new AbortController();
  const me = new PupilState(seat, keep);
  let visibility = $state(document.visibilityState);
  let store = $state.raw<Store>();
  let trouble = $state("");
  let isFull = $state(false);
  let showsMore = $state(false);

  const notice = $derived(accessNotice(me.guest, PUPIL));
  const task = $derived(me.otherGroup === undefined ? me.now?.on : undefined);
  const isHeldBack = $derived(me.guest !== undefined && me.now?.frozen === true && me.backlog === "waiting");
  const place = $derived(task?.place ?? "");
  const round = $derived(desk.shown?.place === place ? desk.shown.round : (me.hold?.round ?? 0));
  const hasVoted = $derived(lastVote(me.answerTo(place), round) !== undefined);
  const delivery = $derived(me.backlog ?? (hasVoted ? me.deliveryOf(place) : undefined));
  const isThere = $derived(task === undefined ? hash.startsWith("#/shop") : fragmentBig(hash, false) === task.place);

  keepSeat(seat);
  desk.seat(me, stop.signal);
  connectPupil(
    me,
    untrack(() => openStore),
    seat.invite,
    stop.signal,
  ).then(
    (opened) => {
      if (!stop.signal.aborted) desk.store = store = opened;
    },
    (error: unknown) => (trouble = errorWords(error)),
  );
  const timer = setInterval(() => me.tick(), CALL_MS);
  onDestroy(() => {
    clearInterval(timer);
    stop.abort();
  });
  // Preload, so that the next task opens even if the server is down. The lab reports load errors when it opens.
  void Promise.allSettled([
    import("../lab/Lab.svelte"),
    import("../lab/LearnPages.svelte"),
    import("./QuestionPage.svelte"),
  ]);

  function keep(change: Partial<Seat>): void {
    const before = seat;
    seat = { ...seat, seenAtMs: Date.now(), ...change };
    keepSeat(seat, before);
  }

  function leave(): void {
    stop.abort();
    keep({ seenAtMs: 0 });
    left();
  }

  async function joinGroup(): Promise<void> {
    const other = await seatInGroup(seat, me.otherGroup!);
    isFull = other === undefined;
    if (other === undefined || stop.signal.aborted) return;
    stop.abort();
    sit(other);
  }

  function rename(name: string, number: string): void {
    me.rename(name, number);
    showsMore = false;
  }

  // The notice is at the top of the page, where a student who is working further down would miss it.
  const isRefused = $derived(notice !== undefined || me.otherGroup !== undefined);
  $effect(() => {
    if (isRefused) scrollTo(0, 0);
  });

  // Open a new task once, in the visible tab. After that, the student is free to navigate elsewhere.
  $effect(() => {
    // A teacher's page that has not loaded the class state yet sends roll calls with sequence number 0.
    if (me.now === undefined || (me.now.n === 0 && seat.followed !== undefined)) return;
    if (visibility !== "visible" || place === seat.followed || me.otherGroup !== undefined) return;
    const leads = seat.followed !== undefined;
    keep({ followed: place });
    if (!leads) return;
    location.hash = task?.place ?? shop;
    scrollTo(0, 0);
  });

  // Another tab that has since been frozen or closed may have left an answer unsent.
  $effect(() => {
    if (visibility !== "visible") return;
    void knownSeats().then((all) => {
      for (const { pupil } of all) if (pupil.id === seat.pupil.id && !stop.signal.aborted) me.take(pupil);
    });
  });
</script>

<svelte:document bind:visibilityState={visibility} />

<section
  aria-label="Your class"
  class={{ heed: notice === undefined && (me.isTeacherAway || me.backlog !== undefined) }}
  data-testid="pupil"
  data-delivery={delivery}
>
  <div class="line">
    <p class="small" role="status">
      {#if notice !== undefined}
        Not connected to the class.
      {:else if me.otherGroup !== undefined}
        Your group’s session has ended.
      {:else if isHeldBack}
        Your answer is sent when your teacher continues the class.
      {:else if me.now === undefined && trouble !== ""}
        {trouble}
      {:else if me.backlog !== undefined}
        {DELIVERY_WORDS[me.backlog]}
      {:else if me.isTeacherAway}
        Your teacher’s page does not answer. You can work on.
      {:else if me.now === undefined}
        Looking for your class…
      {:else if me.isLate(place, round)}
        Your last vote arrived after the answer was revealed, so it does not count.
      {:else if delivery !== undefined}
        {DELIVERY_WORDS[delivery]}
      {:else if task === undefined}
        You are in the class. Tasks open here by themselves.
      {:else if me.isClosed(place, round)}
        Your teacher has revealed the answer, so a vote no longer counts.
      {:else}
        Your task: <strong>{task.title}</strong>
      {/if}
    </p>
    {#if me.now !== undefined && !isThere && !isRefused}
      <a class="alone small" href={task?.place ?? shop} data-testid="pupil-on">
        To the {task === undefined ? "shop" : "task"}
      </a>
    {/if}
    <button class="plain" aria-expanded={showsMore} data-testid="pupil-more" onclick={() => (showsMore = !showsMore)}>
      {me.name}
    </button>
  </div>
  {#if notice !== undefined}
    <div class="notice"><NoAccess {notice} /></div>
  {:else if me.otherGroup !== undefined}
    <div class="notice card heed snug" data-testid="pupil-other-group">
      <p class="breaks">
        Your teacher is now teaching <strong><bdi>{me.otherGroup.name}</bdi></strong>. Your earlier answers are saved.
        New answers count only if you join this group.
      </p>
      <button class="primary breaks" onclick={joinGroup}>Join it as {me.pupil.name}</button>
      {#if isFull}
        <p class="bad" role="alert">This browser has no room for another student. Use another browser or device.</p>
      {/if}
    </div>
  {/if}
  <!-- The shop shows its own copy of this notice. -->
  <div hidden={hash.startsWith("#/shop")}><NewerVersion {store} /></div>
  {#if showsMore}
    <div class="more snug">
      <NameForm label="Your name" action="Save" primary={false} known={me.pupil} named={rename} />
      <div class="spread">
        <a class="alone" href={shop} data-testid="pupil-shop" onclick={() => (showsMore = false)}>Open the shop</a>
        <button class="plain" data-testid="pupil-leave" onclick={leave}>Leave the class</button>
      </div>
      {#if me.backlog === "waiting"}<p class="small">If you leave now, your answer is sent when you join again.</p>{/if}
    </div>
  {/if}
</section>

<StopNotice stopped={me.now?.frozen === true && !isRefused} isTeacherAway={me.isTeacherAway} />

<style>
  section {
    padding: 0 var(--gap);
    border-bottom: 1px solid var(--line);
  }
  .line {
    display: flex;
    gap: var(--gap-s);
    align-items: center;
  }
  .line p {
    flex: 1;
    line-height: 1.25;
  }
  .line button {
    max-width: 35%;
    min-width: var(--touch);
    overflow: hidden;
    text-overflow: ellipsis;
    white-space: nowrap;
  }
  .notice {
    max-width: 36rem;
    margin: 0 auto var(--gap);
  }
  .more {
    max-width: 24rem;
    margin-left: auto;
    padding-block: var(--gap-s);
  }
</style>
