/**
 * Admission control (paper, section 6.5): limits background work according to how well client requests are being
 * served. Hint delivery, transfers, tree exchanges, partition releases, the scrub and pages for peers each request a
 * slice before every unit of work. Read repair is part of its request and needs no slice. States:
 *
 *   idle          no client request for IDLE_MS; background work is unlimited
 *   steady        the share grows by SHARE_STEP up to 1, which means `backgroundPerSecond` slices per second
 *   backing off   a signal is over its target; the share is halved, but never below `backgroundPerSecondMin`, so that
 *                 repair always finishes
 *
 * Limits: one waiter per kind of work; BURST_MS worth of accumulated slices; one minute of histograms.
 */

import { Histogram } from "../../../base/histogram.ts";
import { RollingWindow } from "../../../base/rolling-window.ts";
import type { AdmissionReason } from "../protocol/note.ts";
import type { Millis, Ticket } from "../protocol/identifiers.ts";
import type { BackgroundWork, Environment } from "../protocol/environment.ts";

const EVALUATE_MS = 2_000;
const SHARE_STEP = 0.1;
/** After this long without a client request, background work is no longer throttled. */
export const IDLE_MS = 1_000;
/** Unused slices accumulate for at most this long. */
const BURST_MS = 50;
/** With fewer samples the 99th percentile is just the maximum, which is too noisy to justify backing off. */
const SAMPLES_MIN = 20;
const SLICE_MS = 10_000;
/** One minute, plus the current time slice. */
const SLICES = 7;

/**
 * Each signal is the 99th percentile over the last minute, compared with `foregroundTargetMs`: the latency of requests
 * issued or coordinated here; the latency of disk reads and writes; and timer lateness, which is a proxy for how long
 * events wait in the queue.
 */
const SIGNALS = ["requests", "disk", "queue"] as const;
type Signal = (typeof SIGNALS)[number];

/** The state of admission control, for status displays and checkers. */
export interface AdmissionStatus {
  /** The fraction of full speed, from 0 to 1. */
  readonly share: number;
  /** Slices per second at this share. Infinity while idle. */
  readonly perSecond: number;
  readonly why: AdmissionReason;
  /** The kinds of work waiting for a slice, in queue order. */
  readonly waiting: readonly BackgroundWork[];
  /** Slices granted while clients were being served, and while idle. */
  readonly granted: number;
  readonly grantedIdle: number;
}

export interface AdmissionActions {
  /** Called when it is this kind of work's turn to request a slice again. */
  resume(work: BackgroundWork): void;
}

export class Admission {
  readonly #env: Environment;
  readonly #node: AdmissionActions;
  #signals = freshSignals();
  /** Outstanding disk operations and their start times. The disk completes each exactly once. */
  readonly #diskInFlight = new Map<Ticket, Millis>();
  /** When storage last failed, if that was after the last evaluation. */
  #failedAt: Millis = Number.NEGATIVE_INFINITY;
  #share = 1;
  #why: AdmissionReason = "steady";
  #evaluatedAt: Millis = Number.NEGATIVE_INFINITY;
  #servedAt: Millis = Number.NEGATIVE_INFINITY;
  /** The slices available now, and when they were last refilled. */
  #slices = 1;
  #filledAt: Millis = 0;
  readonly #waiting = new Set<BackgroundWork>();
  /** The kind of work that is being resumed. */
  #turn: BackgroundWork | undefined;
  #granted = 0;
  #grantedIdle = 0;

  constructor(env: Environment, actions: AdmissionActions) {
    this.#env = env;
    this.#node = actions;
  }

  get memory(): unknown {
    return {
      signals: SIGNALS.map((signal) =>
        this.#signals[signal].recent(this.#env.now).map(({ age, slice }) => [age, slice.data]),
      ),
      asked: this.#diskInFlight,
      failedAt: this.#failedAt,
      share: this.#share,
      why: this.#why,
      judgedAt: this.#evaluatedAt,
      servedAt: this.#servedAt,
      slices: this.#slices,
      filledAt: this.#filledAt,
      waiting: this.#waiting,
      granted: this.#granted,
      grantedIdle: this.#grantedIdle,
    };
  }

