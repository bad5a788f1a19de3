/**
 * Remembers how a store last showed each record, so that `put` can tell which fields its caller has changed. A codec is
 * not told the key, so a record is recognized by its actors, each of which writes to only one key.
 *
 * Limit: ACTORS_MAX actors, with least-recently-used eviction. A `put` of a forgotten record sets all its fields.
 */

import type { FieldRecord } from "../../reconcile/field-record.ts";
import { isDerived } from "../../reconcile/record-format.ts";
import type { View } from "./record-values.ts";

const ACTORS_MAX = 20_000;

export class LastViews {
  readonly #byActor = new Map<string, { readonly view: View; readonly order: number }>();
  #count = 0;

  add({ seen }: FieldRecord, view: View): void {
    const actors = [...seen.keys()];
    // Any one actor identifies the record, but keys with the same initial value share a derived actor.
    const actor = actors.find((each) => !isDerived(each)) ?? actors[0];
    if (actor === undefined) return;
    this.#byActor.delete(actor);
    this.#byActor.set(actor, { view, order: ++this.#count });
    if (this.#byActor.size > ACTORS_MAX) this.#byActor.delete(this.#byActor.keys().next().value!);
  }

  of({ seen }: FieldRecord): View | undefined {
    const known = [...seen.keys()].flatMap((actor) => {
      const entry = this.#byActor.get(actor);
      // A view under a derived actor may be of another key, so any other view takes precedence.
      return entry === undefined ? [] : [{ view: entry.view, order: isDerived(actor) ? 0 : entry.order }];
    });
    return known.sort((a, b) => b.order - a.order)[0]?.view;
  }
}
