/** What the next visit would find of the records on a device's disk. */

import { assert } from "../../../base/assert.ts";
import type { DeviceEntry, MemoryDevice } from "../../../host/driver/device-disk.ts";
import {
  RUNS,
  RunIndex,
  type SavedRecord,
  type StoredRun,
  decodeSaved,
  journalEntryOf,
  runName,
  runOf,
  stampOf,
} from "../../../host/driver/shared-runs.ts";

export function savedRecords(entries: Iterable<DeviceEntry>): Map<string, SavedRecord> {
  const runs = [...entries].flatMap(([name, run]) => (name.startsWith(RUNS) ? runOf(name, run as StoredRun) : []));
  const index = new RunIndex(runs);
  const keys = index.keys("").sort();
  return new Map(keys.map((key) => [key, decodeSaved(index.get(key)!)]));
}

export const savedKeys = (device: { readonly values: Iterable<DeviceEntry> } | undefined): string[] => [
  ...savedRecords(device!.values).keys(),
];

/** Removes a record, as another tab's eviction would. */
export function dropSaved({ values }: MemoryDevice, key: string): void {
  assert(savedRecords(values).has(key), "the record is not saved");
  const stamp = Math.max(...[...values.keys()].filter((name) => name.startsWith(RUNS)).map(stampOf)) + 1;
  values.set(runName("journal", stamp, "test"), journalEntryOf([[key, undefined]]));
}
