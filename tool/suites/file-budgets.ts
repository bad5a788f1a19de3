/** How long a test file may take before the summary names it. The budgets leave room for slow machines. */

import { suiteOf } from "./unit-suites.ts";

const SECONDS = { quick: 10, rest: 40, long: Infinity, tabs: 90 };

/** This one file runs all scenarios, of which there are hundreds. */
const SCENARIOS = { path: "src/sim/scenarios/scenario.test.ts", seconds: 90 };

export function budgetMsOf(path: string): number {
  if (path === SCENARIOS.path) return SCENARIOS.seconds * 1_000;
  return SECONDS[path.endsWith(".e2e.ts") ? "tabs" : suiteOf(path)] * 1_000;
}
