<!--
  The bench: a cluster to take apart, with a panel for each mechanism; alone, or with a lesson or an
  assignment beside it.
-->
<script lang="ts">
  import { firstOwners } from "../../../src/lab/views/first-owners.ts";
  import { type Snippet, onDestroy, onMount, tick } from "svelte";
  import { LOAD_LABEL, LabError, type LabNode } from "../../../src/lab/worlds/world.ts";
  import RingStage from "./RingStage.svelte";
  import TimeBar from "./TimeBar.svelte";
  import { STATE_WORDS } from "../lab-words.ts";
  import type { Lesson } from "../lessons/lesson.ts";
  import type { Assignment, Posed } from "../assignments/assignment.ts";
  import { ALL_PANELS, OF_RUNS, type Panel } from "../panels/panels.ts";
  import { fragmentBig, fragmentOfPlace, isBig } from "../place.ts";
  import { LabSession } from "../session.svelte.ts";
  import Sheet from "./Sheet.svelte";
  import type { SheetHeight } from "./sheet-height.ts";
  import Simplified from "../panels/Simplified.svelte";
  import type { SeedVisit } from "../seeds/seed-visit.ts";
  import type { TabsVisit } from "../tabs/tabs-visit.ts";
  import WorldSwitch from "../tabs/WorldSwitch.svelte";
  import type { RunLink } from "../../../src/lab/time/run-link.ts";
  import Table from "../../components/Table.svelte";

  interface Props {
    /** Throws `LabError` if the link is broken. */
    readRun?: () => RunLink;
    lesson?: Lesson;
    /** The predictions from the finished rounds of the lesson. */
    predicted?: readonly string[];
    /** Shows the real tabs of this browser instead of a simulated cluster. */
    tabs?: TabsVisit | undefined;
    /** Shows this seed of the simulator instead. */
    seeded?: SeedVisit | undefined;
    exercise?: { readonly assignment: Assignment; readonly seed: number; readonly posed: Posed } | undefined;
    /** The card of the lesson or the assignment. */
    card?: Snippet<[session: LabSession, big: boolean]> | undefined;
    /** Notes about this world, above the ring. */
    status?: Snippet<[session: LabSession]> | undefined;
  }
  let { readRun, lesson, predicted = [], tabs, seeded, exercise, card, status }: Props = $props();

  // svelte-ignore state_referenced_locally
  const isRun = tabs === undefined && seeded === undefined;
  const PANELS = ALL_PANELS.filter(
    ([name]) => (isRun || !OF_RUNS.has(name)) && (tabs === undefined || name !== "trees"),
  );

  const KEYS: readonly (readonly [key: string, does: string])[] = [
    ["p", "play or pause"],
    ["s", "step to the next event"],
    ["f", "let a second pass"],
    ["1 to 0", "open one of the first ten panels"],
    ["arrows", "on the ring: go from node to node"],
    ["Enter", "on a node: choose it"],
    ["x", "on a node: cut it off, or bring it back"],
    ["b", "big type for a class, or back"],
    ["Page Down", "in big type: the next step of a lesson"],
    ["Page Up", "in big type: one step back"],
    ["?", "show or hide this list"],
  ];

  // svelte-ignore state_referenced_locally
  const posed = exercise?.posed;
  // svelte-ignore state_referenced_locally
  const shownFirst = lesson?.panel ?? posed?.panel;
  let broken = $state("");
  let panel = $state<Panel>(PANELS.find(([name]) => name === shownFirst)?.[0] ?? "key");
  let big = $state(isBig(location.hash));
  const loaded = $derived(PANELS.find(([name]) => name === panel)![2]());
  /**
   * The height of the sheet on a phone. It starts low to show the ring, or half open if there is a lesson or
   * an assignment to read.
   */
  // svelte-ignore state_referenced_locally
  let sheet = $state<SheetHeight>(card === undefined ? "low" : "half");
  let sheetCovers = $state(0);
  let stage: HTMLElement | undefined = $state();
  let showsKeys = $state(false);
  let asList = $state(false);
  let said = $state("");

  const session = opened();

  const scene = $derived(session.scene);
  const title = $derived(lesson?.title ?? exercise?.assignment.title);
  const chosen = $derived(scene.nodes.find(({ name }) => name === session.node));
  /** The node whose view of the ring is shown: the chosen one if it runs, otherwise the first that does. */
  const seenBy = $derived(chosen !== undefined && sees(chosen) ? chosen : scene.nodes.find(sees));
  /** Whether this page knows what the node sees. A real tab has to report it. */
  function sees({ id, state, isLight }: LabNode): boolean {
    return state === "running" && !isLight && (tabs === undefined || scene.world.viewOf(id) !== undefined);
  }

  function opened(): LabSession {
    if (tabs !== undefined) return new LabSession(tabs);
    if (seeded !== undefined) return new LabSession(seeded);
    if (lesson !== undefined) return LabSession.forLesson(lesson, predicted.length);
    if (posed !== undefined) return LabSession.forLesson({ ...posed, rounds: [] }, 0);
    try {
      return new LabSession(readRun?.());
    } catch (error) {
      if (!(error instanceof LabError)) throw error;
      broken = error.message;
      return new LabSession();
    }
  }

  // Tells screen readers about the latest answer or event, at a pace that people can follow.
  let toldUpTo = 0;
  function tell(): void {
    const { trace } = session.scene.world;
    const fresh = trace.slice(Math.max(0, toldUpTo + 1 - (trace[0]?.number ?? 1)));
    toldUpTo = trace.at(-1)?.number ?? 0;
    for (const { event, label, node, key = "" } of fresh) {
      // A simulated load would be announced all the time.
      if (label.startsWith(LOAD_LABEL)) continue;
      if (event.what === "world") said = label;
      if (event.what !== "answered") continue;
      const outcome = event.outcome === "ok" ? "was answered" : `failed, ${event.outcome}`;
      said = `${node === undefined ? "" : session.nameOf(node)}: ${key} ${outcome}`;
    }
  }
  onMount(() => {
    window.tabringLab = session;
    if (tabs !== undefined) session.start();
    const timer = setInterval(tell, 1_500);
    return () => clearInterval(timer);
  });
  onDestroy(() => {
    session.pause();
    if (window.tabringLab === session) window.tabringLab = undefined;
  });

  function onkeydown(event: KeyboardEvent): void {
    if (event.ctrlKey || event.metaKey || event.altKey) return;
    if (event.target instanceof Element && event.target.matches("input, select, textarea")) return;
    const digit = "1234567890".indexOf(event.key);
    if (event.key === "p") session.toggle();
    else if (event.key === "s") session.step();
    else if (event.key === "f") session.skip(1_000);
    else if (event.key === "b") present();
    else if (event.key === "?") showsKeys = !showsKeys;
    else if (digit >= 0 && event.key.length === 1) void open(PANELS[digit]![0]);
    else return;
    event.preventDefault();
  }

  /** Switches between large type, for a wall, and normal type. The address keeps the choice. */
  function present(): void {
    big = !big;
    history.replaceState(history.state, "", fragmentBig(location.hash, big));
  }
  function show(next: Panel): void {
    panel = next;
    if (sheet === "low") sheet = "half";
  }
  async function open(next: Panel): Promise<void> {
    show(next);
    await tick();
    document.getElementById(`tab-${next}`)?.focus();
  }
  // Scroll to the ring, so that it is what remains visible above the sheet.
  $effect(() => {
    if (sheet !== "low" && sheetCovers > 0) void tick().then(() => stage?.scrollIntoView({ block: "start" }));
  });
  function onTabKey(event: KeyboardEvent): void {
    const step = event.key === "ArrowRight" ? 1 : event.key === "ArrowLeft" ? -1 : 0;
    if (step === 0) return;
    event.preventDefault();
    const at = PANELS.findIndex(([name]) => name === panel);
    void open(PANELS[(at + step + PANELS.length) % PANELS.length]![0]);
  }
