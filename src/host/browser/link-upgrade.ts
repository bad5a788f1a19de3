/**
 * Looks for a data channel for a link that is relayed. The link's dialer makes the offers, with a growing pause after
 * each failure, and the other end answers. The signals travel inside the link, so the browser checks the peer's DTLS
 * certificate against an authenticated description, and the channel needs no handshake of its own.
 *
 * On a channel that opens, each end sends a probe and acknowledges the other's. The link moves only once both have
 * arrived, so a channel that opens but carries nothing never costs the link.
 *
 * Limits: one connection at a time, and one offer from the peer every 2 s.
 *
 * The pauses grow from 5 seconds to an hour. The transport makes no further attempt once three direct links in a row
 * have soon gone silent (`link-history.ts`).
 */

import type { Clock } from "../driver/ports.ts";
import type { Session } from "../wire/link-payload.ts";
import { deadline } from "./page-clock.ts";
import type { RtcConnection, RtcHandlers } from "./rtc-connection.ts";
import type { RtcSignal } from "./signal-payload.ts";

/** How long each step may take. The time is long, because nothing waits for it. */
const STEP_MS_MAX = 15_000;
/** The pauses after consecutive failures; the last one repeats. A page may create only a few hundred connections. */
const RETRY_MS = [5_000, 60_000, 240_000, 960_000, 3_600_000] as const;
const OFFER_INTERVAL_MS = 2_000;
/** Larger than a packet, because some networks pass only small ones. */
const PROBE_BYTES = 1_500;

export type ChannelEvents = Pick<RtcHandlers, "frame" | "drained" | "closed">;

export interface UpgradeHost {
  readonly clock: Clock;
  /** Undefined if no WebRTC connection can be made. */
  connect(initiator: boolean, handlers: RtcHandlers): RtcConnection | undefined;
  signal(session: Session, signal: RtcSignal): void;
  /** Hands over a channel that works in both directions. Returns the receiver of its further events. */
  found(connection: RtcConnection): ChannelEvents;
}

export class LinkUpgrade {
  readonly #host: UpgradeHost;
  readonly #dials: boolean;
  #session: Session = 0;
  #connection: RtcConnection | undefined;
  #offeredAtMs = Number.NEGATIVE_INFINITY;
  #stopTimer: () => void = () => {};
  #isStopped = false;

  constructor(host: UpgradeHost, dials: boolean) {
    this.#host = host;
    this.#dials = dials;
    if (dials) this.#try(1);
  }

  onSignal(session: Session, signal: RtcSignal): void {
    if (signal.type === "offer") {
      const now = this.#host.clock.now();
      if (this.#dials || this.#isStopped || now - this.#offeredAtMs < OFFER_INTERVAL_MS) return;
      this.#offeredAtMs = now;
      this.#try(session);
    }
    if (session === this.#session) this.#connection?.signal(signal);
  }

  /** Closes the connection, unless it was handed over. */
  stop(): void {
    this.#isStopped = true;
    this.#drop();
  }

  #try(session: Session): void {
    this.#drop();
    this.#session = session;
    let hasProbe = false;
    let adopter: ChannelEvents | undefined;
    const connection: RtcConnection | undefined = this.#host.connect(this.#dials, {
      signal: (signal) => {
        if (adopter !== undefined) return;
        if (signal.type !== "candidate") this.#allowStep();
        this.#host.signal(session, signal);
      },
      open: () => connection?.send(new Uint8Array(PROBE_BYTES)),
      frame: (bytes) => {
        if (adopter !== undefined || connection === undefined) return adopter?.frame(bytes);
        if (!hasProbe) {
          hasProbe = true;
          // The peer moves when this arrives, so the connection must not time out just then.
          this.#allowStep();
          return connection.send(Uint8Array.of(1));
        }
        this.#connection = undefined;
        this.stop();
        adopter = this.#host.found(connection);
      },
      drained: () => adopter?.drained(),
      closed: (reason) => (adopter === undefined ? this.#fail() : adopter.closed(reason)),
    });
    this.#connection = connection;
    if (connection === undefined) this.#fail();
    else this.#allowStep();
  }

  #allowStep(): void {
    this.#stopTimer();
    this.#stopTimer = deadline(this.#host.clock, STEP_MS_MAX, () => this.#fail());
  }

  #fail(): void {
    this.#drop();
    if (!this.#dials || this.#isStopped) return;
    const pauseMs = RETRY_MS[Math.min(this.#session, RETRY_MS.length) - 1]!;
    this.#stopTimer = this.#host.clock.after(pauseMs, () => this.#try(this.#session + 1));
  }

  #drop(): void {
    this.#stopTimer();
    this.#connection?.destroy();
    this.#connection = undefined;
  }
}
