<!-- Draws a figure in a lesson's card: carts, versions, logs, moved partitions, rings, heat, or waiting times. -->
<script lang="ts">
  import NodeMark from "../../components/NodeMark.svelte";
  import { SIZE, arcsOf, sector } from "../bench/ring-geometry.ts";
  import type { Figure } from "./figure.ts";
  import HeatFigure from "./HeatFigure.svelte";

  let { figure }: { figure: Figure } = $props();
</script>

<figure class="tight small" data-testid="lesson-figure" data-of={figure.of}>
  {#if figure.of === "carts"}
    <table aria-label="The books in each cart">
      <thead>
        <tr>
          <th scope="col">Cart</th>
          {#each figure.books as book (book)}<th scope="col">{book}</th>{/each}
        </tr>
      </thead>
      <tbody>
        {#each figure.rows as { label, states } (label)}
          <tr>
            <th scope="row">{label}</th>
            {#each states as state, i (i)}<td><span class="book" data-book={state}>{state}</span></td>{/each}
          </tr>
        {/each}
      </tbody>
    </table>
  {:else if figure.of === "versions"}
    <ol class="history" aria-label="The versions of the key, oldest first">
      {#each figure.generations as versions, i (i)}
        <li>
          {#if i > 0}<span aria-hidden="true">→</span>{/if}
          <div class="tight">
            {#each versions as { value, clock, isCurrent } (value)}
              <p class="version" class:current={isCurrent}>
                <strong>{value}</strong>
                <span>{clock}</span>
                {#if !isCurrent}<span class="unseen">replaced</span>{/if}
              </p>
            {/each}
          </div>
        </li>
      {/each}
    </ol>
  {:else if figure.of === "logs"}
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
  {:else if figure.of === "moves"}
    {#each figure.rows as { label, moved } (label)}
      <p class="spread"><span>{label}</span> <b>{moved.filter(Boolean).length} of {moved.length} move</b></p>
      <div class="strip">
        {#each moved as hasMoved, i (i)}<span class:moved={hasMoved}></span>{/each}
      </div>
    {/each}
  {:else if figure.of === "rings"}
    <div class="rings">
      {#each figure.rings as { label, marks, busiest }, i (i)}
        <div>
          <svg viewBox="0 0 {SIZE} {SIZE}" aria-hidden="true">
            <NodeMark prefix="figure-{i}" />
            {#each arcsOf(marks) as { owner, from, to } (from)}
              <path
                d={sector(from / marks.length, to / marks.length, owner === busiest ? 90 : 230, 300)}
                fill="url(#figure-{i}-{owner})"
              />
            {/each}
          </svg>
          <p>{label}</p>
        </div>
      {/each}
    </div>
    <figcaption class="soft">The long wedges belong to the busiest node. A fair share is 100%.</figcaption>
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
  .book {
    display: inline-block;
    padding: 0 0.3em;
    border: 1px solid transparent;
    border-radius: 0.3em;
  }
  [data-book="added"] {
    color: var(--act);
    font-weight: 600;
  }
  [data-book="removed"] {
    color: var(--fault);
    text-decoration: line-through;
  }
  [data-book="never seen"] {
    border: 1px dashed var(--soft);
    color: var(--soft);
  }
  [data-book="lost"],
  [data-book="came back"] {
    border-color: var(--heed);
    background: var(--heed-paper);
    color: var(--heed);
    font-weight: 600;
  }
  .history,
  .history li {
    display: flex;
    gap: 0.2em;
    align-items: center;
    justify-content: center;
  }
  .version {
    position: relative;
    display: grid;
    padding: 0.1em 0.35em;
    border: 1px dashed var(--soft);
    border-radius: 0.4em;
    color: var(--soft);
    line-height: 1.25;
    text-align: center;
  }
  .current {
    border: 2px solid var(--act);
    background: var(--card);
    color: var(--ink);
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
  .strip {
    display: flex;
    gap: 1px;
    height: 0.9em;
  }
  .strip span {
    flex: 1;
    background: var(--line);
  }
  .strip .moved {
    background: var(--heed);
  }
  .rings {
    display: grid;
    grid-template-columns: repeat(3, 1fr);
    gap: var(--gap-s);
    text-align: center;
  }
  .rings svg,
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
