<!-- A counterexample in the lab, with its space-time diagram. It opens at the failure. -->
<script lang="ts">
  import { untrack } from "svelte";
  import { LabError } from "../../../src/lab/worlds/world.ts";
  import Bench from "../bench/Bench.svelte";
  import { fragmentOfPlace } from "../place.ts";
  import { type Replay, decodeReplay } from "./replay-link.ts";
  import ReplayCard from "./ReplayCard.svelte";

  let { text }: { text: string } = $props();

  const replay = untrack(read);
  /** Acting in the lab replaces the rest of the run, so restoring the counterexample needs a new bench. */
  let benches = $state(0);

  function read(): Replay | LabError {
    try {
      return decodeReplay(text);
    } catch (error) {
      if (error instanceof LabError) return error;
      throw error;
    }
  }
</script>

{#if replay instanceof LabError}
  <main class="stack article">
    <h1>This replay is damaged</h1>
    <p class="card fault" role="alert">{replay.message}</p>
    <p><a href={fragmentOfPlace({ page: "lessons" })}>All lessons and exercises</a></p>
  </main>
{:else}
  {@const isAboutRing = replay.id === "preference-list"}
  {#key benches}
    <Bench
      readRun={() => ({ run: replay.run, position: replay.steps.at(-1)!.endsAt })}
      heading="A counterexample"
      firstView={isAboutRing ? "ring" : "diagram"}
      firstPanel={isAboutRing ? "space-time" : "versions"}
      firstKey={replay.key}
    >
      {#snippet card(session)}<ReplayCard {session} {replay} restore={() => benches++} />{/snippet}
    </Bench>
  {/key}
{/if}
