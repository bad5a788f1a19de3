/**
 * Builds the view of an already formed cluster, as if its nodes had joined one by one and nothing had been written.
 * This avoids forming a large world message by message. It uses the same functions as real nodes, and every owner holds
 * its partitions.
 */

import type { Prng } from "../../base/prng.ts";
import type { ClusterParameters } from "../../core/dynamo/protocol/config.ts";
import type { NodeId } from "../../core/dynamo/protocol/identifiers.ts";
import { type Member, type View, mergeView, unclaimed } from "../../core/dynamo/membership/membership.ts";
import { noHolders, withHolder } from "../../core/dynamo/membership/member-entries.ts";
import { generateTokens } from "../../core/dynamo/ring/random-tokens.ts";
import { Ring } from "../../core/dynamo/ring/ring.ts";
import { claimsAfterJoin } from "../../core/dynamo/ring/token-claims.ts";
import { isServerZone } from "./server-zones.ts";

export interface StandingNode {
  readonly node: NodeId;
  readonly capacity: number;
  readonly zone: string;
}

/** `nodes` are in join order. `random` generates the tokens of placements 1 and 2. */
export function standingView(parameters: ClusterParameters, nodes: readonly StandingNode[], random: Prng): View {
  const { partitions, placement } = parameters;
  const founder = nodes[0]!.node;
  const claims =
    placement === 3
      ? Array.from({ length: partitions }, () => ({ owner: founder, version: 1 }))
      : unclaimed(partitions);
  let view: View = { parameters, members: [], claims, buckets: [] };
  for (const { node, capacity, zone } of nodes) {
    const member: Member = {
      node,
      incarnation: 1,
      version: 1,
      capacity,
      zone,
      holders: noHolders(partitions),
      tokens: generateTokens(parameters, capacity, view.members, random),
      isServer: isServerZone({ capacity, zone }),
      acquaintance: "acquainted",
      hidden: false,
    };
    view = mergeView(view, [member], undefined);
    if (placement === 3 && node !== founder) view = { ...view, claims: claimsAfterJoin(view, node) };
  }
  const ring = new Ring(view);
  const members = view.members.map((member) => {
    let { holders } = member;
    for (let partition = 0; partition < partitions; partition++)
      if (ring.owns(member.node, partition)) holders = withHolder(holders, partition, true);
    return { ...member, holders };
  });
  return { ...view, members };
}
