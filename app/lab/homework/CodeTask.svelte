<!-- A code exercise in a homework. Every edit is saved, and the hand-in contains the latest code. -->
<script lang="ts">
  import { untrack } from "svelte";
  import ExerciseWork from "../exercises/ExerciseWork.svelte";
  import type { Student } from "./hand-in.ts";
  import { type Homework, fragmentOfPage, seedOf } from "./homework.ts";
  import Page from "./Page.svelte";
  import { Drafts, isUnsaved } from "./saved.svelte.ts";
  import { exerciseOf, taskTitle } from "./tasks.ts";
  import TaskSteps from "./TaskSteps.svelte";
  import UnsavedWarning from "./UnsavedWarning.svelte";

  const props: { homework: Homework; student: Student; task: string } = $props();
  const { homework, student, task } = untrack(() => props);

  const drafts = new Drafts(homework, student);
  const saved = $derived(drafts.get(task));
  const latest = $derived(saved !== undefined && "source" in saved.answer ? saved.answer.source : undefined);
  const isSolved = $derived(saved?.isSolved === true);

  function save(source: string | undefined, passed: boolean): void {
    if (source !== undefined) drafts.save({ task, answer: { source }, isSolved: passed });
  }
</script>

<Page
  title={taskTitle(task)}
  kicker="Task {homework.tasks.indexOf(task) + 1} of {homework.tasks.length} · {student.name}"
  up={{ href: fragmentOfPage("/do", homework), words: homework.title }}
>
  {#if isUnsaved()}<UnsavedWarning />{/if}
  <ExerciseWork
    id={exerciseOf(task)!}
    seed={seedOf(homework, student.number)}
    source={latest}
    {isSolved}
    onSource={(source: string) => save(source, false)}
    onVerdict={({ outcome }) => save(latest, outcome === "passed")}
  />
  <div class="row">
    <TaskSteps {homework} {task} quiet={!isSolved} />
    <span class="small soft">Your hand-in contains the code as you leave it here.</span>
  </div>
</Page>
