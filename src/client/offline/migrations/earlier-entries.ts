/**
 * Converts the entries that earlier releases have saved on a device, as they are read. Nothing is written for that, so
 * there is no step to interrupt, and open tabs of 0.6.0 can go on sharing the database.
 *
 * - 0.3.0 saved no generation with cached records and files, and no `order` with outbox entries.
 * - 0.3.0 kept the chunks of an unsent file in the outbox. They are sent like other entries, and read like the chunks
 *   of `device-files.ts`.
 * - Releases up to 0.6.0 save each cached record under a name of its own. Together they are read as the oldest journal
 *   entry, so the next checkpoint moves them into pages, in one transaction.
 * - Releases up to 0.6.0 save a lease for each page that has outbox entries. The next write deletes those.
 * - Releases up to 0.6.0 save a guess with an `at` of 0, and its time in `guessedAt`.
 */

import type { Millis } from "../../../core/dynamo/protocol/identifiers.ts";
import { isFileChunk } from "../../../core/dynamo/replica/key-cache.ts";
import type { DeviceDisk, DeviceEntry } from "../../../host/driver/device-disk.ts";
import { RUNS, type SavedRecord, journalEntryOf, runName, stampOf } from "../../../host/driver/shared-runs.ts";
import { FILE, chunkNameOf } from "../device-files.ts";
import { ROW } from "../outbox-row.ts";
import type { SavedRow } from "../saved-row.ts";

type EarlierRow = Omit<SavedRow, "order"> & { readonly order?: number; readonly guessedAt?: Millis };

const CACHED = "cache/";
/** The count makes it another run once a tab has moved, added or removed records. */
const cachedRun = (count: number): string => runName("journal", 0, "cache", count);
const isCachedRun = (name: string): boolean => name.startsWith(RUNS) && stampOf(name) === 0;

export function withEarlierEntries(disk: DeviceDisk): DeviceDisk {
  /** The name of each outbox entry that has a chunk, by the name under which the chunk is read. */
  const chunkRows = new Map<string, string>();
  /** The names that `cachedRun` stands for. */
  let cached: string[] = [];
  const leases: DeviceEntry[] = [];

  const converted = (entry: DeviceEntry): DeviceEntry => {
    const [name, value] = entry;
    if (name.startsWith("lease/")) leases.push([name, undefined]);
    if (typeof value !== "object" || value === null) return entry;
    if (name.startsWith(CACHED) || name.startsWith(FILE)) return [name, { since: 0, ...value }];
    if (!name.startsWith(ROW)) return entry;
    const row = value as EarlierRow;
    if (isFileChunk(row.key) && row.write?.value) chunkRows.set(chunkNameOf(row.key), name);
    if (row.order !== undefined && !("guessedAt" in row)) return entry;
    const { guessedAt, ...fields } = row;
    const at = row.isStored ? row.at : (guessedAt ?? row.at);
    return [name, { ...fields, at, order: row.order ?? row.madeAt ?? at } satisfies SavedRow];
  };

  const asRun = (entries: readonly DeviceEntry[]): DeviceEntry[] => {
    const records = entries.filter(([name]) => name.startsWith(CACHED)) as [string, SavedRecord][];
    cached = records.map(([name]) => name);
    const others = entries.filter(([name]) => !name.startsWith(CACHED));
    if (cached.length === 0) return others;
    const run = journalEntryOf(records.map(([name, saved]) => [name.slice(CACHED.length, -1), saved]));
    return [...others, [cachedRun(cached.length), run]];
  };

  const listRuns = async (): Promise<DeviceEntry[]> => {
    const [runs, { length }] = await Promise.all([disk.read(RUNS, true), disk.read(CACHED, true)]);
    if (length === 0) cached = [];
    return length > 0 ? [...runs, [cachedRun(length), null]] : runs;
  };

  return {
    open: (listener) => disk.open({ ...listener, changed: (entries) => listener.changed(entries.map(converted)) }),
    async read(prefix, isNamesOnly) {
      if (prefix === RUNS && cached.length > 0) return listRuns();
      if (prefix === "" || isCachedRun(prefix)) return asRun((await disk.read(prefix && CACHED)).map(converted));
      const rowName = chunkRows.get(prefix);
      const row = rowName && ((await disk.read(rowName))[0]?.[1] as EarlierRow | undefined);
      return row ? [[prefix, row.write!.value]] : (await disk.read(prefix, isNamesOnly)).map(converted);
    },
    write(entries, isStrict) {
      const expanded = (entry: DeviceEntry): DeviceEntry[] =>
        isCachedRun(entry[0]) ? cached.map((name) => [name, undefined]) : [entry];
      return disk.write([...(cached.length > 0 ? entries.flatMap(expanded) : entries), ...leases.splice(0)], isStrict);
    },
    announce: (entries) => disk.announce(entries),
    close: () => disk.close(),
  };
}
