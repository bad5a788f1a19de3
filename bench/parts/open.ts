/** Searches the highest rate at which a system keeps the paper's service level, with YCSB in an open loop. */

import { setTimeout as pause } from "node:timers/promises";
import type { Page } from "@playwright/test";
import type { OpenStoreOptions } from "../../src/index.ts";
import type { Workload } from "../closed-loop.ts";
import { sum } from "../figures.ts";
import { type OpenFigures, type OpenSample, openFiguresOf } from "../open-loop.ts";
import type { SystemName } from "../page.ts";
import { type Job, check, mixesOf, play, prepareSteadily, ringSettingOf } from "../rounds.ts";
import { BOUND_MS, LATE_SHARE, holds, nextRate, serviceLevelOf } from "../rate-search.ts";
import { TABS, joinTabring, openBaseline, openSystems, startSeed, untilSettled } from "../systems.ts";
import { call } from "../tabs.ts";

/** The 99.9th percentile of 2,000 gets or puts is the third slowest. Seconds here scale with `--round-ms`. */
const ROUND_MIN = { requests: 4_000, seconds: 8 };
/** The overload lasts longer than the request timeout. */
const OVERLOAD = { perSecond: 16_000, seconds: 12 };

interface Scenario {
  readonly system: SystemName;
  readonly tabs: number;
  /** Whether one of the tabs sends no requests, and is closed a third into each round. */
  readonly closesOne: boolean;
}

/** One round. */
export interface OpenRow extends OpenFigures, Scenario {
  readonly kind: "open";
  readonly workload: Workload;
  readonly keys: number;
  readonly perSecond: number;
  readonly durationMs: number;
  readonly requests: number;
  readonly misses: OpenSample["misses"];
  readonly hints: number;
}

/** Without `overloadMs`, the round is long enough for its percentile, and ends as soon as it is certain to fail. */
async function playOpen(job: Job, scenario: Scenario, perSecond: number, overloadMs?: number): Promise<OpenRow> {
  const { tabs, plan } = job;
  const { system, closesOne } = scenario;
  const { workload, keys } = ringSettingOf(job);
  const durationMs =
    overloadMs ?? Math.round(plan.roundMs * Math.max(ROUND_MIN.seconds, ROUND_MIN.requests / perSecond));
  const lateMax = Math.ceil((LATE_SHARE * perSecond * durationMs) / 1_000);
  const drivers = tabs.pages.slice(0, scenario.tabs - Number(closesOne));
  const hintsWritten = async () => sum(await Promise.all(drivers.map((page) => call(page, "hintsWritten"))));
  const hintsBefore = await hintsWritten();

  const mixes = await mixesOf(job, system, { workload, keys, drivers: drivers.length }, perSecond);
  const drive = async (page: Page, tab: number): Promise<OpenSample> => {
    const round = { ...mixes[tab]!, perSecond: perSecond / drivers.length, durationMs };
    const patience = overloadMs === undefined ? { patience: { lateMs: BOUND_MS, lateMax } } : {};
    const sample = await call(page, "runOpen", system, { ...round, ...patience });
    if (sample.hasGivenUp) await Promise.all(drivers.map((other) => call(other, "stopOpen")));
    return sample;
  };
  const [samples] = await Promise.all([
    Promise.all(drivers.map(drive)),
    closesOne && pause(durationMs / 3).then(() => tabs.closeLast()),
  ]);

  const figures = openFiguresOf(samples);
  const setup = `${system}, ${scenario.tabs} tabs${closesOne ? ", one closed" : ""}`;
  job.progress(`${setup}, ${perSecond}/s: p99.9 ${figures.p999Ms.toFixed(0)} ms`);
  if (!holds(figures)) await tabs.quiet();
  const misses: Record<string, number> = {};
  for (const sample of samples)
    for (const [why, count] of Object.entries(sample.misses)) misses[why] = (misses[why] ?? 0) + count;
  const requests = sum(samples.map(({ asked }) => asked.gets + asked.puts));
  const counts = { requests, misses, hints: (await hintsWritten()) - hintsBefore };
  return { kind: "open", ...scenario, workload, keys, perSecond, durationMs, ...figures, ...counts };
}

/** Yields each round, and returns the service level. */
async function* search(guess: number, playAt: (rate: number) => Promise<OpenRow>): AsyncGenerator<OpenRow, number> {
  const rows: OpenRow[] = [];
  for (let rate = nextRate(rows, guess); rate !== undefined; rate = nextRate(rows, guess)) {
    rows.push(await playAt(rate));
    yield rows.at(-1)!;
  }
  return serviceLevelOf(rows);
}

/** The search starts a little below the rate of the warm-up's closed loop. */
async function* withAllTabs(job: Job, system: SystemName): AsyncGenerator<OpenRow, number> {
  const setting = ringSettingOf(job);
  const { warmRate } = await prepareSteadily(job, system, setting);
  const scenario = { system, tabs: setting.drivers, closesOne: false };
  return yield* search(0.8 * warmRate, (rate) => playOpen(job, scenario, rate));
}

/** After each round, the closed tab returns as the same member, receives its hints, and is warmed up. */
function withOneClosed(job: Job, options: OpenStoreOptions, guess: number): AsyncGenerator<OpenRow, number> {
  const { tabs, plan } = job;
  const setting = ringSettingOf(job);
  return search(guess, async (rate) => {
    const row = await playOpen(job, { system: "tabring", tabs: setting.drivers, closesOne: true }, rate);
    await call(await tabs.reopenLast(), "openTabring", options);
    await untilSettled(tabs);
    await play(job, "tabring", setting, rate, 2 * plan.roundMs);
    await tabs.rest();
    return row;
  });
}

export async function* open(job: Job): AsyncGenerator<OpenRow> {
  const { tabs, plan, subject } = job;
  const { keys } = ringSettingOf(job);
  if (subject !== "tabring") {
    await openSystems(tabs, subject);
    yield* withAllTabs(job, subject);
    return check(job, subject, keys);
  }
  if (plan.tabs.includes(TABS)) {
    await openBaseline(tabs);
    yield* withAllTabs(job, "floor");
  }
  for (const size of new Set([plan.tabs[0]!, plan.tabs.at(-1)!])) {
    await tabs.clear();
    const [options] = await Promise.all([startSeed(tabs), tabs.grow(size)]);
    await joinTabring(tabs, options);
    const level = yield* withAllTabs(job, "tabring");
    yield* withOneClosed(job, options, 0.8 * level);
    await check(job, "tabring", keys);
    // Only Tabring is overloaded, because the other systems do not limit their queues, which would only grow.
    const scenario = { system: "tabring", tabs: size, closesOne: false } as const;
    if (size === TABS) yield await playOpen(job, scenario, OVERLOAD.perSecond, OVERLOAD.seconds * plan.roundMs);
  }
}
