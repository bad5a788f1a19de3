/**
 * What a light client knows of the members that it has no link to. With each view, a member tells it which members it
 * does not reach itself. The client counts the others as up, because its requests reach them through that member.
 * This decides only what the client reports in its status.
 */

import type { FailureDetector } from "../membership/failure-detector.ts";
import { presentMembers } from "../membership/membership.ts";
import { LIGHT_LINKS_MAX } from "../protocol/config.ts";
import type { Environment } from "../protocol/environment.ts";
import type { NodeId } from "../protocol/identifiers.ts";
import type { LivenessNews } from "../protocol/message.ts";

type Peers = ReturnType<FailureDetector["peers"]>;

/** At a member. In a smaller ring the client has a link to every member that runs. */
export function sendAbsentMembers(env: Environment, client: NodeId): void {
  const members = env.ring === undefined ? [] : presentMembers(env.ring.view);
  if (members.length <= LIGHT_LINKS_MAX || !env.reads(client, "liveness")) return;
  const entries = members.flatMap(({ node }) => (env.reachable(node) ? [] : [{ node, version: 0, epoch: 0 }]));
  env.send(client, { kind: "liveness", entries, digest: undefined }, "foreground");
}

export class AbsentMembers {
  /** Undefined until a member has told them. */
  #absent: Set<NodeId> | undefined;

  onNews({ entries }: LivenessNews): void {
    // Until a member knows that this is a light client, it sends its gossip. All entries of that have a version.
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

/** The peers of the failure detector, and as up those that are reached through other members. */
export function withRouted(peers: Peers, routed: readonly NodeId[]): Peers {
  if (routed.length === 0) return peers;
  const all = new Map(peers.map((peer) => [peer.node, peer]));
  for (const node of routed)
    if (all.get(node)?.reachability !== "up") all.set(node, { node, reachability: "up", linked: false });
  return [...all.values()];
}
