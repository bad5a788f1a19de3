/**
 * This browser's writes that have not reached their quorum. There are two kinds of entry (`Row`):
 *
 * - An entry with a `write` includes the actor of its dot. Every coordinator creates the same version from it, so any
 *   tab may send it any number of times, and it cannot reappear after being replaced
 *   (`core/replica/operation-dots.ts`).
 * - An entry without a `write` represents a write that a node has stored under a dot of the node's choosing. Hints and
 *   repair replicate that write. The entry is never written as a new version, and only waits for a quorum to confirm
 *   it.
 *
 * A later write replaces any entry that it has seen, so a key that is edited repeatedly has only one entry.
 *
 * A guest's refused entry keeps its name on disk, so that one atomic write marks it. It counts toward the limits, but
 * is neither shown nor sent.
 *
 * Limits: OUTBOX_ROWS_MAX entries and OUTBOX_BYTES_MAX bytes. To make room, entries that a node has stored are evicted,
 * oldest first.
 */

import { crc32 } from "../base/crc32.ts";
import { type AccessError, OutboxFullError, StorageError } from "../base/errors.ts";
import type { Key, Millis, OperationId } from "../core/protocol/identifiers.ts";
import type { ClientWrite } from "../core/protocol/message.ts";
import { type Clock, type DvvSet, EMPTY, descends, sync, update } from "../core/replica/dvvset.ts";
import type { DeviceEntry } from "../driver/device-disk.ts";
import { LiveSource } from "../store/live.ts";
import type { DeviceWriter } from "./device-writer.ts";

export const OUTBOX_ROWS_MAX = 10_000;
export const OUTBOX_BYTES_MAX = 32 * 2 ** 20;
export const ROW = "outbox/";

/** An outbox entry. It is stored on disk in exactly this shape. */
export interface Row extends Pick<ClientWrite, "operation" | "at" | "w" | "pw" | "dw"> {
  readonly key: Key;
  /** Covers the write and every version that it replaces. */
  readonly clock: Clock;
  readonly write?: Pick<ClientWrite, "value" | "context" | "actor"> | undefined;
  /** True if at least one node has stored the write. */
  readonly isStored: boolean;
  /** Until this wall-clock time, the call that created the entry is in flight and may still withdraw it. */
  readonly heldUntil?: Millis | undefined;
  /** Set if a guest wrote the entry. */
  readonly origin?: Origin;
  /** Set once members have refused the entry. */
  readonly refusal?: Pick<AccessError, "message" | "reason" | "role" | "action" | "target" | "allowed"> | undefined;
}

/** The access under which a guest made a write; see `guest-outbox.ts`. */
export interface Origin {
  /** The role and the scopes. */
  readonly terms: string;
  /** The grant's id. Undefined if a login supplies the grants. */
  readonly grant: string | undefined;
}

const records = new WeakMap<Row, DvvSet>();

/** Returns the record that a coordinator creates from the entry. Empty if the entry has no `write`. */
export function recordOf(row: Row): DvvSet {
  if (row.write === undefined) return EMPTY;
  if (!records.has(row)) {
    const { value, context, actor } = row.write;
    const version = { operation: row.operation, at: row.at, value, checksum: value === null ? 0 : crc32(value) };
    records.set(row, update(EMPTY, context, actor!, version).set);
  }
  return records.get(row)!;
}

/** The common prefix of the names of a key's entries on the device's disk. */
export const rowsPrefix = (key: Key): string => `${ROW}${key}\0`;
const nameOf = ({ key, operation }: Row): string => rowsPrefix(key) + operation;
const bytesOf = ({ key, write }: Row): number => key.length + (write?.value?.length ?? 0);

export class Outbox {
  readonly count = new LiveSource(0, "live");
  readonly refused = new Set<Row>();
  readonly #writer: DeviceWriter;
  readonly #changed: (keys: readonly Key[]) => void;
  /** The entries by name, oldest first. */
  readonly #rows = new Map<string, Row>();
  readonly #byKey = new Map<Key, readonly Row[]>();
  /** Entries that are being written to disk. They already count toward the limits. */
  readonly #saving = new Set<Row>();
  #bytes = 0;

  constructor(writer: DeviceWriter, changed: (keys: readonly Key[]) => void) {
    this.#writer = writer;
    this.#changed = changed;
  }

  keys(): Iterable<Key> {
    return this.#byKey.keys();
  }

  /** Returns the key's entries, oldest first, without the refused ones. */
  rowsOf(key: Key): readonly Row[] {
    return this.#byKey.get(key) ?? [];
  }

  find(key: Key, operation: OperationId): Row | undefined {
    return this.rowsOf(key).find((row) => row.operation === operation);
  }

  /** Whether there is an entry for this write, even a refused one. */
  has(row: Row): boolean {
    return this.#rows.has(nameOf(row));
  }

  /** Returns the record as it will be once the key's entries have been delivered. */
  over(key: Key, set: DvvSet): DvvSet {
    return this.rowsOf(key).reduce((merged, row) => (row.write ? sync(merged, recordOf(row)) : merged), set);
  }

