/**
 * What the device remembers of one cart: the versions last shown, and the changes that the store may not have.
 *
 * All tabs of a browser overwrite the shown versions. A change therefore has a record of its own until it is confirmed
 * or replaced, so that another tab cannot erase the only copy.
 */

import { type StoredVersion, stored } from "./cart-versions.ts";
import type { DeviceDisk } from "./device-disk.ts";

export class RememberedCart {
  readonly #disk: DeviceDisk;
  readonly #id: string;
  readonly #changePrefix: string;
  /** The operations of the changes that this page has stored or found. */
  readonly #changes = new Set<string>();

  constructor(disk: DeviceDisk, id: string) {
    this.#disk = disk;
    this.#id = id;
    this.#changePrefix = `own-change/${JSON.stringify(id)}/`;
  }

  /** `unconfirmed` is the operation of the device's last change, unless that has been confirmed. */
  async read(): Promise<{ versions: StoredVersion[]; unconfirmed: string | undefined }> {
    const [shown = [], changes, unconfirmed] = await Promise.all([
      this.#disk.read<StoredVersion[]>(`cart/${this.#id}`),
      this.#disk.readAll<StoredVersion>(this.#changePrefix),
      this.#disk.read<string>(`unconfirmed/${this.#id}`),
    ]);
    for (const { operation } of changes) this.#changes.add(operation);
    return { versions: [...shown, ...changes], unconfirmed };
  }

  /** `last` is this page's last change. Returns false if the storage is full or blocked. */
  write(shown: readonly StoredVersion[], last: StoredVersion | undefined, isConfirmed: boolean): Promise<boolean> {
    const values: Record<string, unknown> = { [`cart/${this.#id}`]: shown.map(stored) };
    if (last !== undefined) {
      values[`unconfirmed/${this.#id}`] = isConfirmed ? undefined : last.operation;
      this.#changes.add(last.operation);
    }
    for (const operation of this.#changes) {
      // A version has dots once it has been read from the store.
      const unsent = shown.find((version) => version.operation === operation && version.dots.length === 0);
      const isKept = unsent !== undefined && !(isConfirmed && operation === last?.operation);
      values[this.#changePrefix + operation] = isKept ? stored(unsent) : undefined;
      if (!isKept) this.#changes.delete(operation);
    }
    return this.#disk.write(values);
  }
}
