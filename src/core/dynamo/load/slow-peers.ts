/**
 * Detects slow peers. A peer that answers pings but not requests is worse than one that is down, because everyone waits
 * for it (gray failure; DynamoDB, ATC 2022, section 5.3). States of a peer:
 *
 *   prompt   the initial state
 *   slow     OVERDUE_SLOW of the last OUTCOMES requests were overdue. The peer still gets requests, so that it misses
 *            nothing and can recover, but a fallback node gets them too, and other nodes are preferred as coordinators.
 *            The peer does not count as down, and no data moves
 *   prompt   at most OVERDUE_PROMPT of the last OUTCOMES were overdue, or the peer got no request for FORGIVEN_MS
 *
 * A request is overdue after `slowReplyMs`, or later if most peers are late; see `overdueMs`. A request that
 * shares a slow link with a backlog says nothing about the peer, and is not counted.
 *
 * Limits: OUTSTANDING_MAX tracked requests per peer; one entry per peer that was sent a request.
 */

import type { Millis, NodeId, RequestId } from "../protocol/identifiers.ts";
import type { Message } from "../protocol/message.ts";
import type { Environment } from "../protocol/environment.ts";
import { hasMoved } from "./silence.ts";
import type { FailureDetector } from "../membership/failure-detector.ts";

export const OUTCOMES = 8;
export const OVERDUE_SLOW = 4;
export const OVERDUE_PROMPT = 1;
const FORGIVEN_MS = 10_000;
const OUTSTANDING_MAX = 32;
/** A coordinator has to wait for other nodes, so its allowance is this multiple of `slowReplyMs`. */
const COORDINATOR_SHARE = 3;
/** A reply is overdue after this multiple of the typical latency. */
const USUAL_TIMES = 3;
/** If fewer peers than this are late, they may be individually faulty, and a fallback node helps. */
const LATE_PEERS_MIN = 3;
/** How long a reply's latency remains a valid measurement of the peer. */
const MEASURED_MS = 3_000;

type Detector = Pick<FailureDetector, "patienceWith" | "onOverdue" | "silentMs">;

interface TrackedRequest {
  readonly askedAt: Millis;
  /** The reply's time allowance, as a multiple of a replica's. */
  readonly share: number;
  /** When this request is next checked. */
  until: Millis;
  /** True if the request was already counted as overdue, and is kept only to measure its latency. */
  isOverdue: boolean;
}

interface Peer {
  readonly node: NodeId;
  /** In the order sent. */
  readonly outstanding: Map<RequestId, TrackedRequest>;
  /** The last reply, prompt or not: its arrival time, and its latency divided by `share`. */
  reply: { readonly at: Millis; readonly tookMs: Millis } | undefined;
  /**
   * Recent outcomes, oldest first; true means overdue. Those before the first overdue one are irrelevant and dropped.
   */
  outcomes: boolean[];
  outcomeAt: Millis;
  /** When the peer last answered a request in time. */
  answeredAt: Millis;
  slow: boolean;
}

export class SlowPeers {
  readonly #env: Environment;
  readonly #detector: Detector;
  readonly #peers = new Map<NodeId, Peer>();
  #dueAt: Millis = Number.POSITIVE_INFINITY;

  constructor(env: Environment, detector: Detector) {
    this.#env = env;
    this.#detector = detector;
  }

  get size(): number {
    return this.#peers.size;
  }

  get memory(): unknown {
    return this.#peers;
  }

  slow(node: NodeId): boolean {
    const peer = this.#peers.get(node);
    return peer?.slow === true && !this.#isForgiven(peer);
  }

