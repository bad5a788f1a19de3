/**
 * DynamoDB's ten types, in the JSON form of its protocol. Every function that takes a value or an item expects the
 * normalized form that `parse-value.ts` returns, and none modifies its arguments.
 */

/** Exactly one member is present. Numbers are plain decimals, and binary data is canonical base64. */
export interface AttributeValue {
  readonly S?: string;
  readonly N?: string;
  readonly B?: string;
  readonly SS?: readonly string[];
  readonly NS?: readonly string[];
  readonly BS?: readonly string[];
  readonly BOOL?: boolean;
  readonly NULL?: true;
  readonly L?: readonly AttributeValue[];
  readonly M?: TypedItem;
}

/** Read it with `attributeOf` and fill it with `setAttribute`, because `__proto__` is a valid attribute name. */
export type TypedItem = Readonly<Record<string, AttributeValue>>;

export type ValueType = keyof AttributeValue;

/** The types that have an order, and that a key can have. */
export const SCALAR_TYPES: readonly ValueType[] = ["S", "N", "B"];
export const SET_TYPES: readonly ValueType[] = ["SS", "NS", "BS"];
export const VALUE_TYPES: readonly ValueType[] = [...SCALAR_TYPES, ...SET_TYPES, "BOOL", "NULL", "L", "M"];

/** A top-level attribute is at depth 1. */
export const VALUE_DEPTH_MAX = 32;
export const ATTRIBUTE_NAME_BYTES_MAX = 65_535;
export const TYPED_ITEM_BYTES_MAX = 400 * 1_024;

export function typeOf(value: AttributeValue): ValueType {
  return Object.keys(value)[0] as ValueType;
}

export function attributeOf(item: TypedItem, name: string): AttributeValue | undefined {
  return Object.hasOwn(item, name) ? item[name] : undefined;
}

export function setAttribute(item: Record<string, AttributeValue>, name: string, value: AttributeValue): void {
  if (name !== "__proto__") item[name] = value;
  else Object.defineProperty(item, name, { value, enumerable: true, writable: true, configurable: true });
}

/** The members of a set; undefined for any other type. */
export const membersOf = (value: AttributeValue): readonly string[] | undefined => value.SS ?? value.NS ?? value.BS;

/** A scalar or an empty container has depth 1. */
export function depthOf(value: AttributeValue): number {
  const children = value.L ?? (value.M === undefined ? [] : Object.values(value.M));
  return 1 + children.reduce((deepest, child) => Math.max(deepest, depthOf(child)), 0);
}
