/** Helpers shared by the parts: loading keys, and running rounds of the closed loop in several tabs. */

import { setTimeout as pause } from "node:timers/promises";
import { browserTasks } from "./browser-tasks.ts";
import type { Mix, Sample, Workload } from "./closed-loop.ts";
import { type Figures, type Grouping, figuresOf, groupingOf, hasStoppedRising, median, sum } from "./figures.ts";
import { range } from "./items.ts";
import type { SystemName } from "./page.ts";
import type { Plan } from "./plan.ts";
import { profile, profileTable } from "./profile.ts";
import type { Subject } from "./systems.ts";
import { type Cpu, type Tabs, call, totalOf } from "./tabs.ts";

const LOADED_AT_ONCE = 20_000;
const KEYS_CHECKED = 100;
const WARM_UP_ROUNDS_MAX = 24;

/** The input of a benchmark part. */
export interface Job {
  readonly plan: Plan;
  readonly subject: Subject;
  readonly tabs: Tabs;
  readonly progress: (text: string) => void;
}

export interface Setting {
  readonly workload: Workload;
  readonly inFlight: number;
  /** How many tabs share the requests. */
  readonly drivers: number;
  readonly keys: number;
}

/** The first three fields add up to `cpuMicrosPerRequest`. `deferredMicros` is the part spent after the round. */
export type CpuSplit = Readonly<Record<`${keyof Cpu | "deferred"}Micros`, number>>;

export const isPeer = (system: SystemName): boolean => system !== "tabring" && system !== "floor";

export const titleOf = ({ workload, inFlight, drivers }: Setting): string =>
  `${workload.toUpperCase()}, ${inFlight} in flight from ${Math.min(inFlight, drivers)}`;

export const requestsIn = (samples: readonly Sample[]): number =>
  sum(samples.map(({ gets, puts }) => gets.length + puts.length));

export function settingsOf({ drivers: all, workloads, inFlight: counts }: Plan, keys: number): Setting[] {
  return all
    .flatMap((drivers) =>
      workloads.flatMap((workload) => counts.map((inFlight) => ({ workload, inFlight, drivers, keys }))),
    )
    // One request in flight always comes from one tab.
    .filter(({ inFlight, drivers }) => inFlight > 1 || drivers === all[0]);
}

/** Loads the keys, and runs gets and puts from all tabs, so that caches are full and code is compiled. */
export async function prepare(job: Job, system: SystemName, keys: number): Promise<void> {
  await warmUp(job, system, keys, 0);
  await job.tabs.rest();
}

async function loadKeys({ tabs, progress }: Job, system: SystemName, keys: number, loaded: number): Promise<void> {
  for (const from of range(loaded, keys, LOADED_AT_ONCE)) {
    progress(`${system}: loading, ${from} of ${keys} keys`);
    await call(tabs.pages[0]!, "load", system, from, Math.min(keys, from + LOADED_AT_ONCE), isPeer(system) ? 64 : 256);
  }
  // The other libraries read only from the local tab, which may not have the key yet.
  if (isPeer(system)) await tabs.quiet();
}

/** Like `prepare`, but skips the first `loaded` keys and does not wait for deferred work. */
export async function warmUp(job: Job, system: SystemName, keys: number, loaded: number): Promise<void> {
  const { tabs, plan } = job;
  await loadKeys(job, system, keys, loaded);
  const drivers = tabs.pages.length;
  await play(
    job,
    system,
    { workload: "a", inFlight: 64, drivers, keys },
    0,
    (Math.min(plan.roundMs, 1_000) * drivers) / 2,
  );
}

/** The load of a ring: all tabs send requests, and each has the same number in flight whatever the ring's size. */
export function ringSettingOf({ plan, tabs }: Job): Setting {
  const drivers = tabs.pages.length;
  return { workload: plan.workloads[0]!, inFlight: plan.perTab * drivers, drivers, keys: Math.ceil(plan.keys / 10) };
}

export interface WarmUp {
  readonly warmUpMs: number;
  /** The requests per second of the last rounds. */
  readonly warmRate: number;
  /** False if the rate was still rising when the warm-up reached its limit. */
  readonly isSteady: boolean;
}

/**
 * Loads the keys, and runs the load until its rate stops rising. Each tab of a large ring handles few requests a
 * second, so the compiler takes much longer to optimize its code than `prepare` allows.
 */
export async function prepareSteadily(job: Job, system: SystemName, setting: Setting): Promise<WarmUp> {
  const { tabs, plan, progress } = job;
  await loadKeys(job, system, setting.keys, 0);
  const rates: number[] = [];
  // The rate of a larger ring rises more slowly, so one slow round would hide the rise in a short span.
  const isSteady = (): boolean => hasStoppedRising(rates, Math.min(6, setting.drivers));
  while (!isSteady() && rates.length < WARM_UP_ROUNDS_MAX)
    rates.push(figuresOf(await play(job, system, setting, 10_000 + rates.length, plan.roundMs), 0).throughput);
  progress(`${system}, warm-up, ${titleOf(setting)}: ${rates.map(Math.round).join(", ")}/s`);
  await tabs.rest();
  return { warmUpMs: rates.length * plan.roundMs, warmRate: median(rates.slice(-3)), isSteady: isSteady() };
}

/** Counts the disk and network traffic of one round, which is not timed because counting has a cost. */
export async function countRound(job: Job, system: "tabring" | "floor", setting: Setting): Promise<Grouping> {
  await job.tabs.all("count", system);
  const requests = requestsIn(await play(job, system, setting, 1, job.plan.roundMs));
  return groupingOf(await job.tabs.all("counted", system), requests);
}

