<!-- Chooses, edits and shares a plan. The first change to a ready-made plan saves a copy of it. -->
<script lang="ts">
  import { replacedAt } from "../../shared/lists.ts";
  import CopyButton from "../../lab/homework/CopyButton.svelte";
  import { downloadText } from "../../shared/download.ts";
  import type { OwnQuestion } from "../own-question.ts";
  import { visibleText } from "../pupil.ts";
  import TaskChooser from "../TaskChooser.svelte";
  import type { Task } from "../tasks.ts";
  import {
    PLAN_NAME_LENGTH_MAX,
    PLAN_TEXT_LENGTH_MAX,
    type Plan,
    READY_PLANS,
    STEPS_MAX,
    type Step,
    planFile,
    planFragment,
    readPlan,
    stepTitle,
    taskOfStep,
  } from "./plan.ts";
  import QuestionForm from "./QuestionForm.svelte";
  import { type SavedPlans, newPlanId } from "./saved-plans.svelte.ts";

  interface Props {
    saved: SavedPlans;
    id: string;
    plan: Plan;
    choose: (id: string) => void;
    /** The places of the current task, and of those that the group has had. */
    place: string | undefined;
    had: readonly string[];
    set: (task: Task | undefined) => Promise<void>;
  }
  let { saved, id, plan, choose, place, had, set }: Props = $props();

  /** The open form, and the question that it edits. */
  let form = $state.raw<{ readonly known?: OwnQuestion }>();
  let told = $state("");
  let link = $state("");
  let list: HTMLElement;

  const isOwn = $derived(!READY_PLANS.has(id));
  const indexOf = (step: Step): number =>
    plan.steps.findIndex((each) => taskOfStep(each)?.place === taskOfStep(step)?.place);

  function change(changes: Partial<Plan>): void {
    const to = isOwn ? id : newPlanId();
    void saved.save(to, { ...plan, ...(!isOwn && { name: `${plan.name}, my version` }), ...changes });
    choose(to);
    told = "";
  }

  /** Appends a step, or replaces the one at an index. False if the plan cannot take it. */
  function put(step: Step, at = plan.steps.length): boolean {
    if (![-1, at].includes(indexOf(step))) told = "The plan has this already, and a group answers a task only once.";
    else if (at >= STEPS_MAX) told = `A plan has at most ${STEPS_MAX} steps.`;
    else change({ steps: replacedAt(plan.steps, at, step) });
    return told === "";
  }

  function saveQuestion(question: OwnQuestion): void {
    const at = form?.known === undefined ? -1 : indexOf(form.known);
    if (put(question, at < 0 ? undefined : at)) form = undefined;
  }

  function move(from: number, by: -1 | 1): void {
    const steps = replacedAt(plan.steps, from);
    steps.splice(from + by, 0, plan.steps[from]!);
    change({ steps });
    // The focus follows the step, so that a second press moves it further.
    list.children[from + by]?.querySelector<HTMLElement>(`[data-by="${by}"]`)?.focus();
  }

  function rename(field: HTMLInputElement): void {
    const name = visibleText(field.value);
    if (name === "") field.value = plan.name;
    else change({ name });
  }

  async function open(text: string): Promise<void> {
    const read = readPlan(text);
    if ("plan" in read) choose(await saved.add(read.plan));
    [link, told] = "plan" in read ? ["", ""] : [link, read.fault];
  }

  async function openFile(field: HTMLInputElement): Promise<void> {
    const file = field.files?.[0]?.slice(0, PLAN_TEXT_LENGTH_MAX);
    if (file !== undefined) await open(await file.text().catch(() => ""));
    field.value = "";
  }

  function download(): void {
    const name = `tabring plan ${plan.name}`.replace(/[^\p{L}\p{M}\p{N}]+/gu, "-");
    downloadText(`${name}.json`, planFile(plan), "application/json");
  }

  function remove(): void {
    if (confirm(`Delete the plan “${plan.name}”? Answers that students have given stay.`)) void saved.delete(id);
  }
</script>

