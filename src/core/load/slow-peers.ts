/**
 * Detects slow peers: a peer that answers pings but not requests is worse than one that is down, because everybody
 * waits for it (gray failure; DynamoDB, ATC 2022, section 5.3). States of a peer:
 *
 *   prompt   as far as this node knows
 *   slow     OVERDUE_SLOW of the last OUTCOMES requests were overdue. The peer is still asked, so that it misses
 *            nothing and can recover, but a stand-in is asked at the same time, and other nodes are preferred as
 *            coordinators. It does not count as down, and no data moves
 *   prompt   at most OVERDUE_PROMPT of the last OUTCOMES were overdue, or the peer was asked nothing for FORGIVEN_MS
 *
 * A request is overdue after `slowReplyMs`, or later if most peers are late: see `overdueMs`.
 *
 * Limits: OUTSTANDING_MAX requests are watched per peer; one entry for each peer that was asked something.
 */

import type { Millis, NodeId, RequestId } from "../protocol/identifiers.ts";
import type { Message } from "../protocol/message.ts";
import type { Environment } from "../protocol/environment.ts";
import type { FailureDetector } from "../membership/failure-detector.ts";

export const OUTCOMES = 8;
export const OVERDUE_SLOW = 4;
export const OVERDUE_PROMPT = 1;
const FORGIVEN_MS = 10_000;
const OUTSTANDING_MAX = 32;
/** A coordinator waits for other nodes itself, so it gets this many times `slowReplyMs`. */
const COORDINATOR_SHARE = 3;
/** A reply is overdue after this many times the usual time. */
const USUAL_TIMES = 3;
/** Fewer late peers may be faulty by themselves, and a stand-in helps. */
const LATE_PEERS_MIN = 3;
/** For so long a reply says how late a peer is. */
const MEASURED_MS = 3_000;

type Detector = Pick<FailureDetector, "patienceWith" | "onOverdue" | "silentMs">;

interface Asked {
  readonly askedAt: Millis;
  /** How many times the time of a replica the reply may take. */
  readonly share: number;
  /** When it is looked at next. */
  until: Millis;
  /** It was counted as overdue, and is kept only to measure its reply. */
  isOverdue: boolean;
}

interface Peer {
  readonly node: NodeId;
  /** In the order of sending. */
  readonly outstanding: Map<RequestId, Asked>;
  /** The last reply, prompt or not: when it came, and how long it took for each share. */
  reply: { readonly at: Millis; readonly tookMs: Millis } | undefined;
  /** The latest comes last; true means overdue. Those before the first overdue one are dropped: they do not matter. */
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
   * After this time a replica's reply is overdue, and worth a ping, a stand-in or another coordinator. If most peers
   * are late, the cause is load or this node's own network, and each further message would make all replies later. So
   * the time follows the median of the peers, up to half of `requestTimeoutMs`.
   */
  get overdueMs(): Millis {
    const { slowReplyMs, requestTimeoutMs, hedges } = this.#env.config;
    if (!hedges) return slowReplyMs;
    const times = [...this.#peers.values()].flatMap((peer) => this.#replyMs(peer) ?? []).sort((a, b) => b - a);
    const usualMs = times[Math.max(LATE_PEERS_MIN - 1, times.length >> 1)] ?? 0;
    return Math.max(slowReplyMs, Math.min(Math.ceil(USUAL_TIMES * usualMs), requestTimeoutMs / 2));
  }

  /**
   * How long the peer's replies take at present. At the start of a burst none has come yet, so an unanswered request
   * counts too, but only for as long as the peer was still heard: a silent peer is not a busy one.
   */
  #replyMs({ node, outstanding, reply }: Peer): Millis | undefined {
    const { now } = this.#env;
    const tookMs = reply !== undefined && now - reply.at < MEASURED_MS ? reply.tookMs : undefined;
    for (const { askedAt, share } of outstanding.values())
      if (reply === undefined || askedAt >= reply.at)
        return Math.max(tookMs ?? 0, (now - this.#detector.silentMs(node) - askedAt) / share);
    return tookMs;
  }

  /** A message was sent. If a client waits for the reply, this watches for it. */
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

  /** A message has arrived that may be the reply to a watched request. */
  onReceived(from: NodeId, message: Message): void {
    const peer = this.#peers.get(from);
    if (peer === undefined || !("request" in message) || !isReply(message)) return;
    const { now, config } = this.#env;
    const asked = peer.outstanding.get(message.request);
    if (asked === undefined) return;
    peer.outstanding.delete(message.request);
    if (config.hedges) peer.reply = { at: now, tookMs: (now - asked.askedAt) / asked.share };
    if (asked.isOverdue) return;
    peer.answeredAt = now;
    this.#count(peer, false);
  }

  /** The link is gone, so the outstanding requests say nothing new about the peer. */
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
        if (asked.until <= now && !asked.isOverdue) {
          asked.until = askedAt + overdueMs * share;
          if (asked.until <= now) {
            asked.isOverdue = true;
            asked.until = config.hedges ? askedAt + config.requestTimeoutMs : now;
            this.#detector.onOverdue(peer.node);
            if (this.#isItsFault(peer, askedAt)) this.#count(peer, true);
          }
        }
        if (asked.until <= now) peer.outstanding.delete(request);
        else next = Math.min(next, asked.until);
      }
    this.#arm(next);
  }

  /** Wakes when the first reply is overdue. */
  #arm(at: Millis): void {
    if (at >= this.#dueAt) return;
    this.#dueAt = at;
    this.#env.timers.set("slow-peers", at);
  }

  #isForgiven({ outcomeAt }: Peer): boolean {
    return this.#env.now - outcomeAt >= FORGIVEN_MS;
  }

  /**
   * Local health (Lifeguard): an overdue request counts against the peer only if another peer has answered
   * since, or if no other peer was asked. If nobody answers, the fault is probably here.
   */
  #isItsFault(peer: Peer, askedAt: Millis): boolean {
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

/** How many times `slowReplyMs` the reply may take; undefined if no client waits for it. */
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
