/**
 * Chooses the members that a follower queries and the ones that send values, and decides when their replies suffice.
 */

import { presentMembers } from "../../dynamo/membership/membership.ts";
import { hasReadSoleServer } from "../../dynamo/membership/sole-server.ts";
import type { Key, NodeId, Partition } from "../../dynamo/protocol/identifiers.ts";
import { quorumOf } from "../../dynamo/requests/quorum.ts";
import type { Ring } from "../../dynamo/ring/ring.ts";
import type { WantedKeys } from "./followed.ts";

/** Keys are placed by hash, so a list's keys may be in any partition. */
export function partitionsOf(ring: Ring, { prefix, isOneKey }: WantedKeys): Partition[] {
  return isOneKey ? [ring.partitionOf(prefix as Key)] : ring.view.claims.map((_, partition) => partition);
}

/**
 * For a list, all members. For a single key, the nodes that a put writes to: its holders, plus fallbacks for
 * unreachable ones.
 */
export function membersFor(ring: Ring, wanted: WantedKeys, canAsk: (node: NodeId) => boolean): NodeId[] {
  if (!wanted.isOneKey) return presentMembers(ring.view).map(({ node }) => node);
  const { counted, joining, fallbacks } = ring.listOf(wanted.prefix as Key);
  const absent = counted.filter((node) => !canAsk(node)).length;
  return [...counted, ...joining, ...(absent === 0 ? [] : fallbacks.filter(canAsk).slice(0, absent))];
}

/** The holder that sends a partition's values. A follower that holds the partition is its own sender. */
export function valueSender(
  holders: readonly NodeId[],
  follower: NodeId,
  canAsk: (node: NodeId) => boolean,
): NodeId | undefined {
  return holders.includes(follower) ? follower : holders.find(canAsk);
}

/** The partitions of each sender. */
export function valueSenders(ring: Ring, self: NodeId, canAsk: (node: NodeId) => boolean): Map<NodeId, Partition[]> {
  const senders = new Map<NodeId, Partition[]>();
  for (let partition = 0; partition < ring.view.claims.length; partition++) {
    const { counted } = ring.preferenceList(partition);
    const sender = valueSender(counted, self, canAsk);
    if (sender !== undefined) (senders.get(sender) ?? senders.set(sender, []).get(sender)!).push(partition);
  }
  return senders;
}

/**
 * A partition is covered when enough of its holders serve it that every write acknowledged by W nodes is on at least
 * one of them. Returns the non-serving holders of all uncovered partitions, or undefined if all partitions are covered.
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
    if (w > 1 && hasReadSoleServer(ring.view, counted, (node) => serves(node, partition))) continue;
    lacking ??= new Set();
    for (const node of silent) lacking.add(node);
  }
  return lacking && [...lacking].sort();
}
