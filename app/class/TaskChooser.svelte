<!-- Lets the teacher pick a task other than the next one in the lesson plan. -->
<script lang="ts">
  import { assignmentNamed } from "../lab/assignments/index.ts";
  import { fragmentOfPlace } from "../lab/place.ts";
  import { TASK_GROUPS, type Task, taskNamed } from "./tasks.ts";

  let { set }: { set: (task: Task | undefined) => Promise<void> } = $props();

  let chosen = $state("");
  let seed = $state(1);

  function onsubmit(event: SubmitEvent): void {
    event.preventDefault();
    void set(taskNamed(chosen, seed));
    scrollTo(0, 0);
  }
</script>

<form class="stack" {onsubmit}>
  <label>
    Task
    <select bind:value={chosen} data-testid="teach-what">
      <option value="">The shop</option>
      {#each Object.entries(TASK_GROUPS) as [label, tasks] (label)}
        <optgroup {label}>
          {#each tasks as { id, title } (id)}<option value={id}>{title}</option>{/each}
        </optgroup>
      {/each}
    </select>
  </label>
  {#if assignmentNamed(chosen) !== undefined}
    {@const href = fragmentOfPlace({ page: "assignment", id: chosen, seed: 1, answers: true })}
    <label>
      Number (each is another question)
      <input type="number" required min="0" max="9999" bind:value={seed} data-testid="teach-seed" />
    </label>
    <a {href} target="_blank" rel="noopener">The questions and their solutions</a>
  {/if}
  <div><button data-testid="teach-put-on">Give it to the class</button></div>
</form>
