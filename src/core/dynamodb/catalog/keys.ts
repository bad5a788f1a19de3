/** The keys of items in a table and in its indexes. All items and keys here have passed `parseItem`. */

import { addressOf } from "../../tables/rows/address.ts";
import { invalid, invalidParameter } from "../errors.ts";
import { type AttributeValue, type TypedItem, attributeOf, typeOf } from "../values/attribute-value.ts";
import { equalValues } from "../values/compare.ts";
import { keyPartOf } from "../values/key-part.ts";
import { valueBytes } from "../values/size.ts";
import type { KeyAttribute, KeySchema, TypedIndex, TypedTable } from "./table.ts";

const PARTITION_BYTES_MAX = 2_048;
const SORT_BYTES_MAX = 1_024;
const NOT_VALID = "One or more parameter values are not valid.";
export const KEY_MISMATCH = "The provided key element does not match the schema";

/** Validates the `Key` of a request, and returns the address of its item. */
export function addressOfKey(table: TypedTable, key: TypedItem): string {
  if (Object.keys(key).length !== table.keys.length) throw invalid(KEY_MISMATCH);
  checkKeyValues(table, key);
  return addressIn(table.storedName, table, key);
}

/** Validates the table's and the indexes' keys in an item that is to be put, and returns its address. */
export function addressOfItem(table: TypedTable, item: TypedItem): string {
  for (const attribute of table.keys) {
    const { name, type } = attribute;
    const value = attributeOf(item, name);
    if (value === undefined) throw invalidParameter(`Missing the key ${name} in the item`);
    if (!(type in value))
      throw invalidParameter(`Type mismatch for key ${name} expected: ${type} actual: ${typeOf(value)}`);
    checkKeyValue(table, attribute, value);
  }
  checkIndexKeys(table, item);
  return addressIn(table.storedName, table, item);
}

/** Requires every attribute of the schema, with its type and a legal size. `key` may have further attributes. */
export function checkKeyValues(schema: TypedTable | TypedIndex, key: TypedItem): void {
  for (const attribute of schema.keys) {
    const value = attributeOf(key, attribute.name);
    if (value === undefined || !(attribute.type in value)) throw invalid(KEY_MISMATCH);
    checkKeyValue(schema, attribute, value);
  }
}

/** Checks the size of a value that has the attribute's type. */
export function checkKeyValue(schema: KeySchema, attribute: KeyAttribute, value: AttributeValue): void {
  const bytes = valueBytes(value);
  if (bytes === 0) throw invalid(`${NOT_VALID} ${emptyKey(attribute)} Key: ${attribute.name}`);
  if (bytes <= bytesMaxOf(schema, attribute)) return;
  throw invalidParameter(
    schema.partition.includes(attribute)
      ? // The missing space is DynamoDB's.
        `Size of hashkey has exceeded the maximum size limit of${PARTITION_BYTES_MAX} bytes`
      : `Aggregated size of all range keys has exceeded the size limit of ${SORT_BYTES_MAX} bytes`,
  );
}

/**
 * Requires each index key attribute that the item has to be usable. For an update, pass the item as it was `before`,
 * or `{}`: an item that is older than an index may keep a value that excludes it from that index.
 */
export function checkIndexKeys(table: TypedTable, item: TypedItem, before?: TypedItem): void {
  for (const index of table.indexes)
    for (const attribute of index.keys) {
      const { name, type } = attribute;
      const value = attributeOf(item, name);
      if (value === undefined || isUsable(index, attribute, value)) continue;
      const old = before && attributeOf(before, name);
      if (old !== undefined && equalValues(old, value)) continue;
      const place = `IndexName: ${index.name}`;
      if (!(type in value))
        throw invalidParameter(
          `Type mismatch for Index Key ${name} Expected: ${type} Actual: ${typeOf(value)} ${place}`,
        );
      const bytes = valueBytes(value);
      const sizes = `Actual Size: ${bytes} bytes Max Size: ${bytesMaxOf(index, attribute)} bytes`;
      if (bytes > 0) throw invalidParameter(`Size limit exceeded for Index Key ${name} ${sizes} ${place}`);
      throw invalid(
        before === undefined
          ? `${NOT_VALID} A value specified for a secondary index key is not supported. ` +
              `${emptyKey(attribute)} ${place}, IndexKey: ${name}`
          : `${NOT_VALID} The update expression attempted to update a secondary index key to a value that is not ` +
              `supported. ${emptyKey(attribute)}`,
      );
    }
}

/** Whether the item has every key attribute of the index, with the declared type and a legal size. */
export const isInIndex = (index: TypedIndex, item: TypedItem): boolean =>
  index.keys.every((attribute) => {
    const value = attributeOf(item, attribute.name);
    return value !== undefined && isUsable(index, attribute, value);
  });

/** The item's key in the index, as a string that sorts in the index's order; undefined if the item is not in it. */
export const indexKeyOf = (index: TypedIndex, item: TypedItem): string | undefined =>
  isInIndex(index, item) ? addressIn("", index, item) : undefined;

/** The attributes of the item that the index holds. */
export const projectedInto = ({ projected }: TypedIndex, item: TypedItem): TypedItem =>
  projected === undefined ? item : Object.fromEntries(Object.entries(item).filter(([name]) => projected.has(name)));

/** The given key attributes of an item that has them all. */
export const keyIn = (keys: readonly KeyAttribute[], item: TypedItem): TypedItem =>
  Object.fromEntries(keys.map(({ name }) => [name, item[name]!]));

/** Joins the values of several attributes so that they sort by the first, then by the second, and so on. */
export const joinedParts = (values: readonly AttributeValue[]): string => values.map(keyPartOf).join("\0");

/** The address of an item whose keys are valid. An index's keys have the same form, with an empty `storedName`. */
export function addressIn(storedName: string, { partition, sort }: KeySchema, item: TypedItem): string {
  const partOf = (keys: readonly KeyAttribute[]): string => joinedParts(keys.map(({ name }) => item[name]!));
  return addressOf(storedName, sort.length === 0 ? [partOf(partition)] : [partOf(partition), partOf(sort)]);
}

const bytesMaxOf = ({ partition }: KeySchema, attribute: KeyAttribute): number =>
  partition.includes(attribute) ? PARTITION_BYTES_MAX : SORT_BYTES_MAX;

const emptyKey = ({ type }: KeyAttribute): string =>
  `The AttributeValue for a key attribute cannot contain an empty ${type === "S" ? "string" : "binary"} value.`;

function isUsable(index: TypedIndex, attribute: KeyAttribute, value: AttributeValue): boolean {
  const bytes = attribute.type in value ? valueBytes(value) : 0;
  return bytes > 0 && bytes <= bytesMaxOf(index, attribute);
}
