/** Converts between a bucket's entries and the rows of a TanStack DB collection. */

import type { Entry, Person, Schema } from "../../api.ts";
import { SchemaError } from "../../../base/errors.ts";
import { composed } from "../../../base/spellings.ts";
import { isPlain } from "../../../host/driver/arguments.ts";
import { asEditOf } from "../../store/conversions.ts";
import type { SchemaValidator } from "../../store/schema.ts";
import { isEqual } from "../../values/copies.ts";
import { historyOf } from "../records/record-values.ts";
import { conflictsOf } from "../records/record.ts";

/**
 * The fields that a collection adds to each row. Queries can use them, and they are never stored. They are absent from
 * a new row until its transaction has settled.
 */
export interface RowState {
  /** The guest who wrote the row; see `Entry.author`. */
  readonly $author?: Person | undefined;
  /** True if concurrent writes have left several values: of one field in a record, or else of the whole row. */
  readonly $conflict?: boolean | undefined;
  /** True if the row comes from this device's cache or outbox, and no node has confirmed it. */
  readonly $local?: boolean | undefined;
}

export type Fields = Record<string, unknown>;
export type RowKey = string | number;

export interface Row {
  readonly key: RowKey;
  readonly fields: Fields;
  readonly entry: Entry<Fields>;
}

/** TanStack DB adds the last five. It trusts a row that already has them, so a writer could forge them. */
const ADDED = new Set([
  ...["$author", "$conflict", "$local"],
  ...["$hasPendingWrites", "$synced", "$origin", "$key", "$collectionId"],
]);

export function storedFields(row: object): Fields {
  return Object.fromEntries(Object.entries(row).filter(([name]) => !ADDED.has(name)));
}

/**
 * Throws a `SchemaError` unless the value is an object that belongs under the entry's key. Members check keys, so a
 * guest could otherwise pass its value off as a row of another group.
 */
export function rowOf(bucket: string, entry: Entry<Fields>, getKey: (row: Fields) => RowKey, isExact: boolean): Row {
  const { value, author, conflict, local = false } = entry;
  const invalid = (message: string) => new SchemaError(`${bucket}/${entry.key}`, [{ message }], "read", value);
  if (!isPlain(value)) throw invalid("A row of a collection must be an object");
  const fields = storedFields(value);
  const key = getKey(fields);
  const isKey = typeof key === "string" || typeof key === "number";
  if (!isKey || (isExact ? String(key) !== entry.key : composed(String(key)) !== composed(entry.key)))
    throw invalid(`\`getKey\` returns ${JSON.stringify(key)}, but must return the row's whole key in the bucket`);
  // The siblings of a record may have merged without a conflict, and a conflict outlasts them.
  const $conflict = historyOf(value) ? Object.keys(conflictsOf(value)).length > 0 : conflict;
  return { key, entry, fields: { ...fields, ...(author && { $author: author }), $conflict, $local: local } };
}

/** Whether two values are equal. A field that is undefined counts as absent. */
export const areAlike = (a: unknown, b: unknown): boolean => isEqual(a, b);

/**
 * The schema for TanStack DB, which validates whole rows and gives the bucket only the output. A row is therefore
 * converted here as a write and a read would convert it, and `validator` remembers that for the bucket's write.
 */
export function rowSchema(
  validator: SchemaValidator,
  bucket: string,
  getKey: (row: Fields) => RowKey,
  rowAt: (key: RowKey) => Fields | undefined,
): Schema & { readonly "~standard": { readonly vendor: string } } {
  const keyOf = (row: Fields): RowKey | undefined => {
    try {
      // A copy of another row has that row's `$key`.
      return (row["$key"] as RowKey | undefined) ?? getKey(row);
    } catch {
      // `getKey` may need a field that the schema has yet to add or convert.
      return undefined;
    }
  };
  /** Omits the added fields, which a strict schema would reject. Unchanged fields are marked as outputs. */
  const fieldsOf = (row: Fields): Fields => {
    const key = keyOf(row);
    const before = key === undefined ? undefined : (rowAt(key) ?? ("$key" in row ? row : undefined));
    const stored = before && validator.restore(`${bucket}/${key}`, storedFields(before));
    if (stored === undefined || !validator.takes(stored)) return storedFields(row);
    return asEditOf(storedFields(row), validator.read("a row", stored, "") as Fields);
  };
  const validate: Schema["~standard"]["validate"] = (row) => {
    try {
      const stored = validator.write("a row", isPlain(row) ? fieldsOf(row) : row, "");
      return { value: validator.read("a row", stored, (shown) => `${bucket}/${keyOf(shown as Fields)}`) };
    } catch (error) {
      if (error instanceof SchemaError) return { issues: error.issues };
      throw error;
    }
  };
  return { "~standard": { version: 1, vendor: "tabring", validate } };
}
