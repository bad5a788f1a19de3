/**
 * How a former owner releases a partition once all current owners have it. States of a partition, in order:
 *
 *   asking        the owners are asked whether they hold it and serve reads; until then they may need this copy
 *   closing       this node stops serving it; trees are compared, and each owner is sent what it lacks
 *   left quorum   this node's membership entry durably states that it no longer holds the partition
 *   clearing      trees are compared once more, because an interrupted transfer may have left records here
 *   dropped       the partition's records are deleted, page by page, unless the node keeps them as copies
 *
 * A removed node starts at `clearing` for all its data, as does a node that loses a partition before its copy is
 * complete. Limits: one round of requests, one round of exchanges and one page of RECORDS_PER_PAGE records at a time.
 *
 * A former owner is no backup. It drops its copy once the Merkle trees match, which they do until an owner has found
 * that its own record is corrupt.
 */

import { keyOfRecord, partitionRange } from "../ring/address.ts";
import type { Replica } from "../replica/replica.ts";
import type { DiskOwner } from "../protocol/disk-owner.ts";
import type { ScannedRecord } from "../protocol/effect.ts";
import type { NodeId, Partition, RequestId, Ticket } from "../protocol/identifiers.ts";
import type { ClusterMerge } from "../membership/cluster-merge.ts";
import type { LocalMembership } from "../membership/local-membership.ts";
import { holds, isGone, memberOf, stays } from "../membership/membership.ts";
import type { ReleaseReply, ReleaseRequest } from "../protocol/message.ts";
import type { Ring } from "../ring/ring.ts";
import { placementDigest } from "../ring/placement-digest.ts";
import { tokenShares } from "../ring/token-claims.ts";
import { hasBacklog } from "../load/silence.ts";
import type { TreeExchange } from "../repair/tree-exchange.ts";
import { type Environment, scan } from "../protocol/environment.ts";

const RECORDS_PER_PAGE = 64;
/** The retry delay after a failure. */
const RETRY_MS = 2_000;
/** The initial delay before rereading a page whose records are not deleted yet. It doubles up to RETRY_MS. */
const AGAIN_MS = 25;
/** How long the view must be stable before the owners are asked. */
const ASK_AFTER_MS = 300;
/** The maximum number of partitions in one round of exchanges. */
const ROUND_MAX = 64;

interface ReleaseQuery {
  /**
   * The `placementDigest` of the view. A reply is valid only while both sides see the same claims. Otherwise two former
   * owners could each release the partition to the other.
   */
  readonly claims: number;
  readonly requests: Map<RequestId, NodeId>;
  readonly missing: Map<Partition, Set<NodeId>>;
}

/** One round of tree exchanges between this node and all owners of some partitions. */
interface Round {
  readonly number: number;
  readonly what: "closing" | "clearing";
  /** The owners of each partition when the round began. */
  readonly owners: ReadonlyMap<Partition, readonly NodeId[]>;
  /** Owners whose exchange has not settled yet. A closing partition with none left waits for the round to end. */
  readonly missing: Map<Partition, Set<NodeId>>;
}

export interface ReleaseActions {
  /** Whether records stay on the disk once their owners have them (`extensions/copies`). */
  keepsCopies(): boolean;
  /** The owners have all records that this node has of the partition. */
  handedOver(partition: Partition): void;
}
const KEEPS_NOTHING: ReleaseActions = { keepsCopies: () => false, handedOver: () => {} };

