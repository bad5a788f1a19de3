/**
 * Decides when to hedge a slow request by sending a second one to another node. The threshold is the 99th percentile of
 * recent reply times, so about one request in a hundred is normally duplicated (Dean and Barroso, "The Tail at Scale",
 * 2013).
 *
 * When all nodes become slow, the percentile adapts too late to protect them, so there is also a budget. Each get earns
 * a fraction of a hedge, and at most one get in HEDGED_ONE_IN is hedged. Up to SAVED_MAX unused hedges are saved for a
 * burst.
 *
 * Limits: three histograms and a counter.
 */

import type { Millis } from "../protocol/identifiers.ts";
import { ReplyTimes } from "./reply-times.ts";

const SHARE = 0.99;
/** Hedging sooner than this would not save any time that a user could notice. */
export const HEDGE_AFTER_MS_MIN: Millis = 10;
export const HEDGED_ONE_IN = 20;
export const SAVED_MAX = 8;

export type TimedKind = "replica-get" | "replica-put" | "coordinate-get";

export class Hedging {
  readonly #times: Readonly<Record<TimedKind, ReplyTimes>> = {
    "replica-get": new ReplyTimes(),
    "replica-put": new ReplyTimes(),
    "coordinate-get": new ReplyTimes(),
  };
  readonly #on: boolean;
  /** The unspent budget, measured in gets. */
  #saved = 0;

  /** If `on` is false, nothing is recorded or hedged, and `delayMs` always returns `unknownMs`. */
  constructor(on: boolean) {
    this.#on = on;
  }

  get memory(): unknown {
    return { saved: this.#saved, times: Object.values(this.#times).map((times) => times.memory) };
  }

  /** Records a reply time. Unanswered requests are not recorded, because they are the case that hedging is for. */
  record(kind: TimedKind, elapsedMs: Millis): void {
    if (this.#on) this.#times[kind].record(elapsedMs);
  }

  /** The 99th percentile of reply times, clamped to these bounds; `unknownMs` while there are too few samples. */
  delayMs(kind: TimedKind, minMs: Millis, maxMs: Millis, unknownMs: Millis): Millis {
    const usualMs = this.#times[kind].percentile(SHARE);
    return usualMs === undefined ? unknownMs : Math.min(maxMs, Math.max(minMs, usualMs));
  }

  /** Adds to the budget. Called for each get that starts at this node. */
  earn(): void {
    if (this.#on) this.#saved = Math.min(HEDGED_ONE_IN * SAVED_MAX, this.#saved + 1);
  }

  /** Whether the budget allows a hedge. */
  get open(): boolean {
    return this.#saved >= HEDGED_ONE_IN;
  }

  spend(): void {
    this.#saved -= HEDGED_ONE_IN;
  }
}
