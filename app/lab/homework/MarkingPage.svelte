<!-- The lecturer's page for one homework and group: its links, a place to add hand-ins, and the results. -->
<script lang="ts">
  import { onDestroy, untrack } from "svelte";
  import { csvDelimiter, downloadCsv } from "../../shared/csv.ts";
  import { count } from "../../shared/words.ts";
  import { droppedIn } from "./given-files.ts";
  import { Gradebook } from "./gradebook.svelte.ts";
  import { type Homework, fileNameOf, fragmentOfPage, labelOf } from "./homework.ts";
  import HomeworkLinks from "./HomeworkLinks.svelte";
  import Page from "./Page.svelte";
  import { type Row, csvRowsOf } from "./results.ts";
  import ResultsTable from "./ResultsTable.svelte";
  import RosterField from "./RosterField.svelte";
  import { isUnsaved, removeOwnHomework } from "./saved.svelte.ts";
  import { taskTitle } from "./tasks.ts";

  let { homework, markingKey }: { homework: Homework; markingKey: string } = $props();

  const book = new Gradebook(untrack(() => homework));
  onDestroy(() => book.close());

  let pasted = $state("");
  let delimiter = $state(csvDelimiter());
  const { rows, waiting } = $derived(book);
  const markable = $derived(rows.filter(({ handIn }) => handIn !== undefined).length);
  const students = $derived(rows.filter(({ counts }) => counts));
  const apart = $derived(rows.filter(({ counts }) => !counts));
  const marked = $derived(students.filter(({ total }) => total !== undefined).length);
  const noted = $derived(students.filter(({ notes }) => notes.length > 0).length);

  function choose({ currentTarget: input }: { currentTarget: HTMLInputElement }): void {
    void book.add([...(input.files ?? [])]);
    // Otherwise the browser reports nothing if the same files are chosen again.
    input.value = "";
  }
  function drop(event: DragEvent): void {
    const files = event.dataTransfer === null ? [] : droppedIn(event.dataTransfer);
    if (files.length === 0) return;
    event.preventDefault();
    void book.add(files);
  }
  function paste(event: SubmitEvent): void {
    event.preventDefault();
    void book.add([new File([pasted], "pasted text")]);
    pasted = "";
  }
  function exportCsv(name: string, exported: readonly Row[]): void {
    downloadCsv(fileNameOf([name, homework.group, homework.title], "csv"), csvRowsOf(homework, exported), delimiter);
  }
  async function remove(): Promise<void> {
    const question = `Delete “${labelOf(homework)}” and its ${count(rows.length, "row")} from this browser?`;
    if (!confirm(`${question} You will need the marking link to open it again.`)) return;
    await book.removeAll();
    await removeOwnHomework(homework);
    location.replace(fragmentOfPage(""));
  }
</script>

<svelte:window ondragover={(event: DragEvent) => event.preventDefault()} ondrop={drop} />

<Page title={labelOf(homework)} up={{ href: fragmentOfPage(""), words: "All homework" }}>
  {#if book.isUnsaved || isUnsaved()}
    <p class="card fault" role="alert">
      This browser’s storage is blocked or full. Marking works, but the results may be lost when you leave this page.
      Export them, and keep the hand-ins and the marking link.
    </p>
  {/if}
  <HomeworkLinks {homework} {markingKey} />
  <section class="card tiles add" aria-labelledby="add">
    <div class="snug">
      <h2 class="minor" id="add">Add hand-ins</h2>
      <label class="drop">
        <span>Drop files, zip archives, mails or folders on this page, or <u>choose files</u></span>
        <input class="unseen" type="file" multiple data-testid="homework-files" onchange={choose} />
      </label>
      <label class="folder alone">
        <u>Choose a folder</u>
        <input class="unseen" type="file" webkitdirectory data-testid="homework-folder" onchange={choose} />
      </label>
    </div>
    <form class="snug" onsubmit={paste}>
      <label class="tight">
        Or paste one or more hand-ins
        <textarea rows="1" required spellcheck="false" bind:value={pasted}></textarea>
      </label>
      <div class="row">
        <button>Add the text</button>
        <span class="small" role="status" data-testid="homework-notice">{book.notice}</span>
      </div>
    </form>
  </section>
  <RosterField {homework} />
  <section class="stack" aria-labelledby="results">
    <div class="row spread">
      <div>
        <h2 id="results">Results</h2>
        <p class="soft" role="status" data-testid="homework-progress">
          {#if !book.isLoaded}
            Opening the hand-ins…
          {:else if rows.length === 0}
            No hand-ins yet.
          {:else if waiting.length > 0}
            Marking {markable - waiting.length + 1} of {markable}…
          {:else}
            {marked} of {count(students.length, "student")} marked, {noted} with notes.
            {#if apart.length > 0}{count(apart.length, "other row is", "other rows are")} listed below.{/if}
          {/if}
        </p>
      </div>
      {#if rows.length > 0}
        <div class="row">
          <select aria-label="Delimiter of the CSV file" bind:value={delimiter}>
            <option value=",">Commas</option>
            <option value=";">Semicolons</option>
          </select>
          <button class="primary" disabled={waiting.length > 0} onclick={() => exportCsv("results", students)}>
            Export CSV
          </button>
        </div>
      {/if}
    </div>
    {#if waiting.length > 0}
      <progress aria-label="Marking" max={markable} value={markable - waiting.length}></progress>
    {/if}
    <ol class="row small" aria-label="Tasks">
      {#each homework.tasks as task, i (task)}
        <li><strong>{i + 1}</strong> {taskTitle(task)}</li>
      {/each}
    </ol>
    {#if students.length > 0}<ResultsTable {book} rows={students} label="Students" id="homework-results" />{/if}
  </section>
  {#if apart.length > 0}
    <section class="stack" aria-labelledby="apart">
      <div class="row spread">
        <div>
          <h2 id="apart">Not counted</h2>
          <p class="soft">Files that could not be marked, and hand-ins that were replaced or have a wrong number.</p>
        </div>
        <button disabled={waiting.length > 0} onclick={() => exportCsv("not counted", apart)}>Export this list</button>
      </div>
      <ResultsTable {book} rows={apart} label="Rows that do not count" id="homework-apart" />
    </section>
  {/if}
  <div class="row spread">
    <a class="alone" href={fragmentOfPage("", homework)}>Set these tasks for another group</a>
    <button class="danger" onclick={remove}>Delete this homework</button>
  </div>
</Page>

<style>
  .add {
    --tile: 22rem;
    column-gap: calc(3 * var(--gap));
  }
  .add > div {
    grid-template-rows: auto 1fr auto;
  }
  .drop {
    position: relative;
    display: grid;
    place-content: center;
    padding: var(--gap);
    border: 2px dashed var(--act);
    border-radius: var(--round);
    color: var(--act);
    font-weight: 600;
    text-align: center;
    cursor: pointer;
  }
  .folder {
    position: relative;
    justify-self: start;
    color: var(--act);
    cursor: pointer;
  }
  .drop:focus-within,
  .folder:focus-within {
    outline: 3px solid var(--act);
    outline-offset: 2px;
  }
  ol {
    gap: 0 var(--gap);
  }
  select {
    width: auto;
  }
  progress {
    width: 100%;
    accent-color: var(--act);
  }
</style>