<section class="card stack" aria-labelledby="plan-title" data-testid="teach-plan">
  <h2 id="plan-title">Your plan</h2>
  <div class="tiles" style:--tile="22rem">
    <div class="stack">
      <div class="tiles" style:--tile="12rem">
        <label>
          Plan
          <select value={id} data-testid="plan-which" onchange={({ currentTarget }) => choose(currentTarget.value)}>
            {#each Object.entries({ "Your own": saved.all, "Ready-made": READY_PLANS }) as [label, plans] (label)}
              {#if plans.size > 0}
                <optgroup {label}>
                  {#each plans as [value, { name }] (value)}<option {value}>{name}</option>{/each}
                </optgroup>
              {/if}
            {/each}
          </select>
        </label>
        <label>
          Name
          <input
            type="text"
            maxlength={PLAN_NAME_LENGTH_MAX}
            value={plan.name}
            data-testid="plan-name"
            onchange={({ currentTarget }) => rename(currentTarget)}
          />
        </label>
      </div>
      <ol bind:this={list} data-testid="plan-steps">
        {#each plan.steps as step, i (i)}
          {const [task, title] = $derived([taskOfStep(step), stepTitle(step)] as const)}
          <li aria-current={task !== undefined && task.place === place ? "step" : undefined}>
            <span class="soft numbers">{i + 1}</span>
            <span class="title breaks"><bdi>{title}</bdi>{had.includes(task?.place ?? "") ? " ✓" : ""}</span>
            {#if typeof step !== "string"}
              <button class="plain" aria-label="Edit: {title}" onclick={() => (form = { known: step })}>Edit</button>
            {/if}
            <button class="plain" aria-label="Give: {title}" disabled={!task} onclick={() => set(task)}>Give</button>
            {#each [-1, 1] as const as by (by)}
              <button
                class="plain"
                aria-label="Move {by < 0 ? 'up' : 'down'}: {title}"
                data-by={by}
                disabled={plan.steps[i + by] === undefined}
                onclick={() => move(i, by)}
              >
                {by < 0 ? "↑" : "↓"}
              </button>
            {/each}
            <button
              class="plain"
              aria-label="Remove: {title}"
              onclick={(event) => event.detail < 2 && change({ steps: replacedAt(plan.steps, i) })}
            >
              ✕
            </button>
          </li>
        {/each}
      </ol>
      <div class="row">
        <CopyButton words="Copy its link" text={() => location.href.split("#")[0] + planFragment(plan)} />
        <button onclick={download}>Save as a file</button>
        {#if isOwn}<button class="danger" onclick={remove}>Delete</button>{/if}
      </div>
      {#if saved.isUnsaved}
        <p class="bad" role="alert">This browser has not stored the plan. Save it as a file before you leave.</p>
      {/if}
    </div>
    <div class="stack">
      <TaskChooser {set} add={(task: Task) => put(task.place)} />
      {#if form === undefined}
        <div><button onclick={() => (form = {})}>Write a question</button></div>
      {:else}
        {#key form}<QuestionForm known={form.known} save={saveQuestion} cancel={() => (form = undefined)} />{/key}
      {/if}
      <details>
        <summary>Open a colleague’s plan</summary>
        <form class="snug" onsubmit={(event) => (event.preventDefault(), void open(link))}>
          <label>Its file <input type="file" onchange={({ currentTarget }) => openFile(currentTarget)} /></label>
          <label>Or its link <input type="text" required bind:value={link} /></label>
          <div><button>Open the link</button></div>
        </form>
      </details>
      <p class="bad optional breaks" role="alert">{told}</p>
    </div>
  </div>
</section>

<style>
  .tiles {
    column-gap: var(--gap-l);
  }
  .stack {
    grid-template-columns: minmax(0, 1fr);
  }
  li {
    display: flex;
    align-items: center;
    border-bottom: 1px solid var(--line);
  }
  .title {
    flex: 1;
    padding-inline: var(--gap-s);
    line-height: 1.25;
  }
  li button {
    min-width: 2rem;
  }
  [aria-current] {
    font-weight: 600;
  }
  [type="file"] {
    display: block;
    width: 100%;
  }
</style>
