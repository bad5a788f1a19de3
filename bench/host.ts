/** The host of a virtual machine can take the processor away, and no load average shows that. */

import { existsSync, readFileSync } from "node:fs";
import { sum } from "./figures.ts";

const STAT = "/proc/stat";
/** Later columns count guests, whose time is in the first two already. */
const STEAL_COLUMN = 8;

/** With a larger share taken, a measurement says more about the host than about the system. */
export const STOLEN_MAX = 0.05;

/** Undefined except on Linux. */
export const processorTimes = (): string | undefined => (existsSync(STAT) ? readFileSync(STAT, "utf8") : undefined);

/** The share of the time between two `processorTimes` that the host has taken. */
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
