<!--
  Sends the same request to a bucket and a table on each side of a network partition, and shows which of them succeeds,
  returns stale data or refuses. Everything is derived from the trace and the nodes, so it follows time travel.
-->
<script lang="ts">
  import type { Key } from "../../../src/core/dynamo/protocol/identifiers.ts";
  import { type JudgedCall, type Verdict, callsIn } from "../model/views/call-verdicts.ts";
  import { versionsIn } from "../model/views/version-graph.ts";
  import { type CallAction, STORES, isWriteCall } from "../model/worlds/actions.ts";
  import { type LabNode, isUp } from "../model/worlds/world.ts";
  import { count, listed } from "../../shared/words.ts";
  import { groupsOf } from "../bench/node-groups.ts";
  import { spanWords } from "../lab-words.ts";
  import { nodeLabel } from "../node-label.ts";
  import type { LabSession } from "../session.svelte.ts";
  import { answerWords, proofWords } from "../tables/call-words.ts";
  import Seats from "../tables/Seats.svelte";
  import { callBoth, cutOf } from "../tables/moves.ts";

  let { session }: { session: LabSession } = $props();

  const VERDICTS: Readonly<Record<Verdict, string>> = {
    waits: "… waiting",
    answers: "✓ answers",
    old: "◷ answers with something old",
    refuses: "✕ refuses",
  };

  let ifAbsent = $state(false);
  let anyCopy = $state(false);

  const scene = $derived(session.scene);
  const halves = $derived(groupsOf(scene.nodes.filter(isUp), scene.cuts));
  const calls = $derived(callsIn(scene.world.trace, session.key));
  /** Responses from before the latest partition say nothing about its two sides. */
  const sinceCut = $derived.by(() => {
    const last = scene.world.trace.findLast(({ event, label }) => event.what === "world" && /^(cut|heal)/.test(label));
    return calls.filter(({ record }) => record > (last?.number ?? 0));
  });
  const cut = $derived(cutOf(scene.world));
  const siblings = $derived(
    versionsIn(scene.world, session.key as Key).versions.filter(({ isSibling }) => isSibling).length,
  );

  /** The chosen node, if it is in this half. */
  function callerIn(half: readonly LabNode[]): string {
    const chosen = half.find(({ name }) => name === session.node);
    return (chosen ?? half.find(({ state }) => state === "running") ?? half[0]!).name;
  }
  function call(node: string, isWrite: boolean): void {
    const how = isWrite ? (ifAbsent ? "write-if-absent" : "write") : anyCopy ? "read-any" : "read";
    const number = calls.filter(({ act }) => act.store === "table" && isWriteCall(act)).length + 1;
    const value = isWrite ? `${number} by ${nodeLabel(node)}` : "";
    for (const act of callBoth(node, how, session.key, value)) if (!session.act(act)) return;
  }
  function latest(half: readonly LabNode[], store: CallAction["store"], isWrite: boolean): JudgedCall | undefined {
    return sinceCut.findLast(
      ({ act, node }) => act.store === store && isWriteCall(act) === isWrite && half.some(({ id }) => id === node),
    );
  }
  function priceOf(store: CallAction["store"]): readonly string[] {
    const answered = calls.filter(({ act, verdict }) => act.store === store && verdict !== "waits");
    const times = (wanted: Verdict): number => answered.filter(({ verdict }) => verdict === wanted).length;
    return [
      times("refuses") > 0 && `being available: it refused ${times("refuses")} of ${count(answered.length, "request")}`,
      times("old") > 0 && `being up to date: ${count(times("old"), "answer was", "answers were")} old`,
      store === "bucket" && siblings > 1 && `one history: it has ${siblings} versions that somebody must merge`,
    ].filter((words) => words !== false);
  }
</script>

{#snippet cell(judged: JudgedCall | undefined, name: string)}
  {const answer = $derived(judged?.answer)}
  <td data-cell={name} data-verdict={judged?.verdict}>
    {#if judged === undefined}<span class="soft">not asked</span>{:else}<strong>{VERDICTS[judged.verdict]}</strong>{/if}
    {#if judged !== undefined && answer !== undefined}
      {const { report } = $derived(answer)}
      <p class="breaks">{answerWords(judged.act, answer)}</p>
      <p class="soft">
        {spanWords(judged.tookMs ?? 0)}{report && `; node ${session.labelOf(report.by)} answered ${proofWords(report)}`}
      </p>
    {/if}
  </td>
{/snippet}

{#if scene.world.abilities.has("call")}
  {const act = $derived(scene.cuts.length > 0 ? ({ do: "heal" } as const) : cut)}
  <p class="small soft">
    A bucket is Dynamo: any copies may answer. A table has a leader, and needs a majority of the votes.
  </p>
  <div class="row">
    <button data-testid="lab-sides-cut" disabled={!act || session.performing} onclick={() => act && session.act(act)}>
      {scene.cuts.length > 0 ? "Heal the network" : "Cut the network"}
    </button>
    {#if cut === undefined}<span class="small soft">A cut needs three running nodes.</span>{/if}
  </div>

  {#each halves as half, i (i)}
    {const node = $derived(callerIn(half))}
    <table class="small" data-half={i}>
      <caption>
        {halves.length === 1 ? "The whole network" : `The side of ${listed(half.map(({ name }) => nodeLabel(name)))}`}
      </caption>
      <thead>
        <tr>
          <th scope="col">At {nodeLabel(node)}</th>
          <th scope="col">Bucket</th>
          <th scope="col">Table</th>
        </tr>
      </thead>
      <tbody>
        {#each ["Read", "Write"] as word (word)}
          {const isWrite = $derived(word === "Write")}
          <tr>
            <th scope="row">
              <button
                aria-label="{word} at {nodeLabel(node)}"
                disabled={session.performing}
                onclick={() => call(node, isWrite)}
              >
                {word}
              </button>
            </th>
            {#each STORES as store (store)}{@render cell(latest(half, store, isWrite), `${store} ${word}`)}{/each}
          </tr>
        {/each}
      </tbody>
    </table>
  {/each}

  <div class="tiles" style:--tile="12rem">
    {#each STORES as store (store)}
      <section data-price={store}>
        <h2 class="minor">The {store} gave up</h2>
        <ul class="small tight">
          {#each priceOf(store) as words (words)}<li>{words}</li>{:else}<li class="soft">nothing so far</li>{/each}
        </ul>
      </section>
    {/each}
  </div>

  <div>
    <label class="check"><input type="checkbox" bind:checked={ifAbsent} /> Write only if the key is empty</label>
    <label class="check"><input type="checkbox" bind:checked={anyCopy} /> Read any copy (an eventual read)</label>
    <label>Key <input type="text" bind:value={session.key} maxlength="100" spellcheck="false" /></label>
  </div>
{:else}
  <p class="soft">To ask a bucket and a table the same, open <a href="#/lab/free">the simulated lab</a>.</p>
{/if}

<Seats {session} />

<style>
  table {
    table-layout: fixed;
  }
  caption {
    color: var(--ink);
    font: 600 var(--text) var(--serif);
  }
  th:first-child {
    width: 5.2em;
    padding-left: 0;
  }
  th button {
    width: 100%;
    padding: 0;
  }
  td {
    line-height: 1.3;
  }
  [data-verdict="answers"] strong {
    color: var(--act);
  }
  [data-verdict="old"] {
    background: var(--heed-paper);
    color: var(--heed);
  }
  [data-verdict="refuses"] {
    background: var(--fault-paper);
    color: var(--fault);
  }
  td > p:first-of-type {
    color: var(--ink);
  }
</style>
