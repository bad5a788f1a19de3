<!-- The teacher's side of the shared cluster, for a projector: the nodes, the story so far, and the controls. -->
<script lang="ts">
  import { untrack } from "svelte";
  import type { Store } from "../../../src/client/api.ts";
  import { RoomHost, type Student } from "./room-host.svelte.ts";
  import { NODES_MAX, SIDES } from "./room-messages.ts";
  import RoomRing from "./RoomRing.svelte";
  import RoomStory from "./RoomStory.svelte";
  import { NODES_MIN } from "./shared-ring.ts";
  import "./room.css";

  let props: { store: Store; group: string; students: readonly Student[] } = $props();

  const PASS_MS = 100;
  /** In session storage: the group for which this tab has started a run. */
  const STARTED = "tabring-room-started";

  let host = $state.raw<RoomHost>();
  let hadRun = $state(false);
  let section: HTMLElement | undefined = $state();

  // These are derived so that the run ends only if their values change.
  const store = $derived(props.store);
  const group = $derived(props.group);
  const board = $derived(host?.board);
  const present = $derived(new Set(props.students.filter(({ here }) => here).map(({ id }) => id)));
  const isCut = $derived(board?.phase === "cut");
  const smallest = $derived(Math.min(...SIDES.map((side) => board?.sides[side].size ?? 0)));

  $effect(() => {
    const stop = new AbortController();
    const [ownStore, ownGroup] = [store, group];
    const opened = untrack(() => new RoomHost(ownStore, () => props.students, stop.signal));
    let passedAt = performance.now();
    const timer = setInterval(() => {
      const elapsedMs = performance.now() - passedAt;
      passedAt += elapsedMs;
      opened.pass(elapsedMs);
    }, PASS_MS);
    host = opened;
    try {
      hadRun = sessionStorage.getItem(STARTED) === ownGroup;
    } catch {
      // Storage is blocked. The page still shows that the cluster has to be started.
    }
    return () => {
      clearInterval(timer);
      stop.abort();
    };
  });

  function start(): void {
    host?.start();
    hadRun = false;
    try {
      sessionStorage.setItem(STARTED, group);
    } catch {
      // Storage is blocked or full.
    }
    // The button that had the focus is about to disappear.
    section?.focus({ preventScroll: true });
    requestAnimationFrame(() => section?.scrollIntoView({ block: "nearest" }));
  }

  function startOver(): void {
    if (confirm("Start over with an empty cart and the students who are here now?")) start();
  }
</script>

<section bind:this={section} tabindex="-1" aria-label="The shared cluster" data-testid="room" data-phase={board?.phase}>
  {#if board === undefined}
    <div class="card stack">
      <p>Every student gets a node of one simulated cluster, which stores a cart for the whole class.</p>
      <p role="status" data-testid="room-lobby">
        {#if host?.runsElsewhere}
          <strong>The cluster is running in another tab.</strong> Starting it here ends that run.
        {:else if hadRun}
          <strong>The last run ended when this page was reloaded or left the task.</strong> A new run has an empty cart.
        {/if}
        {#if present.size < NODES_MIN}The cluster needs at least {NODES_MIN} students.{/if}
      </p>
      <div>
        <button class="primary" data-testid="room-start" disabled={present.size < NODES_MIN} onclick={start}>
          Start the cluster{present.size < NODES_MIN ? "" : ` with ${Math.min(present.size, NODES_MAX)} nodes`}
        </button>
      </div>
    </div>
  {:else}
    <div class="board">
      <div class="stage"><RoomRing {board} {present} /></div>
      <div class="panel">
        <button
          class={{ primary: board.phase !== "found" && !(board.phase === "healed" && board.hasConflict) }}
          data-testid="room-cut"
          disabled={smallest === 0}
          onclick={() => host?.control((ring) => (isCut ? ring.heal() : ring.cut()))}
        >
          {isCut ? "Heal the network" : "Cut the room in two"}
        </button>
        <div class="sides">
          {#each SIDES as side (side)}
            {const { size, writes } = $derived(board.sides[side])}
            <p data-side={side} data-testid="room-{side}">
              <strong>{side === "left" ? "● Left" : "■ Right"}: {size}</strong>
              {#if isCut}<br />{writes} {writes === 1 ? "write" : "writes"}{/if}
            </p>
          {/each}
        </div>
        <RoomStory {board} />
        {#if smallest === 0}
          <p class="card heed small">Everyone is on one side. Press “Split evenly” before you cut.</p>
        {:else if smallest < board.quorum && (isCut || board.phase === "whole")}
          <p class="card heed small" data-testid="room-too-small">
            A side with one node cannot reach a quorum of 2 during a cut. With R = W = 1 it can.
          </p>
        {/if}
        {#if board.nodes.length === NODES_MAX && present.size > NODES_MAX}
          <p class="card heed small">
            The cluster is full with {NODES_MAX} nodes. The other students can work in pairs.
          </p>
        {/if}
        <ol class="news" aria-label="The latest requests" data-testid="room-news">
          {#each board.news as { id, name, words } (id)}
            <li><bdi>{name}</bdi> <span>{words}</span></li>
          {/each}
        </ol>
        <div class="row controls">
          <select
            aria-label="Quorum"
            data-testid="room-quorum"
            value={board.quorum}
            onchange={({ currentTarget }) => host?.control((ring) => (ring.quorum = Number(currentTarget.value)))}
          >
            {#each [1, 2] as quorum (quorum)}<option value={quorum}>R = W = {quorum}</option>{/each}
          </select>
          <button class="plain" disabled={isCut} onclick={() => host?.control((ring) => ring.splitEvenly())}>
            Split evenly
          </button>
          <button class="plain" data-testid="room-start-over" disabled={present.size < NODES_MIN} onclick={startOver}>
            Start over
          </button>
        </div>
      </div>
    </div>
  {/if}
</section>

<style>
  section {
    outline: none;
  }
  .board {
    display: grid;
    grid-template-columns: minmax(0, 1fr) minmax(0, 28%);
    gap: var(--gap);
  }
  .stage {
    height: max(26rem, 100vh - 6.5rem);
  }
  .panel {
    display: flex;
    flex-direction: column;
    gap: 0.7em;
  }
  .sides {
    display: grid;
    grid-template-columns: 1fr 1fr;
    gap: var(--gap-s);
    line-height: 1.25;
    text-align: center;
  }
  .sides p {
    padding: 0.3em;
    border: 2px solid;
    border-radius: var(--round);
    color: var(--side);
  }
  .news {
    margin-top: auto;
    color: var(--soft);
    font-size: 0.9em;
    line-height: 1.35;
  }
  .news li {
    display: flex;
    gap: 0.3em;
    white-space: nowrap;
  }
  .news li > * {
    overflow: hidden;
    text-overflow: ellipsis;
  }
  .news bdi {
    flex: none;
    max-width: 40%;
    color: var(--ink);
    font-weight: 600;
  }
  .controls {
    gap: 0;
    justify-content: space-between;
    font-size: var(--small);
  }
  select {
    width: auto;
    padding-inline: 0.25rem;
  }
  @media (max-width: 50rem) {
    .board {
      grid-template-columns: minmax(0, 1fr);
    }
    .stage {
      height: max(26rem, 60vh);
    }
  }
</style>
