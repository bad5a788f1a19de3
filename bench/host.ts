/** Measures CPU steal time, which the host of a virtual machine takes and which the load average does not show. */

import { existsSync, readFileSync } from "node:fs";
import { sum } from "./figures.ts";

const STAT = "/proc/stat";
/** Later columns count guest time, which the first two columns already include. */
const STEAL_COLUMN = 8;

/** Above this share of steal time, a measurement says more about the host than about the system. */
export const STOLEN_MAX = 0.05;

/** Undefined except on Linux. */
export const processorTimes = (): string | undefined => (existsSync(STAT) ? readFileSync(STAT, "utf8") : undefined);

/** The share of steal time between two readings of `processorTimes`. */
export function stolenShare(before: string | undefined, after: string | undefined): number | undefined {
  if (before === undefined || after === undefined) return undefined;
  const ticksOf = (times: string): number[] =>
    times
      .split(/\s+/, STEAL_COLUMN + 1)
      .slice(1)
      .map(Number);
  const earlier = ticksOf(before);
  const passed = ticksOf(after).map((ticks, i) => ticks - earlier[i]!);
  return passed.at(-1)! / Math.max(1, sum(passed));
}
