/**
 * Ranks the defaults that a page stores while an absent member may have the key (`offline/doubt.ts`). Such a write is a
 * **guess**. Its operation id has the time at which the key was found missing, and every write that builds on it, on
 * any device, inherits that time (`guessedAt`). Readers show any real version before a guess, and an earlier guess
 * before a later one, so a default never hides the value that it stood in for. The hidden side remains as a conflict.
 *
 * A write with the caller's operation id keeps that id, and so its rank. Limits: KEYS_MAX keys are remembered.
 */

import { BoundedMap } from "../../../base/bounded-map.ts";
import type { Key, Millis } from "../../../core/dynamo/protocol/identifiers.ts";
import { type Version, guessedAt, newestOf } from "../../values/version-order.ts";
import type { VersionReader } from "./versions.ts";

const KEYS_MAX = 20_000;

type Reader = Pick<VersionReader<unknown>, "shown">;

export class Guesses {
  readonly #wall: () => Millis;
  /** What a put inherits from the key's last get or write, because the device may not have its record. */
  readonly #last = new BoundedMap<Key, number>(KEYS_MAX);

  constructor(wall: () => Millis) {
    this.#wall = wall;
  }

  /** The `guessedAt` of a write that builds on these versions. `isInDoubt` means that the key may have others. */
  after(reader: Reader, versions: readonly Version[], isInDoubt: boolean): number {
    const shown = reader.shown(versions);
    if (shown.length > 0) return guessedAt(newestOf(shown));
    const inherited = versions.length > 0 ? guessedAt(newestOf(versions)) : 0;
    // A guess would fall below the value that a delete hides, and so bring that back.
    const hidesValue = versions.some(({ value }) => value !== null);
    return inherited || (isInDoubt && !hidesValue ? Math.max(1, Math.floor(this.#wall() / 1_000)) : 0);
  }

  /** The same for a put that replaces these versions. Unlike an update, it is a guess only if it follows a read. */
  ofPut(reader: Reader, key: Key, replaced: readonly Version[], wasShownMissing: boolean): number {
    const seconds = this.after(reader, replaced, wasShownMissing);
    return reader.shown(replaced).length > 0 ? seconds : (this.#last.get(key) ?? seconds);
  }

  remember(key: Key, seconds: number): void {
    if (seconds === 0) this.#last.delete(key);
    else this.#last.set(key, seconds);
  }
}
