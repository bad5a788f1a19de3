/** Converts between the model's plain items and DynamoDB's JSON. The model has no lists, sets or binary values. */

import { TYPED } from "../../core/tables/rows/address.ts";
import type { Item, Json } from "../../core/tables/table-request.ts";

type TypedValue = { S: string } | { N: string } | { BOOL: boolean } | { M: TypedJson };
export type TypedJson = Readonly<Record<string, TypedValue>>;

/** The model knows a typed table by its stored name, such as "+scores". */
export const isTyped = (table: string): boolean => table.startsWith(TYPED);

export const storedName = (name: string): string => TYPED + name;

export function typedValue(value: Json): TypedValue {
  if (typeof value === "string") return { S: value };
  if (typeof value === "number") return { N: String(value) };
  return typeof value === "boolean" ? { BOOL: value } : { M: typedItem(value as Item) };
}

function plainValue(value: TypedValue): Json {
  if ("S" in value) return value.S;
  if ("N" in value) return Number(value.N);
  return "BOOL" in value ? value.BOOL : plainItem(value.M);
}

export const typedItem = (item: Item): TypedJson =>
  Object.fromEntries(Object.entries(item).map(([name, value]) => [name, typedValue(value)]));

export const plainItem = (item: TypedJson): Item =>
  Object.fromEntries(Object.entries(item).map(([name, value]) => [name, plainValue(value)]));
