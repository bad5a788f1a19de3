/**
 * Bounds the bytes that a link has sent and its peer has not acknowledged. The buffers of kernels, modems and the relay
 * are invisible to `bufferedAmount`, and a ping or a small request waits behind everything in them.
 *
 * The window follows the delay, like FAST TCP's: if `n` bytes in flight took `rtt` to be acknowledged, then
 * `n * target / rtt` bytes would take the target time. Links that share a line see the same queue, so together they
 * keep it at the target. The sender asks for an acknowledgement with a ping. The peer replies with the number of
 * bytes that it has received.
 */

import type { Millis } from "../../core/dynamo/protocol/identifiers.ts";
import { BULK_ABOVE_BYTES } from "../../core/dynamo/protocol/link-progress.ts";
import { FRAME_BYTES_MAX, malformedFrame } from "./frame.ts";

/** The window while the line's speed is unknown. TCP starts with about as much, so this adds no round trip. */
export const FIRST_WINDOW_BYTES = 16_384;
const WINDOW_BYTES_MAX = 2 * 1_048_576;
/** About one packet. Each result is raised by as much, so that links on one line converge to equal shares. */
const PACKET_BYTES = 1_200;
/** A line may let a burst through faster than it can sustain, so one measurement is trusted only this far. */
const GROWTH_MAX = 8;
/** The round trip to aim for on a short line. On a long one, it is the most that the queue may add. */
const TARGET_MS = 400;
/** The line may have changed if the window was not used for this long. */
const STALE_MS = 1_000;
/** How long a delay must outlast a shrinking window to be accepted. TCP repairs a loss sooner. */
const IMPOSED_AFTER_MS = 3_000;
/** The slowest that a backlog is expected to move: on 100 kbit, shared by four links. */
const SLOWEST_BYTES_PER_MS = 3;

interface Ask {
  /** The total that had been sent, including the frame with the ping. */
  readonly sent: number;
  readonly inFlight: number;
  readonly at: Millis;
  readonly isAfterPause: boolean;
}

export class SendWindow {
  #bytes = FIRST_WINDOW_BYTES;
  #sent = 0;
  #acknowledged = 0;
  /** Oldest first. Each has a higher total than the one before, so the window bounds their number. */
  readonly #asks: Ask[] = [];
  #usedAt = Number.NEGATIVE_INFINITY;
  #lowestRttMs: Millis;
  /** The lowest round trip since the last pause, and between the two last pauses. */
  #afterPauseRttMs: Millis = 0;
  #beforePauseRttMs: Millis = 0;
  #recentRttMs: Millis = 0;
  /** When the round trip rose well above the target, and a window that would be a quarter of the one then. */
  #late: { readonly at: Millis; readonly shrunk: number } | undefined;
  /** A round trip that a smaller window did not shorten. Forgotten after a pause. */
  #imposedRttMs: Millis = 0;

  /** `handshakeMs` is at least one round trip. */
  constructor(handshakeMs: Millis) {
    this.#lowestRttMs = handshakeMs;
    // A handshake also waits for code to load, so it does not count in full.
    this.#recentRttMs = Math.min(handshakeMs / 2, TARGET_MS);
  }

  get sent(): number {
    return this.#sent;
  }

  get acknowledged(): number {
    return this.#acknowledged;
  }

  get isAsking(): boolean {
    return this.#asks.length > 0;
  }

