/** Sums up the writes to a partitioned table: by the second in which they were sent, and by partition. */

import type { LabWorld, TablePartition, TableWrite } from "../worlds/world.ts";

/** Writes per second. */
export type Rates = Readonly<Record<TableWrite["outcome"] | "sent", number>>;

export interface TableHeat {
  /** The latest seconds, oldest first. */
  readonly seconds: readonly Rates[];
  /** The remaining fields cover the last RECENT_SECONDS. */
  readonly recent: Rates;
  readonly partitions: readonly (TablePartition & Rates)[];
  /** The positions of the keys that were written. */
  readonly keys: readonly number[];
}

const RECENT_SECONDS = 4;

function ratesOf(writes: readonly TableWrite[], seconds: number): Rates {
  const of = (wanted: TableWrite["outcome"]) => writes.filter(({ outcome }) => outcome === wanted).length / seconds;
  const sent = writes.length / seconds;
  return { sent, admitted: of("admitted"), throttled: of("throttled"), failed: of("failed"), waiting: of("waiting") };
}

export function tableHeat({ traffic, now }: LabWorld, seconds: number): TableHeat {
  // The last second is left out, because many of its writes are still in flight.
  const end = Math.floor(now / 1_000) - 1;
  const between = (from: number, to: number) =>
    traffic?.writes.filter(({ at }) => at >= 1_000 * from && at < 1_000 * to) ?? [];
  const recent = between(end - RECENT_SECONDS, end);
  const within = ({ from, to }: TablePartition) => recent.filter(({ position }) => position >= from && position < to);
  return {
    seconds: Array.from({ length: seconds }, (_, i) => ratesOf(between(end - seconds + i, end - seconds + i + 1), 1)),
    recent: ratesOf(recent, RECENT_SECONDS),
    partitions: traffic?.partitions.map((each) => ({ ...each, ...ratesOf(within(each), RECENT_SECONDS) })) ?? [],
    keys: [...new Set(recent.map(({ position }) => position))],
  };
}
