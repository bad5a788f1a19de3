/**
 * The gossiped view: which nodes are members, and which tokens they own (paper, section 4.8). Merging views is
 * commutative, associative and idempotent, so gossip converges in any order. Conflicts are resolved as follows:
 *
 *   member  the higher (incarnation, version) wins. Only the member writes its own entry, with two exceptions: another
 *           member may declare it dormant, which it can refute, or removed, which is final
 *   claim   the higher (version, node id) wins
 *   bucket  see `buckets.ts`
 *   state   see `cluster-state.ts`
 */

import { hash52 } from "../../../base/hash52.ts";
import { type BucketEntry, mergeBuckets } from "./buckets.ts";
import { type ClusterState, mergeState } from "./cluster-state.ts";
import type { ClusterParameters, Profile } from "../protocol/config.ts";
import { DEPARTED_MAX, MEMBERS_MAX, type Millis, type NodeId, type Partition } from "../protocol/identifiers.ts";

/**
 * The status of a member that is leaving or has departed. "leaving": the member owns no tokens, but remains a quorum
 * member for the partitions that it holds until others have copied them. "left" and "removed" are final: the node can
 * return only under a new id, without its data. "dormant": the member is absent and takes no part in the ring, but can
 * return under the same id (`dormancy.ts`).
 */
export interface Departure {
  readonly standing: "leaving" | "dormant" | "left" | "removed";
  /** The node that decided the departure: the member itself, or the node that removed it or declared it dormant. */
  readonly by: NodeId;
  /**
   * Wall-clock time at the deciding node, in milliseconds since 1970. For "left", it is when the departure completed;
   * until then the member's history was available for point-in-time reads. For "dormant", it is the time of the last
   * contact. Otherwise it is the time of the decision.
   */
  readonly at: Millis;
}

/** Whether a member may help to create the tables; see `acquaintance.ts`. */
export const ACQUAINTANCES = ["newcomer", "acquainted", "knows-tables"] as const;
export type Acquaintance = (typeof ACQUAINTANCES)[number];

export interface Member {
  readonly node: NodeId;
  /** Incremented durably at each start, and when the node refutes a newer entry about itself. At least 1. */
  readonly incarnation: number;
  /** Incremented at each change within an incarnation. At least 1. */
  readonly version: number;
  /** The member's share of the tokens, from 0 to 1,000; 0 for a seed without data. */
  readonly capacity: number;
  /** Failure domain: 1 to 64 characters. */
  readonly zone: string;
  /** A server has an operator, so it never becomes dormant. If it has capacity, it owns keys before any tab. */
  readonly isServer: boolean;
  readonly acquaintance: Acquaintance;
  /** The partitions that this node holds completely: one bit for each, starting with the lowest bit of byte 0. */
  readonly holders: Uint8Array;
  /** In placements 1 and 2, the node's tokens in ascending order, generated once. Empty in placement 3. */
  readonly tokens: readonly number[];
  /** The node's tab is in the background and may be slow. */
  readonly hidden: boolean;
  /** Absent unless the node is leaving or has departed. */
  readonly departure?: Departure;
  readonly profile?: Profile;
}

export type EntryVersion = Pick<Member, "incarnation" | "version">;

/**
 * The incarnations of departed nodes. No running node reaches them, so departures are final. "removed" beats "left".
 */
export const LEFT_INCARNATION = 2 ** 50;
export const REMOVED_INCARNATION = 2 ** 51;

/** Placement 3: the owner of the token at the start of a partition. The version increases at each reassignment. */
export interface Claim {
  readonly owner: NodeId;
  readonly version: number;
}

export interface View {
  readonly parameters: ClusterParameters;
  /** Sorted by node id. */
  readonly members: readonly Member[];
  /** One claim for each partition. In placements 1 and 2 they have no owner; see `unclaimed`. */
  readonly claims: readonly Claim[];
  /** Sorted by name. */
  readonly buckets: readonly BucketEntry[];
  /** Absent until one of its parts is set. */
  readonly state?: ClusterState | undefined;
}

/** A reserved id. It owns all unclaimed tokens, and its entry represents all forgotten dormant members. */
export const NOBODY = "0".repeat(32) as NodeId;

/** The claims for placements 1 and 2, where each member's entry has its tokens. */
export function unclaimed(partitions: number): Claim[] {
  return new Array<Claim>(partitions).fill({ owner: NOBODY, version: 0 });
}

/** True if entry `a` of a member is newer than entry `b`. */
export function newer(a: EntryVersion, b: EntryVersion): boolean {
  return a.incarnation > b.incarnation || (a.incarnation === b.incarnation && a.version > b.version);
}

/** The newest entry of each node, sorted by node id as in a view. */
export function newest(members: readonly Member[]): Member[] {
  const byNode = new Map<NodeId, Member>();
  for (const member of members) {
    const known = byNode.get(member.node);
    if (known === undefined || newer(member, known)) byNode.set(member.node, member);
  }
  return [...byNode.values()].sort((a, b) => (a.node < b.node ? -1 : 1));
}

