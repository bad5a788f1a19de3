<!-- Rows of a homework's results. Each row opens a dialog with the student's answers. -->
<script lang="ts">
  import Scroll from "../../components/Scroll.svelte";
  import type { Gradebook } from "./gradebook.svelte.ts";
  import HandInDialog from "./HandInDialog.svelte";
  import { type Row, timeWords } from "./results.ts";
  import { taskTitle } from "./tasks.ts";

  let { book, rows, label, id }: { book: Gradebook; rows: readonly Row[]; label: string; id: string } = $props();

  const { tasks } = $derived(book.homework);
  let openId = $state<string>();
  const opened = $derived(rows.find(({ entry }) => entry.id === openId));
</script>

<Scroll {label}>
  <table class="numbers" data-testid={id}>
    <thead>
      <tr>
        <th scope="col">Name</th>
        <th scope="col">Number</th>
        <th scope="col" class="points">Total</th>
        {#each tasks as task, i (task)}
          <th scope="col" class="points" title={taskTitle(task)}>
            {i + 1}<span class="unseen">: {taskTitle(task)}</span>
          </th>
        {/each}
        <th scope="col">Written</th>
        <th scope="col" class="notes">Notes</th>
      </tr>
    </thead>
    <tbody>
      {#each rows as { entry, name, number, handIn, points, total, notes, atMs, isMissing } (entry.id)}
        <tr class={{ heed: notes.length > 0 }}>
          <th scope="row">
            {#if isMissing}
              <bdi class="missing breaks">{name || number}</bdi>
            {:else}
              <button class="plain breaks" aria-haspopup="dialog" onclick={() => (openId = entry.id)}>
                <bdi>{name.trim() || entry.from}</bdi>
              </button>
            {/if}
          </th>
          <td class="number breaks">{number}</td>
          <td class="points"><strong>{total === undefined ? "" : `${total}/${tasks.length}`}</strong></td>
          {#each tasks as task, i (task)}
            <td class="points">
              {#if isMissing || handIn?.answers.has(task) === false}
                <span role="img" aria-label="no answer">–</span>
              {:else if points[i] === 1}
                <span class="right" role="img" aria-label="right">✓</span>
              {:else if points[i] === 0}
                <span class="bad" role="img" aria-label="wrong">✗</span>
              {/if}
            </td>
          {/each}
          <td class="time small">{timeWords(atMs)}</td>
          <td class="notes small breaks">{notes.join(" ")}</td>
        </tr>
      {/each}
    </tbody>
  </table>
</Scroll>
{#if opened !== undefined}<HandInDialog {book} row={opened} onclose={() => (openId = undefined)} />{/if}

<style>
  tbody th {
    padding: 0;
  }
  button {
    width: max-content;
    min-width: var(--touch);
    max-width: min(16rem, 36vw);
    text-align: left;
    text-decoration: underline;
  }
  .missing {
    display: block;
    padding: var(--gap-s);
  }
  .number {
    min-width: 6.5em;
  }
  .time {
    white-space: nowrap;
  }
  .points {
    text-align: center;
  }
  .right {
    color: var(--act);
    font-weight: 600;
  }
  .notes {
    width: 45%;
    min-width: 22rem;
  }
</style>
