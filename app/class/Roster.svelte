<!-- Who is present and who has answered. The whole class can see this, so it does not show who voted how. -->
<script lang="ts">
  import { ballotOf } from "./ballots.ts";
  import { type Question, isCorrect } from "./marking.ts";
  import type { Pupil } from "./pupil.ts";
  import type { TeacherState } from "./teacher-state.svelte.ts";

  interface Props {
    room: TeacherState;
    pupils: readonly Pupil[];
    /** The round on the projector, if it takes answers. */
    asked: { readonly place: string; readonly round: number; readonly question: Question } | undefined;
    /** Whether the list is a strip below a task. */
    isStrip: boolean;
  }
  let { room, pupils, asked, isStrip }: Props = $props();

  const rows = $derived(
    pupils.map((pupil) => {
      const { id, name } = pupil;
      const last = asked && ballotOf(pupil, asked.place, asked.round)?.last;
      // An attempt at a hands-on task or an exercise counts only if it has succeeded.
      const isDone = asked?.question.isSelfReported ? isCorrect(asked.question, last) : last !== undefined;
      return { id, name, isDone, isHere: room.present.includes(id) };
    }),
  );
  const here = $derived(rows.filter(({ isHere }) => isHere).length);
  const verb = $derived(asked?.question.isSelfReported ? "done" : "answered");
  const done = $derived(rows.filter(({ isDone }) => isDone).length);
</script>

<section
  class={["snug", { strip: isStrip, voting: asked?.question.isSelfReported === false }]}
  aria-label="Students"
  data-testid="teach-roster"
  data-here={here}
  data-answered={done}
>
  <div class="row spread numbers" role="status">
    <h2>{here} here{rows.length > here ? `, ${rows.length - here} away` : ""}</h2>
    {#if asked !== undefined}<h2>{done} of {rows.length} {verb}</h2>{/if}
  </div>
  <!-- svelte-ignore a11y_no_noninteractive_tabindex (The strip scrolls.) -->
  <ul class="row" aria-label="Names" tabindex={isStrip ? 0 : undefined}>
    {#each rows as { id, name, isDone, isHere } (id)}
      <li class={["breaks", { done: isDone, away: !isHere }]} data-answered={isDone}>
        {#if isDone}<span role="img" aria-label={verb}>✓</span>{/if}
        <bdi>{name}</bdi>
        {#if !isHere}<small>away</small>{/if}
      </li>
    {/each}
  </ul>
  {#if room.list === "loading"}
    <p class="soft">Reading the list…</p>
  {:else if room.list === "offline"}
    <p class="small soft">
      The server or a tab with copies of this list is away. Earlier answers of absent students may be missing.
    </p>
  {:else if rows.length === 0}
    <p class="soft">Names appear here as students join.</p>
  {/if}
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
  small {
    font-size: max(0.75em, var(--small));
  }
  .strip {
    display: flex;
    flex-wrap: wrap;
    gap: 0.2em 1em;
    align-items: center;
  }
  .strip div {
    column-gap: 1em;
  }
  .strip ul {
    flex: 1 1 12em;
    gap: 0.25em;
    max-height: calc(3.15em + 8px);
    overflow-y: auto;
    font-size: max(0.6em, var(--small));
    line-height: 1.15;
  }
  /* If the strip cannot show everybody, it shows those for whom the class is waiting. */
  .strip.voting :is(.done, .away) {
    order: 1;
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
