<!--
  The part of a task that the student works on: a question with its choices, or a goal with its live state. It gives no
  verdict, so that practice and homework can share it. It also hides what the task hides on the ring.
-->
<script lang="ts">
  import { untrack } from "svelte";
  import type { LabSession } from "../session.svelte.ts";
  import type { Posed } from "./assignment.ts";
  import { judgeRun } from "./mark-run.ts";

  interface Props {
    session: LabSession;
    posed: Posed;
    /** The ids of the selected choices, sorted. A hands-on task's answer is `session.link` instead. */
    chosen?: readonly string[];
    /** Whether the ring may show what gives the answer away. */
    revealed?: boolean;
    onStartAgain?: () => void;
  }
  let { session, posed, chosen = $bindable([]), revealed = false, onStartAgain }: Props = $props();

  /** The clock stops this long after an action, so that thinking does not use up the time that a run may take. */
  const IDLE_MS = 15_000;

  const { task } = $derived(posed);
  const link = $derived((void session.scene.number, session.link!));
  const progress = $derived(task.by === "doing" ? judgeRun(posed, link, () => session.scene.world) : undefined);
  const lastAct = $derived(link.run.acts.at(-1));

  $effect(() => {
    session.drawing = revealed ? {} : { without: posed.without, valueWords: posed.valueWords };
  });

  /** The simulated time at which the clock last started or the student last acted. */
  let activeAt = 0;
  let isIdle = false;
  $effect(() => {
    void [lastAct, session.playing];
    activeAt = untrack(() => session.scene.now);
    if (session.playing) isIdle = false;
  });
  $effect(() => {
    void lastAct;
    if (isIdle) untrack(() => session.start());
  });
  $effect(() => {
    if (task.by !== "doing" || !session.playing || session.scene.now < activeAt + IDLE_MS) return;
    untrack(() => session.pause());
    isIdle = true;
  });

  function choose(id: string, several: boolean): void {
    const others = several ? chosen.filter((each) => each !== id) : [];
    chosen = several && chosen.includes(id) ? others : [...others, id].sort();
  }
  function startAgain(): void {
    isIdle = false;
    session.begin(posed.options);
    session.prepare({ ...posed, rounds: [] }, 0);
    onStartAgain?.();
  }
</script>

{#if task.by === "choosing"}
  <fieldset>
    <legend>
      {posed.question}
      {#if task.several}<span class="soft">Choose all that apply.</span>{/if}
    </legend>
    <div class="choices">
      {#each task.choices as { id, words } (id)}
        <label class={["check", { long: words.length > 2 }]}>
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
{:else}
  <p class="goal">{posed.question}</p>
  <div class="state">
    <p class="breaks" role="status" data-testid="assignment-now">{progress?.summary}</p>
    <button type="button" class="plain" data-testid="assignment-again" onclick={startAgain}>Start again</button>
  </div>
{/if}

<style>
  .choices {
    display: grid;
    grid-template-columns: repeat(auto-fill, minmax(4.5em, 1fr));
    gap: var(--gap-s);
  }
  .long {
    grid-column: 1 / -1;
  }
  legend span {
    font-weight: 400;
  }
  .goal {
    font-weight: 600;
  }
  .state {
    display: flex;
    gap: var(--gap-s);
    align-items: center;
    justify-content: space-between;
    padding: 0.25rem 0 0.25rem 0.75rem;
    border-radius: var(--round);
    background: var(--paper);
  }
  .state button {
    flex: none;
  }
  @media (max-width: 40rem) {
    legend,
    p {
      font-size: 0.875rem;
    }
  }
</style>
