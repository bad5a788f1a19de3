/**
 * A Bloom filter that identifies most keys that are absent from a store. Each replica reads a key before writing it,
 * and for a new key that read would cost more than the write.
 *
 * Keys are added before they are written. Keys from earlier runs are added by listing the store in order. The next page
 * is listed only after read misses have cost about as much as a page, so a store that gets no new keys is never listed.
 *
 * Limits: BITS bits of memory. With a million keys, the false-positive rate is one in twenty.
 */

import { hash52 } from "../../base/hash52.ts";

const BITS = 2 ** 23;
export const PAGE_KEYS = 1_024;
export const MISSES_PER_PAGE = 32;

/** Resolves with the first `count` keys after `after`, including the keys of all writes that started earlier. */
type List = (after: string, count: number) => Promise<readonly string[]>;

export class KeyFilter {
  readonly #list: List;
  /** Allocated with the first key, because a store of small records has no rows. */
  #bits: Uint8Array | undefined;
  /** The filter covers all keys up to this one. Undefined once it covers the whole store. */
  #listedTo: string | undefined = "";
  #misses = 0;

  constructor(list: List) {
    this.#list = list;
  }

  add(key: string): void {
    this.#bits ??= new Uint8Array(BITS / 8);
    for (const bit of bitsOf(key)) this.#bits[bit >> 3]! |= 1 << (bit & 7);
  }

  /** True only if the store does not have the key. */
  lacks(key: string): boolean {
    const bits = this.#bits;
    if (key > (this.#listedTo ?? key)) return false;
    return bits === undefined || bitsOf(key).some((bit) => !(bits[bit >> 3]! & (1 << (bit & 7))));
  }

  /** True only if the store has no key at all. */
  get isEmpty(): boolean {
    return this.#listedTo === undefined && this.#bits === undefined;
  }

  /** Called when a read or a scan finds nothing. */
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
