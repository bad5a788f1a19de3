/**
 * One unbroken stretch of a table's history: a snapshot, the log of the changes after it, and a manifest. The manifest
 * is written last and has the lengths of the other two files, so a torn append is ignored and a truncation is detected.
 *
 * A new segment starts when the log outgrows both its snapshot and 4 MiB, or spans more than `keepMs`. A segment is
 * deleted once all of it has expired. Every hour, the server verifies the current segment of one table.
 */

import type { Millis } from "../../core/dynamo/protocol/identifiers.ts";
import { tablePrefix } from "../../core/tables/rows/address.ts";
import { isDropMarker } from "../../core/tables/plain/drop.ts";
import { type Entry, type Row, batchesOf, rowWeight } from "../../core/tables/rows/entry.ts";
import { historyAddress, historyIn } from "../../core/tables/point-in-time/history-setting.ts";
import { type Span, union } from "../../client/store/point-in-time/spans.ts";
import {
  type ArchiveFiles,
  CorruptFile,
  FRAME_WEIGHT,
  pagesOf,
  readFrames,
  writeFrames,
  writeManifest,
} from "./archive-files.ts";
import { type TableImage, settingsAddresses, settingsView } from "./table-image.ts";

const GAPS_MAX = 1_024;
const LOG_BYTES_MIN = 4 * 1_048_576;

/** This is a stored format. */
export interface Manifest {
  readonly id: string;
  /** The name as it appears in addresses. */
  readonly table: string;
  /** The settings rows at the time of the snapshot. */
  readonly settings: readonly Row[];
  readonly from: Millis;
  /** The latest time of any entry. It is not restorable itself, because another entry may have the same time. */
  to: Millis;
  /** Moments that no segment of this table may restore. */
  gaps: readonly Span[];
  keepMs: Millis;
  /** The last entry that was examined. Absent once the segment has ended. */
  last: { readonly era: string; readonly index: number; readonly term: number; readonly wall: Millis } | undefined;
  /** When the server was last known to be recording. */
  aliveAt: Millis;
  snapshotBytes: number;
  logBytes: number;
}

type Change = readonly [at: Millis, rows: readonly Row[]];

const weightOf = ([, rows]: Change): number => rows.reduce((sum, row) => sum + rowWeight(row), 0);

export class Segment {
  /** The state in memory, which is ahead of the disk. */
  readonly manifest: Manifest;
  pendingWeight = 0;
  /** The time of this server's start, until the log has passed it. Only for a segment from an earlier run. */
  resumedAt: Millis | undefined;
  /** Whether `history` was turned off, which ends the segment. */
  isTurnedOff = false;
  readonly #files: ArchiveFiles;
  readonly #addresses: readonly string[];
  readonly #historyAddress: string;
  readonly #pending: Change[] = [];
  #saved: Manifest | undefined;
  #snapshot: readonly Row[] | undefined;

  /** A new segment has a `snapshot`; one from disk does not. */
  constructor(files: ArchiveFiles, manifest: Manifest, snapshot?: readonly Row[]) {
    this.#files = files;
    this.manifest = manifest;
    this.#snapshot = snapshot;
    this.#saved = snapshot === undefined ? { ...manifest } : undefined;
    this.#addresses = settingsAddresses(manifest.table);
    this.#historyAddress = historyAddress(manifest.table);
  }

