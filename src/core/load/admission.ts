/**
 * Admission control (paper, section 6.5): decides how much background work may run, by how well clients are served.
 * Hints, transfers, tree exchanges, partition releases, the scrub, and pages for peers ask for a slice before each
 * piece of work; read repair belongs to its request and does not ask. States:
 *
 *   idle          no client request for IDLE_MS: background work runs without limit
 *   steady        the share grows by SHARE_STEP, up to 1: `backgroundPerSecond` slices a second
 *   backing off   a signal is bad: the share is halved, but never below `backgroundPerSecondMin`, so that repair ends
 *
 * Limits: each kind of work waits at most once; BURST_MS of slices are saved up; a minute of histograms.
 */

import { Histogram } from "../../base/histogram.ts";
import { RollingWindow } from "../../base/rolling-window.ts";
import type { AdmissionReason } from "../protocol/effect.ts";
import type { Millis, Ticket } from "../protocol/identifiers.ts";
import type { BackgroundWork, Environment } from "../protocol/environment.ts";

const JUDGE_MS = 2_000;
const SHARE_STEP = 0.1;
/** After this long without a client request, background work need not give way. */
export const IDLE_MS = 1_000;
/** Unused slices are saved up for this long. */
const BURST_MS = 50;
/** With fewer samples the 99th percentile is simply the maximum, which may be chance and is no reason to back off. */
const SAMPLES_MIN = 20;
const SLICE_MS = 10_000;
/** A minute, and the current slice. */
const SLICES = 7;

/**
 * Each is the 99th percentile of the last minute, compared with `foregroundTargetMs`: the duration of
 * requests that were asked or coordinated here; the duration of reads and writes of the disk; and how late
 * timers fire, because events wait as long as timers do.
 */
const SIGNALS = ["requests", "disk", "queue"] as const;
type Signal = (typeof SIGNALS)[number];

/** For status lines and checks. */
export interface AdmissionStatus {
  /** Part of the full speed, from 0 to 1. */
  readonly share: number;
  /** Slices a second at this share; Infinity while idle. */
  readonly perSecond: number;
  readonly why: AdmissionReason;
  /** Kinds of work that wait for a slice, the next one first. */
  readonly waiting: readonly BackgroundWork[];
  /** Slices granted while clients were served, and while idle. */
  readonly granted: number;
  readonly grantedIdle: number;
}

export interface AdmissionActions {
  /** This kind of work has waited and may ask again. */
  resume(work: BackgroundWork): void;
}

export class Admission {
  readonly #env: Environment;
  readonly #node: AdmissionActions;
  #signals = freshSignals();
  /** Operations that the disk has not answered yet. It answers each exactly once. */
  readonly #asked = new Map<Ticket, Millis>();
  /** When storage last failed, if that has not been judged yet. */
  #failedAt: Millis = Number.NEGATIVE_INFINITY;
  #share = 1;
  #why: AdmissionReason = "steady";
  #judgedAt: Millis = Number.NEGATIVE_INFINITY;
  #servedAt: Millis = Number.NEGATIVE_INFINITY;
  /** Slices that can be granted now, and when they were last topped up. */
  #slices = 1;
  #filledAt: Millis = 0;
  readonly #waiting = new Set<BackgroundWork>();
  /** The waiting kind of work whose turn it is. */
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
      asked: this.#asked,
      failedAt: this.#failedAt,
      share: this.#share,
      why: this.#why,
      judgedAt: this.#judgedAt,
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

  /** A client, of this node or of a peer, has sent a request. */
  onForeground(): void {
    if (this.#watches) this.#servedAt = this.#env.now;
  }

  /** A request, a disk operation or a late timer took this long. */
  onTook(signal: Signal, ms: Millis): void {
    if (this.#watches) this.#signals[signal].at(this.#env.now).add(ms * 1_000);
  }

  /** The disk was asked for something that a client may wait for. */
  onDiskAsked(ticket: Ticket): void {
    if (this.#watches) this.#asked.set(ticket, this.#env.now);
  }

  onDiskAnswered(ticket: Ticket, failed: boolean): void {
    const since = this.#asked.get(ticket);
    if (since === undefined) return;
    this.#asked.delete(ticket);
    if (failed) this.#failedAt = this.#env.now;
    else this.onTook("disk", this.#env.now - since);
  }

  // Grants

  /**
   * Whether a piece of background work may begin now. If not, `resume` follows: kinds of work wait in the
   * order in which they asked, and get one slice each turn, so that none starves another.
   */
  mayWork(work: BackgroundWork, slices = 1): boolean {
    if (this.#idle) {
      this.#grantedIdle += slices;
      return true;
    }
    this.#evaluate();
    this.#fill();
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
    this.#fill();
    for (const work of [...this.#waiting]) {
      if (!this.#idle && this.#slices < 1) break;
      this.#waiting.delete(work);
      this.#turn = work;
      this.#node.resume(work);
      this.#turn = undefined;
    }
    this.#arm();
  }

  get #watches(): boolean {
    return this.#env.config.foregroundTargetMs !== Number.POSITIVE_INFINITY;
  }

  get #idle(): boolean {
    return !this.#watches || this.#env.now - this.#servedAt >= IDLE_MS;
  }

  get #perSecond(): number {
    return this.#share * this.#env.config.backgroundPerSecond;
  }

  #fill(): void {
    const { now } = this.#env;
    const most = Math.max(1, (this.#perSecond * BURST_MS) / 1_000);
    this.#slices = Math.min(most, this.#slices + ((now - this.#filledAt) * this.#perSecond) / 1_000);
    this.#filledAt = now;
  }

  /** While work waits, wakes when the next slice is available. */
  #arm(): void {
    if (this.#waiting.size === 0) return;
    const { now, timers } = this.#env;
    timers.set("admission", now + Math.max(1, ((1 - this.#slices) * 1_000) / this.#perSecond));
  }

  /**
   * Halving and growing in steps lets nodes that share a bottleneck converge to equal shares (Chiu and Jain
   * 1989). After halving, the signals start again: older samples say nothing about the new share.
   */
  #evaluate(): void {
    const { now, config } = this.#env;
    if (now - this.#judgedAt < JUDGE_MS) return;
    this.#judgedAt = now;
    const why = this.#bad();
    this.#failedAt = Number.NEGATIVE_INFINITY;
    const least = Math.min(1, config.backgroundPerSecondMin / config.backgroundPerSecond);
    const before = this.#share;
    this.#share =
      why === "steady" ? Math.min(1, Math.round((before + SHARE_STEP) * 1_000) / 1_000) : Math.max(least, before / 2);
    this.#why = why;
    if (why !== "steady") this.#signals = freshSignals();
    if (this.#share !== before) this.#env.note({ what: "admission", share: this.#share, why });
  }

  #bad(): Signal | "failures" | "steady" {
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
