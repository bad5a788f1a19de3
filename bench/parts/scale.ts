/** The costs of a ring of twelve real tabs, compared with a smaller ring, a sharded baseline and bare data channels. */

import { setTimeout as pause } from "node:timers/promises";
import { medians, sum } from "../figures.ts";
import { range } from "../items.ts";
import type { RatioRow } from "../measurements.ts";
import { type Job, check, playTurn, prepare, printProfile, play, titleOf } from "../rounds.ts";
import { TABS, joinTabring, openShardedBaseline, startSeed } from "../systems.ts";
import { totalOf } from "../tabs.ts";

/** Longer than any timer that continues a join. */
const AT_REST_MS = 3_000;

/** Opens a new ring, and counts the messages between its tabs until its view no longer changes. */
async function form({ tabs, progress }: Job, size: number): Promise<number> {
  progress(`${size} tabs form a ring`);
  await tabs.clear();
  const [options] = await Promise.all([startSeed(tabs), tabs.grow(size)]);
  await tabs.all("count", "tabring");
  await joinTabring(tabs, options);
  await tabs.all("viewAtRest", AT_REST_MS);
  return sum((await tabs.all("counted", "tabring")).map(({ messages }) => messages));
}

/** The browser's CPU time per tab and second. */
async function idleCpuMs({ tabs, plan, progress }: Job): Promise<number> {
  progress("idle");
  const { cpu } = await tabs.timed(() => pause(10 * plan.roundMs));
  return (totalOf(cpu) * 1e6) / tabs.pages.length / (10 * plan.roundMs);
}

export async function* scale(job: Job): AsyncGenerator<RatioRow> {
  const { tabs, plan } = job;
  const size = plan.tabs.at(-1)!;
  const keys = Math.ceil(plan.keys / 10);
  const setting = { workload: plan.workloads[0]!, inFlight: plan.inFlight.at(-1)!, drivers: size, keys };
  const cpuMicros = async (system: "tabring" | "floor"): Promise<number> => {
    await prepare(job, system, keys);
    const settings = range(0, plan.rounds).map(() => setting);
    const figures = medians(await playTurn(job, system, settings, 1, plan.roundMs));
    await check(job, system, keys);
    return figures.cpuMicrosPerRequest;
  };
  const row = (what: string, value: number, base: string, baseValue: number): RatioRow => {
    return { kind: "ratio", what, value, base, baseValue };
  };

  await openShardedBaseline(tabs, size);
  await tabs.quiet();
  const baseline = { idle: await idleCpuMs(job), request: await cpuMicros("floor") };

  const few = await form(job, TABS);
  yield row(`messages to form a ring of ${size} tabs`, await form(job, size), `${TABS} tabs`, few);
  await tabs.rest();
  yield row(`idle CPU ms per tab and second, ${size} tabs`, await idleCpuMs(job), "bare data channels", baseline.idle);
  yield row(
    `CPU µs per request, ${titleOf(setting)} tabs`,
    await cpuMicros("tabring"),
    "sharded baseline",
    baseline.request,
  );
  if (plan.profile) await printProfile(job, titleOf(setting), () => play(job, "tabring", setting, 2, 2 * plan.roundMs));
}
