/** One tab with many records, connected to the server: its startup time, its memory use and its idle cost. */

import { medians } from "../figures.ts";
import { type IdleFigures, type Job, idle, someOf } from "../rounds.ts";
import { joinTabring, startSeed } from "../systems.ts";
import { call } from "../tabs.ts";

/** Small, so that a million records are written in minutes. */
const RECORD_BYTES = 32;
const FILLED_AT_ONCE = 50_000;

export interface ReopenRow extends IdleFigures {
  readonly kind: "reopen";
  readonly records: number;
  readonly valueBytes: number;
  readonly calledMs: number;
  readonly onlineMs: number;
  readonly firstGetMs: number;
  /** The time until the tab is online, if it was closed right after its last write. */
  readonly unrestedMs: number;
  /** Memory above that of an empty store. */
  readonly writtenBytes: number;
  readonly reopenedBytes: number;
}

export async function* reopen(job: Job): AsyncGenerator<ReopenRow> {
  const { tabs, plan, progress } = job;
  await tabs.grow(1);
  const options = await startSeed(tabs);
  await joinTabring(tabs, options);
  const emptyBytes = await tabs.memoryBytes();
  for (const [i, records] of plan.records.entries()) {
    await tabs.all("planFilling", plan.records[i - 1] ?? 0, records);
    for (let left = 1; left > 0;) {
      left = await call(tabs.pages[0]!, "fill", FILLED_AT_ONCE, RECORD_BYTES);
      progress(`${records - left} of ${records} records`);
    }
    const writtenBytes = (await tabs.memoryBytes()) - emptyBytes;
    const again = async () => {
      const times = await call(await tabs.reopen(), "reopen", options, someOf(0, records), RECORD_BYTES);
      progress(`online after ${times.onlineMs.toFixed(0)} ms`);
      return times;
    };
    const unrestedMs = (await again()).onlineMs;
    await tabs.rest();
    const rounds = [];
    while (rounds.length < plan.rounds) rounds.push(await again());
    const reopenedBytes = (await tabs.memoryBytes()) - emptyBytes;
    await tabs.quiet();
    yield {
      kind: "reopen",
      records,
      valueBytes: RECORD_BYTES,
      ...medians(rounds),
      unrestedMs,
      writtenBytes,
      reopenedBytes,
      ...(await idle(job)),
    };
  }
}
