<!-- A popup next to the element that opened it. It closes on Escape, an outside click or loss of focus. -->
<script lang="ts">
  import { type Snippet, onMount, untrack } from "svelte";

  type Props = { anchor: HTMLElement; label: string; close: () => void; children: Snippet };
  let { anchor: opener, label, close, children }: Props = $props();

  // Keep a reference, because events can still arrive after the parent has cleared `opener`.
  const anchor = untrack(() => opener);
  const EDGE = 6;
  let card: HTMLElement;

  function place(): void {
    const { left, width, top, bottom } = anchor.getBoundingClientRect();
    const [across, down] = [card.offsetWidth, card.offsetHeight];
    const x = Math.min(left + (width - across) / 2, document.documentElement.clientWidth - across - EDGE);
    card.style.left = `${Math.max(EDGE, x)}px`;
    card.style.top = `${Math.max(EDGE, bottom + EDGE + down < innerHeight ? bottom + EDGE : top - EDGE - down)}px`;
  }
  onMount(() => {
    place();
    card.focus({ preventScroll: true });
  });

  /** Closes the card and returns the focus. */
  export function leave(): void {
    anchor.focus({ preventScroll: true });
    close();
  }
  function elsewhere({ target }: Event): void {
    if (target instanceof Node && !card.contains(target) && !anchor.contains(target)) close();
  }
</script>

<svelte:window
  onpointerdown={elsewhere}
  onfocusin={elsewhere}
  onkeydown={({ key }) => key === "Escape" && leave()}
  onscroll={place}
  onresize={place}
/>
<div class="card tight" role="dialog" aria-label={label} tabindex="-1" bind:this={card}>
  <p class="row spread"><strong>{label}</strong> <button class="plain" onclick={leave}>Close</button></p>
  {@render children()}
</div>

<style>
  div {
    position: fixed;
    z-index: 5;
    width: max-content;
    max-width: min(100vw - 12px, 30em);
    max-height: calc(100dvh - 12px);
    padding: 0 0.75rem 0.75rem;
    overflow-y: auto;
    border-color: var(--soft);
    outline: none;
    box-shadow: 0 4px 20px rgb(0 0 0 / 30%);
  }
</style>
