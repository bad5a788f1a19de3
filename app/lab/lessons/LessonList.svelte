<!-- All lessons, with the learner's progress in each. -->
<script lang="ts">
  import { fragmentOfPlace } from "../place.ts";
  import { assignments } from "../assignments/index.ts";
  import { lessons } from "./index.ts";
  import type { Progress } from "./progress.ts";

  /** `missing` is the id of a lesson or an assignment that was requested but does not exist. */
  let { progress, missing }: { progress: Progress; missing: string | undefined } = $props();

  function stateOf(id: string, rounds: number): "new" | "begun" | "done" {
    const done = progress[id]?.length ?? 0;
    return done === 0 ? "new" : done < rounds ? "begun" : "done";
  }
  const upNext = $derived(lessons.find(({ id, rounds }) => stateOf(id, rounds.length) !== "done"));
  const WORDS = { new: "", begun: "started", done: "✓ done" } as const;
</script>

<svelte:head><title>Lessons · Tabring Lab</title></svelte:head>

<main class="stack article">
  <header class="stack">
    <p class="brand"><a href="#/">Tabring</a></p>
    <h1>Dynamo in seventeen lessons</h1>
    <p class="lead">
      Dynamo is Amazon’s design for a database that keeps copies of its data on many computers, its nodes. Each lesson
      has one idea and takes about a minute: say what you expect, watch what the nodes do, and compare. New here? Take <a
        href="#/lab"
      >
        the tour
      </a>
      first. Or go to <a href="#/lab/free">the free lab</a> and break what you like.
    </p>
    {#if upNext !== undefined}
      <p>
        <a class="button" href={fragmentOfPlace({ page: "lesson", id: upNext.id })}>
          Start lesson {lessons.indexOf(upNext) + 1}
        </a>
      </p>
    {/if}
  </header>
  {#if missing !== undefined}
    <p class="card heed" role="alert">
      There is no lesson or assignment “{missing}”. Choose one of these.
    </p>
  {/if}
  <ol class="list" data-testid="lessons">
    {#each lessons as lesson, i (lesson.id)}
      {@const state = stateOf(lesson.id, lesson.rounds.length)}
      {@const href = fragmentOfPlace({ page: "lesson", id: lesson.id })}
      <li>
        <a class="card" {href} data-lesson={lesson.id} data-state={state}>
          <span class="number" aria-hidden="true">{i + 1}</span>
          <span class="serif lead">{lesson.title}</span>
          <span class="soft small">{lesson.idea}</span>
          {#if state !== "new"}<span class="state small">{WORDS[state]}</span>{/if}
        </a>
      </li>
    {/each}
  </ol>
  <section class="stack" aria-labelledby="assignments-title">
    <h2 id="assignments-title">Assignments</h2>
    <p class="soft">
      Each assignment asks about a simulated cluster, and the simulation checks your answer. Another number gives
      another cluster.
    </p>
    <ul class="list" data-testid="assignments">
      {#each assignments as { id, title } (id)}
        {@const href = fragmentOfPlace({ page: "assignment", id, seed: 1, answers: false })}
        <li><a class="card" {href}><span class="serif lead">{title}</span></a></li>
      {/each}
    </ul>
  </section>
</main>

<style>
  .lead {
    max-width: 44rem;
  }
  .list {
    display: grid;
    grid-template-columns: repeat(auto-fill, minmax(min(100%, 19rem), 1fr));
    gap: var(--gap);
  }
  li {
    display: grid;
  }
  li a {
    display: grid;
    grid-template-columns: auto 1fr;
    gap: 0.25rem 0.75rem;
    align-content: start;
    color: var(--ink);
    text-decoration: none;
  }
  li a:hover {
    border-color: var(--act);
  }
  .number {
    grid-row: span 3;
    font-family: var(--serif);
    font-size: var(--title);
    line-height: 1.2;
    color: var(--act);
  }
  .state {
    font-weight: 600;
    color: var(--act);
  }
</style>
