<!-- What each node believes about the others, side by side. Gossip is complete when the columns agree. -->
<script lang="ts">
  import { newsSpread } from "../model/views/gossip-spread.ts";
  import { count } from "../../shared/words.ts";
  import { momentWords, spanWords } from "../lab-words.ts";
  import { nodeLabel } from "../node-label.ts";
  import type { LabSession } from "../session.svelte.ts";
  import Table from "../../components/Table.svelte";

  let { session }: { session: LabSession } = $props();

  const MARKS = { up: "●", suspect: "?", down: "×" } as const;
  const WORDS = { up: "hears it", suspect: "is not sure of it", down: "thinks it is down" } as const;
  const LEGEND = "● hears it, ? is not sure of it, × thinks it is down, · itself; empty: has never heard of it.";

  const scene = $derived(session.scene);
  const believers = $derived(
    scene.nodes.flatMap((node) => {
      const view = scene.world.viewOf(node.id);
      return view === undefined ? [] : [{ node, view }];
    }),
  );
  const digests = $derived([...new Set(believers.map(({ view }) => view.ringDigest))]);
  const spread = $derived(newsSpread(scene.world.trace));
</script>

<p data-testid="lab-views" data-views={digests.length}>
  {#if digests.length === 1}
    All {count(believers.length, "node")} that are running see the same ring.
  {:else}
    They see {count(digests.length, "different ring")}: the news is still spreading.
  {/if}
</p>
{#if spread !== undefined}
  <p class="small" data-testid="lab-spread" data-rounds={spread.rounds} data-nodes={spread.heard.length}>
    The latest news began at {session.labelOf(spread.from)}, {momentWords(spread.beganAt)} into the run. It
    {digests.length === 1 ? "went" : "has gone so far"} to {count(spread.heard.length, "node")} in
    {spanWords(spread.endedAt - spread.beganAt)}: {count(spread.rounds, "round")} of gossip,
    {count(spread.messages, "message")}.
  </p>
{/if}
<p class="small soft">
  Each row shows what a running node believes about the others, and which version of the ring it sees. {LEGEND}
</p>
<Table
  label="What each node believes"
  columns={["Node", "Ring", ...scene.nodes.map(({ name }) => nodeLabel(name))]}
  class="beliefs"
  data-testid="lab-beliefs"
>
  {#each believers as { node, view } (node.id)}
    {const ring = $derived(digests.indexOf(view.ringDigest))}
    <tr>
      <th scope="row">{nodeLabel(node.name)}</th>
      <td><span class="ring ring-{ring % 4}">{ring + 1}</span></td>
      {#each scene.nodes as other (other.id)}
        {const peer = $derived(view.peers.find((each) => each.node === other.id))}
        <td class={peer?.reachability ?? "none"}>
          {#if other.id === node.id}
            <span class="soft" title="itself">·</span>
          {:else if peer === undefined}
            <span class="unseen">has never heard of it</span>
          {:else}
            <span
              title="{nodeLabel(node.name)} {WORDS[peer.reachability]}"
              aria-label={WORDS[peer.reachability]}
              role="img"
            >
              {MARKS[peer.reachability]}
            </span>
          {/if}
        </td>
      {/each}
    </tr>
  {/each}
</Table>

<style>
  :global(.beliefs :is(td, th)) {
    text-align: center;
  }
  .up {
    color: var(--act);
  }
  .suspect {
    color: var(--heed);
    font-weight: 700;
  }
  .down {
    color: var(--fault);
    font-weight: 700;
  }
  .ring {
    display: inline-block;
    min-width: 1.6em;
    border: 1.5px solid var(--line);
    border-radius: 0.4rem;
    font-weight: 700;
  }
  .ring-1 {
    border-style: dashed;
    border-color: var(--heed);
  }
  .ring-2 {
    border-style: dotted;
    border-color: var(--fault);
  }
  .ring-3 {
    border-style: double;
    border-width: 4px;
  }
</style>
