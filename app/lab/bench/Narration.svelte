<!-- The line below the nodes: why an action was refused, or what happened last. -->
<script lang="ts">
  import { momentWords } from "../lab-words.ts";
  import type { LabSession } from "../session.svelte.ts";
  import { eventWords, latestEvent } from "./narration.ts";

  let { session }: { session: LabSession } = $props();

  const world = $derived(session.scene.world);
  const latest = $derived(latestEvent(session.scene.world, session.key));
  const words = $derived(latest && eventWords(world, latest, session.drawing.valueWords));

  // The text for screen readers, throttled to a pace that people can follow.
  let said = $state<string>();
  $effect(() => {
    const timer = setInterval(() => (said = words), 1_500);
    return () => clearInterval(timer);
  });
</script>

{#if session.refusal !== ""}
  <p class="bad breaks" role="alert" data-testid="lab-refusal">{session.refusal}</p>
{:else}
  <p class="breaks narration" data-testid="lab-narration">
    {#if latest === undefined}
      Each circle is a node. Press one to see what it can do.
    {:else}
      {words} <span class="soft small numbers">({momentWords(latest.at)})</span>
    {/if}
  </p>
{/if}
<p class="unseen" role="status">{said}</p>

<style>
  span {
    white-space: nowrap;
  }
</style>
