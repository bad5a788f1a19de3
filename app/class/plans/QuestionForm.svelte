<!-- Writes or edits one of the teacher's own questions. -->
<script lang="ts">
  import { untrack } from "svelte";
  import * as v from "valibot";
  import {
    CHOICES_MAX,
    CHOICE_LENGTH_MAX,
    type OwnQuestion,
    QUESTION_LENGTH_MAX,
    choiceLetter,
    ownQuestionSchema,
  } from "../own-question.ts";
  import { visibleText } from "../pupil.ts";

  type Props = { known: OwnQuestion | undefined; save: (question: OwnQuestion) => void; cancel: () => void };
  let { known: given, save, cancel }: Props = $props();

  const known = untrack(() => given);
  let text = $state(known?.text ?? "");
  const choices = $state([...(known?.choices ?? ["", ""])]);
  let right = $state(known?.right ?? -1);
  let fault = $state("");

  function onsubmit(event: SubmitEvent): void {
    event.preventDefault();
    // Empty fields are dropped, except that of the right answer, which is then reported.
    const used = [...choices.keys()].filter((i) => i === right || visibleText(choices[i]!) !== "");
    const draft = { text, choices: used.map((i) => choices[i]), ...(right >= 0 && { right: used.indexOf(right) }) };
    const { success, output, issues } = v.safeParse(ownQuestionSchema, draft);
    if (success) save(output);
    else fault = issues[0].message;
  }
</script>

<form class="card snug" aria-label="Your question" data-testid="question-form" {onsubmit}>
  <label>
    Question
    <input
      type="text"
      dir="auto"
      maxlength={QUESTION_LENGTH_MAX}
      bind:value={text}
      {@attach (field: HTMLElement) => field.focus()}
    />
  </label>
  {#each choices.keys() as i (i)}
    <label class="check">
      <span><span class="unseen">Answer</span> {choiceLetter(i)}</span>
      <input type="text" dir="auto" maxlength={CHOICE_LENGTH_MAX} bind:value={choices[i]} />
    </label>
  {/each}
  {#if choices.length < CHOICES_MAX}
    <div><button type="button" class="plain" onclick={() => choices.push("")}>Add an answer</button></div>
  {/if}
  <label>
    The right one
    <select bind:value={right}>
      <option value={-1}>None: this is a poll</option>
      {#each choices.keys() as i (i)}<option value={i}>{choiceLetter(i)}</option>{/each}
    </select>
  </label>
  {#if known !== undefined}
    <p class="small soft">An edited question counts as a new one. Earlier answers stay with the old wording.</p>
  {/if}
  <p class="bad optional" role="alert">{fault}</p>
  <div class="row">
    <button class="primary">Save in the plan</button>
    <button type="button" onclick={cancel}>Cancel</button>
  </div>
</form>

<style>
  .check > span {
    min-width: 1em;
    font-weight: 600;
  }
</style>