  /** A quarter of the window, so that the peer hears something several times in each round trip. */
  get frameBytes(): number {
    return Math.min(FRAME_BYTES_MAX, Math.max(PACKET_BYTES, Math.floor(this.#bytes / 4)));
  }

  /** How much longer than on a fast line an answer may take. TCP needs several round trips to repair a loss. */
  get patienceMs(): Millis {
    const backlogMs = Math.max(0, this.#inFlight - BULK_ABOVE_BYTES) / SLOWEST_BYTES_PER_MS;
    return Math.min(10_000, 4 * this.#recentRttMs + (this.isAsking ? Math.min(5_000, backlogMs) : 0));
  }

  /** Whether another frame may be sent, if it may exceed the window by `extraBytes`. */
  hasRoom(now: Millis, extraBytes = 0): boolean {
    if (this.#isPaused(now)) this.#bytes = Math.min(this.#bytes, FIRST_WINDOW_BYTES);
    return this.#inFlight < this.#bytes + extraBytes;
  }

  /**
   * Whether to ask with the next `bytes`. Small messages do not ask, because the answer would be a packet of its own.
   * `hasMore`: further data is queued.
   */
  wantsAnswer(bytes: number, hasMore: boolean): boolean {
    const unasked = this.#sent + bytes - (this.#asks.at(-1)?.sent ?? this.#acknowledged);
    return hasMore || unasked > Math.max(BULK_ABOVE_BYTES, this.frameBytes / 2);
  }

  /** Whether a ping would tell anything that the pings in flight will not. */
  get mayAsk(): boolean {
    return !this.isAsking || this.#asks.at(-1)!.sent < this.#sent;
  }

  /** Records a frame. Only data frames have `bytes`. */
  onSent(bytes: number, hasPing: boolean, now: Millis): void {
    this.#sent += bytes;
    if (hasPing && this.mayAsk)
      this.#asks.push({ sent: this.#sent, inFlight: this.#inFlight, at: now, isAfterPause: this.#isPaused(now) });
  }

  /** Records the notes of a frame from the peer. */
  onAnswer(received: number | undefined, hasPong: boolean, now: Millis): void {
    const total = received ?? this.#acknowledged;
    if (total < this.#acknowledged || total > this.#sent)
      throw malformedFrame(`an acknowledgement of ${total} bytes is out of range`);
    this.#acknowledged = total;
    if (hasPong) while (this.isAsking && this.#asks[0]!.sent <= total) this.#measure(this.#asks.shift()!, now);
  }

  get #inFlight(): number {
    return this.#sent - this.#acknowledged;
  }

  #isPaused(now: Millis): boolean {
    return !this.isAsking && now - this.#usedAt > STALE_MS;
  }

  #measure({ inFlight, at, isAfterPause }: Ask, now: Millis): void {
    const rttMs = now - at;
    this.#lowestRttMs = Math.min(this.#lowestRttMs, rttMs);
    this.#recentRttMs += (rttMs - this.#recentRttMs) / 2;
    if (isAfterPause) this.#beforePauseRttMs = this.#afterPauseRttMs;
    this.#afterPauseRttMs = isAfterPause ? rttMs : Math.min(this.#afterPauseRttMs, rttMs);
    if (isAfterPause) [this.#imposedRttMs, this.#late] = [0, undefined];
    // The time of a lone small frame says nothing about the line's rate.
    if (inFlight < Math.min(BULK_ABOVE_BYTES, this.frameBytes) / 2) return;
    this.#usedAt = now;
    // The path may have become longer. A long delay that was seen only once is more likely another link's queue.
    const pathMs = Math.min(this.#afterPauseRttMs, Math.max(TARGET_MS, this.#beforePauseRttMs));
    const targetMs = Math.max(
      TARGET_MS,
      this.#lowestRttMs + Math.min(this.#lowestRttMs, TARGET_MS),
      pathMs + Math.min(pathMs, TARGET_MS) / 2,
      1.1 * this.#imposedRttMs,
    );
    const shrunk = Math.max(2 * PACKET_BYTES, this.#bytes / 4);
    this.#late = rttMs > 1.25 * targetMs ? (this.#late ?? { at: now, shrunk }) : undefined;
    // Only a frame that was sent well after the window shrank shows that shrinking does not help.
    // The delay then comes from a worse path or another program. Yielding to it would starve the link.
    if (this.#late !== undefined && at - this.#late.at > IMPOSED_AFTER_MS && this.#bytes <= this.#late.shrunk)
      this.#imposedRttMs = Math.min(rttMs, this.#recentRttMs);
    const fitting = inFlight * Math.min(GROWTH_MAX, targetMs / rttMs) + PACKET_BYTES;
    if (rttMs <= targetMs) this.#bytes = Math.min(WINDOW_BYTES_MAX, Math.max(this.#bytes, fitting));
    // One late answer may be a lost packet or a busy peer, so it at most halves the window.
    else this.#bytes = Math.max(2 * PACKET_BYTES, this.#bytes / 2, Math.min(this.#bytes + PACKET_BYTES, fitting));
  }
}
