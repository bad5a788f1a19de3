<!-- One run of the three nodes, with the guide, the network and a card for each node. They stop when it unmounts. -->
<script lang="ts">
  import { onDestroy } from "svelte";
  import { STARTING } from "./cluster-state.ts";
  import { type Offer, stepOf } from "./guide.ts";
  import GuideCard from "./GuideCard.svelte";
  import { NODES } from "./network.ts";
  import NodeCard from "./NodeCard.svelte";
  import { type Action, PageCluster } from "./page-cluster.ts";
  import NetworkFigure from "./NetworkFigure.svelte";
  import { SkippingClock } from "./skipping-clock.ts";

  let { ending }: { ending: { readonly label: string; readonly go: () => void } } = $props();

  let cluster = $state.raw(STARTING);
  let isWaiting = $state(false);
  let failure = $state<string>();

  const clock = new SkippingClock();
  const nodes = new PageCluster(clock, (next) => {
    if (next.isReady) cluster = next;
  });
  const opened = clock.hurry(nodes.open());
  void whenOpen(() => Promise.resolve());
  onDestroy(() => void nodes.close());

  async function whenOpen(work: () => Promise<void>): Promise<void> {
    try {
      await opened;
      await work();
      failure = undefined;
    } catch (error) {
      failure = error instanceof Error ? error.message : String(error);
    }
  }

  const act = (action: Action): void => void whenOpen(() => nodes.act(action));

  /** The guide's steps assume that the writes in flight have arrived, so an early press waits for them. */
  async function follow({ action }: Offer): Promise<void> {
    if (isWaiting) return;
    isWaiting = true;
    await whenOpen(async () => {
      await nodes.settled();
      await nodes.act(action);
    });
    isWaiting = false;
  }
</script>

{#if failure !== undefined}
  <p class="card fault" role="alert">
    {failure} These nodes hold none of your data. Press “Start over”, or reload the page.
  </p>
{/if}
<div class="playground" aria-busy={!cluster.isReady && failure === undefined}>
  <div class="guide"><GuideCard step={stepOf(cluster)} {isWaiting} {follow} {ending} /></div>
  <div class="figure"><NetworkFigure {cluster} {act} /></div>
  <div class="nodes">
    {#each NODES as node (node)}<NodeCard {node} {cluster} {act} />{/each}
  </div>
  <div class="legend small soft snug">
    <p><b>You can also act freely.</b> Cut or heal any link, and add or remove books at any node.</p>
    <p>
      All three nodes own the cart (N = 3), and one is enough to read or write it (R = W = 1). A hint is a write that is
      kept for an owner that cannot be reached. It normally goes to a fallback, a node that is not an owner. Here there
      is none, so an owner keeps it.
    </p>
    <p>The nodes run the same code as real tabs, over a network that is slowed down so that you can see the writes.</p>
  </div>
</div>

<style>
  .playground {
    --cluster-height: clamp(16rem, 100svh - 23.5rem, 30rem);
    display: grid;
    grid-template: "guide figure" auto "legend nodes" auto / 24rem minmax(0, 1fr);
    gap: var(--gap) var(--gap-l);
  }
  .guide {
    grid-area: guide;
  }
  .figure {
    grid-area: figure;
    place-self: center;
    width: min(100%, 1.5 * var(--cluster-height));
  }
  .nodes {
    grid-area: nodes;
    display: grid;
    grid-template-columns: repeat(3, minmax(0, 1fr));
    gap: var(--gap);
  }
  .legend {
    grid-area: legend;
    align-content: start;
  }
  @media (max-width: 60rem) {
    .playground {
      --cluster-height: clamp(13rem, 100svh - 35.5rem, 26rem);
      grid-template: "guide" "figure" "nodes" "legend" / minmax(0, 1fr);
      gap: var(--gap-s);
    }
    .nodes {
      gap: 0.3rem;
    }
    .legend {
      padding-top: var(--gap);
    }
  }
</style>
