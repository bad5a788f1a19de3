/**
 * A cost model estimates what the nodes should spend or count. Faults have too many legitimate costs to model them all,
 * so a random seed only reports a missed estimate, unless it is off by an order of magnitude. Each model also has a
 * fixed test that tolerates no miss (`cost-models.test.ts`).
 */

import { type Invariant, InvariantViolation } from "./invariant.ts";

export const ORDER_OF_MAGNITUDE = 10;

/** The cost models, each with the invariant under which it fails. */
const INVARIANTS = {
  traffic: "traffic",
  "small-write-latency": "served",
  "idle-nodes": "quiet",
  "idle-tables": "quiet",
  statistics: "statistics",
  "background-work": "admission",
  "view-refresh": "routing",
  "coordinator-choice": "routing",
} as const satisfies Record<string, Invariant>;

export type CostModel = keyof typeof INVARIANTS;
/** Describes the first missed estimate of each model. */
export type CostReports = Partial<Record<CostModel, string>>;

export class CostModels {
  readonly reports: CostReports = {};
  readonly #mode: "strict" | "report";
  readonly #fail: typeof violate;

  /** In strict mode, every missed estimate is a failure. */
  constructor(mode: "strict" | "report", fail = violate) {
    this.#mode = mode;
    this.#fail = fail;
  }

  /** Records a miss that has no magnitude. */
  report(model: CostModel, message: string): void {
    if (this.#mode === "strict") this.#fail(INVARIANTS[model], message);
    this.reports[model] ??= message;
  }

  expectAtMost(model: CostModel, actual: number, estimate: number, describe: () => string): void {
    // Without the lower bound, any miss of an estimate of zero would be a failure.
    if (actual > ORDER_OF_MAGNITUDE * Math.max(1, estimate)) this.#fail(INVARIANTS[model], describe());
    else if (actual > estimate) this.report(model, this.reports[model] ?? describe());
  }
}

function violate(invariant: Invariant, message: string): void {
  throw new InvariantViolation(invariant, message);
}
