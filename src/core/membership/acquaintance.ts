/**
 * Which members may elect the founder of the tables. A majority of all members is not enough: a member that was closed
 * while the others created tables could form another majority with newcomers, and create them a second time.
 *
 * So the electorate grows like a Raft configuration (Raft thesis, 4.1). A newcomer is unacquainted, and has no say,
 * until it has been linked to a majority of the present electors. If tables exist, one of those tells it so. If none
 * do, each later majority includes a member that knows of the newcomer.
 *
 * A member that knows of tables says so in its entry, because gossip outlasts the link on which a greeting may be lost.
 * Nobody founds tables while such a member belongs to the cluster.
 *
 * A member publishes its state as the remainder of its entry's version, because older builds pass no new field of an
 * entry on. Members of protocol 3 publish nothing, and count as acquainted.
 */

import type { NodeId } from "../protocol/identifiers.ts";
import { type Member, type View, hasDeparted, isKeeper } from "./membership.ts";

/** The zone of a server that keeps no data of buckets. */
const SEED_ZONE = "seed";

export const isServer = (member: Pick<Member, "capacity" | "zone">): boolean =>
  isKeeper(member) || (member.capacity === 0 && member.zone === SEED_ZONE);

const STATES = ["newcomer", "acquainted", "knows-tables"] as const;
export type Acquaintance = (typeof STATES)[number];

/** A build before protocol 3 has no tables. It may have missed their founding, so it is a newcomer to them. */
export function acquaintanceOf({ protocolMax, version }: Member): Acquaintance {
  if (protocolMax < 4) return protocolMax === 3 ? "acquainted" : "newcomer";
  return STATES[version % STATES.length]!;
}

/** The entry with the lowest version, from its own on, that publishes this state. */
export function withAcquaintance(member: Member, state: Acquaintance): Member {
  if (member.protocolMax < 4 || acquaintanceOf(member) === state) return member;
  return withAcquaintance({ ...member, version: member.version + 1 }, state);
}

/** The state after `before`. `knowsTables` is undefined while the node has not read its rows of tables. */
export function nextAcquaintance(
  before: Acquaintance,
  knowsTables: boolean | undefined,
  view: View,
  reachable: (node: NodeId) => boolean,
): Acquaintance {
  if (knowsTables ?? before === "knows-tables") return "knows-tables";
  return before !== "newcomer" || reachesElectors(view, reachable) ? "acquainted" : "newcomer";
}

/** The servers among these members, or all of them if there is no server. */
export function electorsAmong<M>(members: readonly M[], isServer: (member: M) => boolean): readonly M[] {
  return members.some(isServer) ? members.filter(isServer) : members;
}

function reachesElectors(view: View, reachable: (node: NodeId) => boolean): boolean {
  const members = view.members.filter((member) => !hasDeparted(member) && acquaintanceOf(member) !== "newcomer");
  const electors = electorsAmong(members, isServer);
  return electors.length === 0 || 2 * electors.filter(({ node }) => reachable(node)).length > electors.length;
}
