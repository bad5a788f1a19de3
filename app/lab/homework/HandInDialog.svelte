<!-- One hand-in for the lecturer: each question with its answer and mark, the code, and links to the runs. -->
<script lang="ts">
  import { fragmentOfPlace } from "../place.ts";
  import type { Gradebook } from "./gradebook.svelte.ts";
  import { fragmentOfPage } from "./homework.ts";
  import type { Row } from "./results.ts";
  import { taskTitle } from "./tasks.ts";

  let { book, row, onclose }: { book: Gradebook; row: Row; onclose: () => void } = $props();

  const { entry, handIn, name, number, notes, namesake } = $derived(row);
  let dialog: HTMLDialogElement;

  function assign(to: string | undefined): void {
    void book.assign(entry, to);
    onclose();
  }

  function remove(): void {
    if (!confirm(`Remove the row from ${entry.from}? The file itself is not deleted.`)) return;
    void book.remove(entry);
    onclose();
  }
</script>

<dialog
  class="card"
  aria-labelledby="hand-in"
  bind:this={dialog}
  {onclose}
  {@attach (element: HTMLDialogElement) => element.showModal()}
>
  <section class="stack breaks">
    <div class="spread">
      <div>
        <h2 id="hand-in"><bdi>{name.trim() || entry.from}</bdi></h2>
        <p class="small soft">{number === "" ? "" : `${number} · `}from {entry.from}</p>
      </div>
      <button class="close" onclick={() => dialog.close()}>Close</button>
    </div>
    {#if notes.length > 0}<p class="card heed small">{notes.join(" ")}</p>{/if}
    {#if handIn !== undefined}
      {#each book.homework.tasks as task, i (task)}
        {const answer = $derived(handIn.answers.get(task))}
        {const mark = $derived(entry.marks?.[task])}
        <div class="answer tight" data-task={task}>
          <h3>{i + 1}. {taskTitle(task)}</h3>
          {#if mark?.question}<p class="small soft">{mark.question}</p>{/if}
          <p>
            {#if mark?.points === 1}
              <strong>✓ 1 point.</strong>
            {:else if mark?.points === 0}
              <strong class="bad">✗ 0 points.</strong>
            {/if}
            {answer === undefined ? "No answer." : (mark?.summary ?? "Waiting to be marked…")}
          </p>
          {#if answer !== undefined && "source" in answer}
            {#if mark?.replay !== undefined}
              {const href = $derived(fragmentOfPlace({ page: "replay", text: mark.replay }))}
              <p><a class="alone" {href} target="_blank" rel="noopener">Open the failing history</a></p>
            {/if}
            <pre><code>{answer.source}</code></pre>
          {:else if answer !== undefined && "run" in answer && mark?.key !== undefined}
            {const href = $derived(fragmentOfPage("/run", undefined, { key: mark.key, of: answer.run }))}
            <p><a class="alone" {href} target="_blank" rel="noopener">Open this run in the lab</a></p>
          {/if}
        </div>
      {/each}
    {/if}
    <div class="row">
      {#if namesake !== undefined}
        <button class="primary" disabled={entry.marks === undefined} onclick={() => assign(namesake.number)}>
          Count it for <bdi>{namesake.name}</bdi> ({namesake.number})
        </button>
      {:else if entry.assignedTo !== undefined}
        <button onclick={() => assign(undefined)}>Do not count it for {number}</button>
      {/if}
      {#if handIn !== undefined}<button onclick={() => book.markAgain(entry)}>Mark again</button>{/if}
      <button class="danger" onclick={remove}>Remove this row</button>
    </div>
  </section>
</dialog>

<style>
  dialog {
    width: 48rem;
    color: inherit;
  }
  dialog::backdrop {
    background: rgb(0 0 0 / 55%);
  }
  .close {
    flex: none;
    align-self: start;
  }
  .answer {
    padding-top: var(--gap);
    border-top: 1px solid var(--line);
  }
  pre {
    margin: 0;
    padding: var(--gap-s);
    border-radius: var(--round);
    background: var(--paper);
    font-size: 0.875rem;
    white-space: pre-wrap;
  }
</style>
