<!--
  The container for the panels and, on a phone, the time bar.

  On a desktop, its children are laid out in the page grid. On a phone, it is a bottom sheet, so that the ring stays
  visible above it. The sheet is low (essential controls only), half or full height. Clicking or dragging the handle, or
  the arrow keys, change the height; Escape collapses it to low.
-->
<script lang="ts">
  import type { Snippet } from "svelte";
  import { type SheetHeight, heightAt, steppedHeight } from "./sheet-height.ts";

  interface Props {
    height: SheetHeight;
    /** How many pixels of the page the sheet covers; 0 on a desktop. */
    covers: number;
    /** The label of the handle. */
    word: string;
    always: Snippet;
    children: Snippet;
  }
  let { height = $bindable(), covers = $bindable(), word, always, children }: Props = $props();

  /** A press may move this many pixels. More is a drag. */
  const TREMBLE = 8;

  let handle: HTMLButtonElement;
  let drag = $state.raw<{ readonly pointer: number; readonly y: number; readonly from: number }>();
  let pulled = $state<number>();
  /** True after a drag, so that the click that ends the drag does not activate the handle. */
  let justDragged = false;

  function press(): void {
    if (!justDragged) height = height === "low" ? "half" : "low";
    justDragged = false;
  }
  function onkeydown(event: KeyboardEvent): void {
    // On a desktop there is no handle and nothing to close.
    if (event.key !== "Escape" || event.defaultPrevented || height === "low" || handle.offsetParent === null) return;
    height = "low";
    handle.focus();
  }
  function onHandleKey(event: KeyboardEvent): void {
    const step = event.key === "ArrowUp" ? 1 : event.key === "ArrowDown" ? -1 : 0;
    if (step === 0) return;
    event.preventDefault();
    height = steppedHeight(height, step);
  }
  function onpointerdown(event: PointerEvent): void {
    justDragged = false;
    if (event.button !== 0 || drag !== undefined) return;
    handle.setPointerCapture(event.pointerId);
    drag = { pointer: event.pointerId, y: event.clientY, from: covers };
  }
  function onpointermove(event: PointerEvent): void {
    if (drag?.pointer !== event.pointerId) return;
    const up = drag.y - event.clientY;
    if (pulled === undefined && Math.abs(up) <= TREMBLE) return;
    if (height === "low") height = "half";
    pulled = Math.min(innerHeight, Math.max(0, drag.from + up));
  }
  function onpointerup(event: PointerEvent): void {
    if (drag?.pointer !== event.pointerId) return;
    drag = undefined;
    if (pulled === undefined) return;
    height = heightAt(pulled / innerHeight);
    pulled = undefined;
    justDragged = true;
  }
</script>

<!-- svelte-ignore a11y_no_noninteractive_element_interactions -->
<section
  class={["sheet", { pulled: pulled !== undefined }]}
  aria-label="What to look at"
  data-testid="sheet"
  data-height={height}
  style:height={pulled === undefined ? undefined : `${pulled}px`}
  bind:offsetHeight={covers}
  {onkeydown}
>
  <div class="bar">
    <button
      class="handle"
      aria-expanded={height !== "low"}
      aria-controls="sheet"
      data-testid="sheet-handle"
      bind:this={handle}
      onclick={press}
      onkeydown={onHandleKey}
      {onpointerdown}
      {onpointermove}
      {onpointerup}
      onpointercancel={onpointerup}
    >
      <span class="grip" aria-hidden="true"></span>
      {word}
      <span class="arrow" aria-hidden="true">{height === "low" ? "▴" : "▾"}</span>
    </button>
    {#if height !== "low"}
      <button class="plain" data-testid="sheet-full" onclick={() => (height = height === "full" ? "half" : "full")}>
        {height === "full" ? "Half height" : "Full height"}
      </button>
    {/if}
  </div>
  <div class="content" id="sheet">
    {@render always()}
    <div class="more snug">{@render children()}</div>
  </div>
</section>

<style>
  .sheet,
  .content {
    display: contents;
  }
  .bar {
    display: none;
  }
  .more {
    min-width: 0;
  }
  /*
   * Keep these breakpoints in sync with Frame.svelte. In a shorter or heavily zoomed window, the page is a single
   * column that scrolls as a whole.
   */
  @media (max-width: 40rem) and (min-height: 30rem) {
    .sheet {
      display: flex;
      flex-direction: column;
      position: fixed;
      inset: auto 0 0;
      z-index: 2;
      max-height: calc(100dvh - 9rem);
      border: solid var(--line);
      border-width: 1px 0 0;
      border-radius: var(--gap) var(--gap) 0 0;
      background: var(--paper);
      box-shadow: 0 -4px 16px rgb(0 0 0 / 18%);
    }
    .sheet[data-height="half"] {
      height: 55dvh;
    }
    .sheet[data-height="full"] {
      height: calc(100dvh - 9rem);
    }
    .bar {
      display: flex;
      padding: 0 var(--gap);
    }
    .handle {
      position: relative;
      flex: 1;
      padding: 0.5rem 0 0;
      border: 0;
      background: none;
      text-align: left;
      touch-action: none;
    }
    .bar .plain {
      padding-top: 0.5rem;
    }
    .handle:hover {
      color: var(--act);
    }
    .grip {
      position: absolute;
      top: 0.375rem;
      left: calc(50vw - 1.25rem - var(--gap));
      width: 2.5rem;
      height: 0.25rem;
      border-radius: 1rem;
      background: var(--soft);
    }
    .arrow {
      color: var(--act);
    }
    .handle,
    .bar .plain {
      white-space: nowrap;
    }
    .content {
      display: grid;
      gap: var(--gap-s);
      align-content: start;
      min-height: 0;
      padding: 0 var(--gap) var(--gap);
      overflow-y: auto;
      overscroll-behavior: contain;
    }
    .sheet[data-height="low"] .more {
      display: none;
    }
    .more {
      padding-bottom: env(safe-area-inset-bottom);
    }
  }
  @media (prefers-reduced-motion: no-preference) {
    .sheet:not(.pulled) {
      transition: height 0.2s;
    }
  }
</style>
