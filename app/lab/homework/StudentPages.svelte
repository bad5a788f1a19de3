<!-- The student's side of a homework: it asks who is working, then shows the list of tasks or one task. -->
<script lang="ts">
  import { untrack } from "svelte";
  import Loaded from "../../components/Loaded.svelte";
  import type { Student } from "./hand-in.ts";
  import type { Homework } from "./homework.ts";
  import { chooseStudent, chosenStudent } from "./saved.svelte.ts";
  import StudentForm from "./StudentForm.svelte";
  import TaskList from "./TaskList.svelte";
  import { exerciseOf } from "./tasks.ts";

  let { homework, task }: { homework: Homework; task: string | undefined } = $props();

  const code = () => import("./CodeTask.svelte");
  const ring = () => import("./RingTask.svelte");
  const words = { waiting: "Opening the task…", failed: "The task could not be loaded. Your saved work is safe." };

  let student = $state.raw(untrack(() => chosenStudent(homework)));

  function choose(next: Student | undefined): void {
    chooseStudent(homework, next);
    student = next;
  }
</script>

{#if student === undefined}
  <StudentForm {homework} {choose} />
{:else if task === undefined || !homework.tasks.includes(task)}
  <TaskList {homework} {student} leave={() => choose(undefined)} />
{:else if exerciseOf(task) !== undefined}
  <Loaded code={code()} props={{ homework, student, task }} {...words} />
{:else}
  <Loaded code={ring()} props={{ homework, student, task }} {...words} />
{/if}
