<!--
  A history on one screen: any broken promise, the diagram, and one step in detail. It opens at the last step.
  A parent may set its height as --story-height.
-->
<script lang="ts">
  import { type Snippet, tick } from "svelte";
  import { MediaQuery } from "svelte/reactivity";
  import Prose from "../Prose.svelte";
  import NodeStates from "./NodeStates.svelte";
  import { HEAD, Layout, fitted } from "./story-layout.ts";
  import type { Story } from "./story.ts";
  import StoryDiagram from "./StoryDiagram.svelte";
  import StoryEnding from "./StoryEnding.svelte";

  interface Props {
    story: Story;
    big: boolean;
    actions: Snippet<[Story]> | undefined;
    /** The headline if no promise is broken. */
    status?: string | undefined;
    /** Both receive the index of the current step. `moves` gets a column of its own. */
    controls?: Snippet<[number]>;
    moves?: Snippet<[number]> | undefined;
  }
  let { story, big, actions, status = "This history breaks no promise.", controls, moves }: Props = $props();

  const { steps } = $derived(story);
  const last = $derived(steps.length - 1);
  let endingHeight = $state(0);
  /** A short history does not need the whole screen. */
  const tallest = $derived(Math.max(480, 1.8 * new Layout(story, 700, 2).height + 170 + endingHeight));
  const narrow = new MediaQuery("(max-width: 48rem), (max-height: 30rem)");

  let current = $derived(story.steps.length - 1);
  let [width, height] = $state([0, 0]);
  let isScrolled = $state(false);
  let showsText = $state(false);
  let frame: HTMLElement, details: HTMLElement;

  const { words, atMs, effects = [], printed = [] } = $derived(steps[current]!);
  // A diagram that grows with every move keeps its scale.
  const scales = $derived(moves ? [0.92] : big ? [2.4, 2, 1.7, 1.5, 1.3, 1.15, 1, 0.9] : [1.2, 1.1, 1, 0.92, 0.85]);
  const mayScroll = $derived(narrow.current || moves !== undefined);
  const drawing = $derived(
    fitted(story, width || 320, mayScroll ? Infinity : height - endingHeight - 1, narrow.current ? [0.85] : scales),
  );
  const shown = $derived(mayScroll ? { ...drawing, stretch: 1.1 } : drawing);

  async function choose(step: number): Promise<void> {
    current = Math.max(0, Math.min(last, step));
    await tick();
    const acting = details.querySelector<HTMLElement>("[data-acts=true]");
    const below = acting === null ? 0 : acting.offsetTop + acting.offsetHeight - details.clientHeight;
    details.scrollTop = Math.min(below, acting?.offsetTop ?? 0);
  }

  // Keeps the current step in sight in a diagram that is too long for its frame.
  $effect(() => {
    const y = ((shown.layout.stepYs[current] ?? 0) * shown.stretch + HEAD) * shown.scale;
    if (!showsText) frame.scrollTop = y - frame.clientHeight / 2 + (current === last ? endingHeight : 0);
  });

  function onkeydown(event: KeyboardEvent): void {
    const by = { ArrowLeft: -1, ArrowRight: 1 }[event.key];
    if (by === undefined || event.defaultPrevented || event.altKey || event.ctrlKey || event.metaKey) return;
    if (event.target instanceof Element && event.target.closest("input, select, textarea, [contenteditable]")) return;
    event.preventDefault();
    void choose(current + by);
  }
</script>

<svelte:window {onkeydown} />

<div
  class={["story", { big, steered: moves, narrow: narrow.current }]}
  style:--tallest="{tallest}px"
  data-testid="story"
