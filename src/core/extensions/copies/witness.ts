/**
 * Records up to when the ring has had the writes of each member that goes away (`ClusterState.heard`). The signaling
 * server knows when that member was last online, so together they tell whether it may have data that the others lack.
 *
 * The record only says that the member's writes were with the members that were present then. Each of those is either
 * still present, or must have such a record itself. So if all absent members have one, the present ones have all data.
 *
 * A link can be dead for a long time before anybody notices, so a record needs one of two kinds of evidence:
 *
 * - **A farewell.** A closing member whose outbox is empty sends the sum of its Merkle roots. A whole member whose own
 *   sum is or was the same has all its records. That covers the member's visit to its end.
 * - **The last message** of a member that was in step. That covers a visit only if the server has lost the member even
 *   earlier, as it may when a device goes to sleep.
 *
 * A cluster with a keeping server needs none of this.
 * Limits: one entry for each reachable member, TOTALS_MAX sums, and as many farewells.
 */

import { LatestMap } from "../../../base/bounded-map.ts";
import type { ClusterMerge } from "../../dynamo/membership/cluster-merge.ts";
import type { ClusterState } from "../../dynamo/membership/cluster-state.ts";
import type { FailureDetector } from "../../dynamo/membership/failure-detector.ts";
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
import type { Farewell } from "../../dynamo/protocol/message.ts";
import type { Digest, MerkleForest } from "../../dynamo/repair/merkle-forest.ts";
import type { Copies } from "./copies.ts";

/** A message was sent before it arrived, so its time is lowered by this. It is rounded too, so that members agree. */
const TRANSIT_MS: Millis = 1_000;
/** The end of a merge (`cluster-merge.ts`) causes no review, so a member that is not in step is checked this often. */
const REVIEW_MS: Millis = 2_000;
/** How often a farewell is checked whose records are being stored. */
const STORING_MS: Millis = 20;
/** A member that closes lacks only the writes that were on their way to it. */
const TOTALS_MAX = 256;

export interface WitnessParts {
  readonly copies: Pick<Copies, "hasSynced" | "isCurrent" | "isWhole" | "pulledFrom" | "wake">;
  readonly forest: Pick<MerkleForest, "begun" | "doubts" | "settledUpTo" | "total">;
  readonly membership: Pick<LocalMembership, "setState">;
  readonly merge: Pick<ClusterMerge, "isComparing">;
  readonly detector: Pick<FailureDetector, "heardMsAgo">;
}

export class Witness {
  readonly #env: Environment;
  readonly #parts: WitnessParts;
  /** Since when each member has been reachable, and whether it has handed in what it had before. */
  readonly #links = new Map<NodeId, { readonly since: Millis; isMerged: boolean }>();
  /** The latest sums of this node's roots, each with the number of the store that has led to it. */
  readonly #totals = new LatestMap<Digest, number>(TOTALS_MAX);
  /** The farewells of members whose last records this node has not stored yet. */
  readonly #farewells = new LatestMap<NodeId, Farewell>(TOTALS_MAX);
  /** The signaling server's time minus this node's. Undefined until the host has reported it. */
  #offsetMs: Millis | undefined;

  constructor(env: Environment, parts: WitnessParts) {
    this.#env = env;
    this.#parts = parts;
  }

  get size(): number {
    return this.#links.size;
  }