  /** Adds a write that no node is known to have. Resolves once the write would survive closing this tab. */
  async queue(row: Row, wasSent: boolean): Promise<void> {
    if (!this.#makeRoom(row)) throw new OutboxFullError(OUTBOX_ROWS_MAX, OUTBOX_BYTES_MAX, wasSent);
    this.#saving.add(row);
    this.#bytes += bytesOf(row);
    this.#save(row);
    try {
      await this.#writer.flush(true);
    } catch (error) {
      throw new StorageError(
        `No node is reachable, and this device could not save the write (${String(error)}). ` +
          `${wasSent ? "The write may still take effect" : "Nothing was written"}; earlier writes are safe. ` +
          "Free disk space or allow this site to store data, then retry.",
      );
    } finally {
      this.#saving.delete(row);
      this.#bytes -= bytesOf(row);
    }
    this.#replace(row.key, this.#replacedBy(row), row);
  }

  /** Adds or updates an entry whose write a node has stored. Nothing is lost if the device cannot save the entry. */
  track(row: Row): void {
    if (!this.#makeRoom(row)) return this.remove(row);
    this.#save(row, true);
    this.#replace(row.key, this.#replacedBy(row), row);
  }

  /** Saves the entry of a call that is still in flight, in case the tab crashes. Returns false if there is no room. */
  saveAhead(row: Row): boolean {
    if (this.#rows.size >= OUTBOX_ROWS_MAX || this.#bytes + bytesOf(row) > OUTBOX_BYTES_MAX) return false;
    this.#save(row);
    this.#writer.flush().catch(() => undefined);
    return true;
  }

  /** Called when a write reaches its quorum. Removes the write's entry, if any, and the entries that it replaces. */
  settle(row: Row): void {
    if (this.#byKey.has(row.key) || this.has(row)) this.#replace(row.key, this.#replacedBy(row));
  }

  refuse(row: Row, refusal: Row["refusal"]): void {
    const refused = { ...row, refusal, heldUntil: undefined };
    this.#save(refused);
    // If the disk fails, it still has the unmarked entry, which the next visit sends again.
    this.#writer.flush(true).catch(() => undefined);
    this.#replace(row.key, [row], refused);
  }

  remove(row: Row): void {
    this.#replace(row.key, [row]);
  }

  /** Returns the device entries that would delete the whole outbox. */
  deletions(): DeviceEntry[] {
    return [...this.#rows.keys()].map((name) => [name, undefined]);
  }

  /** Loads entries from the disk or from another tab. */
  load(entries: readonly DeviceEntry[]): void {
    const keys = new Set<Key>();
    const rows = entries.filter(([name]) => name.startsWith(ROW)) as [string, Row | undefined][];
    for (const [name, row] of rows.sort((a, b) => (a[1]?.at ?? 0) - (b[1]?.at ?? 0))) {
      const before = this.#rows.get(name);
      // This tab's pending changes are newer. An unchanged entry keeps its identity, because it may be in delivery.
      const isSame =
        before?.isStored === row?.isStored &&
        before?.heldUntil === row?.heldUntil &&
        before?.refusal?.message === row?.refusal?.message &&
        before?.write?.actor === row?.write?.actor;
      if (isSame || this.#writer.isPending(name)) continue;
      if (before !== undefined) this.#drop(before);
      if (row !== undefined) this.#add(row);
      const key = (row ?? before)?.key;
      if (key !== undefined) keys.add(key);
    }
    this.count.set(this.#rows.size - this.refused.size);
    if (keys.size > 0) this.#changed([...keys]);
  }

  #replacedBy(row: Row): Row[] {
    const { key, clock, operation } = row;
    const same = this.#rows.get(nameOf(row));
    const rows = same?.refusal ? [same, ...this.rowsOf(key)] : this.rowsOf(key);
    // Among the writes that nodes stored under their own dots, only the latest for each key is tracked.
    return rows.filter((old) => !old.write || old.operation === operation || descends(clock, old.clock));
  }

  #replace(key: Key, old: readonly Row[], row?: Row): void {
    for (const each of old) {
      this.#drop(each);
      if (each.operation !== row?.operation) this.#writer.set(nameOf(each), { isAnnounced: true });
    }
    if (row !== undefined) this.#add(row);
    this.count.set(this.#rows.size - this.refused.size);
    this.#changed([key]);
  }

  #makeRoom(row: Row): boolean {
    const fits = (): boolean => {
      const replaced = this.#replacedBy(row);
      const bytes = replaced.reduce((sum, old) => sum - bytesOf(old), this.#bytes + bytesOf(row));
      return this.#rows.size + this.#saving.size - replaced.length < OUTBOX_ROWS_MAX && bytes <= OUTBOX_BYTES_MAX;
    };
    if (fits()) return true;
    for (const old of this.#rows.values()) {
      if (!old.isStored) continue;
      this.remove(old);
      if (fits()) return true;
    }
    return false;
  }

  #save(row: Row, isOptional = false): void {
    this.#writer.set(nameOf(row), { value: () => row, isAnnounced: true, isOptional });
  }

  #add(row: Row): void {
    this.#rows.set(nameOf(row), row);
    if (row.refusal) this.refused.add(row);
    else this.#byKey.set(row.key, [...this.rowsOf(row.key), row]);
    this.#bytes += bytesOf(row);
  }

  #drop(named: Row): void {
    const row = this.#rows.get(nameOf(named));
    if (row === undefined) return;
    const others = this.rowsOf(row.key).filter((other) => other !== row);
    if (others.length === 0) this.#byKey.delete(row.key);
    else this.#byKey.set(row.key, others);
    this.refused.delete(row);
    this.#rows.delete(nameOf(row));
    this.#bytes -= bytesOf(row);
  }
}
