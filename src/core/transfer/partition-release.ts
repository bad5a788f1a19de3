/**
 * PartitionRelease: how a former owner gives up a partition, after every owner has it. States of each
 * partition, in order:
 *
 *   asking        the owners are asked whether they hold it and serve reads: until then they may need this copy
 *   closing       this node no longer serves it; trees are compared, and every owner is sent what it lacks
 *   left quorum   this node's entry says, durably, that it does not hold the partition
 *   clearing      trees are compared once more, because a transfer that was broken off may have left records here
 *   dropped       its records are removed, page by page
 *
 * A removed node begins at `clearing` with everything that it has. A node that loses a partition before its copy is
 * complete also begins there. Limits: one round of questions, one round of exchanges and one page of RECORDS_PER_PAGE
 * at a time.
 */

import { keyOfRecord, partitionRange } from "../ring/address.ts";
import type { Replica } from "../replica/replica.ts";
import type { ScannedRecord } from "../protocol/effect.ts";
import type { NodeId, Partition, RequestId, Ticket } from "../protocol/identifiers.ts";
import type { ClusterMerge } from "../membership/cluster-merge.ts";
import type { LocalMembership } from "../membership/local-membership.ts";
import { holds, isGone, memberOf } from "../membership/membership.ts";
import type { ReleaseReply, ReleaseRequest } from "../protocol/message.ts";
import { type Ring, placementDigest } from "../ring/ring.ts";
import type { TreeExchange } from "../repair/tree-exchange.ts";
import { type Environment, scan } from "../protocol/environment.ts";

const RECORDS_PER_PAGE = 64;
/** How long to wait before something that failed is tried again. */
const RETRY_MS = 2_000;
/** A page that is still there is read again after this time, then after twice as long, up to RETRY_MS. */
const AGAIN_MS = 25;
/** The view settles for this long before the owners are asked. */
const ASK_AFTER_MS = 300;
/** Partitions in one round of exchanges. */
const ROUND_MAX = 64;

interface Question {
  /**
   * `placementDigest` of the view. A reply counts only while both sides see the same claims; otherwise two former
   * owners could let go in favour of each other.
   */
  readonly claims: number;
  readonly requests: Map<RequestId, NodeId>;
  readonly missing: Map<Partition, Set<NodeId>>;
}

/** Exchanges of some partitions with all of their owners. */
interface Round {
  readonly number: number;
  readonly what: "closing" | "clearing";
  /** The owners of each partition when the round began. */
  readonly owners: ReadonlyMap<Partition, readonly NodeId[]>;
  /** Owners with which no exchange has settled yet. A closing partition without any waits for the round's end. */
  readonly missing: Map<Partition, Set<NodeId>>;
}

export class PartitionRelease {
  readonly #env: Environment;
  readonly #replica: Pick<Replica, "dropRecord" | "dropDamaged">;
  readonly #exchange: Pick<TreeExchange, "start">;
  readonly #membership: Pick<LocalMembership, "unopened" | "leaveQuorum">;
  readonly #clusterMerge: Pick<ClusterMerge, "isApart">;
  /** Partitions that may still have records here. */
  readonly #toClear = new Set<Partition>();
  /** Those of them that can be dropped, with the owners, which have everything that is here. */
  readonly #clear = new Map<Partition, readonly NodeId[]>();
  /** Partitions that were owned at the last change of the ring. A transfer that was broken off leaves records, too. */
  #owned = new Set<Partition>();
  #question: Question | undefined;
  /** Partitions that all owners hold and serve. They are closed next. */
  readonly #released = new Set<Partition>();
  /** Until this node is no longer a quorum member for them, or the round has failed. */
  readonly #closing = new Set<Partition>();
  #round: Round | undefined;
  #rounds = 0;
  #beginning = false;
  /** This node was removed and has reacted to it. */
  #gone = false;
  #page: { readonly partition: Partition; readonly ticket: Ticket } | undefined;
  /** The first record of the last page. If it comes first again, it is not removed yet. */
  #lastFirst = "";
  #againMs = AGAIN_MS;

  constructor(
    env: Environment,
    replica: Pick<Replica, "dropRecord" | "dropDamaged">,
    exchange: Pick<TreeExchange, "start">,
    membership: Pick<LocalMembership, "unopened" | "leaveQuorum">,
    clusterMerge: Pick<ClusterMerge, "isApart">,
  ) {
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
    const { ring, self } = this.#env;
    const own = ring === undefined ? undefined : memberOf(ring.view, self);
    let held = 0;
    for (let p = 0; own !== undefined && p < (ring?.view.claims.length ?? 0); p++) if (holds(own, p)) held++;
    return held + this.#toClear.size;
  }

