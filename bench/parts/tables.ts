/** Compares a table with a bucket in the same three tabs, first with the server as leader and then with a tab. */

import type { Page } from "@playwright/test";
import type { Sample } from "../closed-loop.ts";
import { figuresOf, median, percentile } from "../figures.ts";
import { range } from "../items.ts";
import { profile, profileTable } from "../profile.ts";
import { type Job, someOf } from "../rounds.ts";
import { Scope } from "../scope.ts";
import { TABS, joinTabring, startSeed } from "../systems.ts";
import type { Keeping } from "../table-load.ts";
import { call } from "../tabs.ts";

/** This many keys, together with their log, stay well below the size limit of tables. */
const KEYS_MAX = 5_000;
const WARM_UP_IN_FLIGHT = 32;
const VOTERS_WAIT = { polling: 50, timeout: 60_000 };

const REQUESTS = {
  tablePut: ["table", "puts"],
  bucketPut: ["bucket", "puts"],
  strongGet: ["table", "gets"],
  eventualGet: ["eventual", "gets"],
  bucketGet: ["bucket", "gets"],
} as const satisfies Record<string, readonly [Keeping, "puts" | "gets"]>;
export type RequestName = keyof typeof REQUESTS;
const NAMES = Object.keys(REQUESTS) as RequestName[];

export interface Speed {
  /** The median of the rounds. */
  readonly perSecond: number;
  /** Computed over all rounds together, because one round of sequential requests has too few samples for a p99. */
  readonly p50Ms: number;
  readonly p99Ms: number;
}

export interface TablesRow extends Readonly<Record<RequestName, Speed>> {
  readonly kind: "tables";
  readonly leader: "server" | "tab";
  readonly inFlight: number;
  readonly drivers: number;
  readonly keys: number;
}

export function speedOf(rounds: readonly (readonly Sample[])[]): Speed {
  const all = rounds.flat().flatMap(({ gets, puts }) => [...gets, ...puts]);
  const perSecond = median(rounds.map((samples) => figuresOf(samples, 0).throughput));
  return { perSecond, p50Ms: percentile(all, 0.5), p99Ms: percentile(all, 0.99) };
}

/** Waits until every tab reaches all voters. Returns the tabs with the leader last. */
async function waitForVoters({ tabs }: Job, leader: TablesRow["leader"]): Promise<Page[]> {
  const votes = leader === "server" ? TABS + 2 : TABS;
  for (const page of tabs.pages)
    await page.waitForFunction((all) => window.bench.reachesVotes(all), votes, VOTERS_WAIT);
  const leads = await tabs.all("leads");
  if (leads.includes(true) !== (leader === "tab")) throw new Error(`The leader is not the ${leader}.`);
  return [...tabs.pages.filter((_, i) => !leads[i]), ...tabs.pages.filter((_, i) => leads[i])];
}

async function* measure(job: Job, leader: TablesRow["leader"], keys: number): AsyncGenerator<TablesRow> {
  const { tabs, plan } = job;
  const pages = await waitForVoters(job, leader);
  // The leading tab sends no requests. Its reads need no messages, and would dominate those of the other tabs.
  const driversOf = (inFlight: number): number => Math.min(plan.drivers[0]!, TABS - 1, inFlight);
  let seed = 0;
  const play = (name: RequestName, inFlight: number, durationMs = plan.roundMs / 2): Promise<Sample[]> => {
    const [keeping, workload] = REQUESTS[name];
    const drivers = driversOf(inFlight);
    return Promise.all(
      range(0, drivers).map((tab) => {
        const share = Math.ceil((inFlight - tab) / drivers);
        return call(pages[tab]!, "runTables", keeping, { workload, keys, seed: ++seed, inFlight: share, durationMs });
      }),
    );
  };

  for (const name of NAMES) await play(name, WARM_UP_IN_FLIGHT);
  await tabs.rest();
  const played: { name: RequestName; inFlight: number; samples: Sample[] }[] = [];
  for (let round = 1; round <= plan.rounds; round++) {
    job.progress(`the ${leader} leads, round ${round}`);
    for (const name of NAMES) {
      for (const inFlight of plan.inFlight) played.push({ name, inFlight, samples: await play(name, inFlight) });
      // Finish the deferred work of writes, so that it is not charged to the next kind of request.
      if (REQUESTS[name][1] === "puts") await tabs.rest();
    }
  }

  await tabs.all("versionOfText", Math.max(...(await tabs.all("versionOfText", 0))));
  for (const keeping of ["table", "bucket"] as const) {
    const since = await call(pages[0]!, "loadTables", keeping, someOf(0, keys));
    await tabs.all("checkTables", keeping, someOf(0, keys), since);
  }
  await waitForVoters(job, leader);

  for (const inFlight of plan.inFlight) {
    const rounds = played.filter((round) => round.inFlight === inFlight);
    const speeds = NAMES.map((name) => [
      name,
      speedOf(rounds.flatMap((one) => (one.name === name ? [one.samples] : []))),
    ]);
    const figures = Object.fromEntries(speeds) as Record<RequestName, Speed>;
    yield { kind: "tables", leader, inFlight, drivers: driversOf(inFlight), keys, ...figures };
  }
  if (plan.profile && leader === "tab")
    for (const name of ["tablePut", "strongGet"] as const) {
      const work = () => play(name, plan.inFlight.at(-1)!, 2 * plan.roundMs);
      console.log(profileTable(`The leading tab, ${name}`, await profile(pages.at(-1)!, tabs.builtFolder, work)));
    }
}

export async function* tables(job: Job): AsyncGenerator<TablesRow> {
  const { tabs, plan } = job;
  const keys = Math.min(Math.ceil(plan.keys / 10), KEYS_MAX);
  const server = new Scope();
  tabs.scope.defer(() => server.close());
  await tabs.grow(TABS);
  await joinTabring(tabs, await startSeed({ scope: server }));
  await call(tabs.pages[0]!, "setTable");
  for (const keeping of ["table", "bucket"] as const) await call(tabs.pages[0]!, "loadTables", keeping, range(0, keys));
  yield* measure(job, "server", keys);

  await server.close();
  // A leader is replaced only when a request needs one.
  await call(tabs.pages[0]!, "setTable");
  yield* measure(job, "tab", keys);
}
