/** The bestsellers as the page shows them. */

import type { Store } from "../../src/client/api.ts";
import { decodeCounter, encodeCounter, mergeGrowCounters } from "../../src/reconcile/grow-counter.ts";
import { Rereader } from "./rereader.ts";
import { NOTHING_SOLD, SalesRecords, soldIn } from "./sales-records.ts";

const BESTSELLERS_MAX = 10;

export class SalesState {
  readonly #records: SalesRecords;
  readonly #store: Store;
  readonly #signal: AbortSignal;

  /** False until the first successful read. Before that it is unknown whether anything was sold. */
  known = $state(false);
  /** Why the last read failed; undefined if it succeeded. */
  readFault: unknown = $state.raw(undefined);
  /** Copies sold, by book. Books without sales are not in it. */
  sold: ReadonlyMap<string, number> = $state.raw(NOTHING_SOLD);
  readonly bestsellers = $derived(
    [...this.sold].sort((a, b) => b[1] - a[1] || (a[0] < b[0] ? -1 : 1)).slice(0, BESTSELLERS_MAX),
  );

  constructor(store: Store, signal: AbortSignal) {
    this.#records = new SalesRecords(store, signal);
    this.#store = store;
    this.#signal = signal;
  }

  /** Shows the sales until the signal is aborted; never rejects. */
  async follow(): Promise<void> {
    const codec = { encode: encodeCounter, decode: decodeCounter };
    const told = this.#store.bucket("sales", { codec, reconcile: mergeGrowCounters }).live();
    const rereader = new Rereader();
    const stop = told.subscribe(rereader.wake);
    await rereader.run(this.#store, this.#signal, async () => {
      try {
        // While many tabs are offline, only explicit reads can tell whether the list is complete.
        this.sold = told.state === "live" ? soldIn(told.current) : await this.#records.all();
        this.known = true;
        this.readFault = undefined;
      } catch (error) {
        this.readFault = error; // the list stays as it was
      }
      return this.readFault === undefined;
    });
    stop();
  }
}
