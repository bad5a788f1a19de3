/** YCSB in an open loop, at rising rates. */

import type { Workload } from "../closed-loop.ts";
import { medians, sum } from "../figures.ts";
import { type OpenFigures, type OpenSample, openFiguresOf } from "../open-loop.ts";
import type { SystemName } from "../page.ts";
import { type Job, mixesOf, prepare } from "../rounds.ts";
import { openSystems } from "../systems.ts";
import { call } from "../tabs.ts";

/** The Dynamo paper's latency bound for the 99.9th percentile. */
export const BOUND_MS = 300;

interface Load {
  readonly system: SystemName;
  readonly drivers: number;
  readonly keys: number;
  readonly durationMs: number;
}

/** Medians of the rounds; the counts are sums. */
export interface OpenRow extends OpenFigures, Load {
  readonly kind: "open";
  readonly workload: Workload;
  readonly perSecond: number;
  readonly rounds: number;
  readonly requests: number;
  readonly misses: OpenSample["misses"];
  readonly hints: number;
}

export const holds = ({ p999Ms }: OpenFigures): boolean => p999Ms < BOUND_MS;

/** Each call of the returned function runs one more round, and returns the metrics of all rounds so far. */
function roundsAt(job: Job, load: Load, perSecond: number): () => Promise<OpenRow> {
  const { tabs, plan } = job;
  const { system, drivers, durationMs } = load;
  const workload = plan.workloads[0]!;
  const rounds: OpenFigures[] = [];
  const misses: Record<string, number> = {};
  let [hints, requests] = [0, 0];
  return async () => {
    hints -= sum(await tabs.all("hintsWritten"));
    const mixes = await mixesOf(job, system, { ...load, workload }, perSecond + rounds.length);
    const samples = await Promise.all(
      mixes.map((mix, tab) =>
        call(tabs.pages[tab]!, "runOpen", system, { ...mix, perSecond: perSecond / drivers, durationMs }),
      ),
    );
    const figures = openFiguresOf(samples);
    rounds.push(figures);
    job.progress(`${system}, ${perSecond}/s from ${drivers}: p99.9 ${figures.p999Ms.toFixed(0)} ms`);
    if (!holds(figures)) await tabs.quiet();
    hints += sum(await tabs.all("hintsWritten"));
    for (const sample of samples) {
      requests += sample.asked.gets + sample.asked.puts;
      for (const [why, count] of Object.entries(sample.misses)) misses[why] = (misses[why] ?? 0) + count;
    }
    return {
      kind: "open",
      ...load,
      workload,
      perSecond,
      ...medians(rounds),
      rounds: rounds.length,
      requests,
      misses,
      hints,
    };
  };
}

/**
 * Raises the rate until the system misses the latency bound. The rates on either side of that threshold get all rounds,
 * and the other rates get one. Only Tabring continues beyond the threshold, because the other systems do not limit
 * their queues, which would only grow.
 */
export async function climb(job: Job, load: Load, rounds: number): Promise<OpenRow[]> {
  const steps = job.plan.rates.map((perSecond) => roundsAt(job, load, perSecond));
  const rows: OpenRow[] = [];
  const complete = async (i: number): Promise<boolean> => {
    while (rows[i]!.rounds < rounds) rows[i] = await steps[i]!();
    return holds(rows[i]!);
  };
  for (const [i, step] of steps.entries()) {
    rows.push(await step());
    // If the system completes far fewer requests than it receives, the miss is not noise and needs no more rounds.
    const isBehind = rows[i]!.answeredPerSecond < 0.7 * rows[i]!.perSecond;
    if (!holds(rows[i]!) && (isBehind || !(await complete(i)))) break;
  }
  for (let i = rows.findLastIndex(holds); i >= 0; i--) if (await complete(i)) break;
  if (load.system === "tabring") for (const step of steps.slice(rows.length)) rows.push(await step());
  return rows;
}

export async function* open(job: Job): AsyncGenerator<OpenRow> {
  const { keys, rounds, roundMs, rates, drivers: all } = job.plan;
  for (const system of (await openSystems(job.tabs, "tabring")).toReversed()) {
    await prepare(job, system, keys);
    for (const drivers of all) yield* await climb(job, { system, drivers, keys, durationMs: 2 * roundMs }, rounds);
  }
  // Finally, overload Tabring for longer than the request timeout.
  yield await roundsAt(
    job,
    { system: "tabring", drivers: all[0]!, keys, durationMs: 12 * roundMs },
    2 * rates.at(-1)!,
  )();
}
