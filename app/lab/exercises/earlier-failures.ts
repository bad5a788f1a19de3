/** The plans of a student's latest failures, which are kept in this browser and replayed before each search. */

import * as v from "valibot";
import { KeptMap } from "../../shared/kept-map.ts";
import type { Verdict } from "./check.ts";
import { type Plan, planSchema } from "./nodes/plan.ts";

const PLANS_MAX = 10;
const kept = new KeptMap<readonly unknown[]>("tabring-exercise-failures", "plans");

/** The latest comes first. A plan that another release wrote in another form is ignored. */
export async function earlierFailures(id: string): Promise<Plan[]> {
  return (new Map(await kept.all()).get(id) ?? []).filter((plan) => v.is(planSchema, plan));
}

export async function keepFailure(id: string, earlier: readonly Plan[], verdict: Verdict): Promise<void> {
  const { outcome, history, replayed } = verdict;
  if (outcome !== "failed" || history?.plan === undefined) return;
  // A replayed plan is kept as it was, because it may have been shrunk to fit another mistake.
  const plan = earlier[replayed ?? -1] ?? history.plan;
  const others = earlier.filter((other) => JSON.stringify(other) !== JSON.stringify(plan));
  await kept.keep(id, [plan, ...others].slice(0, PLANS_MAX));
}
