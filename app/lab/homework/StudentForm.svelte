<!-- Asks for the student's name and number, or lets a student who has worked in this browser continue. -->
<script lang="ts">
  import { count } from "../../shared/words.ts";
  import type { Student } from "./hand-in.ts";
  import { type Homework, TEXT_LENGTH_MAX, labelOf } from "./homework.ts";
  import Page from "./Page.svelte";
  import { studentsOf } from "./saved.svelte.ts";
  import { normalNumber } from "./student-number.ts";

  let { homework, choose }: { homework: Homework; choose: (student: Student) => void } = $props();

  const known = $derived(studentsOf(homework));
  let name = $state("");
  let number = $state("");
  let isRefused = $state(false);

  function start(event: SubmitEvent): void {
    event.preventDefault();
    const student = { name: name.trim(), number: normalNumber(number) };
    isRefused = student.name === "" || student.number === "" || student.number.length > TEXT_LENGTH_MAX;
    if (!isRefused) choose(student);
  }
</script>

<Page title={labelOf(homework)} kicker="Homework, {count(homework.tasks.length, 'task')}" width="narrow">
  <p>
    Your work is saved in this browser, so you can stop and come back with the same link. When you have finished, you
    download one file and send it to your lecturer.
  </p>
  {#if known.length > 0}
    <div class="row">
      {#each known as student (student.number)}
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
    <p><button class={{ primary: known.length === 0 }}>Start</button></p>
  </form>
</Page>
