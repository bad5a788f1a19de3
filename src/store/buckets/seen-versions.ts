/**
 * Tracks which versions of each key this store has read, shown or written. Buckets with `overwrites: "seen"` use this
 * as the context of their writes.
 *
 * Limits: KEYS_MAX keys. An evicted key is read again before its next write.
 */

import { BoundedMap } from "../../base/bounded-map.ts";
import { SIBLINGS_MAX } from "../../base/limits.ts";
import type { Generation } from "../../core/forgetting/horizon.ts";
import { pruned } from "../../core/forgetting/markers.ts";
import type { Key } from "../../core/protocol/identifiers.ts";
import { type Clock, type Sibling, covers, joinClocks } from "../../core/replica/dvvset.ts";

const KEYS_MAX = 20_000;

interface Seen {
  readonly clock: Clock;
  /** Ids of this store's writes that the clock may not cover, because they failed or their dot was not reported. */
  readonly unplaced: readonly string[];
}

export class SeenVersions {
  readonly #keys = new BoundedMap<Key, Seen>(KEYS_MAX);
  readonly #floor: () => Generation;

  constructor(floor: () => Generation) {
    this.#floor = floor;
  }

  /** The key's next write then finds out what it has to replace. */
  forget(key: Key): void {
    this.#keys.delete(key);
  }

  of(key: Key): Seen | undefined {
    return this.#keys.get(key);
  }

  /** Merges instead of replacing, because a read that began before the last write may finish after it. */
  add(key: Key, clock: Clock, unplaced: readonly string[] = []): void {
    const before = this.#keys.get(key) ?? { clock: [], unplaced: [] };
    this.#keys.delete(key);
    this.#keys.set(key, {
      // A page that stays open would otherwise collect the entries of all writers for ever.
      clock: pruned({ clock: joinClocks(before.clock, clock), siblings: [] }, this.#floor()).clock,
      unplaced: [...before.unplaced, ...unplaced].slice(-SIBLINGS_MAX),
    });
  }

  /** Marks the `unplaced` writes among these siblings as seen, so that the next write replaces them and no others. */
  place(key: Key, siblings: readonly Sibling[]): void {
    const seen = this.#keys.get(key);
    if (seen === undefined) return;
    const dotsOf = (own: boolean) =>
      siblings.flatMap(({ operation, dots }) => (seen.unplaced.includes(operation) === own ? dots : []));
    const unseen = dotsOf(false).filter((dot) => !covers(seen.clock, dot));
    const own = dotsOf(true).filter((dot) => !unseen.some((other) => covers([dot], other)));
    this.#keys.set(key, { clock: own.reduce((clock, dot) => joinClocks(clock, [dot]), seen.clock), unplaced: [] });
  }
}
