<!-- The shared ring on the projector: the students' nodes by name, what each one stores, and writes as they travel. -->
<script lang="ts">
  import { CART_HEIGHT, ringLayout } from "./ring-layout.ts";
  import type { Board } from "./shared-ring.ts";

  let { board, present }: { board: Board; present: ReadonlySet<string> } = $props();

  let width = $state(0);
  let height = $state(0);

  const isCut = $derived(board.phase === "cut");
  const sides = $derived(board.nodes.map(({ side }) => side));
  const { centre, radius, gap, fontSize, lines, spots } = $derived(
    ringLayout(sides, isCut, width, Math.max(height, 100)),
  );
  const isStacked = $derived(lines >= 2);
  const isRoomy = $derived(lines >= 4);
  const crack = $derived(
    Array.from({ length: 15 }, (_, i) => `${centre.x + (gap / 3) * (-1) ** i},${centre.y + radius.y * (i / 7 - 1)}`),
  );

  const spotOf = (node: string) => spots[board.nodes.findIndex((each) => each.node === node)]!;

  function half(direction: -1 | 1): string {
    const [x, sweep] = [centre.x + direction * gap, direction === 1 ? 1 : 0];
    return `M${x} ${centre.y - radius.y}A${radius.x} ${radius.y} 0 0 ${sweep} ${x} ${centre.y + radius.y}`;
  }
</script>

<div
  class="ring"
  class:isStacked
  class:isRoomy
  bind:clientWidth={width}
  bind:clientHeight={height}
  style:font-size="{fontSize}px"
