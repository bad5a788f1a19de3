<!--
  The bench: an interactive cluster with a panel for each mechanism. A lesson or an assignment begins calm, with only
  its subject or its cluster, and at most the one panel that its task needs. "Explore" adds the rest, on the same world.
-->
<script lang="ts">
  import { firstOwners } from "../model/views/first-owners.ts";
  import { type Snippet, onMount, tick } from "svelte";
  import { Calls } from "../model/tables/calls.ts";
  import { LabError } from "../model/worlds/world.ts";
  import { unitOf } from "../course/units.ts";
  import Frame from "./Frame.svelte";
  import { keepRun, keptRun } from "./kept-run.svelte.ts";
  import type { Drawing } from "./node-tags.ts";
  import Narration from "./Narration.svelte";
  import PanelTabs from "../panels/PanelTabs.svelte";
  import TimeBar from "./TimeBar.svelte";
  import { STATE_WORDS } from "../lab-words.ts";
  import type { Lesson } from "../lessons/lesson.ts";
  import type { Assignment, Posed } from "../assignments/assignment.ts";
  import { ALL_PANELS, type Panel } from "../panels/panels.ts";
  import { nodeLabel } from "../node-label.ts";
  import { fragmentOfPlace } from "../place.ts";
  import { LabSession } from "../session.svelte.ts";
  import Sheet from "./Sheet.svelte";
  import type { SheetHeight } from "./sheet-height.ts";
  import Simplified from "../panels/Simplified.svelte";
  import type { SeedVisit } from "../seeds/seed-visit.ts";
  import type { TabsVisit } from "../tabs/tabs-visit.ts";
  import type { TraceVisit } from "../traces/trace-visit.ts";
  import WorldSwitch from "../tabs/WorldSwitch.svelte";
  import type { RunLink } from "../model/time/run-link.ts";
  import Loaded from "../../components/Loaded.svelte";
  import Table from "../../components/Table.svelte";

  interface Props {
    /** Throws `LabError` if the link is broken. */
    readRun?: () => RunLink;
    /** True in the free lab, whose run is the visitor's own work. */
    keepsRun?: boolean;
    lesson?: Lesson;
    /** The predictions from the finished rounds of the lesson. */
    predicted?: readonly string[];
    /** Shows the real tabs of this browser instead of a simulated cluster. */
    tabs?: TabsVisit | undefined;
    /** Shows this seed of the simulator instead. */
    seeded?: SeedVisit | undefined;
    /** Shows the trace of a test instead. */
    traced?: TraceVisit | undefined;
    /** True if the site has no other page of the lab to link to. */
    isAlone?: boolean;
    exercise?: { readonly assignment: Assignment; readonly seed: number; readonly posed: Posed & Drawing } | undefined;
    /** The task that the run of `readRun` works on. */
    resumes?: Posed | undefined;
    /** The lesson's subject, which takes the place of the cluster until the student explores. */
    subject?: Snippet<[session: LabSession]> | undefined;
    /** Called before the page returns from exploring. */
    onreturn?: (() => void) | undefined;
    /** The panel that is open at first, unless the assignment names one. */
    firstPanel?: Panel | undefined;
    /** The key that is selected at first. */
    firstKey?: string | undefined;
    /** The title of a page that shows neither a lesson nor an assignment. */
    heading?: string | undefined;
    /** The card of the lesson or the assignment. */
    card?: Snippet<[session: LabSession, big: boolean]> | undefined;
    /** Notes about this world, above the ring. */
    status?: Snippet<[session: LabSession]> | undefined;
  }
  let {
    readRun,
    keepsRun = false,
    lesson,
    predicted = [],
    tabs,
    seeded,
    traced,
    isAlone = false,
    exercise,
    resumes,
    subject,
    onreturn,
    firstPanel,
    firstKey,
    heading,
    card,
    status,
  }: Props = $props();

  // svelte-ignore state_referenced_locally
  const world = tabs ? "tabs" : seeded ? "seed" : traced ? "trace" : "run";
  const isReal = world === "tabs" || world === "trace";
  const PANELS = ALL_PANELS.filter(
    ([name]) => (world === "run" || name !== "carts") && (world !== "trace" || name !== "tables"),
  );

  const VIEWS = [
    ["ring", "Cluster"],
    ["diagram", "Diagram"],
    ["list", "List"],
  ] as const;
  const spaceTime = () => import("../diagram/SpaceTime.svelte");

  const KEYS: readonly (readonly [key: string, does: string])[] = [
    ["p", "play or pause"],
    ["s", "step to the next event"],
    ["r", "step back to the previous event"],
    ["f", "let a second pass"],
    ["1 to 0", "open Key, Request, Versions, Node, Messages, Hints, Gossip, Plan, Trace or World"],
    ["arrows", "on a node: go to the next one"],
    ["Enter", "on a node: choose it and show its actions"],
    ["x", "on a node: cut it off, or bring it back"],
    ["e", "in a lesson or a task: explore, or go back"],
    ["b", "big type for a class, or back"],
    ["Page Down", "in big type: the next step of a lesson"],
    ["Page Up", "in big type: one step back"],
    ["?", "show or hide this list"],
  ];

  // svelte-ignore state_referenced_locally
  const posed = exercise?.posed;
  // svelte-ignore state_referenced_locally
  const task = posed ?? resumes;
  const shownFirst = (): Panel => PANELS.find(([name]) => name === (task?.panel ?? firstPanel))?.[0] ?? "key";
  const startsCalm = $derived(subject !== undefined || task !== undefined);
  /** A question is answered from the cluster alone, but a hands-on task needs its panel. */
  const needsPanel = task?.task.by === "doing";
  let explores = $state(false);
  const calm = $derived(startsCalm && !explores);
  let broken = $state("");
  let panel = $state(shownFirst());
  const loaded = $derived(PANELS.find(([name]) => name === panel)![2]());
  /** The height of the sheet on a phone. Below a card, a low sheet is not shown at all. */
  let sheet = $state<SheetHeight>("low");
  let sheetCovers = $state(0);
  let opener: HTMLElement | undefined = $state();
  /** Keep these breakpoints in sync with Sheet.svelte. */
  const phone = matchMedia("(max-width: 40rem) and (min-height: 30rem)");
  let isPhone = $state(phone.matches);
  let showsKeys = $state(false);
  let view = $state<(typeof VIEWS)[number][0]>("ring");

  // svelte-ignore state_referenced_locally
  const resumed = keepsRun ? keptRun() : undefined;
  const session = opened();
  // svelte-ignore state_referenced_locally
  session.key = resumed?.key ?? firstKey ?? session.key;
  // The card may replace this, for example to show the owners once the question is answered.
  session.drawing = { without: posed?.without };

  const { scene, seenBy } = $derived(session);
  const viewer = $derived(seenBy === undefined ? "nobody" : `node ${nodeLabel(seenBy.name)}`);
  const title = $derived(lesson?.title ?? exercise?.assignment.title ?? heading);
  const wayBack = $derived(lesson === undefined ? "Back to the task" : "Back to the lesson");
  const hasSheet = $derived((!calm || needsPanel) && (card === undefined || !isPhone || sheet !== "low"));
  const parent = $derived.by(() => {
    if (!startsCalm) return undefined;
    const unit = lesson ? unitOf("lesson", lesson.id) : exercise && unitOf("assignment", exercise.assignment.id);
    const href = fragmentOfPlace(unit ? { page: "unit", id: unit.id } : { page: "lessons" });
    return { title: unit?.title ?? "The course", href };
  });

  function opened(): LabSession {
    if (tabs !== undefined) return new LabSession(tabs);
    if (seeded !== undefined) return new LabSession(seeded);
    if (traced !== undefined) return new LabSession(traced);
    if (lesson !== undefined) return LabSession.forLesson(lesson, predicted.length, Calls);
    if (posed !== undefined) return LabSession.forLesson({ ...posed, rounds: [] }, 0, Calls);
    try {
      return new LabSession(resumed?.link ?? readRun?.(), Calls);
    } catch (error) {
      if (!(error instanceof LabError)) throw error;
      broken = error.message;
      return new LabSession(undefined, Calls);
    }
  }

  // Links, traces and cards refer to a specific moment in the run, so time must not start by itself for them.
  onMount(() => {
    if ((resumed ?? readRun ?? seeded ?? traced ?? card) === undefined) session.start();
    return keepsRun ? keepRun(session) : undefined;
  });

  const labels = new Map(PANELS.map(([name, word]) => [name, word]));
  /** Beside a lesson's subject, time passes only with the lesson's own moves. */
  const isScripted = $derived(calm && subject !== undefined);
  const keys = {
    p: () => (!isScripted || session.performing) && session.toggle(),
    s: () => !isScripted && session.step(),
    r: () => !isScripted && session.stepBack(),
    f: () => !isScripted && session.skip(1_000),
    e: () => explore(calm),
    "?": () => {
      if (calm) explore(true);
      showsKeys = !showsKeys;
    },
    ...Object.fromEntries(PANELS.slice(0, 10).map(([name], i) => [(i + 1) % 10, () => open(name)])),
  };

  function explore(wanted: boolean): void {
    if (!startsCalm) return;
    if (!wanted) onreturn?.();
    explores = wanted;
    panel = shownFirst();
    view = "ring";
    showsKeys = false;
    sheet = wanted ? "half" : "low";
  }
  function open(next: Panel): void {
    if (calm && !(needsPanel && next === panel)) explore(true);
    panel = next;
    if (sheet === "low") sheet = "half";
    void tick().then(() => {
      // Presentation mode hides the panel tabs, so the focus then stays on the panel.
      document.getElementById("panel")?.focus({ preventScroll: true });
      document.getElementById(`tab-${next}`)?.focus();
    });
  }
  function resize(height: SheetHeight): void {
    if (height === "low" && isPhone) explore(false);
    sheet = height;
    if (height === "low") void tick().then(() => opener?.focus());
  }
  // In the sheet, the time bar scrolls away to make room for a panel that has opened.
  function reveal(): void {
    if (isPhone && sheet !== "low") document.querySelector("#sheet .more")?.scrollIntoView();
  }
  // Scroll to the ring, so that it is what remains visible above the sheet.
  $effect(() => {
    if (sheet !== "low" && sheetCovers > 0) void tick().then(() => document.getElementById("stage")?.scrollIntoView());
  });
