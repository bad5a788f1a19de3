/**
 * What this store has last read or written of each key, for buckets whose writes replace it, and the turns of writers:
 * two changes of one key never run at the same time in one store.
 *
 * Limits: KEYS_MAX keys. A forgotten key is read again before the next write.
 */

import type { Context } from "../api.ts";
import { joinClocks } from "../core/replica/dvvset.ts";
import type { Key } from "../core/protocol/identifiers.ts";
import { decodeContext, encodeContext } from "../wire/context.ts";

const KEYS_MAX = 10_000;

export class SeenVersions {
  readonly #contexts = new Map<Key, Context>();
  readonly #turns = new Map<Key, Promise<unknown>>();

  of(key: Key): Context | undefined {
    return this.#contexts.get(key);
  }

  /** A read that began before the last write may end after it, so what was seen earlier stays seen. */
  add(key: Key, context: Context): void {
    const before = this.#contexts.get(key);
    const now = decodeContext(key, context);
    const clock = before === undefined ? now.clock : joinClocks(decodeContext(key, before).clock, now.clock);
    this.#contexts.delete(key);
    this.#contexts.set(key, encodeContext({ key, clock, first: now.first }));
    const [oldest] = this.#contexts.keys();
    if (this.#contexts.size > KEYS_MAX && oldest !== undefined) this.#contexts.delete(oldest);
  }

  /** A write has failed and may still take effect: the next one has to read first. */
  forget(key: Key): void {
    this.#contexts.delete(key);
  }

  /** Runs `work` when all earlier work on the key has ended, whether it succeeded or not. */
  async inTurn<Result>(key: Key, work: () => Promise<Result>): Promise<Result> {
    const before = this.#turns.get(key);
    const turn = before === undefined ? work() : before.then(work, work);
    this.#turns.set(key, turn);
    try {
      return await turn;
    } finally {
      if (this.#turns.get(key) === turn) this.#turns.delete(key);
    }
  }
}
