<!-- Every answer with the pupil's name, for the teacher only. Collapsed by default, because the page is projected. -->
<script lang="ts">
  import Table from "../components/Table.svelte";
  import type { Pupil } from "./pupil.ts";
  import { markingOf } from "./tasks.ts";

  let { pupils }: { pupils: readonly Pupil[] } = $props();

  let open = $state(false);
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
        {#each answers as { task, answer, tries } (task)}
          {@const { title, questions, right } = markingOf(task)}
          <tr data-right={right?.is(answer)} data-tries={tries}>
            <th scope="row">{name}</th>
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
  {/if}
</details>
