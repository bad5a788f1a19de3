<!-- An exercise's task, its editor and the result of the last check. The parent keeps the code. -->
<script lang="ts">
  import { onDestroy, tick, untrack } from "svelte";
  import Loaded from "../../components/Loaded.svelte";
  import { runJob } from "../jobs/run-job.ts";
  import { fragmentOfPlace } from "../place.ts";
  import type { Verdict } from "./check.ts";
  import { earlierFailures, keepFailure } from "./earlier-failures.ts";
  import { EXERCISES } from "./index.ts";
  import NodeApi from "./NodeApi.svelte";
  import Prose from "./Prose.svelte";
  import type { SteerRequest } from "./steer.ts";
  import { encodeReplay } from "./story/replay-link.ts";
  import Replay from "./story/Replay.svelte";
  import type { Story } from "./story/story.ts";
  import type { ExerciseId } from "./titles.ts";
  import VerdictCard from "./VerdictCard.svelte";

  interface Props {
    id: ExerciseId;
    seed: number;
    /** The saved code, which another tab may change. Undefined for the exercise's starting code. */
    source: string | undefined;
    /** Whether that code has passed an earlier check. */
    isSolved: boolean;
    onSource: (source: string) => void;
    onVerdict?: (verdict: Verdict) => void;
  }
  let { id, seed, source: saved, isSolved, onSource, onVerdict }: Props = $props();

  const exercise = untrack(() => EXERCISES[id]);
  const editor = import("./CodeEditor.svelte");
  const source = $derived(saved ?? exercise.starter);
  let checked = $state.raw<{ readonly source: string; readonly verdict: Verdict }>();
  let running = $state.raw<AbortController>();
  let progress = $state("");
  let trouble = $state("");
  let code: HTMLElement, result: HTMLElement, checkButton: HTMLElement;
  let history: HTMLElement | undefined = $state();
  const replay = $derived(checked?.verdict.replay);
  const hasPassed = $derived(checked?.verdict.outcome === "passed");
  const steer = (request: SteerRequest) => runJob("steer", { id, source: checked!.source, request });

  // The getter keeps the editor mounted while the code changes.
  const editorProps = {
    get source() {
      return source;
    },
    onSource: edit,
    run: () => void run(),
  };

  function edit(next: string): void {
    // The editor also reports another tab's change. Saving that could undo what has been typed there since.
    if (next !== source) onSource(next);
  }

  function restore(): void {
    if (confirm("Replace your code with the starting code?")) edit(exercise.starter);
  }

  async function run(): Promise<void> {
    running?.abort();
    const [mine, submitted] = [new AbortController(), source];
    [running, checked, progress, trouble] = [mine, undefined, "Starting the check…", ""];
    try {
      const asked = { id, source: submitted, seed, earlier: await earlierFailures(id) };
      const verdict = await runJob("check", asked, { signal: mine.signal, onProgress: (words) => (progress = words) });
      await keepFailure(id, asked.earlier, verdict);
      if (mine.signal.aborted) return;
      checked = { source: submitted, verdict };
      if (submitted === source) onVerdict?.(verdict);
    } catch (error) {
      if (mine.signal.aborted) return;
      trouble = error instanceof Error ? error.message : String(error);
    }
    running = undefined;
    await tick();
    // A student who has gone on typing is not disturbed.
    if (submitted !== source) return;
    if (replay === undefined || hasPassed) return result.scrollIntoView({ block: "nearest" });
    // The arrow keys step through the history, which they cannot do while the editor has the focus.
    history?.querySelector<HTMLElement>("[tabindex]")?.focus({ preventScroll: true });
    history?.scrollIntoView();
  }

  function cancel(): void {
    running?.abort();
    [running, trouble] = [undefined, "The check was cancelled."];
    checkButton.focus();
  }

  function backToCode(): void {
    code.querySelector<HTMLElement>("[role=textbox]")?.focus({ preventScroll: true });
    code.scrollIntoView();
  }

  onDestroy(() => running?.abort());
</script>

<div class="work" data-testid="exercise" data-exercise={id}>
  <div class="snug">
    {#each exercise.task(seed) as text (text)}<Prose {text} />{/each}
    <div>
      {#if exercise.problem !== undefined}<NodeApi problem={exercise.problem} />{/if}
      <details>
        <summary>Show a hint</summary>
        <Prose text={exercise.hint} />
      </details>
    </div>
  </div>
  <div class="code snug" bind:this={code}>
    <Loaded code={editor} props={editorProps} waiting="Opening the editor…" failed="The editor could not be loaded." />
    <div class="row">
      <button class="primary" data-testid="exercise-check" onclick={run} bind:this={checkButton}>Check my code</button>
      {#if running !== undefined}<button onclick={cancel}>Cancel</button>{/if}
      <button class="plain" disabled={source === exercise.starter} onclick={restore}>Restore the starting code</button>
    </div>
    <div class="result" role="status" aria-busy={running !== undefined} bind:this={result}>
      {#if running !== undefined}
        <p class="card" data-testid="exercise-progress">{progress}</p>
      {:else if trouble !== ""}
        <p class="card heed" data-testid="exercise-trouble">{trouble}</p>
      {:else if checked !== undefined}
        <VerdictCard {id} verdict={checked.verdict} isOutdated={checked.source !== source} />
      {:else if isSolved}
        <p class="card" data-testid="exercise-solved">✓ This code has passed the check.</p>
      {/if}
    </div>
  </div>
  {#if replay !== undefined}
    <section class="history" aria-label={hasPassed ? "A sample history" : "The counterexample"} bind:this={history}>
      <Replay text={replay} plan={checked?.verdict.history?.plan} {steer}>
        {#snippet actions(story: Story)}
          {const href = $derived(fragmentOfPlace({ page: "replay", text: encodeReplay(story) }))}
          <a class="alone" {href} target="_blank" rel="noopener" data-testid="exercise-replay">Link to this history</a>
          <button class="plain" onclick={backToCode}>Back to the code</button>
        {/snippet}
      </Replay>
    </section>
  {/if}
</div>

<style>
  .work,
  .snug {
    display: grid;
    grid-template-columns: minmax(0, 1fr);
  }
  .work {
    gap: var(--gap) var(--gap-l);
    align-items: start;
  }
  .code,
  .result,
  .history {
    scroll-margin: var(--gap);
  }
  .history {
    grid-column: 1 / -1;
  }
  @media (min-width: 60rem) {
    .work {
      grid-template-columns: minmax(0, 2fr) minmax(0, 3fr);
    }
  }
</style>
