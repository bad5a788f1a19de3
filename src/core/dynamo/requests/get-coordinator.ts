/**
 * Coordinates gets (paper, sections 4.5 and 5). Each get is a state machine:
 *
 *   collecting  The key's quorum members are asked, including this node, and their replies are merged as they arrive.
 *               A fallback replaces each member that is down or fails (sloppy quorum, section 4.6).
 *   answered    R replies have arrived, and the client has all concurrent versions and their context. The get goes on
 *               collecting the other replies, for at most `readRepairMs`.
 *   done        The members whose replies were stale have been sent the merged record (read repair). A get that cannot
 *               reach R replies fails, and comes here directly.
 *
 * Three optimizations change whom the first state asks, and for what. Under load, a partial read asks only R members
 * until one of them fails or is late (`read-targets.ts`). If replies are unusually late, a hedged read asks fallbacks
 * early (`hedging.ts`). A digest read avoids downloading a record that this node already has (`digest-read.ts`).
 *
 * Limits: `requestsMax` gets, each with a timeout that progress on a slow link renews.
 */

import { assert } from "../../../base/assert.ts";
import { InFlightMap } from "../../../base/in-flight-map.ts";
import { type DvvSet, EMPTY, equal } from "../replica/dvvset.ts";
import { mergeCopies } from "../replica/forks.ts";
import type { ClientRequests } from "./client-requests.ts";
import { type DeferredReply, DigestRead } from "./digest-read.ts";
import { hasBacklog, hasMoved, isInTransit, isSlowLink, pauseMsMax } from "../load/silence.ts";
import { BULK_ABOVE_BYTES, PROGRESS_EVERY_MS } from "../protocol/link-progress.ts";
import { recordBytes } from "../replica/record-size.ts";
import { HEDGE_AFTER_MS_MIN, type Hedging } from "./hedging.ts";
import type { Key, Millis, NodeId, RequestId } from "../protocol/identifiers.ts";
import type { ReplicaGetReply, RequestFailure, RequestReport } from "../protocol/message.ts";
import { type Outcome, Tally, bothOf, quorumOf } from "./quorum.ts";
import { type RequestState, advance, isAwaited } from "./request-state.ts";
import type { ReadTargets } from "./read-targets.ts";
import { type Quorum, ownersNeeded } from "./request-quorum.ts";
import type { Digest } from "../repair/merkle-forest.ts";
import type { Replica } from "../replica/replica.ts";
import type { ReplicaServer } from "../replica/replica-server.ts";
import { type ReportedAge, greatestAges, withAges } from "../replica/write-ages.ts";
import type { PreferenceList, Ring } from "../ring/ring.ts";
import type { Completion, Environment } from "../protocol/environment.ts";
import type { Timer } from "../protocol/timers.ts";

/** The retry interval for a needed holder that is not serving reads yet, and the time limit if its links are fast. */
const NOT_YET_AGAIN_MS: Millis = 100;
const NOT_YET_MS_MAX: Millis = 1_500;

interface Get {
  state: RequestState;
  readonly request: RequestId;
  readonly key: Key;
  readonly startedAt: Millis;
  /** The quorum members that a partial read has not asked. */
  standby: readonly NodeId[];
  /** When the last quorum members were asked. Their time to reply counts from here. */
  askedAt: Millis;
  deadline: Millis;
  timer: Timer | undefined;
  readonly digests: DigestRead;
  readonly r: number;
  readonly n: number;
  /** For R: the nodes whose replies count, and how many are needed. */
  readonly tally: Tally;
  /** The quorum members, as seen by this node or by any node that has replied. */
  readonly counted: Set<NodeId>;
  /**
   * For PR: counts the nodes that report that they own and hold the partition. Fallbacks cannot replace them, so the
   * get fails as soon as too few are left. After a "moved" reply, it first waits to learn the new owners.
   */
  readonly owners: Tally;
  readonly asked: Set<NodeId>;
  /** The number of local replica reads in flight. */
  ownReads: number;
  /**
   * The fallbacks that were asked early, and whether each has replied.
   *
   * Their records are merged immediately, but their replies count only after a quorum member has disconnected, failed,
   * or been silent for `slowReplyMs`. If they counted immediately, a short pause of two owners would make a read miss a
   * write that both had acknowledged. Hedging thus saves a round trip when a member is given up, but never weakens the
   * quorum.
   */
  readonly reserve: Map<NodeId, boolean>;
  readonly sent: Map<RequestId, { readonly node: NodeId; readonly at: Millis; readonly has: Digest | undefined }>;
  /** The record of each node that has replied; empty if the node's disk failed or its record is corrupt. */
  readonly replies: Map<NodeId, DvvSet>;
  merged: DvvSet;
  readonly ages: ReportedAge[];
  /** The node that replied first. It is preferred as the coordinator of the next put (paper, section 5). */
  first: NodeId | undefined;
  /** Whether a quorum member has replied. Fallbacks alone cannot establish that a key does not exist. */
  hasMemberReplied: boolean;
  /** A node has replied "moved": it is no longer a quorum member, and this node will soon learn its replacement. */
  awaitsNewRing: boolean;
  /** Quorum members that replied "moved". They may simply not be serving reads yet. */
  readonly notYet: Set<NodeId>;
  /** The members in `notYet` are to be asked again when the timer fires. */
  isRetryDue: boolean;
}