  get memory(): unknown {
    if (this.#env.config.copyBytesMax === 0) return undefined;
    return [this.#links, [...this.#totals], [...this.#farewells], this.#offsetMs];
  }

  /** The reachable members whose earlier writes this node, or else the ring, is known to have. */
  get inStep(): NodeId[] {
    return [...this.#links.keys()].filter((node) => this.#isInStep(node));
  }

  onSignalingTime(at: Millis, heard?: ClusterState["heard"]): void {
    this.#offsetMs = at - this.#env.now;
    if (heard !== undefined && this.#env.ring !== undefined) this.#parts.membership.setState({ heard });
  }

  onPeerUp(node: NodeId): void {
    if (this.#env.config.copyBytesMax === 0 || this.#links.has(node)) return;
    this.#links.set(node, { since: this.#env.now, isMerged: false });
    this.#farewells.delete(node);
    this.#parts.copies.wake();
  }

  /** The links may have died at any time while this node was suspended. */
  onClockJump(): void {
    for (const node of this.#links.keys()) this.#links.set(node, { since: this.#env.now, isMerged: false });
  }

  /** The store of a record begins. */
  onChanged(): void {
    const { copies, forest } = this.#parts;
    if (!copies.isWhole || forest.doubts > 0) return this.#totals.clear();
    if (!this.#totals.has(forest.total)) this.#totals.set(forest.total, forest.begun);
    for (const { total } of this.#farewells.values()) if (total === forest.total) copies.wake(STORING_MS);
  }

  /** The sums have included a record that is not on the disk. */
  onStoreFailed(): void {
    this.#totals.clear();
  }

  /** See the event `closing`. */
  sendFarewell(at: Millis | undefined): void {
    if (this.#env.ring === undefined || !this.#isNeeded) return;
    const farewell = { kind: "farewell", total: this.#parts.forest.total, at } as const;
    for (const node of this.#links.keys()) this.#env.send(node, farewell, "foreground");
  }

  onFarewell(node: NodeId, farewell: Farewell): void {
    const { copies } = this.#parts;
    if (!this.#links.has(node) || !this.#isInStep(node) || !this.#isNeeded) return;
    if (copies.isWhole ? copies.pulledFrom(node) === farewell.total : this.#isHeldByOthers(node))
      return this.#accept(node, farewell);
    if (copies.isWhole) this.#farewells.set(node, farewell);
    this.#reviewFarewells();
  }

  /** Must be called before `Copies.onPeerDown`. */
  onPeerDown(node: NodeId): void {
    const { copies, detector, membership } = this.#parts;
    const silentMs = detector.heardMsAgo(node);
    const wasInStep = this.#links.has(node) && (copies.isWhole ? copies.isCurrent(node) : this.#isHeldByOthers(node));
    this.#links.delete(node);
    if (!wasInStep || silentMs === undefined || this.#offsetMs === undefined) return;
    if (this.#farewells.has(node) || !this.#isNeeded) return;
    const until = (Math.floor((this.#env.now - silentMs + this.#offsetMs) / TRANSIT_MS) - 1) * TRANSIT_MS;
    if (until > 0) membership.setState({ heard: [{ node, until, isFinal: false }] });
  }

  /**
   * A node that is not whole cannot compare everything itself. It takes a member to have handed in its writes once that
   * has released its former partitions, and has had the time to compare the others with their holders.
   */
  review(): void {
    const { ring, now, config } = this.#env;
    if (ring === undefined || !this.#isNeeded) return;
    const { copies, merge } = this.#parts;
    this.#reviewFarewells();
    for (const [node, link] of this.#links) {
      const member = memberOf(ring.view, node);
      if (link.isMerged || member === undefined || isGone(member) || member.capacity === 0) continue;
      const leftMs = link.since + config.antiEntropyMs - now;
      if (copies.isWhole) link.isMerged = copies.isCurrent(node);
      else if (leftMs > 0) copies.wake(leftMs);
      else if (!merge.isComparing && this.#heldBy(member).every((partition) => ring.owns(node, partition))) {
        link.isMerged = true;
        this.#env.note({ what: "in-step", peer: node });
      } else copies.wake(REVIEW_MS);
    }
  }

  get #isNeeded(): boolean {
    return !remainingMembers(this.#env.ring!.view).some(isKeeper);
  }

  #isInStep(node: NodeId): boolean {
    return this.#links.get(node)?.isMerged === true || this.#parts.copies.hasSynced(node);
  }

  #reviewFarewells(): void {
    const { copies, forest } = this.#parts;
    // A node that has dropped its copies no longer has what it had at those sums.
    if (!copies.isWhole) for (const known of [this.#totals, this.#farewells]) known.clear();
    for (const [node, farewell] of [...this.#farewells]) {
      const isSame = farewell.total === forest.total && forest.doubts === 0;
      const store = this.#totals.get(farewell.total) ?? (isSame ? forest.begun : undefined);
      if (store === undefined) continue;
      if (forest.settledUpTo(store)) this.#accept(node, farewell);
      else copies.wake(STORING_MS);
    }
  }

  #accept(node: NodeId, { at }: Farewell): void {
    this.#farewells.delete(node);
    this.#env.note({ what: "heard", peer: node });
    if (at !== undefined) this.#parts.membership.setState({ heard: [{ node, until: at, isFinal: true }] });
  }

  /** Beyond the budget, a member's writes have gone to the other holders of its partitions. */
  #isHeldByOthers(node: NodeId): boolean {
    const { ring, self } = this.#env;
    const member = ring && memberOf(ring.view, node);
    if (member === undefined || this.#links.get(node)?.isMerged !== true) return false;
    const others = ring!.view.members.filter(
      (other) => other !== member && (other.node === self || this.#links.get(other.node)?.isMerged === true),
    );
    return this.#heldBy(member).every((partition) => others.some((other) => holds(other, partition)));
  }

  #heldBy(member: Member): Partition[] {
    return [...this.#env.ring!.view.claims.keys()].filter((partition) => holds(member, partition));
  }
}