  get memory(): unknown {
    return {
      toClear: this.#toClear,
      clear: this.#clear,
      owned: this.#owned,
      question: this.#question,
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
   * True while this node does not serve the partition although its entry still says that it holds it. Its
   * records no longer change here, so nothing is acknowledged that the owners lack after the last exchange. A
   * write that still arrives becomes a hint for the owners.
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
        // Its copy was completed after all, and others count on it: this node has to leave the quorum first.
        if (this.#toClear.has(p)) this.#keep(p);
      } else if (this.#owned.has(p)) this.#toClear.add(p);
    }
    this.#owned = owned;
    for (const p of owned) this.#keep(p);
    this.#dropChanged(ring);
    if (this.#releasable(ring).length > 0) this.#env.timers.set("hand-over", this.#env.now + ASK_AFTER_MS);
    this.#arm();
  }

  /** A former owner asks which partitions it may give up because this node, among others, has them. */
  onRequest(from: NodeId, message: ReleaseRequest): void {
    const { ring, self } = this.#env;
    const own = ring === undefined ? undefined : memberOf(ring.view, self);
    const same = ring !== undefined && own !== undefined && placementDigest(ring.view) === message.claims;
    const partitions = same
      ? message.partitions.filter(
          (p) => p < ring.view.claims.length && holds(own, p) && ring.owns(self, p) && this.#servesReads(p),
        )
      : [];
    this.#env.send(from, { kind: "release-reply", request: message.request, partitions }, "background");
  }

  onReleaseReply(from: NodeId, message: ReleaseReply): void {
    const { ring } = this.#env;
    const question = this.#question;
    if (ring === undefined || question?.requests.get(message.request) !== from) return;
    question.requests.delete(message.request);
    if (question.claims !== placementDigest(ring.view)) {
      this.#question = undefined;
      return;
    }
    for (const partition of message.partitions) {
      const missing = question.missing.get(partition);
      if (missing?.delete(from) !== true || missing.size > 0) continue;
      question.missing.delete(partition);
      this.#released.add(partition);
    }
    // One round of exchanges for all replies. If one is lost, the timer begins the round.
    if (question.requests.size > 0) return;
    this.#question = undefined;
    this.#nextRound();
  }

  /** The exchange has ended. If it settled, the owner has everything that was here. */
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
      this.#clear.set(partition, round.owners.get(partition) ?? []);
    }
    this.#endRound();
    this.#nextPage();
    if (advanced) this.#nextRound();
  }

  /** It is durable that this node does not hold these partitions. */
  onLeftQuorum(partitions: readonly Partition[]): void {
    const { ring, self } = this.#env;
    for (const p of partitions) {
      this.#closing.delete(p);
      if (ring?.owns(self, p) === false) this.#toClear.add(p);
    }
    this.#nextRound();
    this.#arm();
  }

  /** At the start of the node: partitions that it does not hold may have records from before. */
  onStarted(): void {
    const { ring, self } = this.#env;
    const own = ring === undefined ? undefined : memberOf(ring.view, self);
    if (ring === undefined || own === undefined) return;
    this.#gone = isGone(own);
    for (let p = 0; p < ring.view.claims.length; p++) if (!holds(own, p) && !ring.owns(self, p)) this.#toClear.add(p);
    this.#arm();
  }

  onTimer(): void {
    this.#ask();
    this.#nextRound();
    this.#nextPage();
    this.#arm();
  }

  /** There is a slice of background work for a page. */
  onSlice(): void {
    this.#nextPage();
  }

