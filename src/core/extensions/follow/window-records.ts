/**
 * A follower's records for the keys in its window, and which of them have not been delivered to the caller yet.
 *
 * A window with a `limit` is unbounded until that many non-deleted keys are known. After that its end only moves
 * towards its start, so a member that has sent everything up to the end never has to be asked for more. If deletes
 * leave too few keys, the caller starts following again.
 */

import { assert } from "../../../base/assert.ts";
import type { Generation } from "../../dynamo/horizon/horizon.ts";
import { pruned } from "../../dynamo/horizon/markers.ts";
import type { Key } from "../../dynamo/protocol/identifiers.ts";
import { type DvvSet, EMPTY, equal, isDeleted, sync } from "../../dynamo/replica/dvvset.ts";
import {
  type Followed,
  type KeyWindow,
  type KeyedRecord,
  type WantedKeys,
  contains,
  isBeyond,
  sortIn,
} from "./followed.ts";

export class WindowRecords implements KeyWindow {
  readonly prefix: string;
  readonly isOneKey: boolean;
  readonly after: Key | undefined;
  readonly reverse: boolean;
  readonly limit: number | undefined;
  readonly omitsDeleted: boolean;
  /** Whether listings are asked to leave out deleted keys now. */
  isOmitting = false;
  until: Key | undefined;
  /** A member prunes its records only as it gets to them, so the follower prunes what it receives. */
  floor: Generation = 0;
  readonly known = new Map<Key, DvvSet>();
  readonly news = new Set<Key>();
  /** How many of the known keys are not deleted. */
  present = 0;
  /** Records from the caller's cache or an earlier listing. They count only once a member has confirmed them. */
  readonly unconfirmed = new Map<Key, DvvSet>();

  constructor(wanted: WantedKeys, cached: readonly KeyedRecord[] = []) {
    const { prefix, isOneKey, after, reverse = false, limit, omitsDeleted = false } = wanted;
    for (const { key, set } of cached) this.unconfirmed.set(key, set);
    this.prefix = prefix;
    this.isOneKey = isOneKey;
    this.after = after;
    this.reverse = reverse;
    this.limit = limit;
    this.omitsDeleted = omitsDeleted;
  }

  /** Returns true if the key has got a value, and had none. */
  merge(key: Key, received: DvvSet): boolean {
    const set = pruned(received, this.floor);
    if (!contains(this, key) || (set === EMPTY && received !== EMPTY)) return false;
    const before = this.known.get(key);
    const merged = before === undefined ? set : sync(before, set);
    if (before !== undefined && equal(before, merged)) return false;
    this.present += presence(merged) - presence(before);
    this.known.set(key, merged);
    this.news.add(key);
    return presence(merged) > presence(before);
  }

  /**
   * Ends the window at its `limit`-th key. A window that already has an end is trimmed only above `factor` × `limit`.
   */
  trim(factor: number): void {
    const { limit = Infinity } = this;
    if (this.until === undefined ? this.present < limit : this.present <= factor * limit) return;
    const keys = [...this.known].flatMap(([key, set]) => (presence(set) === 1 ? [key] : [])).sort();
    assert(keys.length === this.present, "a window's count of non-deleted keys is wrong");
    this.endAt(keys.at(this.reverse ? -limit : limit - 1));
  }

  endAt(until: Key | undefined): void {
    if (until === undefined || until === this.until || isBeyond(this, until, this.until)) return;
    this.until = until;
    for (const [key, set] of this.known) {
      if (!isBeyond(this, key, until)) continue;
      this.present -= presence(set);
      this.known.delete(key);
      this.news.delete(key);
    }
  }

  /** The records that members probably have, in the window's order and up to its probable end. */
  expected(): KeyedRecord[] {
    const records: KeyedRecord[] = [];
    let left = this.until === undefined ? (this.limit ?? Infinity) : Infinity;
    for (const key of sortIn(this, this.#allKeys())) {
      if (left === 0 || !contains(this, key)) continue;
      const set = pruned(this.known.get(key) ?? this.unconfirmed.get(key)!, this.floor);
      if (set === EMPTY || (this.isOmitting && isDeleted(set))) continue;
      records.push({ key, set });
      left -= presence(set);
    }
    return records;
  }

  /** The keys after the cursor that have a value here or in the caller's cache. */
  valuesAfter(cursor: string): Key[] {
    const hasValue = (key: Key) => presence(this.known.get(key) ?? this.unconfirmed.get(key)) === 1;
    return this.#allKeys().filter(
      (key) => hasValue(key) && contains(this, key) && (!cursor || isBeyond(this, key, cursor)),
    );
  }

  #allKeys(): Key[] {
    return [...this.known.keys(), ...[...this.unconfirmed.keys()].filter((key) => !this.known.has(key))];
  }

  forget(): void {
    for (const [key, set] of this.known) this.unconfirmed.set(key, set);
    this.clear();
  }

  clear(): void {
    this.known.clear();
    this.news.clear();
    this.present = 0;
  }

  takeNews(countMax: number): Followed["records"] {
    const some: Key[] = [];
    for (const key of this.news) if (some.push(key) === countMax) break;
    for (const key of some) this.news.delete(key);
    return some.map((key) => ({ key, set: this.known.get(key)! }));
  }
}

function presence(set: DvvSet | undefined): number {
  return set === undefined || isDeleted(set) ? 0 : 1;
}
