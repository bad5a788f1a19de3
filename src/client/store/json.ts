/**
 * Two codecs that store values as UTF-8 JSON. `json` stores whatever `JSON.stringify` returns. `exactJson` rejects
 * values that would not survive a round trip: a Map would come back as an empty object, a Date as a string, and NaN as
 * null.
 */

import type { Codec } from "../api.ts";
import { InvalidArgumentError, rejectOptions, describeValue } from "../../host/driver/invalid-argument.ts";

/** The most levels of arrays and objects in a value. Validators and frameworks recurse, and need room on the stack. */
export const VALUE_DEPTH_MAX = 512;
/** More than the largest value can have. A few shared references can expand to more than fits in memory. */
const PARTS_MAX = 4_194_304;

/**
 * Stores values as JSON text in UTF-8. Decoding throws a SyntaxError if the bytes are not valid JSON. Encoding
 * throws an `InvalidArgumentError` for a value that JSON cannot express, such as a function or a circular one.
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

const encodeAny = (value: unknown): Uint8Array => encode(value, false);

/** The default codec of a bucket. */
export function exactJson<Value>(): Codec<Value> {
  return { ...json<Value>(), encode: (value) => encode(value, true) };
}

/** Cached, because creating these objects costs a browser more than using them. */
let encoder: TextEncoder | undefined;
let decoder: TextDecoder | undefined;

function encode(value: unknown, isExact: boolean): Uint8Array {
  if (!(value instanceof Promise)) assertStorable(value, isExact);
  const text = value instanceof Promise ? undefined : (JSON.stringify(value) as string | undefined);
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

/**
 * Throws an `InvalidArgumentError` for a value that contains itself, or is nested too deeply for code that recurses.
 * With `isExact`, it also throws for a part that JSON would change.
 */
export function assertStorable(value: unknown, isExact = false): void {
  const around: unknown[] = [];
  let parts = 0;
  const refuse = (name: string | number | undefined, fault: string, advice: string): never => {
    const subject = name === undefined ? "The value" : `\`${name}\` in the value`;
    throw new InvalidArgumentError(`${subject} ${fault}. Nothing was sent. ${advice}`);
  };
  const visit = (given: unknown, name?: string | number): void => {
    // An undefined property is omitted, and so reads back as undefined.
    if (isExact && !isJson(given) && !(given === undefined && typeof name === "string"))
      refuse(
        name,
        `is ${describePart(given)}, which JSON would change or lose`,
        "Store strings, numbers, arrays or plain objects instead, or give the bucket a schema or a custom codec.",
      );
    if (++parts > PARTS_MAX) refuse(undefined, `has more than ${PARTS_MAX} parts`, "Split it into several values.");
    if (typeof given !== "object" || given === null || ArrayBuffer.isView(given)) return;
    if (around.includes(given)) refuse(name, "is a circular reference", "Replace it with a key or an id.");
    if (around.push(given) > VALUE_DEPTH_MAX)
      refuse(undefined, `is nested more than ${VALUE_DEPTH_MAX} levels deep`, "Store its parts side by side.");
    const { toJSON } = given as { toJSON?: unknown };
    let part: unknown = given instanceof Set || given instanceof Map ? [...given] : given;
    if (typeof toJSON === "function") part = toJSON.call(given, String(name ?? ""));
    if (Array.isArray(part)) for (let at = 0; at < part.length; at++) visit(part[at], at);
    else if (typeof part === "object" && part !== null)
      for (const inner of Object.keys(part)) visit((part as Record<string, unknown>)[inner], inner);
    around.pop();
  };
  visit(value);
}

/** Describes a part that JSON lacks. */
export const describePart = (part: unknown): string => (typeof part === "bigint" ? "a BigInt" : describeValue(part));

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
