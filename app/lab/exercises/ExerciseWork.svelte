<!-- An exercise's task, its editor and the result of the last check. The parent keeps the code. -->
<script lang="ts">
  import { onDestroy, tick, untrack } from "svelte";
  import Loaded from "../../components/Loaded.svelte";
  import type { Verdict } from "./check.ts";
  import { checkSource } from "./check-source.ts";
  import { EXERCISES } from "./index.ts";
  import Prose from "./Prose.svelte";
  import type { ExerciseId } from "./titles.ts";
  import VerdictCard from "./VerdictCard.svelte";

  interface Props {
    id: ExerciseId;
    seed: number;
    /** The code to begin with; undefined for the exercise's starting code. */
    source: string | undefined;
    onSource: (source: string) => void;
    onVerdict?: (verdict: Verdict) => void;
  }
  let { id, seed, source: first, onSource, onVerdict }: Props = $props();

  const exercise = untrack(() => EXERCISES[id]);
  const editor = import("./CodeEditor.svelte");
  let source = $state(untrack(() => first) ?? exercise.starter);
  let checked = $state.raw<{ readonly source: string; readonly verdict: Verdict }>();
  let running = $state.raw<AbortController>();
  let progress = $state("");
  let trouble = $state("");
  let result: HTMLElement | undefined = $state();

  // The getter keeps the editor mounted while the code changes.
  const editorProps = {
    get source() {
      return source;
    },
    onSource: edit,
    run: () => void run(),
  };

  function edit(next: string): void {
    source = next;
    onSource(next);
  }

  async function run(): Promise<void> {
    running?.abort();
    const [mine, submitted] = [new AbortController(), source];
    [running, checked, progress, trouble] = [mine, undefined, "Starting the check…", ""];
    try {
      const verdict = await checkSource(id, submitted, seed, mine.signal, (words) => (progress = words));
      if (mine.signal.aborted) return;
      checked = { source: submitted, verdict };
      if (submitted === source) onVerdict?.(verdict);
    } catch (error) {
      if (mine.signal.aborted) return;
      trouble = error instanceof Error ? error.message : String(error);
    }
    running = undefined;
    await tick();
    result?.scrollIntoView({ block: "nearest" });
  }

  onDestroy(() => running?.abort());
</script>

<div class="work" data-testid="exercise" data-exercise={id}>
  <div class="task snug">
    {#each exercise.task(seed) as text (text)}<Prose {text} />{/each}
    <details>
      <summary>Show a hint</summary>
      <p>{exercise.hint}</p>
    </details>
  </div>
  <div class="code snug">
    <Loaded code={editor} props={editorProps} waiting="Opening the editor…" failed="The editor could not be loaded." />
    <div class="row">
      <button class="primary" data-testid="exercise-check" onclick={run}>Check my code</button>
      <button class="plain" disabled={source === exercise.starter} onclick={() => edit(exercise.starter)}>
        Restore the starting code
      </button>
    </div>
  </div>
  <div class="result" role="status" aria-busy={running !== undefined} bind:this={result}>
    {#if running !== undefined}
      <p class="card">{progress}</p>
    {:else if trouble !== ""}
      <p class="card fault" data-testid="exercise-trouble">{trouble}</p>
    {:else if checked !== undefined}
      <VerdictCard {id} verdict={checked.verdict} isOutdated={checked.source !== source} />
    {:else}
      <p class="small soft">
        The checker plays histories on real nodes in a simulated network, and calls your code as they go. If one goes
        wrong, you get its steps and a replay.
      </p>
    {/if}
  </div>
</div>

<style>
  .work {
    display: grid;
    grid-template-columns: minmax(0, 1fr);
    gap: var(--gap);
  }
  .result {
    scroll-margin: var(--gap);
  }
  @media (min-width: 60rem) {
    .work {
      grid-template: "task code" auto "result code" 1fr / minmax(0, 1fr) minmax(0, 1fr);
      column-gap: var(--gap-l);
      align-items: start;
    }
    .task {
      grid-area: task;
    }
    .code {
      grid-area: code;
    }
    .result {
      grid-area: result;
    }
  }
</style>
