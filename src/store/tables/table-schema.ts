/** Applies a table's schema on the caller's node, because the leader does not know it. See `checked-writes.ts`. */

import { SchemaError } from "../../base/errors.ts";
import { holds } from "../../core/tables/condition.ts";
import { changed } from "../../core/tables/item-change.ts";
import { Refused } from "../../core/tables/refused.ts";
import type { FoundItem, Item, ItemWrite, TableSettings } from "../../core/tables/table-request.ts";
import type { Validator } from "../schema.ts";

/** What `Store.table` returned, as far as its calls need it. */
export interface TableHandle {
  readonly name: string;
  readonly validator?: Validator | undefined;
}

/** The caller's node may not know the table's settings. No table has a key with the empty name, so it stands in. */
const ANY_SETTINGS: TableSettings = { partition: "" };

const subjectOf = (name: string): string => `an item in the table ${name}`;

/** Returns the item to store. Throws a `SchemaError` if it is invalid. */
export function itemToStore({ name, validator }: TableHandle, item: unknown): unknown {
  return validator ? validator.write(subjectOf(name), item) : item;
}

/** Returns the error of an invalid item instead of throwing it, because a write may already have been applied. */
export function readItem(
  { name, validator }: TableHandle,
  { text }: FoundItem,
): { item: unknown; error?: SchemaError } {
  if (text === undefined) return { item: undefined };
  const stored: unknown = JSON.parse(text);
  try {
    return { item: validator ? validator.read(subjectOf(name), stored) : stored };
  } catch (error) {
    if (error instanceof SchemaError) return { item: undefined, error };
    return { item: undefined, error: new SchemaError(subjectOf(name), [{ message: String(error) }], "read", stored) };
  }
}

/** Returns the item after an update, or undefined if the leader would not apply the write. */
export function predicted(write: ItemWrite, { text, version }: FoundItem): Item | undefined {
  try {
    const current = text === undefined ? undefined : (JSON.parse(text) as Item);
    if ((write.version ?? version) !== version || !holds(ANY_SETTINGS, write, current)) return undefined;
    const stored = text ?? JSON.stringify(write.item);
    const { "": _, ...item } = changed(ANY_SETTINGS, { ...write, item: { "": "" } }, stored);
    return item;
  } catch (error) {
    if (error instanceof Refused) return undefined;
    throw error;
  }
}
