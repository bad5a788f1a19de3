<!-- Asks for the student's name and number, or lets a student who has worked in this browser continue. -->
<script lang="ts">
  import { count } from "../../shared/words.ts";
  import { type Homework, TEXT_LENGTH_MAX, labelOf } from "./homework.ts";
  import Page from "./Page.svelte";
  import { type SavedStudent, folderOf, studentsOf } from "./saved.svelte.ts";
  import { isSameName } from "./student-names.ts";
  import { normalNumber } from "./student-number.ts";

  let { homework, choose }: { homework: Homework; choose: (student: SavedStudent) => void } = $props();

  const known = $derived(studentsOf(homework));
  let name = $state("");
  let number = $state("");
  let isRefused = $state(false);
  /** The number about which the student has been asked, because somebody else has used it here. */
  let doubted = $state<string>();

  function start(event: SubmitEvent): void {
    event.preventDefault();
    const student = { name: name.trim(), number: normalNumber(number) };
    isRefused = student.name === "" || student.number === "" || student.number.length > TEXT_LENGTH_MAX;
    if (isRefused) return;
    const sharers = known.filter((other) => other.number === student.number);
    const earlier = sharers.find((other) => isSameName(other.name, student.name));
    if (earlier !== undefined || sharers.length === 0) choose({ ...earlier, ...student });
    else if (doubted !== student.number) doubted = student.number;
    // A number has no spaces, so this folder is no student's number.
    else choose({ ...student, folder: `${student.number} ${Date.now()}` });
  }
</script>

<Page title={labelOf(homework)} kicker="Homework, {count(homework.tasks.length, 'task')}" width="narrow">
  <p>
    Your work is saved in this browser, so you can stop and come back with the same link. When you have finished, you
    download one file and send it to your lecturer.
  </p>
  {#if known.length > 0}
    <div class="row">
      {#each known as student (folderOf(student))}
        <button class={["breaks", { primary: known.length === 1 }]} onclick={() => choose(student)}>
          Continue as <bdi>{student.name}</bdi> ({student.number})
        </button>
      {/each}
    </div>
  {/if}
  <form class="card stack" aria-labelledby="who" onsubmit={start}>
    <h2 class="minor" id="who">{known.length === 0 ? "Who are you?" : "Someone else?"}</h2>
    <label>Name <input type="text" required autocomplete="name" maxlength={TEXT_LENGTH_MAX} bind:value={name} /></label>
    <div class="tight">
      <label>
        Student number
        <input type="text" required autocomplete="off" maxlength="40" aria-describedby="why" bind:value={number} />
      </label>
      <p class="small soft" id="why">
        Check it carefully, including any leading zeros. Your tasks are generated from this number, so answers for
        another number do not count.
      </p>
    </div>
    {#if isRefused}<p class="bad" role="alert">Enter both your name and your student number.</p>{/if}
    {#if doubted === normalNumber(number)}
      <p class="bad" role="alert">
        Somebody with another name has used this number in this browser. Check it. If it is yours, press “Start” again:
        you get your own work, and theirs is kept.
      </p>
    {/if}
    <p><button class={{ primary: known.length === 0 }}>Start</button></p>
  </form>
</Page>
