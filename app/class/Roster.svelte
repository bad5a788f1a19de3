<!-- Who is present and who has answered. The whole class can see this, so it does not show who was right. -->
<script lang="ts">
  import { ballotOf } from "./marking.ts";
  import type { Pupil } from "./pupil.ts";
  import type { TeacherState } from "./teacher-state.svelte.ts";

  /** `place` is the current task if it takes answers, and `round` is its round on the projector. */
  type Props = { room: TeacherState; pupils: readonly Pupil[]; place: string | undefined; round: number };
  let { room, pupils, place, round }: Props = $props();

  const rows = $derived(
    pupils.map((pupil) => {
      const { id, name } = pupil;
      const isDone = place !== undefined && ballotOf(pupil, place, round) !== undefined;
      return { id, name, isDone, isHere: room.present.includes(id) };
    }),
  );
  const here = $derived(rows.filter(({ isHere }) => isHere).length);
  const done = $derived(rows.filter(({ isDone }) => isDone).length);
</script>

<section class="snug" aria-label="Students" data-testid="teach-roster" data-here={here} data-answered={done}>
  <div class="row spread numbers" role="status">
    <h2>{here} here{rows.length > here ? `, ${rows.length - here} away` : ""}</h2>
    {#if place !== undefined}<h2>{done} of {rows.length} answered</h2>{/if}
  </div>
  <ul class="row">
    {#each rows as { id, name, isDone, isHere } (id)}
      <li class="breaks" class:done={isDone} class:away={!isHere} data-answered={isDone}>
        {#if isDone}<span role="img" aria-label="has answered">✓</span>{/if}
        <bdi>{name}</bdi>
        {#if !isHere}<small>away</small>{/if}
      </li>
    {/each}
  </ul>
  {#if room.list === "loading"}<p class="soft">Reading the list…</p>
  {:else if room.list === "offline"}
    <p class="small soft">
      The server or a tab with copies of this list is away. Earlier answers of absent students may be missing.
    </p>
  {:else if rows.length === 0}<p class="soft">Names appear here as students join.</p>{/if}
</section>

<style>
  h2 {
    font-size: 1.1em;
  }
  ul {
    font-size: max(0.8em, var(--small));
  }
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
