/** `store.preferenceList` and `store.ring`: which nodes own a key or a partition, in this node's view. */

import type { PreferenceEntry, Store } from "../api.ts";
import { ringOf } from "../../core/dynamo/ring/ring.ts";
import { holds, memberOf } from "../../core/dynamo/membership/membership.ts";
import type { Key, NodeId } from "../../core/dynamo/protocol/identifiers.ts";
import { partitionOf, positionOf } from "../../core/dynamo/ring/address.ts";
import type { StoreHost } from "./parts.ts";

export function preferenceListOf(host: StoreHost, key: Key): readonly PreferenceEntry[] {
  const node = host.driver().status();
  const ring = node?.view && ringOf(node.view);
  if (node === undefined || ring === undefined) return [];
  const list = ring.preferenceList(partitionOf(positionOf(key), ring.view.claims.length));
  const up = new Set(node.peers.filter((peer) => peer.reachability === "up").map((peer) => peer.node)).add(node.id);
  const entry = (role: PreferenceEntry["role"]) => (id: NodeId) => ({ node: id, role, reachable: up.has(id) });
  return [
    ...list.owners.map((id) => entry(list.joining.includes(id) ? "joining" : "owner")(id)),
    ...list.counted.filter((id) => !list.owners.includes(id)).map(entry("holder")),
    ...list.fallbacks.map(entry("fallback")),
  ];
}

export function ringOwnersOf(host: StoreHost): ReturnType<Store["ring"]> {
  const { view } = host.driver();
  const ring = view && ringOf(view);
  return {
    owners: view?.claims.flatMap((_, partition) => ring?.placement.walk(partition, 1) ?? []) ?? [],
    holds: (node, partition) => {
      const member = view === undefined ? undefined : memberOf(view, node);
      return member !== undefined && holds(member, partition);
    },
  };
}
