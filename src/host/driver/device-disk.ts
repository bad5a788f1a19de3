/**
 * The storage port for the cache and the outbox: named values shared by all tabs of a browser, separate from the disks
 * of their nodes. `host/browser/device-database.ts` implements it on IndexedDB, and `MemoryDevice` implements it for
 * tests.
 */

import { StorageError } from "../../base/errors.ts";

/** A name and its plain data. In a write, undefined deletes the name. */
export type DeviceEntry = readonly [name: string, value: unknown];

/**
 * The value of a name that ends with this is a Blob. It is read only by its full name, and its write is neither atomic
 * nor ordered with those of other names.
 */
export const BLOB = "\0blob";

/** Names with this prefix sort after the range of `read("")`, so no release loads them when a store opens. */
export const UNLISTED = "\uffff\uffff";

export const RELOAD = "Reload the page.";
const MAKE_ROOM =
  "Free disk space or allow this site to store data, then retry. If the error persists, reload the page.";

/** The page cannot use the device's database any more. Retrying does not help, and neither does free disk space. */
export class LostDatabaseError extends Error {
  override readonly name = "LostDatabaseError";
  /** True for a write that the browser has begun and never answered. */
  mayTakeEffect = false;
}

/** What the caller should do after the device's disk has failed with this error. */
export function adviceAfter(error: unknown, otherwise = MAKE_ROOM): string {
  return error instanceof LostDatabaseError ? RELOAD : otherwise;
}

export interface DeviceListener {
  /** Another tab has announced these changes. */
  changed(entries: readonly DeviceEntry[]): void;
  /** `forgetCluster`, a script or the user has deleted everything. Later writes are rejected. */
  forgotten(): void;
  /** The browser's database has stopped working for this page, or works again. */
  lost?(isLost: boolean): void;
  /** A later release has upgraded the database, so this page cannot use it any more. May be called repeatedly. */
  outdated?(): void;
}

/** Passes plain data from a page to the next page of its tab. It may be lost, but never reaches two pages. */
export interface Handover {
  leave(value: unknown): void;
  /** Resolves with what the previous page has left, or undefined. Never rejects. */
  take(): Promise<unknown>;
}

export interface DeviceDisk {
  readonly handover?: Handover;
  open(listener: DeviceListener): void;
  /**
   * The entries whose names begin with the prefix, except those that continue with U+FFFF twice. With `isNamesOnly`,
   * all values are null, and the names of Blobs are listed too if the prefix begins with UNLISTED.
   */
  read(prefix: string, isNamesOnly?: boolean): Promise<DeviceEntry[]>;
  /** Writes all entries or none, after all earlier writes. A strict write survives a power failure. */
  write(entries: readonly DeviceEntry[], isStrict: boolean): Promise<void>;
  /** Notifies the other open tabs of these changes. */
  announce(entries: readonly DeviceEntry[]): void;
  /** Writes that are already in flight still complete. */
  close(): void;
}

/** An in-memory browser profile. Each store that runs in the profile gets its own `disk()`. */
export class MemoryDevice {
  readonly values = new Map<string, unknown>();
  /** While true, any write that adds data is rejected. */
  isFull = false;
  readonly #listeners = new Set<DeviceListener>();
  readonly #left = new Map<number, unknown>();

  /** Successive stores with the same `tab` are like the pages of one tab. */
  disk(tab?: number): DeviceDisk {
    let own: DeviceListener | undefined;
    return {
      ...(tab !== undefined && { handover: this.#handoverOf(tab) }),
      open: (listener) => void this.#listeners.add((own = listener)),
      read: async (prefix, isNamesOnly) => {
        const entries = [...this.values].filter(([name]) => name >= prefix && name <= `${prefix}\uffff\uffff`);
        return isNamesOnly ? entries.map(([name]) => [name, null]) : structuredClone(entries);
      },
      write: async (entries) => {
        if (this.isFull && entries.some(([, value]) => value !== undefined))
          throw new StorageError("The disk is full.");
        for (const [name, value] of structuredClone(entries))
          if (value === undefined) this.values.delete(name);
          else this.values.set(name, value);
      },
      announce: (entries) => {
        for (const listener of this.#listeners) if (listener !== own) listener.changed(structuredClone(entries));
      },
      close: () => void this.#listeners.delete(own!),
    };
  }

  #handoverOf(tab: number): Handover {
    return {
      leave: (value) => void this.#left.set(tab, structuredClone(value)),
      take: async () => {
        const value = this.#left.get(tab);
        this.#left.delete(tab);
        return value;
      },
    };
  }
}
