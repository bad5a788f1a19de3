<!-- Lets the lecturer choose a homework's roster, and says how it was read. -->
<script lang="ts">
  import { count } from "../../shared/words.ts";
  import type { Homework } from "./homework.ts";
  import { RosterError, readRoster } from "./roster.ts";
  import { rosterOf, saveRoster } from "./saved.svelte.ts";

  let { homework }: { homework: Homework } = $props();

  const roster = $derived(rosterOf(homework));
  let problem = $state("");
  let input: HTMLInputElement;

  async function choose(): Promise<void> {
    const [file] = input.files ?? [];
    if (file === undefined) return;
    // Otherwise the browser reports nothing if the same file is chosen again.
    input.value = "";
    try {
      const chosen = readRoster(new Uint8Array(await file.arrayBuffer()));
      if (chosen.students.some(({ number }) => number === ""))
        throw new RosterError('The roster needs a column "Student number", by which hand-ins are matched.');
      problem = "";
      await saveRoster(homework, chosen);
    } catch (error) {
      problem = `${file.name} was not used. ${(error as Error).message}`;
    }
  }
</script>

<section class="card snug breaks" aria-label="Roster">
  <div class="row">
    <input hidden type="file" data-testid="homework-roster" bind:this={input} onchange={choose} />
    <button onclick={() => input.click()}>Choose a roster</button>
    <span class="soft" role="status">
      {#if roster === undefined}
        With a CSV file of your students, those who send nothing get a row too.
      {:else}
        The roster has {count(roster.students.length, "student")}.
      {/if}
    </span>
    {#if roster !== undefined}
      <button class="plain" onclick={() => saveRoster(homework, undefined)}>Forget the roster</button>
    {/if}
  </div>
  {#each roster?.notes ?? [] as note (note)}<p class="small">{note}</p>{/each}
  {#if problem !== ""}<p class="bad" role="alert">{problem}</p>{/if}
</section>
