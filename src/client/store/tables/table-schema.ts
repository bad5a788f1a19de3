/** Applies a table's schema on the caller's node, because the leader does not know it. See `checked-writes.ts`. */

import { SchemaError } from "../../../base/errors.ts";
import type { FoundItem } from "../../../core/tables/table-request.ts";
import type { SchemaValidator } from "../schema.ts";
import { markIn, markText, withMark } from "../version-marks.ts";

/** What `Store.table` returned, as far as its calls need it. */
export interface TableHandle {
  readonly name: string;
  readonly validator?: SchemaValidator | undefined;
}

export const subjectOf = (name: string): string => `an item in the table ${name}`;

/** Returns the item to store. Throws a `SchemaError` if it is invalid. */
export function itemToStore({ name, validator }: TableHandle, item: unknown): unknown {
  return validator ? validator.write(subjectOf(name), item) : item;
}

/** Returns the `mark` of a write that stores this item. */
export function markTextFor({ validator }: TableHandle, item: unknown): string | undefined {
  const mark = validator?.markFor(item);
  return mark && markText(mark);
}

/** Returns the error of an invalid item instead of throwing it, because a write may already have been applied. */
export function readItem(
  { name, validator }: TableHandle,
  { text }: FoundItem,
): { item: unknown; error?: SchemaError } {
  if (text === undefined) return { item: undefined };
  const stored: unknown = JSON.parse(text);
  try {
    return { item: validator ? validator.read(subjectOf(name), withMark(stored, markIn(text))) : stored };
  } catch (error) {
    if (error instanceof SchemaError) return { item: undefined, error };
    return { item: undefined, error: new SchemaError(subjectOf(name), [{ message: String(error) }], "read", stored) };
  }
}
