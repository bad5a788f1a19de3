/**
 * Decides which replaced records a node keeps for buckets with history. Point-in-time reads are built from them.
 * `replica.ts` stores the writes returned here in the same transaction as the change itself, and `history-pruner.ts`
 * removes expired records.
 *
 * A record was current from the time of its latest version (`at`, the writer's wall clock) until the time of its
 * successor's latest version. The cluster's state at a given time is the join of all records, historical or current,
 * whose versions had all been written by then. If a writer's clock is off by minutes, its writes are misplaced by that
 * much.
 *
 * **Coverage.** Each bucket's history on this node has no gaps from a certain time onwards (`coverage-row.ts`). Once
 * the history reaches `historyBytesMax`, no more records are kept and that time advances.
 */

import { composed } from "../../../base/spellings.ts";
import { historyAddress } from "../ring/address.ts";
import type { Config } from "../protocol/config.ts";
import { COVERED_ADDRESS, bucketsIn, coverageRow, runOf } from "./coverage-row.ts";
import type { DvvSet } from "./dvvset.ts";
import type { StoredRecord, Write } from "../protocol/effect.ts";
import type { Key, Millis, Position } from "../protocol/identifiers.ts";
import { recordDigest } from "../repair/merkle-forest.ts";

export { COVERED_ADDRESS };

/** Extra time that a released record counts as current, to allow for clock skew. Its owners have it by then. */
const CLOCKS_APART_MS = 60_000;

/** What a node stores about a replaced record. */
export interface Past {
  readonly writes: readonly Write[];
  /** The latest time at which the record may have been current. */
  readonly until: Millis;
}

export const NO_PAST: Past = { writes: [], until: 0 };

export class HistoryLedger {
  readonly #config: Config;
  /** Known size of the history. Records from before a restart are counted once the pruner has scanned them. */
  #bytes = 0;
  /** By the composed name of each bucket. */
  readonly #coveredFrom: Map<string, Millis>;
  #isRowDue = true;
  /** Wall clock minus event time. */
  #wallOffset: Millis = 0;
  #incarnation = 1;

  constructor(config: Config) {
    this.#config = config;
    this.#coveredFrom = new Map(Object.keys(config.history).map((bucket) => [composed(bucket), 0]));
  }

  get memory(): unknown {
    return { bytes: this.#bytes, coveredFrom: this.#coveredFrom, isRowDue: this.#isRowDue };
  }

  /** Whether any bucket keeps history. */
  get isOn(): boolean {
    return this.#coveredFrom.size > 0;
  }

  get bytes(): number {
    return this.#bytes;
  }
  set bytes(bytes: number) {
    this.#bytes = bytes;
  }

  /**
   * The time from which the history of the keys with this prefix has no gaps. MAX_SAFE_INTEGER if their bucket keeps
   * none. The empty prefix stands for all buckets that keep one.
   */
  coveredFrom(prefix = ""): Millis {
    if (prefix === "" && this.isOn) return Math.max(...this.#coveredFrom.values());
    return this.#coveredFrom.get(composed(bucketOf(prefix as Key))) ?? Number.MAX_SAFE_INTEGER;
  }

  /** Wall-clock time, extrapolated from its value at node startup so that it never jumps. */
  wall(now: Millis): Millis {
    return Math.floor(now + this.#wallOffset);
  }

  /** How long replaced records of this key are retained. Undefined if its bucket keeps no history. */
  keepMs(key: Key): Millis | undefined {
    return keepMsOf(this.#config, key);
  }

  /** `row` is the coverage row from an earlier run. `newborn` is true if this node has never held any data. */
  start(now: Millis, wall: Millis, incarnation: number, newborn: boolean, row: StoredRecord | undefined): void {
    this.#wallOffset = wall - now;
    this.#incarnation = incarnation;
    // A run in between has kept no history.
    const last = row !== undefined && runOf(row) === incarnation - 1 ? bucketsIn(row) : [];
    for (const name of this.#coveredFrom.keys()) {
      const from = last.find(({ bucket }) => composed(bucket) === name)?.from;
      this.#coveredFrom.set(name, newborn ? 0 : (from ?? this.wall(now)));
    }
    this.#isRowDue = true;
  }

  /**
   * Returns the writes to make when `after` replaces `before`, or when `before` is dropped (`after` is undefined).
   *
   * Besides ordinary updates, two cases matter. A record may arrive after its successor; it is kept because its sender
   * was told that this node has it safely. A record that is handed over is also kept, because its new owners may have
   * received a newer one first.
   */
  replaced(key: Key, position: Position, before: DvvSet, after: DvvSet | undefined, now: Millis): Past {
    const keepMs = this.keepMs(key);
    if (keepMs === undefined || before.siblings.length === 0) return NO_PAST;
    const until = after === undefined ? this.wall(now) + CLOCKS_APART_MS : madeAt(after);
    // The record was never current: its successor has no newer version.
    if (madeAt(before) >= until) return NO_PAST;
    const bytes = bytesOf(key, before);
    if (until < this.wall(now) - keepMs || this.#bytes + bytes > this.#config.historyBytesMax) {
      this.missing(until, key);
      return { writes: this.rowIfDue(), until };
    }
    this.#bytes += bytes;
    const address = historyAddress(key, position, until, recordDigest(key, before));
    return { writes: [{ store: "history", address, record: { set: before, minted: undefined } }], until };
  }

  /** Records a gap: a record that was current until `until` is missing. Without a key, it may be of any bucket. */
  missing(until: Millis, key?: Key): void {
    for (const bucket of key === undefined ? this.#coveredFrom.keys() : [composed(bucketOf(key))]) {
      if (until <= (this.#coveredFrom.get(bucket) ?? Infinity)) continue;
      this.#coveredFrom.set(bucket, until);
      this.#isRowDue = true;
    }
  }

  /** Returns a write of the coverage row if the stored row is out of date. */
  rowIfDue(): Write[] {
    if (!this.#isRowDue || !this.isOn) return [];
    this.#isRowDue = false;
    const buckets = Object.entries(this.#config.history).map(([bucket, { keepMs }]) => {
      return { bucket, keepMs, from: this.#coveredFrom.get(composed(bucket))! };
    });
    return [{ store: "history", address: COVERED_ADDRESS, record: coverageRow(this.#incarnation, buckets) }];
  }

  /** Handles a failed write that may have included the coverage row and a record that was current until `until`. */
  failed(until: Millis): void {
    this.missing(until);
    this.rowFailed();
  }

  /** Marks the coverage row for rewriting, because it may not have reached the disk. */
  rowFailed(): void {
    this.#isRowDue = true;
  }
}

/** How long replaced records of this key are retained. Undefined if its bucket keeps no history. */
export function keepMsOf({ history }: Config, key: Key): Millis | undefined {
  const bucket = bucketOf(key);
  const names = Object.keys(history);
  const name = names.includes(bucket) ? bucket : names.find((each) => composed(each) === composed(bucket));
  return name === undefined ? undefined : history[name]?.keepMs;
}

function bucketOf(key: Key): string {
  const slash = key.indexOf("/");
  return slash < 0 ? "" : key.slice(0, slash);
}

/** The time at which the latest version was written. */
function madeAt({ siblings }: DvvSet): Millis {
  return siblings.reduce((latest, { at }) => Math.max(latest, at), 0);
}

/** The approximate size on the disk. */
export function bytesOf(key: Key, { clock, siblings }: DvvSet): number {
  return siblings.reduce((sum, { value }) => sum + 100 + (value?.length ?? 0), 2 * key.length + 32 * clock.length + 80);
}
