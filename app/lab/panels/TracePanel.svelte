<!-- Everything that happened, the latest first, and files for other trace viewers. -->
<script lang="ts">
  import { toChromeTrace, toShiViz } from "../model/trace/trace-exports.ts";
  import type { TraceRecord } from "../model/worlds/world.ts";
  import { momentWords } from "../lab-words.ts";
  import NodeName from "../../components/NodeName.svelte";
  import { nodeLabel, withNodeLabels } from "../node-label.ts";
  import type { LabSession } from "../session.svelte.ts";

  let { session }: { session: LabSession } = $props();

  const SHOWN = 120;

  let filter = $state("");
  let told = $state("");
  let onlyNode = $state(false);

  const scene = $derived(session.scene);
  const wanted = $derived(filter.trim().toLowerCase());
  const chosen = $derived(scene.nodes.find(({ name }) => name === session.node)?.id);
  const lines = $derived.by(() => {
    const { trace } = scene.world;
    const found = [];
    for (let i = trace.length - 1; i >= 0 && found.length < SHOWN; i--) {
      const record = trace[i]!;
      if (onlyNode && record.node !== chosen) continue;
      if (wanted === "" || record.label.toLowerCase().includes(wanted)) found.push(record);
    }
    return found;
  });

  /** The label of a request contains the user's value without quotation marks, so it is left as it is. */
  function wordsOf({ label, event }: TraceRecord): string {
    return event.what === "asked" || event.what === "called" ? label : withNodeLabels(label, scene.nodes);
  }
  function save(name: string, format: typeof toShiViz): void {
    const text = format(scene.world.trace, session.nameOf);
    const url = URL.createObjectURL(new Blob([text], { type: "text/plain" }));
    const link = document.createElement("a");
    link.href = url;
    link.download = name;
    link.click();
    URL.revokeObjectURL(url);
    told = `Saved ${name}.`;
  }
</script>

<div class="row">
  <label class="grow">
    <span class="unseen">Only lines with</span>
    <input type="search" placeholder="Only lines with …" bind:value={filter} data-testid="lab-filter" />
  </label>
  <label class="row">
    <input type="checkbox" bind:checked={onlyNode} /> only {nodeLabel(session.node ?? "one node")}
  </label>
</div>
<!-- svelte-ignore a11y_no_noninteractive_tabindex -->
<ol class="lines" aria-label="Lines" tabindex="0" data-testid="lab-trace">
  {#each lines as record (record.number)}
    <li>
      <span class="numbers soft">{momentWords(record.at)}</span>
      {#if record.node === undefined}
        <strong>world</strong>
      {:else}
        <NodeName name={session.nameOf(record.node)} mark={session.markOf(record.node)} />
      {/if}
      <span class="breaks">{wordsOf(record)}</span>
    </li>
  {:else}
    <li class="soft">Nothing yet.</li>
  {/each}
</ol>
<div class="row">
  <button data-testid="lab-shiviz" onclick={() => save("tabring-shiviz.log", toShiViz)}>Save for ShiViz</button>
  <button data-testid="lab-chrome" onclick={() => save("tabring-trace.json", toChromeTrace)}>
    Save for Chrome’s trace viewer
  </button>
  <span role="status" class="small soft">{told}</span>
</div>

<style>
  .grow {
    flex: 1 1 12rem;
  }
  .lines {
    display: grid;
    gap: 0.15rem;
    max-height: 26rem;
    overflow: auto;
    font-size: var(--small);
  }
</style>
