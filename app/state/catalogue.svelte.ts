/**
 * The page's state for the catalogue.
 *
 * It starts in "looking" (for the completion marker). If the marker is missing, it moves to "loading" (this tab writes
 * the catalogue) or "waiting" (another tab in this browser does or, for a guest, the teacher's page). It ends in
 * "ready".
 *
 * Loading can be interrupted at any point and resumed by any tab, because a shelf that has an index is complete.
 * Failures are retried indefinitely. Meanwhile, the page shows the shelves as this device last read them.
 *
 * Limits: {@link AT_ONCE} concurrent requests.
 */

import type { Store } from "../../src/api.ts";
import { NotReadyError, OverloadedError, QuorumError } from "../../src/base/errors.ts";
import { books, shelves, type Book } from "../shop/books.ts";
import { CatalogueRecords, indexed } from "./catalogue-records.ts";
import type { DeviceDisk } from "./device-disk.ts";
import type { StoredShelf } from "./records.ts";
import { overAll, pause } from "./waiting.ts";

const AT_ONCE = 6;
const RETRY_MS = 1_000;

export type CataloguePhase = "looking" | "waiting" | "loading" | "ready";

export class CatalogueState {
  readonly #records: CatalogueRecords;
  readonly #store: Store;
  readonly #disk: DeviceDisk;
  readonly #signal: AbortSignal;
  readonly #isGuest: boolean;

  phase: CataloguePhase = $state("looking");
  shelves: readonly StoredShelf[] = $state.raw([]);
  /** Why the last attempt to read or write the catalogue failed; undefined after a success. */
  fault: unknown = $state.raw(undefined);
  /** While loading, how many of the books are written. */
  written = $state(0);
  readonly total = books.length;
  readonly #index = $derived(indexed(this.shelves));

  constructor(store: Store, disk: DeviceDisk, signal: AbortSignal) {
    this.#records = new CatalogueRecords(store, signal);
    this.#store = store;
    this.#disk = disk;
    this.#isGuest = store.status.guest !== undefined;
    this.#signal = signal;
  }

  /**
   * Reads the catalogue, writing it first if no tab has done so. Retries until it succeeds or the signal is aborted.
   * Never rejects.
   */
  async open(): Promise<void> {
    this.shelves = (await this.#disk.read<StoredShelf[]>("shelves")) ?? [];
    while (!this.#signal.aborted && this.phase !== "ready") {
      try {
        const found = await this.#read();
        if (found === undefined) await this.#loadOrWait();
        else this.#show(found);
      } catch (error) {
        if (!passes(error) && !this.#signal.aborted)
          console.warn("The catalogue could not be read or written. Trying again after", error);
        this.fault = error;
        await pause(RETRY_MS, this.#signal);
      }
    }
  }

  /** The book as listed on its shelf; undefined until it is known. */
  listed(id: string): Book | undefined {
    return this.#index.get(id)?.book;
  }

  /** The index of the book's shelf; 0 until it is known. */
  shelfOf(id: string): number {
    return this.#index.get(id)?.shelf ?? 0;
  }

  titleOf(id: string): string {
    return this.listed(id)?.title ?? id.replaceAll("-", " ");
  }

  /** Reads the book's own record; undefined if it cannot be read. Rewrites the record if the cluster has lost it. */
  async book(id: string): Promise<Book | undefined> {
    try {
      const [book, listed] = [await this.#records.book(id), this.listed(id)];
      if (book !== undefined || listed === undefined || this.#isGuest) return book;
      await this.#records.putBook(listed);
      return await this.#records.book(id);
    } catch (error) {
      if (passes(error)) return undefined;
      throw error;
    }
  }

  /** Returns undefined if records must be written: in a new cluster, or one that has continued without some tabs. */
  async #read(): Promise<readonly StoredShelf[] | undefined> {
    const marker = await this.#records.marker();
    if (marker === undefined) return undefined;
    const found: StoredShelf[] = [];
    await overAll(marker.shelves, AT_ONCE, this.#signal, async (id) => {
      const shelf = await this.#records.shelf(id);
      if (shelf !== undefined) found.push(shelf);
      else if (this.#store.status.state !== "online" || !shelves.some((own) => own.id === id))
        throw new NotReadyError(`The shelf ${id} has not arrived yet.`);
    });
    this.#signal.throwIfAborted();
    if (found.length < marker.shelves.length) return undefined;
    return marker.shelves.flatMap((id) => found.find((shelf) => shelf.id === id) ?? []);
  }

  #show(found: readonly StoredShelf[]): void {
    if (JSON.stringify(found) !== JSON.stringify(this.shelves)) {
      this.shelves = found;
      void this.#disk.write({ shelves: found });
    }
    this.phase = "ready";
    this.fault = undefined;
  }

  /**
   * Only one tab per browser loads the catalogue. It holds a lock, which is released if the tab closes. Meanwhile, the
   * other tabs poll for the marker.
   */
  async #loadOrWait(): Promise<void> {
    const work = async (isFree: boolean): Promise<void> => {
      if (!isFree) {
        this.phase = "waiting";
        this.fault = undefined;
        await pause(RETRY_MS, this.#signal);
      } else if ((await this.#read()) === undefined) {
        this.phase = "loading";
        await this.#load();
      }
    };
    await (this.#isGuest ? work(false) : withLock(`tabring-catalogue-${this.#disk.cluster}`, work));
  }

  async #load(): Promise<void> {
    this.written = 0;
    for (const shelf of shelves) {
      if ((await this.#records.shelf(shelf.id)) === undefined) {
        await overAll(shelf.books, AT_ONCE, this.#signal, async (book) => {
          await this.#withRetries(() => this.#records.putBook(book));
          this.written += 1;
        });
        if (this.#signal.aborted) return;
        await this.#withRetries(() => this.#records.putShelf({ ...shelf, books: [...shelf.books] }));
      } else this.written += shelf.books.length;
    }
    const ids = shelves.map((shelf) => shelf.id);
    await this.#withRetries(() => this.#records.putMarker({ shelves: ids, books: books.length }));
  }

  async #withRetries(work: () => Promise<void>): Promise<void> {
    for (;;) {
      try {
        await work();
        this.fault = undefined;
        return;
      } catch (error) {
        if (!passes(error) || this.#signal.aborted) throw error;
        this.fault = error;
        await pause(RETRY_MS, this.#signal);
      }
    }
  }
}

/** Web Locks are unavailable over plain HTTP. Loading the catalogue twice is harmless. */
async function withLock(name: string, work: (isFree: boolean) => Promise<void>): Promise<void> {
  if (isSecureContext) await navigator.locks.request(name, { ifAvailable: true }, (lock) => work(lock !== null));
  else await work(true);
}

/** True for transient errors, which are worth retrying. */
function passes(error: unknown): boolean {
  return error instanceof QuorumError || error instanceof NotReadyError || error instanceof OverloadedError;
}
