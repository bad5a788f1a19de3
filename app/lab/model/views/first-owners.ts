/** Chooses the node whose colour each ring partition is drawn in. */

import type { Key, NodeId } from "../../../../src/core/dynamo/protocol/identifiers.ts";
import { partitionOfKey } from "../../../../src/core/dynamo/ring/address.ts";

/** A server that keeps data comes first in every preference list, so prefer the first owner that is not a server. */
export function firstOwners(
  lists: readonly { readonly owners: readonly NodeId[] }[],
  nodes: readonly { readonly id: NodeId; readonly isServer: boolean }[],
): (NodeId | undefined)[] {
  const servers = new Set(nodes.filter(({ isServer }) => isServer).map(({ id }) => id));
  return lists.map(({ owners }) => owners.find((owner) => !servers.has(owner)) ?? owners[0]);
}

/** The owner of each partition's token, clockwise from the key's partition. */
export function ownersFromKey(tokens: readonly string[], key: string): string[] {
  const partition = partitionOfKey(key as Key, tokens.length);
  return [...tokens.slice(partition), ...tokens.slice(0, partition)];
}
