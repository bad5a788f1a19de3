/** Chooses the node whose colour each ring partition is drawn in. */

import type { NodeId } from "../../core/protocol/identifiers.ts";

/** A server that keeps data comes first in every preference list, so prefer the first owner that is not a server. */
export function firstOwners(
  lists: readonly { readonly owners: readonly NodeId[] }[],
  nodes: readonly { readonly id: NodeId; readonly isServer: boolean }[],
): (NodeId | undefined)[] {
  const servers = new Set(nodes.filter(({ isServer }) => isServer).map(({ id }) => id));
  return lists.map(({ owners }) => owners.find((owner) => !servers.has(owner)) ?? owners[0]);
}