  /** The moments that are on disk. */
  get span(): Span {
    return [this.manifest.from, Math.min(this.manifest.to, this.#saved?.to ?? 0)];
  }

  /** A new snapshot bounds the replay, and lets old changes expire. It costs at most as much as the log before it. */
  get isFull(): boolean {
    const { logBytes, snapshotBytes, from, to, keepMs } = this.manifest;
    if (this.resumedAt !== undefined) return false;
    return logBytes > Math.max(snapshotBytes, LOG_BYTES_MIN) || (logBytes > 0 && to - from > keepMs);
  }

  end(): void {
    this.manifest.last = undefined;
  }

  /** Examines the entry after `last`, whose time is `at`. */
  take({ rows, term, wall }: Entry, at: Millis): void {
    const { manifest } = this;
    const last = manifest.last!;
    const index = last.index + 1;
    if (this.resumedAt !== undefined && at >= this.resumedAt) {
      // No leader served throughout the downtime, so the folder may be a backup that lacks the writes of that time.
      if (term !== last.term) this.#addGap([Math.max(manifest.to, manifest.aliveAt) + 1, this.resumedAt]);
      this.resumedAt = undefined;
    }
    const prefix = tablePrefix(manifest.table);
    const written = rows.filter((row) => row[2] === index);
    const own = written.filter(([address]) => address.startsWith(prefix) || this.#addresses.includes(address));
    // The clock went back, so the moments in between happened both before and after this change.
    if (own.length > 0 && at < manifest.to) this.#addGap([at, manifest.to]);
    manifest.to = Math.max(manifest.to, at);
    manifest.last = { era: last.era, index, term, wall };
    if (own.some(isDropMarker)) return this.end();
    if (own.length > 0) {
      this.#pending.push([at, own]);
      this.pendingWeight += weightOf([at, own]);
    }
    const setting = written.find(([address]) => address === this.#historyAddress);
    manifest.keepMs = historyIn(setting)?.keepMs ?? manifest.keepMs;
    this.isTurnedOff = setting?.[1] === null;
    if (this.isTurnedOff) this.end();
  }

  /** After a failure, the next call writes the same data again. Calls must not overlap. */
  async flush(): Promise<void> {
    const [files, next, changes] = [this.#files, { ...this.manifest }, [...this.#pending]];
    const saved = this.#saved;
    if (saved && saved.last === next.last && saved.to === next.to && saved.aliveAt === next.aliveAt) return;
    if (this.#snapshot !== undefined) {
      next.snapshotBytes = await writeFrames(files, `${next.id}.snapshot`, 0, pagesOf(this.#snapshot));
      this.manifest.snapshotBytes = next.snapshotBytes;
      this.#snapshot = undefined;
    }
    const frames = batchesOf(changes, weightOf, FRAME_WEIGHT);
    if (frames.length > 0) next.logBytes = await writeFrames(files, `${next.id}.log`, next.logBytes, frames);
    // From here on the manifest may reach the disk even if its write fails, so these frames must never be rewritten.
    this.manifest.logBytes = next.logBytes;
    for (const change of this.#pending.splice(0, changes.length)) this.pendingWeight -= weightOf(change);
    await writeManifest(files, next);
    this.#saved = next;
  }

  /** Holds the changed rows in memory, and streams the snapshot. Corruption shortens the segment, and is thrown. */
  async imageAt(at: Millis): Promise<TableImage> {
    const changed = new Map(this.manifest.settings.map((row) => [row[0], row]));
    for await (const changes of this.#changes()) {
      const end = changes.findIndex(([time]) => time > at);
      for (const [, rows] of end < 0 ? changes : changes.slice(0, end))
        for (const row of rows) changed.set(row[0], row);
      if (end >= 0) break;
    }
    const settings = this.#addresses.map((address) => changed.get(address)).filter((row) => row !== undefined);
    for (const address of this.#addresses) changed.delete(address);
    return { settings: settingsView(settings), pages: this.#pages(changed) };
  }

  /** Checks every checksum, with the same consequences as a restore. */
  async verify(): Promise<void> {
    for (const frames of [this.#pages(new Map()), this.#changes()]) while ((await frames.next()).done !== true);
  }

  async *#changes(): AsyncGenerator<Change[]> {
    const { id, logBytes, from } = this.manifest;
    let soundUpTo = from;
    try {
      for await (const changes of readFrames<Change[]>(this.#files, `${id}.log`, logBytes)) {
        yield changes;
        soundUpTo = Math.max(soundUpTo, changes.at(-1)![0]);
      }
    } catch (error) {
      this.#onUnreadable(error, soundUpTo);
    }
  }

  async *#pages(changed: ReadonlyMap<string, Row>): AsyncGenerator<Row[]> {
    const { id, snapshotBytes, from } = this.manifest;
    try {
      for await (const page of readFrames<Row[]>(this.#files, `${id}.snapshot`, snapshotBytes))
        yield page.filter(([address]) => !changed.has(address));
    } catch (error) {
      this.#onUnreadable(error, from);
    }
    for (const page of pagesOf(changed.values())) yield page.filter(([, text]) => text !== null);
  }

  #onUnreadable(error: unknown, soundUpTo: Millis): never {
    if (error instanceof CorruptFile) {
      this.manifest.to = Math.min(this.manifest.to, soundUpTo);
      this.end();
    }
    throw error;
  }

  #addGap(gap: Span): void {
    const gaps = union([...this.manifest.gaps, gap]);
    if (gaps.length > GAPS_MAX) gaps.splice(0, 2, [gaps[0]![0], gaps[1]![1]]);
    this.manifest.gaps = gaps;
  }
}
