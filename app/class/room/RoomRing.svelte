<!-- The room on the projector: the students' nodes by name, what each one stores, and writes in flight. -->
<script lang="ts">
  import type { FigureNode, Tag } from "../../cluster/cluster-picture.ts";
  import ClusterFigure from "../../cluster/ClusterFigure.svelte";
  import type { Board, BoardNode } from "./shared-ring.ts";

  let { board, present }: { board: Board; present: ReadonlySet<string> } = $props();

  /** The simulated network is too fast to watch, so each message is shown again in slow motion. */
  const HOP_MS = 700;
  /** With more nodes, a hint does not say whom it is for. */
  const ROOMY_MAX = 12;

  const isRoomy = $derived(board.nodes.length <= ROOMY_MAX);
  const messages = $derived(
    board.hops.map(({ id, from, to, leg, isBlocked }) => ({
      id,
      from,
      to,
      travelMs: HOP_MS,
      delayMs: leg === "copy" ? HOP_MS : 0,
      tone: isBlocked ? ("fault" as const) : undefined,
      attributes: { "data-testid": "room-hop" },
    })),
  );

  function drawn({ node, student, name, side, isOwner, versions, hintsFor }: BoardNode): FigureNode {
    const tags = versions.slice(-2).map(({ number, side: writtenOn }): Tag => ({
      kind: versions.length > 1 ? "sibling" : "copy",
      words: `V${number}`,
      colour: writtenOn && `var(--${writtenOn})`,
    }));
    if (isOwner) tags.unshift({ kind: "note", words: "owner" });
    if (versions.length > 2) tags.push({ kind: "sibling", words: `+${versions.length - 2}` });
    if (hintsFor.length > 0) tags.push({ kind: "hint", words: isRoomy ? `hint for ${hintsFor.join(", ")}` : "hint" });
    const isHere = present.has(student);
    return {
      id: node,
      letter: /[\p{L}\p{N}]/u.exec(name)?.[0].toUpperCase() ?? "",
      name,
      colour: `var(--${side})`,
      shape: side === "right" ? "square" : undefined,
      state: isHere ? undefined : "away",
      group: Number(board.phase === "cut" && side === "right"),
      tags,
      attributes: {
        "aria-label": [name, `${side} side`, ...(isHere ? [] : ["away"]), ...tags.map(({ words }) => words)].join(", "),
        "data-testid": "room-node",
      },
    };
  }
</script>

<ClusterFigure label="The nodes" nodes={board.nodes.map(drawn)} {messages} style="--cluster-height: 100%" />
