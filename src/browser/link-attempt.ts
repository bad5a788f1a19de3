/**
 * One attempt to link a peer. The node with the lower id always dials, so that they never make two connections at once.
 *
 * States of the dialer: dialing (makes a WebRTC connection, and a second one if the first fails), relaying (links
 * through the room). States of the other node: asking (sends a `want` every 2 s), answering.
 *
 * An attempt ends when a link is up, when the peer refuses, or after 12 s. This time starts again with the first
 * offer made and each offer received: in a hidden tab a browser can take seconds to make one.
 */

import type { TabringError } from "../base/errors.ts";
import type { NodeId } from "../core/protocol/identifiers.ts";
import type { Clock } from "../driver/ports.ts";
import type { Session } from "../wire/link-payload.ts";
import { deadline } from "./page-clock.ts";
import type { PeerLink } from "./peer-link.ts";
import type { RtcSignal } from "./signal-payload.ts";

export const ATTEMPT_MS_MAX = 12_000;
const ASK_AGAIN_MS = 2_000;
const TRY_MS = 3_500;
const RTC_MS_MAX = 7_000;
const RTC_TRIES_MAX = 2;
/**
 * A `want` may have crossed this node's offer. Only after this time does it mean that the peer did not get the offer.
 */
const OFFER_HEARD_MS = 1_000;
const EARLY_CANDIDATES_MAX = 32;

/**
 * How signals reach the peer: through the server, or through members. `via` is the neighbour that brought its last
 * signal.
 */
export type SignalPath = { readonly kind: "server" } | { readonly kind: "members"; readonly via: NodeId | undefined };

export interface AttemptHost {
  readonly clock: Clock;
  /** The session number of a new try, larger than all before. Signals of other sessions are stale. */
  nextSession(): Session;
  /** True if the server is connected and says that the peer is there. */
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

type State = "idle" | "dialing" | "relaying" | "asking" | "answering" | "ended";

export class LinkAttempt {
  readonly peer: NodeId;
  readonly #host: AttemptHost;
  readonly #dials: boolean;
  readonly #isSeed: boolean;
  #stopDeadline: () => void = () => {};
  #stopTimer: () => void = () => {};
  #state: State = "idle";
  #path: SignalPath = ANY_MEMBER;
  /** The link that is being made. */
  link: PeerLink | undefined;
  #session: Session = 0;
  #tries = 0;
  #firstOfferAtMs: number | undefined;
  /** When the browser made the offer of the present connection; undefined before that. */
  #offeredAtMs: number | undefined;
  /** The peer has answered in this session. */
  #heard = false;
  #early: { session: Session; candidates: RtcSignal[] } = { session: 0, candidates: [] };

  constructor(host: AttemptHost, peer: NodeId, dials: boolean, isSeed: boolean) {
    this.#host = host;
    this.peer = peer;
    this.#dials = dials;
    this.#isSeed = isSeed;
    this.#beginTime();
  }

