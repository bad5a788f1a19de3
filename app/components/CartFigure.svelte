<!-- The cluster as this tab sees it: the nodes that keep the cart's copies and hints, and its writes in flight. -->
<script lang="ts">
  import type { FigureNode, Tag } from "../cluster/cluster-picture.ts";
  import ClusterFigure from "../cluster/ClusterFigure.svelte";
  import { nodeLabel } from "../lab/node-label.ts";
  import { count, isServer, listed } from "../shared/words.ts";
  import { type CartTraffic, FLIGHT_MS } from "../state/cart-traffic.svelte.ts";
  import type { ClusterState } from "../state/cluster.svelte.ts";
  import { NODE_COLOURS } from "./node-marks.ts";
  import { type ShownNode, shownNodes } from "./shown-nodes.ts";
  import { tabMark, tabName } from "./tab-marks.ts";

  type Props = { cluster: ClusterState; cartKey: string | undefined; traffic: CartTraffic };
  let { cluster, cartKey, traffic }: Props = $props();

  const self = $derived(cluster.status?.node);
  const wanted = $derived([
    ...traffic.hints.map(({ holder }) => holder),
    ...cluster.cutOffTabs,
    ...cluster.nodes.filter(isServer).map(({ node }) => node),
  ]);
  // A stopped node has no current information about the others.
  const all = $derived(cluster.stopped ? [] : cluster.nodes);
  const shown = $derived(shownNodes(all, cartKey === undefined ? [] : cluster.preferenceList(cartKey), wanted));
  const owners = $derived(shown.filter(keepsCopy).map(({ info }) => label(info.node)));
  const description = $derived(
    `The cluster has ${count(all.length, "node")}.` +
      (owners.length > 0 ? ` This cart is kept by ${listed(owners)}.` : ""),
  );
  /** A light client is not a member, so it is not among the cluster's nodes. */
  const client = $derived.by((): FigureNode[] => {
    if (self === undefined || cluster.status?.role !== "light" || cluster.stopped) return [];
    const attributes = { "data-testid": "ring-client", "aria-label": "This device" };
    return [
      { id: self, letter: "", name: "you", colour: "var(--soft)", shape: "client", group: groupOf(self), attributes },
    ];
  });
  const messages = $derived(
    traffic.flights.map(({ id, from, to, isHint }) => ({
      id,
      from,
      to,
      travelMs: FLIGHT_MS,
      tone: isHint ? ("heed" as const) : undefined,
      attributes: { "data-testid": "ring-write", "data-from": from, "data-to": to },
    })),
  );

  function label(node: string): string {
    return nodeLabel(tabName(node));
  }

  function keepsCopy({ role }: ShownNode): boolean {
    return role !== undefined && role !== "fallback";
  }

  /** A tab that is cut off is alone. The nodes that this tab has cut its links to are drawn as one side. */
  function groupOf(node: string): number {
    if (node === self) return cluster.cuts === "all" ? 1 : 0;
    if (cluster.cutOffTabs.includes(node)) return 3 + cluster.cutOffTabs.indexOf(node);
    return typeof cluster.cuts !== "string" && cluster.cuts.some((id) => id === node) ? 2 : 0;
  }

  function drawn(one: ShownNode): FigureNode {
    const { node, reachability } = one.info;
    const targets = traffic.hints.filter(({ holder }) => holder === node).map(({ target }) => label(target));
    const tags: Tag[] = [];
    if (keepsCopy(one)) tags.push({ kind: "copy", words: one.role === "joining" ? "copying" : "owner" });
    if (targets.length > 0) tags.push({ kind: "hint", words: `hint for ${targets.join(", ")}` });
    return {
      id: node,
      letter: label(node),
      name: node === self ? "this tab" : isServer(one.info) ? "server" : undefined,
      colour: NODE_COLOURS[tabMark(node).mark]!,
      shape: isServer(one.info) ? "server" : undefined,
      // Behind a cut, a node that does not answer is no news.
      state: reachability === "down" && groupOf(node) === groupOf(self ?? "") ? "away" : undefined,
      group: groupOf(node),
      isChosen: node === self,
      tags,
      attributes: {
        "data-testid": "ring-node",
        "data-node": node,
        "data-copy": keepsCopy(one),
        "data-hint": targets.length > 0,
        "data-cut": groupOf(node) > 0,
      },
    };
  }
</script>

<ClusterFigure label={description} nodes={[...shown.map(drawn), ...client]} {messages} data-testid="ring">
  {#if all.length > shown.length}<p class="small soft">+{all.length - shown.length} more</p>{/if}
</ClusterFigure>

<style>
  p {
    position: absolute;
    right: 0;
    bottom: 0;
  }
</style>
