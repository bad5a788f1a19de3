<!-- The record of each group: its name and date, its answers, and its export. Also starts a new group. -->
<script lang="ts">
  import { downloadCsv } from "../shared/csv.ts";
  import { count } from "../shared/words.ts";
  import AllAnswers from "./AllAnswers.svelte";
  import type { Group } from "./groups.ts";
  import { tasksByPopularity } from "./marking.ts";
  import { NAME_LENGTH_MAX, visibleText } from "./pupil.ts";
  import { EXPORTED_TASKS_MAX, dateText, resultRows, resultsFileName } from "./results.ts";
  import type { TeacherState } from "./teacher-state.svelte.ts";

  let { room, switched }: { room: TeacherState; switched: () => void } = $props();

  let typed = $state("");
  let told = $state("");
  let isBusy = $state(false);

  const suggested = $derived(`Group ${room.groups.length + 1}`);
  // Switching before the list is complete would move the missing students into the other group.
  const isWaiting = $derived(isBusy || room.list === "loading");

  async function switchBy(change: () => Promise<boolean>): Promise<void> {
    isBusy = true;
    const isSaved = await change();
    isBusy = false;
    told = isSaved ? "" : "The group could not be saved, so the present group continues. Try again.";
    if (!isSaved) return;
    typed = "";
    switched();
  }

  function onsubmit(event: SubmitEvent): void {
    event.preventDefault();
    void switchBy(() => room.startGroup(visibleText(typed) || suggested));
  }

  async function rename(group: Group, field: HTMLInputElement): Promise<void> {
    const name = visibleText(field.value);
    const isSaved = name !== "" && (await room.renameGroup(group, name));
    field.value = isSaved ? name : group.name;
    told = isSaved ? "" : name === "" ? "A group needs a name." : "The name could not be saved. Try again.";
  }

  function download(group: Group): void {
    const students = room.studentsOf(group);
    downloadCsv(resultsFileName(group), resultRows(group, students, room.questions));
    told = `Exported ${count(students.length, "student")} of ${group.name}.`;
    if (tasksByPopularity(students).length > EXPORTED_TASKS_MAX)
      told += ` The file has only the ${EXPORTED_TASKS_MAX} tasks with the most answers.`;
    if (room.list === "offline") told += " A node with copies of the answers is away, so some may be missing.";
  }
</script>

<section class="card stack" aria-labelledby="groups-title">
  <h2 id="groups-title">Groups and results</h2>
  <form class="snug" {onsubmit}>
    <div class="row">
      <input
        type="text"
        aria-label="Name of the new group"
        placeholder={suggested}
        maxlength={NAME_LENGTH_MAX}
        data-testid="teach-new-group"
        bind:value={typed}
      />
      <button data-testid="teach-start-over" disabled={isWaiting}>Start a new group</button>
    </div>
    <p class="small soft">A new group starts with an empty list and the plan’s first task. Earlier groups stay here.</p>
  </form>
  <p class="small optional breaks" role="status">{told}</p>
  <ul class="stack">
    {#each room.groups as group, i (group.id)}
      {const students = $derived(room.studentsOf(group))}
      <li class="tight" data-testid="teach-group">
        <div class="row">
          <input
            type="text"
            aria-label="Name of the group"
            maxlength={NAME_LENGTH_MAX}
            disabled={room.list === "loading"}
            value={group.name}
            onchange={({ currentTarget }) => rename(group, currentTarget)}
          />
          <p class="soft">{dateText(group)} · {count(students.length, "student")}{i === 0 ? " · teaching now" : ""}</p>
          {#if i > 0}
            <button disabled={isWaiting} onclick={() => switchBy(() => room.teachGroup(group))}>Teach again</button>
          {/if}
          <button data-testid="teach-export" disabled={room.list === "loading"} onclick={() => download(group)}>
            Export CSV
          </button>
        </div>
        <AllAnswers pupils={students} group={group.name} own={room.questions} />
      </li>
    {/each}
  </ul>
</section>

<style>
  section,
  ul,
  li {
    grid-template-columns: minmax(0, 1fr);
  }
  li {
    padding-top: var(--gap);
    border-top: 1px solid var(--line);
  }
  input[type="text"] {
    width: min(100%, 18rem);
  }
  li input {
    font-weight: 600;
  }
  li p {
    flex: 1 1 14rem;
  }
</style>
