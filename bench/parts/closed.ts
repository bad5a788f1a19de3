/** Closed-loop YCSB for Tabring and the baseline: the parts "closed", "keys" and "uncached". */

import { type Figures, type Grouping, groupingOf, medians, ratios, spreadOf, sum } from "../figures.ts";
import {
  type CpuSplit,
  type Job,
  type Setting,
  billed,
  playEach,
  warmUp,
  check,
  play,
  playTurn,
  prepare,
  printBrowserTasks,
  printProfile,
  requestsIn,
  settingsOf,
  titleOf,
} from "../rounds.ts";
import { openSystems } from "../systems.ts";

const SYSTEMS = ["tabring", "floor"] as const;
/** The closed loop runs this multiple of `--rounds`, because single turns on a shared machine differ by a third. */
const TURNS_PER_ROUND = 3;
const COUNTING_MS = 200;
const SETTLING_ROUND_MS = 2_000;
const SETTLING_ROUNDS_MAX = 300;
/**
 * A journal is steady if, over `STEADY_ROUNDS` rounds, checkpoints remove this share of the number of entries added.
 */
const STEADY_SHARE = 0.8;
const STEADY_ROUNDS = 4;
/** With this much device memory, the cache holds a third of 100,000 keys. */
const PHONE_GIB = 2;

export interface Compared extends Setting {
  readonly tabring: Figures & CpuSplit & Partial<Grouping>;
  readonly floor: Figures & CpuSplit & Partial<Grouping>;
  /** Tabring's metrics divided by the baseline's. */
  readonly ratio: Figures;
  /** The lowest and the highest throughput ratio. Missing from the results of earlier runs. */
  readonly spread?: readonly [number, number];
}

export type ClosedRow = Compared & { readonly kind: "closed" };
export type KeysRow = Compared & { readonly kind: "keys"; readonly writtenBytes: number; readonly restedBytes: number };
export interface UncachedRow extends Setting, Figures, CpuSplit {
  readonly kind: "uncached";
}

type Turns = Record<"tabring" | "floor", (Figures & CpuSplit)[][]>;

/** The systems take turns, and alternate which of them goes first. */
async function compare(job: Job, settings: readonly Setting[], keys: number, count: number): Promise<Compared[]> {
  const turns: Turns = { tabring: [], floor: [] };
  for (let turn = 1; turn <= count; turn++)
    for (const system of turn % 2 === 0 ? SYSTEMS : SYSTEMS.toReversed())
      turns[system].push(await playTurn(job, system, settings, turn, job.plan.roundMs));
  for (const system of SYSTEMS) await check(job, system, keys);
  return compared(settings, turns);
}

function compared(settings: readonly Setting[], turns: Turns): Compared[] {
  return settings.map((setting, i) => {
    const [ours, base] = [turns.tabring.map((turn) => turn[i]!), turns.floor.map((turn) => turn[i]!)];
    return {
      ...setting,
      tabring: medians(ours),
      floor: medians(base),
      ratio: ratios(ours, base),
      spread: spreadOf(ours, base),
    };
  });
}

export async function* closed(job: Job): AsyncGenerator<ClosedRow> {
  const { tabs, plan } = job;
  for (const system of await openSystems(tabs, "tabring")) await prepare(job, system, plan.keys);
  const rows = await compare(job, settingsOf(plan, plan.keys), plan.keys, TURNS_PER_ROUND * plan.rounds);
  job.progress("counting transactions and frames");
  for (const [i, row] of rows.entries()) {
    const counted = async (system: "tabring" | "floor"): Promise<Compared["floor"]> => {
      await tabs.all("count", system);
      const samples = await play(job, system, row, 1 + i, COUNTING_MS);
      return { ...row[system], ...groupingOf(await tabs.all("counted", system), requestsIn(samples)) };
    };
    yield { kind: "closed", ...row, floor: await counted("floor"), tabring: await counted("tabring") };
  }
  for (const [i, row] of rows.entries())
    if (plan.profile && row.inFlight === plan.inFlight.at(-1) && row.drivers === plan.drivers[0])
      await printProfile(job, titleOf(row), () => play(job, "tabring", row, 50 + i, 2 * plan.roundMs));
}

