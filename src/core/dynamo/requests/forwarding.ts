/**
 * Forwards client requests to a quorum member, which coordinates them (paper, sections 4.5 and 5). Any node accepts any
 * request, but the coordinator should store the key: it gives a put its version, and its own copy saves a message.
 * States of a request:
 *
 *   forwarded  The request is sent to one quorum member, if possible one that is neither slow nor a hidden tab.
 *   hedged     Gets only: the reply takes longer than the 99th percentile, so the next member is asked as well.
 *   retried    The coordinator disconnected, did not reply or rejected the request, so the next one is asked.
 *   relayed    No quorum member is reachable, so another member is asked, which may be able to reach one.
 *   waiting    Light clients only: no member accepts the request, so all are tried again later.
 *   completed  A large put that was sent before goes without its value, which follows if the coordinator lacks it.
 *   answered   The first answer is used.
 *
 * A pinned put goes to one node only, and is neither retried nor relayed.
 *
 * Limits: `requestsMax` requests, each with a timeout that progress on a slow link renews.
 */

import { assert } from "../../../base/assert.ts";
import { crc32 } from "../../../base/crc32.ts";
import { floorOf } from "../horizon/horizon.ts";
import { sinceOf } from "../horizon/old-writes.ts";
import type { ClientRequests } from "./client-requests.ts";
import { type ForwardedPut, type ForwardedRequest, type ForwardingPlan, HOPS_MAX } from "./forwarded-request.ts";
import { HEDGE_AFTER_MS_MIN, type Hedging } from "./hedging.ts";
import type { Key, Millis, NodeId, OperationId, RequestId } from "../protocol/identifiers.ts";
import { BusyNodes } from "../load/busy-nodes.ts";
import { BACKLOG_MIN } from "../load/backlog.ts";
import { hasMoved, isInTransit, pauseMsMax } from "../load/silence.ts";
import { memberOf } from "../membership/membership.ts";
import { BULK_ABOVE_BYTES } from "../protocol/link-progress.ts";
import type { ClientResult, ClientWrite, RequestFailure } from "../protocol/message.ts";
import { unansweredReport } from "./request-quorum.ts";
import { asRepeat, isUnwritten } from "./sole-attempts.ts";
import { counterOf } from "../replica/dvvset.ts";
import type { Environment } from "../protocol/environment.ts";

/** How long a light client waits before it asks all members again. */
const ASK_AGAIN_MS = 250;
const LARGE_PUTS_REMEMBERED = 256;

export interface ForwardingActions {
  /**
   * No quorum member is available, so this node must coordinate as a fallback in the remaining time, which keeps the
   * store writable. Never called at a light client, which has no disk and therefore cannot mint a dot.
   */
  exhausted(request: RequestId, what: ForwardedRequest, timeoutMs: Millis): void;
}

interface Forwarded {
  readonly request: RequestId;
  /** What the next node is sent. */
  what: ForwardedRequest;
  /** The request as it came, if it is the sole attempt of a put whose lent dot other nodes may be unable to mint. */
  readonly sole: ForwardedPut | undefined;
  /** How often the request has been sent, not counting sole attempts that are known to be unwritten. */
  attempts: number;
  deadline: Millis;
  readonly tried: Set<NodeId>;
  readonly sent: Map<RequestId, { readonly node: NodeId; readonly at: Millis; readonly omitsValue: boolean }>;
  /** The time at which the next coordinator is tried, regardless of the hedging budget. */
  slowAt: Millis;
  hedged: boolean;
  /** The only node that may coordinate this put, because two coordinators could each accept a competing update. */
  readonly pinnedTo: NodeId | undefined;
  /** The only nodes that may coordinate this put, in order; see `update-route.ts`. */
  readonly among: readonly NodeId[] | undefined;
  /** This node is a quorum member itself, so it coordinates the request if the preferred node does not. */
  readonly countsHere: boolean;
  readonly hops: number;
  relayed: boolean;
  /** How many coordinators were sent the request and have not replied, even if their links are gone. */
  unanswered: number;
  /** The last refusal. */
  refusal: ClientResult | undefined;
}

const isLarge = ({ value }: ClientWrite): boolean => (value?.length ?? 0) > BULK_ABOVE_BYTES;

/** The member lacks a check that the guest's role requires. Another member may have it. */
const isUnchecked = (failure: RequestFailure): boolean => failure.code === "denied" && failure.why === "unchecked";

