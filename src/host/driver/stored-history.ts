/**
 * Completes a member's `history` option from its disk, so that a start which omits a bucket deletes nothing and leaves
 * no gap. Only a `keepMs` of 0 ends a history.
 */

import { TabringError } from "../../base/errors.ts";
import { composed } from "../../base/spellings.ts";
import type { Config } from "../../core/dynamo/protocol/config.ts";
import type { StoredRecord } from "../../core/dynamo/protocol/effect.ts";
import { COVERED_ADDRESS, bucketsIn, coverageRow, runOf } from "../../core/dynamo/replica/coverage-row.ts";
import { parseHistoryAddress } from "../../core/dynamo/ring/address.ts";
import { decodeMeta } from "../wire/node-meta.ts";
import { decodeRecord, encodeRecord } from "../wire/record.ts";
import { namesItsBuckets } from "./earlier-coverage.ts";
import { DAY_MS } from "./guarded-clock.ts";
import { META_KEY } from "./node-disk.ts";
import type { Storage, StorageRead, StorageWrite } from "./ports.ts";

/** How much longer a history is kept whose `keepMs` the disk does not know. */
export const UNKNOWN_KEEP_DAYS = 30;

/** The `keepMs` of each bucket. */
export type Spans = readonly (readonly [bucket: string, keepMs: number])[];

export interface StoredHistory {
  readonly history: Config["history"];
  /** The omitted buckets whose `keepMs` is unknown. */
  readonly guessed: readonly string[];
  /** Deletes the histories that were ended. Call it before the node starts. */
  readonly deleteEnded: () => Promise<void>;
}

/** `recorded` are the last start's spans, if the caller has a record of its own. */
export async function storedHistory(
  disk: Storage,
  given: Config["history"] | undefined,
  wall: number,
  recorded?: Spans,
): Promise<StoredHistory> {
  const row = await readIntact(disk, { store: "history", key: COVERED_ADDRESS }, decodeRecord);
  const covered = row && namesItsBuckets(row) ? bucketsIn(row) : undefined;
  const known = recorded ?? covered?.map(({ bucket, keepMs }) => [bucket, keepMs] as const);
  const named: Spans = Object.entries(given ?? {}).map(([bucket, { keepMs }]) => [bucket, keepMs]);
  const isOmitted = ([bucket]: Spans[0]) => !named.some(([other]) => composed(other) === composed(bucket));
  const omitted = (known ?? (row ? await guessedSpans(disk, row, wall) : [])).filter(isOmitted);
  const spans = [...named, ...omitted].filter(([, keepMs]) => keepMs > 0);
  const isEnded = (bucket: string) => named.some(([name, ms]) => ms === 0 && composed(name) === composed(bucket));
  return {
    history: Object.fromEntries(spans.map(([bucket, keepMs]) => [bucket, { keepMs }])),
    guessed: known ? [] : omitted.map(([bucket]) => bucket),
    async deleteEnded() {
      if (!named.some(([, keepMs]) => keepMs === 0)) return;
      // The coverage goes first, so that an interrupted deletion leaves no claim to what is gone.
      const rest =
        covered &&
        encodeRecord(
          coverageRow(
            runOf(row!)!,
            covered.filter(({ bucket }) => !isEnded(bucket)),
          ),
        );
      const uncover: StorageWrite = { store: "history", key: COVERED_ADDRESS, value: rest ?? null };
      if (covered?.some(({ bucket }) => isEnded(bucket))) await disk.commit([uncover], "relaxed");
      // A node without any history does not look at these rows, so it would never delete them.
      for await (const addresses of pagesOfAddresses(disk)) {
        const ended = addresses.filter((address) => isEnded(bucketAt(address)));
        const removals = ended.map((key): StorageWrite => ({ store: "history", key, value: null }));
        if (removals.length > 0) await disk.commit([uncover, ...removals], "relaxed");
      }
    },
  };
}

const bucketAt = (address: string): string => parseHistoryAddress(address).key.split("/", 1)[0]!;

/** The histories that the last run has kept, if its coverage row does not name them. */
async function guessedSpans(disk: Storage, row: StoredRecord, wall: number): Promise<Spans> {
  const state = await readIntact(disk, { store: "meta", key: META_KEY }, decodeMeta);
  if (state === undefined || runOf(row) !== state.incarnation) return [];
  const oldest = new Map<string, number>();
  for await (const addresses of pagesOfAddresses(disk))
    for (const address of addresses) {
      const bucket = bucketAt(address);
      oldest.set(bucket, Math.min(oldest.get(bucket) ?? wall, parseHistoryAddress(address).until));
    }
  return [...oldest].map(([bucket, until]) => [bucket, wall - until + UNKNOWN_KEEP_DAYS * DAY_MS]);
}

/** A row that cannot be decoded counts as absent. The node's own start reports it, if it matters. */
async function readIntact<Value>(disk: Storage, at: StorageRead, decode: (bytes: Uint8Array) => Value) {
  const [bytes] = await disk.read([at]);
  try {
    return bytes && decode(bytes);
  } catch (error) {
    if (error instanceof TabringError) return undefined;
    throw error;
  }
}

async function* pagesOfAddresses(disk: Storage): AsyncGenerator<string[]> {
  for (let after = COVERED_ADDRESS; ;) {
    const { entries, done } = await disk.scan("history", { after, before: "g", countMax: 1_024, bytesMax: 4_194_304 });
    yield entries.map(([address]) => address);
    if (done) return;
    after = entries.at(-1)![0];
  }
}
