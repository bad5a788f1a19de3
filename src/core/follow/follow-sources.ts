/** Which members a follower asks, which of them sends the values, and when their answers are enough. */

import { presentMembers } from "../membership/membership.ts";
import type { Key, NodeId, Partition } from "../protocol/identifiers.ts";
import { quorumOf } from "../requests/quorum.ts";
import type { Ring } from "../ring/ring.ts";
import type { WantedKeys } from "./followed.ts";

/** Keys are placed by their hash, so every partition may have keys of a list. */
export function partitionsOf(ring: Ring, { prefix, isOneKey }: WantedKeys): Partition[] {
  return isOneKey ? [ring.partitionOf(prefix as Key)] : ring.view.claims.map((_, partition) => partition);
}

/** For a list, all members. For one key, those that a put writes to: its holders, and stand-ins for absent ones. */
export function membersFor(ring: Ring, wanted: WantedKeys, canAsk: (node: NodeId) => boolean): NodeId[] {
  if (!wanted.isOneKey) return presentMembers(ring.view).map(({ node }) => node);
  const { counted, joining, fallbacks } = ring.listOf(wanted.prefix as Key);
  const absent = counted.filter((node) => !canAsk(node)).length;
  return [...counted, ...joining, ...(absent === 0 ? [] : fallbacks.filter(canAsk).slice(0, absent))];
}

/** The partitions whose values each member is to send. A follower that holds a partition gets them as a replica. */
export function valueSenders(ring: Ring, self: NodeId, canAsk: (node: NodeId) => boolean): Map<NodeId, Partition[]> {
  const senders = new Map<NodeId, Partition[]>();
  for (let partition = 0; partition < ring.view.claims.length; partition++) {
    const { counted } = ring.preferenceList(partition);
    const sender = counted.includes(self) ? self : counted.find(canAsk);
    if (sender !== undefined) (senders.get(sender) ?? senders.set(sender, []).get(sender)!).push(partition);
  }
  return senders;
}

/**
 * A partition is covered when so many of its holders serve it that one of them has any write that W nodes have
 * acknowledged. Returns the other holders of the partitions that are not covered; undefined if all are.
 */
export function lackingHolders(
  ring: Ring,
  wanted: WantedKeys,
  serves: (node: NodeId, partition: Partition) => boolean,
): NodeId[] | undefined {
  const { n, w } = ring.view.parameters;
  let lacking: Set<NodeId> | undefined;
  for (const partition of partitionsOf(ring, wanted)) {
    const { counted } = ring.preferenceList(partition);
    const silent = counted.filter((node) => !serves(node, partition));
    if (counted.length - silent.length >= quorumOf(n - w + 1, n, counted.length)) continue;
    lacking ??= new Set();
    for (const node of silent) lacking.add(node);
  }
  return lacking && [...lacking].sort();
}
