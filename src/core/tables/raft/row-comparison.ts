/**
 * Decides which replica's rows are wrong (DynamoDB, ATC 2022, section 5.3). Each `append` carries the digest of the
 * leader's rows at its commit index. A follower at that index replies with the **difference** of its own. Digests
 * are sums, so applying the same entries preserves a difference, and replies at different indexes can be compared.
 *
 * Limits: a replica that has copied wrong rows agrees with their source.
 */

import type { NodeId } from "../../dynamo/protocol/identifiers.ts";
import { type Configuration, isQuorum, votersOf } from "./quorum.ts";

/**
 * Whether at least two other copies agree on other rows, and are a quorum, so that the group can replace this copy.
 * `differences` has the working replicas, including the leader with 0. Learners come and go, and would only repeat what
 * the leader has sent them, so they do not count against a server.
 */
export function isOutvoted(
  { node, isServer }: { readonly node: NodeId; readonly isServer: boolean },
  differences: ReadonlyMap<NodeId, number>,
  config: Configuration,
): boolean {
  const own = differences.get(node);
  if (own === undefined) return false;
  const witnesses = isServer ? votersOf(config) : [...differences.keys()];
  return [...differences.values()].some((other) => {
    const agrees = (each: NodeId): boolean => differences.get(each) === other;
    return other !== own && witnesses.filter(agrees).length >= 2 && isQuorum(config, agrees);
  });
}
