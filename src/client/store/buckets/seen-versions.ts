/**
 * Tracks which versions of each key this store has read, shown or written. Buckets with `overwrites: "seen"` use this
 * as the context of their writes.
 *
 * Limits: KEYS_MAX keys. An evicted key is read again before its next write.
 */

import { BoundedMap } from "../../../base/bounded-map.ts";
import { SIBLINGS_MAX } from "../../../base/limits.ts";
import type { Generation } from "../../../core/dynamo/horizon/horizon.ts";
import { pruned } from "../../../core/dynamo/horizon/markers.ts";
import type { Key } from "../../../core/dynamo/protocol/identifiers.ts";
import { type Clock, type Sibling, covers, joinClocks } from "../../../core/dynamo/replica/dvvset.ts";

const KEYS_MAX = 20_000;

/** Some versions, and the date of the newest. */
export interface Given {
  readonly clock: Clock;
  readonly at: number;
}

interface Seen {
  readonly clock: Clock;
  /** The part of the clock that covers this store's last write. */
  readonly written: Clock;
  /** The versions of others that `written` covers only because this store's updates were given them. */
  readonly given?: Given | undefined;
  /** Ids of this store's writes that the clock may not cover, because they failed or their dot was not reported. */
  readonly unplaced: readonly string[];
}

const UNSEEN: Seen = { clock: [], written: [], unplaced: [] };

export class SeenVersions {
  readonly #keys = new BoundedMap<Key, Seen>(KEYS_MAX);
  readonly #floor: () => Generation;
  readonly #beforeChange: (key: Key) => void;

  constructor(floor: () => Generation, beforeChange: (key: Key) => void) {
    this.#beforeChange = beforeChange;
    this.#floor = floor;
  }

  /** The key's next write then finds out what it has to replace. */
  forget(key: Key): void {
    this.#beforeChange(key);
    this.#keys.delete(key);
  }

  of(key: Key): Seen | undefined {
    return this.#keys.get(key);
  }

  /** Merges instead of replacing, because a read that began before the last write may finish after it. */
  add(key: Key, clock: Clock): void {
    this.#beforeChange(key);
    const before = this.#keys.get(key) ?? UNSEEN;
    if (before !== UNSEEN) this.#keys.delete(key);
    this.#keys.set(key, {
      ...before,
      // A page that stays open would otherwise collect the entries of all writers for ever.
      clock: pruned({ clock: joinClocks(before.clock, clock), siblings: [] }, this.#floor()).clock,
    });
  }

  wrote(key: Key, written: Clock, unplaced: readonly string[] = [], given?: Given): void {
    this.add(key, written);
    const seen = this.#keys.get(key)!;
    this.#keys.set(key, {
      ...seen,
      written,
      given,
      unplaced: [...seen.unplaced, ...unplaced].slice(-SIBLINGS_MAX),
    });
  }

  /** Marks the `unplaced` writes among these siblings as seen. Returns a clock that covers them, and no others. */
  place(key: Key, siblings: readonly Sibling[]): Clock {
    this.#beforeChange(key);
    const seen = this.#keys.get(key);
    if (seen === undefined) return [];
    const dotsOf = (own: boolean) =>
      siblings.flatMap(({ operation, dots }) => (seen.unplaced.includes(operation) === own ? dots : []));
    const unseen = dotsOf(false).filter((dot) => !covers(seen.clock, dot));
    const own = dotsOf(true).filter((dot) => !unseen.some((other) => covers([dot], other)));
    const placed = own.reduce<Clock>((clock, dot) => joinClocks(clock, [dot]), []);
    this.#keys.set(key, { ...seen, clock: joinClocks(seen.clock, placed), unplaced: [] });
    return placed;
  }
}
