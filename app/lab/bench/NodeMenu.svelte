<!-- A context menu with the common actions for the selected node. -->
<script lang="ts">
  import type { LabAction } from "../model/worlds/actions.ts";
  import { isUp } from "../model/worlds/world.ts";
  import { nodeLabel } from "../node-label.ts";
  import type { LabSession } from "../session.svelte.ts";
  import { ADD_A_BOOK, isCartKey, isShopKey } from "../tabs/shop-keys.ts";
  import { actsOfCutOff, actsOfMove, groupsOf } from "./node-groups.ts";
  import Popup from "./Popup.svelte";

  interface Props {
    session: LabSession;
    anchor: HTMLElement;
    close: () => void;
    /** Opens the panel with all actions, if the page has panels. */
    more: (() => void) | undefined;
  }
  let { session, anchor, close, more }: Props = $props();

  let popup: { leave(): void } | undefined = $state();

  type Offer = readonly [words: string, acts: readonly LabAction[]];

  const offers = $derived.by((): readonly Offer[] => {
    const { key, scene } = session;
    const present = scene.nodes.filter((each) => isUp(each) || each.state === "down");
    const chosen = present.find(({ name }) => name === session.node);
    if (chosen === undefined) return [];
    const node = chosen.name;
    const network: Offer[] = [
      ["Cut off", actsOfCutOff(present, scene.cuts, node)],
      ...groupsOf(present, scene.cuts).map(([first], i): Offer => [
        `Move to ${nodeLabel(first!.name)}’s side`,
        actsOfMove(present, scene.cuts, node, i),
      ]),
      ["Heal the network", scene.cuts.length > 0 ? [{ do: "heal" }] : []],
    ];
    if (!isUp(chosen)) return [["Restart", [{ do: "restart", node }]], ...network];
    const asked = scene.world.trace.flatMap(({ event, key: of, node: by }) =>
      event.what === "asked" && of === key ? [{ by, isPut: event.operation === "put" }] : [],
    );
    // The write replaces what this node last wrote or read, whichever came later.
    const context = asked.findLast(({ by }) => by === chosen.id)?.isPut === true ? "own" : "seen";
    const value = `book ${asked.filter(({ isPut }) => isPut).length + 1}`;
    const write: Offer =
      session.live !== undefined && isShopKey(key)
        ? ["Add a book here", isCartKey(key) ? [{ do: "put", node, key, value: ADD_A_BOOK, context }] : []]
        : ["Write here", [{ do: "put", node, key, value, context }]];
    return [
      write,
      ["Read here", [{ do: "get", node, key }]],
      ["Crash", [{ do: "crash", node }]],
      chosen.state === "frozen"
        ? ["Unfreeze", [{ do: "thaw", node }]]
        : ["Freeze", [{ do: "freeze", node, forMs: 3_600_000 }]],
      ...network,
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
