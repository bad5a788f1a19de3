<!-- Buttons that simulate network partitions between real tabs, inside this page's own transport. -->
<script lang="ts">
  import type { NodeInfo } from "../../src/api.ts";
  import type { NodeId } from "../../src/core/protocol/identifiers.ts";
  import type { ClusterState } from "../state/cluster.svelte.ts";
  import { isServer } from "../shared/words.ts";
  import { goTo } from "./focus.ts";
  import TabName from "./TabName.svelte";

  let { cluster, conflicted }: { cluster: ClusterState; conflicted: boolean } = $props();

  let heal: HTMLButtonElement | undefined;
  let choosing = $state(false);
  /** The nodes whose group was chosen by hand: true for group 2. All others follow {@link startsOnSecond}. */
  let moved: Readonly<Record<string, boolean>> = $state.raw({});

  const tabs = $derived(cluster.nodes.filter((node) => !isServer(node)));
  const servers = $derived(cluster.nodes.filter(isServer));
  const isOpen = $derived(cluster.phase === "open" && cluster.status?.state !== "closed");
  const usable = $derived(isOpen && cluster.ready);

  // Conflicting versions appear at the top of the page. Take the user there if they are still at "Heal".
  $effect(() => {
    if (conflicted && document.activeElement === heal) goTo("siblings");
  });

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
  <div>
    <h2 id="faults-title">Pull a plug</h2>
    <p class="small soft">Cut the network (a partition), and make a removed book come back:</p>
    <ol class="small">
      <li>Add a book, and click “Open a new tab” below.</li>
      <li>Cut one tab off and remove the book there. In the other, add a different book.</li>
      <li>Heal, and choose “Keep every book”.</li>
    </ol>
  </div>

  <div class="snug">
    <button data-testid="fault-cut-off" disabled={!usable} onclick={() => cluster.cutOff()}> Cut this tab off </button>
    <button
      data-testid="fault-choose"
      disabled={!usable || tabs.length < 2}
      aria-expanded={choosing}
      aria-controls="sides"
      onclick={() => (choosing = !choosing)}
    >
      Cut the tabs into two groups…
    </button>
    <button
      class:primary={cluster.cuts !== "none"}
      data-testid="fault-heal"
      disabled={!usable}
      bind:this={heal}
      onclick={() => {
        cluster.heal();
        heal?.focus();
      }}
    >
      Heal
    </button>
    <button class="danger" data-testid="fault-close" disabled={!isOpen} onclick={() => cluster.close()}>
      Stop this tab
    </button>
  </div>

  {#if choosing}
    <div id="sides" class="stack" data-testid="sides">
      {#each [...tabs, ...servers] as node (node.node)}
        <fieldset data-testid="side" data-node={node.node}>
          <legend>
            <TabName {cluster} node={node.node} />{node.reachability === "down" ? ", away" : ""}
          </legend>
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
  ol {
    margin-top: 0.25rem;
    padding-left: 1.25rem;
    list-style: decimal;
  }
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
