/** The phases of a seed are generators, so that the lab can pause a run at any event. */

import type { Millis } from "../core/dynamo/protocol/identifiers.ts";
import { type CostModel, type CostModels, ORDER_OF_MAGNITUDE } from "./checkers/cost-models.ts";
import { type Invariant, InvariantViolation } from "./checkers/invariant.ts";
import type { Simulator } from "./world/simulator.ts";

/** Yields the time until which the simulation runs before the phase continues. */
export type Phase<Result = void> = Generator<Millis, Result>;

/** Runs phases side by side. Those that wait for the same time continue in the order in which they are given. */
export function* together(phases: readonly Phase[]): Phase {
  const resume = (phase: Phase): Millis => phase.next().value ?? Infinity;
  const stops = phases.map(resume);
  for (let at = Math.min(...stops); at < Infinity; at = Math.min(...stops)) {
    yield at;
    for (const [i, phase] of phases.entries()) if (stops[i] === at) stops[i] = resume(phase);
  }
}

/** Waits until `missing` returns undefined. If that takes longer than `msMax`, the invariant is broken. */
export function* waitFor(
  simulator: Simulator,
  invariant: Invariant,
  msMax: Millis,
  missing: () => string | undefined,
): Phase {
  const deadline = simulator.now + msMax;
  for (let why = missing(); why !== undefined; why = missing()) {
    if (simulator.now >= deadline) throw new InvariantViolation(invariant, `after ${msMax} ms, ${why}`);
    yield simulator.now + 1_000;
  }
}

/** A retry loop with a long backoff leaves single intervals quiet, so one quiet interval proves too little. */
const QUIET_INTERVALS = 6;

/**
 * `watch` observes an idle cluster for one interval, and describes any unexpected work. Late work is only reported, but
 * it must end: the cluster is watched until it stays quiet, and fails after more than ten busy intervals.
 */
export function* expectQuiet(costs: CostModels, model: CostModel, watch: () => Phase<string | undefined>): Phase {
  let busy = 0;
  for (let left = 1; left > 0; left--) {
    const work = yield* watch();
    if (work === undefined) continue;
    if (++busy > ORDER_OF_MAGNITUDE) throw new InvariantViolation("quiet", `the work does not end: ${work}`);
    costs.report(model, work);
    left = 1 + QUIET_INTERVALS;
  }
}
