/**
 * The records that a page shows and that no reachable member need have: cached records, unsent writes, and the chunks
 * of unsent files. An export adds those that the members' replies do not include.
 *
 * Limits: the chunks of one partition in memory. All other records are in memory anyway.
 */

import type { Key, Partition } from "../../../core/dynamo/protocol/identifiers.ts";
import { type Clock, type DvvSet, EMPTY, descends, joinClocks, sync } from "../../../core/dynamo/replica/dvvset.ts";
import { inRealTime } from "../../../host/driver/on-demand.ts";
import type { ArchiveRecord } from "../../../host/wire/archive.ts";
import { chunkOf, completedRow } from "../../offline/file-cutting.ts";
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

/** The complete entry of a file that the device has only as a Blob. */
interface Cut {
  readonly row: Row;
  readonly blob: Blob;
}

export type Page = Pick<BucketHost, "device" | "followed">;

export class DeviceRecords {
  /** Whether a file was left out, because it is not cut into chunks yet and its Blob cannot be read. */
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
    const cuts = await this.#cutFiles(device);
    const stored = new Map(device.keys(prefix).map((key) => [key, device.cache.get(key)]));
    for (const { key, set } of followed.records()) stored.set(key, sync(stored.get(key) ?? EMPTY, set));
    for (const [key, set] of stored) {
      if (this.#partitionOf(key) === undefined) continue;
      const rows = device.outbox
        .rowsOf(key)
        .flatMap((row) => (isUnsentFile(row) ? this.#addFile(device, row, cuts.get(row.file!.prefix)) : row));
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

  /** By the prefix of their chunks. The tab that puts a file may be frozen or closed, so this does not wait for it. */
  async #cutFiles(device: Page["device"]): Promise<Map<string, Cut>> {
    const { outbox, files } = device;
    const cuts = new Map<string, Cut>();
    for (const uncut of [...outbox.keys()].flatMap((key) => outbox.rowsOf(key))) {
      const { key, file } = uncut;
      if (file?.isUncut !== true || this.#partitionOf(key) === undefined) continue;
      const blob = await files.blobOf({ ...file, key }).catch(() => undefined);
      const row = blob && (await inRealTime(completedRow(uncut, blob)));
      if (row !== undefined) cuts.set(file.prefix, { row, blob: blob! });
      // Another tab may have finished the entry, and deleted the Blob.
      else await device.refresh(key);
    }
    return cuts;
  }

  /** Returns the entry with the file's manifest, unless the file has to be left out. */
  #addFile({ files }: Page["device"], saved: Row, cut: Cut | undefined): Row[] {
    const row = cut?.row ?? saved;
    const { prefix, count, record, isUncut } = row.file!;
    this.lacksFile ||= isUncut === true;
    if (isUncut) return [];
    const add = (part: Key, load: NonNullable<Entry["load"]>) => this.#add(part, { shown: EMPTY, unsent: EMPTY, load });
    const chunk = (index: number) =>
      cut ? inRealTime(chunkOf(row, cut.blob, index)) : files.get({ ...row.file!, key: row.key }, index);
    for (let index = 0; index < count; index++) add(`${prefix}${index}` as Key, () => chunk(index));
    if (record !== undefined) add(record.key, async () => record.value);
    return [row];
  }

  #add(key: Key, entry: Omit<Entry, "read">): void {
    const partition = this.#partitionOf(key)!;
    const entries = this.#partitions.get(partition) ?? new Map<Key, Entry>();
    this.#partitions.set(partition, entries.set(key, { ...entry, read: [] }));
  }
}