/**
 * Runs the load until the journals stop growing, so that checkpoints keep pace with the load. The entries from the
 * initial loading of keys must also be gone: fewer of their writes were overwritten, so they cost more to checkpoint
 * than any entry of the workload itself.
 */
async function reachSteadyState(job: Job, setting: Setting): Promise<void> {
  const loadedTo = await job.tabs.all("journalRow", "newest");
  const ends: Record<"oldest" | "newest", number>[] = [];
  for (let round = 0; round < SETTLING_ROUNDS_MAX; round++) {
    const requests = requestsIn(await play(job, "tabring", setting, 20_000 + round, SETTLING_ROUND_MS));
    job.progress(`tabring, until its journal is steady: ${Math.round((requests * 1_000) / SETTLING_ROUND_MS)}/s`);
    const [oldest, newest] = [await job.tabs.all("journalRow", "oldest"), await job.tabs.all("journalRow", "newest")];
    const now = { oldest: sum(oldest), newest: sum(newest) };
    const before = ends[ends.push(now) - 1 - STEADY_ROUNDS];
    if (before === undefined || oldest.some((row, tab) => row <= loadedTo[tab]!)) continue;
    if (now.oldest - before.oldest >= STEADY_SHARE * (now.newest - before.newest)) return;
  }
  throw new Error("The journal has not stopped growing within ten minutes.");
}

/**
 * Measures the same tabs with few keys and then with ten times as many. Workload A runs without pauses, so that its
 * metrics reflect a sustained load. Workload B would need half a minute to reach that state, so it runs in turns.
 */
export async function* keys(job: Job): AsyncGenerator<KeysRow> {
  const { tabs, plan } = job;
  await openSystems(tabs, "tabring");
  const emptyBytes = await tabs.memoryBytes();
  let [loaded, fullBytes] = [0, 0];
  for (const keys of [plan.keys, 10 * plan.keys]) {
    const settings = settingsOf({ ...plan, inFlight: plan.inFlight.slice(-1) }, keys);
    const lasting = settings.filter(({ workload }) => workload === "a");
    const turns: Turns = { tabring: [], floor: [] };
    for (const system of SYSTEMS.toReversed()) {
      await warmUp(job, system, keys, loaded);
      if (system === "tabring" && lasting.length > 0) await reachSteadyState(job, lasting[0]!);
      for (let turn = 1; turn <= plan.rounds; turn++)
        turns[system].push(billed(await playEach(job, system, lasting, turn, plan.roundMs)));
      for (const setting of plan.profile ? lasting.slice(0, 1) : [])
        await printBrowserTasks(job, `${system}, ${keys} keys, ${titleOf(setting)}`, () =>
          play(job, system, setting, 50, 5 * plan.roundMs),
        );
      if (system === "tabring") fullBytes = await tabs.memoryBytes();
      await tabs.rest();
    }
    loaded = keys;
    const rows = [
      ...compared(lasting, turns),
      ...(await compare(
        job,
        settings.filter((setting) => !lasting.includes(setting)),
        keys,
        plan.rounds,
      )),
    ];
    const restedBytes = (await tabs.memoryBytes()) - emptyBytes;
    for (const row of rows) yield { kind: "keys", ...row, writtenBytes: fullBytes - emptyBytes, restedBytes };
  }
}

/** Measures only Tabring, with more keys than its cache holds and no pauses between rounds. */
export async function* uncached(job: Job): AsyncGenerator<UncachedRow> {
  const { tabs, plan } = job;
  tabs.deviceGiB = PHONE_GIB;
  await openSystems(tabs, "tabring");
  const narrow = { ...plan, inFlight: plan.inFlight.slice(-1), drivers: plan.drivers.slice(0, 1) };
  await warmUp(job, "tabring", 10 * plan.keys, 0);
  for (const setting of settingsOf(narrow, 10 * plan.keys)) {
    const rounds = await playEach(job, "tabring", Array<Setting>(plan.rounds).fill(setting), 1, 3 * plan.roundMs);
    yield { kind: "uncached", ...setting, ...medians(billed(rounds)) };
  }
  await check(job, "tabring", 10 * plan.keys);
}
