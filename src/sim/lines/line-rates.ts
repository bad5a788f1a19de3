/** The rates and sizes of the workload "lines", which the simulator and the application's workload share. */

import type { Prng } from "../../base/prng.ts";
import { type Rate, rateOf } from "../world/lines.ts";

/** Each seed draws the lowest rate of its lines from these. */
export const SLOWEST_KBITS = [100, 100, 250, 1_000, 1_000, 2_000];
export const LARGE_SIZES = [20_000, 100_000, 250_000, 500_000, 1_000_000];
const KBITS = [100, 250, 1_000, 2_000, 10_000];

/** A phone's downlink is often faster than its uplink. */
export function sampleRate(prng: Prng, slowestKbit: number): Rate {
  const up = prng.chance(0.5) ? slowestKbit : prng.pick(KBITS.filter((kbit) => kbit >= slowestKbit))!;
  return rateOf(up, up * prng.pick([1, 1, 5])!);
}
