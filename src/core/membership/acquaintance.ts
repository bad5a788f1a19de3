/**
 * Which members may elect the founder of the tables. A majority of all members is not enough: a member that was closed
 * while the others created tables could form another majority with newcomers, and create them a second time.
 *
 * So the electorate grows like a Raft configuration (Raft thesis, 4.1). A newcomer is unacquainted, and has no say,
 * until it has been linked to a majority of the present electors. If tables exist, one of those tells it so. If none
 * do, each later majority includes a member that knows of the newcomer.
 *
 * A member publishes this state in the lowest bit of its entry's version, because older builds pass no new field of an
 * entry on. Members with an older build have no such bit, and count as acquainted.
 */

import type { NodeId } from "../protocol/identifiers.ts";
import { type Member, type View, isGone, isKeeper } from "./membership.ts";

/** The zone of a server that keeps no data of buckets. */
const SEED_ZONE = "seed";

export const isServer = (member: Member): boolean =>
  isKeeper(member) || (member.capacity === 0 && member.zone === SEED_ZONE);

export const isAcquainted = ({ protocolMax, version }: Member): boolean => protocolMax < 4 || version % 2 === 0;

/** The lowest version, from the entry's own on, that publishes this state. */
export function withAcquaintance(member: Member, acquainted: boolean): Member {
  return member.protocolMax < 4 || isAcquainted(member) === acquainted
    ? member
    : { ...member, version: member.version + 1 };
}

/** The servers among these members, or all of them if there is no server. */
export function electorsAmong<M>(members: readonly M[], isServer: (member: M) => boolean): readonly M[] {
  return members.some(isServer) ? members.filter(isServer) : members;
}

/** Whether a newcomer reaches a majority of the electors. Builds before protocol 3 have no tables, and no say. */
export function reachesElectors(view: View, reachable: (node: NodeId) => boolean): boolean {
  const members = view.members.filter((member) => !isGone(member) && member.protocolMax >= 3 && isAcquainted(member));
  const electors = electorsAmong(members, isServer);
  return electors.length === 0 || 2 * electors.filter(({ node }) => reachable(node)).length > electors.length;
}
