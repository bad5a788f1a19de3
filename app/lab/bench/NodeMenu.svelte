<!-- A context menu with the common actions for the selected node. -->
<script lang="ts">
  import type { LabAction } from "../../../src/lab/worlds/actions.ts";
  import { isUp } from "../../../src/lab/worlds/world.ts";
  import { nodeLabel } from "../node-label.ts";
  import type { LabSession } from "../session.svelte.ts";
  import { actsOfMove } from "./node-groups.ts";
  import Popup from "./Popup.svelte";

  interface Props {
    session: LabSession;
    anchor: HTMLElement | SVGElement;
    close: () => void;
    /** Opens the panel with all actions, if the page has panels. */
    more: (() => void) | undefined;
  }
  let { session, anchor, close, more }: Props = $props();

  let popup: { leave(): void } | undefined = $state();

  const offers = $derived.by((): readonly (readonly [words: string, acts: readonly LabAction[]])[] => {
    const { key, scene } = session;
    const present = scene.nodes.filter((each) => isUp(each) || each.state === "down");
    const chosen = present.find(({ name }) => name === session.node);
    if (chosen === undefined) return [];
    const node = chosen.name;
    const back = actsOfMove(present, scene.cuts, node, "ring");
    const link =
      back.length > 0
        ? (["Reconnect", back] as const)
        : (["Cut off", actsOfMove(present, scene.cuts, node, 0)] as const);
    if (!isUp(chosen)) return [["Switch on", [{ do: "restart", node }]], link];
    const asked = scene.world.trace.flatMap(({ event, key: of, node: by }) =>
      event.what === "asked" && of === key ? [{ by, isPut: event.operation === "put" }] : [],
    );
    // The write replaces what this node last wrote or read, whichever came later.
    const context = asked.findLast(({ by }) => by === chosen.id)?.isPut === true ? "own" : "seen";
    const value = `book ${asked.filter(({ isPut }) => isPut).length + 1}`;
    return [
      ["Write here", [{ do: "put", node, key, value, context }]],
      ["Read here", [{ do: "get", node, key }]],
      ["Switch off", [{ do: "crash", node }]],
      link,
      chosen.state === "frozen"
        ? ["Unfreeze", [{ do: "thaw", node }]]
        : ["Freeze", [{ do: "freeze", node, forMs: 3_600_000 }]],
    ];
  });

  function perform(acts: readonly LabAction[]): void {
    for (const act of acts) if (!session.act(act)) break;
    popup?.leave();
  }
</script>

<Popup {anchor} {close} label="Node {nodeLabel(session.node ?? '')}" bind:this={popup}>
  <div class="tight">
    {#each offers as [words, acts] (words)}
      {#if acts.length > 0 && acts.every((act) => session.scene.world.abilities.has(act.do))}
        <button onclick={() => perform(acts)}>{words}</button>
      {/if}
    {/each}
    {#if more !== undefined}<button onclick={more}>More…</button>{/if}
  </div>
</Popup>

<style>
  div {
    grid-template-columns: 1fr 1fr;
  }
</style>