export function claimWins(a: Claim, b: Claim): boolean {
  return a.version > b.version || (a.version === b.version && a.owner > b.owner);
}

export function memberOf(view: View, node: NodeId): Member | undefined {
  let low = 0;
  let high = view.members.length - 1;
  while (low <= high) {
    const middle = (low + high) >> 1;
    const member = view.members[middle]!;
    if (member.node === node) return member;
    if (member.node < node) low = middle + 1;
    else high = middle - 1;
  }
  return undefined;
}

/** True for a member that is neither leaving nor gone. */
export function stays(member: Member): boolean {
  return member.departure === undefined;
}

export const isServer = (member: Pick<Member, "isServer">): boolean => member.isServer;

/** True for a server that keeps data. */
export function isKeeper({ capacity, isServer }: Pick<Member, "capacity" | "isServer">): boolean {
  return capacity > 0 && isServer;
}

/** True for a member that has no part in the ring: it is dormant, has left or was removed. */
export function isGone({ departure }: Member): boolean {
  return departure !== undefined && departure.standing !== "leaving";
}

export function isDormant({ departure }: Member): boolean {
  return departure?.standing === "dormant";
}

/** True for a member that has left or was removed, and so cannot return under its id. */
export function hasDeparted(member: Member): boolean {
  return isGone(member) && !isDormant(member);
}

/** True if a member is dormant or was removed, so that the ring continues without its partitions being handed over. */
export function lacksAMember({ members }: View): boolean {
  return members.some((member) => isDormant(member) || member.departure?.standing === "removed");
}

/** All members that have a part in the ring, including those that are leaving. */
export function presentMembers({ members }: View): readonly Member[] {
  return members.filter((member) => !isGone(member));
}

/** The present and the dormant members: all members whose disks may still contribute records. */
export function remainingMembers({ members }: View): readonly Member[] {
  return members.filter((member) => !hasDeparted(member));
}

/** A digest of the ids of the remaining members. Different sets of members collide with a probability of 2^-52. */
export function membersDigest(view: View): number {
  return hash52(
    remainingMembers(view)
      .map((member) => member.node)
      .join(),
  );
}

export function holds(member: Member, partition: Partition): boolean {
  return ((member.holders[partition >> 3] ?? 0) & (1 << (partition & 7))) !== 0;
}

/** Merges whatever is newer into `view`; the same object if nothing is. */
export function mergeView(
  view: View,
  members: readonly Member[],
  claims: readonly Claim[] | undefined,
  buckets: readonly BucketEntry[] = [],
  state?: ClusterState,
): View {
  const merged = new Map(view.members.map((member) => [member.node, member]));
  const taken: Member[] = [];
  for (const member of members) {
    const known = merged.get(member.node);
    if (known !== undefined && !newer(member, known)) continue;
    merged.set(member.node, member);
    taken.push(member);
  }
  const kept = taken.length === 0 ? view.members : withoutLongGone(withoutForgotten([...merged.values()]));
  // An entry that is dropped again immediately is not a change. Otherwise a peer that still has the entry would cause a
  // change in every round.
  let changed = kept.length !== view.members.length || taken.some((member) => kept.includes(member));
  let mergedClaims = view.claims;
  if (claims?.length === view.claims.length) {
    claims.forEach((claim, partition) => {
      if (!claimWins(claim, mergedClaims[partition]!)) return;
      if (mergedClaims === view.claims) mergedClaims = view.claims.slice();
      (mergedClaims as Claim[])[partition] = claim;
      changed = true;
    });
  }
  const mergedBuckets = mergeBuckets(view.buckets, buckets);
  const mergedState = mergeState(view.state, state);
  if (!changed && mergedBuckets === view.buckets && mergedState === view.state) return view;
  return {
    parameters: view.parameters,
    members: [...kept].sort((a, b) => (a.node < b.node ? -1 : 1)),
    claims: mergedClaims,
    buckets: mergedBuckets,
    ...(mergedState && { state: mergedState }),
  };
}

/** Drops the dormant entries whose version is at most that of NOBODY's entry (`dormant-entries.ts`). */
function withoutForgotten(members: Member[]): Member[] {
  const mark = members.find(({ node }) => node === NOBODY);
  if (mark === undefined) return members;
  return members.filter((member) => member === mark || !isDormant(member) || member.version > mark.version);
}

/** Keeps the latest DEPARTED_MAX departures. The choice does not depend on the order of gossip. */
function withoutLongGone(members: Member[]): Member[] {
  const gone = members.filter(hasDeparted);
  const room = Math.max(0, Math.min(DEPARTED_MAX, MEMBERS_MAX - (members.length - gone.length)));
  if (gone.length <= room) return members;
  gone.sort((a, b) => b.version - a.version || (a.node < b.node ? -1 : 1));
  const forgotten = new Set(gone.slice(room));
  return members.filter((member) => !forgotten.has(member));
}
