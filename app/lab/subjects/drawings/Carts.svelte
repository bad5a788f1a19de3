<!-- Two shopping carts with their books, and below them the merged cart. -->
<script lang="ts">
  import type { Cart, Carts } from "../carts.ts";
  import Zigzag from "../parts/Zigzag.svelte";

  let { subject }: { subject: Carts } = $props();

  const COVERS = ["#9a4a12", "#8c3563", "#1d5a8a"];

  const { devices, merged, note } = $derived(subject);
  const top = $derived(merged ? 0 : note ? 70 : 110);
</script>

{#snippet cart({ label, books }: Cart)}
  <text class="label" y="24">{label}</text>
  <path class="basket" d="M-146 50h10l8 124h256l8 -108" />
  <circle class="wheel" cx="-92" cy="188" r="8" />
  <circle class="wheel" cx="92" cy="188" r="8" />
  {#each books as { title, state, tag }, i (title)}
    <g class="book" data-book={state} transform="translate({83 * (i - 1)} 0)">
      {#if state !== "never seen"}
        <rect x="-39" y="42" width="78" height="100" rx="5" style:--cover={COVERS[i]} />
        <text class="title" y={tag ? 84 : 98}>{title}</text>
        <text class="tag" y="120">{tag}</text>
        {#if state !== "in cart"}<text class="state" y="164">{state}</text>{/if}
      {/if}
    </g>
  {:else}
    <text class="soft" y="134" font-size="72">?</text>
  {/each}
{/snippet}

<svg viewBox="0 0 600 440">
  <g class="moves" style:translate="0 {top}px">
    {#each devices as device, i (device.label)}
      <g transform="translate({146 + 312 * i} 0)">{@render cart(device)}</g>
    {/each}
    {#if subject.isCut}<Zigzag x={297} from={-40} to={250} />{/if}
    {#if merged || note}
      <path class="arrow" d="M148 200q0 46 44 50m-10 -9l10 9l-11 8M460 200q0 46 -52 50m10 -9l-10 9l11 8" />
    {/if}
    <text class="label" x="300" y="294">{note}</text>
  </g>
  {#if merged}<g transform="translate(300 234)">{@render cart(merged)}</g>{/if}
</svg>

<style>
  text {
    fill: currentColor;
    text-anchor: middle;
  }
  .label {
    font-size: 22px;
    font-weight: 700;
  }
  .basket,
  .wheel,
  .arrow {
    fill: none;
    stroke: var(--soft);
    stroke-width: 4;
    stroke-linecap: round;
    stroke-linejoin: round;
  }
  .arrow {
    stroke: var(--act);
  }
  rect {
    fill: var(--cover);
  }
  .title {
    font: 600 20px var(--serif);
  }
  .title,
  .tag {
    fill: #fff;
  }
  .tag,
  .state {
    font-size: 19px;
    font-weight: 700;
  }
  [data-book="added"] {
    color: var(--act);
  }
  [data-book="removed"] {
    color: var(--soft);
  }
  [data-book="lost"],
  [data-book="came back"] {
    color: var(--fault);
  }
  [data-book="came back"] rect {
    stroke: currentColor;
    stroke-width: 5;
  }
  :is([data-book="removed"], [data-book="lost"]) rect {
    fill: none;
    stroke: currentColor;
    stroke-width: 2;
    stroke-dasharray: 6 5;
  }
  :is([data-book="removed"], [data-book="lost"]) :is(.title, .tag) {
    fill: currentColor;
  }
  [data-book="removed"] .title {
    text-decoration: line-through;
  }
  @media (prefers-reduced-motion: no-preference) {
    .moves {
      transition: translate 0.6s;
    }
  }
</style>
