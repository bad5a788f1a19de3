<!-- The eight node marks (colour and pattern): either their definitions, once per drawing, or one sample. -->
<script lang="ts">
  import { NODE_COLOURS } from "./node-marks.ts";

  let { prefix, mark }: { prefix: string; mark?: number } = $props();

  const STROKES = [
    "",
    "M0 0L6 6",
    "M0 3H6",
    "M3 0V6",
    "M0 6L6 0",
    "M0 0L6 6M0 6L6 0",
    "M0 1.5H6M0 4.5H6",
    "M1.5 0V6M4.5 0V6",
  ];
</script>

{#snippet patterns()}
  <defs>
    {#each NODE_COLOURS as colour, i (i)}
      <pattern id="{prefix}-{i}" width="6" height="6" patternUnits="userSpaceOnUse">
        <rect width="6" height="6" fill={colour} />
        {#if STROKES[i] !== ""}<path d={STROKES[i]} stroke="#fff" stroke-opacity="0.75" stroke-width="1.2" />{/if}
      </pattern>
    {/each}
  </defs>
{/snippet}

{#if mark === undefined}
  {@render patterns()}
{:else}
  <svg width="16" height="16" viewBox="0 0 16 16" aria-hidden="true">
    {@render patterns()}
    <rect width="16" height="16" rx="4" fill="url(#{prefix}-{mark})" />
  </svg>
{/if}

<style>
  svg {
    flex: none;
    vertical-align: -2px;
  }
</style>
