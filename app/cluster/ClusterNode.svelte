<!-- One node of `ClusterFigure`: its letter in its colour, its rank for a key, and its labels below. -->
<script lang="ts">
  import type { Point } from "./cluster-layout.ts";
  import type { FigureNode } from "./cluster-picture.ts";

  type Props = { node: FigureNode; at: Point; cellWidth: number; isApart: boolean };
  let { node, at, cellWidth, isApart }: Props = $props();

  const { letter, name, state, rank, tags = [] } = $derived(node);
  const description = $derived(
    [`Node ${letter}`, name, state === "down" ? "crashed" : state, isApart && "cut off", rank?.role]
      .concat(tags.map(({ words }) => words))
      .filter(Boolean)
      .join(", "),
  );
</script>

<div
  class="node {node.shape} {state}"
  class:chosen={node.isChosen}
  role="img"
  aria-label={description}
  style:left="{at.x}px"
  style:top="{at.y}px"
  style:--colour={node.colour}
  {...node.attributes}
>
  <span class="body" style:--letters={letter.length}>{letter}</span>
  {#if state === "down"}<svg class="cross" viewBox="0 0 10 10"><path d="M1 1L9 9M9 1L1 9" /></svg>{/if}
  {#if rank}<span class="badge {rank.role}">{rank.number}</span>{/if}
  <span class="labels" style:width="{cellWidth}em">
    {#if name !== undefined}<bdi>{name}</bdi>{/if}
    <span class="tags" data-tags={node.id}>
      {#each tags as { kind, words, colour }, i (i)}<span data-tag={kind} style:color={colour}>{words}</span>{/each}
    </span>
  </span>
</div>

<style>
  .node {
    position: absolute;
    width: 2.8em;
    height: 2.8em;
    margin: -1.4em;
    border-radius: 50%;
    color: var(--ink);
    font: 700 var(--em) / 1.2 var(--sans);
    text-align: center;
  }
  .server {
    border-radius: 18%;
  }
  .client {
    width: 1.9em;
    margin-inline: -0.95em;
    border-radius: 0.45em;
  }
  .node[role="button"] {
    cursor: pointer;
  }
  /* The touch target keeps its size when the drawing is small. */
  .node[role="button"]::before {
    content: "";
    position: absolute;
    inset: min(0px, 50% - var(--touch) / 2);
  }
  .chosen {
    box-shadow:
      0 0 0 0.14em var(--card),
      0 0 0 0.28em var(--act);
  }
  .node:focus-visible {
    outline-offset: 0.3em;
  }
  .body {
    display: grid;
    place-content: center;
    height: 100%;
    border: calc(var(--em) / 4) solid var(--colour);
    border-radius: inherit;
    background: color-mix(in srgb, var(--colour) 22%, var(--card));
    font-size: min(1.35em, 2.7em / var(--letters));
  }
  :is(.down, .away, .frozen) .body {
    border-color: color-mix(in srgb, var(--colour) 35%, var(--card));
    background: var(--card);
    color: var(--soft);
  }
  :is(.away, .frozen) .body {
    border-style: dashed;
    border-color: var(--colour);
  }
  .cross,
  .badge {
    position: absolute;
    top: -0.35em;
    width: 1.5em;
    height: 1.5em;
    border-radius: 50%;
    font-size: 0.85em;
  }
  .cross {
    left: -0.5em;
    padding: 0.33em;
    background: var(--fault);
    stroke: var(--card);
    stroke-width: 2.2;
    stroke-linecap: round;
  }
  .badge {
    right: -0.5em;
    background: var(--ink);
    color: var(--card);
    line-height: 1.5;
  }
  .fallback {
    background: var(--card);
    box-shadow: inset 0 0 0 1px var(--soft);
    color: var(--soft);
  }
  .labels {
    position: absolute;
    top: calc(100% + 0.35em);
    left: 50%;
    translate: -50%;
    font-weight: 600;
    pointer-events: none;
  }
  bdi {
    display: block;
    overflow: clip visible;
    text-overflow: ellipsis;
    white-space: nowrap;
  }
  .tags {
    display: flex;
    flex-wrap: wrap;
    gap: 0.12em;
    justify-content: center;
  }
  [data-tag] {
    padding: 0 0.35em;
    border: 0.1em solid;
    border-radius: 0.35em;
    background: var(--card);
    font-size: 0.92em;
    overflow-wrap: anywhere;
  }
  [data-tag="sibling"] {
    border-style: dashed;
  }
  [data-tag="hint"] {
    background: var(--heed-paper);
    color: var(--heed);
  }
  [data-tag="seat"] {
    border-radius: 0.8em;
    color: var(--act);
  }
  [data-tag="fault"] {
    background: var(--fault-paper);
    color: var(--fault);
  }
  [data-tag="note"] {
    border-color: var(--ink);
    border-radius: 0.8em;
    background: var(--ink);
    color: var(--card);
  }
  @media (prefers-reduced-motion: no-preference) {
    .node {
      transition:
        left 0.4s,
        top 0.4s;
    }
  }
</style>
