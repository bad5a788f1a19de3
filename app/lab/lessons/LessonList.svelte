<!-- All lessons with the student's progress in each, followed by the other kinds of task. -->
<script lang="ts">
  import { fragmentOfPlace } from "../place.ts";
  import { assignments, breakItTasks } from "../assignments/index.ts";
  import { EXERCISE_TITLES } from "../exercises/titles.ts";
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

  const linkTo = ({ id, title }: { id: string; title: string }) => ({
    title,
    href: fragmentOfPlace({ page: "assignment", id, seed: 1, answers: false }),
  });
  const GROUPS = [
    {
      id: "assignments",
      title: "Assignments",
      about: "Answer a question about a simulated cluster. Each number gives a different cluster.",
      links: assignments.filter(({ id }) => !breakItTasks.some((task) => task.id === id)).map(linkTo),
    },
    {
      id: "break-it",
      title: "Break it",
      about: "Cut the network and crash nodes until the store does something that it should not.",
      links: breakItTasks.map(linkTo),
    },
    {
      id: "exercises",
      title: "Code exercises",
      about: "Write a function in your browser. The simulator tests it, and replays any failure for you.",
      links: Object.entries(EXERCISE_TITLES).map(([id, title]) => ({
        title,
        href: fragmentOfPlace({ page: "exercise", id, seed: 1 }),
      })),
    },
  ];
  const HOMEWORK = fragmentOfPlace({ page: "homework", rest: "" });

  /** The URL fragment holds the route, so a link to a section cannot use it. */
  function jumpTo(id: string): void {
    const heading = document.getElementById(`${id}-title`)!;
    heading.focus();
    heading.scrollIntoView();
  }
</script>

<svelte:head><title>Lessons · Tabring Lab</title></svelte:head>

<main class="stack article">
  <header class="stack">
    <p class="brand"><a href="#/">Tabring</a></p>
    <h1>Learn how Dynamo works</h1>
    <p class="lead">
      Dynamo is Amazon’s design for a database that keeps copies of its data on many computers, called nodes. In each
      lesson you predict what the nodes will do, and then watch them do it.
    </p>
    <p>
      New here? Take <a href="#/lab">the tour</a> first, or experiment in <a href="#/lab/free">the free lab</a>.
    </p>
    <nav class="row" aria-label="On this page">
      {#if upNext !== undefined}
        <a class="button" href={fragmentOfPlace({ page: "lesson", id: upNext.id })}>
          Start lesson {lessons.indexOf(upNext) + 1}
        </a>
      {/if}
      {#each GROUPS as { id, title } (id)}<button class="plain" onclick={() => jumpTo(id)}>{title}</button>{/each}
      <button class="plain" onclick={() => jumpTo("homework")}>Homework</button>
    </nav>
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
  {#each GROUPS as { id, title, about, links } (id)}
    <section class="stack" aria-labelledby="{id}-title">
      <h2 id="{id}-title" tabindex="-1">{title}</h2>
      <p class="soft">{about}</p>
      <ul class="list" data-testid={id}>
        {#each links as link (link.href)}
          <li><a class="card" href={link.href}><span class="serif lead">{link.title}</span></a></li>
        {/each}
      </ul>
    </section>
  {/each}
  <section class="stack" aria-labelledby="homework-title">
    <h2 id="homework-title" tabindex="-1">Homework</h2>
    <p class="soft">Teachers can combine tasks into one link, and mark what their students hand in.</p>
    <p><a class="button plain" href={HOMEWORK}>Set or mark homework</a></p>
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
  h2:focus {
    outline: none;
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
