/** One-way latency: from the call that writes in one tab to the listener in each other tab. */

import { percentile } from "../figures.ts";
import { range } from "../items.ts";
import type { Sighting, SystemName } from "../page.ts";
import { type Job, printProfile } from "../rounds.ts";
import { TABS, openSystems } from "../systems.ts";
import { call } from "../tabs.ts";

/**
 * The interval between a tab's writes. It is longer than the delay with which any system batches consecutive changes.
 */
const GAP_MS = 123;
const WARM_UPS = 100;
const WARM_UP_GAP_MS = 12;

export interface LiveRow {
  readonly kind: "live";
  readonly system: SystemName;
  readonly drivers: number;
  /** True for the baseline's additional row, which measures arrival before the value is stored. */
  readonly isEarly: boolean;
  readonly samples: number;
  readonly p50Ms: number;
  readonly p90Ms: number;
  readonly maxMs: number;
}

/** A write counts as shown when it, or a later write of the same key, is shown. */
export function latenciesOf(written: readonly Sighting[], shown: readonly Sighting[]): number[] {
  return written.map(
    ({ key, version, at }) => shown.find((each) => each.key === key && each.version >= version)!.at - at,
  );
}

/** Each driving tab writes its own key. Returns, for each tab, what the others wrote and what it showed. */
async function exchange(
  { tabs }: Job,
  system: SystemName,
  drivers: number,
  writes: number,
  gapMs: number,
): Promise<{ written: Sighting[]; shown: Sighting[] }[]> {
  for (const page of tabs.pages) await call(page, "setClock");
  const startAt = Date.now() + 50;
  const all = await Promise.all(
    tabs.pages.slice(0, drivers).map((page, tab) => {
      const times = range(0, writes).map((i) => startAt + (i + tab / drivers) * gapMs);
      return call(page, "change", system, tab, times);
    }),
  );
  return Promise.all(
    tabs.pages.map(async (page, tab) => {
      const written = all.flat().filter(({ key }) => key !== tab);
      return { written, shown: await call(page, "sightings", written) };
    }),
  );
}

export async function* live(job: Job): AsyncGenerator<LiveRow> {
  const { tabs, plan } = job;
  const writes = Math.ceil((plan.rounds * plan.roundMs) / GAP_MS);
  for (const system of (await openSystems(tabs, job.subject)).toReversed()) {
    await tabs.all("watch", system, range(0, TABS));
    await exchange(job, system, TABS, WARM_UPS, WARM_UP_GAP_MS);
    await tabs.rest();
    for (const drivers of plan.drivers) {
      job.progress(`${system}, from ${drivers}`);
      const seen = await exchange(job, system, drivers, writes, GAP_MS);
      for (const isEarly of system === "floor" ? [false, true] : [false]) {
        const all = seen.flatMap(({ written, shown }) =>
          latenciesOf(
            written,
            shown.filter((each) => each.isEarly === isEarly),
          ),
        );
        const [p50Ms, p90Ms, maxMs] = [percentile(all, 0.5), percentile(all, 0.9), percentile(all, 1)];
        yield { kind: "live", system, drivers, isEarly, samples: all.length, p50Ms, p90Ms, maxMs };
      }
    }
    if (plan.profile && system === "tabring")
      await printProfile(job, "single changes", () => exchange(job, system, TABS, writes, GAP_MS));
  }
}