export class PartitionRelease implements DiskOwner {
  readonly #env: Environment;
  readonly #replica: Pick<Replica, "dropRecord" | "dropDamaged">;
  readonly #exchange: Pick<TreeExchange, "start">;
  readonly #membership: Pick<LocalMembership, "unopened" | "leaveQuorum">;
  readonly #clusterMerge: Pick<ClusterMerge, "isApart">;
  readonly #node: ReleaseActions;
  /** Partitions that may still have records here. */
  readonly #toClear = new Set<Partition>();
  /** The subset of `#toClear` that is safe to drop, with the owners that are known to have all of its local records. */
  readonly #clear = new Map<Partition, readonly NodeId[]>();
  /** The partitions owned as of the last ring change. Tracked because an interrupted transfer also leaves records. */
  #owned = new Set<Partition>();
  #query: ReleaseQuery | undefined;
  /** Partitions that all owners hold and serve. They are closed next. */
  readonly #released = new Set<Partition>();
  /** Partitions being closed, until this node has left their quorum or the round has failed. */
  readonly #closing = new Set<Partition>();
  #round: Round | undefined;
  #rounds = 0;
  #beginning = false;
  /** True once this node has handled its own removal. */
  #gone = false;
  #page: { readonly partition: Partition; readonly ticket: Ticket } | undefined;
  /** The first address of the previous page. If it comes first again, that record has not been deleted yet. */
  #lastFirst = "";
  #againMs = AGAIN_MS;

  constructor(
    env: Environment,
    replica: Pick<Replica, "dropRecord" | "dropDamaged">,
    exchange: Pick<TreeExchange, "start">,
    membership: Pick<LocalMembership, "unopened" | "leaveQuorum">,
    clusterMerge: Pick<ClusterMerge, "isApart">,
    actions = KEEPS_NOTHING,
  ) {
    this.#node = actions;
    this.#env = env;
    this.#replica = replica;
    this.#exchange = exchange;
    this.#membership = membership;
    this.#clusterMerge = clusterMerge;
  }

  /** Partitions that are being closed, and those that can be cleared now. */
  get size(): number {
    return this.#closing.size + [...this.#toClear].filter((partition) => this.#isReady(partition)).length;
  }

