<!-- The less common faults: a network partition between two groups of tabs, and stopping this tab's node. -->
<script lang="ts">
  import type { NodeInfo } from "../../src/client/api.ts";
  import type { NodeId } from "../../src/core/dynamo/protocol/identifiers.ts";
  import type { ClusterState } from "../state/cluster.svelte.ts";
  import { isServer } from "../shared/words.ts";
  import TabName from "./TabName.svelte";

  let { cluster }: { cluster: ClusterState } = $props();

  let choosing = $state(false);
  /** The nodes whose group was chosen by hand: true for group 2. All others follow {@link startsOnSecond}. */
  let moved: Readonly<Record<string, boolean>> = $state.raw({});

  const tabs = $derived(cluster.nodes.filter((node) => !isServer(node)));
  const servers = $derived(cluster.nodes.filter(isServer));
  const isOpen = $derived(cluster.phase === "open" && cluster.status?.state !== "closed");
  const usable = $derived(isOpen && cluster.ready);

  /** By default, group 1 has this tab, half of the other tabs, and the server. */
  function startsOnSecond(node: NodeInfo): boolean {
    if (node.self || isServer(node)) return false;
    const others = tabs.filter((tab) => !tab.self);
    return others.indexOf(node) >= Math.ceil(tabs.length / 2) - 1;
  }

  function onSecond(node: NodeInfo): boolean {
    return moved[node.node] ?? startsOnSecond(node);
  }

  function split(): void {
    const all = cluster.nodes;
    const one: NodeId[] = all.filter((node) => !onSecond(node)).map((node) => node.node);
    const other: NodeId[] = all.filter(onSecond).map((node) => node.node);
    cluster.split([one, other]);
    choosing = false;
  }
</script>

<section
  class="card stack"
  aria-labelledby="faults-title"
  data-testid="faults"
  data-cuts={cluster.cuts === "none" ? "none" : cluster.cuts === "all" ? "all" : cluster.cuts.length}
>
  <h2 id="faults-title">More faults</h2>

  <div class="snug">
    <button
      data-testid="fault-choose"
      disabled={!usable || tabs.length < 2}
      aria-expanded={choosing}
      aria-controls="sides"
      onclick={() => (choosing = !choosing)}
    >
      Cut the tabs into two groups…
    </button>
    <button class="danger" data-testid="fault-close" disabled={!isOpen} onclick={() => cluster.close()}>
      Stop this tab
    </button>
  </div>

  {#if choosing}
    <div id="sides" class="stack" data-testid="sides">
      {#each [...tabs, ...servers] as node (node.node)}
        <fieldset data-testid="side" data-node={node.node}>
          <legend><TabName {cluster} node={node.node} />{node.reachability === "down" ? ", away" : ""}</legend>
          {#each [1, 2] as side (side)}
            <label class="check">
              <input
                type="radio"
                name="side-{node.node}"
                value={side}
                data-testid="side-{side}"
                checked={onSecond(node) === (side === 2)}
                onchange={() => (moved = { ...moved, [node.node]: side === 2 })}
              />
              Group {side}
            </label>
          {/each}
        </fieldset>
      {/each}
      <button class="primary" data-testid="fault-split" onclick={split}>Cut between the groups</button>
      <p class="small soft">
        “Heal” and these buttons affect all tabs of this browser. A tab in another browser is cut only from the tabs
        here.
      </p>
    </div>
  {/if}
</section>

<style>
  fieldset {
    display: flex;
    flex-wrap: wrap;
    gap: 0 0.5rem;
    border-bottom: 1px solid var(--line);
  }
  legend {
    float: left;
    flex: 1;
    line-height: var(--touch);
    white-space: nowrap;
  }
  label {
    gap: 0.375rem;
    font-size: 0.9375rem;
    cursor: pointer;
  }
</style>
