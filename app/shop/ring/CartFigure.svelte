<!-- The real nodes on the ring, each with its copy of the cart and its hints, and the messages of one happening. -->
<script lang="ts">
  import type { NodeId } from "../../../src/core/dynamo/protocol/identifiers.ts";
  import type { Size } from "../../cluster/cluster-layout.ts";
  import type { FigureMessage, FigureNode, Tag } from "../../cluster/cluster-picture.ts";
  import ClusterFigure from "../../cluster/ClusterFigure.svelte";
  import { count, isServer, listed } from "../../shared/words.ts";
  import type { CartState } from "../../state/cart.svelte.ts";
  import type { ClusterState } from "../../state/cluster.svelte.ts";
  import { type CartRing, colourOf, labelOf } from "./cart-ring.ts";
  import type { CartWatch } from "./cart-watch.svelte.ts";
  import { clockText } from "../../lab/model/views/paper-clock.ts";
  import type { Narration } from "./narration.ts";
  import { LABEL_WIDTH, ringLayout, slotsOf } from "./ring-layout.ts";
  import RingBand from "./RingBand.svelte";
  import { type ShownNode, shownNodes } from "./shown-nodes.ts";

  interface Props {
    cluster: ClusterState;
    cart: CartState | undefined;
    ring: CartRing;
    watch: CartWatch;
    narration: Narration;
  }
  let { cluster, cart, ring, watch, narration }: Props = $props();

  const LEG_MS = 750;
  /** With more nodes, there is room only for the essential labels. */
  const DETAILED_MAX = 4;

  const self = $derived(cluster.status?.node);
  const all = $derived(cluster.nodes.filter(({ node }) => ring.list.some((entry) => entry.node === node)));
  const wanted = $derived([
    ...watch.hints.map(({ holder }) => holder),
    ...cluster.cutOffTabs,
    ...(narration.notes?.keys() ?? []),
  ]);
  const shown = $derived([...shownNodes(all, ring.list, wanted)].sort((a, b) => stepsTo(a) - stepsTo(b)));
  const isLight = $derived(self !== undefined && cluster.status?.role === "light" && !cluster.stopped);
  const nodes = $derived([...shown.map(drawn), ...(isLight ? [drawnClient(self!)] : [])]);
  const happening = $derived(watch.story.current?.happening);
  const messages = $derived(
    (narration.legs ?? []).map(({ kind, from, to, phase }): FigureMessage => ({
      id: `${watch.story.current?.number} ${phase} ${from} ${to}`,
      from,
      to,
      travelMs: LEG_MS,
      delayMs: phase * LEG_MS,
      tone: kind === "hint" || kind === "repair" ? "heed" : undefined,
      isReply: kind === "reply",
      title: kind,
      attributes: { "data-testid": "ring-message", "data-kind": kind, "data-from": from, "data-to": to },
    })),
  );

  /** A server comes first in every preference list, and a tab that has no partition yet comes last. */
  function stepsTo({ info }: ShownNode): number {
    const steps = ring.firsts.indexOf(info.node);
    return isServer(info) ? -1 : steps >= 0 ? steps : ring.firsts.length;
  }

  function copyTags({ info: { node }, role }: ShownNode): Tag[] {
    const { copy, targets = [] } = watch.reports?.byNode.get(node) ?? {};
    const clock = copy?.versions.length ? clockText(copy.clock, labelOf) : undefined;
    if (!cluster.hears(node))
      return clock === undefined
        ? [{ kind: "unknown", words: "copy unknown" }]
        : [
            { kind: "plain", words: "last seen" },
            { kind: "unknown", words: role === "fallback" ? `extra ${clock}` : clock },
          ];
    const siblings = copy?.versions.map(({ operation }) => watch.reports!.clockOf(operation)) ?? [];
    const tags: Tag[] = [];
    if (copy === undefined) tags.push({ kind: "unknown", words: "copy unknown" });
    else if (clock === undefined)
      tags.push({
        kind: "plain",
        words: role === "fallback" ? "fallback" : role === "joining" ? "copying" : "no cart",
      });
    else if (role === "fallback") tags.push({ kind: "extra", words: `extra ${clock}` });
    else if (siblings.length === 2 && !siblings.includes(undefined))
      tags.push(...siblings.map((each): Tag => ({ kind: "sibling", words: clockText(each!, labelOf) })));
    else {
      const items = cart?.versions.find(({ operation }) => operation === copy.versions[0]!.operation)?.cart?.items;
      const books = items && [...items.values()].reduce((sum, copies) => sum + copies, 0);
      tags.push({ kind: "copy", words: clock });
      if (copy.versions.length > 1) tags.push({ kind: "sibling", words: count(copy.versions.length, "sibling") });
      else if (books !== undefined && shown.length <= DETAILED_MAX)
        tags.push({ kind: "plain", words: count(books, "book") });
    }
    if (targets.length > 0) tags.push({ kind: "hint", words: `hint for ${targets.map(labelOf).sort().join(", ")}` });
    return tags;
  }

  function asButton(node: NodeId): FigureNode["attributes"] {
    const isCut = cluster.isCut(node);
    const toggle = () => (isCut ? cluster.healNode(node) : cluster.cutNode(node));
    return {
      role: "button",
      tabindex: 0,
      title: isCut ? `Heal ${labelOf(node)}` : `Cut ${labelOf(node)} off`,
      "data-node": node,
      "data-cut": isCut,
      onclick: toggle,
      onkeydown(event) {
        if (event.key !== "Enter" && event.key !== " ") return;
        event.preventDefault();
        toggle();
      },
    };
  }

  function drawn(one: ShownNode, slot: number): FigureNode {
    const { node } = one.info;
    const notes = narration.notes?.get(node)?.split(", ") ?? [];
    const tags = [...copyTags(one), ...notes.map((words): Tag => ({ kind: "note", words }))];
    const name = node === self ? "this tab" : isServer(one.info) ? "server" : undefined;
    return {
      id: node,
      letter: labelOf(node),
      name: shown.length <= DETAILED_MAX || node === self ? name : undefined,
      colour: colourOf(node),
      shape: isServer(one.info) ? "server" : undefined,
      state: cluster.hears(node) || cluster.isCut(node) ? undefined : "away",
      group: Number(cluster.isCut(node)),
      rank: {
        number: 1 + ring.list.findIndex((entry) => entry.node === node),
        role: ring.owners.includes(node) ? "owner" : "fallback",
      },
      isChosen: node === self,
      labelSide: slotsOf(shown.length)[slot]! < 0.5 ? "right" : "left",
      tags,
      attributes: {
        ...asButton(node),
        "data-testid": "ring-node",
        "data-copy": one.role !== "fallback",
        "data-hint": tags.some(({ kind }) => kind === "hint"),
      },
    };
  }

  function drawnClient(id: NodeId): FigureNode {
    const attributes = { ...asButton(id), "data-testid": "ring-client" };
    const group = Number(cluster.cuts === "all");
    return {
      id,
      letter: labelOf(id),
      tags: [{ kind: "note", words: "you" }],
      colour: "var(--soft)",
      shape: "client",
      group,
      attributes,
    };
  }
</script>

<ClusterFigure
  label="The ring has {count(all.length, 'node')}. The cart’s owners: {listed(ring.owners.map(labelOf)) || 'unknown'}."
  {nodes}
  {messages}
  arrange={(box: Size) => ringLayout(shown.length, box)}
  labelWidth={LABEL_WIDTH}
  data-testid="ring"
>
  {#snippet backdrop(box: Size)}
    <RingBand
      layout={ringLayout(shown.length, box)}
      {nodes}
      members={shown.length}
      firsts={ring.firsts}
      key={ring.key}
      {colourOf}
      marked={happening?.kind === "joined" ? happening.node : undefined}
    />
  {/snippet}
  {#if all.length > shown.length}<p class="small soft">+{all.length - shown.length} more</p>{/if}
</ClusterFigure>

<style>
  p {
    position: absolute;
    top: 0;
    right: var(--gap-s);
  }
</style>
