<!-- The first and the last vote of one round side by side, without names. The right answer is marked once revealed. -->
<script lang="ts">
  import type { Ballot } from "./ballots.ts";
  import { type Question, tally } from "./marking.ts";

  let { question, ballots, isRevealed }: { question: Question; ballots: readonly Ballot[]; isRevealed: boolean } =
    $props();

  const right = $derived(isRevealed && question.solution ? question.said(question.solution().answer) : undefined);
  const rows = $derived.by(() => {
    const all = tally(question, ballots);
    const isListed = right === undefined || all.some(({ said }) => said === right);
    return isListed ? all : [...all, { said: right, first: 0, last: 0 }];
  });
  const noun = $derived(question.isSelfReported ? "Tries" : "Votes");
</script>

<table class="numbers" data-testid="teach-tally">
  <thead>
    <tr>
      <th scope="col">{noun}</th>
      <th scope="col">First</th>
      <th scope="col">Last</th>
    </tr>
  </thead>
  <tbody>
    {#each rows as { said, first, last } (said)}
      <tr class={{ right: said === right }} data-right={said === right || undefined}>
        <th scope="row">
          {#if said === right}<span role="img" aria-label="Right:">✓</span>{/if}
          {said}
        </th>
        {#each [first, last] as times, i (i)}
          <td>
            <div><b>{times}</b><span style:--share="{(100 * times) / (ballots.length || 1)}%"></span></div>
          </td>
        {/each}
      </tr>
    {/each}
  </tbody>
</table>

<style>
  thead th {
    color: var(--soft);
    font-weight: 400;
  }
  /* This also overrides the small type of tables on narrow screens. */
  th,
  td {
    padding: 0.15em 0.3em;
    font-size: inherit;
    line-height: 1.25;
  }
  tbody th {
    font-weight: 400;
  }
  td {
    width: 21%;
  }
  div {
    display: flex;
    gap: 0.4em;
    align-items: center;
  }
  b {
    min-width: 2ch;
  }
  div span {
    flex: 1;
    height: 0.8em;
    background: linear-gradient(var(--bar, var(--soft)) 0 0) 0 0 / var(--share) 100% no-repeat;
  }
  .right,
  .right th {
    --bar: var(--act);
    color: var(--act);
    font-weight: 700;
  }
</style>
