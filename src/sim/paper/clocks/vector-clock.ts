/**
 * The paper's plain vector clock (section 4.4): a list of (node, counter) pairs for each version. Each pair has the
 * time of the node's last write, which is used to truncate long clocks. Only lessons use this module. Nodes use
 * `dvvset.ts`, for two reasons:
 * - A clock says which writes a version builds on, but does not identify the version's own write. Two clients that
 *   write through one coordinator therefore lose a write or get siblings that never go away.
 * - After truncation, overwritten or deleted values reappear, and new writes from a forgotten actor may be dropped as
 *   old. Nodes warn at CLOCK_ENTRIES_WARN instead of truncating.
 *
 * `clock-schedules.ts` demonstrates each case.
 */

import type { Millis } from "../../../core/dynamo/protocol/identifiers.ts";

/** A clock entry that covers the first `counter` writes of `node`. `at` is the time of the last of those writes. */
export interface ClockEntry {
  /** The actor that owns the counter: a node's name, or a client's name if clients have their own counters. */
  readonly node: string;
  /** The number of writes, starting at 1. */
  readonly counter: number;
  readonly at: Millis;
}

/** One entry per node, sorted by node. Values are immutable. */
export type VectorClock = readonly ClockEntry[];

/** The default maximum number of entries in a clock (paper, section 4.4: "say 10"). */
export const ENTRIES_USUAL = 10;

export type Order = "equal" | "before" | "after" | "concurrent";

/** The counter of `node`; 0 if the clock has no entry for it. */
export function counterIn(clock: VectorClock, node: string): number {
  return clock.find((entry) => entry.node === node)?.counter ?? 0;
}

/** True if no counter of `a` is higher than in `b`: `a` is an ancestor of `b`, or equal. */
export function isAncestor(a: VectorClock, b: VectorClock): boolean {
  return a.every(({ node, counter }) => counter <= counterIn(b, node));
}

/** The causal order of `a` relative to `b`. Timestamps are ignored. */
export function orderOf(a: VectorClock, b: VectorClock): Order {
  const upwards = isAncestor(a, b);
  const downwards = isAncestor(b, a);
  if (upwards) return downwards ? "equal" : "before";
  return downwards ? "after" : "concurrent";
}

/** The smallest clock that descends from both. For equal counters it keeps the later time. */
export function mergeClocks(a: VectorClock, b: VectorClock): VectorClock {
  const nodes = [...new Set([...a, ...b].map((entry) => entry.node))].sort();
  return nodes.map((node) => {
    const [first, second] = [a, b].map((clock) => clock.find((entry) => entry.node === node));
    if (first === undefined || second === undefined) return (first ?? second)!;
    if (first.counter !== second.counter) return first.counter > second.counter ? first : second;
    return first.at >= second.at ? first : second;
  });
}

/** Returns the clock after another write by `node` at time `at`. `counter` defaults to the node's counter plus one. */
export function increment(
  clock: VectorClock,
  node: string,
  at: Millis,
  counter = counterIn(clock, node) + 1,
): VectorClock {
  const others = clock.filter((entry) => entry.node !== node);
  return [...others, { node, counter, at }].sort((a, b) => (a.node < b.node ? -1 : 1));
}

/** Drops the oldest entries beyond `entriesMax`, ordered by time and then by node. `cut` lists them, oldest first. */
export function truncate(
  clock: VectorClock,
  entriesMax: number,
): { readonly clock: VectorClock; readonly cut: readonly ClockEntry[] } {
  const byAge = clock.slice().sort((a, b) => a.at - b.at || (a.node < b.node ? -1 : 1));
  const cut = byAge.slice(0, Math.max(0, clock.length - entriesMax));
  return { clock: clock.filter((entry) => !cut.includes(entry)), cut };
}
