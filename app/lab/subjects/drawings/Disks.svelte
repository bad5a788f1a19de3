<!-- A row of nodes above their disks. Copies of the key travel between them in arcs. -->
<script lang="ts">
  import type { Flight } from "../../model/worlds/world.ts";
  import type { Point } from "../../../cluster/cluster-layout.ts";
  import type { LabSession } from "../../session.svelte.ts";
  import { type DisksSubject, cargoOf } from "../disks.ts";
  import Board from "../parts/Board.svelte";
  import Chip from "../parts/Chip.svelte";

  let { subject, session }: { subject: DisksSubject; session: LabSession } = $props();

  const NODES_Y = 185;
  const { key, copies, client } = $derived(subject);
  const nodes = $derived(copies.map(({ name }, i) => ({ name, x: (600 * (i + 0.5)) / copies.length, y: NODES_Y })));
  const clientX = $derived(nodes.find(({ name }) => name === client?.name)?.x ?? 300);

  const wordsOf = (flight: Flight): string | undefined => cargoOf(flight, session.scene.world, key);

  /** A longer way takes a higher arc, so that messages that leave together do not cover each other. */
  function curveOf(from: Point, to: Point, { role }: Flight): [Point, Point, Point] {
    const y = NODES_Y - 32;
    const rise = Math.min(170, 10 + 0.5 * Math.abs(to.x - from.x)) * (role === "reply" ? 0.85 : 1);
    return [
      { x: from.x, y },
      { x: (from.x + to.x) / 2, y: y - rise },
      { x: to.x, y },
    ];
  }
</script>

<Board {session} {nodes} {curveOf} {wordsOf}>
  {#snippet lines()}
    {#each nodes as { name, x } (name)}<path class="wire" d="M{x} {NODES_Y}v60" />{/each}
    {#if client}<path class="wire asks" d="M{clientX} 30V{NODES_Y}" />{/if}
  {/snippet}
  {#if client}
    <Chip x={clientX} y={24} tone="ink" staysInside>{client.words}</Chip>
  {:else}
    <Chip x={300} y={24}>Copies of <b>{key}</b></Chip>
  {/if}
  <ol>
    {#each copies as { name, role, value, condition, hint, counted } (name)}
      <li data-copy={name}>
        <div class={["disk", { counted, absent: role === "disk lost" || role === "has left" }]}>
          {#if value !== undefined || condition}
            <p class="value {condition}">{value ?? "▚▞▚"}</p>
            {#if condition}<b class={condition}>{condition}</b>{/if}
          {/if}
          {#if hint}
            <p class="value hint"><b>hint for&nbsp;{hint.target}</b> {hint.value}</p>
          {/if}
        </div>
        <b class={{ fallback: role === "fallback" }}>{role ?? ""}</b>
        <span>{counted ? "✓ replied" : ""}</span>
      </li>
    {/each}
  </ol>
</Board>

<style>
  .wire {
    stroke: var(--soft);
    stroke-width: 2;
  }
  .asks {
    stroke-dasharray: 2 7;
  }
  ol {
    position: absolute;
    inset: 11.5em 0 0;
    display: grid;
    grid-auto-columns: minmax(0, 1fr);
    grid-auto-flow: column;
  }
  li {
    display: grid;
    grid-template: 1fr 1.4em 1.2em / minmax(0, 1fr);
    align-items: end;
    padding-inline: 0.15em;
    text-align: center;
    white-space: nowrap;
  }
  li > span {
    color: var(--act);
  }
  .disk {
    position: relative;
    display: grid;
    gap: 0.2em;
    align-content: center;
    height: 100%;
    padding: 1.3em 0.2em 0.4em;
    border: 0.1em solid var(--soft);
    border-radius: 50% / 0.6em;
    background: var(--card);
  }
  .disk::before {
    content: "";
    position: absolute;
    inset: -0.1em -0.1em auto;
    height: 1.2em;
    border: inherit;
    border-radius: 50%;
    background: var(--line);
  }
  .counted {
    border-color: var(--act);
  }
  .absent {
    border-style: dashed;
    background: var(--paper);
  }
  .absent::before {
    background: var(--paper);
  }
  .value {
    padding: 0.25em 0.1em;
    border: 0.1em solid var(--act);
    border-radius: 0.4em;
    background: var(--act);
    color: var(--on-act);
    white-space: normal;
  }
  .value:is(.stale, .corrupt) {
    border: 0.1em dashed;
    background: var(--fault-paper);
  }
  .stale,
  .corrupt,
  .value:is(.stale, .corrupt) {
    color: var(--fault);
  }
  b.repaired {
    color: var(--act);
  }
  .hint {
    border-color: var(--heed);
    background: var(--heed-paper);
  }
  .hint b {
    display: block;
  }
  .hint,
  .fallback {
    color: var(--heed);
  }
</style>