  /** Partitions that this node holds, and those that may still have records here. */
  get remaining(): number {
    const { ring } = this.#env;
    return (ring === undefined ? 0 : this.#heldPartitions(ring).length) + this.#toClear.size;
  }

  get memory(): unknown {
    return {
      toClear: this.#toClear,
      clear: this.#clear,
      owned: this.#owned,
      question: this.#query,
      released: this.#released,
      closing: this.#closing,
      round: this.#round,
      rounds: this.#rounds,
      lastFirst: this.#lastFirst,
      againMs: this.#againMs,
      gone: this.#gone,
      page: this.#page,
    };
  }

  /**
   * True while this node has stopped serving the partition although its entry still says that it holds it. The local
   * records no longer change, so this node acknowledges nothing that the owners would lack after the final exchange. A
   * write that still arrives is stored as a hint for the owners.
   */
  isClosing(partition: Partition): boolean {
    return this.#closing.has(partition);
  }

  onRing(): void {
    const { ring, self } = this.#env;
    const own = ring === undefined ? undefined : memberOf(ring.view, self);
    if (ring === undefined || own === undefined) return;
    const owned = new Set<Partition>();
    if (isGone(own) && !this.#gone) this.onStarted();
    for (let p = 0; p < ring.view.claims.length; p++) {
      if (ring.owns(self, p)) owned.add(p);
      else if (holds(own, p)) {
        // The copy was completed after all and other nodes count on it, so this node must leave the quorum first.
        if (this.#toClear.has(p)) this.#cancelRelease(p);
      } else if (this.#owned.has(p)) this.#toClear.add(p);
    }
    this.#owned = owned;
    for (const p of owned) this.#cancelRelease(p);
    this.#dropChanged(ring);
    if (this.#releasable(ring).length > 0) this.#env.timers.set("hand-over", this.#env.now + ASK_AFTER_MS);
    this.#arm();
  }

  /** Tells a former owner which of the requested partitions this node owns, holds and serves. */
  onRequest(from: NodeId, message: ReleaseRequest): void {
    const { ring, self } = this.#env;
    const same = ring !== undefined && placementDigest(ring.view) === message.claims;
    const partitions = same
      ? message.partitions.filter(
          (p) => p < ring.view.claims.length && heldBy(ring, self, p) && ring.owns(self, p) && this.#servesReads(p),
        )
      : [];
    this.#env.send(from, { kind: "release-reply", request: message.request, partitions }, "background");
  }

  onReleaseReply(from: NodeId, message: ReleaseReply): void {
    const { ring } = this.#env;
    const question = this.#query;
    if (ring === undefined || question?.requests.get(message.request) !== from) return;
    question.requests.delete(message.request);
    if (question.claims !== placementDigest(ring.view)) {
      this.#query = undefined;
      return;
    }
    for (const partition of message.partitions) {
      const missing = question.missing.get(partition);
      if (missing?.delete(from) !== true || missing.size > 0) continue;
      question.missing.delete(partition);
      this.#released.add(partition);
    }
    // Wait for all replies, so that one round of exchanges covers them. If a reply is lost, the timer starts the round.
    if (question.requests.size > 0) return;
    this.#query = undefined;
    this.#nextRound();
  }

  /** Called when an exchange ends. If it settled, the owner has everything that this node had. */
  onExchanged(owner: NodeId, partitions: readonly Partition[], number: number, settled: boolean): void {
    const round = this.#round;
    if (round?.number !== number) return;
    let advanced = false;
    for (const partition of partitions) {
      const missing = round.missing.get(partition);
      if (missing?.has(owner) !== true) continue;
      if (!settled) {
        this.#leaveRound(partition);
        continue;
      }
      missing.delete(owner);
      if (missing.size > 0) continue;
      advanced = true;
      if (round.what === "closing") continue;
      round.missing.delete(partition);
      if (this.#node.keepsCopies()) {
        this.#toClear.delete(partition);
        this.#node.handedOver(partition);
      } else this.#clear.set(partition, round.owners.get(partition) ?? []);
    }
    this.#endRound();
    this.#nextPage();
    if (advanced) this.#nextRound();
  }

  /** Called once this node's entry durably states that it no longer holds these partitions. */
  onLeftQuorum(partitions: readonly Partition[]): void {
    const { ring, self } = this.#env;
    for (const p of partitions) {
      this.#closing.delete(p);
      if (ring?.owns(self, p) === false) this.#toClear.add(p);
    }
    this.#nextRound();
    this.#arm();
  }

  /** Called at startup, and when the node stops keeping copies. Partitions that it does not hold may have records. */
  onStarted(): void {
    const { ring, self } = this.#env;
    const own = ring === undefined ? undefined : memberOf(ring.view, self);
    if (ring === undefined || own === undefined) return;
    this.#gone = isGone(own);
    for (let p = 0; p < ring.view.claims.length; p++) if (!holds(own, p) && !ring.owns(self, p)) this.#toClear.add(p);
    this.#arm();
  }

  /** A record has been stored in a partition that this node may have cleared, or be about to drop. */
  onStray(partition: Partition): void {
    const { ring, self } = this.#env;
    if (ring === undefined || ring.owns(self, partition) || heldBy(ring, self, partition)) return;
    this.#cancelRelease(partition);
    this.#toClear.add(partition);
    this.#endRound();
    this.#arm();
  }

  onTimer(): void {
    this.#queryOwners();
    this.#nextRound();
    this.#nextPage();
    this.#arm();
  }

  /** Called when a slice of background work is available for a page. */
  onSlice(): void {
    this.#nextPage();
  }

  onScanned(ticket: Ticket, entries: readonly ScannedRecord[], done: boolean): void {
    const page = this.#page;
    if (page?.ticket !== ticket) return;
    this.#page = undefined;
    // The ring may have changed in the meantime.
    if (!this.#clear.has(page.partition)) return;
    if (done && entries.length === 0) {
      this.#toClear.delete(page.partition);
      this.#clear.delete(page.partition);
      this.#env.note({ what: "partition-dropped", partition: page.partition });
      this.#nextPage();
      return;
    }
    for (const { address, record } of entries) {
      const key = keyOfRecord(address);
      // A corrupt record cannot be handed over. The owners have their own copies, and this one is unusable.
      if (record === "damaged") this.#replica.dropDamaged(key);
      else if (typeof record !== "string") this.#replica.dropRecord(key, record.set);
    }
    const first = entries[0]?.address ?? "";
    if (first !== this.#lastFirst) {
      this.#againMs = AGAIN_MS;
      this.#nextPage();
    } else {
      // The record has not been deleted yet, either because it had to be read first or because the disk refuses.
      this.#env.timers.set("hand-over", this.#env.now + this.#againMs);
      this.#againMs = Math.min(2 * this.#againMs, RETRY_MS);
    }
    this.#lastFirst = first;
  }

  onFailed(ticket: Ticket): void {
    if (this.#page?.ticket !== ticket) return;
    this.#page = undefined;
  }

  #servesReads(partition: Partition): boolean {
    return !this.#membership.unopened.has(partition) && !this.#clusterMerge.isApart(partition);
  }

  /** Partitions that this node holds but does not own, and that all owners hold according to the view. */
  #releasable(ring: Ring): Partition[] {
    return this.#heldPartitions(ring).filter(
      (p) => !ring.owns(this.#env.self, p) && !this.#closing.has(p) && isHeldByOwners(ring, p),
    );
  }

  #heldPartitions(ring: Ring): Partition[] {
    const own = memberOf(ring.view, this.#env.self);
    return own === undefined ? [] : [...ring.view.claims.keys()].filter((p) => holds(own, p));
  }

  /** Asks the owners whether they serve the releasable partitions. Supersedes any request that still lacks replies. */
  #queryOwners(): void {
    const { ring } = this.#env;
    // The reply to a new request would wait behind the same backlog, and be superseded in its turn.
    if ([...(this.#query?.requests.values() ?? [])].some((owner) => hasBacklog(this.#env, owner))) return;
    this.#query = undefined;
    if (ring === undefined) return;
    const partitions = this.#releasable(ring).filter((p) => !this.#released.has(p) && this.#isReady(p));
    if (partitions.length === 0) return;
    const claims = placementDigest(ring.view);
    const question: ReleaseQuery = { claims, requests: new Map(), missing: new Map() };
    const byOwner = new Map<NodeId, Partition[]>();
    for (const partition of partitions) {
      const owners = ring.ownersOf(partition);
      question.missing.set(partition, new Set(owners));
      for (const owner of owners) (byOwner.get(owner) ?? byOwner.set(owner, []).get(owner)!).push(partition);
    }
    for (const [owner, asked] of byOwner) {
      const request = this.#env.nextRequest();
      if (this.#env.send(owner, { kind: "release-request", request, claims, partitions: asked }, "background"))
        question.requests.set(request, owner);
    }
    if (question.requests.size > 0) this.#query = question;
  }

  /** Begins exchanges for the partitions that were released or, if there are none, for those to be cleared. */
  #nextRound(): void {
    const { ring } = this.#env;
    if (this.#round !== undefined || ring === undefined) return;
    const what = this.#released.size > 0 ? "closing" : "clearing";
    const open = what === "closing" ? this.#released : [...this.#toClear].filter((p) => !this.#clear.has(p));
    const owners = new Map<Partition, readonly NodeId[]>();
    const missing = new Map<Partition, Set<NodeId>>();
    const byOwner = new Map<NodeId, Partition[]>();
    for (const partition of open) {
      if (owners.size >= ROUND_MAX) break;
      if (!this.#isReady(partition)) continue;
      const list = ring.ownersOf(partition);
      owners.set(partition, list);
      missing.set(partition, new Set(list));
      if (what === "closing") this.#closing.add(partition);
      for (const owner of list) (byOwner.get(owner) ?? byOwner.set(owner, []).get(owner)!).push(partition);
    }
    if (what === "closing") this.#released.clear();
    if (owners.size === 0) return;
    const number = ++this.#rounds;
    this.#round = { number, what, owners, missing };
    // An exchange with nothing to send ends synchronously, before `start` returns.
    this.#beginning = true;
    for (const [owner, partitions] of byOwner)
      if (!this.#exchange.start(owner, partitions, "push", { kind: "hand-over", round: number }))
        for (const partition of partitions) this.#leaveRound(partition);
    this.#beginning = false;
    this.#endRound();
  }

  /** True when no owner is still to come, and all owners can be reached and hold the partition. */
  #isReady(partition: Partition): boolean {
    const { ring } = this.#env;
    return (
      ring !== undefined &&
      isHeldByOwners(ring, partition) &&
      ring.ownersOf(partition).every((node) => this.#env.reachable(node))
    );
  }

  /**
   * Removes a partition from the round because an owner is unresponsive or the ring changed. If it was closing, this
   * node serves it again, having missed the writes in between like a node that was briefly away.
   */
  #leaveRound(partition: Partition): void {
    if (this.#round?.missing.delete(partition) === true && this.#round.what === "closing")
      this.#closing.delete(partition);
  }

  #endRound(): void {
    const round = this.#round;
    if (this.#beginning || round === undefined) return;
    for (const owners of round.missing.values()) if (owners.size > 0) return;
    this.#round = undefined;
    // Make one view change for the whole round, because every member has to store each change.
    if (round.missing.size > 0) this.#membership.leaveQuorum([...round.missing.keys()]);
    this.#arm();
  }

  /** Cancels the release, because this node owns the partition again or other nodes count on its copy. */
  #cancelRelease(partition: Partition): void {
    this.#toClear.delete(partition);
    this.#clear.delete(partition);
    this.#released.delete(partition);
    this.#leaveRound(partition);
    this.#closing.delete(partition);
    if (this.#page?.partition === partition) this.#page = undefined;
  }

  /** Discards replies and exchanges that do not cover all current owners. */
  #dropChanged(ring: Ring): void {
    const isOutdated = (partition: Partition, owners: readonly NodeId[]) =>
      awaitsOwner(ring, partition) || ring.ownersOf(partition).some((owner) => !owners.includes(owner));
    for (const [partition, owners] of this.#round?.owners ?? [])
      if (isOutdated(partition, owners)) this.#leaveRound(partition);
    for (const partition of this.#released)
      if (!this.#releasable(ring).includes(partition)) this.#released.delete(partition);
    for (const [partition, owners] of this.#clear) if (isOutdated(partition, owners)) this.#clear.delete(partition);
    this.#endRound();
  }

  #nextPage(): void {
    const { ring } = this.#env;
    if (this.#page !== undefined || ring === undefined) return;
    for (const partition of this.#clear.keys()) {
      if (!this.#env.mayWork("hand-over")) return;
      const range = partitionRange(partition, ring.view.claims.length);
      const { transferPageBytesMax } = this.#env.config;
      this.#page = {
        partition,
        ticket: scan(this.#env, this, "records", range, RECORDS_PER_PAGE, transferPageBytesMax),
      };
      return;
    }
  }

  #arm(): void {
    const { ring, timers, now } = this.#env;
    if (timers.has("hand-over")) return;
    if (this.#toClear.size > 0 || (ring !== undefined && this.#releasable(ring).length > 0))
      timers.set("hand-over", now + RETRY_MS);
  }
}

/**
 * Whether the partition has fewer than N owners only because a member has lost all its tokens to concurrent claims.
 * Releasing it then would leave too few copies. The wait ends because `claimsAfterGiving` serves every member whose
 * share is at least one token.
 */
function awaitsOwner(ring: Ring, partition: Partition): boolean {
  const { members, claims, parameters } = ring.view;
  const owners = ring.ownersOf(partition);
  if (owners.length >= parameters.n || parameters.placement !== 3) return false;
  const shares = tokenShares(members.filter(stays), claims.length, parameters.n);
  return [...shares].some(([node, share]) => share >= 1 && !owners.includes(node));
}

function isHeldByOwners(ring: Ring, partition: Partition): boolean {
  return !awaitsOwner(ring, partition) && ring.ownersOf(partition).every((node) => heldBy(ring, node, partition));
}

/** Whether the view says that `node` holds the partition. The view may contain a node's claim before its entry. */
function heldBy(ring: Ring, node: NodeId, partition: Partition): boolean {
  const member = memberOf(ring.view, node);
  return member !== undefined && holds(member, partition);
}
