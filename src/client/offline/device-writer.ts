/**
 * Batches changes to the cache and the outbox into transactions on the device's disk. A change that a caller waits for
 * is written immediately. Other changes wait for WRITE_BEHIND_MS, so that a busy page needs few transactions.
 */

import type { Millis } from "../../core/dynamo/protocol/identifiers.ts";
import { type DeviceDisk, type DeviceEntry, LostDatabaseError } from "../../host/driver/device-disk.ts";
import type { Clock } from "../../host/driver/ports.ts";

const WRITE_BEHIND_MS: Millis = 200;

type Disk = Pick<DeviceDisk, "write" | "announce">;

export interface Change {
  /** Computes the value at write time, so that a frequently changing record is encoded once. Omit it to delete. */
  readonly value?: () => unknown;
  /** Whether to notify the browser's other tabs of the change. */
  readonly isAnnounced?: boolean;
  /** Whether the change may be dropped if the disk is full. */
  readonly isOptional?: boolean;
  /** Called if an optional change has been dropped. */
  readonly onDropped?: () => void;
  /** Whether this deletes an entry in favour of another, so that a full disk must make both changes or neither. */
  readonly isReplaced?: boolean;
  /** Whether the change is only announced, in its place among the others, and not written. */
  readonly isUnsaved?: boolean;
}

export class DeviceWriter {
  readonly #clock: Pick<Clock, "after">;
  readonly #makeRoom: () => void;
  readonly #changes = new Map<string, Change>();
  /** The changes of the transactions in flight. */
  readonly #writing = new Set<Map<string, Change>>();
  #disk: Disk | undefined;
  #cancelTimer: (() => void) | undefined;
  #next: Promise<void> | undefined;
  #last: Promise<void> | undefined;
  #isStrict = false;
  /** The transaction that `flushSoon` has started, and whether another must follow it. */
  #soon: "writing" | "due" | undefined;
  #writingSoon: Promise<void> | undefined;

  /** `makeRoom` is called when the disk rejects a required change. It should delete expendable data. */
  constructor(clock: Pick<Clock, "after">, makeRoom: () => void) {
    this.#clock = clock;
    this.#makeRoom = makeRoom;
  }

  open(disk: Disk): void {
    this.#disk = disk;
  }

  get isOpen(): boolean {
    return this.#disk !== undefined;
  }

  /** The number of changes that are waiting or being written. */
  get backlog(): number {
    return [...this.#writing].reduce((sum, { size }) => sum + size, this.#changes.size);
  }

  /** Whether the latest value for this name has not been written to disk yet. */
  isPending(name: string): boolean {
    for (const changes of this.#writing) if (changes.has(name)) return true;
    return this.#changes.has(name);
  }

  set(name: string, change: Change): void {
    if (this.#disk === undefined) return;
    const inherits = change.isAnnounced !== true && this.#changes.get(name)?.isAnnounced === true;
    this.#changes.set(name, inherits ? { ...change, isAnnounced: true } : change);
    // Failures are ignored: a lost change only costs a cached record, or resends a write that has already arrived.
    this.#cancelTimer ??= this.#clock.after(WRITE_BEHIND_MS, () => void this.flush().catch(() => undefined));
  }

  /** Forgets the pending change of this name. */
  cancel(name: string): void {
    this.#changes.delete(name);
  }

  /** Tells the other tabs of entries without writing them. */
  announce(entries: readonly DeviceEntry[]): void {
    if (entries.length > 0) this.#disk?.announce(entries);
  }

  /**
   * Writes the changes so far without the usual delay. Only one such transaction is in flight, and the changes that are
   * made meanwhile share the next one (group commit).
   */
  flushSoon(): void {
    if (this.#soon !== undefined) return void (this.#soon = "due");
    this.#soon = "writing";
    const next = (): void => {
      const isDue = this.#soon === "due" && this.#changes.size > 0;
      this.#soon = undefined;
      if (isDue) this.flushSoon();
    };
    this.#writingSoon = this.flush().then(next, next);
  }

  /** Resolves when the disk has stored or rejected what `flushSoon` has been called for. Starts no transaction. */
  async flushedSoon(): Promise<void> {
    const isDue = this.#soon === "due";
    await this.#writingSoon;
    if (isDue) await this.#writingSoon;
  }

  /** Resolves when all changes so far are on disk. Calls made in the same turn share a transaction. */
  flush(isStrict = false): Promise<void> {
    this.#isStrict ||= isStrict;
    return (this.#next ??= Promise.resolve().then(() => (this.#last = this.#commit())));
  }

  /** Starts writing the pending changes within the current task, because the page may be gone afterwards. */
  close(): void {
    // These complete after the page has gone, and the other tabs would never hear of them.
    for (const changes of this.#writing) this.#announce([...changes]);
    const changes = this.#take();
    if (changes.length > 0) {
      const writing = this.#disk?.write(savedOf(changes), false);
      writing?.catch(() => undefined);
      this.#announce(changes);
    }
    this.#disk = undefined;
  }

  /** Discards the pending changes and stops writing. */
  abandon(): void {
    this.#take();
    this.#disk = undefined;
  }

  async #commit(): Promise<void> {
    const disk = this.#disk;
    const changes = this.#take();
    const isStrict = this.#isStrict;
    this.#next = undefined;
    this.#isStrict = false;
    if (disk === undefined) throw new LostDatabaseError("the database is closed or was deleted");
    // An earlier transaction may have taken the changes, and still be in flight.
    if (changes.length === 0) return this.#last?.catch(() => undefined);
    const writing = new Map(changes);
    this.#writing.add(writing);
    try {
      await disk.write(savedOf(changes), isStrict);
    } catch (error) {
      // Making room would only cost the cache, which the page still has in memory.
      if (error instanceof LostDatabaseError) throw error;
      await this.#commitNeeded(disk, changes, isStrict);
    } finally {
      this.#writing.delete(writing);
    }
    this.#announce(changes);
  }

  /** Deletes go first, in their own transaction, because a full disk rejects any transaction that adds data. */
  async #commitNeeded(disk: Disk, changes: readonly [string, Change][], isStrict: boolean): Promise<void> {
    const isNeeded = ([, { value, isOptional, isReplaced }]: [string, Change]) =>
      isReplaced === true || (value !== undefined && isOptional !== true);
    const needed = changes.filter(isNeeded);
    if (needed.length > 0) this.#makeRoom();
    for (const [, { onDropped }] of changes) onDropped?.();
    // When an optional value is dropped, its older version must be deleted too.
    const spared = [...changes, ...this.#changes].filter((change) => !isNeeded(change));
    await disk.write(
      spared.map(([name]) => [name, undefined]),
      false,
    );
    if (needed.length === 0) return;
    await disk.write(needed.map(entryOf), isStrict).catch((error: unknown) => {
      // Other tabs would go on waiting behind the deleted entries.
      this.#announce(changes.filter((change) => !isNeeded(change)));
      throw error;
    });
  }

  #take(): [string, Change][] {
    const changes = [...this.#changes];
    this.#changes.clear();
    this.#cancelTimer?.();
    this.#cancelTimer = undefined;
    return changes;
  }

  #announce(changes: readonly [string, Change][]): void {
    this.announce(changes.filter(([, { isAnnounced }]) => isAnnounced).map(entryOf));
  }
}

function savedOf(changes: readonly [string, Change][]): DeviceEntry[] {
  return changes.filter(([, { isUnsaved }]) => isUnsaved !== true).map(entryOf);
}

function entryOf([name, { value }]: [string, Change]): DeviceEntry {
  return [name, value?.()];
}
