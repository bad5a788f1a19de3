/** Rings of several real tabs: the cost of forming the ring, of requests from all tabs, and of an idle node. */

import { type Figures, type Grouping, medians } from "../figures.ts";
import { range } from "../items.ts";
import {
  type IdleFigures,
  type Job,
  type Setting,
  check,
  countRound,
  idle,
  play,
  playTurn,
  prepareSteadily,
  printProfile,
  ringSettingOf,
  titleOf,
} from "../rounds.ts";
import { joinTabring, startSeed } from "../systems.ts";

export interface RingRow extends Setting, Figures, Grouping, IdleFigures {
  readonly kind: "ring";
  readonly formedMs: number;
}

export async function* rings(job: Job): AsyncGenerator<RingRow> {
  const { tabs, plan } = job;
  for (const drivers of plan.tabs) {
    job.progress(`${drivers} tabs`);
    await tabs.clear();
    const [options] = await Promise.all([startSeed(tabs), tabs.grow(drivers)]);
    const startedAt = performance.now();
    await joinTabring(tabs, options);
    const formedMs = performance.now() - startedAt;
    const setting = ringSettingOf(job);
    await prepareSteadily(job, "tabring", setting);
    const settings = range(0, plan.rounds).map(() => setting);
    const figures = medians(await playTurn(job, "tabring", settings, 1, 2 * plan.roundMs));
    const idleFigures = await idle(job);
    const grouping = await countRound(job, "tabring", setting);
    await check(job, "tabring", setting.keys);
    yield { kind: "ring", ...setting, formedMs, ...figures, ...grouping, ...idleFigures };
    if (plan.profile)
      await printProfile(job, titleOf(setting), () => play(job, "tabring", setting, 2, 2 * plan.roundMs));
  }
}
