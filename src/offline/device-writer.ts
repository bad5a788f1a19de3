/**
 * Gathers the changes of the cache and the outbox into transactions of the device's disk. A change that a caller waits
 * for is written at once. The others wait for WRITE_BEHIND_MS, so that a busy page pays for few transactions.
 */

import type { Millis } from "../core/protocol/identifiers.ts";
import type { DeviceDisk, DeviceEntry } from "../driver/device-disk.ts";
import type { Clock } from "../driver/ports.ts";

const WRITE_BEHIND_MS: Millis = 200;

type Disk = Pick<DeviceDisk, "write" | "announce">;

export interface Change {
  /** Makes the value when it is written, so that a record which changes often is encoded once. Omit it to delete. */
  readonly value?: () => unknown;
  /** The other tabs of the browser are told. */
  readonly isAnnounced?: boolean;
  /** It may be left out if the disk is full. */
  readonly isOptional?: boolean;
}

export class DeviceWriter {
  readonly #clock: Pick<Clock, "after">;
  readonly #makeRoom: () => void;
  readonly #changes = new Map<string, Change>();
  #disk: Disk | undefined;
  #cancelTimer: (() => void) | undefined;
  #next: Promise<void> | undefined;
  #isStrict = false;

  /** `makeRoom` is called when the disk has refused a change that is not optional. It deletes what can be spared. */
  constructor(clock: Pick<Clock, "after">, makeRoom: () => void) {
    this.#clock = clock;
    this.#makeRoom = makeRoom;
  }

  open(disk: Disk): void {
    this.#disk = disk;
  }

  /** Whether the disk does not have the latest value of this name yet. */
  isPending(name: string): boolean {
    return this.#changes.has(name);
  }

  set(name: string, change: Change): void {
    if (this.#disk === undefined) return;
    const isAnnounced = change.isAnnounced === true || this.#changes.get(name)?.isAnnounced === true;
    this.#changes.set(name, { ...change, isAnnounced });
    // A lost change costs a cached record, or the repeat of a write that has already arrived.
    this.#cancelTimer ??= this.#clock.after(WRITE_BEHIND_MS, () => void this.flush().catch(() => undefined));
  }

  /** Resolves when the disk has all changes so far. The calls of one turn share a transaction. */
  flush(isStrict = false): Promise<void> {
    this.#isStrict ||= isStrict;
    return (this.#next ??= Promise.resolve().then(() => this.#commit()));
  }

  /** Starts to write what is pending in this very task, because the page may be gone after it. */
  close(): void {
    const changes = this.#take();
    if (changes.length > 0) {
      const writing = this.#disk?.write(changes.map(entryOf), false);
      writing?.catch(() => undefined);
      this.#announce(changes);
    }
    this.#disk = undefined;
  }

  /** Drops what is pending, and writes nothing more. */
  abandon(): void {
    this.#take();
    this.#disk = undefined;
  }

  async #commit(): Promise<void> {
    const [disk, changes, isStrict] = [this.#disk, this.#take(), this.#isStrict];
    this.#next = undefined;
    this.#isStrict = false;
    if (disk === undefined) throw new Error("the database is closed or was deleted");
    if (changes.length === 0) return;
    try {
      await disk.write(changes.map(entryOf), isStrict);
    } catch {
      await this.#commitNeeded(disk, changes, isStrict);
    }
    this.#announce(changes);
  }

  /** Deletes come first and alone, because a full disk refuses a whole transaction that adds anything. */
  async #commitNeeded(disk: Disk, changes: readonly [string, Change][], isStrict: boolean): Promise<void> {
    const isNeeded = ([, { value, isOptional }]: [string, Change]) => value !== undefined && isOptional !== true;
    const needed = changes.filter(isNeeded);
    if (needed.length > 0) this.#makeRoom();
    // An optional value that is left out must not leave its older version behind.
    const spared = [...changes, ...this.#changes].filter((change) => !isNeeded(change));
    await disk.write(
      spared.map(([name]) => [name, undefined]),
      false,
    );
    if (needed.length > 0) await disk.write(needed.map(entryOf), isStrict);
  }

  #take(): [string, Change][] {
    const changes = [...this.#changes];
    this.#changes.clear();
    this.#cancelTimer?.();
    this.#cancelTimer = undefined;
    return changes;
  }

  #announce(changes: readonly [string, Change][]): void {
    const announced = changes.filter(([, { isAnnounced }]) => isAnnounced);
    if (announced.length > 0) this.#disk?.announce(announced.map(entryOf));
  }
}

function entryOf([name, { value }]: [string, Change]): DeviceEntry {
  return [name, value?.()];
}
