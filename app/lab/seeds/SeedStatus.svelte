<!--
  Describes a seed of the simulator, how far it has run, and its verdict, with a button that runs it to the end.
-->
<script lang="ts">
  import { onDestroy } from "svelte";
  import type { Millis } from "../../../src/core/dynamo/protocol/identifiers.ts";
  import { momentWords } from "../lab-words.ts";
  import type { LabSession } from "../session.svelte.ts";
  import type { SeedVisit } from "./seed-visit.ts";

  let { session, seeded }: { session: LabSession; seeded: SeedVisit } = $props();

  /** Simulated time per frame: enough to make progress, but little enough to keep the page responsive. */
  const SLICE_MS: Millis = 500;

  const scene = $derived(session.scene);
  const world = $derived((void scene.number, seeded.seedTime.world));
  const verdict = $derived(
    (void scene.number, !world.isOver ? undefined : (world.failure?.message ?? "all invariants held")),
  );
  let running = $state(false);
  let frame = 0;

  function toTheEnd(): void {
    session.pause();
    running = true;
    frame = requestAnimationFrame(goOn);
  }
  function goOn(): void {
    session.skip(SLICE_MS);
    running = running && !seeded.seedTime.world.isOver;
    if (running) frame = requestAnimationFrame(goOn);
  }
  onDestroy(() => cancelAnimationFrame(frame));
</script>

<section
  class="card row world-status"
  aria-label="The seed"
  data-testid="lab-seed-status"
  data-seed={seeded.place.seed}
  data-over={verdict !== undefined}
>
  <p>
    <strong>Seed {seeded.place.seed}</strong> of the simulator: {world.shape}.
    {#if verdict !== undefined}
      <strong class={{ broken: world.failure !== undefined }} data-testid="lab-seed-verdict">
        {world.failure === undefined ? `Finished: ${verdict}.` : `Broken: ${verdict}`}
      </strong>
    {:else}
      <span class="soft">It has run for {momentWords(scene.now)}, and its checkers have found no error so far.</span>
    {/if}
  </p>
  {#if running}
    <button data-testid="lab-seed-stop" onclick={() => (running = false)}>Stop</button>
  {:else}
    <button data-testid="lab-seed-run" disabled={verdict !== undefined} onclick={toTheEnd}>Run to the end</button>
  {/if}
</section>

<style>
  .broken {
    color: var(--fault);
  }
</style>
