<!-- Lets the teacher pick any task, by unit, to give it now or to add it to the plan. -->
<script lang="ts">
  import { SEED_MAX, labPlaceIn } from "../lab/place.ts";
  import { TASK_GROUPS, type Task, taskNamed, usualSeed } from "./tasks.ts";

  let { set, add }: { set: (task: Task | undefined) => Promise<void>; add: (task: Task) => void } = $props();

  let chosen = $state("");
  let seed = $derived(usualSeed(chosen));

  const page = $derived(labPlaceIn(taskNamed(chosen)?.place ?? "")?.page);

  function onsubmit(event: SubmitEvent): void {
    event.preventDefault();
    const task = taskNamed(chosen, seed);
    if (task !== undefined && event.submitter?.dataset["adds"] !== undefined) add(task);
    else void set(task);
  }
</script>

<form class="snug" {onsubmit}>
  <label>
    Any task
    <select bind:value={chosen} data-testid="teach-what">
      <option value="">The shop</option>
      {#each TASK_GROUPS as { id, title, tasks } (id)}
        <optgroup label={title}>
          {#each tasks as { name, kind } (name)}<option value={name}>{kind}: {taskNamed(name, 1)?.title}</option>{/each}
        </optgroup>
      {/each}
    </select>
  </label>
  {#if page === "exercise"}
    <p class="small soft">Students need a keyboard. Their own pages report whether the check has passed.</p>
  {:else if page === "assignment"}
    <label>
      Number (each is another question)
      <input type="number" required min="0" max={SEED_MAX} bind:value={seed} data-testid="teach-seed" />
    </label>
  {/if}
  <div class="row">
    <button data-testid="teach-put-on">Give it to the class</button>
    <button data-adds disabled={chosen === ""}>Add to the plan</button>
  </div>
</form>
