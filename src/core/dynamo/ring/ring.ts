/**
 * The ring derives the preference list of each partition from the gossiped view (paper, sections 4.2, 4.3 and 6.2). It
 * is a pure function of the view, so nodes with the same view have the same lists.
 *
 * The walk goes clockwise over the tokens; `placement.ts` defines where it begins. The first N distinct nodes are the
 * owners, with preference for nodes in a zone that is not used yet. Servers that keep data ("keepers") come first in
 * every walk, so that they have every key when all tabs are closed. With more than N keepers, each partition orders
 * them by rendezvous hashing. Tokens play no part in that, so visiting tabs never move data between servers.
 *
 * Quorum membership depends on data rather than on tokens: every node that holds the partition is a quorum member. A
 * new owner receives writes immediately, but counts only once it has its copy. A former owner counts until it has
 * handed its copy over. A join therefore never creates a quorum of nodes without data.
 */

import type { Key, NodeId, Partition, RingDigest } from "../protocol/identifiers.ts";
import { crc32 } from "../../../base/crc32.ts";
import { utf8Encode } from "../../../base/bytes.ts";
import { rendezvousOrder } from "../../../base/rendezvous.ts";
import { bucketsDigest } from "../membership/buckets.ts";
import { stateDigest } from "../membership/cluster-state.ts";
import { type Claim, type Member, type View, holds, isDormant, isKeeper, stays } from "../membership/membership.ts";
import { partitionOfKey } from "./address.ts";
import { type Placement, placementOf } from "./placement.ts";

/** The nodes for a partition's keys, in the order of the walk. `counted`, `joining` and `fallbacks` are disjoint. */
export interface PreferenceList {
  /** The first N nodes, to which the partition belongs. */
  readonly owners: readonly NodeId[];
  /** The quorum members: all holders of the partition, owners first. More than N while owners change (`quorumOf`). */
  readonly counted: readonly NodeId[];
  /** Owners that do not hold the partition yet. They get writes but no reads, and are not quorum members. */
  readonly joining: readonly NodeId[];
  /** The nodes that replace a quorum member that is down, in order of preference. */
  readonly fallbacks: readonly NodeId[];
}

const rings = new WeakMap<View, Ring>();

export class Ring {
  readonly view: View;
  readonly digest: RingDigest;
  /** Derived from the view alone. */
  readonly placement: Placement;
  /** True if there are more than N keepers and each of them owns only a share of the partitions. */
  readonly isSharded: boolean;
  readonly #members: ReadonlyMap<NodeId, Member>;
  readonly #keepers: readonly NodeId[];
  readonly #lists: (PreferenceList | undefined)[];
  /** Cached separately, since a view change needs the owners of all partitions but the costly full lists of few. */
  readonly #owners: (readonly NodeId[] | undefined)[];

  /** `before`: the previous ring. Preference lists that cannot have changed are reused. */
  constructor(view: View, before?: Ring) {
    this.view = view;
    this.digest = digestOf(view);
    this.#members = new Map(view.members.map((member) => [member.node, member]));
    this.#keepers = keepersOf(view);
    this.isSharded = isSharded(view);
    const same = before !== undefined && sameTokens(before.view, view);
    this.placement = same ? before.placement : placementOf(view);
    const taken = same ? this.#reusableLists(before) : undefined;
    this.#lists = taken ?? new Array<undefined>(view.claims.length);
    this.#owners = taken === undefined ? new Array<undefined>(view.claims.length) : before!.#owners;
    rings.set(view, this);
  }

  partitionOf(key: Key): Partition {
    return partitionOfKey(key, this.view.claims.length);
  }

  listOf(key: Key): PreferenceList {
    return this.preferenceList(this.partitionOf(key));
  }

  preferenceList(partition: Partition): PreferenceList {
    return (this.#lists[partition] ??= this.#buildList(partition));
  }

  ownersOf(partition: Partition): readonly NodeId[] {
    return (this.#owners[partition] ??= this.#findOwners(partition, this.view.parameters.n));
  }

  /** True if the node is one of the first N for the partition. */
  owns(node: NodeId, partition: Partition): boolean {
    return this.ownersOf(partition).includes(node);
  }

  /** The cached lists of `before` that are still valid; undefined if the owners may have changed. */
  #reusableLists(before: Ring): (PreferenceList | undefined)[] | undefined {
    const { claims, members } = this.view;
    if (before.#members.size !== members.length || before.#keepers.join() !== this.#keepers.join()) return undefined;
    if (before.isSharded !== this.isSharded) return undefined;
    const lists = before.#lists.slice();
    for (const member of members) {
      const old = before.#members.get(member.node);
      if (old === member) continue;
      if (old?.zone !== member.zone || old.capacity > 0 !== member.capacity > 0 || stays(old) !== stays(member))
        return undefined;
      if (isDormant(old) !== isDormant(member)) return undefined;
      for (let p = 0; p < claims.length; p++) if (holds(old, p) !== holds(member, p)) lists[p] = undefined;
    }
    return lists;
  }

  #holds(node: NodeId, partition: Partition): boolean {
    const member = this.#members.get(node);
    return member !== undefined && holds(member, partition);
  }

  #walk(partition: Partition, nodesMax?: number): NodeId[] {
    const walked = this.placement.walk(partition, nodesMax);
    const keepers = this.isSharded ? rendezvousOrder(partition, this.#keepers) : this.#keepers;
    if (keepers.length > 0) return [...new Set([...keepers, ...walked])];
    if (walked.length > 0) return walked;
    // All token owners can briefly be dormant when the two sides of a network partition reconnect. With an empty list
    // of owners, a node would conclude that all owners have its records and hints, and would drop them.
    return this.view.members.filter((member) => isDormant(member) && member.capacity > 0).map(({ node }) => node);
  }

  /**
   * Finds N owners in as many zones as possible, because the tabs of one browser close together and share a disk. The
   * walk goes only as far as necessary.
   */
  #findOwners(partition: Partition, nodesMax: number): NodeId[] {
    const met = this.#walk(partition, nodesMax);
    const n = Math.min(this.view.parameters.n, met.length);
    const owners: NodeId[] = [];
    const zones = new Set<string>();
    for (const node of met) {
      // A node whose entry has not arrived yet counts as a zone of its own.
      const zone = this.#members.get(node)?.zone ?? node;
      if (owners.length >= n || zones.has(zone)) continue;
      zones.add(zone);
      owners.push(node);
    }
    if (owners.length < n && nodesMax < this.placement.tokens.size) return this.#findOwners(partition, 4 * nodesMax);
    for (const node of met) if (owners.length < n && !owners.includes(node)) owners.push(node);
    return owners;
  }

