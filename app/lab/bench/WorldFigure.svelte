<!-- Draws the world of a lab session with `ClusterFigure`. It has no controls. -->
<script lang="ts">
  import type { Snippet } from "svelte";
  import { firstOwners } from "../model/views/first-owners.ts";
  import type { Flight, LabNode } from "../model/worlds/world.ts";
  import type { FigureMessage, FigureNode } from "../../cluster/cluster-picture.ts";
  import ClusterFigure from "../../cluster/ClusterFigure.svelte";
  import { NODE_COLOURS } from "../../components/node-marks.ts";
  import { tokenOf } from "../../state/hash.ts";
  import { nodeLabel } from "../node-label.ts";
  import type { LabSession } from "../session.svelte.ts";
  import { FAMILIES, familyOf } from "./message-families.ts";
  import { groupsOf } from "./node-groups.ts";
  import { tagsOf } from "./node-tags.ts";
  import { pairsOf, walkOf } from "./ring-geometry.ts";

  interface Props {
    session: LabSession;
    /** Which nodes carry their number in the key's preference list. */
    ranks?: "all" | "owners" | "none";
    /** The lines of tags to leave room for. */
    lines?: number;
    /** Changes how a node is drawn, for example to replace its tags. */
    change?: (drawn: FigureNode, node: LabNode) => FigureNode;
    /** Called with the id of a message that was clicked. */
    pick?: (flight: number) => void;
    style?: string;
    children?: Snippet;
  }
  let { session, ranks = "owners", lines = 2, change, pick, ...rest }: Props = $props();

  /** With more nodes, tags would leave no room for legible letters. */
  const TAGGED_MAX = 16;

  const { scene, seenBy, drawing } = $derived(session);
  const shown = $derived(scene.nodes.filter(({ state }) => state !== "gone" && state !== "wiped"));
  const groupOf = $derived(new Map(groupsOf(shown, scene.cuts).flatMap((all, i) => all.map(({ id }) => [id, i]))));
  const lists = $derived(seenBy === undefined ? [] : scene.world.listsAt(seenBy.id));
  const partition = $derived(tokenOf(session.key, lists.length || 1));
  const list = $derived(drawing.without ? undefined : lists[partition]);
  const nodes = $derived(shown.map((node) => change?.(drawnNode(node), node) ?? drawnNode(node)));
  const keyRing = $derived.by(() => {
    if (!session.drawsRing || drawing.without === "ring" || lists.length === 0) return undefined;
    const firsts = firstOwners(lists, scene.nodes);
    return {
      firsts: firsts.map((id) => id && session.nameOf(id)),
      key: { name: session.key, partition },
      walk: walkOf(firsts, partition, list?.owners ?? []),
      marked: drawing.marks?.(scene.world),
      note: drawing.pointer?.at === undefined ? drawing.pointer?.words : undefined,
    };
  });
  // The zigzag between two groups stands for all the links that it crosses.
  const links = $derived(
    pairsOf(scene.cuts.filter(({ from, to }) => groupOf.get(from) === groupOf.get(to))).map(({ from, to, both }) => ({
      from: session.nameOf(from),
      to: session.nameOf(to),
      cut: both ? ("both" as const) : ("one-way" as const),
    })),
  );

  function drawnNode(node: LabNode): FigureNode {
    const { id, name, state } = node;
    const { owners = [], fallbacks = [] } = (ranks !== "none" && list) || {};
    const number = [...owners, ...(ranks === "all" ? fallbacks : [])].indexOf(id) + 1;
    const tags = shown.length > TAGGED_MAX ? [] : tagsOf(node, scene.world, session.key, drawing);
    return {
      id: name,
      letter: nodeLabel(name),
      colour: NODE_COLOURS[session.markOf(id)]!,
      shape: node.isServer ? "server" : node.isLight ? "client" : undefined,
      state: state === "down" || state === "frozen" ? state : undefined,
      group: groupOf.get(id),
      rank: number > 0 && number <= 9 ? { number, role: number <= owners.length ? "owner" : "fallback" } : undefined,
      tags: drawing.pointer?.at === name ? [...tags, { kind: "note", words: drawing.pointer.words }] : tags,
      attributes: { "data-node": name, "data-state": state, "data-group": groupOf.get(id) },
    };
  }

  function progressOf({ fate, sentAt, arrivesAt }: Flight): number {
    if (arrivesAt === undefined) return 0.5;
    if (fate === "held") return 1;
    if (session.playing && session.reducedMotion.matches) return 0.5;
    return Math.min(1, Math.max(0, (session.frame.now - sentAt) / Math.max(1, arrivesAt - sentAt)));
  }

  function drawnMessage(flight: Flight): FigureMessage {
    const family = familyOf(flight.kind, flight.role);
    const isOurs = session.request !== undefined && flight.request === session.request;
    return {
      id: flight.id,
      from: session.nameOf(flight.from),
      to: session.nameOf(flight.to),
      progress: progressOf(flight),
      tone: flight.fate === "held" || family === "hint" ? "heed" : isOurs ? "act" : "soft",
      isReply: flight.role === "reply",
      outline: FAMILIES[family].outline,
      title: flight.label,
      attributes: {
        "data-family": family,
        "data-flight": flight.id,
        ...(pick && { onclick: () => pick(flight.id), cursor: "pointer" }),
        ...(session.flight === flight.id && { style: "stroke: var(--ink); stroke-width: 2.5" }),
      },
    };
  }
</script>

<ClusterFigure
  label="The nodes"
  {nodes}
  messages={session.frame.flights.filter((flight) => session.draws(flight)).map(drawnMessage)}
  {links}
  ring={keyRing}
  lines={shown.length > TAGGED_MAX ? 0 : lines}
  data-testid="lab-ring"
  {...rest}
/>
