/**
 * Lists keys without the deleted ones, and remembers the ranges of keys that have only tombstones. The head of a queue
 * is such a **run**, so only the first listing after a start reads it. A write into a run splits it.
 *
 * Limits: RUNS_MAX runs, beyond which all are forgotten. One listing reads SKIPPED_MAX tombstones, and lists the rest.
 */

import { SortedList } from "../../base/sorted-list.ts";
import type { Millis } from "../../core/dynamo/protocol/identifiers.ts";
import { keyOfRecord } from "../../core/dynamo/ring/address.ts";
import type { KeyRange } from "../../core/dynamo/ring/key-range.ts";
import type { RecordFilter } from "../../host/driver/ports.ts";
import { deletedAt } from "../../host/wire/record.ts";

const RUNS_MAX = 4_096;
/** Fewer tombstones are read faster than a run is skipped, because each run ends a query. */
const RUN_KEYS_MIN = 16;
const BATCH_KEYS = 4_096;
const SKIPPED_MAX = 65_536;

type Run = readonly [from: string, before: string, latestAt: Millis];

/** A record's address, and its bytes unless it is too large for a tombstone. */
export type Listed = readonly [address: string, record: Uint8Array | undefined];

const keyAfter = (key: string): string => `${key}\0`;

export class DeletedRuns {
  readonly #read: (range: KeyRange) => Promise<readonly Listed[]>;
  #runs = new SortedList<Run>();

  /** The results of `read` and the calls of `onWritten` must come in the order in which the database has worked. */
  constructor(read: (range: KeyRange) => Promise<readonly Listed[]>) {
    this.#read = read;
  }

  onWritten(address: string): void {
    const key = keyOfRecord(address);
    const [from, before, latestAt] = this.#runs.atOrBefore(key) ?? ["", "", 0];
    if (key >= before) return;
    this.#runs.delete(from);
    this.#set([from, key, latestAt]);
    this.#set([keyAfter(key), before, latestAt]);
  }

  async list({ from, before, reverse, countMax }: KeyRange, filter: RecordFilter): Promise<string[]> {
    const keys: string[] = [];
    let [skipped, usesRuns] = [0, true];
    while (from < before && keys.length < countMax) {
      const run = usesRuns ? this.#nearest(from, before, reverse) : undefined;
      if (run !== undefined && (reverse ? run[1] >= before : run[0] <= from)) {
        usesRuns = filter.omitsTombstones(run[2]);
        if (usesRuns) [from, before] = reverse ? [from, run[0]] : [run[1], before];
        continue;
      }
      let [low, high] = reverse ? [run?.[1] ?? from, before] : [from, run?.[0] ?? before];
      const count = Math.min(countMax - keys.length + skipped, BATCH_KEYS);
      const rows = await this.#read({ from: low, before: high, reverse, countMax: count });
      const last = rows.length === count ? keyOfRecord(rows.at(-1)![0]) : undefined;
      if (last !== undefined) [low, high] = reverse ? [last, high] : [low, keyAfter(last)];
      this.#learn(low, high, reverse ? rows.toReversed() : rows);
      for (const [address, record] of rows)
        if (record !== undefined && skipped < SKIPPED_MAX && filter.omits(address, record)) skipped++;
        else keys.push(keyOfRecord(address));
      [from, before] = reverse ? [from, low] : [high, before];
    }
    return keys.slice(0, countMax);
  }

  /** The first run that a listing of the range meets. */
  #nearest(from: string, before: string, reverse: boolean): Run | undefined {
    for (const run of this.#runs.between(this.#runs.atOrBefore(from)?.[0] ?? from, before, reverse))
      if (run[0] < before && run[1] > from) return run;
    return undefined;
  }

  /** `rows` are all records from `low` to before `high`, in ascending order. */
  #learn(low: string, high: string, rows: readonly Listed[]): void {
    let [from, count, latestAt] = [low, 0, 0];
    for (const [address, record] of rows) {
      const at = record && deletedAt(record);
      if (at === undefined) this.#add([from, keyOfRecord(address), latestAt], count);
      if (at === undefined) [from, count, latestAt] = [keyAfter(keyOfRecord(address)), 0, 0];
      else [count, latestAt] = [count + 1, Math.max(latestAt, at)];
    }
    this.#add([from, high, latestAt], count);
  }

  /** Joins the range with the runs that it touches. */
  #add([from, before, latestAt]: Run, count: number): void {
    const first = this.#runs.atOrBefore(from)?.[0] ?? from;
    const touched = [...this.#runs.between(first, before)].filter((run) => run[1] >= from);
    if (touched.length === 0 && count < RUN_KEYS_MIN) return;
    for (const run of touched) {
      this.#runs.delete(run[0]);
      [from, before, latestAt] = [
        run[0] < from ? run[0] : from,
        run[1] > before ? run[1] : before,
        Math.max(run[2], latestAt),
      ];
    }
    this.#set([from, before, latestAt]);
  }

  #set(run: Run): void {
    if (this.#runs.size >= RUNS_MAX) this.#runs = new SortedList();
    if (run[0] < run[1]) this.#runs.set(run);
  }
}
