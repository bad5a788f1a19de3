/** Gives partial credit: a point without faults, one for each kind of fault alone, and one for the full check. */

import { type Verdict, check } from "./check.ts";
import type { Exercise } from "./exercise.ts";
import type { Plan } from "./nodes/plan.ts";
import type { FaultKind } from "./nodes/problem.ts";

/** The length of a search with fewer faults, relative to the full one. */
const PART_EFFORT = 0.1;

export type Part = "no faults" | FaultKind | "full check";

export interface Grade extends Pick<Verdict, "outcome" | "summary"> {
  readonly parts: readonly { readonly name: Part; readonly points: 0 | 1; readonly failure?: string }[];
}

export function partsOf({ problem }: Exercise): Part[] {
  return problem?.faults.length ? ["no faults", ...new Set(problem.faults), "full check"] : ["full check"];
}

/** Rejects only if the checker or the exercise fails. */
export async function grade(
  exercise: Exercise,
  source: string,
  seed: number,
  onProgress?: (words: string) => void,
  effort = 1,
): Promise<Grade> {
  const names = partsOf(exercise);
  const failures = new Map<Part, string>();
  const plans: Plan[] = [];
  const record = (name: Part, { outcome, summary, history }: Verdict): void => {
    if (outcome === "passed") return;
    failures.set(name, summary);
    if (history?.plan !== undefined) plans.push(history.plan);
  };
  const full = await check(exercise, source, seed, onProgress, { effort });
  record("full check", full);
  // The second round only replays, because a later part may have found a failure that needs none of its faults.
  for (const share of full.outcome === "passed" ? [] : [PART_EFFORT, 0])
    for (const name of names) {
      if (name === "full check" || failures.has(name) || failures.has("no faults")) continue;
      // A crash within a handler includes one after its last effect.
      const faults: FaultKind[] = name === "no faults" ? [] : name === "torn" ? [name, "crash"] : [name];
      record(name, await check(exercise, source, seed, onProgress, { faults, earlier: plans, effort: share * effort }));
    }
  const parts = names.map((name): Grade["parts"][number] => {
    // Every part includes the histories without faults.
    const failure = failures.get(name) ?? failures.get("no faults");
    return failure === undefined ? { name, points: 1 } : { name, points: 0, failure };
  });
  return { outcome: full.outcome, summary: full.summary, parts };
}
