/**
 * Decides which members may elect the node that bootstraps the tables. A majority of all members is not enough: a
 * member that was closed while the others created the tables could form another majority with newcomers, and create
 * them a second time.
 *
 * The electorate therefore grows like a Raft configuration (Raft thesis, 4.1). A newcomer cannot vote until it is
 * "acquainted", which means that a majority of the current electors have confirmed it: each has shown in gossip that it
 * lists the newcomer, and that the newcomer has its current entry. A link is not enough, because it may fail before it
 * has carried either. If tables exist, one of those electors has said so. If none exist, every later majority includes
 * a member that knows of the newcomer. An elector that has promised a founder, but has not heard the outcome, passes on
 * its promise (`tables/recovery/bootstrap.ts`).
 *
 * A member that knows of tables publishes this in its entry, because a message on a link can be lost but gossip is
 * repeated. No node bootstraps tables while such a member belongs to the cluster.
 *
 * The state is encoded in the entry's version modulo 3, because older builds do not propagate new fields of an entry.
 * Members of protocol 3 publish no state, and count as acquainted.
 */

import type { NodeId } from "../protocol/identifiers.ts";
import { type Member, type View, hasDeparted, isKeeper } from "./membership.ts";

/** The zone of a server that stores no bucket data. */
const SEED_ZONE = "seed";

export const isServer = (member: Pick<Member, "capacity" | "zone">): boolean =>
  isKeeper(member) || (member.capacity === 0 && member.zone === SEED_ZONE);

const STATES = ["newcomer", "acquainted", "knows-tables"] as const;
export type Acquaintance = (typeof STATES)[number];

/** A build before protocol 3 does not support tables. It may have missed their creation, so it is a newcomer. */
export function acquaintanceOf({ protocolMax, version }: Member): Acquaintance {
  if (protocolMax < 4) return protocolMax === 3 ? "acquainted" : "newcomer";
  return STATES[version % STATES.length]!;
}

/** Raises the entry's version as little as possible so that it encodes `state`. */
export function withAcquaintance(member: Member, state: Acquaintance): Member {
  if (member.protocolMax < 4 || acquaintanceOf(member) === state) return member;
  return withAcquaintance({ ...member, version: member.version + 1 }, state);
}

/** The state that follows `before`. `knowsTables` is undefined until the node has read its table rows. */
export function nextAcquaintance(
  before: Acquaintance,
  knowsTables: boolean | undefined,
  view: View,
  confirmedBy: ReadonlySet<NodeId>,
): Acquaintance {
  if (knowsTables ?? before === "knows-tables") return "knows-tables";
  if (before !== "newcomer") return "acquainted";
  const electors = electorsIn(view);
  const confirmed = electors.filter((node) => confirmedBy.has(node)).length;
  return electors.length === 0 || 2 * confirmed > electors.length ? "acquainted" : "newcomer";
}

/** The servers among these members, or all of them if there is no server. */
export function electorsAmong<M>(members: readonly M[], isServer: (member: M) => boolean): readonly M[] {
  return members.some(isServer) ? members.filter(isServer) : members;
}

/** The members whose confirmation counts for a newcomer. */
export function electorsIn(view: View): NodeId[] {
  const members = view.members.filter((member) => !hasDeparted(member) && acquaintanceOf(member) !== "newcomer");
  return electorsAmong(members, isServer).map(({ node }) => node);
}
