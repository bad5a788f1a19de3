/**
 * The page's state for the catalogue. The page shows its built-in shelves until it has read the stored ones, so that a
 * visitor can shop while the catalogue is being written or read.
 *
 * It starts in "looking" (for the completion marker). If the marker is missing, it moves to "loading" (this tab writes
 * the shelves) or "waiting" (another tab in this browser does or, for a guest, the teacher's page). It ends in
 * "ready". Failures are retried indefinitely. Any tab can repeat an interrupted load, because the puts are idempotent.
 *
 * Limits: {@link AT_ONCE} concurrent requests.
 */

import type { Store } from "../../src/client/api.ts";
import { NotReadyError, OverloadedError, QuorumError } from "../../src/base/errors.ts";
import { books, shelves, type Book, type Shelf } from "../shop/books.ts";
import { CatalogueRecords, indexed } from "./catalogue-records.ts";
import { overAll, pause } from "./waiting.ts";

const AT_ONCE = 6;
const RETRY_MS = 1_000;

export type CataloguePhase = "looking" | "waiting" | "loading" | "ready";

export class CatalogueState {
  #records: CatalogueRecords | undefined;

  phase: CataloguePhase = $state("looking");
  shelves: readonly Shelf[] = $state.raw(shelves);
  /** Why the last attempt to read or write the catalogue failed; undefined after a success. */
  fault: unknown = $state.raw(undefined);
  readonly #index = $derived(indexed(this.shelves));

  /**
   * Reads the catalogue, writing it first if no tab has done so. Retries until it succeeds or the signal is aborted.
   * Never rejects. Call it again for a store that has been reopened.
   */
  async open(store: Store, signal: AbortSignal): Promise<void> {
    const records = (this.#records = new CatalogueRecords(store, signal));
    this.phase = "looking";
    this.fault = undefined;
    while (!signal.aborted) {
      try {
        const found = await read(records, store, signal);
        this.fault = undefined;
        if (found !== undefined) {
          this.shelves = found;
          this.phase = "ready";
          return;
        }
        await this.#loadOrWait(records, store, signal);
      } catch (error) {
        if (signal.aborted) return;
        if (!passes(error)) console.warn("The catalogue could not be read or written. Trying again after", error);
        this.fault = error;
        await pause(RETRY_MS, signal);
      }
    }
  }

  /** The book as listed on its shelf; undefined if the shop does not sell it. */
  listed(id: string): Book | undefined {
    return this.#index.get(id)?.book;
  }

  /** The index of the book's shelf; 0 if the shop does not sell it. */
  shelfOf(id: string): number {
    return this.#index.get(id)?.shelf ?? 0;
  }

  titleOf(id: string): string {
    return this.listed(id)?.title ?? id.replaceAll("-", " ");
  }

  /** Reads the book's own record, and writes it first if the cluster has none. Undefined if it cannot be read. */
  async book(id: string): Promise<Book | undefined> {
    const records = this.#records;
    try {
      const book = await records?.book(id);
      const listed = this.listed(id);
      if (book !== undefined || listed === undefined || !records?.isWritable) return book;
      await records.putBook(listed);
      return await records.book(id);
    } catch (error) {
      if (passes(error)) return undefined;
      throw error;
    }
  }

  /**
   * Only one tab per browser loads the catalogue. It holds a lock, which is released if the tab closes. Meanwhile, the
   * other tabs poll for the marker.
   */
  async #loadOrWait(records: CatalogueRecords, store: Store, signal: AbortSignal): Promise<void> {
    const work = async (isFree: boolean): Promise<void> => {
      signal.throwIfAborted();
      this.phase = isFree ? "loading" : "waiting";
      if (!isFree) return pause(RETRY_MS, signal);
      await overAll(shelves, AT_ONCE, signal, (shelf) => records.putShelf({ ...shelf, books: [...shelf.books] }));
      signal.throwIfAborted();
      await records.putMarker({ shelves: shelves.map((shelf) => shelf.id), books: books.length });
    };
    await (records.isWritable ? withLock(`tabring-catalogue-${store.status.cluster}`, work) : work(false));
  }
}

/** Returns undefined if records must be written: in a new cluster, or one that has continued without some tabs. */
async function read(records: CatalogueRecords, store: Store, signal: AbortSignal): Promise<Shelf[] | undefined> {
  const marker = await records.marker();
  const found: Shelf[] = [];
  await overAll(marker?.shelves ?? [], AT_ONCE, signal, async (id) => {
    const shelf = await records.shelf(id);
    if (shelf !== undefined) found.push(shelf);
    else if (store.status.state !== "online" || !shelves.some((own) => own.id === id))
      throw new NotReadyError(`The shelf ${id} has not arrived yet.`);
  });
  signal.throwIfAborted();
  if (marker === undefined || found.length < marker.shelves.length) return undefined;
  return marker.shelves.flatMap((id) => found.find((shelf) => shelf.id === id) ?? []);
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
