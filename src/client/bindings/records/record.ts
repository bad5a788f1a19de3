/** The public functions for records, which `tabring/crdt` exports. */

import type { BucketOptions } from "../../api.ts";
import { InvalidArgumentError, rejectOptions } from "../../../host/driver/arguments.ts";
import { digestOf } from "../../../reconcile/record-format.ts";
import { CHANGE_INTENT } from "../../store/extension-host.ts";
import { deepCopy, fieldOf } from "../../values/copies.ts";
import { FIELD_EDIT, type FieldEdit, type Fields, RECORD_OPTIONS, recordBucket } from "./record-bucket.ts";
import {
  type Texts,
  comparableTexts,
  historyOf,
  namesChanged,
  pristineOf,
  shownWrite,
  viewOfTexts,
} from "./record-values.ts";

/** `Store.bucket` calls the function in this property of its options. */
export const WRAP_BUCKET = Symbol.for("tabring.wrap-bucket");

/** For each field that was written concurrently, its distinct values. The first is the one that the record shows. */
export type Conflicts<Value> = { readonly [Name in keyof Value]?: readonly Value[Name][] };

/**
 * Returns the options for a bucket of plain objects whose top-level fields merge independently. Concurrent writes of
 * the same field are all kept; see {@link conflictsOf}. Plain JSON objects that the bucket already holds are
 * records too.
 *
 * Reads reject with a `WrongKindError` if a key holds anything but an object. Writes reject with an
 * `InvalidArgumentError` unless the value is a plain object that survives a JSON round trip.
 *
 * - `update` writes the fields that its function added, changed or removed.
 * - `put` writes the fields that differ from what this store last read, showed or wrote before the call. It writes all
 *   of them if the store has not seen the record among its last 20,000 or so. It takes no `context` and keeps the
 *   expiry, which `putMany` does not. With a schema, it rejects if the record is newer, or is invalid and has a field
 *   that this store has not read.
 * - An edit of a field wins over its concurrent removal. Set the field to `null` to see that as a conflict.
 * - A schema also checks the merged record, so a rule that spans two fields can fail after a merge; `put` repairs such
 *   a record. A default is saved with the next write, and is never shown in place of a concurrent edit.
 * - Siblings from before a bucket adopted records become conflicts, and the value shown may not be the newest.
 *
 * The history is stored in the reserved field `$tabring`, with about 45 bytes plus the name for each field. Edits
 * through a plain bucket merge by field as long as they keep it, but they do not merge siblings and can discard one.
 * Writing an object without that field restarts the history, and a concurrent edit may then conflict in every field.
 *
 * ```ts
 * import { record } from "tabring/crdt";
 *
 * const cards = store.bucket("cards", record<{ title: string; column: string }>());
 * await cards.put("tent", { title: "Tent", column: "todo" });
 * await cards.update("tent", (card) => ({ ...card!, title: "Buy a tent" }));
 * ```
 */
export function record<Value extends object = Record<string, unknown>>(): BucketOptions<Value> {
  rejectOptions("record", arguments[0]);
  return { ...RECORD_OPTIONS, [WRAP_BUCKET]: recordBucket } as unknown as BucketOptions<Value>;
}

/**
 * Returns a function for `update` that saves a form. It writes only the fields in which `draft` differs from `shown`,
 * the value that the form started from. If somebody has changed one of these fields since, both values are kept as a
 * conflict. If the record was deleted since, the whole draft is written. Throws an `InvalidArgumentError` unless both
 * arguments are plain objects.
 *
 * If the form stays open after a save, make a copy of the saved draft the new `shown`.
 *
 * ```ts
 * import { edited, record } from "tabring/crdt";
 *
 * const cards = store.bucket("cards", record<{ title: string; column: string }>());
 * const { value: shown = { title: "", column: "todo" } } = await cards.get("tent");
 * await cards.update("tent", edited(shown, { ...shown, title: "Borrow a tent" }));
 * ```
 */
