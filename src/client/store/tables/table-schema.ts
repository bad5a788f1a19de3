/** Applies a table's schema on the caller's node, because the leader does not know it. See `checked-writes.ts`. */

import { SchemaError } from "../../../base/errors.ts";
import type { FoundItem } from "../../../core/tables/table-request.ts";
import { fieldOf, isFields } from "../../values/copies.ts";
import { assertStorable } from "../json.ts";
import type { Address, SchemaValidator } from "../schema.ts";
import { markIn, markText, withMark } from "../version-marks.ts";

/** What `Store.table` returned, as far as its calls need it. */
export interface TableHandle {
  readonly name: string;
  readonly validator?: SchemaValidator | undefined;
  /** A put names no key, so the store needs the names of the key attributes to recognize an item that it has shown. */
  readonly owner?: { readonly keyNames: Map<string, readonly string[]> };
}

/** Under this address, the schema remembers what it has converted. Undefined while the table's key is unknown. */
function addressOf({ name, owner }: TableHandle, item: unknown): string | undefined {
  const parts = owner?.keyNames.get(name)?.map((attribute) => (isFields(item) ? fieldOf(item, attribute) : undefined));
  return parts && `${name}/${parts.map((part) => (part instanceof Date ? part.toJSON() : String(part))).join("\0")}`;
}

export const subjectOf = (name: string): string => `an item in the table ${name}`;

/** Returns the item to store. Throws a `SchemaError` if it is invalid. */
export function itemToStore({ name, validator }: TableHandle, item: unknown): unknown {
  return validator ? validator.write(subjectOf(name), item) : item;
}

/** Like `itemToStore`, for an item from the page, which may have parts that the page has read. */
export function givenItemToStore(table: TableHandle, item: unknown): unknown {
  return table.validator ? table.validator.write(subjectOf(table.name), item, addressOf(table, item) ?? "") : item;
}

/** Gives the attributes that the page has read in the item with this key their stored form. */
export function restoredAttributes(table: TableHandle, key: unknown, attributes: unknown): unknown {
  if (table.validator === undefined || !isFields(attributes)) return attributes;
  assertStorable(attributes);
  return table.validator.restore(addressOf(table, key) ?? "", attributes);
}

/** Like `readItem`, for an item that the page gets. */
export function showItem(table: TableHandle, found: FoundItem): ReturnType<typeof readItem> {
  return readItem(table, found, (item) => addressOf(table, item) ?? "");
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
  address?: Address,
): { item: unknown; error?: SchemaError } {
  if (text === undefined) return { item: undefined };
  const stored: unknown = JSON.parse(text);
  try {
    return { item: validator ? validator.read(subjectOf(name), withMark(stored, markIn(text)), address) : stored };
  } catch (error) {
    if (error instanceof SchemaError) return { item: undefined, error };
    return { item: undefined, error: new SchemaError(subjectOf(name), [{ message: String(error) }], "read", stored) };
  }
}
