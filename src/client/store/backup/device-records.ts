/**
 * The records that a page shows and that no reachable member need have: cached records, unsent writes, and the chunks
 * of unsent files. An export adds those that the members' replies do not include.
 *
 * Limits: the chunks of one partition in memory. All other records are in memory anyway.
 */

import type { Key, Partition } from "../../../core/dynamo/protocol/identifiers.ts";
import { type Clock, type DvvSet, EMPTY, descends, joinClocks, sync } from "../../../core/dynamo/replica/dvvset.ts";
import type { ArchiveRecord } from "../../../host/wire/archive.ts";
import { type Row, isUnsentFile } from "../../offline/outbox-row.ts";
import type { BucketHost } from "../buckets/bucket-host.ts";
import { recordOf } from "./archived-roles.ts";

interface Entry {
  /** The record with and without what the device has cached. */
  readonly shown: DvvSet;
  readonly unsent: DvvSet;
  /** Reads a part of an unsent file. Undefined if the device has stored it in a node instead. */
  readonly load?: () => Promise<Uint8Array | undefined>;
  /** What the members' replies have covered so far. */
  read: Clock;
}

export type Page = Pick<BucketHost, "device" | "followed">;

export class DeviceRecords {
  /** Whether a file was left out, because the page has not cut it into chunks yet. */
  lacksFile = false;
  readonly #archive: string;
  readonly #partitionOf: (key: Key) => Partition | undefined;
  readonly #partitions = new Map<Partition, Map<Key, Entry>>();

  /** `partitionOf` returns undefined for a key that is not exported. */
  constructor(archive: string, partitionOf: (key: Key) => Partition | undefined) {
    this.#archive = archive;
    this.#partitionOf = partitionOf;
  }

  /** Must precede the members' reads, or a write that is delivered in between could be in neither. */
  async collect({ device, followed }: Page, prefix: string): Promise<void> {
    const stored = new Map(device.keys(prefix).map((key) => [key, device.cache.get(key)]));
    for (const { key, set } of followed.records()) stored.set(key, sync(stored.get(key) ?? EMPTY, set));
    for (const [key, set] of stored) {
      if (this.#partitionOf(key) === undefined) continue;
      const rows = device.outbox.rowsOf(key).filter((row) => !isUnsentFile(row) || this.#addFile(device, row));
      this.#add(key, { shown: device.outbox.over(key, set, rows), unsent: device.outbox.over(key, EMPTY, rows) });
    }
  }

  onRead(partition: Partition, records: readonly ArchiveRecord[]): void {
    for (const { key, set } of records) {
      const entry = this.#partitions.get(partition)?.get(key);
      if (entry !== undefined) entry.read = joinClocks(entry.read, set.clock);
    }
  }

  /** What the members have not sent. Where tombstones are reaped, a cached record may be a deleted one. */
  async rest(partition: Partition, withCached: boolean): Promise<ArchiveRecord[]> {
    const records: ArchiveRecord[] = [];
    for (const [key, { shown, unsent, load, read }] of this.#partitions.get(partition) ?? []) {
      const value = read.length === 0 ? await load?.() : undefined;
      const set = withCached ? shown : unsent;
      if (value !== undefined) records.push(recordOf(this.#archive, key, value));
      else if (!descends(read, set.clock)) records.push({ key, set });
    }
    this.#partitions.delete(partition);
    return records;
  }

  /** Returns false if the file's manifest must be left out too. */
  #addFile({ files }: Page["device"], { key, file }: Row): boolean {
    const { prefix, count, record, isUncut } = file!;
    if (isUncut) return !(this.lacksFile = true);
    const add = (part: Key, load: NonNullable<Entry["load"]>) => this.#add(part, { shown: EMPTY, unsent: EMPTY, load });
    for (let index = 0; index < count; index++)
      add(`${prefix}${index}` as Key, () => files.get({ ...file!, key }, index));
    if (record !== undefined) add(record.key, async () => record.value);
    return true;
  }

  #add(key: Key, entry: Omit<Entry, "read">): void {
    const partition = this.#partitionOf(key)!;
    const entries = this.#partitions.get(partition) ?? new Map<Key, Entry>();
    this.#partitions.set(partition, entries.set(key, { ...entry, read: [] }));
  }
}
