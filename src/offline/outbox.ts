/**
 * This browser's writes that have not reached their quorum; `outbox-row.ts` describes the entries.
 *
 * A later write replaces any entry that it has seen, so a key that is edited repeatedly has only one entry. The entry
 * of a call that is still in flight replaces none yet, because the call may fail.
 *
 * A refused entry keeps its name on disk, so that one atomic write marks it. It counts toward the limits, but
 * is neither shown nor sent.
 *
 * Limits: OUTBOX_ROWS_MAX entries and OUTBOX_BYTES_MAX bytes. To make room, entries that a node has stored give up
 * their values, oldest first, and are evicted only if there are too many entries.
 */

import { OutboxFullError, StorageError } from "../base/errors.ts";
import type { Generation } from "../core/forgetting/horizon.ts";
import type { Key, Millis, OperationId } from "../core/protocol/identifiers.ts";
import { type DvvSet, EMPTY, clocksEqual, descends, sync } from "../core/replica/dvvset.ts";
import type { DeviceEntry } from "../driver/device-disk.ts";
import { LiveSource } from "../store/live.ts";
import { hasBirthBelow } from "./dated-bases.ts";
import { inherit } from "./dated-rows.ts";
import { DeferredDrafts } from "./deferred-drafts.ts";
import type { DeviceWriter } from "./device-writer.ts";
import { Holds, type HoldsHost } from "./holds.ts";
import { ROW, type Row, UNSENT, asStored, fromDisk, nameOf, recordOf, released, toDisk } from "./outbox-row.ts";

export { type Origin, ROW, type Row } from "./outbox-row.ts";

export const OUTBOX_ROWS_MAX = 10_000;
export const OUTBOX_BYTES_MAX = 32 * 2 ** 20;
/** Other tabs are told of a call's entry after this delay. Most calls end sooner, and need not disturb them. */
const ANNOUNCE_MS: Millis = 100;

const bytesOf = ({ key, write }: Row): number => key.length + (write?.value?.length ?? 0);

export class Outbox {
  readonly count = new LiveSource(0, "live");
  readonly refused = new Set<Row>();
  readonly holds: Holds;
  readonly deferred: DeferredDrafts;
  readonly #host: HoldsHost;
  readonly #writer: DeviceWriter;
  readonly #changed: (keys: readonly Key[]) => void;
  /** The entries by name, oldest first. */
  readonly #rows = new Map<string, Row>();
  readonly #byKey = new Map<Key, readonly Row[]>();
  /** The held entries that other tabs have not been told of. */
  readonly #unannounced = new Set<Row>();
  /** The names of held entries that neither the disk nor another tab has been given, so that no delete is needed. */
  readonly #unwritten = new Set<string>();
  #cancelAnnouncing: (() => void) | undefined;
  /** The number of new entries that are being written to disk. They already count toward the limits. */
  #saving = 0;
  #bytes = 0;
  #calls = 0;
  #onServer = 0;

