/**
 * A canary measures the store as a client sees it (DynamoDB, ATC 2022). In each interval it puts a small value with the
 * previous round's context, and reads it back. The first round starts with a get, because an earlier run of this node
 * may have left a value. A node that has not joined its cluster skips the round.
 *
 * States: running, stopped. Each node has one key in a bucket that clients cannot use, so nobody else writes that key.
 *
 * Limits: one round at a time; the last RECENT_MAX rounds and two histograms are kept.
 */

import { bytesEqual, utf8Encode } from "../../base/bytes.ts";
import { plainCopy } from "../../base/plain-copy.ts";
import { Histogram } from "../../base/histogram.ts";
import { TabringError } from "../../base/errors.ts";
import { type LatencySummary, latencySummary } from "../../core/dynamo/statistics/statistics.ts";
import type { Clock } from "./ports.ts";

const RECENT_MAX = 60;

type Context = Uint8Array;

/** A canary's measurements since it was started. */
export interface CanaryReport {
  /** The number of finished rounds. Each round writes a small value and reads it back. */
  readonly rounds: number;
  /** The number of rounds in which both requests succeeded. */
  readonly succeeded: number;
  /** The number of successful rounds in which the read did not return the value just written. */
  readonly stale: number;
  /** `succeeded` divided by `rounds`, from 0 to 1. Undefined until the first round has finished. */
  readonly availability: number | undefined;
  /** The latencies of the canary's writes. */
  readonly put: LatencySummary;
  /** The latencies of the canary's reads. */
  readonly get: LatencySummary;
  /**
   * The last 60 rounds, newest first. For a failed round, `error` is the error's `code`, or "unexpected" if the error
   * has no code.
   */
  readonly recent: readonly { readonly atMs: number; readonly error: string | undefined; readonly stale: boolean }[];
}

/** What a canary needs from its store: access to its key, and a clock. */
export interface CanaryTarget {
  get(): Promise<{ readonly values: readonly Uint8Array[]; readonly context: Context }>;
  put(value: Uint8Array, context: Context): Promise<{ readonly context: Context }>;
  /** False until this node has joined its cluster. There is nothing to measure before that. */
  answers(): boolean;
  readonly clock: Clock;
}

export class RunningCanary {
  readonly #target: CanaryTarget;
  readonly #intervalMs: number;
  readonly #putMicros = new Histogram();
  readonly #getMicros = new Histogram();
  #recent: CanaryReport["recent"] = [];
  #context: Context | undefined;
  readonly #counts = { rounds: 0, succeeded: 0, stale: 0 };
  isStopped = false;
  #cancel: (() => void) | undefined;

  /** Starts the first round immediately. */
  constructor(target: CanaryTarget, intervalMs: number) {
    this.#target = target;
    this.#intervalMs = intervalMs;
    void this.#run();
  }

  get report(): CanaryReport {
    const { rounds, succeeded } = this.#counts;
    return {
      ...this.#counts,
      availability: rounds === 0 ? undefined : succeeded / rounds,
      put: latencySummary(this.#putMicros.data),
      get: latencySummary(this.#getMicros.data),
      recent: plainCopy(this.#recent),
    };
  }

  stop(): void {
    this.isStopped = true;
    this.#cancel?.();
  }

  async #run(): Promise<void> {
    const { clock } = this.#target;
    if (!this.#target.answers()) return this.#again(this.#intervalMs);
    const startedAt = clock.now();
    let stale = false;
    let error: string | undefined;
    try {
      stale = await this.#round();
    } catch (thrown) {
      error = thrown instanceof TabringError ? thrown.code : "unexpected";
    }
    if (this.isStopped) return;
    this.#counts.rounds++;
    if (error === undefined) this.#counts.succeeded++;
    if (stale) this.#counts.stale++;
    this.#recent = [{ atMs: clock.wall(), error, stale }, ...this.#recent].slice(0, RECENT_MAX);
    this.#again(Math.max(0, this.#intervalMs - (clock.now() - startedAt)));
  }

  #again(afterMs: number): void {
    this.#cancel = this.#target.clock.after(afterMs, () => void this.#run());
  }

  /** Returns true if the get did not return the value that was just put. */
  async #round(): Promise<boolean> {
    const { clock } = this.#target;
    this.#context ??= (await this.#target.get()).context;
    const value = utf8Encode(`${clock.wall()} ${this.#counts.rounds}`);
    const putAt = clock.now();
    // A failed put may still take effect. Its value then becomes a sibling of this value, and the next get sees it.
    this.#context = (await this.#target.put(value, this.#context)).context;
    const gotAt = clock.now();
    this.#putMicros.add((gotAt - putAt) * 1_000);
    const { values, context } = await this.#target.get();
    this.#getMicros.add((clock.now() - gotAt) * 1_000);
    const stale = !values.some((got) => bytesEqual(got, value));
    // A stale get did not see the put, so using its context would make the next put a sibling.
    if (!stale) this.#context = context;
    return stale;
  }
}