  get status(): AdmissionStatus {
    const idle = this.#idle;
    return {
      share: this.#share,
      perSecond: idle ? Number.POSITIVE_INFINITY : this.#perSecond,
      why: idle ? "idle" : this.#why,
      waiting: [...this.#waiting],
      granted: this.#granted,
      grantedIdle: this.#grantedIdle,
    };
  }

  // Observations

  /** Called when a client of this node or of a peer sends a request. */
  onForeground(): void {
    if (this.#hasTarget) this.#servedAt = this.#env.now;
  }

  /** Records the latency of a request, a disk operation or a late timer. */
  onTook(signal: Signal, ms: Millis): void {
    if (this.#hasTarget) this.#signals[signal].at(this.#env.now).add(ms * 1_000);
  }

  /** Called when a disk operation starts that a client may be waiting for. */
  onDiskAsked(ticket: Ticket): void {
    if (this.#hasTarget) this.#diskInFlight.set(ticket, this.#env.now);
  }

  onDiskAnswered(ticket: Ticket, failed: boolean): void {
    const since = this.#diskInFlight.get(ticket);
    if (since === undefined) return;
    this.#diskInFlight.delete(ticket);
    if (failed) this.#failedAt = this.#env.now;
    else this.onTook("disk", this.#env.now - since);
  }

  // Grants

  /**
   * Whether a unit of background work may start now. If not, `resume` is called later. Kinds of work wait in FIFO order
   * and get one slice per turn, so that none starves another.
   */
  mayWork(work: BackgroundWork, slices = 1): boolean {
    if (this.#idle) {
      this.#grantedIdle += slices;
      return true;
    }
    this.#evaluate();
    this.#refillSlices();
    const otherFirst = this.#waiting.size > 0 && this.#turn !== work;
    if (otherFirst || this.#slices < Math.min(1, slices)) {
      this.#waiting.add(work);
      this.#arm();
      return false;
    }
    this.#turn = undefined;
    this.#slices -= slices;
    this.#granted += slices;
    return true;
  }

  onTimer(): void {
    this.#evaluate();
    this.#refillSlices();
    for (const work of [...this.#waiting]) {
      if (!this.#idle && this.#slices < 1) break;
      this.#waiting.delete(work);
      this.#turn = work;
      this.#node.resume(work);
      this.#turn = undefined;
    }
    this.#arm();
  }

  get #hasTarget(): boolean {
    return this.#env.config.foregroundTargetMs !== Number.POSITIVE_INFINITY;
  }

  get #idle(): boolean {
    return !this.#hasTarget || this.#env.now - this.#servedAt >= IDLE_MS;
  }

  get #perSecond(): number {
    return this.#share * this.#env.config.backgroundPerSecond;
  }

  #refillSlices(): void {
    const { now } = this.#env;
    const most = Math.max(1, (this.#perSecond * BURST_MS) / 1_000);
    this.#slices = Math.min(most, this.#slices + ((now - this.#filledAt) * this.#perSecond) / 1_000);
    this.#filledAt = now;
  }

  /** While work is waiting, sets the timer for when the next slice becomes available. */
  #arm(): void {
    if (this.#waiting.size === 0) return;
    const { now, timers } = this.#env;
    timers.set("admission", now + Math.max(1, ((1 - this.#slices) * 1_000) / this.#perSecond));
  }

  /**
   * Adjusts the share by additive increase and multiplicative decrease, so that nodes with a common bottleneck converge
   * to equal shares (Chiu and Jain 1989). After a decrease the signals are reset, because older samples say nothing
   * about the new share.
   */
  #evaluate(): void {
    const { now, config } = this.#env;
    if (now - this.#evaluatedAt < EVALUATE_MS) return;
    this.#evaluatedAt = now;
    const why = this.#reasonToSlowDown();
    this.#failedAt = Number.NEGATIVE_INFINITY;
    const least = Math.min(1, config.backgroundPerSecondMin / config.backgroundPerSecond);
    const before = this.#share;
    this.#share =
      why === "steady" ? Math.min(1, Math.round((before + SHARE_STEP) * 1_000) / 1_000) : Math.max(least, before / 2);
    this.#why = why;
    if (why !== "steady") this.#signals = freshSignals();
    if (this.#share !== before) this.#env.note({ what: "admission", share: this.#share, why });
  }

  #reasonToSlowDown(): Signal | "failures" | "steady" {
    const { now, config } = this.#env;
    if (now - this.#failedAt < SLICE_MS) return "failures";
    for (const signal of SIGNALS) {
      const minute = new Histogram();
      for (const { slice } of this.#signals[signal].recent(now)) minute.include(slice.data);
      if (minute.count >= SAMPLES_MIN && minute.percentile(99) > config.foregroundTargetMs * 1_000) return signal;
    }
    return "steady";
  }
}

function freshSignals(): Record<Signal, RollingWindow<Histogram>> {
  const fresh = () => new RollingWindow(SLICE_MS, SLICES, () => new Histogram());
  return { requests: fresh(), disk: fresh(), queue: fresh() };
}
