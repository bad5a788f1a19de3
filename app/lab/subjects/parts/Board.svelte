<!--
  A board of 600 by 440 for a drawing that chooses where its nodes stand. It draws the nodes as `ClusterFigure` does,
  and the messages between them. `lines` is SVG below the nodes, and the children are HTML, in which 20 is 1em.
-->
<script lang="ts">
  import type { Snippet } from "svelte";
  import type { Flight } from "../../model/worlds/world.ts";
  import type { Point } from "../../../cluster/cluster-layout.ts";
  import type { Tag } from "../../../cluster/cluster-picture.ts";
  import ClusterNode from "../../../cluster/ClusterNode.svelte";
  import { NODE_COLOURS } from "../../../components/node-marks.ts";
  import { FAMILIES, familyOf } from "../../bench/message-families.ts";
  import { nodeLabel } from "../../node-label.ts";
  import type { LabSession } from "../../session.svelte.ts";
  import Chip from "./Chip.svelte";

  interface Props {
    session: LabSession;
    nodes: readonly (Point & { readonly name: string; readonly tags?: readonly Tag[]; readonly isFaint?: boolean })[];
    /** The font size of the nodes, in em. */
    size?: number;
    /** A message is drawn as these words, as its family's shape if they are empty, and not at all if undefined. */
    wordsOf?: (flight: Flight) => string | undefined;
    /** The start, control point and end of a message's curve; by default, the straight line between its nodes. */
    curveOf?: (from: Point, to: Point, flight: Flight) => readonly [Point, Point, Point];
    lines?: Snippet;
    children?: Snippet;
  }
  let { session, nodes, size = 1, wordsOf, curveOf, lines, children }: Props = $props();

  const between = (a: Point, b: Point, share: number): Point => ({
    x: a.x + share * (b.x - a.x),
    y: a.y + share * (b.y - a.y),
  });

  const messages = $derived(
    session.frame.flights.flatMap((flight) => {
      const { id, sentAt, arrivesAt, fate, kind, role } = flight;
      const [from, to] = [flight.from, flight.to].map((end) => nodes.find(({ name }) => name === session.nameOf(end)));
      const words = wordsOf?.(flight);
      if (!from || !to || words === undefined || arrivesAt === undefined || fate !== "under-way") return [];
      const [start, control, end] = curveOf?.(from, to, flight) ?? [from, between(from, to, 0.5), to];
      const isStill = session.playing && session.reducedMotion.matches;
      const share = isStill ? 0.5 : Math.min(1, (session.frame.now - sentAt) / Math.max(1, arrivesAt - sentAt));
      const bend = between(start, control, share);
      const at = between(bend, between(control, end, share), share);
      const trail = `M${start.x} ${start.y}Q${bend.x} ${bend.y} ${at.x} ${at.y}`;
      return [{ id, at, trail, words, family: familyOf(kind, role), isReply: role === "reply" }];
    }),
  );
</script>

<div class="board">
  <svg viewBox="0 0 600 440">
    {@render lines?.()}
    {#each messages as { id, at, trail, words, family, isReply } (id)}
      <g class={["message", { hint: family === "hint", reply: isReply }]} data-family={family}>
        <path class="trail" d={trail} />
        {#if words === ""}<path d={FAMILIES[family].outline} transform="translate({at.x} {at.y}) scale(1.8)" />{/if}
      </g>
    {/each}
  </svg>
  {@render children?.()}
  {#each nodes as { name, x, y, tags, isFaint } (name)}
    {const shown = $derived(session.scene.nodes.find((node) => node.name === name))}
    {const state = $derived(shown?.state)}
    {const isAbsent = $derived(isFaint || state === "gone" || state === "wiped")}
    <div class="place" style:left="{x / 20}em" style:top="{y / 20}em" style:--em="{size}em">
      <ClusterNode
        node={{
          id: name,
          letter: nodeLabel(name),
          colour: NODE_COLOURS[session.markOf(shown?.id ?? "")]!,
          state: isAbsent ? "away" : state === "down" || state === "frozen" ? state : undefined,
          tags,
          attributes: { "data-node": name },
        }}
        at={{ x: 0, y: 0 }}
        labelWidth={6}
        isList={false}
      />
    </div>
  {/each}
  {#each messages.filter(({ words }) => words !== "") as { id, at, words, family, isReply } (id)}
    <Chip {...at} tone={family === "hint" ? "heed" : isReply ? "plain" : "act"} staysInside>{words}</Chip>
  {/each}
</div>

<style>
  .board {
    position: relative;
    width: 30em;
    height: 22em;
    font-variant-numeric: tabular-nums;
  }
  svg {
    position: absolute;
    width: 100%;
    height: 100%;
    overflow: visible;
    fill: var(--ink);
    font-size: 20px;
    stroke-linecap: round;
    stroke-linejoin: round;
  }
  .place {
    position: absolute;
  }
  .message {
    color: var(--act);
    fill: currentColor;
  }
  .hint {
    color: var(--heed);
  }
  .reply {
    fill: var(--card);
    stroke: currentColor;
    stroke-width: 1.6;
  }
  .trail {
    fill: none;
    stroke: currentColor;
    stroke-width: 5;
    opacity: 0.3;
  }
  @media (prefers-reduced-motion: no-preference) {
    .place {
      transition:
        left 0.4s,
        top 0.4s;
    }
  }
</style>
