/** In whose colour each partition of the ring is drawn. */

import type { NodeId } from "../../core/protocol/identifiers.ts";

/** A server that keeps data comes first in every list. So take the first owner that is no server, if any. */
export function firstOwners(
  lists: readonly { readonly owners: readonly NodeId[] }[],
  nodes: readonly { readonly id: NodeId; readonly isServer: boolean }[],
): (NodeId | undefined)[] {
  const servers = new Set(nodes.filter(({ isServer }) => isServer).map(({ id }) => id));
  return lists.map(({ owners }) => owners.find((owner) => !servers.has(owner)) ?? owners[0]);
}
