<!-- Every answer of a group with the student's name. Collapsed by default, because the page is projected. -->
<script lang="ts">
  import Table from "../components/Table.svelte";
  import { ballotOf } from "./ballots.ts";
  import { type Question, isCorrect, markingOf, tasksByPopularity } from "./marking.ts";
  import type { OwnQuestions } from "./own-question.ts";
  import type { ListedPupil } from "./teacher-state.svelte.ts";

  let { pupils, group, own }: { pupils: readonly ListedPupil[]; group: string; own: OwnQuestions } = $props();

  /** Marking a task runs a simulation, so a record with hundreds of invented tasks must not be marked all at once. */
  const TASKS_AT_ONCE = 50;

  let open = $state(false);
  let tasksMax = $state(TASKS_AT_ONCE);

  const tasks = $derived(tasksByPopularity(pupils));
  const shown = $derived(new Set(tasks.slice(0, tasksMax)));

  function marked(question: Question, answer: readonly string[] | undefined): string {
    if (answer === undefined) return "not recorded";
    if (question.solution === undefined) return question.said(answer);
    return `${isCorrect(question, answer) ? "✓" : "✗"} ${question.said(answer)}`;
  }
</script>

<details bind:open>
  <summary data-testid="teach-by-name">{open ? "Hide" : "Show"} all answers by name (not for the projector)</summary>
  {#if open}
    <Table
      label="Answers of {group}"
      columns={["Student", "Task", "First answer", "Last answer"]}
      data-testid="teach-answers"
    >
      {#each pupils as pupil (pupil.id)}
        {#each pupil.answers.filter(({ task }) => shown.has(task)) as { task, tries } (task)}
          {const { title, questions } = $derived(markingOf(task, own))}
          {#each questions as question, round (round)}
            {const ballot = $derived(ballotOf(pupil, task, round))}
            {#if ballot !== undefined}
              <tr data-right={isCorrect(question, ballot.last)} data-tries={tries}>
                <th scope="row"><bdi>{pupil.name}</bdi></th>
                <td>
                  {title}{questions.length > 1 ? `, question ${round + 1}` : ""}
                  {question.isSelfReported ? "(self-reported)" : ""}
                </td>
                <td>{marked(question, ballot.first)}</td>
                <td>{marked(question, ballot.last)}</td>
              </tr>
            {/if}
          {/each}
        {/each}
        {#if pupil.answers.length === 0}
          <tr>
            <th scope="row"><bdi>{pupil.name}</bdi></th>
            <td colspan="3" class="soft">No answers</td>
          </tr>
        {/if}
      {/each}
    </Table>
    {#if tasks.length > tasksMax}
      <button onclick={() => (tasksMax += TASKS_AT_ONCE)}>Show more tasks ({tasks.length - tasksMax} left)</button>
    {/if}
  {/if}
</details>