/** A rejection says nothing about the other nodes that were sent the put. */
function inDoubt(result: ClientResult): ClientResult {
  if (result.outcome !== "failed" || result.failure.code !== "too-many-siblings") return result;
  return { ...result, failure: { ...result.failure, isFinal: undefined } };
}

/** Whether the lent dot differs from the one that the context alone would give. */
const needsAfter = ({ actor, after = 0, context }: ClientWrite): boolean =>
  after > 0 && after > counterOf(context, actor!);

const isSoleLoan = (what: ForwardedRequest): what is ForwardedPut =>
  what.kind === "put" && what.write.lendAbove !== undefined && needsAfter(what.write);

export type ForwardingClients = Pick<ClientRequests, "onProgress" | "onAnswer" | "onDoubt">;

export class Forwarding {
  readonly #env: Environment;
  readonly #hedging: Hedging;
  readonly #busy: BusyNodes;
  readonly #clients: ForwardingClients;
  readonly #node: ForwardingActions;
  readonly #isLight: boolean;
  readonly #requests = new Map<RequestId, Forwarded>();
  readonly #bySent = new Map<RequestId, Forwarded>();
  /** The latest large puts whose values were sent, oldest first. */
  readonly #largePuts = new Set<OperationId>();

  constructor(
    env: Environment,
    hedging: Hedging,
    clients: ForwardingClients,
    actions: ForwardingActions,
    isLight = false,
  ) {
    this.#env = env;
    this.#hedging = hedging;
    this.#busy = new BusyNodes(env.config);
    this.#clients = clients;
    this.#node = actions;
    this.#isLight = isLight;
  }

  get size(): number {
    return this.#requests.size;
  }