export function edited<Value extends object>(shown: Value, draft: Value): (value: Value | undefined) => Value {
  if (shown === draft)
    throw new InvalidArgumentError(
      "Both arguments of edited are the same object, so no change can be found. Nothing was sent. Edit a copy.",
    );
  const viewOf = (value: unknown) =>
    viewOfTexts(comparableTexts("The first argument of edited", value), historyOf(shown)?.seen);
  const view = viewOf(shown);
  const texts = comparableTexts("The second argument of edited", draft);
  // Editing a shallow copy's array, or a proxy from Vue, also changes `shown`, which would hide that edit.
  const names = new Set([view, viewOf(pristineOf(shown) ?? shown)].flatMap((each) => namesChanged(each, texts)));
  return changeOf("edited", draft, texts, { names: [...names], view, shown: deepCopy({ ...shown }) as Fields });
}

/**
 * Returns the conflicting values of each field, or an empty object if there are none. Throws an `InvalidArgumentError`
 * unless the value comes from a bucket of records. A proxy of such a value works, but a copy has no history.
 *
 * An entry's `conflict` flag only says that the key has siblings, which may have merged without a conflict.
 *
 * ```ts
 * import { conflictsOf, record } from "tabring/crdt";
 *
 * const { value } = await store.bucket("cards", record<{ title: string }>()).get("tent");
 * console.log(conflictsOf(value).title ?? "no conflict");
 * ```
 */
export function conflictsOf<Value extends object>(value: Value | undefined): Conflicts<Value> {
  const history = historyOf(value);
  if (history === undefined && value !== undefined)
    throw new InvalidArgumentError(
      "The argument of conflictsOf has no history, so its conflicts are unknown. Nothing was changed. " +
        "Pass the value that a bucket of records returned, not a copy of it.",
    );
  const conflicts = [...(history?.fields ?? [])].flatMap(([name, writes]) => {
    const digests = writes.length > 1 ? writes.map(({ text }) => digestOf(text)) : [];
    const distinct = writes.filter((_, i) => digests.indexOf(digests[i]!) === i);
    return distinct.length > 1 ? [[name, distinct.map((write) => shownWrite(value, name, write))]] : [];
  });
  return Object.fromEntries(conflicts) as Conflicts<Value>;
}

/**
 * Returns a function for `update` that sets the given fields and ends their conflicts, even if a field already shows
 * the chosen value. It replaces only the values that `shown` had, so a conflict that arose since then remains. Throws
 * like {@link conflictsOf}, and unless `fields` is a plain object.
 *
 * ```ts
 * import { record, resolving } from "tabring/crdt";
 *
 * const cards = store.bucket("cards", record<{ title: string }>());
 * const { value } = await cards.get("tent");
 * if (value) await cards.update("tent", resolving(value, { title: value.title }));
 * ```
 */
export function resolving<Value extends object>(
  shown: Value,
  fields: NoInfer<Partial<Value>>,
): (value: Value | undefined) => Value {
  const seen = historyOf(shown)?.seen;
  if (seen === undefined)
    throw new InvalidArgumentError(
      "The first argument of resolving has no history. Nothing was sent. " +
        "Pass the value that a bucket of records returned, not a copy of it.",
    );
  comparableTexts("The second argument of resolving", fields);
  const whole = { ...shown, ...fields };
  const texts = comparableTexts("The first argument of resolving", whole);
  return changeOf("resolving", whole, texts, { names: Object.keys(fields), view: { seen, digests: new Map() } });
}

/** The `whole` value, which has these `texts`, is written if the record no longer exists. */
function changeOf<Value>(
  call: string,
  whole: object,
  texts: Texts,
  edit: FieldEdit,
): (value: Value | undefined) => Value {
  const own = deepCopy(whole);
  const field = (name: string) => [name, deepCopy(fieldOf(own, name))];
  const apply = (value: Fields | undefined): Fields => ({
    ...value,
    ...(Object.fromEntries((value === undefined ? [...texts.keys()] : edit.names).map(field)) as Fields),
  });
  const intent = [call, ...edit.names.flatMap((name) => [name, texts.get(name) ?? ""])];
  return Object.assign(apply, { [CHANGE_INTENT]: intent, [FIELD_EDIT]: edit }) as never;
}