export class GetCoordinator {
  readonly #env: Environment;
  readonly #hedging: Hedging;
  readonly #targets: ReadTargets;
  readonly #replica: Pick<Replica, "merge" | "peek" | "ages">;
  readonly #server: Pick<ReplicaServer, "readOwn" | "largeWriteAt">;
  readonly #clients: Pick<ClientRequests, "onAnswer" | "onProgress">;
  readonly #served: (key: Key) => void;
  readonly #gets = new InFlightMap<RequestId, Get>();
  readonly #bySent = new InFlightMap<RequestId, Get>();

  /** `served` is called before each read of this node's own replica. */
  constructor(
    env: Environment,
    hedging: Hedging,
    targets: ReadTargets,
    replica: Pick<Replica, "merge" | "peek" | "ages">,
    server: Pick<ReplicaServer, "readOwn" | "largeWriteAt">,
    clients: Pick<ClientRequests, "onAnswer" | "onProgress">,
    served: (key: Key) => void,
  ) {
    this.#env = env;
    this.#hedging = hedging;
    this.#targets = targets;
    this.#replica = replica;
    this.#server = server;
    this.#clients = clients;
    this.#served = served;
  }

  get size(): number {
    return this.#gets.size;
  }

  /** Whether a get of the key is in flight. */
  concerns(key: Key): boolean {
    return [...this.#gets.values()].some((get) => get.key === key);
  }

  /** Returns a function that tells whether all gets that are in flight now have ended. */
  watch(): () => boolean {
    const requests = [...this.#gets.keys()];
    return () => !requests.some((request) => this.#gets.has(request));
  }

  /** The key of the get that has sent this request to a replica. */
  keyOf(sent: RequestId): Key | undefined {
    return this.#bySent.get(sent)?.key;
  }

  get memory(): unknown {
    return [...this.#gets.values()].map(({ timer: _, ...get }) => ({
      ...get,
      tally: get.tally.memory,
      owners: get.owners.memory,
      digests: get.digests.memory,
    }));
  }

  /**
   * Starts a get, and returns the kind of read. `request` is a local request id; `ClientRequests.onAnswer` is called
   * with it exactly once.
   */
  start(request: RequestId, key: Key, quorum: Quorum, list: PreferenceList, timeoutMs: Millis): "full" | "partial" {
    const { self, now } = this.#env;
    const { n, replicas: r } = quorum;
    const standby = this.#targets.standbyOf(list, quorum);
    const get: Get = {
      state: "collecting",
      request,
      key,
      startedAt: now,
      standby,
      askedAt: now,
      deadline: now + timeoutMs,
      timer: undefined,
      digests: new DigestRead(key, this.#replica.peek(key), list.counted.includes(self), standby.length > 0),
      r,
      n,
      tally: new Tally(quorumOf(r, n, list.counted.length)),
      counted: new Set(list.counted),
      owners: new Tally(ownersNeeded(quorum.owners, list.owners.length, this.#env.ring?.view)),
      asked: new Set(),
      ownReads: 0,
      reserve: new Map(),
      sent: new Map(),
      replies: new Map(),
      merged: EMPTY,
      ages: [],
      first: undefined,
      hasMemberReplied: false,
      awaitsNewRing: false,
      notYet: new Set(),
      isRetryDue: false,
    };
    this.#gets.set(request, get);
    this.#hedging.earn();
    this.#askMembers(
      get,
      list,
      standby.length === 0 ? list.counted : list.counted.filter((node) => !standby.includes(node)),
    );
    this.#evaluate(get);
    return standby.length === 0 ? "full" : "partial";
  }

  #askMembers(get: Get, list: PreferenceList, members: readonly NodeId[]): void {
    const { self, now } = this.#env;
    const { slowReplyMs } = this.#env.config;
    const delayMs = this.#hedging.delayMs("replica-get", HEDGE_AFTER_MS_MIN, slowReplyMs, slowReplyMs);
    get.askedAt = now;
    this.#setTimer(get, "get-slow", now + delayMs);
    for (const node of members) {
      if (!this.#ask(get, node)) {
        this.#askFallback(get, list);
        continue;
      }
      if (list.owners.includes(node)) get.owners.ask(node);
      if (this.#env.slow(node)) this.#askReserve(get, list);
    }
    // This node is not an owner, but may have hints for the key.
    if (!list.owners.includes(self) && !get.asked.has(self) && get.tally.outcome() === "unreachable")
      this.#ask(get, self);
  }

  /** Turns a partial read into a full one. Everything that a get does about a failure starts with this. */
  #askStandby(get: Get): void {
    const { standby } = get;
    if (standby.length === 0 || !isAwaited(get)) return;
    get.standby = [];
    this.#askMembers(get, this.#env.listOf(get.key)!, standby);
  }

  onCompletion(completion: Completion): void {
    const { origin } = completion;
    const get = origin.kind === "get" ? this.#gets.get(origin.request) : undefined;
    if (get === undefined || completion.kind !== "read") return;
    // The local replica was read again after this node became a quorum member. Only the last read counts.
    if (--get.ownReads > 0) return;
    const { self, now } = this.#env;
    const isOwner = this.#env.listOf(get.key)?.owners.includes(self) === true;
    for (const age of this.#replica.ages.of(get.key, completion.set, now)) get.ages.push({ ...age, heardAt: now });
    this.#countReply(get, self, completion.outcome, isOwner, completion.set);
    this.#onDeferred(get.digests.onOwnCopy(completion.set));
  }

  onReply(from: NodeId, reply: ReplicaGetReply): void {
    const { request, owner, counted } = reply;
    const { now } = this.#env;
    const get = this.#bySent.get(request);
    const sent = get?.sent.get(request);
    if (get === undefined || sent?.node !== from || get.digests.defer(from, reply, get.ownReads > 0)) return;
    // A reply that waited behind a slow link's backlog says nothing about usual reply times.
    if (!hasMoved(this.#env, from, sent.at)) this.#hedging.record("replica-get", now - sent.at);
    this.#targets.onReply(from, now - sent.at);
    get.sent.delete(request);
    this.#bySent.delete(request);
    for (const age of reply.ages ?? []) get.ages.push({ ...age, heardAt: now });
    // The replica may name quorum members that this node does not know.
    if (isAwaited(get)) this.#extend(get, counted);
    const resolution = get.digests.resolve(from, reply, sent.has, isAwaited(get), now);
    if (resolution.kind === "count") this.#countReply(get, from, resolution.outcome, owner, resolution.set);
    else if (resolution.kind === "skip") {
      get.tally.answer(from);
      this.#evaluate(get);
    } else {
      if (resolution.isLarge) this.#awaitDownload(get);
      get.asked.delete(from);
      if (!this.#sendGet(get, from, resolution.has)) this.#countReply(get, from, "failed", owner, EMPTY);
      else if (resolution.isLarge) return;
    }
    this.#onDeferred(get.digests.endFetch(from, reply.set));
  }

  #onDeferred(replies: readonly DeferredReply[]): void {
    for (const [from, reply] of replies) this.onReply(from, reply);
  }

  /** Prepares for one more round trip, which may bring a large record. */
  #awaitDownload(get: Get): void {
    if (!isAwaited(get)) return;
    // The link reports progress only after this further round trip. By then, a client would have turned to a second
    // coordinator, and would get the record twice.
    get.deadline = this.#clients.onProgress(get.request) ?? get.deadline;
    // Only `onSlow` gives up on the replica, so it must run again.
    if (get.timer?.name === "get-timeout") this.#setTimer(get, "get-slow", this.#env.now + PROGRESS_EVERY_MS);
  }

  onPeerDown(peer: NodeId): void {
    this.#targets.onPeerDown(peer);
    for (const get of [...this.#gets.values()]) {
      this.#onDeferred(get.digests.endFetch(peer));
      if (get.reserve.get(peer) === false) get.reserve.delete(peer);
      if (get.tally.was(peer) !== "waiting") continue;
      this.#askStandby(get);
      // A peer that still has a route is asked again, because no fallback can replace an owner for `pr`.
      if (this.#env.reachable(peer)) {
        this.#forgetSent(get, peer);
        if (this.#askUncounted(get, peer)) continue;
      }
      get.tally.refuse(peer);
      get.owners.withdraw(peer);
      this.#askFallback(get, this.#env.listOf(get.key));
      this.#evaluate(get);
    }
  }

  /** The ring has changed, so gets in flight also ask the new quorum members. */
  onRing(ring: Ring, partitionOfKey: (key: Key) => number): void {
    for (const get of this.#gets.values()) {
      if (!isAwaited(get)) continue;
      this.#extend(get, ring.preferenceList(partitionOfKey(get.key)).counted);
    }
  }

  /** Adds quorum members, asks them, and raises the quorum. */
  #extend(get: Get, counted: readonly NodeId[]): void {
    if (counted.length > 0) this.#askStandby(get);
    for (const node of counted) {
      if (get.counted.has(node)) continue;
      get.counted.add(node);
      if (get.asked.has(node)) this.#forget(get, node);
    }
    get.tally.raise(quorumOf(get.r, get.n, get.counted.size));
    for (const node of counted) {
      if (get.asked.has(node)) continue;
      if (this.#ask(get, node)) get.owners.ask(node);
      else this.#askFallback(get, this.#env.listOf(get.key));
    }
  }

  /**
   * Forgets that a node was asked as a fallback, so that it can be asked again as a quorum member. Only a quorum member
   * replies "moved" if it is not serving reads yet. The node's earlier record stays merged.
   */
  #forget(get: Get, node: NodeId): void {
    get.tally.forget(node);
    get.owners.forget(node);
    get.reserve.delete(node);
    this.#forgetSent(get, node);
  }

  #forgetSent(get: Get, node: NodeId): void {
    get.asked.delete(node);
    for (const [request, sent] of get.sent) {
      if (sent.node !== node) continue;
      get.sent.delete(request);
      this.#bySent.delete(request);
    }
  }

  /** Renews the timeouts of the gets whose replies are on their way over a slow link. */
  onProgress(): void {
    const { now } = this.#env;
    for (const get of this.#gets.values()) {
      if (!isAwaited(get) || ![...get.sent.values()].some(({ node }) => hasMoved(this.#env, node, now))) continue;
      get.deadline = this.#clients.onProgress(get.request) ?? get.deadline;
      if (get.timer?.name === "get-timeout") this.#setTimer(get, "get-timeout", get.deadline);
    }
  }

  #isInTransit({ sent }: Get, node: NodeId): boolean {
    return [...sent.values()].some((each) => each.node === node && isInTransit(this.#env, node, each.at));
  }

  /**
   * Replies are late. Each call takes the next of these steps, and sets the timer for the following one: ask the
   * members that a partial read has left out, hedge, and finally give up on the silent members and count fallbacks.
   */
  onSlow(request: RequestId): void {
    const get = this.#gets.get(request);
    if (get === undefined) return;
    // This node's own disk may be the slow part, so no reply waits for it any longer.
    this.#onDeferred(get.digests.onOwnCopy(EMPTY));
    if (!isAwaited(get)) return;
    if (get.standby.length > 0) {
      // This needs no hedging budget, because the get then costs what a full read does.
      for (const node of get.tally.in("waiting")) this.#targets.onLate(node);
      return this.#askStandby(get);
    }
    const slowAt = get.askedAt + this.#env.config.slowReplyMs;
    if (this.#env.now < slowAt) {
      this.#hedge(get);
      this.#setTimer(get, "get-slow", slowAt);
      return;
    }
    if (this.#waitsForDownload(get)) return;
    const overdueAt = get.askedAt + this.#env.overdueMs();
    // A member that has replied "moved" is not late, so there is no point in waiting longer for it.
    if (this.#env.now < overdueAt && !get.awaitsNewRing) return this.#setTimer(get, "get-slow", overdueAt);
    this.#setTimer(get, "get-timeout", get.deadline);
    get.awaitsNewRing = false;
    if (get.isRetryDue) this.#askAgain(get);
    const waiting = get.tally.in("waiting");
    const arriving = waiting.filter((node) => this.#isInTransit(get, node)).length;
    // The replies that are arriving complete the quorum. A fallback would answer sooner, but without the record.
    if (arriving > 0 && get.tally.count("answered") + arriving >= get.tally.needed)
      this.#setTimer(get, "get-slow", this.#env.now + this.#env.config.slowReplyMs);
    else
      for (const node of waiting)
        if (get.counted.has(node) && get.tally.outcome() !== "met") this.#askFallback(get, this.#env.listOf(get.key));
    this.#evaluate(get);
  }

  /** Gives a large record time to arrive. Returns false if none is expected, so that `onSlow` takes its next step. */
  #waitsForDownload(get: Get): boolean {
    const { fetching, hasDeferred } = get.digests;
    if (fetching === undefined) return false;
    const { now, config } = this.#env;
    // A link needs some time to report that the record is on its way.
    const patienceMs = config.slowReplyMs + 2 * PROGRESS_EVERY_MS;
    const mayArrive = now < fetching.at + patienceMs || this.#isInTransit(get, fetching.node);
    if (!mayArrive && !hasDeferred) return false;
    this.#setTimer(get, "get-slow", now + (mayArrive ? PROGRESS_EVERY_MS : patienceMs));
    // Other replicas have offered their copies, so one of them is asked instead.
    if (!mayArrive) this.#onDeferred(get.digests.endFetch(fetching.node));
    return true;
  }

  onTimeout(request: RequestId): void {
    const get = this.#gets.get(request);
    if (get === undefined) return;
    if (isAwaited(get)) this.#fail(get, { code: "quorum" });
    else this.#repair(get);
  }

  /** Sets the get's only timer, no later than its deadline. */
  #setTimer(get: Get, kind: "get-slow" | "get-timeout", at: Millis): void {
    const next = at < get.deadline ? kind : "get-timeout";
    get.timer = this.#env.timers.replace(get.timer, next, get.request, Math.min(at, get.deadline));
  }

  #ask(get: Get, node: NodeId): boolean {
    if (!this.#askUncounted(get, node)) return false;
    get.tally.ask(node);
    return true;
  }

  /** Asks a node without adding it to the tally, so that its reply does not count yet. */
  #askUncounted(get: Get, node: NodeId): boolean {
    if (get.asked.has(node)) return false;
    if (node === this.#env.self) {
      get.asked.add(node);
      get.ownReads++;
      this.#served(get.key);
      this.#server.readOwn(get.key, get.request);
      return true;
    }
    return this.#sendGet(get, node, get.digests.firstDigest());
  }

  #sendGet(get: Get, node: NodeId, has: Digest | undefined): boolean {
    const { ring, now } = this.#env;
    if (ring === undefined) return false;
    const request = this.#env.nextRequest();
    const ttlMs = Math.max(1, get.deadline - now);
    const counts = get.counted.has(node);
    const message = { kind: "replica-get", request, ring: ring.digest, ttlMs, key: get.key, counts, has } as const;
    if (!this.#env.send(node, message, "foreground")) return false;
    get.asked.add(node);
    get.sent.set(request, { node, at: now, has });
    this.#bySent.set(request, get);
    return true;
  }

  /** Replaces a quorum member with a fallback, preferring one that was asked early. False if none is left. */
  #askFallback(get: Get, list: PreferenceList | undefined): boolean {
    const [reserve] = get.reserve;
    if (reserve === undefined) return fallbacksOf(list).some((node) => this.#ask(get, node));
    const [node, answered] = reserve;
    get.reserve.delete(node);
    get.tally.ask(node);
    if (answered) {
      get.first ??= node;
      get.tally.answer(node);
    }
    return true;
  }

  /** Asks one fallback early, because a quorum member is known to be slow. */
  #askReserve(get: Get, list: PreferenceList): void {
    const node = fallbacksOf(list).find((each) => !get.counted.has(each) && this.#askUncounted(get, each));
    if (node !== undefined) get.reserve.set(node, false);
  }

  /**
   * Asks one fallback for each missing reply, within the hedging budget. Most of the gain in tail latency comes from
   * `forwarding.ts`, which hedges whole gets.
   */
  #hedge(get: Get): void {
    let missing = get.tally.needed - get.tally.count("answered");
    for (const node of fallbacksOf(this.#env.listOf(get.key))) {
      if (missing <= 0 || !this.#hedging.open) return;
      if (get.counted.has(node) || !this.#askUncounted(get, node)) continue;
      this.#hedging.spend();
      get.reserve.set(node, false);
      this.#env.note({ what: "hedged", key: get.key, to: node });
      missing--;
    }
  }

  /** Adds a replica's outcome to the tallies, and merges its record. */
  #countReply(get: Get, node: NodeId, outcome: ReplicaGetReply["outcome"], isOwner: boolean, set: DvvSet): void {
    if (outcome === "moved" || outcome === "failed" || !isOwner) this.#askStandby(get);
    const inReserve = get.reserve.has(node);
    if (inReserve && (outcome === "moved" || outcome === "failed")) get.reserve.delete(node);
    else if (outcome === "moved") {
      // Wait for gossip to reveal the replacement. If that takes more than `slowReplyMs`, a fallback is asked.
      get.tally.refuse(node);
      get.owners.withdraw(node);
      get.awaitsNewRing = true;
      if (get.counted.has(node)) get.notYet.add(node);
      // Only `onSlow` ends this wait. If it has already run, schedule it again, or the get would wait until its
      // deadline.
      if (isAwaited(get) && get.timer?.name === "get-timeout")
        this.#setTimer(get, "get-slow", this.#env.now + this.#env.config.slowReplyMs);
    } else if (outcome === "failed") {
      get.tally.refuse(node);
      get.owners.withdraw(node);
      // The node's record is unknown, not missing. The reply does not count, but read repair includes the node.
      get.replies.set(node, EMPTY);
      this.#askFallback(get, this.#env.listOf(get.key));
    } else {
      if (inReserve) get.reserve.set(node, true);
      else get.first ??= node;
      get.hasMemberReplied ||= get.counted.has(node) || this.#env.listOf(get.key)?.counted.includes(node) === true;
      get.tally.answer(node);
      if (isOwner) get.owners.answer(node);
      else get.owners.withdraw(node);
      get.replies.set(node, set);
      get.merged = get.merged === EMPTY ? set : mergeCopies(get.merged, set);
    }
    this.#evaluate(get);
  }

  /** Takes the transition that the replies so far allow, if any. Every change of a tally ends here. */
  #evaluate(get: Get): void {
    if (get.state === "done") return;
    const ownersLost = get.owners.outcome() === "unreachable";
    if (isAwaited(get) && !get.awaitsNewRing && !ownersLost) {
      while (get.tally.outcome() === "unreachable")
        if (!this.#askFallback(get, this.#env.listOf(get.key))) {
          // The quorum was raised while owners change. If too few nodes are left for that, R replies are enough.
          get.tally.lower(Math.min(get.r, get.counted.size));
          break;
        }
      // R fallbacks that lack the key prove nothing, so more are asked: one of them may have a hint.
      while (outcomeOf(get) === "unreachable" && this.#askFallback(get, this.#env.listOf(get.key)));
    }
    const outcome = outcomeOf(get);
    if (isAwaited(get)) {
      if (outcome === "met") {
        assert(get.replies.size >= get.tally.needed, "a get succeeded with fewer replies than its quorum");
        advance(get, "answered");
        const { request, merged: set, first = this.#env.self } = get;
        const report = withAges(this.#report(get), greatestAges(set, get.ages, this.#env.now));
        this.#clients.onAnswer(request, { outcome: "got", set, first, report });
        this.#setTimer(get, "get-timeout", this.#env.now + this.#env.config.readRepairMs);
      } else if (outcome === "unreachable" && !get.awaitsNewRing) {
        if (!ownersLost && this.#mayAskAgain(get)) return;
        if (ownersLost) this.#env.note({ what: "owners-unreachable", key: get.key });
        this.#fail(get, { code: "quorum" });
        return;
      }
    }
    if (get.state === "answered" && get.tally.complete()) this.#repair(get);
  }

  /** Waits for a new holder to serve reads. Otherwise gets would fail whenever a one-node cluster gains a node. */
  #mayAskAgain(get: Get): boolean {
    const againAt = this.#env.now + NOT_YET_AGAIN_MS;
    if (get.notYet.size === 0) return false;
    // The new holder first compares its copy with the others, and those messages wait behind the link's backlog.
    const slow = [...get.counted].filter((node) => isSlowLink(this.#env, node));
    if (slow.some((node) => hasBacklog(this.#env, node)))
      get.deadline = this.#clients.onProgress(get.request) ?? get.deadline;
    if (againAt >= Math.min(get.deadline, slow.length > 0 ? Infinity : get.startedAt + NOT_YET_MS_MAX)) return false;
    get.awaitsNewRing = true;
    get.isRetryDue = true;
    this.#setTimer(get, "get-slow", againAt);
    return true;
  }

  #askAgain(get: Get): void {
    for (const node of get.notYet) {
      this.#forget(get, node);
      this.#ask(get, node);
    }
    get.notYet.clear();
    get.isRetryDue = false;
    this.#setTimer(get, "get-slow", this.#env.now + NOT_YET_AGAIN_MS);
  }

  /** Read repair: sends the merged record to stale members. They merge it, so nothing is overwritten. */
  #repair(get: Get): void {
    for (const [node, set] of get.replies) {
      if (!get.counted.has(node) || equal(set, get.merged)) continue;
      if (this.#mayBeReceiving(get, node) && recordBytes(get.merged) > BULK_ABOVE_BYTES) continue;
      this.#env.note({ what: "read-repair", key: get.key, to: node });
      if (node === this.#env.self) this.#replica.merge(get.key, get.merged, "repair", { kind: "nobody" });
      else if (this.#env.ring !== undefined) {
        const request = this.#env.nextRequest();
        const { digest: ring } = this.#env.ring;
        const ttlMs = this.#env.config.requestTimeoutMs;
        const { key, merged } = get;
        const put = { kind: "replica-put", request, ring, ttlMs, purpose: "repair", key, set: merged } as const;
        this.#env.send(node, { ...put, hintFor: undefined, durability: "strict" }, "background");
      }
    }
    this.#end(get);
  }

  /**
   * Whether a large repair could duplicate a record that the node is being sent. If it is not, anti-entropy repairs it.
   */
  #mayBeReceiving(get: Get, node: NodeId): boolean {
    const { now, self, config } = this.#env;
    // The link's backlog may be this very record, from its put or an earlier repair.
    const isBacklogged = now - this.#env.progressAt(node) < pauseMsMax(this.#env);
    // Another coordinator's backlog is not visible here. A node that has failed to read its copy is repaired anyway.
    const isSpreading =
      node !== self && get.tally.was(node) === "answered" && now - this.#server.largeWriteAt < config.requestTimeoutMs;
    return isBacklogged || isSpreading;
  }

  /** Ends the get before answering, because the answer may cause the same request to be retried elsewhere. */
  #fail(get: Get, failure: RequestFailure): void {
    const report = this.#report(get);
    // If too few members could read their records, repair them from the other replies. Otherwise the next get would
    // fail too.
    this.#repair(get);
    this.#clients.onAnswer(get.request, { outcome: "failed", failure, report });
  }

  #end(get: Get): void {
    advance(get, "done");
    for (const request of get.sent.keys()) this.#bySent.delete(request);
    this.#gets.delete(get.request);
    this.#env.timers.stop(get.timer);
  }

  #report(get: Get): RequestReport {
    const silent = [...get.counted].filter((node) => get.tally.was(node) !== "answered");
    return {
      coordinator: this.#env.self,
      needed: Math.max(get.tally.needed, get.owners.needed),
      counted: get.counted.size,
      ownersNeeded: get.owners.needed,
      ownersAnswered: get.owners.count("answered"),
      strictNeeded: 0,
      strictAnswered: 0,
      inMemory: 0,
      answered: get.tally.in("answered"),
      silent,
      // Among the members that did not count, only those whose disk failed have an entry in `replies`.
      refused: silent.filter((node) => get.tally.was(node) === "refused" && get.replies.has(node)),
      hintedFor: [],
      elapsedMs: this.#env.now - get.startedAt,
    };
  }
}

/** The nodes that can replace a quorum member. Joining owners come last, as they may have only recent writes. */
function fallbacksOf(list: PreferenceList | undefined): readonly NodeId[] {
  return [...(list?.fallbacks ?? []), ...(list?.joining ?? [])];
}

/** Both R and PR must be met. "Not found" also needs a quorum member's reply, because a fallback has only hints. */
function outcomeOf({ tally, owners, merged, hasMemberReplied }: Get): Outcome {
  const outcome = bothOf(tally.outcome(), owners.outcome());
  if (outcome !== "met" || hasMemberReplied || merged !== EMPTY) return outcome;
  return tally.complete() ? "unreachable" : "pending";
}
