<!--
  For the teacher: an assignment's questions and answers at many seeds, each computed here by simulation. It is
  shown only through `TeacherAnswers.svelte`.
-->
<script lang="ts">
  import { onDestroy } from "svelte";
  import { fragmentOfPlace } from "../place.ts";
  import { type Assignment, answerTo, answerWords } from "./assignment.ts";
  import Table from "../../components/Table.svelte";

  let { assignment }: { assignment: Assignment } = $props();

  const SEEDS = 30;
  let rows = $state.raw<readonly { readonly seed: number; readonly question: string; readonly answer: string }[]>([]);
  let timer: ReturnType<typeof setTimeout>;
  onDestroy(() => clearTimeout(timer));

  /** Computes one row at a time, so that the page stays responsive. */
  function next(): void {
    const seed = rows.length + 1;
    const posed = assignment.pose(seed);
    rows = [...rows, { seed, question: posed.question, answer: answerWords(posed, answerTo(posed)) }];
    if (seed < SEEDS) timer = setTimeout(next);
  }
  next();
</script>

<main class="stack article">
  <header class="stack">
    <p class="brand"><a href="#/lab/lessons">Tabring Lab</a></p>
    <h1>Answers: {assignment.title}</h1>
    <p class="soft">
      The answers for practice and class, each computed by simulating its cluster. Homework uses other numbers, which
      this table never shows.
    </p>
    {#if assignment.discuss !== undefined}
      <p><strong>For discussion:</strong> {assignment.discuss}</p>
    {/if}
  </header>
  <Table
    label="Answers"
    caption="Numbers 1 to {SEEDS}"
    columns={["Number", "Question", "Answer"]}
    data-testid="answers"
    data-rows={rows.length}
  >
    {#each rows as { seed, question, answer } (seed)}
      <tr data-seed={seed}>
        <th scope="row">
          <a href={fragmentOfPlace({ page: "assignment", id: assignment.id, seed, answers: false })}>{seed}</a>
        </th>
        <td>{question}</td>
        <td><strong>{answer}</strong></td>
      </tr>
    {/each}
  </Table>
</main>

<style>
  main {
    gap: var(--gap);
    grid-template-columns: minmax(0, 1fr);
  }
  td {
    min-width: 9rem;
  }
</style>
