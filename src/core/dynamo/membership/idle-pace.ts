/**
 * Slows a node's upkeep (pings, gossip, view polls, lease renewals and anti-entropy) on links that carry nothing else,
 * so that an idle page costs little data and a phone's radio can sleep. States of a link:
 *
 *   busy   for `quietAfterMs` after it comes up or carries any other message, and after anything that concerns the
 *          whole node: a new view, a suspicion, a lost member, a jump of the clock, or the page becoming visible
 *   quiet  upkeep waits for the node's next **beat**, so that all of it shares one burst every BEAT_MS
 *
 * A server has thousands of guests, so neither joining nor a message makes a guest's link busy, except while the guest
 * waits for a reply.
 *
 * Only the sender waits. Pings are answered at once, so no build suspects a quiet peer, and no message has changed.
 * A ring that routes is never quiet, because its members are known to be alive only through their neighbours.
 *
 * Limit: one entry per busy link, and one per unanswered request of a guest.
 */

import { isGuestId } from "../protocol/person.ts";
import type { Config } from "../protocol/config.ts";
import type { Millis, NodeId, RequestId, RingDigest } from "../protocol/identifiers.ts";
import type { Message } from "../protocol/message.ts";

/** Shorter than a follower's lease and than the idle times of links and sockets (30 s), so that those add nothing. */
export const BEAT_MS: Millis = 20_000;
/** How often upkeep that waits for a beat checks for it. */
export const REST_STEP_MS: Millis = 500;

/** How long a node whose links are all quiet sleeps. Waking up costs a page more than its upkeep does. */
const SLEEP_MS: Millis = 2_000;
/** All upkeep takes its turn within this time after a beat, and the node does not sleep until then. */
const AFTER_BEAT_MS: Millis = 1_000;

/** The messages that are sent although nothing happens. Any difference that they find leads to other messages. */
const UPKEEP: ReadonlySet<Message["kind"]> = new Set([
  "ping",
  "pong",
  "gossip-digest",
  // The load of a busy node is gossiped for another minute while it decays.
  "load-news",
  "view-request",
  "view-reply",
  // A guest is told its standing with each view reply.
  "access-message",
  "liveness",
  "follow-renew",
  "follow-renewed",
  "recent-request",
  "recent-reply",
  "tree-request",
  "tree-reply",
] as const);

/** The part of a node's environment that the pace reads. It has no effects of its own. */
interface Surroundings {
  readonly self: NodeId;
  readonly now: Millis;
  readonly config: Pick<Config, "quietAfterMs">;
  readonly ring: { readonly digest: RingDigest } | undefined;
  readonly isRouting?: boolean;
}

export class IdlePace {
  readonly #env: Surroundings;
  /** When each busy link last carried something other than upkeep. */
  readonly #busy = new Map<NodeId, Millis>();
  /** A guest's unanswered requests. */
  readonly #awaited = new Map<RequestId, { readonly peer: NodeId; readonly at: Millis }>();
  /** A guest's unanswered calls to tables, whose messages are opaque here. */
  readonly #tableCalls = new Set<RequestId>();
  #stirredAt: Millis = -Infinity;
  #beatAt: Millis = -Infinity;
  #ring: RingDigest | undefined;

  constructor(env: Surroundings) {
    this.#env = env;
  }

  get isOn(): boolean {
    return this.#env.config.quietAfterMs < Infinity;
  }

  get memory(): unknown {
    return [this.#busy, this.#awaited, this.#tableCalls, this.#stirredAt, this.#beatAt, this.#ring];
  }

  /** Whether a beat has begun at this very time. */
  get isAtBeat(): boolean {
    return this.#beatAt === this.#env.now;
  }

  /** See `Environment.rests`. */
  rests(peer: NodeId, lastAt: Millis): boolean {
    if (!this.isOn || lastAt < this.#beatAt || this.#env.isRouting === true) return false;
    if (this.#env.ring === undefined || this.#tableCalls.size > 0) return false;
    for (const awaited of this.#awaited.values()) if (awaited.peer === peer) return false;
    const activeAt = Math.max(this.#stirredAt, this.#busy.get(peer) ?? -Infinity);
    return this.#env.now - activeAt >= this.#env.config.quietAfterMs;
  }

  /** Until when the timers of upkeep may wait; -Infinity unless all links are quiet. Any event ends the sleep. */
  get sleepsUntil(): Millis {
    const { now, ring, config, isRouting } = this.#env;
    const isBusy = this.#busy.size > 0 || now - this.#stirredAt < config.quietAfterMs;
    if (!this.isOn || isBusy || ring === undefined || isRouting === true) return -Infinity;
    return now - this.#beatAt < AFTER_BEAT_MS ? -Infinity : Math.min(now + SLEEP_MS, this.#beatAt + BEAT_MS);
  }

  /** Makes all links busy. */
  stir(): void {
    if (this.isOn) this.#stirredAt = this.#env.now;
  }

  /** A peer that has come up may have missed changes, so nothing waits for a beat. */
  onPeerUp(peer: NodeId): void {
    if (!this.isOn || isGuestId(peer)) return;
    if (isGuestId(this.#env.self)) this.#beatAt = this.#env.now;
    else this.#busy.set(peer, this.#env.now);
  }

  onTableCall(request: RequestId): void {
    if (this.isOn && isGuestId(this.#env.self)) this.#tableCalls.add(request);
  }

  onCallEnded(request: RequestId): void {
    this.#tableCalls.delete(request);
  }

  /** A message is being sent to the peer, or has arrived from it. */
  onMessage(peer: NodeId, message: Message): void {
    const { kind } = message;
    if (isGuestId(peer)) return;
    if (this.isOn && !UPKEEP.has(kind)) {
      if (isGuestId(this.#env.self)) this.#onMessageAtGuest(peer, message);
      else this.#busy.set(peer, this.#env.now);
    }
  }

  #onMessageAtGuest(peer: NodeId, message: Message): void {
    const { kind } = message;
    if (kind === "coordinate-get" || kind === "coordinate-put" || kind === "follow-request")
      this.#awaited.set(message.request, { peer, at: this.#env.now });
    else if (kind === "coordinate-reply" || kind === "follow-page") this.#awaited.delete(message.request);
    else if (kind === "still-working") this.#busy.set(peer, this.#env.now);
  }

  /** The radio is awake anyway, so a beat that is half due happens now. The members' beats thus fall into step. */
  onPingedByMember(): void {
    if (this.isOn && this.#env.now - this.#beatAt >= BEAT_MS / 2) this.#beatAt = this.#env.now;
  }

  onTick(): void {
    if (!this.isOn) return;
    const { now, ring, config } = this.#env;
    const isJoiningGuest = this.#ring === undefined && isGuestId(this.#env.self);
    if (!isJoiningGuest && (ring === undefined || ring.digest !== this.#ring)) this.stir();
    this.#ring = ring?.digest;
    if (now - this.#beatAt >= BEAT_MS) this.#beatAt = now;
    for (const [peer, at] of this.#busy) if (now - at >= config.quietAfterMs) this.#busy.delete(peer);
    for (const [request, { at }] of this.#awaited) if (now - at >= config.quietAfterMs) this.#awaited.delete(request);
  }
}
