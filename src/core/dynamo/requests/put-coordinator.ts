/**
 * Coordinates puts (paper, sections 4.5, 4.6 and 5). Each put is a state machine:
 *
 *   minting     The local replica loads the key, gives the write a dot and starts to store it.
 *   collecting  The record with all its siblings is sent to the other quorum members, which store it. For each
 *               member that is down, a fallback stores it as a hint, and counts in its place (sloppy quorum).
 *   answered    W copies are acknowledged and the client has its answer. Unresponsive members get hints, unless they
 *               are merely busy.
 *   done        All nodes have replied, or the put has timed out. A put that cannot reach W copies fails, and comes
 *               here directly, once the nodes that were sent the write have replied or are late.
 *
 * Limits: `requestsMax` puts, each with a timeout that progress on a slow link renews.
 */

import { assert, unreachable } from "../../../base/assert.ts";
import { crc32 } from "../../../base/crc32.ts";
import { InFlightMap } from "../../../base/in-flight-map.ts";
import type { ClientRequests } from "./client-requests.ts";
import { type Clock, type Dot, type DvvSet, counterOf, joinClocks } from "../replica/dvvset.ts";
import { horizonOf } from "../horizon/horizon.ts";
import { BusyNodes, isOverload, isQueue } from "../load/busy-nodes.ts";
import { BACKLOG_MS_MAX, hasMoved, isInTransit } from "../load/silence.ts";
import { memberOf } from "../membership/membership.ts";
import { BULK_ABOVE_BYTES, PROGRESS_EVERY_MS } from "../protocol/link-progress.ts";
import { recordBytes } from "../replica/record-size.ts";
import type { Hedging } from "./hedging.ts";
import type { AskedDurability, Durability, Key, Millis, NodeId, RequestId } from "../protocol/identifiers.ts";
import type { ClientWrite, ReplicaPutReply, RequestFailure, RequestReport, NoRoom } from "../protocol/message.ts";
import { type Outcome, Tally, bothOf, quorumOf } from "./quorum.ts";
import { type Quorum, ownersNeeded } from "./request-quorum.ts";
import { type RequestState, advance, isAwaited } from "./request-state.ts";
import { HeldValues, failureBeforeMinting, rejectionOf } from "./sole-attempts.ts";
import type { Replica } from "../replica/replica.ts";
import type { PreferenceList, Ring } from "../ring/ring.ts";
import type { Completion, Environment } from "../protocol/environment.ts";
import type { Timer } from "../protocol/timers.ts";

interface Put {
  state: RequestState;
  readonly request: RequestId;
  readonly key: Key;
  readonly write: ClientWrite;
  readonly startedAt: Millis;
  deadline: Millis;
  timer: Timer | undefined;
  /** For W. An owner and its fallback count as one copy, because the hint is dropped once it is delivered. */
  readonly tally: Tally;
  /** The quorum size for a given number of quorum members. If too few are reachable, W copies are enough. */
  readonly neededOf: (holders: number) => number;
  readonly w: number;
  /**
   * For PW: counts the nodes that report that they own and hold the partition, and that stored a record rather than a
   * hint. An owner that is not serving reads yet counts, because its record is durable.
   */
  readonly owners: Tally;
  /** For DW: counts the copies of `tally` that are strict commits. */
  readonly strict: Tally;
  /**
   * The member whose copy is flushed soon (paper, section 6.1: the coordinator chooses "one out of the N replicas to
   * perform a durable write"). The client waits for this flush only if DW requires it.
   */
  readonly strictFor: NodeId;
  readonly buffered: boolean;
  /** How many nodes have acknowledged from memory. */
  inMemory: number;
  /** Nodes that have acknowledged, but are not serving reads yet. */
  readonly early: Set<NodeId>;
  /** The quorum members, as seen by this node or by any node that has replied. The set never shrinks during a put. */
  readonly counted: Set<NodeId>;
  /** Nodes that stored the write as a record rather than a hint, whether or not they are quorum members. */
  readonly storedBy: Map<NodeId, Durability>;
  /** The requests in flight: the receiving node, the owner whose copy it stores, and the time of sending. */
  readonly sent: Map<RequestId, { readonly node: NodeId; readonly owner: NodeId; readonly at: Millis }>;
  /** The quorum member that this node's own copy counts for; undefined if the copy does not count. */
  ownCopyFor: NodeId | undefined;
  /** The owner for which this node's own hint will count if that owner does not answer. */
  spareFor: NodeId | undefined;
  /** Whether this node's own copy is being stored. */
  ownInFlight: boolean;
  /** The durability of this node's own copy; undefined until it is stored. */
  ownDurability: Durability | undefined;
  /** Maps each owner to the node that keeps its hint. Only the coordinator keeps hints for several owners. */
  readonly hintedFor: Map<NodeId, NodeId>;
  readonly answeredBy: Set<NodeId>;
  /** Nodes that failed to store their own copy because of a disk error. */
  readonly refusedBy: { readonly node: NodeId; readonly why: NoRoom | undefined }[];
  /** All nodes that were sent the write. */
  readonly asked: NodeId[];
  /** The key's record with the new version; undefined while minting. */
  set: DvvSet | undefined;
  /** Undefined until the write is minted, or if this node had already stored the operation. */
  dot: Dot | undefined;
}

