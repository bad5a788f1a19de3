<!--
  The versions of the chosen key: what each replaced, its dots and its clock, and which ones exist side by
  side now (figure 3 of the paper).
-->
<script lang="ts">
  import type { Actor, Key } from "../../../src/core/dynamo/protocol/identifiers.ts";
  import { type Version, versionsIn } from "../model/views/version-graph.ts";
  import { count } from "../../shared/words.ts";
  import { nodeLabel } from "../node-label.ts";
  import type { LabSession } from "../session.svelte.ts";
  import { type PlacedVersion, actorNames, layOut } from "./version-layout.ts";
  import Scroll from "../../components/Scroll.svelte";

  let { session }: { session: LabSession } = $props();

  const WIDTH = 190;
  const HEIGHT = 92;

  const scene = $derived(session.scene);
  const graph = $derived(versionsIn(scene.world, session.key as Key));
  const places = $derived(new Map(layOut(graph).map((place) => [place.operation, place])));
  const rows = $derived(Math.max(0, ...[...places.values()].map(({ row }) => row)) + 1);
  const columns = $derived(Math.max(0, ...[...places.values()].map(({ column }) => column)) + 1);
  const siblings = $derived(graph.versions.filter(({ isSibling }) => isSibling).length);

  const actors = $derived(
    actorNames(
      graph.versions.flatMap(({ dots, clock }) => [...dots, ...(clock ?? [])].map(({ actor }) => actor)),
      (actor) => nodeLabel(scene.nodes.find(({ id }) => actor.startsWith(id))?.name ?? actor.slice(0, 4)),
    ),
  );

  function edgePath(from: PlacedVersion, to: PlacedVersion): string {
    const [x1, y1] = [from.column * WIDTH + WIDTH / 2, from.row * HEIGHT + HEIGHT - 14];
    const [x2, y2] = [to.column * WIDTH + WIDTH / 2, to.row * HEIGHT + 10];
    const half = (y1 + y2) / 2;
    return `M${x1} ${y1}C${x1} ${half} ${x2} ${half} ${x2} ${y2}`;
  }
  function clockWords(clock: readonly { actor: Actor; counter: number }[]): string {
    return clock.map(({ actor, counter }) => `${actors.get(actor) ?? "?"}:${counter}`).join(", ");
  }
  const valueOf = ({ value }: Version): string =>
    value === undefined ? "deleted" : (session.drawing.valueWords?.(value) ?? value);
  const clockOf = ({ clock }: Version): string => clockWords(clock ?? []);
  /** Splits a string into words and the separators between them. */
  const partsOf = (text: string): string[] => text.split(/(,? )/);
</script>

{#snippet marked(version: Version, textOf: (version: Version) => string, lengthMax: number)}
  {const whole = $derived(partsOf(textOf(version)))}
  {const others = $derived(
    graph.versions
      .filter(({ isSibling }) => isSibling && version.isSibling)
      .map(textOf)
      .map(partsOf),
  )}
  {#each partsOf(textOf(version).slice(0, lengthMax)) as part, i (i)}
    <tspan class={{ differs: i % 2 === 0 && others.some((other) => !other.includes(whole[i]!)) }}>{part}</tspan>
  {/each}
{/snippet}

{#if graph.versions.length === 0}
  <p class="soft">Nobody has written <code>{session.key}</code> yet.</p>
{:else}
  <p data-testid="lab-siblings" data-count={siblings}>
    <code>{session.key}</code> has {count(siblings, "version")} now{siblings > 1
      ? ", side by side: none of their writers knew of the others."
      : "."}
  </p>
  <p class="small soft">
    Below each value is its dot, the node and the number of the write. In brackets is its clock: the writes that its
    writer had seen. {#if siblings > 1}What differs between the versions side by side is underlined.{/if}
  </p>
  <Scroll label="The graph of versions">
    <svg
      viewBox="0 0 {columns * WIDTH} {rows * HEIGHT}"
      style:width="{columns * WIDTH}px"
      role="img"
      aria-label="Graph of {count(graph.versions.length, 'version')}; the list below says the same"
      data-testid="lab-versions"
    >
      {#each graph.edges as edge (`${edge.from} ${edge.to}`)}
        <path d={edgePath(places.get(edge.from)!, places.get(edge.to)!)} class="edge" />
      {/each}
      {#each graph.versions as version (version.operation)}
        {const place = $derived(places.get(version.operation)!)}
        <g
          transform="translate({place.column * WIDTH + 8} {place.row * HEIGHT + 10})"
          class={{ sibling: version.isSibling }}
          data-version={version.value ?? "deleted"}
          data-sibling={version.isSibling}
        >
          <rect width={WIDTH - 16} height={HEIGHT - 24} rx="8" class="box" />
          <text x="12" y="24" class="value">{@render marked(version, valueOf, 18)}</text>
          <text x="12" y="44">{clockWords(version.dots)}</text>
          {#if version.clock !== undefined}
            <text x="12" y="59" class="clock">[{@render marked(version, clockOf, 26)}]</text>
          {/if}
        </g>
      {/each}
    </svg>
  </Scroll>
  <details>
    <summary>As a list</summary>
    <ol class="tight small">
      {#each graph.versions as version (version.operation)}
        <li>
          <strong>{version.value ?? "deleted"}</strong>, dot {clockWords(version.dots)}{version.clock === undefined
            ? ""
            : `, clock [${clockWords(version.clock)}]`}{version.isSibling ? "; there now" : "; replaced"}{version.isJoin
            ? "; merges versions that were side by side"
            : ""}
        </li>
      {/each}
    </ol>
  </details>
{/if}

<style>
  svg {
    max-width: none;
    height: auto;
  }
  .edge {
    fill: none;
    stroke: var(--soft);
    stroke-width: 1.5;
  }
  .box {
    fill: var(--paper);
    stroke: var(--line);
    stroke-width: 1.5;
  }
  .sibling .box {
    fill: var(--card);
    stroke: var(--act);
    stroke-width: 2.5;
  }
  text {
    fill: var(--ink);
    font-size: 13px;
  }
  .differs {
    fill: var(--heed);
    font-weight: 700;
    text-decoration: underline;
  }
  .value {
    font-weight: 700;
  }
  .clock {
    fill: var(--soft);
    font-size: 12px;
  }
</style>
