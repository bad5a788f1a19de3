<!-- A card on the projector whose text is as large as its height allows. Its controls stay in one place, below. -->
<script lang="ts">
  import type { Snippet } from "svelte";
  import { fitText } from "./fit-text.ts";

  type Props = { label: string; scaleMax: number; children: Snippet; controls?: Snippet };
  let { label, scaleMax, children, controls }: Props = $props();
</script>

<section class="card" aria-label={label}>
  <div class="text breaks" data-testid="wall-text" {@attach fitText(scaleMax)}>{@render children()}</div>
  {#if controls}<div class="row controls">{@render controls()}</div>{/if}
</section>

<style>
  section {
    display: grid;
    grid-template: minmax(0, 1fr) / minmax(0, 1fr);
    gap: 0.4em;
    padding: 0.7em 0.9em;
  }
  .text {
    display: grid;
    grid-template-columns: minmax(0, 1fr);
    gap: 0.6em;
    align-content: safe center;
    overflow-y: auto;
    font-size: calc(var(--fit, 1) * 1em);
    line-height: 1.3;
  }
  .text :global(code) {
    display: inline-block;
    font-size: 1em;
  }
  .controls {
    font-size: max(0.75em, var(--small));
  }
  @media (max-width: 50rem) {
    .text {
      font-size: 1em;
    }
  }
</style>
