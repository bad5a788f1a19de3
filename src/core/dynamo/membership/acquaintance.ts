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
 */

import type { NodeId } from "../protocol/identifiers.ts";
import { type Acquaintance, type View, hasDeparted, isServer } from "./membership.ts";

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
export function electorsAmong<M>(members: readonly M[], serves: (member: M) => boolean): readonly M[] {
  return members.some(serves) ? members.filter(serves) : members;
}

/** The members whose confirmation counts for a newcomer. */
export function electorsIn(view: View): NodeId[] {
  const members = view.members.filter((member) => !hasDeparted(member) && member.acquaintance !== "newcomer");
  return electorsAmong(members, isServer).map(({ node }) => node);
}
