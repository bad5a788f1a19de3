<!-- A student's tasks with the state of each, and the hand-in. -->
<script lang="ts">
  import { downloadText } from "../../shared/download.ts";
  import CopyButton from "./CopyButton.svelte";
  import { type Student, writeHandIn } from "./hand-in.ts";
  import { type Homework, fileNameOf, fragmentOfPage, labelOf } from "./homework.ts";
  import Page from "./Page.svelte";
  import { type Draft, Drafts, isUnsaved, removeStudent } from "./saved.svelte.ts";
  import { taskTitle } from "./tasks.ts";
  import UnsavedWarning from "./UnsavedWarning.svelte";

  let { homework, student, leave }: { homework: Homework; student: Student; leave: () => void } = $props();

  const drafts = $derived(homework.tasks.flatMap((task) => new Drafts(homework, student).get(task) ?? []));
  let downloaded = $state("");

  function stateOf(draft: Draft | undefined): string {
    if (draft === undefined) return "Not started";
    if ("choices" in draft.answer) return "Answered";
    return draft.isSolved ? "✓ Solved" : "In progress";
  }
  function handIn(): string {
    return writeHandIn(
      homework,
      student,
      Object.fromEntries(drafts.map(({ task, answer }) => [task, answer])),
      Date.now(),
    );
  }
  function download(): void {
    downloaded = fileNameOf(["hand-in", student.number, homework.title], "txt");
    downloadText(downloaded, handIn());
  }
  function remove(): void {
    if (!confirm("Delete your name and all your answers from this browser? Download your hand-in first.")) return;
    removeStudent(homework, student);
    leave();
  }
</script>

<Page title={labelOf(homework)} kicker="Homework" width="narrow">
  <div class="row breaks">
    <p>
      <strong><bdi>{student.name}</bdi></strong>, student number {student.number}
    </p>
    <button class="plain" onclick={leave}>Change</button>
  </div>
  {#if isUnsaved()}<UnsavedWarning />{/if}
  <ol class="snug" data-testid="homework-tasks">
    {#each homework.tasks as task, i (task)}
      {const draft = $derived(drafts.find((each) => each.task === task))}
      <li>
        <a class="card" href={fragmentOfPage("/do", homework, { task })} data-task={task}>
          <span class="number serif" aria-hidden="true">{i + 1}</span>
          <span class="title serif">{taskTitle(task)}</span>
          <span class={["state small", { soft: draft === undefined }]}>{stateOf(draft)}</span>
        </a>
      </li>
    {/each}
  </ol>
  <section class="card stack" aria-labelledby="hand-in">
    <h2 id="hand-in">Hand in</h2>
    <p>
      Your hand-in has answers to <strong>{drafts.length} of {homework.tasks.length}</strong> tasks. This page sends
      nothing: download the file or copy its text, and send it the way your lecturer has asked.
    </p>
    <div class="row">
      <button class={{ primary: drafts.length > 0 }} onclick={download}>Download the hand-in</button>
      <CopyButton text={handIn} words="Copy as text" />
    </div>
    <p class={["small breaks", { unseen: downloaded === "" }]} role="status">
      {#if downloaded !== ""}Now send {downloaded} from your downloads. If you change an answer, download it again.{/if}
    </p>
  </section>
  <p><button class="danger small" onclick={remove}>Delete my work from this browser</button></p>
</Page>

<style>
  li a {
    display: flex;
    gap: 0.75rem;
    align-items: center;
    padding-block: var(--gap-s);
    color: var(--ink);
    text-decoration: none;
  }
  li a:hover {
    border-color: var(--act);
  }
  .number {
    color: var(--act);
    font-size: var(--title);
  }
  .title {
    flex: 1;
    line-height: 1.25;
  }
  .state:not(.soft) {
    color: var(--act);
    font-weight: 600;
  }
</style>
