<!-- One node of `ClusterFigure`: its letter in its colour, its rank for a key, and its labels. -->
<script lang="ts">
  import type { ClusterLayout, Point } from "./cluster-layout.ts";
  import type { FigureNode } from "./cluster-picture.ts";
  import NodeTag from "./NodeTag.svelte";

  type Props = {
    node: FigureNode;
    at: Point;
    labelWidth: number;
    isList: boolean;
    clearance?: ClusterLayout["clearance"];
  };
  let { node, at, labelWidth, isList, clearance }: Props = $props();

  let labelHeight = $state(0);

  const { letter, name, state: health, rank, tags = [] } = $derived(node);
  // What is visible comes first and in its order, so that people who use voice control can say what they see.
  const description = $derived(
    [
      `${node.shape === "server" ? "Server" : "Node"} ${letter}`,
      rank?.number,
      name,
      ...tags.map(({ words }) => words),
      health === "down" ? "crashed" : health,
      (node.group ?? 0) > 0 && "cut off",
      rank && `${rank.role}, number ${rank.number} of the walk`,
    ]
      .filter(Boolean)
      .join(", "),
  );
</script>

<div
  class={[
    "node",
    node.shape,
    health,
    { isList, isNamed: letter.length > 2, isButton: node.attributes?.role === "button", chosen: node.isChosen },
  ]}
  role="img"
  aria-label={description}
  style:left="{at.x}px"
  style:top="{at.y}px"
  style:--colour={node.colour}
  {...node.attributes}
>
  <span class="body" style:--letters={letter.length}>{letter}</span>
  {#if health === "down"}
    <svg class="cross" viewBox="0 0 10 10"><path d="M1 1L9 9M9 1L1 9" /></svg>
  {/if}
  {#if rank}<span class={["badge", rank.role, { onLeft: node.labelSide === "left" }]}>{rank.number}</span>{/if}
  <span
    class="labels {node.labelSide ?? ''}"
    style:width="{labelWidth}em"
    style:--clearance="{clearance?.(at, labelHeight) ?? 0}px"
    bind:clientHeight={labelHeight}
  >
    {#if name !== undefined}<bdi>{name}</bdi>{/if}
    <span class="tags" data-tags={node.id}>
      {#each tags as tag, i (i)}<NodeTag {...tag} />{/each}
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
  .server,
  .square {
    border-radius: 18%;
  }
  .client {
    width: 1.9em;
    margin-inline: -0.95em;
    border-radius: 0.45em;
  }
  /* A name does not fit across an upright phone, so the phone lies on its side. */
  .client.isNamed {
    width: 2.8em;
    height: 1.9em;
    margin: -0.95em -1.4em;
  }
  .isButton {
    cursor: pointer;
  }
  /* The touch target keeps its size when the drawing is small. */
  .isButton::before {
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
    outline-offset: 0.1em;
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
    font-size: max(0.85em, 11px);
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
  /* Messages arrive from the other side. */
  .onLeft {
    left: -0.5em;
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
  .isList {
    width: 2.1em;
    height: 2.1em;
    margin: -1.05em;
  }
  .isList .body {
    font-size: 1em;
  }
  .isList .labels {
    top: 50%;
    left: calc(100% + 0.3em);
    text-align: left;
    translate: 0 -50%;
  }
  .isList .tags {
    flex-wrap: nowrap;
    justify-content: start;
    font-size: 0.8em;
    white-space: nowrap;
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
  .left,
  .right {
    top: 50%;
    translate: 0 -50%;
  }
  .right {
    left: max(100% + 0.65em, 50% + var(--clearance));
    text-align: left;
  }
  .left {
    right: max(100% + 0.65em, 50% + var(--clearance));
    left: auto;
    text-align: right;
  }
  .right .tags {
    justify-content: start;
  }
  .left .tags {
    justify-content: end;
  }
  @media (prefers-reduced-motion: no-preference) {
    .node {
      transition:
        left 0.4s,
        top 0.4s;
    }
  }
</style>
