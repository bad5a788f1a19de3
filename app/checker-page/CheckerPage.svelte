<!-- The latest result of `tabring check`. The code runs in the command, also while the student steers. -->
<script lang="ts">
  import type { Steered } from "../lab/exercises/steer.ts";
  import Replay from "../lab/exercises/story/Replay.svelte";
  import type { PageState, Shown } from "./page-state.ts";

  const HEADINGS = {
    passed: "✓ Passed",
    undecided: "Undecided",
    failed: "✗ There is a counterexample",
    error: "The code could not be checked",
  };
  const ENDED = "The command has ended. Run it again to check or steer.";

  let shown = $state.raw<Shown>();
  let status = $state("Checking…");
  let version = 0;
  const title = $derived(shown?.title ?? "Your solution");

  const results = new EventSource("results");
  results.onerror = () => (status = ENDED);
  results.onmessage = ({ data }: MessageEvent<string>) => {
    const next = JSON.parse(data) as PageState;
    if (next.version !== version) ({ version, shown } = next);
    status = next.isChecking || shown === undefined ? "Checking…" : HEADINGS[shown.outcome];
  };

  async function steer(request: unknown): Promise<Steered> {
    const body = JSON.stringify({ version, request });
    const response = await fetch("steer", { method: "POST", body }).catch(() => undefined);
    if (response?.ok !== true) throw new Error((await response?.text()) ?? ENDED);
    return (await response.json()) as Steered;
  }
</script>

<svelte:head>
  <title>{title} · Tabring</title>
</svelte:head>

<main class="snug">
  <header class="row spread">
    <h1>{title}</h1>
    <strong role="status" data-testid="checker-status">{status}</strong>
  </header>
  {#if shown !== undefined}
    {const { outcome, summary, replay, plan, printed } = $derived(shown)}
    {#if outcome !== "failed" || replay === undefined}
      <p class={["card breaks", { heed: outcome !== "passed" }]}>{summary}</p>
    {/if}
    {#if replay !== undefined}
      <div style:--story-height="calc(100dvh - {outcome === 'failed' ? 4 : 10}rem)">
        {#key shown}<Replay text={replay} {plan} {steer} />{/key}
      </div>
    {/if}
    <!-- The history of a node shows the output at each step instead. -->
    {#if plan === undefined && printed.length > 0}<pre class="card small breaks">{printed.join("\n")}</pre>{/if}
  {/if}
</main>

<style>
  main {
    max-width: 90rem;
    margin: 0 auto;
    padding: var(--gap-s);
  }
  header {
    padding-inline: var(--gap-s);
  }
  h1 {
    font-size: var(--lead);
  }
  pre {
    white-space: pre-wrap;
  }
</style>
