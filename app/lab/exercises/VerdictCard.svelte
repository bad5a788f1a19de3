<!-- The result of a check: a pass, advice on broken code, or a counterexample with a link to its replay. -->
<script lang="ts">
  import { count } from "../../shared/words.ts";
  import { fragmentOfPlace } from "../place.ts";
  import type { Verdict } from "./check.ts";
  import { EXERCISES } from "./index.ts";
  import { encodeReplay } from "./replay-link.ts";
  import type { ExerciseId } from "./titles.ts";

  let { id, verdict, isOutdated }: { id: ExerciseId; verdict: Verdict; isOutdated: boolean } = $props();

  const { outcome, summary, counterexample, printed } = $derived(verdict);
</script>

<div
  class="card snug breaks"
  class:passed={outcome === "passed"}
  class:fault={outcome === "failed"}
  class:heed={outcome === "error"}
  data-testid="exercise-verdict"
  data-outcome={outcome}
>
  {#if counterexample !== undefined}
    <p><strong>✗ A counterexample in {count(counterexample.steps.length, "step")}</strong></p>
    <ol data-testid="exercise-steps">
      {#each counterexample.steps as { says, wrote }, i (i)}
        <li>
          {says}
          {#if wrote !== undefined}<code class="soft">{wrote}</code>{/if}
        </li>
      {/each}
    </ol>
    <p><strong>{summary}</strong></p>
    <p>
      <a
        class="button"
        href={fragmentOfPlace({ page: "replay", text: encodeReplay(id, counterexample) })}
        target="_blank"
        rel="noopener"
        data-testid="exercise-replay"
      >
        Replay it in the lab
      </a>
    </p>
  {:else if outcome === "passed"}
    <p><strong>✓ {summary}</strong></p>
    <p>{EXERCISES[id].lesson}</p>
  {:else}
    <p><strong>The code could not be checked</strong></p>
    <p>{summary}</p>
  {/if}
  {#if printed.length > 0}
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
  ol {
    padding-left: 1.5rem;
    list-style: decimal;
  }
  pre {
    margin: 0;
    white-space: pre-wrap;
  }
</style>
