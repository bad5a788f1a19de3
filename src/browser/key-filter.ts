/**
 * Knows most keys that a store does not have (a Bloom filter). Each replica reads a key before it writes it, and for a
 * new key that read would cost more than the write.
 *
 * It learns each key before it is written, and those of earlier starts by listing them in order. It lists a page only
 * after reads that found nothing have cost about as much, so a store that gets no new keys lists none.
 *
 * Limits: BITS of memory. With a million keys, one new key in twenty is read all the same.
 */

import { hash52 } from "../base/hash52.ts";

const BITS = 2 ** 23;
export const PAGE_KEYS = 1_024;
export const MISSES_PER_PAGE = 32;

/** Resolves with the first `count` keys after this one, with those of all writes that began before. */
type List = (after: string, count: number) => Promise<readonly string[]>;

export class KeyFilter {
  readonly #list: List;
  readonly #bits = new Uint8Array(BITS / 8);
  /** It knows all keys up to this one; undefined if it knows all. */
  #listedTo: string | undefined = "";
  #misses = 0;

  constructor(list: List) {
    this.#list = list;
  }

  add(key: string): void {
    for (const bit of bitsOf(key)) this.#bits[bit >> 3]! |= 1 << (bit & 7);
  }

  /** True only if the store does not have the key. */
  lacks(key: string): boolean {
    return key <= (this.#listedTo ?? key) && bitsOf(key).some((bit) => !(this.#bits[bit >> 3]! & (1 << (bit & 7))));
  }

  /** A read has found nothing. */
  onMiss(): void {
    if (this.#listedTo === undefined || ++this.#misses !== MISSES_PER_PAGE) return;
    this.#list(this.#listedTo, PAGE_KEYS).then(
      (keys) => {
        for (const key of keys) this.add(key);
        this.#listedTo = keys[PAGE_KEYS - 1];
        this.#misses = 0;
      },
      () => (this.#misses = 0),
    );
  }
}

function bitsOf(key: string): number[] {
  const hash = hash52(key);
  return [hash & (BITS - 1), (hash / BITS) & (BITS - 1)];
}
