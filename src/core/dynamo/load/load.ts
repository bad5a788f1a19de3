/**
 * Measures node load, to detect hot key ranges and slow nodes (paper, section 6.2). A node counts its requests per
 * partition over about a minute, and announces its load level and which peers reply to it late. The entry with the
 * higher stamp wins, so updates may arrive in any order.
 *
 * Limits: SLICES counts per requested partition; each node reports at most SLOW_NAMED_MAX slow peers.
 */

import { RollingWindow } from "../../../base/rolling-window.ts";
import type { Millis, NodeId, Partition } from "../protocol/identifiers.ts";

const SLICE_MS = 10_000;
/** One minute, plus the current time slice. */
const SLICES = 7;
/** A node reports at most this many peers as slow. */
export const SLOW_NAMED_MAX = 8;
/** Levels range from 0 to this. */
export const LOAD_LEVEL_MAX = 40;
/** Hysteresis: the level drops only when the rate is well below it, so a rate near the boundary causes no gossip. */
const FALLS_BELOW = 0.7;

/** A member's report of its own load. */
export interface LoadEntry {
  readonly node: NodeId;
  /** Increases with each change, including across restarts. */
  readonly stamp: number;
  /** 0 means negligible load. Each higher level doubles the request rate; see `levelOf`. */
  readonly level: number;
  /** Members that answer this node's pings but not its requests, sorted. */
  readonly slow: readonly NodeId[];
}

/** The level of this rate: 0 below `from`, 1 below twice that, and so on. `before` is the node's previous level. */
export function levelOf(perSecond: number, from: number, before = 0): number {
  let level = 0;
  for (let edge = from; perSecond >= edge && level < LOAD_LEVEL_MAX; edge *= 2) level++;
  return level < before && perSecond >= FALLS_BELOW * perSecondOf(before, from) ? before : level;
}

/** The lowest request rate of a level. */
export function perSecondOf(level: number, from: number): number {
  return level === 0 ? 0 : from * 2 ** (level - 1);
}

/** Recent requests, by partition. */
export class LoadMeter {
  readonly #slices = new RollingWindow(SLICE_MS, SLICES, () => new Map<Partition, number>());
  #since: Millis | undefined;

  count(partition: Partition, now: Millis): void {
    this.#since ??= now;
    const slice = this.#slices.at(now);
    slice.set(partition, (slice.get(partition) ?? 0) + 1);
  }

  /** The partition's requests per minute, measured over the last minute. */
  perMinute(partition: Partition, now: Millis): number {
    const counts = this.#slices.recent(now).map(({ slice }) => slice.get(partition) ?? 0);
    return this.#rate(counts, now) * 60;
  }

  /** Requests per second across all partitions. */
  perSecond(now: Millis): number {
    return this.#rate(
      this.#slices.recent(now).flatMap(({ slice }) => [...slice.values()]),
      now,
    );
  }

  /** A rate per second, averaged over at least one whole slice so that a single request does not look like a spike. */
  #rate(counts: readonly number[], now: Millis): number {
    if (this.#since === undefined || counts.length === 0) return 0;
    const sum = counts.reduce((all, count) => all + count, 0);
    return (1_000 * sum) / Math.max(SLICE_MS, this.#slices.coveredMs(now, this.#since));
  }
}
