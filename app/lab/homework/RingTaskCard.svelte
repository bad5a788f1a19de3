<!--
  The card beside the ring in a homework. It saves the student's choices or run as they change, and gives no verdict on
  choices. A run that reaches the goal is replaced only by another one that does, so further experiments cost nothing.
-->
<script lang="ts">
  import { onMount, untrack } from "svelte";
  import { encodeRun } from "../model/time/run-link.ts";
  import { LabError } from "../model/worlds/world.ts";
  import type { Posed } from "../assignments/assignment.ts";
  import { judgeRun } from "../assignments/mark-run.ts";
  import TaskInput from "../assignments/TaskInput.svelte";
  import type { LabSession } from "../session.svelte.ts";
  import type { Student } from "./hand-in.ts";
  import type { Homework } from "./homework.ts";
  import { Drafts, isUnsaved } from "./saved.svelte.ts";
  import { taskTitle } from "./tasks.ts";
  import TaskSteps from "./TaskSteps.svelte";
  import UnsavedWarning from "./UnsavedWarning.svelte";

  const props: { session: LabSession; posed: Posed; homework: Homework; student: Student; task: string } = $props();
  const { session, posed, homework, student, task } = untrack(() => props);

  const drafts = new Drafts(homework, student);
  const setupActs = posed.before.filter((move) => move.do !== "wait").length;
  const draft = $derived(drafts.get(task));
  const chosen = $derived(draft !== undefined && "choices" in draft.answer ? draft.answer.choices : []);
  const isComplete = $derived(chosen.length > 0 || draft?.isSolved === true);

  // A session opened from a saved run stays paused after an action. A prepared one plays it, as a new task does.
  onMount(() => session.prepare({ key: posed.key, before: [], rounds: [] }, 0));

  function choose(choices: readonly string[]): void {
    if (choices.length === 0) drafts.remove(task);
    else drafts.save({ task, answer: { choices: [...choices] } });
  }
  function saveRun(): void {
    const link = session.link!;
    if (link.run.acts.length <= setupActs) return;
    const { done } = judgeRun(posed, link, () => session.scene.world);
    try {
      if (done || !draft?.isSolved) drafts.save({ task, answer: { run: encodeRun(link) }, isSolved: done });
    } catch (error) {
      // A run that is too long for a link is also too long to count, which the task's state already says.
      if (!(error instanceof LabError)) throw error;
    }
  }
  $effect(() => {
    void session.scene.number;
    if (posed.task.by === "doing") untrack(saveRun);
  });
</script>

<section class="card stack task" aria-labelledby="task-title" data-testid="homework-task" data-task={task}>
  <div>
    <p class="small soft breaks">
      Task {homework.tasks.indexOf(task) + 1} of {homework.tasks.length} · <bdi>{student.name}</bdi>
    </p>
    <h2 id="task-title">{taskTitle(task)}</h2>
  </div>
  <TaskInput {session} {posed} bind:chosen={() => chosen, choose} />
  {#if isUnsaved()}<UnsavedWarning />{/if}
  <p class={["small", { soft: !isComplete }]} role="status" data-testid="homework-saved">
    {#if draft?.isSolved}
      <strong>✓ Solved.</strong> The run that reached the goal is in your hand-in.
    {:else if posed.task.by === "doing"}
      Your run goes into your hand-in as you work.
    {:else if isComplete}
      Your answer is in your hand-in. You can still change it.
    {:else}
      Your lecturer marks this answer after you hand in.
    {/if}
  </p>
  <div class="row next"><TaskSteps {homework} {task} quiet={!isComplete} /></div>
</section>

<style>
  section :global(legend) {
    margin-bottom: var(--gap-s);
    font-weight: 600;
  }
  section.task :global(label) {
    padding: 0.25rem 0.75rem;
    border: 1px solid var(--line);
    border-radius: var(--round);
    color: var(--ink);
    font-size: var(--text);
    cursor: pointer;
  }
</style>
