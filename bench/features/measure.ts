/** Runs the trials of the cases, each with a time limit. A trial that fails does not stop the others. */

import { setTimeout as pause } from "node:timers/promises";
import { medians } from "../figures.ts";
import { Scope } from "../scope.ts";
import { type Baseline, type Case, SCALE, nameOf } from "./cases.ts";
import type { Outcome, Outcomes, Row } from "./report.ts";
import type { Rig, Sample, Trial } from "./trial.ts";

/** Includes the trial's preparation. */
const TRIAL_MS_MAX = 60_000;

/** `rig.scope` is that of the whole run. */
async function attempt(rig: Rig, trial: Trial, size: number): Promise<Outcome> {
  const scope = new Scope();
  rig.scope.defer(() => scope.close());
  const late = pause(TRIAL_MS_MAX, `not in ${TRIAL_MS_MAX / 1_000} s`, { ref: false });
  try {
    return await Promise.race([trial({ ...rig, scope }, size), late]);
  } catch (error) {
    console.error(String(error).slice(0, 2_000));
    return "failed";
  } finally {
    await scope.close();
  }
}

async function atBothSizes(rig: Rig, name: string, trial: Trial, size: number, rounds: number): Promise<Outcomes> {
  const startedAt = performance.now();
  const medianAt = async (given: number): Promise<Outcome> => {
    const samples: Sample[] = [];
    while (samples.length < rounds) {
      const outcome = await attempt(rig, trial, given);
      // A median would hide a round that did not finish.
      if (typeof outcome === "string") return outcome;
      samples.push({ ms: outcome.ms, bytes: outcome.bytes });
    }
    return medians(samples);
  };
  const both = [await medianAt(size), await medianAt(SCALE * size)] as const;
  const times = both.map((one) => (typeof one === "string" ? one : `${one.ms.toFixed(0)} ms`)).join(" / ");
  console.error(`${name}: ${times}, measured in ${((performance.now() - startedAt) / 1_000).toFixed(0)} s`);
  return both;
}

export async function measure(rig: Rig, cases: readonly Case[], rounds: number): Promise<Row[]> {
  const baselines = new Map<Baseline, Outcomes>();
  const rows: Row[] = [];
  for (const of of cases) {
    const { baseline, size } = of;
    const ours = await atBothSizes(rig, nameOf(of), of.trial, size, rounds);
    const unprofiled = { ...rig, isProfiled: false };
    if (!baselines.has(baseline))
      baselines.set(baseline, await atBothSizes(unprofiled, `  ${baseline.name}`, baseline.trial, size, rounds));
    rows.push({ of, ours, theirs: baselines.get(baseline)! });
  }
  return rows;
}