export class PutCoordinator {
  readonly #env: Environment;
  readonly #hedging: Hedging;
  readonly #replica: Pick<Replica, "mint" | "keepHint" | "flushSoon">;
  readonly #clients: Pick<ClientRequests, "onAnswer" | "onProgress">;
  readonly #served: (key: Key) => void;
  readonly #puts = new InFlightMap<RequestId, Put>();
  /** The put that each request to a replica belongs to. */
  readonly #bySent = new InFlightMap<RequestId, Put>();
  readonly #busy: BusyNodes;
  readonly #held = new HeldValues();

  /** `served` is called before each write to this node's own replica. */
  constructor(
    env: Environment,
    hedging: Hedging,
    replica: Pick<Replica, "mint" | "keepHint" | "flushSoon">,
    clients: Pick<ClientRequests, "onAnswer" | "onProgress">,
    served: (key: Key) => void,
  ) {
    this.#env = env;
    this.#busy = new BusyNodes(env.config);
    this.#hedging = hedging;
    this.#replica = replica;
    this.#clients = clients;
    this.#served = served;
  }

  get size(): number {
    return this.#puts.size;
  }

  /** Whether a put of the key is in flight. */
  concerns(key: Key): boolean {
    return [...this.#puts.values()].some((put) => put.key === key);
  }

  /** Whether a put of the key that began by `begunBy` still waits for this node's acknowledgement. */
  isSending(key: Key, to: NodeId, begunBy: Millis): boolean {
    return [...this.#puts.values()].some(
      (put) => put.key === key && put.startedAt <= begunBy && [...put.sent.values()].some(({ node }) => node === to),
    );
  }

  /** Returns a function that tells whether all puts that are in flight now have ended. */
  watch(): () => boolean {
    const requests = [...this.#puts.keys()];
    return () => !requests.some((request) => this.#puts.has(request));
  }

  get memory(): unknown {
    const puts = [...this.#puts.values()].map(({ neededOf: _, timer: __, ...put }) => ({
      ...put,
      tally: put.tally.memory,
      owners: put.owners.memory,
      strict: put.strict.memory,
    }));
    return [puts, this.#busy.memory, this.#held.memory];
  }

  /** Starts a put. `request` is a local request id; `ClientRequests.onAnswer` is called with it exactly once. */
  start(
    request: RequestId,
    key: Key,
    sent: ClientWrite,
    list: PreferenceList,
    { n, replicas: w, owners: pw, strict: dw = 0, buffered = false }: Quorum,
    timeoutMs: Millis,
  ): void {
    const { self, now } = this.#env;
    const write = this.#held.restore(key, sent);
    const needed = quorumOf(w, n, list.counted.length);
    const owners = ownersNeeded(pw, list.owners.length, this.#env.ring?.view);
    const others = list.counted.filter((node) => node !== self);
    const last = others.filter((node) => this.#env.reachable(node)).at(-1) ?? others.at(-1) ?? self;
    const put: Put = {
      state: "minting",
      request,
      key,
      write,
      startedAt: now,
      deadline: now + timeoutMs,
      timer: undefined,
      tally: new Tally(needed),
      counted: new Set(list.counted),
      storedBy: new Map(),
      neededOf: (holders) => quorumOf(w, n, holders),
      w,
      owners: new Tally(owners),
      strict: new Tally(Math.min(dw, list.counted.length)),
      strictFor: last,
      buffered,
      inMemory: 0,
      early: new Set(),
      sent: new Map(),
      ownCopyFor: undefined,
      spareFor: undefined,
      ownInFlight: true,
      ownDurability: undefined,
      hintedFor: new Map(),
      answeredBy: new Set(),
      refusedBy: [],
      asked: [self],
      set: undefined,
      dot: undefined,
    };
    this.#puts.set(request, put);
    this.#setTimer(put, put.deadline);
    // PW cannot be met. Fail before anything is written, so that no version is left behind that the client does not
    // know of.
    if (list.counted.filter((node) => list.owners.includes(node) && this.#env.reachable(node)).length < owners) {
      this.#env.note({ what: "owners-unreachable", key });
      this.#fail(put, { code: "quorum" });
      return;
    }
    // Decide where this node stores its own copy. It is a record if this node owns the key, or is a quorum member that
    // may still store it. Otherwise it is a hint for the first member that is down. If none is down, it is a hint for
    // the first member, and counts only if that member does not reply. If it counted immediately, the next read from
    // that member could miss the put.
    let place: "record" | NodeId = "record";
    const stores = this.#env.mayStore(key);
    if (list.counted.includes(self) && stores) {
      put.ownCopyFor = self;
      if (list.owners.includes(self)) put.owners.ask(self);
    } else if (!list.owners.includes(self)) {
      const first = others[0];
      assert(first !== undefined, "a preference list has no quorum members");
      const down = others.find((node) => !this.#env.reachable(node));
      place = down ?? first;
      if (down === undefined) put.spareFor = first;
      else put.ownCopyFor = down;
      put.hintedFor.set(place, self);
      this.#env.note({ what: "stand-in", key });
    }
    if (put.ownCopyFor !== undefined) this.#expectCopy(put, put.ownCopyFor);
    const durability = this.#durabilityOf(put, put.ownCopyFor ?? put.spareFor ?? self);
    const checksum = write.value === null ? 0 : crc32(write.value);
    this.#served(key);
    this.#replica.mint(key, write, checksum, place, { kind: "put", request }, durability);
  }

  onCompletion(completion: Completion): void {
    const { origin } = completion;
    const put = origin.kind === "put" ? this.#puts.get(origin.request) : undefined;
    if (put === undefined) return;
    switch (completion.kind) {
      case "minted":
        advance(put, "collecting");
        put.set = completion.set;
        put.dot = completion.dot;
        this.#replicate(put);
        break;
      case "lent":
        this.#held.hold(put.key, put.write);
        this.#fail(put, { code: "lent", dot: completion.dot });
        break;
      case "stored":
        put.ownInFlight = false;
        this.#busy.onAnswer(this.#env.self, put.startedAt, this.#env.now);
        put.ownDurability = completion.durability;
        if (this.#env.listOf(put.key)?.owners.includes(this.#env.self) === true) put.owners.answer(this.#env.self);
        else put.owners.withdraw(this.#env.self);
        if (put.ownCopyFor === this.#env.self && !this.#env.mayAnswer(put.key)) put.early.add(this.#env.self);
        this.#onAcknowledged(put, this.#env.self, put.ownCopyFor, completion.durability);
        break;
      case "refused":
        if (completion.refusal === "storage") put.refusedBy.push({ node: this.#env.self, why: completion.noRoom });
        put.ownInFlight = false;
        put.spareFor = undefined;
        put.owners.withdraw(this.#env.self);
        if (put.ownCopyFor !== undefined && !this.#awaitsCopy(put, put.ownCopyFor))
          this.#giveUpCopy(put, put.ownCopyFor);
        if (put.state === "minting") this.#fail(put, this.#failureOf(completion, put.write));
        else this.#evaluate(put);
        break;
      case "read":
        break;
      default:
        unreachable(completion);
    }
  }

  /** Translates the local replica's refusal to mint a write into the client's error. Nothing has been written. */
  #failureOf({ refusal, siblings }: Extract<Completion, { kind: "refused" }>, write: ClientWrite): RequestFailure {
    if (refusal === "operation-reused") return { code: refusal };
    if (refusal === "too-old") return { code: refusal, generation: horizonOf(this.#env.ring?.view)?.generation };
    if (refusal !== "too-many-siblings")
      return failureBeforeMinting(refusal === "moved" ? "not-ready" : "storage", write);
    return rejectionOf(write, siblings);
  }

  onReply(from: NodeId, { request, outcome, owner, durability, counted, noRoom }: ReplicaPutReply): void {
    const put = this.#bySent.get(request);
    const sent = put?.sent.get(request);
    if (put === undefined || sent?.node !== from) return;
    if (!hasMoved(this.#env, from, sent.at)) this.#hedging.record("replica-put", this.#env.now - sent.at);
    if (outcome === "refused" && owner) put.refusedBy.push({ node: from, why: noRoom });
    // The replica may name quorum members that this node does not know. They need a copy before the client is
    // answered.
    this.#extend(put, counted);
    if (outcome !== "refused") {
      this.#forgetSent(put, request);
      this.#busy.onAnswer(from, sent.at, this.#env.now);
      if (outcome !== "hinted" && sent.owner === from) put.storedBy.set(from, durability);
      if (outcome === "early") put.early.add(from);
      if (outcome === "hinted") put.hintedFor.set(sent.owner, from);
      if (owner && put.storedBy.has(from)) put.owners.answer(from);
      else if (sent.owner === from) put.owners.withdraw(from);
      this.#onAcknowledged(put, from, sent.owner, durability);
    } else this.#onRefused(put, request);
  }

  /** The link to the peer is lost, so its outstanding replies will not arrive. */
  onPeerDown(peer: NodeId): void {
    this.#busy.forget(peer);
    for (const put of [...this.#puts.values()])
      for (const [request, { node, owner }] of [...put.sent]) {
        if (node !== peer) continue;
        // A peer that still has a route gets the write again, because no fallback can replace an owner for `pw`.
        if (this.#env.reachable(node) && this.#send(put, node, owner, node === owner ? undefined : owner))
          this.#forgetSent(put, request);
        else this.#onRefused(put, request);
      }
  }

  /** The ring has changed, so puts in flight send their write to the members of both the old and the new ring. */
  onRing(ring: Ring, partitionOfKey: (key: Key) => number): void {
    for (const put of this.#puts.values()) {
      if (put.set === undefined) continue;
      const list = ring.preferenceList(partitionOfKey(put.key));
      this.#extend(put, list.counted);
      for (const node of list.joining)
        if (!put.asked.includes(node) && this.#env.reachable(node)) this.#send(put, node, node, undefined);
    }
  }

  /** Renews the timeouts of the puts whose record is on its way over a slow link. */
  onProgress(): void {
    const { now } = this.#env;
    const moved = new Map<NodeId, boolean>();
    const isMoving = ({ node }: { node: NodeId }) =>
      moved.get(node) ?? moved.set(node, hasMoved(this.#env, node, now)).get(node)!;
    for (const put of this.#puts.values()) {
      if (![...put.sent.values()].some(isMoving)) continue;
      put.deadline = (isAwaited(put) ? this.#clients.onProgress(put.request) : undefined) ?? this.#renewedDeadline(put);
      if (put.timer?.name === "put-timeout") this.#setTimer(put, put.deadline);
    }
  }

  /** The deadline of a put that no client waits for. Ending it would leave a hint, and send the record twice. */
  #renewedDeadline({ deadline, startedAt }: Put): Millis {
    return Math.max(deadline, Math.min(this.#env.now + this.#env.config.requestTimeoutMs, startedAt + BACKLOG_MS_MAX));
  }

  /** Whether the record may still be on its way to a node that stores the copy of `owner`, or of any owner. */
  #isInTransit({ sent }: Put, owner?: NodeId): boolean {
    for (const each of sent.values())
      if ((owner ?? each.owner) === each.owner && isInTransit(this.#env, each.node, each.at)) return true;
    return false;
  }

  /** Acknowledgements are late. Each silent owner gets a fallback, unless there is a reason to keep waiting for it. */
  onSlow(request: RequestId): void {
    const put = this.#puts.get(request);
    if (put === undefined) return;
    const { now, config } = this.#env;
    // After half of the timeout, a fallback that is asked any later might not answer in time.
    const isUrgent = isAwaited(put) && now + config.slowReplyMs > (put.startedAt + put.deadline) / 2;
    // A burst hits all disks at once, so a slow local disk reveals it before any late reply from a peer does.
    const isLateHere = put.ownInFlight || this.#busy.has(this.#env.self, this.#env.now);
    const isBurst = isLateHere && isOverload(this.size, put.counted.size) && (!isUrgent || put.answeredBy.size === 0);
    let againAt = put.deadline;
    const isUsual = now < put.startedAt + this.#env.overdueMs();
    for (const owner of put.tally.in("waiting"))
      if (isUsual || isBurst || this.#waitsFor(owner, isUrgent)) againAt = now + config.slowReplyMs;
      else if (this.#isInTransit(put, owner)) againAt = now + config.slowReplyMs;
      else this.#askFallback(put, owner);
    // The member that was to flush its copy is late, so this node flushes its own copy instead.
    if (put.tally.was(put.strictFor) === "waiting") this.#replica.flushSoon();
    this.#setTimer(put, againAt);
    this.#evaluate(put, true);
  }

  onTimeout(request: RequestId): void {
    const put = this.#puts.get(request);
    if (put === undefined) return;
    if (isAwaited(put) && this.#isInTransit(put)) this.#answerAndKeepSending(put);
    else if (isAwaited(put)) this.#fail(put, { code: "quorum" });
    else this.#end(put);
  }

  /** The client's own time limit has passed, but the record is still being sent. */
  #answerAndKeepSending(put: Put): void {
    const report = { ...this.#report(put), ...this.#shortfall(put) };
    advance(put, "answered");
    put.deadline = this.#renewedDeadline(put);
    this.#setTimer(put, put.deadline);
    this.#clients.onAnswer(put.request, { outcome: "failed", failure: { code: "quorum" }, report });
  }

  /** Sets the put's only timer: a check for slow owners at `at`, or the timeout if that comes first. */
  #setTimer(put: Put, at: Millis): void {
    const kind = at < put.deadline ? "put-slow" : "put-timeout";
    put.timer = this.#env.timers.replace(put.timer, kind, put.request, Math.min(at, put.deadline));
  }

  /**
   * Whether to keep waiting for a late owner. A hint would add a store, a delivery and a removal to the load.
   * `isUrgent` is true if the client needs a copy from the owner or from a fallback now.
   */
  #waitsFor(owner: NodeId, isUrgent: boolean): boolean {
    const isLoad = isOverload(this.size, this.#busy.count(this.#env.now));
    const isBusy = this.#busy.has(owner, this.#env.now);
    return isUrgent ? isBusy && isLoad : isBusy || isLoad;
  }

  /**
   * Sends the minted record to the other quorum members, to fallbacks for those that are down, and to joining owners.
   */
  #replicate(put: Put): void {
    const list = this.#env.listOf(put.key);
    if (list === undefined) return;
    // The ring may have changed while the record was loaded. As in `onRing`, the members of both rings then count.
    for (const node of list.counted) if (node !== this.#env.self) put.counted.add(node);
    put.tally.raise(put.neededOf(put.counted.size));
    for (const node of put.counted) {
      if (node === this.#env.self) continue;
      if (this.#send(put, node, node, undefined)) {
        this.#expectCopy(put, node);
        if (list.owners.includes(node)) put.owners.ask(node);
        if (isInTransit(this.#env, node, -Infinity)) continue;
        if (this.#env.slow(node) && !this.#waitsFor(node, !this.#hasPromptQuorum(put))) {
          // Members that are down get their fallbacks first. There may be too few, and a slow member can still reply.
          for (const other of put.counted) if (!this.#env.reachable(other)) this.#askFallback(put, other);
          this.#askFallback(put, node);
        }
      } else this.#ensureHint(put, node);
    }
    for (const node of list.joining)
      if (node !== this.#env.self && !put.counted.has(node)) this.#send(put, node, node, undefined);
    // A put is never hedged. A fallback would store, deliver and delete a hint, which is three times the work, and a
    // read of R owners could miss the write that it acknowledged. If all disks are slow, hints would make them slower
    // still, so the wait grows with the reply times.
    const { slowReplyMs } = this.#env.config;
    const delayMs = this.#hedging.delayMs("replica-put", slowReplyMs, 2 * slowReplyMs, slowReplyMs);
    // A link needs some time to report that a large record is on its way.
    const reportMs = recordBytes(put.set!) > BULK_ABOVE_BYTES ? 2 * PROGRESS_EVERY_MS : 0;
    this.#setTimer(put, this.#env.now + delayMs + reportMs);
    this.#evaluate(put);
  }

  #hasPromptQuorum({ counted, tally }: Put): boolean {
    return [...counted].filter((node) => this.#env.reachable(node) && !this.#env.slow(node)).length >= tally.needed;
  }

  /** Adds quorum members, sends them the write, and raises the quorum. */
  #extend(put: Put, counted: readonly NodeId[]): void {
    const more = counted.filter((node) => node !== this.#env.self && !put.counted.has(node));
    for (const node of more) put.counted.add(node);
    put.tally.raise(put.neededOf(put.counted.size));
    for (const node of more) {
      this.#expectCopy(put, node);
      const stored = put.storedBy.get(node);
      if (stored !== undefined) this.#countCopy(put, node, node, stored);
      else if (this.#awaitsCopy(put, node) || this.#send(put, node, node, undefined)) put.owners.ask(node);
      else {
        this.#giveUpCopy(put, node);
        this.#ensureHint(put, node);
      }
    }
  }

  /** Ensures a hint for `owner`: at the next fallback or, if none is reachable, locally, where it does not count. */
  #ensureHint(put: Put, owner: NodeId): void {
    this.#askFallback(put, owner);
    if (put.set !== undefined && lacksHint(put, owner)) this.#keepHint(put, owner, put.set);
  }

  /**
   * Asks a fallback, but keeps no local hint. While the owner may still reply, a local hint would add no copy and can
   * wait until the put ends.
   */
  #askFallback(put: Put, owner: NodeId): void {
    if (put.spareFor === owner) {
      put.spareFor = undefined;
      put.ownCopyFor = owner;
      this.#expectCopy(put, owner);
      if (put.ownDurability !== undefined) this.#countCopy(put, this.#env.self, owner, put.ownDurability);
    }
    if (put.set === undefined || !lacksHint(put, owner)) return;
    for (const node of this.#env.listOf(put.key)?.fallbacks ?? []) {
      if (put.asked.includes(node) || !this.#env.reachable(node)) continue;
      if (!this.#send(put, node, owner, owner)) continue;
      this.#expectCopy(put, owner);
      put.hintedFor.set(owner, node);
      return;
    }
  }

  /** Keeps a hint for `owner` at this node. */
  #keepHint(put: Put, owner: NodeId, set: DvvSet): void {
    put.hintedFor.set(owner, this.#env.self);
    this.#replica.keepHint(put.key, owner, set, { kind: "nobody" }, this.#durabilityOf(put, owner));
  }

  /** The durability required for an owner's copy, at the owner or at its fallback. */
  #durabilityOf(put: Put, owner: NodeId): AskedDurability {
    if (put.strict.needed > 0) return "strict";
    if (owner === put.strictFor) return "soon";
    return put.buffered ? "buffered" : "relaxed";
  }

  /** Records that a copy for `owner` has been requested, from the owner or from a fallback. */
  #expectCopy(put: Put, owner: NodeId): void {
    put.tally.ask(owner);
    put.strict.ask(owner);
  }

  #giveUpCopy(put: Put, owner: NodeId): void {
    put.tally.refuse(owner);
    put.strict.refuse(owner);
  }

  #onAcknowledged(put: Put, node: NodeId, owner: NodeId | undefined, durability: Durability): void {
    if (owner !== undefined && put.counted.has(owner)) this.#countCopy(put, node, owner, durability);
    this.#evaluate(put);
  }

  /** Counts a copy at `node` for `owner`. A node counts once, even if it is the fallback for several owners. */
  #countCopy(put: Put, node: NodeId, owner: NodeId, durability: Durability): void {
    if (!put.answeredBy.has(node)) {
      put.answeredBy.add(node);
      put.tally.answer(owner);
      if (durability === "strict") put.strict.answer(owner);
      else if (!this.#awaitsCopy(put, owner)) put.strict.refuse(owner);
      if (durability === "buffered") put.inMemory++;
    } else if (!this.#awaitsCopy(put, owner)) this.#giveUpCopy(put, owner);
  }

  #onRefused(put: Put, request: RequestId): void {
    const sent = put.sent.get(request);
    if (sent === undefined) return;
    this.#forgetSent(put, request);
    const { node, owner } = sent;
    if (!this.#awaitsCopy(put, owner)) this.#giveUpCopy(put, owner);
    if (node === owner) put.owners.withdraw(owner);
    if (put.hintedFor.get(owner) === node) put.hintedFor.delete(owner);
    this.#ensureHint(put, owner);
    this.#evaluate(put);
  }

  /** Whether a node may still acknowledge the copy of `owner`. */
  #awaitsCopy(put: Put, owner: NodeId): boolean {
    for (const sent of put.sent.values()) if (sent.owner === owner) return true;
    return put.ownInFlight && put.ownCopyFor === owner;
  }

  #send(put: Put, node: NodeId, owner: NodeId, hintFor: NodeId | undefined): boolean {
    const { now, ring } = this.#env;
    const { key, set } = put;
    if (set === undefined || ring === undefined) return false;
    const request = this.#env.nextRequest();
    const ttlMs = Math.max(1, put.deadline - now);
    const durability = this.#durabilityOf(put, owner);
    const message = {
      kind: "replica-put",
      request,
      ring: ring.digest,
      ttlMs,
      purpose: "write",
      key,
      set,
      hintFor,
      durability,
    } as const;
    if (!this.#env.send(node, message, "foreground")) return false;
    put.asked.push(node);
    put.sent.set(request, { node, owner, at: now });
    this.#bySent.set(request, put);
    return true;
  }

  /** Takes the transition that the acknowledgements so far allow, if any. Every change of a tally ends here. */
  #evaluate(put: Put, isLate = false): void {
    if (put.set === undefined || put.state === "done") return;
    // The quorum may have been raised while owners change. If too few nodes are left for that, W copies are enough.
    if (isAwaited(put) && put.tally.outcome() === "unreachable") put.tally.lower(Math.min(put.w, put.counted.size));
    const outcome = bothOf(bothOf(this.#outcomeOf(put), put.owners.outcome()), put.strict.outcome());
    if (isAwaited(put)) {
      if (outcome === "met" && !this.#awaitsOtherDevice(put)) {
        assert(put.answeredBy.size >= Math.min(put.w, put.counted.size), "a put succeeded on fewer than W nodes");
        advance(put, "answered");
        const clock = contextAfter(put.write, put.set, put.dot);
        const siblings = put.set.siblings.length;
        this.#clients.onAnswer(put.request, { outcome: "put", clock, siblings, report: this.#report(put) });
      } else if (outcome === "unreachable") {
        // The failure reports how many nodes have stored the write, so it waits for the replies that are on their way.
        if (!isLate && !put.tally.complete()) return;
        if (put.owners.outcome() === "unreachable") this.#env.note({ what: "owners-unreachable", key: put.key });
        this.#fail(put, { code: "quorum" });
        return;
      }
    }
    if (put.state === "answered" && put.tally.complete()) this.#end(put);
  }

  /** See `ClientWrite.spansDevices`. A larger W would also wait for a tab that has frozen. */
  #awaitsOtherDevice({ write, answeredBy, sent, counted, ownInFlight }: Put): boolean {
    const { ring, self } = this.#env;
    if (write.spansDevices !== true || ring === undefined) return false;
    const zonesOf = (nodes: readonly NodeId[]) => new Set(nodes.map((node) => memberOf(ring.view, node)?.zone)).size;
    const awaited = [...sent.values()].flatMap(({ node, owner }) => (counted.has(owner) ? node : []));
    return zonesOf([...answeredBy]) === 1 && zonesOf([...answeredBy, ...awaited, ...(ownInFlight ? [self] : [])]) > 1;
  }

  /**
   * The acknowledgements must also form a quorum of the members that serve reads, because readers ask only those until
   * all nodes know of a new member.
   */
  #outcomeOf({ tally, counted, answeredBy, early, neededOf }: Put): Outcome {
    const outcome = tally.outcome();
    if (outcome !== "met" || early.size === 0 || tally.complete()) return outcome;
    const answered = [...answeredBy].filter((node) => !early.has(node)).length;
    return answered >= neededOf(counted.size - early.size) ? "met" : "pending";
  }

  /**
   * Ends the put before answering, because the answer may cause the same request to be retried elsewhere. A failed put
   * may still take effect, because some replicas may have stored it.
   */
  #fail(put: Put, failure: RequestFailure): void {
    const shortfall = this.#shortfall(put);
    const wasAwaited = isAwaited(put);
    this.#end(put);
    const report = { ...this.#report(put), ...shortfall };
    if (wasAwaited) this.#clients.onAnswer(put.request, { outcome: "failed", failure, report });
  }

  /** Keeps hints for the members that did not reply, so that they get the write even if the key is never read. */
  #end(put: Put): void {
    advance(put, "done");
    if (put.set !== undefined)
      for (const node of put.counted) {
        if (node === this.#env.self || put.answeredBy.has(node) || put.hintedFor.has(node)) continue;
        // Under load the write is probably still in the member's queue. If it never gets through, anti-entropy delivers
        // it. The member itself need not be marked as busy, because replies that arrive after their put has ended are
        // not timed.
        const isBehind = isQueue(this.size, this.#busy.count(this.#env.now));
        if (isBehind || this.#waitsFor(node, true)) continue;
        this.#keepHint(put, node, put.set);
      }
    for (const request of [...put.sent.keys()]) this.#forgetSent(put, request);
    this.#puts.delete(put.request);
    this.#env.timers.stop(put.timer);
  }

  #forgetSent(put: Put, request: RequestId): void {
    put.sent.delete(request);
    this.#bySent.delete(request);
  }

  /** For a failure: how many copies were needed, and which nodes count towards them. */
  #shortfall(put: Put): Pick<RequestReport, "needed" | "answered"> {
    const { tally, owners, strict, counted, early, answeredBy, hintedFor } = put;
    const lacksReaders = tally.outcome() === "met" && this.#outcomeOf(put) !== "met";
    const needed = lacksReaders ? put.neededOf(counted.size - early.size) : tally.needed;
    const isSpare = (node: NodeId) =>
      !counted.has(node) && [...hintedFor].some(([owner, by]) => by === node && answeredBy.has(owner));
    return {
      needed: Math.max(needed, owners.needed, strict.needed),
      answered: [...answeredBy].filter((node) => !isSpare(node) && !(lacksReaders && early.has(node))),
    };
  }

  #report(put: Put): RequestReport {
    const silent = [...put.counted].filter((node) => !put.answeredBy.has(node));
    const refusals = silent.flatMap((node) => put.refusedBy.find((each) => each.node === node) ?? []);
    const noRoom = refusals.flatMap(({ node, why }) => (why === undefined ? [] : { node, why }));
    return {
      coordinator: this.#env.self,
      needed: Math.max(put.tally.needed, put.owners.needed, put.strict.needed),
      counted: put.counted.size,
      ownersNeeded: put.owners.needed,
      ownersAnswered: put.owners.count("answered"),
      strictNeeded: put.strict.needed,
      strictAnswered: put.strict.count("answered"),
      inMemory: put.inMemory,
      answered: [...put.answeredBy],
      silent,
      refused: refusals.map(({ node }) => node),
      ...(noRoom.length > 0 && { noRoom }),
      hintedFor: [...put.hintedFor.keys()],
      elapsedMs: this.#env.now - put.startedAt,
    };
  }
}

function lacksHint({ counted, hintedFor }: Put, owner: NodeId): boolean {
  return counted.has(owner) && !hintedFor.has(owner);
}

/**
 * The context returned to the client: what it had seen before, plus its own write.
 *
 * The record's clock also covers siblings that the client has not seen, so it is returned only if the write has no
 * siblings. Otherwise the write's dot is added to the old context if a clock can express the result, since a clock that
 * covers a dot also covers all earlier dots of the same actor.
 */
function contextAfter({ context, operation }: ClientWrite, { clock, siblings }: DvvSet, dot: Dot | undefined): Clock {
  // A retried put may have been overwritten in the meantime. The only sibling is then another client's write.
  if (siblings.length === 1 && siblings[0]?.operation === operation) return clock;
  if (dot === undefined || dot.counter - 1 > counterOf(context, dot.actor)) return context;
  return joinClocks(context, [dot]);
}
