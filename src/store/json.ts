/**
 * Values as JSON text in UTF-8, in two forms. `json` stores what `JSON.stringify` makes of a value. `exactJson` refuses
 * what would come back as something else: a Map as an empty object, a Date as text, NaN as null.
 */

import type { Codec } from "../api.ts";
import { InvalidArgumentError, rejectOptions, describeValue } from "../driver/invalid-argument.ts";

/**
 * Stores values as JSON text in UTF-8. Decoding throws a SyntaxError if the bytes are not valid JSON. Encoding
 * throws an `InvalidArgumentError` for a value that JSON cannot express, such as a function or a promise.
 *
 * ```ts
 * const notes = store.bucket("notes", { codec: json<string>() });
 * ```
 */
export function json<Value>(): Codec<Value> {
  rejectOptions("json", arguments[0]);
  return { encode: (value) => encode(value), decode: (bytes) => decode(bytes) as Value };
}

/** The codec of buckets that are given none. */
export function exactJson<Value>(): Codec<Value> {
  return { ...json<Value>(), encode: (value) => encode(value, refuseChanged) };
}

/** Making them costs a browser more than using them. */
let encoder: TextEncoder | undefined;
let decoder: TextDecoder | undefined;

function encode(value: unknown, replacer?: (this: unknown, name: string, value: unknown) => unknown): Uint8Array {
  const text = value instanceof Promise ? undefined : (JSON.stringify(value, replacer) as string | undefined);
  if (text !== undefined) return (encoder ??= new TextEncoder()).encode(text);
  throw new InvalidArgumentError(
    `The value is ${describeValue(value)}, which JSON cannot express. Nothing was sent. ` +
      "Await a promise first. To store nothing, delete the key.",
  );
}

function decode(bytes: Uint8Array): unknown {
  let text: string;
  try {
    text = (decoder ??= new TextDecoder("utf-8", { fatal: true })).decode(bytes);
  } catch {
    throw new SyntaxError("The value is not JSON: its bytes are not UTF-8.");
  }
  return JSON.parse(text);
}

/** `JSON.stringify` calls this for each part of a value, after its `toJSON`. So it looks at the original. */
function refuseChanged(this: unknown, name: string, value: unknown): unknown {
  const original = (this as Readonly<Record<string, unknown>>)[name];
  const isProperty = !Array.isArray(this) && name !== "";
  // A property that is undefined is left out, and reads as undefined again.
  if ((original === undefined && isProperty) || isJson(original)) return value;
  const what = typeof original === "bigint" ? "a BigInt" : describeValue(original).replace("type Object", "a class");
  throw new InvalidArgumentError(
    `${name === "" ? "The value" : `\`${name}\` in the value`} is ${what}, which JSON would change or lose. ` +
      "Nothing was sent. Store text, numbers, lists or plain objects instead, or give the bucket a codec of its own.",
  );
}

/** Whether JSON keeps this as it is, whatever is inside of it. */
export function isJson(part: unknown): boolean {
  if (part === null || typeof part === "string" || typeof part === "boolean") return true;
  if (typeof part === "number") return Number.isFinite(part);
  if (typeof part !== "object") return false;
  if (Array.isArray(part)) return true;
  // Plain objects of another window have another Object.prototype.
  const prototype = Object.getPrototypeOf(part) as object | null;
  return prototype === null || Object.getPrototypeOf(prototype) === null;
}
