/**
 * Remembers how a store last showed each record, so that `put` can tell which fields its caller has changed.
 *
 * Limit: RECORDS_MAX records, with least-recently-used eviction. A `put` of a forgotten record sets all its fields.
 */

import { LatestMap } from "../../base/bounded-map.ts";
import type { FieldRecord, Seen } from "../../reconcile/field-record.ts";
import type { View } from "./record-values.ts";

const RECORDS_MAX = 20_000;

/** Addresses have the form `bucket/key`. Their Unicode forms count as one, as they do in a bucket by default. */
export class LastViews {
  readonly #byAddress = new LatestMap<string, { readonly view: View; readonly seen: Seen }>(RECORDS_MAX);

  add(address: string, { seen }: FieldRecord, view: View): void {
    const name = address.normalize();
    this.#byAddress.set(name, { view, seen });
  }

  /** Undefined also if the record shares no history with the view, because it was deleted and created again. */
  of(address: string, { seen }: FieldRecord): View | undefined {
    const last = this.#byAddress.get(address.normalize());
    return [...(last?.seen.keys() ?? [])].some((actor) => seen.has(actor)) ? last!.view : undefined;
  }
}
