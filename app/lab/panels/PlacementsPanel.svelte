<!--
  Compares the paper's three placement strategies for this world's nodes: who owns which part of the ring, how even the
  shares are, what adding a node would move, and how much metadata each node stores.
-->
<script lang="ts">
  import type { LabOptions } from "../../../src/lab/worlds/options.ts";
  import {
    type ComparedPlacement,
    comparePlacements,
    evenKeys,
    keysOf,
  } from "../../../src/lab/views/placement-comparison.ts";
  import type { LabNode } from "../../../src/lab/worlds/world.ts";
  import NodeMark from "../../components/NodeMark.svelte";
  import { count } from "../../shared/words.ts";
  import { SIZE, arcsOf, sector } from "../bench/ring-geometry.ts";
  import { nodeLabel } from "../node-label.ts";
  import type { LabSession } from "../session.svelte.ts";
  import FigureRow from "./FigureRow.svelte";
  import Table from "../../components/Table.svelte";

  let { session, seenBy }: { session: LabSession; seenBy: LabNode | undefined } = $props();

  const INNER = 190;
  const OUTER = 300;
  const WORDS = {
    1: "random tokens, split by them",
    2: "random tokens, equal partitions",
    3: "equal shares, equal partitions",
  } as const;

  let from = $state<"disks" | "stated">("disks");
  let keyCount = $state(10_000);
  let keyBytes = $state(1_000);
  let compared = $state.raw<readonly ComparedPlacement[]>([]);
  let moment = $state("");

  const headings = $derived(compared.map(({ placement }) => `Placement ${placement}`));

  // The comparison is expensive, so it runs when the panel opens and on request, not with every scene.
  compare();

  function compare(): void {
    const { world, nodes, now } = session.scene;
    const view = seenBy === undefined ? undefined : world.viewOf(seenBy.id)?.view;
    const keys =
      from === "stated" ? evenKeys(keyCount, keyBytes) : keysOf(nodes.map(({ id }) => world.storedAt?.(id) ?? []));
    compared =
      view === undefined
        ? []
        : comparePlacements({ view, keys, newcomer: { capacity: 1, zone: "new" }, seed: session.options.seed });
    const what =
      from === "stated" ? `${keys.length} keys of ${keyBytes} bytes` : `${count(keys.length, "key")} on the disks`;
    moment = `The ring as ${seenBy ? `node ${nodeLabel(seenBy.name)}` : "nobody"} saw it at ${(now / 1_000).toFixed(1)} s, with ${what}.`;
  }
  function begin({ parameters }: ComparedPlacement): void {
    const options: LabOptions = { ...session.options, parameters };
    if (session.begin(options)) compare();
  }
  function percent(share: number): string {
    return `${(100 * share).toFixed(1)}%`;
  }
  function bytesWords(bytes: number): string {
    if (bytes < 10_000) return `${bytes} B`;
    return bytes < 10_000_000 ? `${Math.round(bytes / 1_000)} kB` : `${Math.round(bytes / 1_000_000)} MB`;
  }
</script>