  constructor(host: HoldsHost, writer: DeviceWriter, changed: (keys: readonly Key[]) => void) {
    this.holds = new Holds(host, writer);
    this.deferred = new DeferredDrafts(host, (row) => this.#saveDraft(row, false));
    this.#host = host;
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

  /** Whether other tabs may be showing this entry. */
  isAnnounced(row: Row): boolean {
    return !this.#unannounced.has(row) && !this.deferred.has(row);
  }

  /** Returns the record as it will be once the key's entries, or the given ones, have been delivered. */
  over(key: Key, set: DvvSet, rows = this.rowsOf(key)): DvvSet {
    if (rows.length === 0) return set;
    // Successive drafts cover each other, so going backwards skips nearly all of them.
    const isIn = (merged: DvvSet, row: Row) => row.write === undefined || descends(merged.clock, row.clock);
    return sync(
      set,
      rows.reduceRight((merged, row) => (isIn(merged, row) ? merged : sync(merged, recordOf(row))), EMPTY),
    );
  }

  /**
   * Adds the entry of a call that is in flight in place of `former`, and starts to save it. Returns false, and changes
   * nothing, if that is not possible.
   */
  hold(row: Row, former?: Row): boolean {
    const replaced = former === undefined ? [] : [former];
    const name = nameOf(row);
    // A refused entry of the same write must outlast this call.
    if (this.#rows.get(name)?.refusal !== undefined || !this.#makeRoom(row, () => replaced)) return false;
    const isAnnounced = former !== undefined && this.isAnnounced(former);
    if (!this.#rows.has(name) && !this.#writer.isPending(name)) this.#unwritten.add(name);
    if (!this.#unwritten.has(name) || !this.deferred.defer(row, former)) this.#saveDraft(row, isAnnounced);
    this.holds.add(row);
    this.#replace(row.key, replaced, row);
    return true;
  }

  /** Adds a write that no node is known to have. Resolves once the write would survive closing this tab. */
  async queue(row: Row, wasSent: boolean): Promise<void> {
    if (!this.#makeRoom(row)) throw new OutboxFullError(OUTBOX_ROWS_MAX, OUTBOX_BYTES_MAX, wasSent);
    inherit(row, this.#replacedBy(row));
    const [count, bytes] = this.has(row) ? [0, 0] : [1, bytesOf(row)];
    this.#saving += count;
    this.#bytes += bytes;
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
      this.#saving -= count;
      this.#bytes -= bytes;
    }
    if (row.holder !== undefined && this.#writer.isOpen) this.holds.add(row);
    this.#replace(row.key, this.#replacedBy(row), row);
  }

  /** Adds or updates an entry whose write a node has stored. Nothing is lost if the device cannot save the entry. */
  track(row: Row): void {
    if (!this.#makeRoom(row)) return this.remove(row);
    inherit(row, this.#replacedBy(row));
    const draft = this.#rows.get(nameOf(row));
    // The call is about to resolve. If this page then crashed, the other tabs would not count the write.
    if (draft !== undefined && !this.isAnnounced(draft) && row.isOnServer !== true)
      this.#writer.announce([[nameOf(row), toDisk(row)]]);
    this.#save(row, true);
    this.#replace(row.key, this.#replacedBy(row), row);
    // The disk must not keep the value of an entry that may no longer be sent.
    if (row.write === undefined) this.#writer.flushSoon();
  }

  /** Puts `row` in the place of an entry, as a different form of the same write. */
  amend(former: Row, row: Row): void {
    this.#save(row);
    this.#replace(row.key, [former], row);
    this.#writer.flushSoon();
  }

  /** Notes that the write may be sent from now on. Resolves when the disk has stored or rejected the stamp. */
  stamp(row: Row, since: Generation): Promise<void> {
    row.since = since;
    if (this.#rows.get(nameOf(row)) !== row) return Promise.resolve();
    this.#save(row);
    // A disk that is full must not keep the outbox from being delivered, which is what makes room on it.
    return this.#writer.flush(true).catch(() => undefined);
  }

  /** A `Restamped` for this entry, whose only attempt was refused. */
  restamp(row: Row, since: Generation): boolean {
    // The entry counts as unsent again, so that its own old actors are replaced, and its context is checked.
    const isOld = hasBirthBelow(row.write, since);
    void this.stamp(row, isOld ? UNSENT : since);
    return !isOld;
  }

  /** Called when a write reaches its quorum. Removes the write's entry, if any, and the entries that it replaces. */
  settle(row: Row): void {
    this.deferred.onAcknowledged(row);
    if (this.#byKey.has(row.key) || this.has(row)) this.#replace(row.key, this.#replacedBy(row));
  }

  refuse(row: Row, refusal: Row["refusal"]): void {
    const refused = { ...released(row), isStored: false, refusal };
    this.#save(refused);
    // If the disk fails, it still has the unmarked entry, which the next visit sends again.
    this.#writer.flush(true).catch(() => undefined);
    this.#replace(row.key, [row], refused);
  }

  remove(row: Row): void {
    this.#replace(row.key, [row]);
  }

  /** Removes the entry of a call that has failed. The disk follows at once, or the next visit would send the write. */
  withdraw(row: Row): void {
    this.remove(row);
    // A deferred draft may be the successor of this one.
    this.deferred.saveAll();
    this.#writer.flushSoon();
  }

  /** Leaves the entries that this tab holds to the other tabs, and to the next visit. */
  close(): void {
    this.deferred.saveAll();
    this.#announce();
    this.holds.end();
  }

  /** Counts a write that has no entry, such as a file that is still being read, until the result is called. */
  countCall(): () => void {
    let isCounted = true;
    this.#calls++;
    this.#recount();
    return () => {
      if (isCounted) this.#calls--;
      isCounted = false;
      this.#recount();
    };
  }

  /** Returns the device entries that would delete the whole outbox. */
  deletions(): DeviceEntry[] {
    return [...this.#rows.keys()].map((name) => [name, undefined]);
  }

  /** Loads entries from the disk or from another tab. */
  load(entries: readonly DeviceEntry[]): void {
    // The entries of a tab whose lease has ended can be sent now.
    const keys = new Set<Key>();
    for (const node of this.holds.load(entries))
      for (const { key, holder } of this.#rows.values()) if (holder === node) keys.add(key);
    const saved = entries.filter(([name]) => name.startsWith(ROW)) as [string, Row | undefined][];
    const rows = saved.map(([name, row]) => [name, row && fromDisk(row)] as const);
    for (const [name, row] of rows.sort((a, b) => (a[1]?.at ?? 0) - (b[1]?.at ?? 0))) {
      const before = this.#rows.get(name);
      // Another tab has sent the entry, or has stamped its only attempt again.
      if (before !== undefined && row?.since !== undefined && row.since !== UNSENT && isSame(before, row))
        before.since = before.since === UNSENT ? row.since : Math.max(before.since ?? 0, row.since);
      // This tab's pending changes are newer. An unchanged entry keeps its identity, because it may be in delivery.
      if (isSame(before, row) || this.#writer.isPending(name)) continue;
      // Two tabs are making the same write, such as the same `create`. Each goes on with its own entry.
      if (before !== undefined && row?.heldUntil !== undefined && this.holds.isOwn(before)) continue;
      if (before !== undefined) this.#drop(before);
      if (row !== undefined) this.#add(row);
      const key = (row ?? before)?.key;
      if (key !== undefined) keys.add(key);
    }
    this.#recount();
    if (keys.size > 0) this.#changed([...keys]);
  }

  #recount(): void {
    this.count.set(this.#rows.size - this.refused.size - this.#onServer + this.#calls);
  }

  #replacedBy(row: Row): Row[] {
    const { key, clock, operation } = row;
    const same = this.#rows.get(nameOf(row));
    const rows = same?.refusal ? [same, ...this.rowsOf(key)] : this.rowsOf(key);
    return rows.filter((old) => {
      if (old.operation === operation) return true;
      // Another call of this tab ends its own entry.
      if (old.heldUntil !== undefined && this.holds.isOwn(old)) return false;
      // Among the writes that nodes stored under their own dots, only the latest for each key is tracked.
      return !old.write || descends(clock, old.clock);
    });
  }

  #replace(key: Key, old: readonly Row[], row?: Row): void {
    const wasAnnounced = old.some((each) => each.operation !== row?.operation && this.isAnnounced(each));
    for (const each of old) {
      const name = nameOf(each);
      this.#drop(each);
      if (each.operation === row?.operation) continue;
      if (this.#unwritten.delete(name)) this.#writer.cancel(name);
      else this.#writer.set(name, { isAnnounced: true });
    }
    if (row !== undefined) this.#add(row);
    // Other tabs must hear of the entries that remain before they hear of the removal, or they would count none.
    if (wasAnnounced && this.#unannounced.size > 0) this.#announce();
    this.#recount();
    this.#changed([key]);
  }

  #makeRoom(row: Row, replacedBy = () => this.#replacedBy(row)): boolean {
    const excess = () => {
      const replaced = replacedBy();
      const bytes = replaced.reduce((sum, old) => sum - bytesOf(old), this.#bytes + bytesOf(row));
      if (this.#rows.size + this.#saving - replaced.length >= OUTBOX_ROWS_MAX) return "entries";
      return bytes > OUTBOX_BYTES_MAX ? "bytes" : undefined;
    };
    let over = excess();
    for (const old of over === undefined ? [] : this.#rows.values()) {
      if (!old.isStored) continue;
      if (over === "entries") this.remove(old);
      else if (old.write !== undefined) this.amend(old, asStored(old, false));
      over = excess();
      if (over === undefined) break;
    }
    return over === undefined;
  }

  #saveDraft(row: Row, isAnnounced: boolean): void {
    const name = nameOf(row);
    this.#writer.set(name, { value: () => (this.#unwritten.delete(name), toDisk(row)), isAnnounced });
    if (!isAnnounced) this.#unannounced.add(row);
    this.#cancelAnnouncing ??= this.#host.after(ANNOUNCE_MS, () => this.#announce());
    this.#writer.flushSoon();
  }

  #save(row: Row, isOptional = false): void {
    const name = nameOf(row);
    this.deferred.delete(this.#rows.get(name)!);
    this.#unwritten.delete(name);
    // The earlier form of the entry must not be announced after this one.
    this.#unannounced.delete(this.#rows.get(name)!);
    this.#writer.set(name, { value: () => toDisk(row), isAnnounced: true, isOptional });
  }

  #announce(): void {
    this.#cancelAnnouncing?.();
    this.#cancelAnnouncing = undefined;
    const entries = [...this.#unannounced].map((row): DeviceEntry => [nameOf(row), toDisk(row)]);
    this.#unannounced.clear();
    for (const [name] of entries) this.#unwritten.delete(name);
    this.#writer.announce(entries);
  }

  #add(row: Row): void {
    this.#rows.set(nameOf(row), row);
    if (row.refusal) this.refused.add(row);
    else this.#byKey.set(row.key, [...this.rowsOf(row.key), row]);
    if (row.isOnServer && !row.refusal) this.#onServer++;
    this.#bytes += bytesOf(row);
  }

  #drop(named: Row): void {
    const row = this.#rows.get(nameOf(named));
    if (row === undefined) return;
    const others = this.rowsOf(row.key).filter((other) => other !== row);
    if (others.length === 0) this.#byKey.delete(row.key);
    else this.#byKey.set(row.key, others);
    this.refused.delete(row);
    this.holds.delete(row);
    this.deferred.delete(row);
    this.#unannounced.delete(row);
    this.#rows.delete(nameOf(row));
    if (row.isOnServer && !row.refusal) this.#onServer--;
    this.#bytes -= bytesOf(row);
  }
}

function isSame(a: Row | undefined, b: Row | undefined): boolean {
  if (a === undefined || b === undefined) return a === b;
  const fields = ["isStored", "isOnServer", "holder", "heldUntil", "guess", "clearsUntil", "sentAt"] as const;
  return (
    fields.every((field) => a[field] === b[field]) &&
    a.refusal?.message === b.refusal?.message &&
    a.write?.actor === b.write?.actor &&
    String(a.steps?.map(({ actor }) => actor)) === String(b.steps?.map(({ actor }) => actor)) &&
    a.file?.isUncut === b.file?.isUncut &&
    clocksEqual(a.clock, b.clock)
  );
}
