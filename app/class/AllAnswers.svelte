<!-- Every answer with the pupil's name, for the teacher only. Collapsed by default, because the page is projected. -->
<script lang="ts">
  import Table from "../components/Table.svelte";
  import type { ListedPupil } from "./teacher-state.svelte.ts";
  import { markingOf, tasksByPopularity } from "./tasks.ts";

  let { pupils }: { pupils: readonly ListedPupil[] } = $props();

  /** Marking a task runs a simulation, so a record with hundreds of invented tasks must not be marked all at once. */
  const TASKS_AT_ONCE = 50;

  let open = $state(false);
  let tasksMax = $state(TASKS_AT_ONCE);

  const tasks = $derived(tasksByPopularity(pupils));
  const shown = $derived(new Set(tasks.slice(0, tasksMax)));
</script>

<details class="card" bind:open>
  <summary data-testid="teach-by-name">All answers by name (not for the wall)</summary>
  {#if open}
    <Table
      label="Answers of the class"
      caption="Each pupil’s last answer to each task"
      columns={["Pupil", "Task", "Answer", "Right?"]}
      data-testid="teach-answers"
    >
      {#each pupils as { id, name, answers } (id)}
        {#each answers.filter(({ task }) => shown.has(task)) as { task, answer, tries } (task)}
          {@const { title, questions, right } = markingOf(task)}
          <tr data-right={right?.is(answer)} data-tries={tries}>
            <th scope="row"><bdi>{name}</bdi></th>
            <td>{title}</td>
            <td>{questions.flatMap((question) => question.said(answer) ?? []).join("; ")}</td>
            <td>
              {#if right === undefined}a prediction
              {:else}{right.is(answer) ? "✓ right" : `✗ right is: ${right.words}`}{tries > 1
                  ? ` (try ${tries})`
                  : ""}{/if}
            </td>
          </tr>
        {/each}
      {/each}
    </Table>
    {#if tasks.length > tasksMax}
      <button onclick={() => (tasksMax += TASKS_AT_ONCE)}>Show more tasks ({tasks.length - tasksMax} left)</button>
    {/if}
  {/if}
</details>
