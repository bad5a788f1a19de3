/**
 * A light client's knowledge of the members that it has no link to. Along with each view, a member sends the list of
 * members that it cannot reach itself. The client counts all others as up, because its requests reach them through that
 * member. This affects only the client's reported status.
 */

import type { FailureDetector } from "../../dynamo/membership/failure-detector.ts";
import { presentMembers } from "../../dynamo/membership/membership.ts";
import { LIGHT_LINKS_MAX } from "../../dynamo/protocol/config.ts";
import type { Environment } from "../../dynamo/protocol/environment.ts";
import type { NodeId } from "../../dynamo/protocol/identifiers.ts";
import type { LivenessNews } from "../../dynamo/protocol/message.ts";

type Peers = ReturnType<FailureDetector["peers"]>;

/** Runs on a member. Sends nothing in a small ring, where the client is linked to every running member. */
export function sendAbsentMembers(env: Environment, client: NodeId): void {
  const members = env.ring === undefined ? [] : presentMembers(env.ring.view);
  if (members.length <= LIGHT_LINKS_MAX) return;
  const entries = members.flatMap(({ node }) => (env.reachable(node) ? [] : [{ node, version: 0, epoch: 0 }]));
  env.send(client, { kind: "liveness", entries, digest: undefined }, "foreground");
}

export class AbsentMembers {
  /** Undefined until a member has sent the list. */
  #absent: Set<NodeId> | undefined;

  onNews({ entries }: LivenessNews): void {
    // Until a member knows that this node is a light client, it sends ordinary gossip, whose entries all have a nonzero
    // version. Ignore that.
    if (entries.every(({ version }) => version === 0)) this.#absent = new Set(entries.map(({ node }) => node));
  }

  onPeerDown(peer: NodeId): void {
    this.#absent?.add(peer);
  }

  /** The members that are up. */
  others(members: readonly NodeId[], hasLink: boolean): NodeId[] {
    const absent = this.#absent;
    if (absent === undefined || !hasLink || members.length <= LIGHT_LINKS_MAX) return [];
    return members.filter((node) => !absent.has(node));
  }
}

/** The failure detector's peers, with those reachable through other members marked as up. */
export function withRouted(peers: Peers, routed: readonly NodeId[]): Peers {
  if (routed.length === 0) return peers;
  const all = new Map(peers.map((peer) => [peer.node, peer]));
  for (const node of routed)
    if (all.get(node)?.reachability !== "up") all.set(node, { node, reachability: "up", linked: false });
  return [...all.values()];
}
