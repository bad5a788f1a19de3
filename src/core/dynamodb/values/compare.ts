/**
 * Equality, order and containment of values. The time of a comparison depends on the smaller value only, because a
 * filter compares one large operand with many small items.
 */

import { utf8Encode } from "../../../base/bytes.ts";
import { type AttributeValue, type TypedItem, attributeOf, membersOf, typeOf } from "./attribute-value.ts";
import { binaryLength, byteAt, decodeBinary } from "./binary.ts";
import { compareNumbers } from "./number.ts";

/** Up to this length, the quadratic worst case of `String.includes` is harmless. */
const NATIVE_SEARCH_LENGTH_MAX = 32;
const UNCACHED_ATTRIBUTES_MAX = 32;

/** Counting a map's attributes takes linear time, so the counts of large maps are kept as long as the maps live. */
const attributeCounts = new WeakMap<TypedItem, number>();

export function attributeCount(map: TypedItem): number {
  const count = attributeCounts.get(map) ?? Object.keys(map).length;
  if (count > UNCACHED_ATTRIBUTES_MAX) attributeCounts.set(map, count);
  return count;
}

/** Sets and maps are equal regardless of their order. */
export function equalValues(a: AttributeValue, b: AttributeValue): boolean {
  if (a.S !== undefined) return a.S === b.S;
  if (a.N !== undefined) return a.N === b.N;
  if (a.L !== undefined) return a.L.length === b.L?.length && a.L.every((each, i) => equalValues(each, b.L![i]!));
  if (a.M !== undefined) return b.M !== undefined && equalMaps(a.M, b.M);
  const [type, members, others] = [typeOf(a), membersOf(a), membersOf(b)];
  if (members === undefined) return a[type] === b[type];
  if (b[type] === undefined || members.length !== others?.length) return false;
  const set = new Set(members);
  return others.every((member) => set.has(member));
}

function equalMaps(a: TypedItem, b: TypedItem): boolean {
  if (attributeCount(a) !== attributeCount(b)) return false;
  return Object.keys(a).every((name) => {
    const other = attributeOf(b, name);
    return other !== undefined && equalValues(a[name]!, other);
  });
}

/**
 * Negative if `a` sorts first, and zero if the values are equal. Unless both are strings, numbers or binary, they have
 * no order and the result is NaN, which makes every comparison with zero false.
 */
export function compareValues(a: AttributeValue, b: AttributeValue): number {
  if (a.S !== undefined && b.S !== undefined) return compareStrings(a.S, b.S);
  if (a.N !== undefined && b.N !== undefined) return compareNumbers(a.N, b.N);
  if (a.B === undefined || b.B === undefined) return NaN;
  const [aLength, bLength] = [binaryLength(a.B), binaryLength(b.B)];
  return compareBytes(a.B, b.B, Math.min(aLength, bLength)) || aLength - bLength;
}

/** The order of UTF-8 bytes is the order of code points. JavaScript's `<` compares UTF-16 units instead. */
function compareStrings(a: string, b: string): number {
  for (let i = 0; i < a.length && i < b.length; i++)
    if (a.charCodeAt(i) !== b.charCodeAt(i)) return a.codePointAt(i)! - b.codePointAt(i)!;
  return a.length - b.length;
}

function compareBytes(a: string, b: string, length: number): number {
  let difference = 0;
  for (let i = 0; i < length && difference === 0; i++) difference = byteAt(a, i) - byteAt(b, i);
  return difference;
}

export function beginsWith(value: AttributeValue, prefix: AttributeValue): boolean {
  if (value.S !== undefined && prefix.S !== undefined) return value.S.startsWith(prefix.S);
  if (value.B === undefined || prefix.B === undefined) return false;
  const length = binaryLength(prefix.B);
  return length <= binaryLength(value.B) && compareBytes(value.B, prefix.B, length) === 0;
}

/** Whether `part` is a substring of a string or of binary data, a member of a set, or an element of a list. */
export function contains(whole: AttributeValue, part: AttributeValue): boolean {
  if (whole.L !== undefined) return whole.L.some((element) => equalValues(element, part));
  if (part.N !== undefined) return whole.NS?.includes(part.N) ?? false;
  if (part.B !== undefined) {
    if (whole.B === undefined) return whole.BS?.includes(part.B) ?? false;
    return part.B.length <= whole.B.length && includesBytes(decodeBinary(whole.B), decodeBinary(part.B));
  }
  if (part.S === undefined) return false;
  if (whole.S === undefined) return whole.SS?.includes(part.S) ?? false;
  if (part.S.length <= NATIVE_SEARCH_LENGTH_MAX) return whole.S.includes(part.S);
  return part.S.length <= whole.S.length && includesBytes(utf8Encode(whole.S), utf8Encode(part.S));
}

/** The Knuth-Morris-Pratt search, which takes linear time for any input. */
function includesBytes(whole: Uint8Array, part: Uint8Array): boolean {
  const fallbacks = new Int32Array(part.length);
  const advance = (matched: number, byte: number): number => {
    while (matched > 0 && part[matched] !== byte) matched = fallbacks[matched - 1]!;
    return part[matched] === byte ? matched + 1 : 0;
  };
  for (let i = 1; i < part.length; i++) fallbacks[i] = advance(fallbacks[i - 1]!, part[i]!);
  let matched = 0;
  for (let i = 0; i < whole.length && matched < part.length; i++) matched = advance(matched, whole[i]!);
  return matched === part.length;
}
