<!-- The course: its units, the exercises in which students write the node, and the lessons of the appendix. -->
<script lang="ts">
  import { manualPage } from "../../shared/manual.ts";
  import { lessons } from "../lessons/index.ts";
  import type { Progress } from "../lessons/progress.ts";
  import { fragmentOfPlace } from "../place.ts";
  import { exerciseLinks, lessonLinks } from "./task-links.ts";
  import TaskCards from "./TaskCards.svelte";
  import UnitEmblem from "./UnitEmblem.svelte";
  import { LADDER, UNITS, unitOf } from "./units.ts";

  /** `missing` is the id of a unit, a lesson or an assignment that was requested but does not exist. */
  let { progress, missing }: { progress: Progress; missing: string | undefined } = $props();

  const linksIn = (ids: readonly string[]) => lessonLinks(ids, progress);
  const all = $derived(linksIn(UNITS.flatMap((unit) => unit.lessons)));
  const upNext = $derived(all.find(({ state }) => state !== "done"));
  const appendix = $derived(linksIn(lessons.map(({ id }) => id).filter((id) => unitOf("lesson", id) === undefined)));
</script>

<svelte:head>
  <title>A course in distributed systems · Tabring</title>
</svelte:head>

<main class="stack article" {@attach () => scrollTo(0, 0)}>
  <header class="stack">
    <nav class="row" aria-label="Tabring">
      <p class="brand"><a href="#/">Tabring</a></p>
      <a class="alone" href="#/lab">The tour</a>
      <a class="alone" href="#/lab/free">Free lab</a>
      <a class="alone" href={manualPage("course")}>Manual</a>
    </nav>
    <h1>A course in distributed systems</h1>
    <p class="lead">
      Seven units lead from Dynamo, Amazon’s database that keeps working when computers and networks fail, to consensus
      with Raft. You predict what real nodes will do, break them, and then write your own.
    </p>
    {#if upNext !== undefined}
      <p>
        <a class="button" href={upNext.href} data-testid="next-lesson">
          {all.every(({ state }) => state === "new") ? "Start the first lesson" : `Continue with “${upNext.title}”`}
        </a>
      </p>
    {/if}
  </header>
  {#if missing !== undefined}
    <p class="card heed breaks" role="alert">
      There is no unit, lesson or assignment “{missing}”. Choose one of these.
    </p>
  {/if}
  <ol class="units" data-testid="units">
    {#each UNITS as { id, title, question, terms, lessons: ids }, i (id)}
      {const done = $derived(linksIn(ids).filter(({ state }) => state === "done").length)}
      <li>
        <a class="card" href={fragmentOfPlace({ page: "unit", id })} data-unit={id}>
          <span class="emblem"><UnitEmblem unit={id} /></span>
          <span class="small soft">Unit {i + 1}{done > 0 ? ` · ${done} of ${ids.length} done` : ""}</span>
          <h2 class="minor">{title}</h2>
          <span class="wide">{question}</span>
          <span class="wide small soft">{terms.join(", ")}</span>
        </a>
      </li>
    {/each}
  </ol>
  <section class="snug" aria-labelledby="ladder" style:--tile="13rem">
    <h2 id="ladder">Write the node</h2>
    <p class="soft">
      Your code sends the messages. A simulator loses, repeats and reorders them, cuts the network and crashes your
      nodes, and shows you a short history that goes wrong.
    </p>
    <TaskCards id="ladder" links={exerciseLinks(LADDER, progress)} isNumbered />
  </section>
  <section class="snug" aria-labelledby="appendix">
    <h2 id="appendix">Appendix: running it in production</h2>
    <TaskCards id="appendix" links={appendix} />
  </section>
  <section class="snug" aria-labelledby="lecturers">
    <h2 id="lecturers">For lecturers</h2>
    <p class="soft">Every unit has a homework that your browser marks. In class, students vote on their phones.</p>
    <p class="row">
      <a class="button plain" href={fragmentOfPlace({ page: "homework", rest: "" })}>Set or mark homework</a>
      <a class="button plain" href={manualPage("teaching")}>How to teach a class</a>
    </p>
  </section>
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
  h1 {
    font-size: clamp(1.75rem, 5vw, var(--display));
  }
  p.lead,
  section > p {
    max-width: 48rem;
  }
  .units {
    display: grid;
    grid-template-columns: repeat(auto-fill, minmax(min(100%, 19rem), 1fr));
    gap: var(--gap);
  }
  li {
    display: grid;
  }
  li a {
    display: grid;
    grid-template: auto auto auto 1fr / 5.5rem 1fr;
    gap: 0.125rem var(--gap);
    color: var(--ink);
    text-decoration: none;
  }
  li a:hover {
    border-color: var(--act);
  }
  .emblem {
    grid-row: span 2;
    margin-bottom: var(--gap-s);
  }
  .emblem + span {
    align-self: end;
  }
  .wide {
    grid-column: span 2;
  }
</style>
