<!-- A teacher's own question on a student's device. Votes can be changed until the teacher reveals the answer. -->
<script lang="ts">
  import { desk } from "./desk.svelte.ts";
  import { choiceLetter } from "./own-question.ts";
  import { firstVotes } from "./pupil.ts";
  import { isRevealed } from "./rounds.ts";

  let { place }: { place: string } = $props();

  const hold = $derived(desk.holdAt(place));
  const isOver = $derived(hold !== undefined && isRevealed(hold, 0));
  const given = $derived(desk.pupil?.answerTo(place));
  const last = $derived(given && Number(given.answer[0]));
  const first = $derived(given && Number(firstVotes(given)[0]?.answer?.[0] ?? last));
</script>

<svelte:head>
  <title>Your teacher’s question · Tabring</title>
</svelte:head>

<main class="stack" data-testid="own-question">
  {#if hold?.question === undefined}
    <h1>Your teacher’s question</h1>
    <p role="status">It is not open now. It appears here while your teacher asks it in your class.</p>
  {:else}
    {const { text, choices, right } = $derived(hold.question)}
    <h1 class="breaks" dir="auto">{text}</h1>
    <div class="snug">
      {#each choices as words, i (i)}
        <button
          class={{ primary: i === (right ?? last), fault: i === last && right !== undefined && i !== right }}
          aria-pressed={i === last}
          aria-disabled={isOver}
          data-choice={i}
          onclick={() => isOver || desk.handIn(place, [`${i}`])}
        >
          <b>{choiceLetter(i)}</b><bdi class="breaks">{words}</bdi>
          {#if i === right}<span role="img" aria-label="the right answer">✓</span>{/if}
        </button>
      {/each}
    </div>
    <p role="status">
      {#if !isOver}
        {last === undefined
          ? "Vote now."
          : `${desk.voteWords(place)} You can change it until your teacher ends the vote.`}
      {:else if right === undefined}
        The vote has ended.
      {:else}
        {#if last !== undefined}<strong>{last === right ? "✓ Right." : "✗ Not right."}</strong>{/if}
        The answer is {choiceLetter(right)}.
        {#if first !== undefined && first !== last}Your first vote was {choiceLetter(first)}.{/if}
      {/if}
    </p>
  {/if}
</main>

<style>
  main {
    max-width: 40rem;
    margin: 0 auto;
    padding: var(--gap-l) var(--gap);
  }
  h1 {
    font-size: var(--title);
  }
  button {
    display: flex;
    gap: var(--gap);
    align-items: center;
    padding-block: 0.75rem;
    font-size: var(--lead);
    font-weight: 400;
    line-height: 1.25;
    text-align: start;
  }
  bdi {
    flex: 1;
  }
  [aria-disabled="true"] {
    cursor: default;
  }
</style>