  onScanned(ticket: Ticket, entries: readonly ScannedRecord[], done: boolean): boolean {
    const page = this.#page;
    if (page?.ticket !== ticket) return false;
    this.#page = undefined;
    // The ring may have changed in the meantime.
    if (!this.#clear.has(page.partition)) return true;
    if (done && entries.length === 0) {
      this.#toClear.delete(page.partition);
      this.#clear.delete(page.partition);
      this.#env.note({ what: "partition-dropped", partition: page.partition });
      this.#nextPage();
      return true;
    }
    for (const { address, record } of entries) {
      const key = keyOfRecord(address);
      // A damaged record cannot be handed over. The owners have it, this node does not.
      if (record === "damaged") this.#replica.dropDamaged(key);
      else if (typeof record !== "string") this.#replica.dropRecord(key, record.set);
    }
    const first = entries[0]?.address ?? "";
    if (first !== this.#lastFirst) {
      this.#againMs = AGAIN_MS;
      this.#nextPage();
    } else {
      // The record is not removed yet, because it had to be read first, or because the disk refuses it.
      this.#env.timers.set("hand-over", this.#env.now + this.#againMs);
      this.#againMs = Math.min(2 * this.#againMs, RETRY_MS);
    }
    this.#lastFirst = first;
    return true;
  }

  onFailed(ticket: Ticket): boolean {
    if (this.#page?.ticket !== ticket) return false;
    this.#page = undefined;
    return true;
  }

  #servesReads(partition: Partition): boolean {
    return !this.#membership.unopened.has(partition) && !this.#clusterMerge.isApart(partition);
  }

  /** Partitions that this node holds but does not own, and that all owners hold according to the view. */
  #releasable(ring: Ring): Partition[] {
    const { self } = this.#env;
    const own = memberOf(ring.view, self);
    const found: Partition[] = [];
    if (own === undefined) return found;
    for (let p = 0; p < ring.view.claims.length; p++) {
      if (!holds(own, p) || ring.owns(self, p) || this.#closing.has(p)) continue;
      if (ring.preferenceList(p).owners.every((node) => heldBy(ring, node, p))) found.push(p);
    }
    return found;
  }

  /** Asks the owners. A new round of questions replaces one that still lacks replies. */
  #ask(): void {
    const { ring } = this.#env;
    this.#question = undefined;
    const partitions = ring === undefined ? [] : this.#releasable(ring).filter((p) => !this.#released.has(p));
    if (ring === undefined || partitions.length === 0) return;
    const claims = placementDigest(ring.view);
    const question: Question = { claims, requests: new Map(), missing: new Map() };
    const byOwner = new Map<NodeId, Partition[]>();
    for (const partition of partitions) {
      const { owners } = ring.preferenceList(partition);
      if (!owners.every((owner) => this.#env.reachable(owner))) continue;
      question.missing.set(partition, new Set(owners));
      for (const owner of owners) (byOwner.get(owner) ?? byOwner.set(owner, []).get(owner)!).push(partition);
    }
    for (const [owner, asked] of byOwner) {
      const request = this.#env.nextRequest();
      if (this.#env.send(owner, { kind: "release-request", request, claims, partitions: asked }, "background"))
        question.requests.set(request, owner);
    }
    if (question.requests.size > 0) this.#question = question;
  }

  /** Begins exchanges for the partitions that were released or, if there are none, for those to be cleared. */
  #nextRound(): void {
    const { ring } = this.#env;
    if (this.#round !== undefined || ring === undefined) return;
    const what = this.#released.size > 0 ? "closing" : "clearing";
    const open = what === "closing" ? this.#released : [...this.#toClear].filter((p) => !this.#clear.has(p));
    const owners = new Map<Partition, readonly NodeId[]>();
    const byOwner = new Map<NodeId, Partition[]>();
    for (const partition of open) {
      if (owners.size >= ROUND_MAX) break;
      if (!this.#isReady(partition)) continue;
      const list = ring.ownersOf(partition);
      owners.set(partition, list);
      for (const owner of list) (byOwner.get(owner) ?? byOwner.set(owner, []).get(owner)!).push(partition);
    }
    if (what === "closing") this.#released.clear();
    if (owners.size === 0) return;
    const missing = new Map([...owners].map(([partition, list]) => [partition, new Set(list)]));
    const number = ++this.#rounds;
    this.#round = { number, what, owners, missing };
    if (what === "closing") for (const partition of owners.keys()) this.#closing.add(partition);
    // An exchange with nothing to send ends at once, before `start` returns.
    this.#beginning = true;
    for (const [owner, partitions] of byOwner)
      if (!this.#exchange.start(owner, partitions, "push", { kind: "hand-over", round: number }))
        for (const partition of partitions) this.#leaveRound(partition);
    this.#beginning = false;
    this.#endRound();
  }

  /** True when all owners can be reached and hold the partition. */
  #isReady(partition: Partition): boolean {
    const { ring } = this.#env;
    const owners = ring?.ownersOf(partition) ?? [];
    return ring !== undefined && owners.every((node) => this.#env.reachable(node) && heldBy(ring, node, partition));
  }

  /**
   * An owner is silent, or the ring has changed. If the partition was closing, this node serves it again, and has
   * missed writes in the meantime like a node that was away.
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
    // One change of the view for the whole round, because every member stores each change.
    if (round.missing.size > 0) this.#membership.leaveQuorum([...round.missing.keys()]);
    this.#arm();
  }

  /** This node owns the partition again, or others count on it. */
  #keep(partition: Partition): void {
    this.#toClear.delete(partition);
    this.#clear.delete(partition);
    this.#released.delete(partition);
    this.#leaveRound(partition);
    this.#closing.delete(partition);
    if (this.#page?.partition === partition) this.#page = undefined;
  }

  /** Drops replies and exchanges that do not include all present owners. */
  #dropChanged(ring: Ring): void {
    for (const [partition, owners] of this.#round?.owners ?? [])
      if (ring.preferenceList(partition).owners.some((owner) => !owners.includes(owner))) this.#leaveRound(partition);
    for (const partition of this.#released)
      if (!this.#releasable(ring).includes(partition)) this.#released.delete(partition);
    for (const [partition, owners] of this.#clear)
      if (ring.preferenceList(partition).owners.some((owner) => !owners.includes(owner))) this.#clear.delete(partition);
    this.#endRound();
  }

  #nextPage(): void {
    const { ring } = this.#env;
    if (this.#page !== undefined || ring === undefined) return;
    for (const partition of this.#clear.keys()) {
      if (!this.#env.mayWork("hand-over")) return;
      const range = partitionRange(partition, ring.view.claims.length);
      const { transferPageBytesMax } = this.#env.config;
      this.#page = { partition, ticket: scan(this.#env, "records", range, RECORDS_PER_PAGE, transferPageBytesMax) };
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

/** Checks the view, which may know the claim of a node before it knows the node. */
function heldBy(ring: Ring, node: NodeId, partition: Partition): boolean {
  const member = memberOf(ring.view, node);
  return member !== undefined && holds(member, partition);
}
