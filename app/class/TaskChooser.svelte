<!-- Lets the teacher pick a task other than the next one in the lesson plan. -->
<script lang="ts">
  import { labPlaceIn } from "../lab/place.ts";
  import { TASK_GROUPS, type Task, taskNamed } from "./tasks.ts";

  let { set }: { set: (task: Task | undefined) => Promise<void> } = $props();

  let chosen = $state("");
  let seed = $state(1);

  const place = $derived(labPlaceIn(taskNamed(chosen)?.place ?? ""));

  function onsubmit(event: SubmitEvent): void {
    event.preventDefault();
    void set(taskNamed(chosen, place?.page === "assignment" ? seed : 1));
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
  {#if place?.page === "exercise"}
    <p class="small soft">Students need a keyboard. Their own pages report whether the check has passed.</p>
  {:else if place?.page === "assignment"}
    <label>
      Number (each is another question)
      <input type="number" required min="0" max="9999" bind:value={seed} data-testid="teach-seed" />
    </label>
  {/if}
  <div><button data-testid="teach-put-on">Give it to the class</button></div>
</form>
