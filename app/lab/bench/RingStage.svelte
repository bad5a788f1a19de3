<!-- The lab's cluster with controls: nodes can be pressed or reached by arrow keys, and messages picked. -->
<script lang="ts">
  import type { LabNode } from "../model/worlds/world.ts";
  import type { FigureNode } from "../../cluster/cluster-picture.ts";
  import type { LabSession } from "../session.svelte.ts";
  import { actsOfCutOff, actsOfMove } from "./node-groups.ts";
  import WorldFigure from "./WorldFigure.svelte";

  let { session, pressed }: { session: LabSession; pressed: (node: HTMLElement) => void } = $props();

  const STEPS: Readonly<Record<string, number>> = { ArrowRight: 1, ArrowDown: 1, ArrowLeft: -1, ArrowUp: -1 };

  const scene = $derived(session.scene);
  const shown = $derived(scene.nodes.filter(({ state }) => state !== "gone" && state !== "wiped"));

  function choose(element: HTMLElement, node: LabNode): void {
    session.node = node.name;
    pressed(element);
  }

  /** Cuts a node off, or moves it back to the largest other group if it is alone. */
  function toggleCut({ name }: LabNode): void {
    const ways = [
      actsOfCutOff(shown, scene.cuts, name),
      ...[0, 1].map((group) => actsOfMove(shown, scene.cuts, name, group)),
    ];
    for (const act of ways.find((acts) => acts.length > 0) ?? []) if (!session.act(act)) return;
  }

  function onkeydown(event: KeyboardEvent & { currentTarget: HTMLElement }, node: LabNode): void {
    const step = STEPS[event.key];
    const isBare = !event.ctrlKey && !event.metaKey && !event.altKey;
    if (event.key === "x" && isBare && scene.world.abilities.has("cut")) toggleCut(node);
    else if (event.key === "Enter" || event.key === " ") choose(event.currentTarget, node);
    else if (step !== undefined) {
      session.node = shown.at((shown.indexOf(node) + step) % shown.length)!.name;
      document.getElementById(`ring-node-${session.node}`)?.focus();
    } else return;
    event.preventDefault();
  }

  function asButton(drawn: FigureNode, node: LabNode): FigureNode {
    const isChosen = session.node === node.name;
    return {
      ...drawn,
      isChosen,
      attributes: {
        ...drawn.attributes,
        id: `ring-node-${node.name}`,
        role: "button",
        tabindex: 0,
        "aria-pressed": isChosen,
        "aria-haspopup": "dialog",
        "aria-keyshortcuts": "x",
        onclick: ({ currentTarget }) => choose(currentTarget, node),
        onkeydown: (event) => onkeydown(event, node),
      },
    };
  }
</script>

<WorldFigure
  {session}
  ranks="all"
  style="--cluster-ratio: 1; --cluster-top: 2rem"
  change={asButton}
  pick={(flight: number) => (session.flight = flight)}
>
  {#if !session.playing}<p class="small soft" data-testid="lab-paused">Paused</p>{/if}
</WorldFigure>

<style>
  p {
    position: absolute;
    right: 0;
    bottom: 0;
    pointer-events: none;
  }
</style>
