/**
 * Encodes small values as JSON in UTF-8, so that they are readable in any inspector. The form is canonical: arrays in a
 * fixed order, no objects and no whitespace. Callers reject bytes that would not re-encode identically, so equal values
 * always have equal bytes.
 */

import { bytesEqual, LoneSurrogateError, utf8Decode, utf8Encode } from "../base/bytes.ts";

export type Json = string | number | readonly Json[];

export function encodeJson(value: Json): Uint8Array {
  return utf8Encode(JSON.stringify(value));
}

/** Parses JSON. Returns undefined if the bytes exceed `bytesMax` or are not JSON. */
export function decodeJson(bytes: Uint8Array, bytesMax: number): unknown {
  if (bytes.length > bytesMax) return undefined;
  const text = utf8Decode(bytes);
  if (text === undefined) return undefined;
  try {
    return JSON.parse(text) as unknown;
  } catch {
    return undefined;
  }
}

/** True if `value` encodes to exactly these bytes. */
export function isCanonical(value: Json, bytes: Uint8Array): boolean {
  try {
    return bytesEqual(encodeJson(value), bytes);
  } catch (error) {
    if (error instanceof LoneSurrogateError) return false; // JSON can escape one, UTF-8 cannot hold it
    throw error;
  }
}

/** Parses an array of `[name, value]` pairs. Returns undefined if the input has any other shape. */
export function pairsOf<T>(list: unknown, valueOf: (value: unknown) => T | undefined): [string, T][] | undefined {
  if (!Array.isArray(list)) return undefined;
  const pairs: [string, T][] = [];
  for (const entry of list as unknown[]) {
    if (!Array.isArray(entry) || entry.length !== 2) return undefined;
    const [name, raw] = entry as [unknown, unknown];
    const value = valueOf(raw);
    if (typeof name !== "string" || value === undefined) return undefined;
    pairs.push([name, value]);
  }
  return pairs;
}

/** Returns the value if it is a positive safe integer, and undefined otherwise. */
export function positiveOf(value: unknown): number | undefined {
  return Number.isSafeInteger(value) && (value as number) > 0 ? (value as number) : undefined;
}
