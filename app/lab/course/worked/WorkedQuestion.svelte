<!-- A question of a worked history: first its choices, and after a prediction the reason for each of them. -->
<script lang="ts">
  import Prose from "../../exercises/Prose.svelte";
  import type { Question } from "./worked-history.ts";

  interface Props {
    question: Question;
    /** Undefined until the student has predicted. */
    prediction: string | undefined;
    predict: (choice: string) => unknown;
    next: () => unknown;
    back: (() => unknown) | undefined;
  }
  let { question, prediction, predict, next, back }: Props = $props();

  const { choices, answer } = $derived(question);
  const isRight = $derived(prediction === answer);
  const others = $derived(Object.keys(choices).filter((id) => id !== answer && id !== prediction));
  const plain = (label: string): string => label.replaceAll("`", "");
</script>

{#snippet reason(id: string, lead: string)}
  <div>
    <p class={{ right: isRight && id === answer }}><strong>{lead}{plain(choices[id]![0])}</strong></p>
    <Prose text={choices[id]![1]} />
  </div>
{/snippet}

{#if prediction === undefined}
  <div class="snug" tabindex="-1" data-focus>
    <Prose text={question.scene} />
    <div class="asked" id="worked-question"><Prose text={question.question} /></div>
  </div>
  <div class="choices" role="group" aria-labelledby="worked-question">
    {#each Object.entries(choices) as [id, [label]] (id)}
      <button class="primary" data-choice={id} onclick={() => predict(id)}>{plain(label)}</button>
    {/each}
  </div>
{:else}
  <div class="soft small"><Prose text={question.question} /></div>
  <div class="snug" tabindex="-1" data-focus data-testid="worked-outcome" data-right={isRight}>
    {@render reason(answer, isRight ? "✓ You were right: " : "Answer: ")}
    {#if !isRight && prediction in choices}
      <div class="wrong">{@render reason(prediction, "You predicted: ")}</div>
    {/if}
  </div>
  {#if others.length > 0}
    <details class="small">
      <summary>Why not the other {others.length > 1 ? "answers" : "answer"}?</summary>
      <div class="snug">
        {#each others as id (id)}{@render reason(id, "")}{/each}
      </div>
    </details>
  {/if}
{/if}
<div class="row">
  {#if back !== undefined}<button class="plain" onclick={back}>Back</button>{/if}
  {#if prediction === undefined}
    <button class="plain onward" onclick={() => predict("")}>Just show me</button>
  {:else}
    <button class="primary onward" onclick={next}>Continue</button>
  {/if}
</div>

<style>
  [data-focus] {
    outline: none;
  }
  .asked {
    font-weight: 600;
  }
  .choices {
    display: grid;
    gap: 0.25rem;
  }
  .choices button {
    padding: 0.25rem 0.75rem;
    font-weight: 400;
    text-align: left;
  }
  .right {
    color: var(--act);
  }
  .wrong {
    padding-left: 0.75rem;
    border-left: 3px solid var(--heed);
  }
  .onward {
    margin-left: auto;
  }
</style>