  /** Takes the first step towards a peer in the room. Without it, the attempt only answers the peer. */
  start(): void {
    if (this.#isSeed) this.#relay();
    else if (!this.#dials) this.#ask();
    else this.#dial(SERVER);
  }

  /** The peer has no link and asks to be dialled. */
  onWant(path: SignalPath): void {
    if (!this.#dials || this.#isSeed) return;
    if (this.#state === "idle") return this.#dial(path);
    if (this.#state !== "dialing" || this.#heard || this.#offeredAtMs === undefined) return;
    if (this.#host.clock.now() - this.#offeredAtMs < OFFER_HEARD_MS) return;
    this.#tries--;
    this.#dial(path);
  }

  /** The peer asks whether this node is there. */
  onKnock(path: SignalPath): void {
    if (this.#dials || this.#state === "answering") return;
    this.#path = path;
    this.#ask();
  }

  onRtcSignal(session: Session, signal: RtcSignal, path: SignalPath): void {
    if (this.#state === "ended") return;
    if (signal.type === "offer") {
      if (!this.#dials && session > this.#session) this.#answer(session, signal, path);
      return;
    }
    if (signal.type === "candidate" && !this.#dials && session > this.#session) return this.#keepEarly(session, signal);
    if (session !== this.#session || ((signal.type === "answer") !== this.#dials && signal.type === "answer")) return;
    this.#heard = true;
    this.#path = path;
    this.link?.signal(signal);
  }

  onDeclined(session: Session): void {
    if (this.#state === "dialing" && session === this.#session) this.#dialAgain();
  }

  /** There may be a new way to the peer. */
  onNewWay(): void {
    if (this.#state === "asking") this.#ask();
  }

  /** The peer dials, and opens a link through the server. */
  onRelayOpened(session: Session, frame: Uint8Array): void {
    if (this.#dials || session <= this.#session || this.#state === "ended") return;
    this.#dropLink();
    this.#beginTime();
    this.#state = "answering";
    this.#session = session;
    this.link = this.#host.overRelay(this.peer, session, false);
    this.link.receive(frame);
  }

  /** Whether the attempt is pointless once the peer has left the room. */
  get needsRoom(): boolean {
    if (this.#state === "dialing") return this.#path.kind === "server" && !this.#heard;
    return this.#state === "relaying" || this.#state === "asking";
  }

  onLinkEnded(error: TabringError | undefined): void {
    this.link = undefined;
    // A peer that refuses once will refuse again.
    if (error !== undefined || this.#state === "relaying") return this.#end();
    if (this.#state === "answering") {
      this.#host.decline(this.peer, this.#session);
      this.#state = "asking";
      this.#arm(ASK_AGAIN_MS, () => this.#ask());
    } else if (this.#state === "dialing") this.#dialAgain();
  }

  /** Ends the attempt from outside: a link is up, and is left alone, or no link is wanted. */
  stop(): void {
    this.#state = "ended";
    this.link = undefined;
    this.#stopTimer();
    this.#stopDeadline();
  }

  #dial(path: SignalPath): void {
    this.#dropLink();
    this.#state = "dialing";
    this.#path = path;
    this.#session = this.#host.nextSession();
    this.#heard = false;
    this.#offeredAtMs = undefined;
    this.#tries++;
    this.#allow(RTC_MS_MAX, () => this.#relay());
    this.link = this.#makeRtc(true);
    if (this.link === undefined) this.#relay();
  }

  /** The peer's time starts with the offer. */
  #onOffered(): void {
    const now = this.#host.clock.now();
    this.#offeredAtMs = now;
    if (this.#firstOfferAtMs === undefined) this.#beginTime();
    const relayAtMs = (this.#firstOfferAtMs ??= now) + RTC_MS_MAX;
    this.#allow(TRY_MS, () => {
      // If the peer has answered, this connection gets the rest of the time.
      if (!this.#heard) this.#dialAgain();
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
    if (!this.#isSeed && !this.#host.serverKnows(this.peer)) return this.#end();
    this.#state = "relaying";
    this.#session = this.#host.nextSession();
    this.link = this.#host.overRelay(this.peer, this.#session, true);
  }

  #ask(): void {
    this.#state = "asking";
    const byNeighbour = this.#path.kind === "members" && this.#path.via !== undefined;
    const path = byNeighbour ? this.#path : this.#host.serverKnows(this.peer) ? SERVER : ANY_MEMBER;
    this.#host.signal(this.peer, 0, { type: "want" }, path);
    // If this neighbour does not help, the next signal tries others.
    this.#path = ANY_MEMBER;
    this.#arm(ASK_AGAIN_MS, () => this.#ask());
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

  #end(): void {
    if (this.#state === "ended") return;
    this.#dropLink();
    this.stop();
    this.#host.attemptEnded(this);
  }

  /** Starts the time limit of the attempt again. */
  #beginTime(): void {
    this.#stopDeadline();
    this.#stopDeadline = deadline(this.#host.clock, ATTEMPT_MS_MAX, () => this.#end());
  }

  /** Gives the peer so much time for its next step. */
  #allow(withinMs: number, expired: () => void): void {
    this.#stopTimer();
    this.#stopTimer = deadline(this.#host.clock, Math.max(0, withinMs), expired);
  }

  #arm(delayMs: number, callback: () => void): void {
    this.#stopTimer();
    this.#stopTimer = this.#host.clock.after(delayMs, callback);
  }
}
