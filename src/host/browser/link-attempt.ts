/**
 * One attempt to establish a link to a peer. The node with the lower id always dials, so that the two nodes never open
 * two connections at the same time.
 *
 * Dialer states: opening (offers a relayed link, which moves to a data channel once it is up), dialing (opens a WebRTC
 * connection, and a second if the first fails), relaying (links through the room after all). The dialer skips or leaves
 * the first state if no room lists the peer, or the relay does not answer.
 * States of the other node: asking (sends a `want` every 2 s), answering.
 *
 * An attempt ends when a link is up, when the peer refuses, or after 12 s. The timeout restarts when the first offer is
 * created and whenever an offer is received, because a hidden tab can take seconds to create an offer.
 */

import type { TabringError } from "../../base/errors.ts";
import type { NodeId } from "../../core/dynamo/protocol/identifiers.ts";
import type { Clock } from "../driver/ports.ts";
import type { Session } from "../wire/link-payload.ts";
import { deadline } from "./page-clock.ts";
import type { PeerLink } from "./peer-link.ts";
import type { RtcSignal } from "./signal-payload.ts";

export const ATTEMPT_MS_MAX = 12_000;
/** A server may have its relay turned off, and does not say so. After this long, WebRTC is tried beside the relay. */
const RELAY_ALONE_MS = 1_000;
const WANT_RETRY_MS = 2_000;
const TRY_MS = 3_500;
const RTC_MS_MAX = 7_000;
const RTC_TRIES_MAX = 2;
/**
 * A `want` may have crossed this node's offer in flight. Only a `want` that arrives later than this after the offer
 * shows that the offer was lost.
 */
const OFFER_DELIVERY_MS = 1_000;
const EARLY_CANDIDATES_MAX = 32;

/**
 * How signals reach the peer: through the server or through members. `via` is the neighbour that delivered the peer's
 * last signal.
 */
export type SignalPath = { readonly kind: "server" } | { readonly kind: "members"; readonly via: NodeId | undefined };

export interface AttemptHost {
  readonly clock: Clock;
  /** Returns a session number for a new try, greater than all earlier ones. Signals of other sessions are stale. */
  nextSession(): Session;
  /** True if the server is connected and lists the peer as present. */
  serverKnows(peer: NodeId): boolean;
  signal(peer: NodeId, session: Session, signal: RtcSignal | { readonly type: "want" }, path: SignalPath): void;
  /** Undefined if no WebRTC connection can be made. */
  overRtc(peer: NodeId, session: Session, dialing: boolean, signal: (data: RtcSignal) => void): PeerLink | undefined;
  overRelay(peer: NodeId, session: Session, dialing: boolean): PeerLink;
  /** Tells the dialer that this side has no connection for the session, so that it need not wait. */
  decline(peer: NodeId, session: Session): void;
  /** The attempt has ended without a link. */
  attemptEnded(attempt: LinkAttempt): void;
}

const SERVER: SignalPath = { kind: "server" };
const ANY_MEMBER: SignalPath = { kind: "members", via: undefined };

type State = "idle" | "opening" | "dialing" | "relaying" | "asking" | "answering" | "ended";

export class LinkAttempt {
  readonly peer: NodeId;
  readonly #host: AttemptHost;
  readonly #dials: boolean;
  readonly #isSeed: boolean;
  #stopDeadline: () => void = () => {};
  #stopTimer: () => void = () => {};
  #state: State = "idle";
  #path: SignalPath = ANY_MEMBER;
  /** The link that is being established. */
  link: PeerLink | undefined;
  /** The relayed link that the dialer offered first, until the peer has replied on it. */
  offered: PeerLink | undefined;
  #session: Session = 0;
  #tries = 0;
  #firstOfferAtMs: number | undefined;
  /** When the browser created the offer for the current connection. Undefined until then. */
  #offeredAtMs: number | undefined;
  /** The peer has answered in this session. */
  #hasAnswered = false;
  #early: { session: Session; candidates: RtcSignal[] } = { session: 0, candidates: [] };

  constructor(host: AttemptHost, peer: NodeId, dials: boolean, isSeed: boolean) {
    this.#host = host;
    this.peer = peer;
    this.#dials = dials;
    this.#isSeed = isSeed;
    this.#beginTime();
  }

