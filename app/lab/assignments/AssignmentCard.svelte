<!-- An assignment beside the ring: the question, the answer, and whether the simulated cluster agrees. -->
<script lang="ts">
  import { tick, untrack } from "svelte";
  import { DELIVERY_WORDS, desk } from "../../class/desk.svelte.ts";
  import { fragmentOfPlace } from "../place.ts";
  import type { LabSession } from "../session.svelte.ts";
  import { type Assignment, type Posed, answerTo, answerWords, isRight } from "./assignment.ts";

  type Props = { session: LabSession; posed: Posed; assignment: Assignment; seed: number };
  let { session, posed, assignment, seed }: Props = $props();

  const { task } = untrack(() => posed);
  const place = untrack(() => fragmentOfPlace({ page: "assignment", id: assignment.id, seed, answers: false }));
  const delivery = $derived(desk.pupil?.deliveryOf(place));
  /** The answer that the pupil has submitted, including before a reload. */
  const handedIn = $derived(desk.pupil?.answerTo(place)?.answer);

  let chosen = $state.raw<readonly string[]>([]);
  /** The last submitted answer and the correct answer. */
  let given = $state.raw<{ readonly answer: readonly string[]; readonly right: readonly string[] }>();
  let outcome: HTMLElement | undefined = $state();
  let shown = $state(false);

  const isDone = $derived((void session.scene.number, task.by === "doing" && task.isDone(session.scene.world)));
  const verdict = $derived(given === undefined ? undefined : isRight(given.answer, given.right));

  function choose(id: string, several: boolean): void {
    chosen = !several ? [id] : chosen.includes(id) ? chosen.filter((each) => each !== id) : [...chosen, id];
  }
  function check(event: SubmitEvent): void {
    event.preventDefault();
    const answer = task.by === "doing" ? (isDone ? ["done"] : []) : [...chosen].sort();
    desk.handIn(place, answer);
    given = { answer, right: task.by === "doing" ? ["done"] : (given?.right ?? answerTo(posed)) };
    // On a phone, the result would otherwise appear below the fold.
    void tick().then(() => outcome?.scrollIntoView({ block: "nearest" }));
  }
  function see(): void {
    shown = true;
    session.show(task.moves);
  }
</script>

<section
  class="card stack task"
  aria-labelledby="assignment-title"
  data-testid="assignment"
  data-assignment={assignment.id}
  data-seed={seed}
>
  <p class="small soft">
    Assignment, number {seed} · <a href={fragmentOfPlace({ page: "lessons" })}>all assignments</a>
  </p>
  <h2 id="assignment-title">{assignment.title}</h2>
  <form class="stack" onsubmit={check}>
    {#if task.by === "choosing"}
      <fieldset>
        <legend>{posed.question}</legend>
        <div class="choices snug">
          {#each task.choices as { id, words } (id)}
            <label class="check">
              <input
                type={task.several ? "checkbox" : "radio"}
                name="answer"
                value={id}
                checked={chosen.includes(id)}
                data-choice={id}
                onchange={() => choose(id, task.several)}
              />
              <span>{words}</span>
            </label>
          {/each}
        </div>
      </fieldset>
      {#if task.several}<p class="small soft">Choose all that are right, and no others.</p>{/if}
    {:else}
      <p><strong>{posed.question}</strong></p>
      <p class="small soft" data-testid="assignment-now">Now: {task.describeState(session.scene.world)}</p>
    {/if}
    <div class="row next">
      <button class="primary" data-testid="assignment-check" disabled={task.by === "choosing" && chosen.length === 0}>
        {task.by === "choosing" ? "Check my answer" : "Check my work"}
      </button>
    </div>
  </form>
  {#if delivery !== undefined && handedIn !== undefined}
    <p class="card" class:heed={delivery !== "arrived"} data-testid="assignment-kept" data-delivery={delivery}>
      {DELIVERY_WORDS[delivery]}
      {#if task.by === "choosing"}<span class="soft">You answered: {answerWords(posed, handedIn)}.</span>{/if}
    </p>
  {/if}
  {#if given !== undefined}
    <div class="outcome stack" role="status" data-testid="assignment-outcome" data-right={verdict} bind:this={outcome}>
      <p>
        <strong>{verdict === true ? "✓ Right: the simulated cluster agrees." : "✗ Not right."}</strong>
        {verdict === true ? posed.why : "Look at the panels and try again."}
      </p>
    </div>
    {#if verdict === true && task.by === "choosing" && task.moves.length > 0}
      <div class="row">
        {#if !shown}<button data-testid="assignment-see" onclick={see}>See it happen</button>
        {:else if session.performing}<button onclick={() => session.finish()}>Skip to the end</button>
        {:else}<p class="small soft">
            This is what happened: {answerWords(posed, given.right)}. The panels and the time bar show how.
          </p>{/if}
      </div>
    {/if}
  {/if}
  <p class="small">
    <a href={fragmentOfPlace({ page: "assignment", id: assignment.id, seed: seed + 1, answers: false })}>Next number</a>
  </p>
</section>

<style>
  .choices {
    grid-template-columns: repeat(auto-fill, minmax(min(100%, 9rem), 1fr));
  }
</style>
