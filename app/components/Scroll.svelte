<!-- Content that is wider than a phone scrolls inside this region, by touch and by keyboard. -->
<script lang="ts">
  import type { Snippet } from "svelte";

  let { label, children }: { label: string; children: Snippet } = $props();
</script>

<!-- svelte-ignore a11y_no_noninteractive_tabindex -->
<div role="region" aria-label={label} tabindex="0">
  {@render children()}
</div>

<style>
  div {
    position: relative;
    min-width: 0;
    overflow-x: auto;
  }
</style>
