<!-- One unit of the course: its goals, its tasks in the order in which to take them, its homework and its reading. -->
<script lang="ts">
  import { manualPage } from "../../shared/manual.ts";
  import { taskTitle } from "../homework/tasks.ts";
  import type { Progress } from "../lessons/progress.ts";
  import { fragmentOfPlace } from "../place.ts";
  import { assignmentLinks, exerciseLinks, lessonLinks, workedLinks } from "./task-links.ts";
  import TaskCards from "./TaskCards.svelte";
  import UnitEmblem from "./UnitEmblem.svelte";
  import { PAPERS, UNITS, type Unit } from "./units.ts";

  let { unit, progress }: { unit: Unit; progress: Progress } = $props();

  const index = $derived(UNITS.indexOf(unit));
  const [previous, next] = $derived([UNITS[index - 1], UNITS[index + 1]]);
  const steps = $derived(
    [
      { id: "lessons", title: "Lessons", about: "Predict, then watch.", links: lessonLinks(unit.lessons, progress) },
      {
        id: "assignments",
        title: "Practice",
        about: "A new cluster each time.",
        links: assignmentLinks(unit.questions, progress),
      },
      {
        id: "break-it",
        title: "Break it",
        about: "Cause the fault yourself.",
        links: assignmentLinks(unit.breakIt, progress),
      },
      {
        id: "worked",
        title: "Worked histories",
        about: "Predict the next step, then steer.",
        links: workedLinks(unit.worked, progress),
      },
      {
        id: "exercises",
        title: "Exercises",
        about: "Write JavaScript, and let a checker attack it.",
        links: exerciseLinks(unit.exercises, progress),
      },
    ].filter(({ links }) => links.length > 0),
  );
  const linkTo = ({ id }: Unit): string => fragmentOfPlace({ page: "unit", id });
</script>

<svelte:head>
  <title>{unit.title} · Tabring</title>
</svelte:head>

<main class="stack article" data-testid="unit" {@attach () => scrollTo(0, 0)}>
  <header class="stack">
    <nav class="row" aria-label="Tabring">
      <p class="brand"><a href="#/">Tabring</a></p>
      <a class="alone" href={fragmentOfPlace({ page: "lessons" })}>All units</a>
      <a class="alone" href={manualPage("course")}>Manual</a>
    </nav>
    <div class="opening">
      <div class="snug">
        <p class="small soft">Unit {index + 1} of {UNITS.length}</p>
        <h1>{unit.title}</h1>
        <p class="lead">{unit.question} After this unit you can</p>
        <ul class="goals" data-testid="goals">
          {#each unit.goals as goal (goal)}<li>{goal}</li>{/each}
        </ul>
      </div>
      <div class="emblem"><UnitEmblem unit={unit.id} /></div>
    </div>
  </header>
  <div class="stack">
    {#if unit.background !== undefined}
      <section aria-labelledby="background">
        <h2 class="minor" id="background">{unit.background.title}</h2>
        <p>{unit.background.text}</p>
      </section>
    {/if}
    {#each steps as { id, title, about, links } (id)}
      <section aria-labelledby={id}>
        <div>
          <h2 class="minor" {id}>{title}</h2>
          <p class="small soft">{about}</p>
        </div>
        <TaskCards {id} {links} />
      </section>
    {/each}
    <section aria-labelledby="homework">
      <div>
        <h2 class="minor" id="homework">Homework</h2>
        <p class="small soft">For lecturers. Each student gets different clusters.</p>
      </div>
      <div class="row spread">
        <ul class="goals">
          {#each unit.homework as task (task)}<li>{taskTitle(task)}</li>{/each}
        </ul>
        <a class="button plain" href={fragmentOfPlace({ page: "homework", rest: `?unit=${unit.id}` })}>
          Set this homework
        </a>
      </div>
    </section>
    <section aria-labelledby="reading">
      <h2 class="minor" id="reading">In the papers</h2>
      <ul class="tight" data-testid="reading">
        {#each unit.reading as { paper, section } (section)}
          <li><a href={PAPERS[paper].href} rel="noreferrer">{PAPERS[paper].name}</a>, section {section}</li>
        {/each}
      </ul>
    </section>
  </div>
  <nav class="row spread" aria-label="Units">
    {#if previous !== undefined}<a class="alone" href={linkTo(previous)}>Previous: {previous.title}</a>{/if}
    {#if next !== undefined}<a class="alone next" href={linkTo(next)}>Next: {next.title}</a>{/if}
  </nav>
</main>

<style>
  main {
    max-width: 70rem;
    padding-top: var(--gap-s);
  }
  nav {
    column-gap: var(--gap);
  }
  .brand {
    margin-right: auto;
  }
  .next {
    margin-left: auto;
  }
  .opening {
    display: grid;
    grid-template-columns: 1fr 16rem;
    gap: var(--gap-l);
    align-items: center;
  }
  .goals {
    padding-left: 1.25rem;
    list-style: disc;
  }
  section {
    display: grid;
    --tile: 19rem;
    grid-template-columns: 12rem 1fr;
    gap: var(--gap-s) var(--gap);
    padding-top: var(--gap);
    border-top: 1px solid var(--line);
  }
  @media (max-width: 48rem) {
    .opening,
    section {
      grid-template-columns: 1fr;
    }
    .emblem {
      display: none;
    }
  }
</style>
