<!-- Compares a round's outcome with the student's first prediction, and with the last one if it differs. -->
<script lang="ts">
  import { type Observation, type Round, unbroken } from "./lesson.ts";

  type Props = { round: Round; observed: Observation; first: string; last: string };
  let { round, observed, first, last }: Props = $props();

  const isRight = $derived(first === observed.answer);
  const hasChanged = $derived(last !== first && last !== "");
  const words = (choice: string): string => round.choices[choice] ?? "none";
</script>

<div class="snug" data-testid="lesson-outcome" data-answer={observed.answer} data-right={isRight}>
  <div>
    <p class={{ right: isRight }}>
      <strong>{isRight ? "✓ You were right" : "Answer"}: {words(observed.answer)}</strong>
    </p>
    {#if hasChanged}
      <p class="soft" data-testid="lesson-first">Your first prediction, which counts: {words(first)}</p>
      <p class="soft" data-testid="lesson-last">Your last prediction: {words(last)}</p>
    {:else if !isRight && first !== ""}
      <p class="soft" data-testid="lesson-first">You predicted: {words(first)}</p>
    {/if}
  </div>
  <p>{observed.seen} {unbroken(round.why)}</p>
</div>

<style>
  .right {
    color: var(--act);
  }
</style>