  #buildList(partition: Partition): PreferenceList {
    const owners = this.ownersOf(partition);
    const others = this.#walk(partition).filter((node) => !owners.includes(node));
    const tokenless = this.view.members.filter(
      ({ node }) => !this.placement.tokens.has(node) && !this.#keepers.includes(node),
    );
    const present = owners.filter((node) => this.#holds(node, partition));
    for (const node of [...others, ...tokenless.map((member) => member.node)])
      if (this.#holds(node, partition)) present.push(node);
    // If no node reports holding the partition, the owners are the quorum members.
    const counted = present.length > 0 ? present : owners;
    const joining = owners.filter((node) => !counted.includes(node));
    // A new node may have no token yet, because the nodes with a surplus are down. It can still be a fallback, unless
    // it has no capacity.
    const willing = tokenless.filter((member) => member.capacity > 0 && stays(member)).map((member) => member.node);
    const fallbacks = [...others, ...willing].filter((node) => !counted.includes(node));
    return { owners, counted, joining, fallbacks };
  }
}

/** The servers that keep data. */
export function keepersOf(view: View): NodeId[] {
  return view.members.filter((member) => isKeeper(member) && stays(member)).map((member) => member.node);
}

/** Whether there are more keepers than replicas, so that they share the partitions. */
export function isSharded(view: View): boolean {
  return keepersOf(view).length > view.parameters.n;
}

/** The ring of a view, for observers that have only the view. It is usually the one that the node has built. */
export function ringOf(view: View): Ring {
  return rings.get(view) ?? new Ring(view);
}

const memberDigests = new WeakMap<Member, number>();
const claimsDigests = new WeakMap<readonly Claim[], number>();

function memberDigest(member: Member): number {
  let digest = memberDigests.get(member);
  if (digest === undefined) {
    digest = crc32(utf8Encode(`${member.node} ${member.incarnation} ${member.version}`));
    memberDigests.set(member, digest);
  }
  return digest;
}

/** A 32-bit digest of all claims. */
export function claimsDigest(claims: readonly Claim[]): number {
  let digest = claimsDigests.get(claims);
  if (digest === undefined) {
    digest = crc32(utf8Encode(claims.map((claim) => `${claim.owner} ${claim.version}`).join("\n")));
    claimsDigests.set(claims, digest);
  }
  return digest;
}

/** A 32-bit digest of the buckets and the cluster's state, which gossip sends together. */
export function settingsDigest({ buckets, state }: View): number {
  return (bucketsDigest(buckets) ^ stateDigest(state)) >>> 0;
}

/** A 32-bit digest of all settings and the versions of all members and claims. Equal for equal views. */
export function digestOf(view: View): RingDigest {
  let sum = (claimsDigest(view.claims) ^ settingsDigest(view)) >>> 0;
  for (const member of view.members) sum = (Math.imul(sum, 0x01000193) + memberDigest(member)) >>> 0;
  return sum;
}

/** How many tokens of each member are in use; 0 for members without any. */
export function tokenCounts(view: View): Map<NodeId, number> {
  const counts = new Map<NodeId, number>(view.members.map((member) => [member.node, 0]));
  for (const [node, tokens] of placementOf(view).tokens) counts.set(node, tokens);
  return counts;
}

/** Whether the tokens of two views of one cluster have the same places and owners. */
function sameTokens(a: View, b: View): boolean {
  if (a.claims !== b.claims) return false;
  if (a.members === b.members) return true;
  if (b.parameters.placement === 3) {
    const leaving = ({ members }: View) => members.filter((member) => !stays(member)).map((member) => member.node);
    return leaving(a).join() === leaving(b).join();
  }
  return (
    a.members.length === b.members.length &&
    b.members.every((member, i) => {
      const other = a.members[i]!;
      if (other === member) return true;
      return (
        other.node === member.node &&
        other.capacity > 0 === member.capacity > 0 &&
        stays(other) === stays(member) &&
        (other.tokens === member.tokens || other.tokens.join() === member.tokens.join())
      );
    })
  );
}
