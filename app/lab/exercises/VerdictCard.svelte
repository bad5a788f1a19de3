<!-- The result of a check in words: a pass with what the solution costs, advice on broken code, or a failure. -->
<script lang="ts">
  import type { Verdict } from "./check.ts";
  import { EXERCISES } from "./index.ts";
  import Prose from "./Prose.svelte";
  import type { ExerciseId } from "./titles.ts";

  let { id, verdict, isOutdated }: { id: ExerciseId; verdict: Verdict; isOutdated: boolean } = $props();

  const { outcome, summary, costs, history, printed } = $derived(verdict);
  const HEADINGS = {
    failed: "✗ There is a counterexample",
    error: "The code could not be checked",
    undecided: "Undecided",
  };
</script>

{#snippet compared(name: string, yours: number, reference: number, unit: string)}
  <tr>
    <th scope="row">{name}</th>
    {#each [yours, reference] as value, i (i)}
      <td class="numbers">
        {Number(value.toFixed(unit === "" ? 1 : 0))}{unit}
        <span
          class={["bar", { reference: i === 1 }]}
          style:width="{(100 * value) / (Math.max(yours, reference) || 1)}%"
        ></span>
      </td>
    {/each}
  </tr>
{/snippet}

<div
  class={[
    "card snug breaks",
    { passed: outcome === "passed", fault: outcome === "failed", heed: outcome === "error" || outcome === "undecided" },
  ]}
  data-testid="exercise-verdict"
  data-outcome={outcome}
>
  {#if outcome === "passed"}
    {const end = $derived(summary.indexOf(". ") + 1 || summary.length)}
    <p><strong>✓ {summary.slice(0, end)}</strong>{summary.slice(end)}</p>
    {#if costs !== undefined}
      {const { yours, reference } = $derived(costs)}
      <table data-testid="exercise-costs">
        <thead>
          <tr>
            <th scope="col">Without faults</th>
            <th scope="col">Yours</th>
            <th scope="col">Reference</th>
          </tr>
        </thead>
        <tbody>
          {@render compared("Messages per request", yours.messagesPerRequest, reference.messagesPerRequest, "")}
          {@render compared(`Time ${costs.latencyOf}`, yours.latencyMs, reference.latencyMs, " ms")}
        </tbody>
      </table>
    {/if}
    <Prose text={EXERCISES[id].lesson} />
  {:else}
    <p><strong>{HEADINGS[outcome]}</strong></p>
    <p>{summary}</p>
    {#if verdict.replayed !== undefined}<p class="small">A history from an earlier check still fails.</p>{/if}
  {/if}
  <!-- The history of a node shows the output at each step instead. -->
  {#if printed.length > 0 && history === undefined}
    <p class="small">Output of <code>console.log</code> in this history:</p>
    <pre class="small">{printed.join("\n")}</pre>
  {/if}
  {#if isOutdated}<p class="small">You have changed the code since this check.</p>{/if}
</div>

<style>
  .passed {
    border-color: var(--act);
    box-shadow: inset 4px 0 var(--act);
  }
  pre {
    margin: 0;
    white-space: pre-wrap;
  }
  td {
    width: 27%;
  }
  tbody th {
    font-weight: 400;
  }
  .bar {
    display: block;
    height: 0.375rem;
    border-radius: 0.25rem;
    background: var(--act);
  }
  .reference {
    background: var(--soft);
  }
</style>