</script>

<svelte:window onresize={() => (isPhone = phone.matches)} />

{#snippet list()}
  {const firsts = $derived(seenBy === undefined ? [] : firstOwners(scene.world.listsAt(seenBy.id), scene.nodes))}
  <Table label="The nodes" columns={["Node", "State", "Zone", "First owner of"]} data-testid="lab-list">
    {#snippet caption()}
      The nodes, as {viewer} sees the ring
    {/snippet}
    {#each scene.nodes as node (node.id)}
      <tr>
        <th scope="row">
          <button
            aria-label="Choose {nodeLabel(node.name)}"
            aria-pressed={session.node === node.name}
            onclick={() => (session.node = node.name)}
          >
            {nodeLabel(node.name)}
          </button>
        </th>
        <td>{STATE_WORDS[node.state]}</td>
        <td>{node.zone}</td>
        <td class="numbers">{firsts.filter((id) => id === node.id).length}</td>
      </tr>
    {/each}
  </Table>
{/snippet}
{#snippet diagram()}
  <div class="diagram"><Loaded code={spaceTime()} props={{ session }} failed="The diagram could not be loaded." /></div>
{/snippet}
{#snippet time()}
  <div class={["time", { second: card }]}><TimeBar {session} /></div>
{/snippet}
{#snippet eyes()}
  <div class="row small aside views" role="group" aria-label="View of the cluster">
    {#each VIEWS as [name, word] (name)}
      <button
        class="plain"
        aria-pressed={view === name}
        data-testid="lab-as-{name}"
        onclick={() => (view = view === name ? "ring" : name)}
      >
        {word}
      </button>
    {/each}
    {#if view === "ring"}<span class="soft">Owners as {viewer} sees them.</span>{/if}
  </div>
{/snippet}

<Frame
  {session}
  {title}
  {card}
  {keys}
  {parent}
  {calm}
  subject={calm ? subject : undefined}
  instead={{ ring: undefined, diagram, list }[view]}
  covered={hasSheet ? sheetCovers : 0}
  more={() => open("node")}
>
  {#snippet links()}
    {#if startsCalm}
      {#if calm && needsPanel && isPhone}
        <button class="plain" aria-expanded={hasSheet} onclick={() => (hasSheet ? resize("low") : open(panel))}>
          {labels.get(panel)}
        </button>
      {/if}
      <button class="plain" aria-keyshortcuts="e" data-testid="lab-explore" bind:this={opener} onclick={keys.e}>
        {calm ? "Explore" : isPhone ? "Close" : wayBack}
      </button>
    {:else if !isAlone}
      {#if card === undefined}<a class="alone aside" href={fragmentOfPlace({ page: "tour" })}>The tour</a>{/if}
      <a class="alone" href={fragmentOfPlace({ page: "lessons" })}>The course</a>
      {#if card === undefined}
        <div class="row aside">
          <a class="alone" href={fragmentOfPlace({ page: "paper" })}>The paper's results</a>
          <WorldSwitch here={isReal ? "tabs" : "simulated"} cluster={tabs?.cluster} />
        </div>
      {:else if isPhone}
        <button
          class="plain"
          aria-expanded={hasSheet}
          bind:this={opener}
          onclick={() => (hasSheet ? resize("low") : open(panel))}
        >
          Panels
        </button>
      {/if}
    {/if}
    {#if !calm}
      <button class="plain desk" aria-expanded={showsKeys} aria-keyshortcuts="?" onclick={keys["?"]}>Keys</button>
    {/if}
  {/snippet}
  {#snippet notes()}
    {#if broken !== ""}
      <p class="card fault" role="alert" data-testid="lab-broken">{broken} A new run was started instead.</p>
    {/if}
    {@render status?.(session)}
    {#if showsKeys}
      <section class="card" data-testid="lab-keys" aria-label="Keys">
        <dl class="keylist">
          {#each KEYS as [key, does] (key)}
            <div>
              <dt><kbd>{key}</kbd></dt>
              <dd>{does}</dd>
            </div>
          {/each}
        </dl>
      </section>
    {/if}
  {/snippet}
  {#snippet caption()}<Narration {session} />{/snippet}
  {#snippet below()}
    {#if !calm && !isPhone}{@render time()}{/if}
    {#if !calm && (!isPhone || card === undefined || view !== "ring")}{@render eyes()}{/if}
  {/snippet}
  {#if hasSheet}
    <Sheet bind:height={() => sheet, resize} bind:covers={sheetCovers} word={card === undefined ? "Panels" : wayBack}>
      {#snippet always()}{#if isPhone && !calm}{@render time()}{/if}{/snippet}
      {#if !calm}<PanelTabs {labels} bind:panel {open} />{/if}
      <div
        class={["card stack", { second: card }]}
        data-covers={isPhone}
        id="panel"
        role={calm ? "region" : "tabpanel"}
        aria-label={calm ? labels.get(panel) : undefined}
        aria-labelledby={calm ? undefined : `tab-${panel}`}
        tabindex="-1"
      >
        {#key panel === "world" ? session.options : panel}
          {#await loaded}
            <p class="soft" role="status">Opening…</p>
          {:then { default: Opened }}
            <Opened {session} {seenBy} />
            <span hidden {@attach reveal}></span>
          {:catch}
            <p class="fault" role="alert">This panel could not be loaded. Reload the page when the server is back.</p>
          {/await}
        {/key}
      </div>
      {#if !calm}<Simplified {panel} {world} />{/if}
      {#if !calm && isPhone && card !== undefined && view === "ring"}{@render eyes()}{/if}
    </Sheet>
  {/if}
</Frame>

<style>
  :global(.lab .fields) {
    display: grid;
    grid-template-columns: repeat(auto-fit, minmax(min(100%, 11rem), 1fr));
    gap: var(--gap-s) var(--gap);
  }
  :global(.lab label:has(> input[type="checkbox"])) {
    min-height: var(--touch);
  }
  :global(.lab label) {
    color: var(--soft);
    font-size: var(--small);
  }
  :global(.lab label :is(input, select)) {
    color: var(--ink);
    font-size: var(--text);
  }
  :global(.lab .world-status) {
    gap: var(--gap-s) var(--gap);
  }
  :global(.lab .world-status > p) {
    flex: 1 1 20rem;
    overflow-wrap: anywhere;
  }
  .views {
    gap: 0 0.25rem;
  }
  .views button {
    min-width: var(--touch);
  }
  .views [aria-pressed="true"] {
    border-radius: 0;
    color: var(--ink);
    box-shadow: inset 0 -3px 0 var(--act);
  }
  .diagram {
    --diagram: max(10rem, var(--ring) - 4.5rem);
    min-height: 0;
    overflow-y: auto;
  }
  /* The diagram already tells the latest event. */
  :global(#stage:has(.diagram) .caption) {
    min-height: 0;
  }
  :global(#stage:has(.diagram) .narration) {
    display: none;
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
  /* Beside a card, only the card's next button stands out. */
  .second :global(button.primary) {
    background: var(--card);
    color: var(--act);
  }
  /* The panel of a task fills the room below the card. */
  :global(.lab.calm .sheet .more:has([data-covers="false"])) {
    display: contents;
  }
  /* On a phone, the sheet takes the place of the card. */
  :global(.lab.guided:not(.calm):has([data-covers="true"]) .card.task) {
    display: none;
  }
  @media (max-width: 40rem) and (min-height: 30rem) {
    :global(.guided) .diagram {
      --diagram: 100cqh;
      flex: 1 1 0;
      container-type: size;
    }
    :global(.lab.guided:not(:has([data-covers="true"])) #stage:has(.diagram)) {
      flex-basis: 50dvh;
    }
    /* Above the ring, the notes about real tabs would push it under the sheet. */
    :global(.lab .world-status) {
      order: 1;
    }
  }
  /* Buttons and clock come first; speed and slider wrap to the next row if they must. */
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
    display: flex;
    flex: 1 1 35%;
  }
  .time :global(.speed) {
    flex: 0 1 auto;
  }
  .time :global(.bar > p) {
    order: 2;
    flex-basis: 100%;
  }
</style>