</script>

<svelte:head><title>{title === undefined ? "" : `${title} · `}Tabring Lab</title></svelte:head>
<svelte:window {onkeydown} />

<div
  class="page"
  class:big
  class:opened={sheet !== "low"}
  style:--sheet="{sheetCovers}px"
  data-testid="lab-page"
  data-big={big}
>
  <header class="row">
    <p class="brand"><a href="#/">Tabring</a></p>
    <h1>The lab</h1>
    <p class="soft intro">
      <span>
        {#if tabs !== undefined}
          Real Dynamo nodes in the tabs of this browser, and the events that they report.
        {:else if seeded !== undefined}
          One run of the simulator, message by message: real nodes, random faults, and checkers that watch for broken
          rules.
        {:else if lesson === undefined}
          Real Dynamo nodes, the members that share the data, in simulated time. Write a key, follow its messages, then
          break something.
        {:else}
          A lesson in a cluster of real nodes. Everything you see really happens in them.
        {/if}
      </span>
      <a href={fragmentOfPlace(lesson === undefined ? { page: "lessons" } : { page: "free", run: undefined })}>
        {lesson === undefined ? "Take a lesson" : "To the free lab"}
      </a>
      {#if lesson === undefined}· <a href={fragmentOfPlace({ page: "paper" })}>The paper's results</a>{/if}
    </p>
    {#if lesson === undefined}<WorldSwitch
        here={tabs === undefined ? "simulated" : "tabs"}
        cluster={tabs?.cluster}
      />{/if}
    <button class="plain desk" aria-pressed={big} aria-keyshortcuts="b" data-testid="lab-big" onclick={present}
      >Big type</button
    >
    <button class="plain desk" aria-expanded={showsKeys} aria-keyshortcuts="?" onclick={() => (showsKeys = !showsKeys)}
      >Keys</button
    >
  </header>

  {#if broken !== ""}
    <p class="card fault" role="alert" data-testid="lab-broken">{broken} A new run was started instead.</p>
  {/if}
  {#if session.refusal !== ""}
    <p class="card heed" role="alert" data-testid="lab-refusal">{session.refusal}</p>
  {/if}
  {@render status?.(session)}
  {#if showsKeys}
    <section class="card" data-testid="lab-keys" aria-label="Keys">
      <dl class="keylist">
        {#each KEYS as [key, does] (key)}<div>
            <dt><kbd>{key}</kbd></dt>
            <dd>{does}</dd>
          </div>{/each}
      </dl>
    </section>
  {/if}

  <main hidden={scene.nodes.length === 0}>
    <section class="card stage stack" aria-label="The cluster" bind:this={stage}>
      {#if asList}
        {@const firsts = seenBy === undefined ? [] : firstOwners(scene.world.listsAt(seenBy.id), scene.nodes)}
        <Table label="The nodes" columns={["Node", "State", "Zone", "First owner of"]} data-testid="lab-list">
          {#snippet caption()}
            The nodes, as {seenBy?.name ?? "nobody"} sees the ring
          {/snippet}
          {#each scene.nodes as node (node.id)}
            <tr>
              <th scope="row"
                ><button
                  aria-label="Choose {node.name}"
                  aria-pressed={session.node === node.name}
                  onclick={() => (session.node = node.name)}>{node.name}</button
                ></th
              >
              <td>{STATE_WORDS[node.state]}</td>
              <td>{node.zone}</td>
              <td class="numbers">{firsts.filter((id) => id === node.id).length}</td>
            </tr>
          {/each}
        </Table>
      {:else}
        <RingStage {session} {seenBy} />
      {/if}
      <div class="row small aside eyes">
        <button class="plain" aria-pressed={asList} data-testid="lab-as-list" onclick={() => (asList = !asList)}
          >{asList ? "Show the ring" : "Show as a list"}</button
        >
        <span class="soft"
          >The ring as node {seenBy?.name ?? "–"} sees it. Your requests go to node {session.node ?? "–"}.</span
        >
      </div>
    </section>

    <Sheet
      bind:height={sheet}
      bind:covers={sheetCovers}
      word={lesson !== undefined ? "Lesson" : posed !== undefined ? "Assignment" : "Panels"}
    >
      {#snippet always()}
        <div class="card time"><TimeBar {session} /></div>
      {/snippet}
      {@render card?.(session, big)}
      <div class="tabs" role="tablist" aria-label="Panels">
        {#each PANELS as [name, word] (name)}
          <button
            id="tab-{name}"
            role="tab"
            aria-selected={panel === name}
            aria-controls="panel"
            tabindex={panel === name ? 0 : -1}
            onclick={() => show(name)}
            onkeydown={onTabKey}
          >
            {word}
          </button>
        {/each}
      </div>
      <div class="card stack" id="panel" role="tabpanel" aria-labelledby="tab-{panel}" tabindex="-1">
        {#key panel === "world" ? session.options : panel}
          {#await loaded}
            <p class="soft" role="status">Opening…</p>
          {:then { default: Opened }}
            <Opened {session} {seenBy} {open} />
          {:catch}
            <p class="fault" role="alert">This panel could not be loaded. Reload the page when the server is back.</p>
          {/await}
        {/key}
      </div>
      <Simplified {panel} world={tabs !== undefined ? "tabs" : seeded !== undefined ? "seed" : "run"} />
    </Sheet>
  </main>
  <p class="unseen" role="status" aria-live="polite">{said}</p>
</div>

<style>
  .page {
    max-width: 90rem;
    margin: 0 auto;
    padding: var(--gap);
    display: grid;
    gap: var(--gap);
  }
  header {
    align-items: baseline;
    gap: 0 var(--gap);
  }
  h1 {
    font-size: var(--title);
  }
  .intro {
    flex: 1 1 20rem;
  }
  main {
    display: grid;
    grid-template: auto 1fr / minmax(0, 1.1fr) minmax(0, 1fr);
    gap: var(--gap);
    align-items: start;
  }
  /* Under the ring; the panels stand beside both. */
  .time {
    grid-area: 2 / 1;
  }
  main :global(.more) {
    grid-area: 1 / 2 / span 2;
  }
  main[hidden] {
    display: none;
  }
  .tabs {
    display: flex;
    flex-wrap: wrap;
    gap: 0.25rem;
  }
  .tabs button {
    padding: 0 0.75rem;
    border-color: transparent;
    background: none;
    color: var(--soft);
  }
  .tabs button[aria-selected="true"] {
    border-color: var(--line);
    background: var(--card);
    color: var(--ink);
    box-shadow: inset 0 -3px 0 var(--act);
  }
  /* For a wall: the ring and one panel, in type that people in the last row can read. The number keys change
     the panel. */
  .page.big {
    --small: 1.125rem;
    --text: 1.375rem;
    --lead: 1.625rem;
    --title: 2rem;
    max-width: none;
    font-size: var(--text);
  }
  .page.big :is(.intro, .tabs, .aside),
  .page.big :global(.aside) {
    display: none;
  }
  .page.big h1 {
    position: absolute;
    clip-path: inset(50%);
  }
  /* Wide tables scroll inside their panel and do not widen the page. */
  .page :global(.stack) {
    grid-template-columns: minmax(0, 1fr);
  }
  .page :global(.fields) {
    display: grid;
    grid-template-columns: repeat(auto-fit, minmax(min(100%, 11rem), 1fr));
    gap: var(--gap-s) var(--gap);
  }
  .page :global(label:has(> input[type="checkbox"])) {
    min-height: var(--touch);
  }
  .page :global(label) {
    color: var(--soft);
    font-size: var(--small);
  }
  .page :global(label :is(input, select)) {
    color: var(--ink);
    font-size: var(--text);
  }
  .page :global(.world-status) {
    gap: var(--gap-s) var(--gap);
  }
  .page :global(.world-status > p) {
    flex: 1 1 20rem;
    overflow-wrap: anywhere;
  }
  th button {
    min-width: var(--touch);
  }
  .keylist {
    display: grid;
    grid-template-columns: repeat(auto-fit, minmax(16rem, 1fr));
    gap: 0.25rem var(--gap);
  }
  .keylist > div {
    display: flex;
    gap: var(--gap-s);
    align-items: baseline;
  }
  kbd {
    white-space: nowrap;
    padding: 0 0.4rem;
    border: 1px solid var(--line);
    border-radius: 0.3rem;
    font: inherit;
    font-weight: 600;
  }
  @media (max-width: 62rem) {
    main {
      grid-template: none / minmax(0, 1fr);
    }
    main :global(:is(.time, .more)) {
      grid-area: auto;
    }
  }
  /* On a phone the sheet covers the bottom of the page. The page can scroll out from under it, and the ring
     takes the space that is left. */
  @media (max-width: 40rem) and (min-height: 30rem) {
    .page {
      gap: var(--gap-s);
      padding-top: var(--gap-s);
      padding-bottom: calc(var(--sheet) + var(--gap));
    }
    header {
      gap: 0 var(--gap-s);
      align-items: center;
    }
    header a {
      display: inline-flex;
      align-items: center;
      min-height: var(--touch);
      margin-right: var(--gap-s);
    }
    .intro {
      font-size: var(--small);
    }
    /* The introduction gets its own line above the links. */
    .intro span {
      display: block;
    }
    /* These buttons are for a wall or a keyboard. Their keys work here, too. */
    .desk {
      display: none;
    }
    .stage {
      padding: var(--gap-s);
      scroll-margin-top: var(--gap-s);
    }
    .stage :global(svg) {
      max-height: calc(100dvh - var(--sheet) - 2.25rem);
    }
    .opened .eyes {
      display: none;
    }
    .time {
      padding: 0;
      border: 0;
      background: none;
    }
    /* Buttons and clock share one row; speed and slider share the next. */
    .time :global(.bar) {
      display: flex;
      flex-wrap: wrap;
      align-items: center;
      gap: 0.25rem var(--gap-s);
    }
    .time :global(.row) {
      display: contents;
    }
    .time :global(:is(.speed, .scrub)) {
      order: 1;
      flex: 1 1 8rem;
    }
    .time :global(.bar > p) {
      order: 2;
      flex-basis: 100%;
    }
    .tabs {
      position: sticky;
      top: 0;
      z-index: 1;
      flex-wrap: nowrap;
      margin: 0 calc(-1 * var(--gap));
      padding: 0 var(--gap);
      overflow-x: auto;
      background: var(--paper);
    }
  }
</style>
