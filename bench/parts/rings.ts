/** Rings of several real tabs: the cost of forming the ring, of requests from all tabs, and of an idle node. */

import { type Figures, type Grouping, groupingOf, medians } from "../figures.ts";
import { range } from "../items.ts";
import {
  type IdleFigures,
  type Job,
  type Setting,
  check,
  idle,
  play,
  playTurn,
  prepare,
  printProfile,
  requestsIn,
  titleOf,
} from "../rounds.ts";
import { joinTabring, startSeed } from "../systems.ts";

export interface RingRow extends Setting, Figures, Grouping, IdleFigures {
  readonly kind: "ring";
  readonly formedMs: number;
}

export async function* rings(job: Job): AsyncGenerator<RingRow> {
  const { tabs, plan } = job;
  const keys = Math.ceil(plan.keys / 10);
  for (const drivers of plan.tabs) {
    job.progress(`${drivers} tabs`);
    await tabs.clear();
    const [options] = await Promise.all([startSeed(tabs), tabs.grow(drivers)]);
    const startedAt = performance.now();
    await joinTabring(tabs, options);
    const formedMs = performance.now() - startedAt;
    await prepare(job, "tabring", keys);
    const setting = { workload: plan.workloads[0]!, inFlight: plan.inFlight.at(-1)!, drivers, keys };
    const figures = medians(
      await playTurn(
        job,
        "tabring",
        range(0, plan.rounds).map(() => setting),
        1,
        plan.roundMs,
      ),
    );
    const idleFigures = await idle(job);
    await tabs.all("count", "tabring");
    const requests = requestsIn(await play(job, "tabring", setting, 1, plan.roundMs / 2));
    const grouping = groupingOf(await tabs.all("counted", "tabring"), requests);
    await check(job, "tabring", keys);
    yield { kind: "ring", ...setting, formedMs, ...figures, ...grouping, ...idleFigures };
    if (plan.profile)
      await printProfile(job, titleOf(setting), () => play(job, "tabring", setting, 2, 2 * plan.roundMs));
  }
}
