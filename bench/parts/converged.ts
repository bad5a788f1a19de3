/** Converged writes: a burst of new keys, from the first write until all three tabs have all of them. */

import { medians } from "../figures.ts";
import { range } from "../items.ts";
import type { SystemName } from "../page.ts";
import { type Job, isPeer, someOf } from "../rounds.ts";
import { TABS, openSystems } from "../systems.ts";
import { call, totalOf } from "../tabs.ts";

/** The other libraries are also measured with this many writes per call. */
export const BATCH = 32;

interface Rates {
  readonly perSecond: number;
  /** The rate measured until the last tab has finished writing to IndexedDB. */
  readonly storedPerSecond: number;
}

export interface ConvergedRow extends Rates {
  readonly kind: "converged";
  readonly system: SystemName;
  readonly drivers: number;
  readonly writes: number;
  readonly perCall: number;
  readonly cpuMicros: number;
}

async function burst(
  { tabs }: Job,
  { system, drivers, writes, perCall }: Pick<ConvergedRow, "system" | "drivers" | "writes" | "perCall">,
  first: number,
): Promise<Rates> {
  const shares = range(0, drivers).map((tab) => range(first + tab, first + writes, drivers));
  const spans = await Promise.all(
    shares.map((keys, tab) => call(tabs.pages[tab]!, "spread", system, keys, drivers, perCall)),
  );
  const shown = await Promise.all(
    tabs.pages.map((page, tab) => {
      const wanted = system === "tabring" ? [] : shares.filter((_, writer) => writer !== tab).flat();
      return call(
        page,
        "sightings",
        wanted.map((key) => ({ key, version: 1 })),
      );
    }),
  );
  const from = Math.min(...spans.map((span) => span.from));
  const to = shown.flat().reduce((last, { at }) => Math.max(last, at), Math.max(...spans.map((span) => span.to)));
  // Tabring and the baseline report a write only after storing it. The other libraries may still be writing.
  if (isPeer(system)) await tabs.quiet();
  const storedAt = Math.max(to, ...(await tabs.all("storedAt")));
  return { perSecond: (writes * 1_000) / (to - from), storedPerSecond: (writes * 1_000) / (storedAt - from) };
}

export async function* converged(job: Job): AsyncGenerator<ConvergedRow> {
  const { tabs, plan } = job;
  const writes = plan.roundMs;
  for (const system of (await openSystems(tabs, job.subject)).toReversed()) {
    await tabs.all("watch", system, []);
    if (isPeer(system)) await tabs.all("watchDisk");
    for (const page of tabs.pages) await call(page, "setClock");
    // Each system warms up for the same time.
    let written = 0;
    for (const until = performance.now() + 2 * plan.roundMs; performance.now() < until; written += writes)
      await burst(job, { system, drivers: TABS, writes, perCall: 1 }, written);
    await tabs.rest();
    for (const perCall of isPeer(system) ? [1, BATCH] : [1])
      for (const drivers of plan.drivers) {
        const setting = { system, drivers, writes, perCall };
        const rounds: Rates[] = [];
        const first = written;
        // A slow system gets fewer rounds, because each of its rounds takes long. The setting that the manual shows
        // always gets all of them, or one stalled round would be published as the median.
        const isInManual = drivers === TABS && perCall === 1;
        const until = isInManual ? Infinity : performance.now() + plan.rounds * plan.roundMs;
        const { cpu } = await tabs.timed(async () => {
          for (; rounds.length < plan.rounds && performance.now() < until; written += writes)
            rounds.push(await burst(job, setting, written));
          if (!isPeer(system)) await tabs.rest();
        });
        await tabs.all("check", system, someOf(first, written), 0);
        const rates = medians(rounds);
        const each = rounds.map(({ perSecond }) => `${perSecond.toFixed(0)}/s`).join(", ");
        job.progress(`${system}, from ${drivers}, ${perCall} per call: ${each}`);
        yield { kind: "converged", ...setting, ...rates, cpuMicros: (totalOf(cpu) * 1e6) / (written - first) };
      }
  }
}
