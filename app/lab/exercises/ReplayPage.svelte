<!-- A history from a link, without the code. With `big` in the address, it is set for a projector. -->
<script lang="ts">
  import { untrack } from "svelte";
  import { fragmentBig, fragmentOfPlace, isBig } from "../place.ts";
  import { decodeReplay, encodeReplay } from "./story/replay-link.ts";
  import Replay from "./story/Replay.svelte";
  import type { Story } from "./story/story.ts";
  import { EXERCISE_TITLES, isExerciseId } from "./titles.ts";

  const props: { text: string } = $props();

  let title = $state("A history");
  const opened = open(untrack(() => props.text));
  let big = $state(isBig(location.hash));

  async function open(given: string): Promise<{ text: string; id: string }> {
    // Mail programs wrap and quote long links.
    let text = given.replaceAll(/[\s>]/g, "");
    if (text.includes("~")) {
      // A link of Tabring 0.3 has to be played first, which needs the simulator.
      const story = (await import("./story/story-of-run.ts")).storyOfOldLink(text);
      if (story !== undefined) text = encodeReplay(story);
    }
    const story = decodeReplay(text);
    if (story?.failure !== "") title = "A counterexample";
    return { text, id: story?.exercise ?? "" };
  }

  function present(): void {
    big = !big;
    history.replaceState(history.state, "", fragmentBig(location.hash, big));
  }
</script>

<svelte:head>
  <title>{title} · Tabring Lab</title>
</svelte:head>
<svelte:window onhashchange={() => (big = isBig(location.hash))} />

<main class={{ big }}>
  {#await opened}
    <p role="status">Opening the history…</p>
  {:then { text, id }}
    <header class="row">
      <p class="brand"><a href="#/">Tabring</a></p>
      <h1>{title}</h1>
      {#if isExerciseId(id)}
        <a class="alone" href={fragmentOfPlace({ page: "exercise", id, seed: 1 })}>{EXERCISE_TITLES[id]}</a>
      {/if}
      <button class="plain" aria-pressed={big} onclick={present}>Big type</button>
    </header>
    <div class="replay">
      <Replay {text} {big}>
        {#snippet actions({ run }: Story)}
          {#if run !== undefined}
            <a class="alone" href={fragmentOfPlace({ page: "free", run })}>Explore it in the lab</a>
          {/if}
        {/snippet}
      </Replay>
    </div>
  {:catch}
    <p class="card fault" role="alert">
      A part of the lab could not be loaded. Reload the page when the server is back.
    </p>
  {/await}
</main>

<style>
  main {
    --story-height: calc(100dvh - 3.75rem);
    max-width: 90rem;
    margin: 0 auto;
    padding: 0.25rem var(--gap-s) var(--gap-s);
  }
  header {
    gap: 0 var(--gap);
    padding-inline: var(--gap-s);
  }
  h1 {
    font-size: var(--lead);
  }
  button {
    margin-left: auto;
  }
  .big {
    max-width: none;
  }
  .big .replay {
    font-size: clamp(1rem, 1.6vw, 2rem);
  }
  @media (max-width: 40rem) {
    button {
      display: none;
    }
  }
</style>
