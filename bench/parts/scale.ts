/**
 * Compares a ring of twelve real tabs with a ring of three, and with a sharded baseline. Each of the three has its own
 * browser, so they can take turns and none is charged for the idle work of another.
 */

import { setTimeout as pause } from "node:timers/promises";
import { type Figures, type Grouping, type RatioRow, medians, rangeOf, ratioRow } from "../figures.ts";
import { range } from "../items.ts";
import {
  type CpuSplit,
  type Job,
  type Setting,
  type WarmUp,
  check,
  countRound,
  play,
  playTurn,
  prepareSteadily,
  printProfile,
  ringSettingOf,
  titleOf,
} from "../rounds.ts";
import { TABS, joinTabring, openShardedBaseline, startSeed } from "../systems.ts";
import { type Tabs, totalOf } from "../tabs.ts";

const IDLE_TURNS = 2;
/** After a load, links take ten seconds to become quiet, and the browser collects garbage for as long again. */
const SETTLING_ROUNDS = 20;

/** The medians of one system's turns. */
export interface ScaleRow extends Setting, Figures, CpuSplit, Grouping, WarmUp {
  readonly kind: "scale";
  readonly system: "tabring" | "floor";
  readonly cpuSpread: readonly [number, number];
}

interface Contender {
  readonly job: Job;
  readonly system: ScaleRow["system"];
  readonly setting: Setting;
  readonly warmUp: WarmUp;
  readonly turns: (Figures & CpuSplit)[];
}

async function openTabs(tabs: Tabs, system: ScaleRow["system"], size: number): Promise<void> {
  if (system === "floor") return openShardedBaseline(tabs, size);
  const [options] = await Promise.all([startSeed(tabs), tabs.grow(size)]);
  await joinTabring(tabs, options);
}

async function warmed(job: Job, system: ScaleRow["system"]): Promise<Contender> {
  const setting = ringSettingOf(job);
  return { job, system, setting, warmUp: await prepareSteadily(job, system, setting), turns: [] };
}

/** The browser's CPU time per tab and second, over the period of anti-entropy and of the scrub. */
async function idleCpuMs({ tabs, plan }: Job): Promise<number> {
  const { cpu } = await tabs.timed(() => pause(10 * plan.roundMs));
  return (totalOf(cpu) * 1e6) / tabs.pages.length / (10 * plan.roundMs);
}

export async function* scale(job: Job): AsyncGenerator<ScaleRow | RatioRow> {
  const { tabs, plan, progress } = job;
  const size = plan.tabs.at(-1)!;
  const [fewJob, baselineJob] = [
    { ...job, tabs: tabs.inAnotherBrowser() },
    { ...job, tabs: tabs.inAnotherBrowser() },
  ];
  progress(`opening ${size} tabs, ${TABS} tabs and the baseline`);
  await Promise.all([
    openTabs(tabs, "tabring", size),
    openTabs(fewJob.tabs, "tabring", TABS).then(() => openTabs(baselineJob.tabs, "floor", size)),
  ]);
  const all = [await warmed(baselineJob, "floor"), await warmed(job, "tabring"), await warmed(fewJob, "tabring")];
  const [baseline, many, few] = all as [Contender, Contender, Contender];

  // The large ring is in the middle, so its turn is adjacent to both others. They swap places to cancel any drift.
  for (const turn of range(1, 2 * plan.rounds))
    for (const each of turn % 2 === 1 ? all : all.toReversed())
      each.turns.push(...(await playTurn(each.job, each.system, [each.setting], turn, 2 * plan.roundMs)));
  const cpuOf = ({ turns }: Contender): number[] => turns.map((turn) => turn.cpuMicrosPerRequest);
  const what = `CPU µs per request, ${size} tabs with ${plan.perTab} in flight each`;
  yield ratioRow(what, cpuOf(many), "sharded baseline", cpuOf(baseline));
  yield ratioRow(what, cpuOf(many), `${TABS} tabs`, cpuOf(few));

  progress("idle");
  await pause(SETTLING_ROUNDS * plan.roundMs);
  const idle = { ours: [] as number[], bare: [] as number[] };
  for (let turn = 0; turn < IDLE_TURNS; turn++) {
    const [ours, bare] = await Promise.all([idleCpuMs(job), idleCpuMs(baselineJob)]);
    idle.ours.push(ours);
    idle.bare.push(bare);
  }
  yield ratioRow(`idle CPU ms per tab and second, ${size} tabs`, idle.ours, "bare data channels", idle.bare);

  for (const each of [few, many, baseline]) {
    const { system, setting, warmUp, turns } = each;
    const grouping = await countRound(each.job, system, setting);
    await check(each.job, system, setting.keys);
    const cpuSpread = rangeOf(cpuOf(each));
    yield { kind: "scale", system, ...setting, ...medians(turns), cpuSpread, ...grouping, ...warmUp };
  }
  if (plan.profile)
    await printProfile(job, titleOf(many.setting), () => play(job, "tabring", many.setting, 2, 4 * plan.roundMs));
}
