/**
 * The token buckets at a leader, from which replicas draw. They are refilled when they are used, so they need no timer.
 *
 * Buckets are not replicated. A new leader cannot know how much of a burst was spent, so it assumes that all was.
 *
 * Limit: one bucket for each budget that has a limit.
 */

import type { Millis } from "../../dynamo/protocol/identifiers.ts";
import { isDropMarker } from "../plain/drop.ts";
import { settingsAddress } from "../plain/item.ts";
import type { PendingEntries } from "../serving/pending-entries.ts";
import type { Replica } from "../raft/replica.ts";
import type { Budget, Draw, Grant } from "../table-request.ts";
import { capacityAddress } from "./capacity-setting.ts";
import { type Limit, limitOf, nameOf, rateOf } from "./limits.ts";
import { onDemandRate, peakRow } from "./on-demand.ts";

/** A draw gets at most one second's tokens or this share of the savings, because its replica may never use them. */
const DRAW_SHARE = 1 / 16;
/** The load of an on-demand table is averaged over this long, which evens out the replicas' draws. */
const WINDOW_MS = 5_000;

interface Bucket {
  readonly budget: Budget;
  readonly id: string;
  /** Negative after a request that cost more than was left. */
  tokens: number;
  filledAt: Millis;
  window: { readonly from: Millis; units: number };
}

export class TokenBuckets {
  readonly #replica: Replica;
  readonly #pending: PendingEntries;
  readonly #elected: { readonly at: Millis; readonly index: number };
  readonly #buckets = new Map<string, Bucket>();
  /** The loads that have been measured since the last call of `recordPeaks`, in units per second. */
  readonly #loads = new Map<Budget, number>();

  constructor(replica: Replica, pending: PendingEntries) {
    this.#replica = replica;
    this.#pending = pending;
    this.#elected = { at: replica.host.now, index: replica.log.last.index };
  }

  get memory(): unknown {
    return [this.#buckets, this.#loads];
  }

  grant({ budget, wanted, returned, borrowed }: Draw): Grant {
    const { host, log } = this.#replica;
    const limit = limitOf(budget, log.rows);
    // The replica has not yet heard that the limit was removed.
    if (limit === undefined) return { units: wanted, rate: wanted, retryAfterMs: 0 };
    const rate = this.#rateOf(budget, limit);
    const bucket = this.#bucketOf(budget, limit, rate);
    const size = Math.max(1, rate * limit.burstSeconds);
    const saved = Math.min(size, bucket.tokens + (rate * (host.now - bucket.filledAt)) / 1_000);
    // Borrowed units cause no debt, because a new leader has not been credited for the time in which they were used.
    const tokens = Math.min(size, saved + returned) - Math.min(borrowed, Math.max(0, saved - rate));
    const units = Math.max(0, Math.floor(Math.min(wanted, tokens, Math.max(1, rate, tokens * DRAW_SHARE))));
    bucket.tokens = tokens - units;
    bucket.filledAt = host.now;
    if (limit.growthMs !== undefined) this.#measure(bucket, units - returned, Math.min(WINDOW_MS, limit.growthMs));
    return { units, rate, retryAfterMs: Math.max(0, Math.ceil((1_000 * (1 - bucket.tokens)) / rate)) };
  }

  /** Appends the new peaks of on-demand tables to the log. */
  recordPeaks(): void {
    const { host, log } = this.#replica;
    for (const [budget, load] of this.#loads) {
      this.#loads.delete(budget);
      const { view, rows } = this.#pending;
      const [limit, settings] = [limitOf(budget, log.rows), view.at(settingsAddress(budget.table))];
      const isReplaced = settings === undefined || isDropMarker(settings) || rows.has(capacityAddress(budget.table));
      if (limit?.growthMs === undefined || isReplaced) continue;
      const row = peakRow(budget, limit, load, { view, wall: host.wall, index: log.last.index + 1 });
      if (row !== undefined) this.#pending.append({ rows: [row] });
    }
  }

  #rateOf(budget: Budget, limit: Limit): number {
    const { host, log } = this.#replica;
    if (limit.growthMs !== undefined) return onDemandRate(budget, limit, this.#pending.view, host.wall);
    return rateOf(limit, log.rows);
  }

  #bucketOf(budget: Budget, { id, version }: Limit, rate: number): Bucket {
    const { host, log } = this.#replica;
    const known = this.#buckets.get(nameOf(budget));
    if (known?.id === id) return known;
    for (const [name, other] of this.#buckets)
      if (limitOf(other.budget, log.rows) === undefined) this.#buckets.delete(name);
    // Only a limit that was set under this leader is known to have its whole burst.
    const tokens = version > this.#elected.index ? Infinity : Math.max(1, rate);
    const bucket = { budget, id, tokens, filledAt: this.#elected.at, window: { from: host.now, units: 0 } };
    this.#buckets.set(nameOf(budget), bucket);
    return bucket;
  }

  #measure(bucket: Bucket, units: number, windowMs: Millis): void {
    const { now } = this.#replica.host;
    const { window } = bucket;
    if (now - window.from >= windowMs) {
      this.#loads.set(bucket.budget, (1_000 * window.units) / (now - window.from));
      bucket.window = { from: now, units: 0 };
    }
    bucket.window.units += units;
  }
}
