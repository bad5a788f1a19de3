/**
 * Two codecs that store values as UTF-8 JSON. `json` stores whatever `JSON.stringify` returns. `exactJson` rejects
 * values that would not survive a round trip: a Map would come back as an empty object, a Date as a string, and NaN as
 * null.
 */

import type { Codec } from "../../api.ts";
import { InvalidArgumentError, rejectOptions, describeValue } from "../../host/driver/invalid-argument.ts";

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
  return { encode: encodeAny, decode: decode as (bytes: Uint8Array) => Value };
}

/** Whether a codec reads the JSON text of `json`. */
export const readsJson = (codec: Partial<Codec<unknown>> | null): boolean => codec?.decode === decode;

/** Whether a codec writes like `json`. */
export const isJsonCodec = (codec: Pick<Codec<never>, "encode">): boolean => codec.encode === encodeAny;

const encodeAny = (value: unknown): Uint8Array => encode(value);

/** The default codec of a bucket. */
export function exactJson<Value>(): Codec<Value> {
  return { ...json<Value>(), encode: (value) => encode(value, refuseChanged) };
}

/** Cached, because creating these objects costs a browser more than using them. */
let encoder: TextEncoder | undefined;
let decoder: TextDecoder | undefined;

function encode(value: unknown, replacer?: (this: unknown, name: string, value: unknown) => unknown): Uint8Array {
  const text = value instanceof Promise ? undefined : (JSON.stringify(value, replacer) as string | undefined);
  if (text !== undefined) return (encoder ??= new TextEncoder()).encode(text);
  throw new InvalidArgumentError(
    `The value is ${describeValue(value)}, which JSON cannot express. Nothing was sent. ` +
      "If it is a promise, await it. To remove a value, delete the key.",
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

/** A replacer for `JSON.stringify`. `value` has already been through `toJSON`, so this checks the original instead. */
function refuseChanged(this: unknown, name: string, value: unknown): unknown {
  const original = (this as Readonly<Record<string, unknown>>)[name];
  const isProperty = !Array.isArray(this) && name !== "";
  // An undefined property is omitted, and so reads back as undefined.
  if ((original === undefined && isProperty) || isJson(original)) return value;
  const what = typeof original === "bigint" ? "a BigInt" : describeValue(original).replace("type Object", "a class");
  throw new InvalidArgumentError(
    `${name === "" ? "The value" : `\`${name}\` in the value`} is ${what}, which JSON would change or lose. ` +
      "Nothing was sent. Store strings, numbers, arrays or plain objects instead, or give the bucket a custom codec.",
  );
}

/** Whether JSON preserves this value's type. Nested values are not checked. */
export function isJson(part: unknown): boolean {
  if (part === null || typeof part === "string" || typeof part === "boolean") return true;
  if (typeof part === "number") return Number.isFinite(part);
  if (typeof part !== "object") return false;
  if (Array.isArray(part)) return true;
  // Plain objects from another window have a different Object.prototype.
  const prototype = Object.getPrototypeOf(part) as object | null;
  return prototype === null || Object.getPrototypeOf(prototype) === null;
}

/** A deep copy. Undefined if the value has anything that JSON lacks, or is nested so deeply that it may be cyclic. */
export function jsonCopy(value: unknown, depthMax = 16): unknown {
  if (!isJson(value) || depthMax === 0) return undefined;
  if (typeof value !== "object" || value === null) return value;
  if ("toJSON" in value) return undefined;
  const copy = (Array.isArray(value) ? [...(value as unknown[])] : { ...value }) as Record<string, unknown>;
  for (const name of Object.keys(copy)) {
    const part = copy[name];
    if (part === undefined || typeof part === "string" || Number.isFinite(part)) continue;
    if ((copy[name] = jsonCopy(part, depthMax - 1)) === undefined) return undefined;
  }
  return copy;
}
