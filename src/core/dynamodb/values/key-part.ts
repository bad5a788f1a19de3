/**
 * Encodes key values for addresses (`tables/rows/address.ts`) and index positions. A part has only the characters 0-9
 * and a-f, so it never contains the separator U+0000, and `part + END` sorts after every part that begins with `part`.
 */

import { toHex, utf8Encode } from "../../../base/bytes.ts";
import type { AttributeValue } from "./attribute-value.ts";
import { decodeBinary } from "./binary.ts";
import { EXPONENT_MAX, EXPONENT_MIN, scientificOf } from "./number.ts";

/**
 * For a value of type S, N or B. The parts of one type sort as strings in DynamoDB's order. For S and B, the part of a
 * prefix is a prefix of the part. Addresses are stored, so this encoding must never change.
 */
export function keyPartOf(value: AttributeValue): string {
  if (value.N !== undefined) return numberPart(value.N);
  return toHex(value.S === undefined ? decodeBinary(value.B!) : utf8Encode(value.S));
}

const hexByte = (byte: number): string => byte.toString(16).padStart(2, "0");

/** The sign (0, 1 or 2), the exponent and the digits. For a negative number, the last two are complemented. */
function numberPart(text: string): string {
  const { isNegative, digits, exponent } = scientificOf(text);
  if (digits === "") return "1";
  if (!isNegative) return `2${hexByte(exponent - EXPONENT_MIN)}${digits}`;
  // The final "a" sorts after every digit, which puts -1.2 after -1.23.
  return `0${hexByte(EXPONENT_MAX - exponent)}${digits.replace(/\d/g, (digit) => String(9 - Number(digit)))}a`;
}