  /** Whether a put of the key may still be sent to another coordinator. */
  concerns(key: Key): boolean {
    return [...this.#requests.values()].some(({ what }) => what.kind === "put" && what.key === key);
  }

  get memory(): unknown {
    return [this.#requests, this.#busy.memory, this.#largePuts];
  }

  start(request: RequestId, what: ForwardedRequest, plan: ForwardingPlan, timeoutMs: Millis): void {
    const { prefer, pinnedTo, among, tried = [], countsHere = false, hops } = plan;
    assert(hops <= HOPS_MAX, "a request is forwarded too many times");
    const counted = this.#env.listOf(what.key)?.counted ?? [];
    // With HOPS_MAX, the receiver does not hand a pinned put on. A quorum member has no reason to, and must see that a
    // light client's put has made no hop, or it would exempt the put from load shedding.
    const isLastHop = pinnedTo !== undefined && !(this.#isLight && counted.includes(pinnedTo));
    const forwarded: Forwarded = {
      request,
      what,
      sole: isSoleLoan(what) ? what : undefined,
      attempts: 0,
      deadline: this.#env.now + timeoutMs,
      tried: new Set([this.#env.self, ...tried]),
      sent: new Map(),
      pinnedTo,
      among,
      countsHere,
      hops: isLastHop ? HOPS_MAX : hops,
      slowAt: Infinity,
      hedged: false,
      relayed: false,
      unanswered: 0,
      refusal: undefined,
    };
    this.#requests.set(request, forwarded);
    if (what.kind === "get") this.#hedging.earn();
    this.#env.timers.set(`forward-timeout:${request}`, forwarded.deadline);
    if (pinnedTo !== undefined) return this.#askPinned(forwarded, pinnedTo);
    const usual = countsHere ? this.#env.self : counted.find((node) => this.#env.reachable(node));
    if (prefer !== undefined && counted.includes(prefer) && this.#ask(forwarded, prefer)) {
      if (prefer !== usual) this.#env.note({ what: "coordinator-preferred", key: what.key, node: prefer });
    } else this.#askNext(forwarded);
  }

  onReply(from: NodeId, sent: RequestId, reply: ClientResult): void {
    const forwarded = this.#bySent.get(sent);
    const asked = forwarded?.sent.get(sent);
    if (forwarded === undefined || asked?.node !== from) return;
    let result = forwarded.attempts > 1 ? inDoubt(reply) : reply;
    forwarded.unanswered--;
    // With a generation, the refusal would let the writer stamp the put anew, although a silent coordinator may have
    // it.
    if (result.outcome === "failed" && result.failure.code === "too-old" && forwarded.unanswered > 0)
      result = { ...result, failure: { code: "too-old", generation: undefined } };
    if (result.outcome !== "failed") this.#busy.onAnswer(from, asked.at, this.#env.now);
    if (result.outcome === "got" && !hasMoved(this.#env, from, asked.at))
      this.#hedging.record("coordinate-get", this.#env.now - asked.at);
    forwarded.sent.delete(sent);
    this.#bySent.delete(sent);
    if (forwarded.attempts > 1 && result.outcome === "failed" && result.failure.code === "lent") {
      // Another node has been sent the put with its first dot, so the put must keep that dot.
      forwarded.tried.delete(from);
      if (forwarded.sent.size === 0) this.#askNext(forwarded);
      return;
    }
    const rejection = result.outcome === "failed" && result.failure.code === "too-many-siblings" && result.failure;
    // The coordinator did not have the omitted value after all, so the put is sent again with it.
    if (asked.omitsValue && rejection && !rejection.isFinal) {
      forwarded.tried.delete(from);
      if (!this.#ask(forwarded, from, true)) this.#askNext(forwarded);
      return;
    }
    const retry =
      result.outcome === "failed" &&
      (result.failure.code === "not-ready" ||
        result.failure.code === "storage" ||
        result.failure.code === "overloaded" ||
        isUnchecked(result.failure));
    if (retry && forwarded.pinnedTo === undefined) {
      if (result.outcome === "failed" && isUnwritten(result.failure)) this.#restoreSoleAttempt(forwarded);
      forwarded.refusal = result;
      this.#askNext(forwarded);
    } else {
      if (forwarded.unanswered > 0) this.#clients.onDoubt(forwarded.request);
      this.#end(forwarded);
      this.#clients.onAnswer(forwarded.request, result);
    }
  }

  /** No node has the put, so the next coordinator may replace a lent dot whose predecessors it lacks. */
  #restoreSoleAttempt(forwarded: Forwarded): void {
    if (forwarded.sole === undefined || forwarded.attempts > 1) return;
    forwarded.what = forwarded.sole;
    forwarded.attempts = 0;
    // Asking for an omitted value would take a second attempt.
    this.#largePuts.delete(forwarded.sole.write.operation);
  }

  onPeerDown(peer: NodeId): void {
    this.#busy.forget(peer);
    for (const forwarded of [...this.#requests.values()])
      for (const [sent, { node }] of forwarded.sent) {
        if (node !== peer) continue;
        forwarded.sent.delete(sent);
        this.#bySent.delete(sent);
        if (forwarded.sent.size === 0) this.#askNext(forwarded);
      }
  }

  /** Light clients only: sends requests that are not in flight at any member to the peer that has come up. */
  onPeerUp(peer: NodeId): void {
    for (const forwarded of [...this.#requests.values()]) {
      forwarded.tried.delete(peer);
      if (forwarded.sent.size === 0) this.#askNext(forwarded);
    }
  }

  /** The most recently asked coordinator is slow, so consider asking another one as well. */
  onSlow(request: RequestId): void {
    const forwarded = this.#requests.get(request);
    if (forwarded === undefined) return;
    if (this.#isLight && forwarded.sent.size === 0) {
      forwarded.tried.clear();
      forwarded.refusal = undefined;
    }
    const hedges = forwarded.sent.size > 0 && this.#env.now < forwarded.slowAt;
    if (hedges) {
      this.#env.timers.set(`forward-slow:${request}`, forwarded.slowAt);
      if (this.#hedging.open) this.#hedge(forwarded);
    } else if (this.#isUsuallyLate(forwarded) || this.#isQueued(forwarded))
      this.#env.timers.set(`forward-slow:${request}`, this.#env.now + this.#env.config.slowReplyMs);
    else this.#askNext(forwarded);
  }

  /** Whether the coordinator is no slower than most peers currently are. Another one would be just as late. */
  #isUsuallyLate({ sent }: Forwarded): boolean {
    const since = this.#env.now - 3 * this.#env.overdueMs();
    return [...sent.values()].some(({ at }) => at > since);
  }

  /** Whether the request is queued at a busy coordinator. A second coordinator would load the same replicas again. */
  #isQueued({ sent, deadline }: Forwarded): boolean {
    const hasTime = deadline - this.#env.now > 3 * this.#env.config.slowReplyMs;
    return (
      hasTime && this.size >= BACKLOG_MIN && [...sent.values()].some(({ node }) => this.#busy.has(node, this.#env.now))
    );
  }

  /** A request whose coordinator is making progress gets its time again. A second copy would share the same line. */
  onProgress(): void {
    const { now, timers } = this.#env;
    for (const forwarded of this.#requests.values()) {
      if (![...forwarded.sent.values()].some(({ node }) => hasMoved(this.#env, node, now))) continue;
      forwarded.deadline = this.#clients.onProgress(forwarded.request) ?? forwarded.deadline;
      timers.set(`forward-timeout:${forwarded.request}`, forwarded.deadline);
      timers.set(`forward-slow:${forwarded.request}`, now + pauseMsMax(this.#env));
    }
  }

  /** The client has stopped waiting. */
  drop(request: RequestId): void {
    const forwarded = this.#requests.get(request);
    if (forwarded !== undefined) this.#end(forwarded);
  }

  onTimeout(request: RequestId): void {
    const forwarded = this.#requests.get(request);
    if (forwarded === undefined) return;
    const { self, ring } = this.#env;
    const { pinnedTo, sent } = forwarded;
    const asked = pinnedTo === undefined ? [...sent.values()].map(({ node }) => node) : [pinnedTo];
    const report = ring === undefined ? undefined : unansweredReport(self, ring.view, forwarded.what, asked);
    this.#end(forwarded);
    this.#clients.onAnswer(request, { outcome: "failed", failure: { code: "quorum" }, report });
  }

  #askPinned(forwarded: Forwarded, node: NodeId): void {
    if (forwarded.sent.size > 0) return;
    // The link was lost, and the node may have the put. A refusal of a second copy would suggest that it does not.
    if (forwarded.unanswered > 0) return this.onTimeout(forwarded.request);
    if (this.#ask(forwarded, node)) return;
    if (this.#isLight) this.#env.timers.set(`forward-slow:${forwarded.request}`, this.#env.now + ASK_AGAIN_MS);
    else this.onTimeout(forwarded.request);
  }

  #askAmong(forwarded: Forwarded, nodes: readonly NodeId[]): void {
    if (nodes.some((node) => this.#ask(forwarded, node))) return;
    if (forwarded.countsHere) return this.#coordinateHere(forwarded);
    if (forwarded.sent.size > 0) return;
    const { request, refusal, unanswered } = forwarded;
    // A refusal says that nothing was written, which a silent coordinator may have made untrue.
    if (refusal === undefined || unanswered > 0) return this.onTimeout(request);
    this.#end(forwarded);
    this.#clients.onAnswer(request, refusal);
  }

  #askNext(forwarded: Forwarded): void {
    if (forwarded.pinnedTo !== undefined) return this.#askPinned(forwarded, forwarded.pinnedTo);
    if (forwarded.among !== undefined) return this.#askAmong(forwarded, forwarded.among);
    if (forwarded.countsHere) {
      this.#coordinateHere(forwarded);
      return;
    }
    const counted = this.#env.listOf(forwarded.what.key)?.counted ?? [];
    // The client waits for the coordinator, so slow members and hidden tabs come last.
    const inOrder = [...counted.filter((node) => !this.#isSlowOrHidden(node)), ...counted];
    for (const node of inOrder) if (this.#ask(forwarded, node)) return;
    if (this.#isLight) {
      this.#relay(forwarded);
      return;
    }
    if (forwarded.sent.size > 0) return;
    if (forwarded.what.kind === "get" && !forwarded.relayed) {
      // A new member has few links at first, so another member may be able to reach a quorum member.
      forwarded.relayed = true;
      for (const { node } of this.#env.ring?.view.members ?? []) if (this.#ask(forwarded, node)) return;
    }
    this.#coordinateHere(forwarded);
  }

  /** No other coordinator is left. This node coordinates as a fallback, so that the store stays writable. */
  #coordinateHere(forwarded: Forwarded): void {
    const { what, unanswered } = forwarded;
    // This node's own refusal would let the writer stamp the put again, although a silent coordinator may have it.
    if (what.kind === "put" && unanswered > 0 && sinceOf(what.write) < floorOf(this.#env.ring?.view))
      return this.onTimeout(forwarded.request);
    if (unanswered > 0) this.#clients.onDoubt(forwarded.request);
    this.#end(forwarded);
    this.#node.exhausted(forwarded.request, forwarded.what, Math.max(1, forwarded.deadline - this.#env.now));
  }

  #isSlowOrHidden(node: NodeId): boolean {
    const { ring } = this.#env;
    return this.#env.slow(node) || (ring !== undefined && memberOf(ring.view, node)?.hidden === true);
  }

  /** Light clients only: asks any reachable member, which forwards the request or coordinates it as a fallback. */
  #relay(forwarded: Forwarded): void {
    const { ring, timers, now } = this.#env;
    for (const { node } of ring?.view.members ?? []) if (this.#ask(forwarded, node)) return;
    if (forwarded.sent.size > 0) return;
    const { refusal } = forwarded;
    if (refusal?.outcome === "failed" && (refusal.failure.code === "overloaded" || isUnchecked(refusal.failure))) {
      // The members are overloaded, and retrying would make that worse. Nor will they gain a check in the meantime.
      this.#end(forwarded);
      this.#clients.onAnswer(forwarded.request, refusal);
    } else timers.set(`forward-slow:${forwarded.request}`, now + ASK_AGAIN_MS);
  }

  #hedge(forwarded: Forwarded): void {
    forwarded.hedged = true;
    const { key } = forwarded.what;
    const to = (this.#env.listOf(key)?.counted ?? []).find((node) => this.#ask(forwarded, node));
    if (to === undefined) return;
    this.#hedging.spend();
    this.#env.note({ what: "hedged", key, to });
  }

  /** The write without its value, if a coordinator has probably stored it already. */
  #withoutValue(write: ClientWrite): ClientWrite | undefined {
    const isRepeat = write.siblingsMax === 0 || this.#largePuts.has(write.operation);
    if (!isRepeat || !isLarge(write)) return undefined;
    return { ...write, value: new Uint8Array(), siblingsMax: 0, omittedChecksum: crc32(write.value!) };
  }

  /** Sends the request to a coordinator. Returns false if that node was tried or is down. */
  #ask(forwarded: Forwarded, node: NodeId, needsValue = false): boolean {
    const { ring, now, config } = this.#env;
    const { tried, deadline, what, hops } = forwarded;
    if (ring === undefined || tried.has(node) || !this.#env.reachable(node)) return false;
    tried.add(node);
    const bare = what.kind === "put" && !needsValue ? this.#withoutValue(what.write) : undefined;
    const request = this.#env.nextRequest();
    const addressed = { request, ring: ring.digest, ttlMs: Math.max(1, deadline - now), key: what.key, hops };
    const sent = this.#env.send(
      node,
      what.kind === "get"
        ? { kind: "coordinate-get", ...addressed, r: what.r, pr: what.pr }
        : { kind: "coordinate-put", ...addressed, write: bare ?? what.write },
      "foreground",
    );
    if (!sent) return false;
    forwarded.what = asRepeat(what);
    forwarded.attempts++;
    this.#env.note({ what: "forwarded", key: what.key, to: node });
    forwarded.sent.set(request, { node, at: now, omitsValue: bare !== undefined });
    if (what.kind === "put" && isLarge(what.write)) this.#largePuts.add(what.write.operation);
    if (this.#largePuts.size > LARGE_PUTS_REMEMBERED) this.#largePuts.delete(this.#largePuts.values().next().value!);
    this.#bySent.set(request, forwarded);
    forwarded.unanswered++;
    // Wait longer than a coordinator waits for a slow replica. Otherwise one slow replica would double the work.
    const slowMs = 3 * config.slowReplyMs;
    forwarded.slowAt = now + slowMs;
    // A put is not hedged: two coordinators would write everything twice.
    const delayMs =
      what.kind === "put" || forwarded.hedged || isInTransit(this.#env, node, -Infinity)
        ? slowMs
        : this.#hedging.delayMs("coordinate-get", HEDGE_AFTER_MS_MIN, slowMs, slowMs);
    this.#env.timers.set(`forward-slow:${forwarded.request}`, now + delayMs);
    return true;
  }

  #end(forwarded: Forwarded): void {
    for (const sent of forwarded.sent.keys()) this.#bySent.delete(sent);
    this.#requests.delete(forwarded.request);
    this.#env.timers.clear(`forward-timeout:${forwarded.request}`);
    this.#env.timers.clear(`forward-slow:${forwarded.request}`);
  }
}
