/** The disk of a mailbox in memory, for the test cluster and the simulator. */

import type { Slot } from "./mailbox-messages.ts";
import type { Box, BoxStore } from "./mailboxes.ts";

export interface StoredBox {
  readonly box: Box;
  readonly slots: ReadonlyMap<number, Uint8Array>;
}

export class MemoryBoxes implements BoxStore {
  /** An entry is replaced and never changed, so a copy of this map is a backup. */
  entries = new Map<string, StoredBox>();

  list(): [string, Box][] {
    return [...this.entries].map(([id, { box }]) => [id, box]);
  }

  box(id: string): Box | undefined {
    return this.entries.get(id)?.box;
  }

  slot(id: string, slot: number): Uint8Array | undefined {
    return this.entries.get(id)?.slots.get(slot);
  }

  save(id: string, box: Box, changed: readonly Slot[] = [], isWhole = false): void {
    const slots = new Map(isWhole ? [] : this.entries.get(id)?.slots);
    for (const { slot, bytes } of changed)
      if (bytes.length > 0) slots.set(slot, bytes);
      else slots.delete(slot);
    this.entries.set(id, { box, slots });
  }

  remove(id: string): void {
    this.entries.delete(id);
  }
}
