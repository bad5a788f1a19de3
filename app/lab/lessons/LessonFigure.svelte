<!-- Draws a figure in a lesson's card: carts, versions, logs, moved partitions, rings, heat, or waiting times. -->
<script lang="ts">
  import type { Figure } from "./figure.ts";
  import HeatFigure from "./HeatFigure.svelte";

  let { figure }: { figure: Figure } = $props();
</script>

<figure class="tight small" data-testid="lesson-figure" data-of={figure.of}>
  {#if figure.of === "logs"}
    <table class="logs" aria-label="The replicas of the table">
      <thead>
        <tr><th scope="col">Node</th><th scope="col">Term</th><th scope="col">Log, by term</th></tr>
      </thead>
      <tbody>
        {#each figure.rows as { label, role, term, terms } (label)}
          <tr>
            <th scope="row">{label} <span class="role numbers">{role}</span></th>
            <td>{term}</td>
            <td>
              {#each terms as each, i (i)}<span class="entry" class:even={each % 2 === 0}>{each}</span>{/each}
            </td>
          </tr>
        {/each}
      </tbody>
    </table>
  {:else if figure.of === "heat"}
    <HeatFigure {figure} />
  {:else}
    {@const longest = Math.max(1_000, ...figure.ms)}
    <svg class="waits" viewBox="0 0 400 100" preserveAspectRatio="none" aria-hidden="true">
      {#each figure.ms as ms, i (i)}<path d="M{10 * i + 5} 100v{(-100 * ms) / longest}" />{/each}
    </svg>
    <figcaption class="soft">Each bar is one write. The full height is {Math.round(longest)} ms.</figcaption>
  {/if}
</figure>

<style>
  figure {
    flex: none;
    padding: 0.375rem var(--gap-s);
    border-radius: var(--round);
    background: var(--paper);
  }
  th,
  td {
    padding: 0.125rem 0.25rem;
    border: 0;
    font-size: inherit;
    white-space: nowrap;
  }
  thead th {
    border-bottom: 1px solid var(--line);
  }
  .logs :is(th, td) {
    padding-block: 1px;
  }
  .logs tbody th {
    white-space: normal;
  }
  .role {
    font-weight: 400;
  }
  .entry {
    display: inline-block;
    width: 1em;
    margin-right: 1px;
    border: 1px solid var(--soft);
    border-radius: 0.2em;
    line-height: 1.15;
    text-align: center;
  }
  .even {
    border-color: var(--act);
    background: var(--act);
    color: var(--on-act);
  }
  .waits {
    width: 100%;
    max-height: 20vh;
  }
  @media (max-height: 30rem), (max-width: 22.5rem) {
    figure {
      padding-inline: 0.25rem;
      font-size: 0.75rem;
    }
  }
  .waits path {
    stroke: var(--soft);
    stroke-width: 7;
  }
</style>
