/** Sizes as DynamoDB counts them for its limits and capacity units. They are not the length of the JSON. */

import { utf8Length } from "../../../base/bytes.ts";
import type { AttributeValue, TypedItem } from "./attribute-value.ts";
import { binaryLength } from "./binary.ts";
import { scientificOf } from "./number.ts";

/** A list or a map also costs one byte per element. */
const CONTAINER_BYTES = 3;

export function itemBytes(item: TypedItem): number {
  let bytes = 0;
  for (const name of Object.keys(item)) bytes += stringBytes(name) + valueBytes(item[name]!);
  return bytes;
}

export function valueBytes(value: AttributeValue): number {
  if (value.S !== undefined) return stringBytes(value.S);
  if (value.N !== undefined) return numberBytes(value.N);
  if (value.B !== undefined) return binaryLength(value.B);
  if (value.M !== undefined) return CONTAINER_BYTES + Object.keys(value.M).length + itemBytes(value.M);
  if (value.L !== undefined) return CONTAINER_BYTES + value.L.length + sum(value.L, valueBytes);
  if (value.SS !== undefined) return sum(value.SS, stringBytes);
  if (value.NS !== undefined) return sum(value.NS, numberBytes);
  if (value.BS !== undefined) return sum(value.BS, binaryLength);
  return 1;
}

const sum = <T>(elements: readonly T[], bytesOf: (element: T) => number): number =>
  elements.reduce((bytes, element) => bytes + bytesOf(element), 0);

/** For ASCII, the regular expression is several times faster than counting. */
const stringBytes = (text: string): number => (/[\u0080-\uffff]/.test(text) ? utf8Length(text) : text.length);

/** One byte for the exponent, one per pair of digits counted from the decimal point, and one for a minus sign. */
function numberBytes(text: string): number {
  const { isNegative, digits, exponent } = scientificOf(text);
  if (digits === "") return 1;
  const pairs = Math.floor(exponent / 2) - Math.floor((exponent - digits.length + 1) / 2) + 1;
  return 1 + pairs + (isNegative ? 1 : 0);
}