>
  <p class={["failure breaks", { kept: story.failure === "" }]} aria-live="polite" data-testid="story-failure">
    {story.failure || status}
  </p>
  <!-- svelte-ignore a11y_no_noninteractive_tabindex -->
  <div
    class="frame"
    role="group"
    aria-label="The history"
    tabindex="0"
    onscroll={() => (isScrolled = frame.scrollTop > 8)}
    bind:this={frame}
    bind:clientWidth={width}
    bind:clientHeight={height}
  >
    {#if showsText}
      <ol data-testid="story-text">
        {#each steps as step, i (i)}
          <li>
            <button class="plain breaks" aria-current={i === current && "step"} onclick={() => choose(i)}>
              <span class={{ bad: step.isBlamed }}>
                {i + 1}. {step.words.replaceAll("`", "")}{step.isBlamed ? " (Part of the failure.)" : ""}
              </span>
              {#each step.effects ?? [] as effect, j (j)}<code class="soft">{effect}</code>{/each}
            </button>
          </li>
        {/each}
      </ol>
    {:else}
      {#if isScrolled}
        <p class="earlier small soft" aria-hidden="true">↑{width / story.nodes.length > 150 ? " earlier" : ""}</p>
      {/if}
      <StoryDiagram {story} drawing={shown} {current} {choose} />
    {/if}
    <div bind:clientHeight={endingHeight}>
      {#if story.ending}
        <StoryEnding nodes={story.nodes} ending={story.ending} isStacked={width / story.nodes.length < 200} />
      {/if}
    </div>
  </div>
  {#if moves}<div class="moves small" role="group" aria-label="Your next move">{@render moves(current)}</div>{/if}
  <div class="stepper tight">
    <div class="buttons">
      <button aria-label="Previous step" aria-keyshortcuts="ArrowLeft" onclick={() => choose(current - 1)}>←</button>
      <input
        type="range"
        aria-label="Step"
        min="1"
        max={steps.length}
        bind:value={() => current + 1, (step) => void choose(step - 1)}
      />
      <button aria-label="Next step" aria-keyshortcuts="ArrowRight" onclick={() => choose(current + 1)}>→</button>
    </div>
    {@render controls?.(current)}
    <div class="words breaks" aria-live="polite" data-testid="story-step">
      <span class="soft small numbers">
        Step {current + 1} of {steps.length}{atMs === undefined ? "" : `, at ${atMs} ms`}
      </span>
      <Prose text={words} />
    </div>
  </div>
  <!-- svelte-ignore a11y_no_noninteractive_tabindex -->
  <div class="details small" role="group" aria-label="The nodes after this step" tabindex="0" bind:this={details}>
    <NodeStates {story} {current} />
    {#if effects.length + printed.length > 0}
      <ul class="calls breaks" aria-label="The calls in this step">
        {#each printed as line, i (i)}
          <li>
            <code><span class="soft">console:</span> {line}</code>
          </li>
        {/each}
        {#each effects as effect, i (i)}
          <li><code>{effect}</code></li>
        {/each}
      </ul>
    {/if}
  </div>
  <div class="foot row small">
    <p class="soft legend">
      Time runs down. Tinted box: on disk.
      {#if story.run === undefined}
        Bar: a client waits. ✕: lost. Dotted stub: has not arrived.
      {:else}
        Arrow: a version is copied.
      {/if}
    </p>
    <button class="plain" onclick={() => (showsText = !showsText)}>
      {showsText ? "Show the diagram" : "All steps as text"}
    </button>
    {@render actions?.(story)}
  </div>
</div>

<style>
  .story {
    display: grid;
    grid-template:
      "failure failure" auto
      "frame stepper" auto
      "frame details" minmax(0, 1fr)
      "foot foot" auto / minmax(0, 1fr) minmax(0, 29%);
    column-gap: var(--gap);
    height: var(--story-height, calc(100dvh - 2rem));
    min-height: 22rem;
    max-height: var(--tallest);
    padding: 0.75rem var(--gap) 0;
    border: 1px solid var(--line);
    border-radius: var(--round);
    background: var(--card);
    text-align: left;
  }
  .big:not(.narrow) {
    --small: 0.875em;
    grid-template-columns: minmax(0, 1fr) minmax(0, 33%);
    max-height: none;
  }
  .steered:not(.narrow) {
    grid-template:
      "failure failure failure" auto
      "frame moves stepper" auto
      "frame moves details" minmax(0, 1fr)
      "foot foot foot" auto / minmax(0, 1fr) minmax(0, 23%) minmax(0, 23%);
    max-height: none;
  }
  .moves {
    grid-area: moves;
    overflow-y: auto;
  }
  .failure {
    grid-area: failure;
    margin-bottom: var(--gap-s);
    padding: 0.3em 0.75em;
    border-left: 4px solid var(--fault);
    border-radius: 0.25rem;
    background: var(--fault-paper);
    font-size: 1.0625em;
    font-weight: 600;
    line-height: 1.35;
  }
  .kept {
    border-color: var(--act);
    background: var(--paper);
  }
  .frame {
    grid-area: frame;
    overflow: hidden auto;
  }
  .earlier {
    position: sticky;
    top: 0.4rem;
    z-index: 2;
    height: 0;
    white-space: nowrap;
  }
  .frame button {
    display: grid;
    width: 100%;
    min-height: 1.75rem;
    color: inherit;
    font-weight: 400;
    text-align: left;
  }
  .frame [aria-current="step"] {
    border-color: var(--act);
  }
  .stepper {
    grid-area: stepper;
    padding-bottom: var(--gap-s);
    background: var(--card);
  }
  .buttons {
    display: flex;
    gap: var(--gap-s);
  }
  .buttons input {
    min-width: 0;
  }
  .words {
    max-height: 9.5em;
    overflow: hidden;
    line-height: 1.35;
  }
  .words :global(code) {
    font-size: var(--small);
  }
  .words span {
    display: block;
  }
  .details {
    position: relative;
    grid-area: details;
    overflow-y: auto;
  }
  .calls {
    display: grid;
    gap: 0.2em;
    margin-bottom: var(--gap-s);
    padding: 0.4em 0.6em;
    border-radius: 0.25rem;
    background: var(--paper);
    line-height: 1.3;
  }
  .calls code {
    font-size: 0.95em;
  }
  .foot {
    grid-area: foot;
    gap: 0 var(--gap);
  }
  .big .foot {
    font-size: 0.7em;
  }
  .legend {
    margin-right: auto;
  }
  .narrow {
    display: block;
    height: auto;
    max-height: none;
    padding: var(--gap-s) var(--gap-s) 0;
  }
  .narrow .frame {
    max-height: 62dvh;
  }
  .narrow.steered .frame {
    height: 36dvh;
  }
  .narrow .moves {
    height: 38dvh;
    margin-bottom: var(--gap-s);
  }
  .narrow .stepper {
    padding-top: var(--gap-s);
  }
  .narrow .failure {
    font-size: 0.9375em;
  }
</style>
