/**
 * Records up to when the ring has had the writes of each member that goes away (`ClusterState.heard`). The signaling
 * server knows when that member was last online, so together they tell whether it may have data that the others lack.
 *
 * The record only says that the member's writes were with the members that were present then. Each of those is either
 * still present, or must have such a record itself. So if all absent members have one, the present ones have all data.
 *
 * A cluster with a keeping server needs none of this. Limits: one entry for each reachable member.
 */

import type { ClusterMerge } from "../../dynamo/membership/cluster-merge.ts";
import type { ClusterState } from "../../dynamo/membership/cluster-state.ts";
import type { LocalMembership } from "../../dynamo/membership/local-membership.ts";
import {
  type Member,
  holds,
  isGone,
  isKeeper,
  memberOf,
  remainingMembers,
} from "../../dynamo/membership/membership.ts";
import type { Environment } from "../../dynamo/protocol/environment.ts";
import type { Millis, NodeId, Partition } from "../../dynamo/protocol/identifiers.ts";
import type { Copies } from "./copies.ts";

/** Times are rounded up to this, so that the members that see a peer go usually record the same. */
const ROUNDED_MS: Millis = 1_000;

/** The end of a merge (`cluster-merge.ts`) causes no review, so a member that is not in step is checked this often. */
const REVIEW_MS: Millis = 2_000;

export class Witness {
  readonly #env: Environment;
  readonly #copies: Pick<Copies, "hasSynced" | "isCurrent" | "isWhole" | "wake">;
  readonly #membership: Pick<LocalMembership, "setState">;
  readonly #merge: Pick<ClusterMerge, "isComparing">;
  /** Since when each member has been reachable, and whether it has handed in what it had before. */
  readonly #links = new Map<NodeId, { readonly since: Millis; isMerged: boolean }>();
  /** The signaling server's time minus this node's. Undefined until the host has reported it. */
  #offsetMs: Millis | undefined;

  constructor(
    env: Environment,
    copies: Pick<Copies, "hasSynced" | "isCurrent" | "isWhole" | "wake">,
    membership: Pick<LocalMembership, "setState">,
    merge: Pick<ClusterMerge, "isComparing">,
  ) {
    this.#env = env;
    this.#copies = copies;
    this.#membership = membership;
    this.#merge = merge;
  }

  get size(): number {
    return this.#links.size;
  }

  get memory(): unknown {
    return this.#env.config.copyBytesMax === 0 ? undefined : [this.#links, this.#offsetMs];
  }

  /** The reachable members whose earlier writes this node, or else the ring, is known to have. */
  get inStep(): NodeId[] {
    return [...this.#links.keys()].filter((node) => this.#isInStep(node));
  }

  onSignalingTime(at: Millis, heard?: ClusterState["heard"]): void {
    this.#offsetMs = at - this.#env.now;
    if (heard !== undefined && this.#env.ring !== undefined) this.#membership.setState({ heard });
  }

  onPeerUp(node: NodeId): void {
    if (this.#env.config.copyBytesMax === 0 || this.#links.has(node)) return;
    this.#links.set(node, { since: this.#env.now, isMerged: false });
    this.#copies.wake();
  }

  /** The links may have died at any time while this node was suspended. */
  onClockJump(): void {
    for (const node of this.#links.keys()) this.#links.set(node, { since: this.#env.now, isMerged: false });
  }

  /** Must be called before `Copies.onPeerDown`. */
  onPeerDown(node: NodeId): void {
    const { ring, now } = this.#env;
    const member = ring && memberOf(ring.view, node);
    const isHeard = member !== undefined && this.#links.has(node) && this.#isNeeded && this.#hasWritesOf(member);
    if (isHeard) this.#env.note({ what: "heard", peer: node });
    if (isHeard && this.#offsetMs !== undefined) {
      const until = Math.ceil((now + this.#offsetMs) / ROUNDED_MS) * ROUNDED_MS;
      this.#membership.setState({ heard: [{ node, until }] });
    }
    this.#links.delete(node);
  }

  /**
   * A node that is not whole cannot compare everything itself. It takes a member to have handed in its writes once that
   * has released its former partitions, and has had the time to compare the others with their holders.
   */
  review(): void {
    const { ring, now, config } = this.#env;
    if (ring === undefined || !this.#isNeeded) return;
    for (const [node, link] of this.#links) {
      const member = memberOf(ring.view, node);
      if (link.isMerged || member === undefined || isGone(member) || member.capacity === 0) continue;
      const leftMs = link.since + config.antiEntropyMs - now;
      if (this.#copies.isWhole) link.isMerged = this.#copies.isCurrent(node);
      else if (leftMs > 0) this.#copies.wake(leftMs);
      else if (!this.#merge.isComparing && this.#heldBy(member).every((partition) => ring.owns(node, partition))) {
        link.isMerged = true;
        this.#env.note({ what: "in-step", peer: node });
      } else this.#copies.wake(REVIEW_MS);
    }
  }

  get #isNeeded(): boolean {
    return !remainingMembers(this.#env.ring!.view).some(isKeeper);
  }

  #isInStep(node: NodeId): boolean {
    return this.#links.get(node)?.isMerged === true || this.#copies.hasSynced(node);
  }

  #hasWritesOf(member: Member): boolean {
    const { ring, self } = this.#env;
    const { node } = member;
    if (this.#copies.isCurrent(node)) return true;
    if (this.#links.get(node)?.isMerged !== true) return false;
    const others = ring!.view.members.filter(
      (other) => other !== member && (other.node === self || this.#links.get(other.node)?.isMerged === true),
    );
    return this.#heldBy(member).every((partition) => others.some((other) => holds(other, partition)));
  }

  #heldBy(member: Member): Partition[] {
    return [...this.#env.ring!.view.claims.keys()].filter((partition) => holds(member, partition));
  }
}