  /**
   * The time after which a replica's reply is overdue, which justifies a ping, a fallback node or another coordinator.
   * If most peers are late, the cause is load or this node's own network, and every extra message would delay all
   * replies further. The threshold therefore tracks the peers' median latency, up to half of `requestTimeoutMs`.
   */
  get overdueMs(): Millis {
    const { slowReplyMs, requestTimeoutMs, hedges } = this.#env.config;
    if (!hedges) return slowReplyMs;
    const times = [...this.#peers.values()].flatMap((peer) => this.#replyMs(peer) ?? []).sort((a, b) => b - a);
    const usualMs = times[Math.max(LATE_PEERS_MIN - 1, times.length >> 1)] ?? 0;
    return Math.max(slowReplyMs, Math.min(Math.ceil(USUAL_TIMES * usualMs), requestTimeoutMs / 2));
  }

  /**
   * The peer's current reply latency. At the start of a burst no reply has arrived yet, so an outstanding request
   * counts too, but only up to when the peer was last heard from, because an unresponsive peer is not a busy one.
   */
  #replyMs({ node, outstanding, reply }: Peer): Millis | undefined {
    const { now } = this.#env;
    const tookMs = reply !== undefined && now - reply.at < MEASURED_MS ? reply.tookMs : undefined;
    for (const { askedAt, share } of outstanding.values())
      if (reply === undefined || askedAt >= reply.at)
        return Math.max(tookMs ?? 0, (now - this.#detector.silentMs(node) - askedAt) / share);
    return tookMs;
  }

  /** Starts tracking a sent message if a client is waiting for its reply. */
  onSent(to: NodeId, message: Message): void {
    const share = shareOf(message);
    if (share === undefined || !("request" in message)) return;
    const peer = this.#peer(to);
    if (peer.slow && this.#isForgiven(peer)) {
      peer.outcomes = [];
      this.#evaluate(peer);
    }
    if (peer.outstanding.size >= OUTSTANDING_MAX) {
      const [request, oldest] = peer.outstanding.entries().next().value!;
      if (!oldest.isOverdue) return;
      peer.outstanding.delete(request);
    }
    const { now, config } = this.#env;
    const until = now + config.slowReplyMs * share * this.#detector.patienceWith(to);
    peer.outstanding.set(message.request, { askedAt: now, share, until, isOverdue: false });
    this.#arm(until);
  }

  /** Handles an incoming message that may be the reply to a tracked request. */
  onReceived(from: NodeId, message: Message): void {
    const peer = this.#peers.get(from);
    if (peer === undefined || !("request" in message) || !isReply(message)) return;
    const { now, config } = this.#env;
    const asked = peer.outstanding.get(message.request);
    if (asked === undefined) return;
    peer.outstanding.delete(message.request);
    if (hasMoved(this.#env, from, asked.askedAt)) return;
    if (config.hedges) peer.reply = { at: now, tookMs: (now - asked.askedAt) / asked.share };
    if (asked.isOverdue) return;
    peer.answeredAt = now;
    this.#count(peer, false);
  }

  /** Forgets the peer. With the link down, its outstanding requests say nothing more about it. */
  onPeerDown(node: NodeId): void {
    this.#peers.delete(node);
  }

  onTimer(): void {
    const { now, config } = this.#env;
    const { overdueMs } = this;
    this.#dueAt = Number.POSITIVE_INFINITY;
    let next = Number.POSITIVE_INFINITY;
    for (const peer of this.#peers.values())
      for (const [request, asked] of peer.outstanding) {
        const { askedAt, share } = asked;
        if (hasMoved(this.#env, peer.node, askedAt)) asked.until = now;
        else if (asked.until <= now && !asked.isOverdue) {
          asked.until = askedAt + overdueMs * share;
          if (asked.until <= now) {
            asked.isOverdue = true;
            asked.until = config.hedges ? askedAt + config.requestTimeoutMs : now;
            this.#detector.onOverdue(peer.node);
            if (this.#othersHaveAnswered(peer, askedAt)) this.#count(peer, true);
          }
        }
        if (asked.until <= now) peer.outstanding.delete(request);
        else next = Math.min(next, asked.until);
      }
    this.#arm(next);
  }

  /** Sets the timer for when the earliest reply becomes overdue. */
  #arm(at: Millis): void {
    if (at >= this.#dueAt) return;
    this.#dueAt = at;
    this.#env.timers.set("slow-peers", at);
  }

  #isForgiven({ outcomeAt }: Peer): boolean {
    return this.#env.now - outcomeAt >= FORGIVEN_MS;
  }

  /**
   * Local health check, as in Lifeguard: an overdue request counts against the peer only if another peer has replied
   * since, or if no other peer was sent a request. If nobody replies, the fault is probably local.
   */
  #othersHaveAnswered(peer: Peer, askedAt: Millis): boolean {
    const others = [...this.#peers.values()].filter((other) => other !== peer);
    return others.length === 0 || others.some((other) => other.answeredAt >= askedAt);
  }

  #count(peer: Peer, overdue: boolean): void {
    peer.outcomeAt = this.#env.now;
    if (!overdue && peer.outcomes.length === 0) return;
    const latest = [...peer.outcomes, overdue].slice(-OUTCOMES);
    peer.outcomes = latest.slice(latest.indexOf(true) < 0 ? OUTCOMES : latest.indexOf(true));
    this.#evaluate(peer);
  }

  #evaluate(peer: Peer): void {
    const overdue = peer.outcomes.filter((each) => each).length;
    const slow = peer.slow ? overdue > OVERDUE_PROMPT : overdue >= OVERDUE_SLOW;
    if (slow === peer.slow) return;
    peer.slow = slow;
    this.#env.note({ what: slow ? "peer-slow" : "peer-prompt", peer: peer.node });
  }

  #peer(node: NodeId): Peer {
    let peer = this.#peers.get(node);
    if (peer === undefined) {
      const never = Number.NEGATIVE_INFINITY;
      peer = {
        node,
        outstanding: new Map(),
        reply: undefined,
        outcomes: [],
        outcomeAt: never,
        answeredAt: never,
        slow: false,
      };
      this.#peers.set(node, peer);
    }
    return peer;
  }
}

/** The reply's time allowance, as a multiple of `slowReplyMs`. Undefined if no client is waiting for the reply. */
function shareOf(message: Message): number | undefined {
  switch (message.kind) {
    case "replica-get":
      return 1;
    case "replica-put":
      return message.purpose === "write" ? 1 : undefined;
    case "coordinate-get":
    case "coordinate-put":
      return COORDINATOR_SHARE;
    default:
      return undefined;
  }
}

function isReply({ kind }: Message): boolean {
  return kind === "replica-get-reply" || kind === "replica-put-reply" || kind === "coordinate-reply";
}
