/**
 * Knows for how long this node has held each version, at the least, by its monotonic clock. A get reports these ages.
 * A version that is older than the time since a page's call existed at that call, whatever any wall clock says.
 *
 * The last `writeAgesMax` arrivals are remembered exactly. Of earlier ones, only the dates that their writers gave them
 * are kept: a version cannot have arrived after the last one with its date or an earlier one. That needs no correct
 * clock, and keeps a large import from making the old versions of other keys look new.
 *
 * Limits: DATES_MAX dates, in memory only. A version from before this start counts as arrived at the start.
 */

import { BoundedMap } from "../../../base/bounded-map.ts";
import { type Key, type Millis, SIBLINGS_DECODED_MAX } from "../protocol/identifiers.ts";
import type { WriteAge } from "../protocol/message.ts";
import type { DvvSet } from "./dvvset.ts";

const DATES_MAX = 16_384;

/** When a version with the date `at` has reached this node. */
interface Arrival {
  readonly at: Millis;
  readonly now: Millis;
}

export function withAges<Reply extends object>(reply: Reply, ages: readonly WriteAge[]): Reply {
  return ages.length > 0 ? { ...reply, ages } : reply;
}

export class WriteAges {
  /** By operation id and key. */
  readonly #recent: BoundedMap<string, Arrival>;
  /** The recent arrivals in a ring, which names the one that the map evicts next. */
  readonly #ring: Arrival[] = [];
  readonly #recentMax: number;
  #count = 0;
  /** The evicted arrivals that no later one with the same or an earlier date has followed. Both fields ascend. */
  #earlier: Arrival[] = [{ at: -Infinity, now: 0 }];

  constructor(recentMax: number) {
    this.#recentMax = recentMax;
    this.#recent = new BoundedMap(recentMax);
  }

  get memory(): unknown {
    return [...this.#recent];
  }

  onStart(now: Millis): void {
    this.#earlier = [{ at: -Infinity, now }];
  }

  onWrite(key: Key, before: DvvSet, after: DvvSet, now: Millis): void {
    for (const { operation, at } of this.#recentMax === 0 ? [] : after.siblings) {
      if (before.siblings.some((old) => old.operation === operation) || this.#recent.has(operation + key)) continue;
      const slot = this.#count++ % this.#recentMax;
      if (this.#ring[slot] !== undefined) this.#summarize(this.#ring[slot]);
      this.#recent.set(operation + key, (this.#ring[slot] = { at, now }));
    }
  }

  /** `set` must be this node's own copy of the key. */
  of(key: Key, set: DvvSet, now: Millis): WriteAge[] {
    return set.siblings.slice(0, this.#recentMax === 0 ? 0 : SIBLINGS_DECODED_MAX).map(({ operation, at }) => {
      const arrival = this.#recent.get(operation + key) ?? this.#lastUpTo(at);
      return { operation, ageMs: Math.floor(now - arrival.now) };
    });
  }

  #summarize(arrival: Arrival): void {
    const earlier = this.#earlier;
    while (earlier.at(-1)!.at >= arrival.at) earlier.pop();
    // The first entry stands for all that are dropped, so it takes the last arrival among them.
    if (earlier.push(arrival) > DATES_MAX)
      earlier.splice(0, DATES_MAX / 8, { at: -Infinity, now: earlier[DATES_MAX / 8 - 1]!.now });
  }

  #lastUpTo(at: Millis): Arrival {
    let [low, high] = [0, this.#earlier.length];
    while (high - low > 1) {
      const middle = (low + high) >>> 1;
      if (this.#earlier[middle]!.at <= at) low = middle;
      else high = middle;
    }
    return this.#earlier[low]!;
  }
}

/** The age of a version, and when the coordinator of a get has learned it. */
export type ReportedAge = WriteAge & { readonly heardAt: Millis };

/** The greatest age of each version at any replica. A version goes on ageing while the coordinator waits for others. */
export function greatestAges({ siblings }: DvvSet, reported: readonly ReportedAge[], now: Millis): WriteAge[] {
  return siblings.slice(0, SIBLINGS_DECODED_MAX).flatMap(({ operation }) => {
    const ages = reported.flatMap((each) => (each.operation === operation ? each.ageMs + now - each.heardAt : []));
    return ages.length === 0 ? [] : { operation, ageMs: Math.floor(Math.max(...ages)) };
  });
}
