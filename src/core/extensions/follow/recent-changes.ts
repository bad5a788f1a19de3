/**
 * The keys of one window that have changed recently, without their values. A follower's position is answered from here,
 * so neither the cost nor the result depends on writes to other windows.
 *
 * Limit: CHANGES_MAX keys. A follower that is further behind lists the window again.
 */

import type { Key } from "../../dynamo/protocol/identifiers.ts";
import type { LogPosition, LoggedChange } from "../../dynamo/repair/write-log.ts";

const CHANGES_MAX = 65_536;

/** Stands for a record whose store has failed, and which may be on the disk or not. A follower fetches such a key. */
export const UNCERTAIN_DIGEST = 1;

export interface Change extends LoggedChange {
  readonly position: LogPosition;
}

export class RecentChanges<Entry extends Change = Change> {
  /** Each key's latest change, ordered by position. */
  readonly entries = new Map<Key, Entry>();
  /** All changes after this position are known. */
  floor: LogPosition;
  latest: LogPosition = 0;

  constructor(floor: LogPosition) {
    this.floor = floor;
  }

  add(change: Entry): void {
    this.entries.delete(change.key);
    this.entries.set(change.key, change);
    this.latest = change.position;
    if (this.entries.size > CHANGES_MAX) this.dropUpTo((this.floor + this.latest) / 2);
  }

  /** The first `countMax` changes after the position that pass the filter; undefined if some have been dropped. */
  since(position: LogPosition, countMax: number, isWanted: (key: Key) => boolean): Entry[] | undefined {
    if (position < this.floor) return undefined;
    const found: Entry[] = [];
    if (position < this.latest)
      for (const change of this.entries.values())
        if (change.position > position && isWanted(change.key) && found.push(change) === countMax) break;
    return found;
  }

  dropUpTo(limit: LogPosition): void {
    for (const { key, position } of this.entries.values()) {
      if (position > limit && this.entries.size <= CHANGES_MAX) return;
      this.entries.delete(key);
      this.floor = position;
    }
  }
}