{#snippet what()}<span class="unseen">What</span>{/snippet}
{#snippet row(id: string, heading: string, cell: (each: ComparedPlacement) => string | number)}
  <FigureRow {heading} cells={compared.map(cell)} data-row={id} />
{/snippet}

<form
  class="stack"
  onsubmit={(event) => {
    event.preventDefault();
    compare();
  }}
>
  <div class="fields">
    <label>
      Keys
      <select bind:value={from} data-testid="lab-compare-from">
        <option value="disks">those on the disks now</option>
        <option value="stated">a number that I choose</option>
      </select>
    </label>
    {#if from === "stated"}
      <label>
        How many <input type="number" min="0" max="100000" bind:value={keyCount} data-testid="lab-compare-keys" />
      </label>
      <label>
        Bytes of each
        <input type="number" min="1" max="1000000" bind:value={keyBytes} data-testid="lab-compare-bytes" />
      </label>
    {/if}
  </div>
  <div class="row">
    <button data-testid="lab-compare">Compare now</button>
    <span class="small soft" role="status" data-testid="lab-compared">{moment}</span>
  </div>
</form>

{#if compared.length === 0}
  <p class="soft">No running node knows the ring.</p>
{:else}
  <div class="three tiles snug" style:--tile="11rem">
    {#each compared as each (each.placement)}
      {@const { partitions, tokensPerNode } = each.parameters}
      <section
        class="card stack"
        data-testid="lab-placement-{each.placement}"
        data-present={each.isPresent}
        data-worst={each.worst}
        data-copies={each.newcomer.copies}
        data-keys={each.newcomer.keys}
        data-bytes={each.newcomer.bytes}
      >
        <h2 class="minor">{each.placement}: {WORDS[each.placement]}</h2>
        <svg
          class="drawing"
          viewBox="0 0 {SIZE} {SIZE}"
          role="img"
          aria-label="Ring of placement {each.placement}; the table below says the same"
        >
          <NodeMark prefix="placement-{each.placement}" />
          {#each arcsOf(each.firsts) as arc (arc.from)}
            <path
              d={sector(arc.from / each.firsts.length, arc.to / each.firsts.length, INNER, OUTER)}
              fill="url(#placement-{each.placement}-{session.markOf(arc.owner)})"
              data-owner={arc.owner}
            />
          {/each}
        </svg>
        <p class="small soft">
          {#if each.placement === 3}{count(partitions, "token")}
          {:else}{count(tokensPerNode, "token")} for each capacity, {partitions} partitions{/if}
        </p>
        {#if each.isPresent}
          <p class="small"><strong>This cluster uses it.</strong></p>
        {:else}
          <button data-testid="lab-begin-placement-{each.placement}" onclick={() => begin(each)}>
            Start<span class="unseen"> a cluster with placement {each.placement}</span>
          </button>
        {/if}
      </section>
    {/each}
  </div>

  <Table
    label="The placements in numbers"
    caption="The placements in numbers"
    columns={[what, ...headings]}
    numbers
    data-testid="lab-placements"
  >
    {@render row("worst", "Busiest node: above a fair share by", (each) => percent(each.worst))}
    {@render row("balance", "Nodes off by more than 15%", (each) => `${each.outOfBalance} of ${each.shares.length}`)}
    {@render row("efficiency", "Efficiency: mean load over the highest", (each) => each.efficiency.toFixed(3))}
    {@render row("copies", "A new node: partitions to copy", ({ newcomer: { copies, forOthers } }) =>
      forOthers === 0 ? copies : `${copies}, ${forOthers} by others`,
    )}
    {@render row("keys", "Keys in them", (each) => each.newcomer.keys)}
    {@render row("bytes", "Bytes in them", (each) => bytesWords(each.newcomer.bytes))}
    {@render row(
      "metadata",
      "What every node must know",
      (each) => `${count(each.entries, each.placement === 3 ? "claim" : "token")}, ${each.metadataBytes} B`,
    )}
  </Table>

  <Table label="Share of each node" columns={["Node", "Fair", ...headings]} numbers data-testid="lab-placement-shares">
    {#snippet caption()}
      The share of all copies that each node holds; in brackets, the share of the ring where it is the first owner
    {/snippet}
    {#each compared[0]!.shares as { node, fair }, i (node)}
      <tr data-node-share={session.nameOf(node)}>
        <th scope="row">{session.labelOf(node)}</th>
        <td>{percent(fair)}</td>
        {#each compared as each (each.placement)}
          {@const share = each.shares[i]}
          <td>{share === undefined ? "" : `${percent(share.held)} (${percent(share.first)})`}</td>
        {/each}
      </tr>
    {/each}
  </Table>
  <details>
    <summary>What is compared here, and what is not</summary>
    <p class="small">
      For the placement that this cluster uses, you see its ring as it is. For the other two, the same nodes join one
      after the other, with tokens drawn from the seed; a cluster that you start draws its own. In the paper’s placement
      1, a new node splits ranges, and the old owners must search all their keys for those that move. Here a range
      consists of whole partitions in all three, so this cost is gone, and placement 1 looks better than in the paper.
      If there are no more nodes than N, every node holds everything, and all three are even.
    </p>
  </details>
{/if}

<style>
  /* Aligns the headings, rings, tokens and buttons across the three cards. */
  .three .card {
    grid-row: span 4;
    grid-template-rows: subgrid;
    align-content: start;
  }
  svg {
    max-width: 14rem;
    margin: 0 auto;
  }
  path {
    stroke: var(--card);
    stroke-width: 2;
  }
</style>
