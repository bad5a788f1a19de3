<!-- Who is present and who has answered. The whole class can see this, so it does not show who was right. -->
<script lang="ts">
  import type { Pupil } from "./pupil.ts";
  import { markingOf } from "./tasks.ts";
  import type { TeacherState } from "./teacher-state.svelte.ts";

  let { room, pupils }: { room: TeacherState; pupils: readonly Pupil[] } = $props();

  const place = $derived(room.now.on?.place);
  const questions = $derived(place === undefined ? [] : markingOf(place).questions);
  const rows = $derived(
    pupils.map(({ id, name, answers }) => {
      const answer = answers.find(({ task }) => task === place)?.answer;
      const said = questions.filter((question) => answer && question.said(answer) !== undefined).length;
      return { id, name, said, isDone: said > 0 && said === questions.length, isHere: room.present.includes(id) };
    }),
  );
  const here = $derived(rows.filter(({ isHere }) => isHere).length);
  const done = $derived(rows.filter(({ isDone }) => isDone).length);
</script>

<section class="snug" aria-label="Pupils" data-testid="teach-roster" data-here={here} data-answered={done}>
  <div class="row spread numbers" role="status">
    <h2>{here} here{rows.length > here ? `, ${rows.length - here} away` : ""}</h2>
    {#if place !== undefined}<h2>{done} of {rows.length} answered</h2>{/if}
  </div>
  <ul class="row">
    {#each rows as { id, name, said, isDone, isHere } (id)}
      <li class="breaks" class:done={isDone} class:away={!isHere} data-answered={isDone}>
        {#if isDone}<span role="img" aria-label="has answered">✓</span>{/if}
        <bdi>{name}</bdi>
        {#if said > 0 && !isDone}<small>{said}/{questions.length}</small>{/if}
        {#if !isHere}<small>away</small>{/if}
      </li>
    {/each}
  </ul>
  {#if room.list === "loading"}<p class="soft">Reading the list…</p>
  {:else if room.list === "offline"}
    <p class="small soft">
      The server or a tab with copies of this list is away. Earlier answers of absent pupils may be missing.
    </p>
  {:else if rows.length === 0}<p class="soft">Names appear here as pupils join.</p>{/if}
</section>

<style>
  li {
    padding: 0.15em 0.6em;
    border: 2px solid var(--line);
    border-radius: var(--round);
    background: var(--card);
    font-weight: 600;
  }
  .away {
    border-style: dashed;
    background: none;
    color: var(--soft);
    font-weight: 400;
  }
  .done {
    border-color: var(--act);
    background: var(--act);
    color: var(--on-act);
  }
</style>
