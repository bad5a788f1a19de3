/**
 * Sales records in the store: a grow-only counter per book (`sales/<book>`), and the set of all books ever sold
 * (`sales/index`, a counter with the value 1 for each book), so that the bestseller list reads only those books.
 *
 * Concurrent sales add up and a retried sale counts once, because each purchase is counted under its own id.
 *
 * Limits: {@link READS_AT_ONCE} concurrent reads; about 2,800 purchases of one book.
 */

import type { Bucket, Entry, Store } from "../../src/client/api.ts";
import { NotReadyError } from "../../src/base/errors.ts";
import {
  decodeCounter,
  encodeCounter,
  mergeGrowCounters,
  total,
  ZERO,
  type GrowCounter,
} from "../../src/reconcile/grow-counter.ts";
import { isFromOwner, keptGet } from "./kept-put.ts";
import { overAll } from "./waiting.ts";

const READS_AT_ONCE = 4;
const TIMEOUT_MS = 2_500;
const INDEX = "index";

export const NOTHING_SOLD: ReadonlyMap<string, number> = new Map();

/** Copies sold, by book, from all records of the bucket. */
export function soldIn(entries: readonly Entry<GrowCounter>[]): ReadonlyMap<string, number> {
  return new Map(entries.filter(({ key }) => key !== INDEX).map(({ key, value }) => [key, total(value)]));
}

export class SalesRecords {
  readonly #store: Store;
  readonly #bucket: Bucket<GrowCounter>;
  readonly #signal: AbortSignal;

  constructor(store: Store, signal: AbortSignal) {
    const codec = { encode: encodeCounter, decode: decodeCounter };
    this.#store = store;
    this.#bucket = store.bucket("sales", { codec, reconcile: mergeGrowCounters, offline: "keep" });
    this.#signal = signal;
  }

  /** Copies sold, by book. Rejects if only fallback nodes reply, because they do not have all sales. */
  async all(): Promise<ReadonlyMap<string, number>> {
    const index = await this.#readWhole(INDEX);
    const sold = new Map<string, number>();
    await overAll([...index.keys()], READS_AT_ONCE, this.#signal, async (book) => {
      sold.set(book, total(await this.#readWhole(book)));
    });
    return sold;
  }

  /** Resolves when a node or the store's outbox has the sale. It needs no read, so a closing page does not lose it. */
  async add(book: string, copies: number, purchase: string): Promise<void> {
    await Promise.all([this.#count(book, new Map([[purchase, copies]])), this.#count(INDEX, new Map([[book, 1]]))]);
  }

  async #count(name: string, counter: GrowCounter): Promise<void> {
    await this.#bucket.put(name, counter, { timeoutMs: TIMEOUT_MS });
    // The put creates a sibling of the counter. If this merge fails, readers still sum them and the next sale merges.
    void this.#bucket.update(name, (all = counter) => all, { signal: this.#signal }).catch(() => undefined);
  }

  async #readWhole(name: string): Promise<GrowCounter> {
    const result = await keptGet(this.#store, `sales/${name}`, { timeoutMs: TIMEOUT_MS, signal: this.#signal });
    if (isFromOwner(result)) return mergeGrowCounters([ZERO, ...result.values.map(decodeCounter)]);
    throw new NotReadyError(
      `No replica of sales/${name} can be reached. Nothing was changed. Try again when one is back.`,
    );
  }
}
