<!-- The teacher's panel of a class: the link for pupils, pausing, the current task, and the pupils' answers. -->
<script lang="ts">
  import { onDestroy, untrack } from "svelte";
  import type { Store } from "../../src/api.ts";
  import LocalAddress from "../components/LocalAddress.svelte";
  import QrCode from "../components/QrCode.svelte";
  import { type Invite, linkOf } from "../invite.ts";
  import { answerTo, answerWords, isRight } from "../lab/assignments/assignment.ts";
  import { assignmentNamed, assignments } from "../lab/assignments/index.ts";
  import { lessons } from "../lab/lessons/index.ts";
  import { fragmentOfPlace } from "../lab/place.ts";
  import { count } from "../words.ts";
  import { ClassState } from "./class-state.svelte.ts";
  import Table from "../components/Table.svelte";
  import type { ClassNow } from "./class-record.ts";

  let { store, invite }: { store: Store; invite: Invite } = $props();

  const stop = new AbortController();
  const room = untrack(() => new ClassState(store, stop.signal));
  void room.follow({ answers: true });
  onDestroy(() => stop.abort());

  let light = $state(true);
  let chosen = $state("");
  let seed = $state(1);

  const link = $derived(linkOf({ cluster: invite.cluster, secret: invite.secret, light, class: "pupil" }));
  const lesson = $derived(lessons.find(({ id }) => `lesson ${id}` === chosen));
  const assignment = $derived(assignments.find(({ id }) => `assignment ${id}` === chosen));
  const frozen = $derived(room.now.frozen);
  const rows = $derived(
    room.answers.map((answer) => {
      const right = rightAnswer(answer.assignment, answer.seed);
      return { ...answer, ...right, isRight: right !== undefined && isRight(answer.answer, right.answerIds) };
    }),
  );
  const rightOnes = $derived(rows.filter((row) => row.isRight).length);

  /** Computing an answer simulates a cluster, which takes a moment, so each result is kept. */
  const known: Record<string, Readonly<{ title: string; given: string; answerIds: readonly string[] }>> = {};
  function rightAnswer(id: string, number: number) {
    const assignment = assignmentNamed(id);
    if (assignment === undefined) return undefined;
    const name = `${id} ${number}`;
    const before = known[name];
    if (before !== undefined) return before;
    const posed = assignment.pose(number);
    const answerIds = posed.task.by === "doing" ? ["done"] : answerTo(posed);
    return (known[name] = { title: assignment.title, given: answerWords(posed, answerIds), answerIds });
  }

  function chosenTask(): ClassNow["on"] {
    if (lesson !== undefined) return { place: fragmentOfPlace({ page: "lesson", id: lesson.id }), title: lesson.title };
    if (assignment === undefined) return undefined;
    const place = fragmentOfPlace({ page: "assignment", id: assignment.id, seed, answers: false });
    return { place, title: `${assignment.title} (number ${seed})` };
  }
  function putOn(event: SubmitEvent): void {
    event.preventDefault();
    void room.say({ on: chosenTask() });
  }
</script>

<section
  class="card stack"
  aria-labelledby="teach-title"
  data-testid="teach-panel"
  data-frozen={frozen}
  data-n={room.now.n}
>
  <h2 id="teach-title">Your class</h2>
  <div class="halves tiles" style:--tile="18rem">
    <div class="stack">
      <p class="small soft">Pupils join by this link. The cluster itself carries your choices to them.</p>
      <QrCode text={link} label="The link for your class" />
      <LocalAddress />
      <label class="check">
        <input type="checkbox" data-testid="teach-light" bind:checked={light} />
        Join as light clients, which store no data for others (best for phones)
      </label>
    </div>
    <div class="stack">
      <div class="row">
        <button
          class:primary={frozen}
          data-testid="teach-freeze"
          aria-pressed={frozen}
          onclick={() => room.say({ frozen: !frozen })}>{frozen ? "Continue the class" : "Pause the class"}</button
        >
        <span class="small" role="status"
          >{frozen ? "The class is paused." : "The class is working."}
          {room.failed ? "The last change could not be saved. Try again." : ""}</span
        >
      </div>
      <p class="small soft">
        A paused page shows a notice and loses nothing. This is a courtesy, not a lock: a pupil can get around it.
      </p>
      <form class="stack" onsubmit={putOn}>
        <label
          >Current task
          <select bind:value={chosen} data-testid="teach-what">
            <option value="">none</option>
            <optgroup label="Lessons">
              {#each lessons as { id, title } (id)}<option value="lesson {id}">{title}</option>{/each}
            </optgroup>
            <optgroup label="Assignments">
              {#each assignments as { id, title } (id)}<option value="assignment {id}">{title}</option>{/each}
            </optgroup>
          </select></label
        >
        {#if assignment !== undefined}
          {@const answers = fragmentOfPlace({ page: "assignment", id: assignment.id, seed: 1, answers: true })}
          <label>Number <input type="number" min="0" max="9999" bind:value={seed} data-testid="teach-seed" /></label>
          <p class="small"><a href={answers} target="_blank" rel="noopener">The answers</a></p>
        {/if}
        <div><button data-testid="teach-put-on">Show it to the class</button></div>
      </form>
      <p class="small" data-testid="teach-on">
        {#if room.now.on === undefined}No task is set.{:else}Current task:
          <a href={room.now.on.place} target="_blank" rel="noopener">{room.now.on.title}</a>.{/if}
      </p>
      {#if room.versions > 1}
        <p class="heed card small" data-testid="teach-siblings">
          The store has {count(room.versions, "version")} of your choices, because two teacher pages changed them at the same
          time. The one with the higher number counts. Your next change replaces them all.
        </p>
      {/if}
    </div>
  </div>
  {#if rows.length > 0}
    <Table
      label="Answers of the class"
      columns={["Pupil", "Assignment", "Answer", "Right?"]}
      data-testid="teach-answers"
      data-answers={rows.length}
      data-right={rightOnes}
    >
      {#snippet caption()}
        {count(rows.length, "answer")}, {rightOnes} right, each checked in its own simulated cluster
      {/snippet}
      {#each rows as row (`${row.pupil} ${row.assignment} ${row.seed}`)}
        <tr data-pupil={row.pupil} data-right={row.isRight}>
          <th scope="row">{row.pupil}</th>
          <td>{row.title ?? row.assignment} ({row.seed})</td>
          <td>{row.answer.join(", ") || "nothing"}</td>
          <td>{row.isRight ? "✓ right" : `✗ the right answer is: ${row.given ?? "unknown"}`}</td>
        </tr>
      {/each}
    </Table>
  {/if}
</section>

<style>
  .halves {
    gap: var(--gap-l);
  }
  section.stack {
    grid-template-columns: minmax(0, 1fr);
  }
</style>
