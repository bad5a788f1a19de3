/**
 * The catalogue's records in the store: one key per shelf with all its books, and a marker that shows that the shelves
 * are complete. A book also gets a key of its own when a member first looks at it. Writing all of those in advance
 * would take seconds, and every tab that joins would have to copy them.
 *
 * The bucket reads with R=1 and writes with W=N (`shop-buckets.ts`). A put's operation id is derived from its key, so
 * two tabs that write the same book produce a single write.
 *
 * Reads are cached, because the catalogue never changes. Limit: the cache can grow to the size of the catalogue.
 */

import type { Bucket, Codec, Store } from "../../src/client/api.ts";
import { lastWriteWins } from "../../src/reconcile/last-write-wins.ts";
import type { Book, Shelf } from "../shop/books.ts";
import { md5Hex } from "./hash.ts";
import { keptPut } from "./kept-put.ts";
import { bookCodec, markerCodec, shelfCodec, type Marker, type StoredShelf } from "./records.ts";

const PUT_TIMEOUT_MS = 3_000;
/** A new edition of the list in `books.ts` needs a new marker; otherwise it would never be written. */
const EDITION = "1";
const MARKER = `edition-${EDITION}`;

export class CatalogueRecords {
  readonly #store: Store;
  readonly #signal: AbortSignal;
  readonly #books: Bucket<Book>;
  readonly #shelves: Bucket<StoredShelf>;
  readonly #markers: Bucket<Marker>;
  readonly #read = new Map<string, Book>();

  constructor(store: Store, signal: AbortSignal) {
    this.#store = store;
    this.#signal = signal;
    this.#books = bucketOf(store, bookCodec);
    this.#shelves = bucketOf(store, shelfCodec);
    this.#markers = bucketOf(store, markerCodec);
  }

  /** Guests may only read the catalogue. */
  get isWritable(): boolean {
    return this.#store.status.guest === undefined;
  }

  marker(): Promise<Marker | undefined> {
    return this.#nearOrAll(this.#markers, MARKER);
  }

  shelf(id: string): Promise<StoredShelf | undefined> {
    return this.#nearOrAll(this.#shelves, shelfKey(id));
  }

  async book(id: string): Promise<Book | undefined> {
    const known = this.#read.get(id);
    if (known !== undefined) return known;
    const value = await this.#nearOrAll(this.#books, id);
    if (value !== undefined) this.#read.set(id, value);
    return value;
  }

  putBook(book: Book): Promise<void> {
    return this.#put(book.id, bookCodec.encode(book));
  }

  putShelf(shelf: StoredShelf): Promise<void> {
    return this.#put(shelfKey(shelf.id), shelfCodec.encode(shelf));
  }

  putMarker(marker: Marker): Promise<void> {
    return this.#put(MARKER, markerCodec.encode(marker));
  }

  /**
   * A single replica may lack the latest writes, so a record counts as missing only after a read with the cluster's
   * default R also fails to find it.
   */
  async #nearOrAll<Value>(bucket: Bucket<Value>, key: string): Promise<Value | undefined> {
    const near = (await bucket.get(key, { signal: this.#signal })).value;
    const r = this.#store.status.parameters?.r;
    if (near !== undefined || r === undefined) return near;
    return (await bucket.get(key, { r, signal: this.#signal })).value;
  }

  /** If some replicas are offline, one is enough; repair copies the record to the others later. */
  async #put(name: string, value: Uint8Array): Promise<void> {
    const key = `catalogue/${name}`;
    await keptPut(this.#store, key, value, {
      context: undefined,
      operation: md5Hex(`${EDITION} ${key}`),
      timeoutMs: PUT_TIMEOUT_MS,
      w: this.#store.status.parameters?.n,
    });
  }
}

function shelfKey(id: string): string {
  return `shelf-${id}`;
}

/** All versions of a catalogue record are equal. If two ever differ, any deterministic rule can pick one. */
function bucketOf<Value>(store: Store, codec: Codec<Value>): Bucket<Value> {
  const reconcile = lastWriteWins<Value>(
    () => 0,
    (value) => JSON.stringify(value),
  );
  return store.bucket("catalogue", { codec, reconcile });
}

/** All books by id, each with the index of its shelf. */
export function indexed(shelves: readonly Shelf[]): ReadonlyMap<string, { book: Book; shelf: number }> {
  return new Map(shelves.flatMap(({ books }, shelf) => books.map((book) => [book.id, { book, shelf }] as const)));
}