>
  <svg aria-hidden="true">
    <path class="half" data-side={isCut ? "left" : undefined} d={half(-1)} />
    <path class="half" data-side={isCut ? "right" : undefined} d={half(1)} />
    {#if isCut}<polyline class="crack" points={crack.join(" ")} />{/if}
    {#each board.hops as { id, from, to, leg, isBlocked } (id)}
      {@const [start, end] = [spotOf(from), spotOf(to)]}
      <!-- A blocked message gets as far as the cut. -->
      {@const share = isBlocked && isCut ? (centre.x - start.x) / (end.x - start.x) : 1}
      {@const [x, y] = [start.x + share * (end.x - start.x), start.y + share * (end.y - start.y)]}
      <g class="hop {leg}" class:isBlocked data-testid="room-hop">
        <path d="M{start.x} {start.y}L{x} {y}" pathLength="1" />
        <circle r={fontSize / 3} style:--from="{start.x}px {start.y}px" style:translate="{x}px {y}px" />
      </g>
    {/each}
  </svg>
  <p class="cart" style:top="{centre.y - radius.y - CART_HEIGHT}px" style:height="{CART_HEIGHT}px">
    <strong>{isCut ? "The cart, on both sides" : "The cart"}</strong>
  </p>
  <ol aria-label="The nodes, clockwise from the cart">
    {#each board.nodes as { node, student, name, side, isOwner, versions, hintsFor }, i (node)}
      {@const { x, y, column } = spots[i]!}
      <li
        class={column}
        class:isOwner
        class:isAway={!present.has(student)}
        data-side={side}
        data-testid="room-node"
        style:top="{y}px"
        style:left="{column === 'left' ? 0 : x}px"
        style:width="{column === 'left' ? x : width - x}px"
      >
        <span class="dot"></span>
        <span class="label">
          <bdi class="name">{name}</bdi>
          <span class="unseen">, {side} side{present.has(student) ? "" : ", away"}</span>
          <span class="tags">
            {#if isOwner}<span class="tag owner">owner</span>{/if}
            {#each versions.slice(-2) as version (version.number)}
              <span class="tag version" data-side={version.side ?? "none"}>V{version.number}</span>
            {/each}
            {#if versions.length > 2}<span class="tag">+{versions.length - 2}</span>{/if}
            {#if hintsFor.length > 0}
              <span class="tag hint">
                hint{#if isRoomy}&nbsp;for <bdi>{hintsFor.join(", ")}</bdi>{/if}
              </span>
            {/if}
          </span>
        </span>
      </li>
    {/each}
  </ol>
</div>

<style>
  .ring {
    position: relative;
    height: 100%;
    overflow: hidden;
    line-height: 1.15;
  }
  svg {
    position: absolute;
    width: 100%;
    height: 100%;
    fill: none;
    stroke-linecap: round;
    stroke-linejoin: round;
  }
  .half {
    stroke: var(--side, var(--soft));
    stroke-width: 5;
    stroke-linecap: butt;
    opacity: 0.45;
  }
  .crack {
    stroke: var(--fault);
    stroke-width: 6;
  }
  .cart {
    position: absolute;
    width: 100%;
    display: grid;
    justify-items: center;
    grid-template-rows: auto 1fr;
    font-size: clamp(1rem, 1em, 1.6rem);
  }
  .cart strong {
    padding: 0.1em 0.6em;
    border-radius: var(--round);
    background: var(--ink);
    color: var(--paper);
  }
  .cart::after {
    content: "";
    border-left: 4px solid var(--ink);
  }
  li {
    position: absolute;
    display: flex;
    align-items: center;
    height: 0;
  }
  li.left,
  .left .label,
  .left .tags {
    flex-direction: row-reverse;
  }
  .dot {
    flex: none;
    width: 0.76em;
    height: 0.76em;
    margin: 0 -0.38em;
    border: 0.14em solid var(--side);
    border-radius: 50%;
    background: var(--side);
  }
  li[data-side="right"] .dot {
    border-radius: 10%;
  }
  .isOwner .dot {
    box-shadow:
      0 0 0 0.08em var(--paper),
      0 0 0 0.2em var(--ink);
  }
  .isAway .dot {
    background: var(--paper);
  }
  .label {
    display: flex;
    gap: 0.25em;
    align-items: center;
    min-width: 0;
    margin-inline: 0.8em 0;
  }
  .left .label {
    margin-inline: 0 0.8em;
  }
  .name {
    min-width: 2em;
    max-width: 100%;
    overflow: clip visible;
    color: var(--side);
    font-weight: 600;
    text-align: left;
    text-overflow: ellipsis;
    white-space: nowrap;
  }
  .left .name {
    text-align: right;
  }
  .isAway .name {
    color: var(--soft);
    font-weight: 400;
  }
  .tags {
    display: flex;
    gap: 0.2em;
    font-size: 0.8em;
  }
  .tag {
    max-width: 100%;
    padding: 0 0.3em;
    overflow: hidden;
    border: 2px solid var(--ink);
    border-radius: 0.35em;
    background: var(--paper);
    font-weight: 600;
    text-overflow: ellipsis;
    white-space: nowrap;
  }
  .version {
    border-color: var(--side);
    background: var(--side);
    color: var(--paper);
  }
  .version[data-side="none"] {
    --side: var(--ink);
  }
  .hint {
    border-style: dashed;
  }
  .isStacked li .label {
    flex-direction: column;
    align-items: start;
    gap: 0;
  }
  .isStacked .left .label {
    align-items: end;
  }
  .isStacked .tags {
    max-width: 100%;
    font-size: max(0.65em, 10px);
  }
  .isRoomy .tags {
    flex-wrap: wrap;
  }
  .isRoomy .name {
    max-height: 2.3em;
    overflow: clip;
    overflow-wrap: anywhere;
    white-space: normal;
  }
  /* On a phone, the circle around the dot has to be enough to mark an owner. */
  @media (max-width: 30rem) {
    .ring:not(.isRoomy) .owner {
      position: absolute;
      clip-path: inset(50%);
    }
  }
  .hop {
    --delay: 0s;
    color: var(--act);
  }
  .hop.copy {
    --delay: 0.7s;
  }
  .hop.isBlocked {
    color: var(--fault);
  }
  .hop path {
    stroke: currentColor;
    stroke-width: 3;
  }
  .hop circle {
    fill: currentColor;
  }
  @media (prefers-reduced-motion: no-preference) {
    li {
      transition:
        top 0.8s,
        left 0.8s,
        width 0.8s;
    }
    /* The simulated network is too fast to watch, so each message is shown again in slow motion. */
    .hop path {
      stroke-dasharray: 1 2;
      animation: draw 0.7s linear var(--delay) backwards;
    }
    .hop circle {
      animation: travel 0.7s linear var(--delay) backwards;
    }
  }
  @keyframes draw {
    from {
      stroke-dashoffset: 1;
    }
  }
  @keyframes travel {
    from {
      translate: var(--from);
    }
  }
</style>
