/**
 * The result of a disk read can reach the page after a later change has. Loading it would bring back an outbox entry
 * that is gone. No tab would announce its removal again, so later writes of its key could wait behind it for ever.
 */

import type { DeviceEntry } from "../../host/driver/device-disk.ts";

export class OvertakenReads {
  /** For each read in flight, the names that have changed since it began. */
  readonly #reads = new Set<Set<string>>();

  /** This tab writes these entries, or another tab has announced them. */
  onChange(entries: readonly DeviceEntry[]): void {
    for (const changed of this.#reads) for (const [name] of entries) changed.add(name);
  }

  /** Calls `load` with the entries that are still current. */
  async load(reading: Promise<DeviceEntry[]>, load: (entries: DeviceEntry[]) => void): Promise<void> {
    const changed = new Set<string>();
    this.#reads.add(changed);
    try {
      load((await reading).filter(([name]) => !changed.has(name)));
    } finally {
      this.#reads.delete(changed);
    }
  }
}
