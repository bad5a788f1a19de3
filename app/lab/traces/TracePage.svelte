<!-- Asks for the trace that `tabring/playwright` has attached to a test, and shows it on the bench. -->
<script lang="ts">
  import { onMount } from "svelte";
  import { LabError } from "../model/worlds/world.ts";
  import Bench from "../bench/Bench.svelte";
  import WorldSwitch from "../tabs/WorldSwitch.svelte";
  import TraceStatus from "./TraceStatus.svelte";
  import { TraceVisit } from "./trace-visit.ts";

  /** The address of a trace to open at once. The page is then the viewer of `tabring trace`, without the lab. */
  let { served }: { served?: string } = $props();

  let traced = $state.raw<TraceVisit>();
  let reading = $state.raw<File>();
  let failure = $state.raw<{ readonly code: string | undefined; readonly words: string }>();

  async function open(file: File | undefined): Promise<void> {
    if (file === undefined) return;
    [traced, failure, reading] = [undefined, undefined, file];
    const opened = await TraceVisit.open(file).catch((error: unknown) => ({
      code: error instanceof LabError ? error.code : undefined,
      words: `${file.name}: ${error instanceof Error ? error.message : String(error)}`,
    }));
    // Another file may have been chosen meanwhile.
    if (reading !== file) return;
    reading = undefined;
    if (opened instanceof TraceVisit) traced = opened;
    else failure = opened;
  }
  async function download(address: string): Promise<void> {
    try {
      await open(new File([await (await fetch(address)).blob()], address));
    } catch {
      failure = { code: undefined, words: "The trace could not be loaded. Run “npx tabring trace” again." };
    }
  }
  onMount(() => void (served !== undefined && download(served)));
  function choose({ currentTarget: input }: { currentTarget: HTMLInputElement }): void {
    void open(input.files?.[0]);
    // Otherwise the browser reports nothing if the same file is chosen again.
    input.value = "";
  }
  function drop(event: DragEvent): void {
    const file = event.dataTransfer?.files[0];
    if (file !== undefined) event.preventDefault();
    void open(file);
  }
</script>

<svelte:window ondragover={(event: DragEvent) => event.preventDefault()} ondrop={drop} />
<svelte:head>
  {#if traced === undefined}<title>A test’s trace · Tabring Lab</title>{/if}
</svelte:head>

{#if traced !== undefined}
  {const { trace } = $derived(traced)}
  <Bench {traced} isAlone={served !== undefined} heading={trace.title}>
    {#snippet status(session)}<TraceStatus {session} {trace} close={() => (traced = undefined)} />{/snippet}
  </Bench>
{:else}
  <main class="stack">
    <header class="row">
      <p class="brand"><a href="#/">Tabring</a></p>
      <h1>The trace of a test</h1>
      {#if served === undefined}<WorldSwitch here="tabs" cluster={undefined} />{/if}
    </header>
    <p>
      When a test that uses <code>tabring/playwright</code> fails, it gets the attachment <code>tabring-trace</code>.
      Download it from Playwright’s report, or find <code>tabring-trace.jsonl</code> in the test’s folder under
      <code>test-results</code>. The file is read in this page, and is not uploaded.
    </p>
    <label class="drop">
      <span>Drop the trace anywhere on this page, or <u>choose the file</u></span>
      <input class="unseen" type="file" data-testid="lab-trace-file" onchange={choose} />
    </label>
    <p class="soft" role="status">{reading === undefined ? "" : `Reading ${reading.name}…`}</p>
    {#if failure !== undefined}<p class="card fault" role="alert" data-code={failure.code}>{failure.words}</p>{/if}
  </main>
{/if}

<style>
  main {
    max-width: 56rem;
    margin: 0 auto;
    padding: var(--gap);
    overflow-wrap: anywhere;
  }
  header {
    align-items: baseline;
    gap: var(--gap-s) var(--gap);
  }
  h1 {
    font-size: var(--title);
  }
  .drop {
    position: relative;
    padding: 3rem var(--gap);
    border: 2px dashed var(--act);
    border-radius: var(--round);
    color: var(--act);
    font-weight: 600;
    text-align: center;
    cursor: pointer;
  }
  .drop:focus-within {
    outline: 3px solid var(--act);
    outline-offset: 2px;
  }
</style>
