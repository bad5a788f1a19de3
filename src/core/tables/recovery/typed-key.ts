/**
 * Turns the key in a typed row's address back into values, for a left-behind delete, which has no item to take them
 * from. It reverses `dynamodb/values/key-part.ts` without importing it, because a node must find its left-behind items
 * in the step in which it enters an era, and may not have loaded that code.
 */

import { toBase64 } from "../../../base/base64.ts";
import { fromHex, utf8Decode } from "../../../base/bytes.ts";
import { list, object, oneOf } from "../../dynamo/protocol/shapes.ts";
import { parsed } from "../group-message.ts";
import type { KeyPart } from "../table-request.ts";

const [EXPONENT_MIN, EXPONENT_MAX] = [-130, 125];

const attributes = list(1, object({ type: oneOf("S", "N", "B") }));
const typedSettings = object({ key: object({ partition: attributes, sort: attributes }) });

/** The values as DynamoDB's JSON has them, all strings. Undefined if `settings` are not those of the key's table. */
export function typedKeyOf(key: readonly KeyPart[], settings: string | null | undefined): string[] | undefined {
  const schema = parsed(typedSettings, settings)?.key;
  const types = [...(schema?.partition ?? []), ...(schema?.sort ?? [])].map(({ type }) => type);
  const values = key.map((part, place) => {
    if (types[place] === "N") return numberIn(String(part));
    const bytes = fromHex(String(part));
    return bytes && (types[place] === "S" ? utf8Decode(bytes) : toBase64(bytes));
  });
  return types.length === key.length && values.every((value) => value !== undefined) ? values : undefined;
}

function numberIn(part: string): string | undefined {
  if (part === "1") return "0";
  const [, sign, byte = "", stored = ""] = /^([02])([0-9a-f]{2})(\d+)a?$/.exec(part) ?? [];
  if (sign === undefined) return undefined;
  const isNegative = sign === "0";
  const digits = isNegative ? stored.replace(/\d/g, (digit) => String(9 - Number(digit))) : stored;
  const point = 1 + (isNegative ? EXPONENT_MAX - Number.parseInt(byte, 16) : EXPONENT_MIN + Number.parseInt(byte, 16));
  const whole = point > 0 ? digits.slice(0, point).padEnd(point, "0") : "0";
  const fraction = point > 0 ? digits.slice(point) : "0".repeat(-point) + digits;
  return (isNegative ? "-" : "") + whole + (fraction && `.${fraction}`);
}