/** The requests of each driving tab. */
export async function mixesOf(
  { tabs }: Job,
  system: SystemName,
  { workload, keys, drivers }: Omit<Setting, "inFlight">,
  seed: number,
): Promise<Mix[]> {
  // A write that loses a conflict would get no receipt. So each key has one writer, and its versions always grow.
  if (isPeer(system)) await tabs.all("version", system, Math.max(...(await tabs.all("version", system, 0))));
  return range(0, drivers).map((tab) => ({
    workload,
    keys,
    seed: (seed * 100 + tab) * 2 + Number(workload === "b"),
    ...(isPeer(system) && { writer: { tab, of: drivers } }),
  }));
}

export async function play(
  job: Job,
  system: SystemName,
  setting: Setting,
  seed: number,
  durationMs: number,
): Promise<Sample[]> {
  const drivers = Math.min(setting.drivers, setting.inFlight);
  const mixes = await mixesOf(job, system, { ...setting, drivers }, seed);
  return Promise.all(
    mixes.map((mix, tab) => {
      const inFlight = Math.ceil((setting.inFlight - tab) / drivers);
      return call(job.tabs.pages[tab]!, "run", system, { ...mix, inFlight, durationMs });
    }),
  );
}

/**
 * Runs one turn of a system: a round per setting, then the deferred work. Returns metrics in the order of `settings`.
 */
export async function playTurn(
  job: Job,
  system: SystemName,
  settings: readonly Setting[],
  turn: number,
  durationMs: number,
): Promise<(Figures & CpuSplit)[]> {
  const played = await playEach(job, system, settings, turn, durationMs);
  return billed(played, (await job.tabs.timed(() => job.tabs.rest())).cpu);
}

export async function playEach(
  job: Job,
  system: SystemName,
  settings: readonly Setting[],
  turn: number,
  durationMs: number,
): Promise<Played[]> {
  const { tabs } = job;
  const played: Played[] = [];
  // Light loads go first, so that they are not slowed down by the leftover work of heavy loads.
  for (const [i, setting] of [...settings.entries()].sort(([, a], [, b]) => a.inFlight - b.inFlight)) {
    // Each round has its own seed, or it would find the previous round's keys in the cache.
    played[i] = await tabs.timed(() => play(job, system, setting, turn * 100 + i, durationMs));
    job.progress(
      `${system}, round ${turn}, ${titleOf(setting)}: ${figuresOf(played[i].result, 0).throughput.toFixed(0)}/s`,
    );
  }
  return played;
}

interface Played {
  readonly result: readonly Sample[];
  readonly cpu: Cpu;
}

/** Distributes the CPU time of deferred work over the preceding rounds, in proportion to their puts. */
export function billed(
  played: readonly Played[],
  rest: Cpu = { renderers: 0, browser: 0, network: 0 },
): (Figures & CpuSplit)[] {
  const puts = played.map(({ result }) => sum(result.map((sample) => sample.puts.length)));
  return played.map(({ result, cpu }, i) => {
    const share = puts[i]! / Math.max(1, sum(puts));
    const micros = (seconds: number): number => (seconds * 1e6) / requestsIn(result);
    return {
      ...figuresOf(result, totalOf(cpu) + share * totalOf(rest)),
      renderersMicros: micros(cpu.renderers + share * rest.renderers),
      browserMicros: micros(cpu.browser + share * rest.browser),
      networkMicros: micros(cpu.network + share * rest.network),
      deferredMicros: micros(share * totalOf(rest)),
    };
  });
}

/** Returns an evenly spaced sample of the keys in the range. */
export const someOf = (from: number, before: number): number[] =>
  range(from, before, Math.ceil((before - from) / KEYS_CHECKED));

/** Rejects unless every tab reads whole items, and reads what another tab has just written. */
export async function check({ tabs }: Job, system: SystemName, keys: number): Promise<void> {
  await tabs.all("check", system, someOf(0, keys), 0);
  await tabs.all("version", system, Math.max(...(await tabs.all("version", system, 0))));
  const written = Math.min(keys, KEYS_CHECKED);
  const since = await call(tabs.pages[0]!, "load", system, 0, written);
  // Only Tabring promises that the next read finds a write.
  if (system !== "tabring") await tabs.quiet();
  await tabs.all("check", system, range(0, written), since);
}

export async function printProfile({ tabs }: Job, title: string, work: () => Promise<unknown>): Promise<void> {
  console.log(profileTable(`The first tab, ${title}`, await profile(tabs.pages[0]!, tabs.builtFolder, work)));
}

export async function printBrowserTasks({ tabs }: Job, title: string, work: () => Promise<unknown>): Promise<void> {
  const rows = await browserTasks(tabs.pages[0]!.context().browser()!, work);
  console.log([`The browser process, ${title}. Processor time of its background tasks:`, ...rows].join("\n"));
}

/** Per tab and second. */
export type IdleFigures = Readonly<Record<"idleCpuMs" | "idleBytes" | "idleFrames" | "idleTransactions", number>>;

/** Measures idle tabs, by default for ten seconds, which is the period of anti-entropy and of the scrub. */
export async function idle({ tabs, plan, progress }: Job): Promise<IdleFigures> {
  progress("idle");
  const ms = 10 * plan.roundMs;
  await tabs.all("count", "tabring");
  const { cpu } = await tabs.timed(() => pause(ms));
  const traffic = await tabs.all("counted", "tabring");
  const each = (values: readonly number[]): number => sum(values) / traffic.length / (ms / 1_000);
  return {
    idleCpuMs: each([totalOf(cpu) * 1_000]),
    idleBytes: each(traffic.map(({ frameBytes, serverBytes = 0 }) => frameBytes + serverBytes)),
    idleFrames: each(traffic.map(({ frames }) => frames)),
    idleTransactions: each(traffic.map((tab) => tab.readTransactions + tab.writeTransactions)),
  };
}
