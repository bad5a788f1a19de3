<!--
  The space-time (Lamport) diagram of the selected key, up to the current time. It stays scrolled to the present unless
  the user has scrolled up. "As text" tells the same history, with the values in full.
-->
<script lang="ts">
  import NodeName from "../../components/NodeName.svelte";
  import { momentWords } from "../lab-words.ts";
  import type { LabSession } from "../session.svelte.ts";
  import { type Version, historyOf, stepWords } from "./key-history.ts";
  import { FONT_SIZE, STEPS_MAX, lanesOf, layOut } from "./space-time-layout.ts";
  import SpaceTimeLines from "./SpaceTimeLines.svelte";

  let { session }: { session: LabSession } = $props();

  const [LANE_MIN, LANE_MAX, NOTES_MIN] = [37, 104, 120];
  /** The width of a character in a wide font, so that notes do not overlap in any font. */
  const CHARACTER_WIDTH = 7.9;

  let frame = $state<HTMLElement>();
  let framePixels = $state(0);
  let follows = true;

  const history = $derived(historyOf(session.scene.world, session.key));
  const lanes = $derived(
    lanesOf(
      history,
      session.scene.nodes.map(({ id }) => id),
    ),
  );
  /** Big type enlarges the whole diagram, so all lengths are in em. */
  const width = $derived(frame ? (framePixels * FONT_SIZE) / Number.parseFloat(getComputedStyle(frame).fontSize) : 0);
  const laneWidth = $derived(Math.max(LANE_MIN, Math.min(LANE_MAX, (0.52 * width) / lanes.length)));
  const linesWidth = $derived(laneWidth * lanes.length);
  const notesWidth = $derived(Math.max(NOTES_MIN, width - linesWidth - 1));
  const diagram = $derived(layOut(history, lanes, Math.floor((notesWidth - 8) / CHARACTER_WIDTH), valueWords));

  const em = (length: number): string => `${length / FONT_SIZE}em`;
  function valueWords({ value }: Version): string {
    return value === undefined ? "(a delete)" : (session.drawing.valueWords?.(value) ?? value);
  }
  function onscroll(): void {
    follows = frame!.scrollTop + frame!.clientHeight >= frame!.scrollHeight - 2 * FONT_SIZE;
  }
  $effect(() => {
    if (diagram.height > 0 && follows) frame?.scrollTo({ top: frame.scrollHeight });
  });
</script>

{#if history.every((step) => step.is === "fault" && !step.isOfKey)}
  <p class="soft breaks">
    No read or write of <code>{session.key}</code> has been recorded yet.
    {#if session.traced === undefined}Press a node on the ring and choose “Write here”.{/if}
  </p>
{:else}
  <div class="snug" data-testid="space-time">
    <!-- svelte-ignore a11y_no_noninteractive_tabindex -->
    <div
      class="frame"
      role="group"
      aria-label="Space-time diagram of {session.key}"
      tabindex="0"
      bind:this={frame}
      bind:clientWidth={framePixels}
      {onscroll}
    >
      <div style:width={em(linesWidth + notesWidth)} aria-hidden="true">
        <div class="head">
          {#each lanes as node (node)}
            <span style:width={em(laneWidth)}>
              <NodeName name={session.nameOf(node)} mark={session.markOf(node)} />
            </span>
          {/each}
          <code>{session.key}</code>
        </div>
        {#if history.length > STEPS_MAX}<p class="soft edge">Earlier events are not drawn.</p>{/if}
        <div class="body">
          <SpaceTimeLines {diagram} {laneWidth} />
          {#each diagram.notes as { y, tone, title, result, value }, i (i)}
            <div class="note" style:top={em(y)} style:left={em(linesWidth)} data-tone={tone}>
              <strong>{title}</strong>
              {#if value}<code style:--lines={value.lines}>{value.text}</code>{/if}
              {#if result}<span>{result}</span>{/if}
            </div>
          {/each}
          {#each diagram.pauses as { y, words }, i (i)}
            <div class="note soft" style:top={em(y)} style:left={em(linesWidth)}><em>{words}</em></div>
          {/each}
        </div>
        <p class="soft numbers edge now">now: {momentWords(session.scene.now)}</p>
      </div>
    </div>
    <p class="small soft">
      Time runs down. A bar is a request, an arrow a message (thin: a reply, ✕: lost), and a box what the node has
      stored. A shaded node is cut off; a dotted one is not running.
    </p>
    <details>
      <summary>As text, with the full values</summary>
      <ol class="tight small" data-testid="space-time-text">
        {#each history.slice(-STEPS_MAX) as step, i (i)}
          {const words = $derived(stepWords(step, session.labelOf))}
          {#if words !== undefined}
            <li class="breaks">
              <span class="soft numbers">{momentWords(step.at)}</span>
              {words}
              {#if step.is === "asked" && step.request.written}
                <code>
                  {step.request.written.value ?? "(a delete)"}
                </code>
              {/if}
            </li>
          {/if}
        {/each}
      </ol>
    </details>
  </div>
{/if}

<style>
  .snug {
    grid-template-columns: minmax(0, 1fr);
  }
  .frame {
    max-height: var(--diagram, max(16rem, 100dvh - 19rem));
    overflow: auto;
    font-size: var(--small);
    line-height: calc(16 / 13);
  }
  .head {
    position: sticky;
    top: 0;
    z-index: 1;
    display: flex;
    align-items: center;
    padding-bottom: 0.25em;
    border-bottom: 1px solid var(--line);
    background: var(--card);
  }
  .head span {
    flex: none;
    text-align: center;
  }
  .head code {
    padding-left: 0.5em;
    overflow: hidden;
    text-overflow: ellipsis;
    white-space: nowrap;
  }
  .body {
    position: relative;
  }
  .note {
    position: absolute;
    right: 0;
    display: grid;
    margin-top: -0.62em;
    padding-left: 0.45em;
    overflow-wrap: anywhere;
  }
  .note strong {
    font-weight: 600;
  }
  .note span {
    color: var(--soft);
  }
  .note code {
    display: -webkit-box;
    -webkit-box-orient: vertical;
    -webkit-line-clamp: var(--lines);
    line-clamp: var(--lines);
    overflow: hidden;
    line-height: inherit;
    word-break: break-all;
  }
  .note:is([data-tone="fault"], [data-tone="mended"]) strong {
    font-weight: 400;
  }
  [data-tone="fault"],
  .note[data-tone="failed"] span {
    color: var(--fault);
  }
  [data-tone="mended"] {
    color: var(--act);
  }
  .edge {
    padding-top: 0.25em;
  }
  .now {
    border-top: 1px solid var(--line);
  }
</style>