  /** Starts connecting to a peer in the room. Unless this is called, the attempt only responds to the peer. */
  start(): void {
    if (this.#isSeed) this.#relay();
    else if (!this.#dials) this.#sendWant();
    else this.#open(SERVER);
  }

  /** The peer has no link and asks to be dialled. */
  onWant(path: SignalPath): void {
    if (!this.#dials || this.#isSeed) return;
    if (this.#state === "idle") return this.#open(path);
    if (this.#state !== "dialing" || this.#hasAnswered || this.#offeredAtMs === undefined) return;
    if (this.#host.clock.now() - this.#offeredAtMs < OFFER_DELIVERY_MS) return;
    this.#tries--;
    this.#dial(path);
  }

  /** The peer is checking whether this node is online. */
  onKnock(path: SignalPath): void {
    if (this.#dials || this.#state === "answering") return;
    this.#path = path;
    this.#sendWant();
  }

  onRtcSignal(session: Session, signal: RtcSignal, path: SignalPath): void {
    if (this.#state === "ended") return;
    if (signal.type === "offer") {
      if (!this.#dials && session > this.#session) this.#answer(session, signal, path);
      return;
    }
    if (signal.type === "candidate" && !this.#dials && session > this.#session) return this.#keepEarly(session, signal);
    if (session !== this.#session || ((signal.type === "answer") !== this.#dials && signal.type === "answer")) return;
    this.#hasAnswered = true;
    this.#path = path;
    this.link?.signal(signal);
  }

  onDeclined(session: Session): void {
    if (this.#state === "dialing" && session === this.#session) this.#dialAgain();
  }

  /** Called when a new signaling path to the peer may exist. */
  onNewWay(): void {
    if (this.#state === "asking") this.#sendWant();
  }

  /** Called when the peer, as the dialer, opens a relayed link through the server. */
  onRelayOpened(session: Session, frame: Uint8Array): void {
    if (this.#dials || session <= this.#session || this.#state === "ended") return;
    this.#dropLink();
    this.#beginTime();
    this.#state = "answering";
    this.#session = session;
    this.link = this.#host.overRelay(this.peer, session, false);
    this.link.receive(frame);
  }

  /** Called with the peer's first frame on `offered`, which is its hello. */
  onRelayAnswered(frame: Uint8Array): void {
    const { offered } = this;
    if (offered === undefined) return;
    this.offered = undefined;
    this.#dropLink();
    this.#stopTimer();
    this.#state = "relaying";
    this.#session = offered.session;
    this.link = offered;
    offered.receive(frame);
  }

  /** Called when `offered` has timed out or was closed, without a reply. */
  onOfferedEnded(): void {
    this.offered = undefined;
    if (this.#state === "opening") this.#dial(SERVER);
    else if (this.link === undefined) this.#relay();
  }

  /** True if the attempt cannot succeed once the peer has left the room. */
  get needsRoom(): boolean {
    if (this.#state === "dialing") return this.#path.kind === "server" && !this.#hasAnswered;
    return this.#state === "opening" || this.#state === "relaying" || this.#state === "asking";
  }

  onLinkEnded(error: TabringError | undefined): void {
    this.link = undefined;
    // A peer that refuses once will refuse again.
    if (error !== undefined || this.#state === "relaying") return this.#end();
    if (this.#state === "answering") {
      this.#host.decline(this.peer, this.#session);
      this.#state = "asking";
      this.#arm(WANT_RETRY_MS, () => this.#sendWant());
    } else if (this.#state === "dialing") this.#dialAgain();
  }

  /** Stops the attempt without closing its link. Called when the link is up or is no longer wanted. */
  stop(): void {
    this.#state = "ended";
    this.link = undefined;
    this.#dropOffered();
    this.#stopTimer();
    this.#stopDeadline();
  }

  #open(path: SignalPath): void {
    const host = this.#host;
    if (path.kind !== "server" || !host.serverKnows(this.peer)) return this.#dial(path);
    this.#state = "opening";
    // The data channel gets the lower session, so that a peer that has answered the relay, however late, ignores it.
    const rtcSession = host.nextSession();
    this.offered = host.overRelay(this.peer, host.nextSession(), true);
    this.#allow(RELAY_ALONE_MS, () => this.#dial(path, rtcSession));
  }

  #dial(path: SignalPath, session = this.#host.nextSession()): void {
    this.#dropLink();
    this.#state = "dialing";
    this.#path = path;
    this.#session = session;
    this.#hasAnswered = false;
    this.#offeredAtMs = undefined;
    this.#tries++;
    this.#allow(RTC_MS_MAX, () => this.#relay());
    this.link = this.#makeRtc(true);
    if (this.link === undefined) this.#relay();
  }

  /** Starts the peer's timeouts, which run from the moment the offer is created. */
  #onOffered(): void {
    const now = this.#host.clock.now();
    this.#offeredAtMs = now;
    if (this.#firstOfferAtMs === undefined) this.#beginTime();
    const relayAtMs = (this.#firstOfferAtMs ??= now) + RTC_MS_MAX;
    this.#allow(TRY_MS, () => {
      // If the peer has answered, this connection gets the rest of the time.
      if (!this.#hasAnswered) this.#dialAgain();
      else this.#allow(relayAtMs - this.#host.clock.now(), () => this.#relay());
    });
  }

  #dialAgain(): void {
    if (this.#tries < RTC_TRIES_MAX) this.#dial(this.#path);
    else this.#relay();
  }

  #relay(): void {
    this.#dropLink();
    this.#stopTimer();
    // The peer may be answering the first relayed link on a slow line, and would give that up for another.
    if (this.offered !== undefined) return;
    if (!this.#isSeed && !this.#host.serverKnows(this.peer)) return this.#end();
    this.#state = "relaying";
    this.#session = this.#host.nextSession();
    this.link = this.#host.overRelay(this.peer, this.#session, true);
  }

  #sendWant(): void {
    this.#state = "asking";
    const byNeighbour = this.#path.kind === "members" && this.#path.via !== undefined;
    const path = byNeighbour ? this.#path : this.#host.serverKnows(this.peer) ? SERVER : ANY_MEMBER;
    this.#host.signal(this.peer, 0, { type: "want" }, path);
    // If this neighbour cannot deliver the signal, the next one goes through other members.
    this.#path = ANY_MEMBER;
    this.#arm(WANT_RETRY_MS, () => this.#sendWant());
  }

  #answer(session: Session, offer: RtcSignal, path: SignalPath): void {
    this.#dropLink();
    this.#stopTimer();
    this.#beginTime();
    this.#state = "answering";
    this.#session = session;
    this.#path = path;
    this.link = this.#makeRtc(false);
    if (this.link === undefined) this.#host.decline(this.peer, session);
    this.link?.signal(offer);
    if (this.#early.session === session) for (const candidate of this.#early.candidates) this.link?.signal(candidate);
    this.#early = { session: 0, candidates: [] };
  }

  #keepEarly(session: Session, candidate: RtcSignal): void {
    if (session > this.#early.session) this.#early = { session, candidates: [] };
    if (session === this.#early.session && this.#early.candidates.length < EARLY_CANDIDATES_MAX)
      this.#early.candidates.push(candidate);
  }

  #makeRtc(dialing: boolean): PeerLink | undefined {
    const session = this.#session;
    return this.#host.overRtc(this.peer, session, dialing, (signal) => {
      if (this.#session !== session || this.#state === "ended") return;
      if (signal.type === "offer") this.#onOffered();
      this.#host.signal(this.peer, session, signal, this.#path);
    });
  }

  #dropLink(): void {
    this.link?.abandon();
    this.link = undefined;
  }

  #dropOffered(): void {
    this.offered?.abandon();
    this.offered = undefined;
  }

  #end(): void {
    if (this.#state === "ended") return;
    this.#dropLink();
    this.stop();
    this.#host.attemptEnded(this);
  }

  /** Restarts the attempt's overall timeout. */
  #beginTime(): void {
    this.#stopDeadline();
    this.#stopDeadline = deadline(this.#host.clock, ATTEMPT_MS_MAX, () => this.#end());
  }

  /** Gives the peer `withinMs` for its next step. */
  #allow(withinMs: number, expired: () => void): void {
    this.#stopTimer();
    this.#stopTimer = deadline(this.#host.clock, Math.max(0, withinMs), expired);
  }

  #arm(delayMs: number, callback: () => void): void {
    this.#stopTimer();
    this.#stopTimer = this.#host.clock.after(delayMs, callback);
  }
}
