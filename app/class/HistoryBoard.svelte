<!-- Failing histories on the projector, one at a time. A student's name appears only on request. -->
<script lang="ts" module>
  export interface ShownHistory {
    /** Untrusted: `Replay` validates it. */
    readonly text: string;
    /** Undefined for a pasted link. */
    readonly name?: string;
  }
</script>

<script lang="ts">
  import { MediaQuery } from "svelte/reactivity";
  import Loaded from "../components/Loaded.svelte";

  let { histories, close }: { histories: readonly ShownHistory[]; close: () => void } = $props();

  const replay = import("../lab/exercises/story/Replay.svelte");
  const narrow = new MediaQuery("max-width: 50rem");
  let index = $state(0);
  let isNamed = $state(false);
  let height = $state(0);

  const { text, name } = $derived(histories[index]!);

  function next(): void {
    isNamed = false;
    index = (index + 1) % histories.length;
  }
</script>

<section aria-labelledby="history-title" data-testid="teach-history">
  <div class="row">
    <h2 id="history-title">
      A failing history{#if isNamed}, by <bdi>{name}</bdi>{/if}
    </h2>
    {#if name !== undefined}
      <button onclick={() => (isNamed = !isNamed)}>{isNamed ? "Hide" : "Show"} the name</button>
    {/if}
    {#if histories.length > 1}<button onclick={next}>Next history ({index + 1} of {histories.length})</button>{/if}
    <button onclick={close} {@attach (button: HTMLElement) => button.focus({ preventScroll: true })}>
      Back to the class
    </button>
  </div>
  <div class="replay" bind:clientHeight={height} style:--story-height={narrow.current ? undefined : `${height}px`}>
    {#key index}<Loaded code={replay} props={{ text, big: true }} failed="The history could not be loaded." />{/key}
  </div>
</section>

<style>
  section {
    display: grid;
    flex: 1;
    grid-template: auto minmax(0, 1fr) / minmax(0, 1fr);
    gap: 0.3em;
    min-height: 0;
  }
  h2 {
    margin-right: auto;
  }
  button {
    font-size: max(0.65em, var(--small));
  }
  .replay {
    contain: size;
    min-height: 24rem;
  }
  /* The nodes' states are small print at a desk, but the back row must read them too. */
  .replay :global(.small) {
    font-size: 0.8em;
  }
  .replay :global(.details.small) {
    font-size: 0.95em;
  }
  @media (max-width: 50rem) {
    .replay {
      contain: none;
    }
  }
</style>
