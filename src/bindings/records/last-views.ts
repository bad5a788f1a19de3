/**
 * Remembers how a store last showed each record, so that `put` can tell which fields its caller has changed.
 *
 * Limit: RECORDS_MAX records, with least-recently-used eviction. A `put` of a forgotten record sets all its fields.
 */

import { LatestMap } from "../../base/bounded-map.ts";
import type { FieldRecord, Seen } from "../../reconcile/field-record.ts";
import type { View } from "./record-values.ts";

const RECORDS_MAX = 20_000;

interface Last {
  readonly view: View;
  readonly seen: Seen;
}

/** One write of a record. Its change may run several times, and the page shows its first result in the meantime. */
export interface ViewCall {
  /**
   * How the record was shown before the change first ran. Undefined also if the record shares no history with that
   * view, because it was deleted and created again.
   */
  viewBefore(record: FieldRecord): View | undefined;
  /** Sets the view that the next put starts from. */
  wrote(record: FieldRecord, view: View): void;
  end(hasFailed: boolean): void;
}

/** Addresses have the form `bucket/key`. Their Unicode forms count as one, as they do in a bucket by default. */
export class LastViews {
  readonly #byAddress = new LatestMap<string, Last | undefined>(RECORDS_MAX);
  /** The calls in flight whose change has run, oldest first. */
  readonly #calls = new Map<string, { before: Last | undefined }[]>();

  add(address: string, { seen }: FieldRecord, view: View): void {
    this.#byAddress.set(address.normalize(), { view, seen });
  }

  hasCalls(address: string): boolean {
    return this.#calls.has(address.normalize());
  }

  call(address: string): ViewCall {
    const name = address.normalize();
    let own: { before: Last | undefined } | undefined;
    let written: Last | undefined;
    const callsOf = () => this.#calls.get(name) ?? [];
    return {
      viewBefore: ({ seen }) => {
        if (own === undefined) this.#calls.set(name, [...callsOf(), (own = { before: this.#byAddress.get(name) })]);
        return [...(own.before?.seen.keys() ?? [])].some((actor) => seen.has(actor)) ? own.before!.view : undefined;
      },
      wrote: ({ seen }, view) => {
        // A later run must not undo what the page has shown or written since the first.
        if (written === undefined || this.#byAddress.get(name) === written)
          this.#byAddress.set(name, (written = { view, seen }));
      },
      end: (hasFailed) => {
        const calls = callsOf();
        const at = calls.indexOf(own!);
        if (at < 0) return;
        // The fields of a write that has failed must count as changed when they are put again.
        if (hasFailed && at + 1 < calls.length) calls[at + 1]!.before = own!.before;
        else if (hasFailed && this.#byAddress.get(name) === written) this.#byAddress.set(name, own!.before);
        if (calls.length > 1)
          this.#calls.set(
            name,
            calls.filter((call) => call !== own),
          );
        else this.#calls.delete(name);
      },
    };
  }
}
