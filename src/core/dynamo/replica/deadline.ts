/**
 * Encodes the deadline of a value that expires. The deadline is appended to the value, so nodes and archives carry
 * it without interpreting it. It uses only JSON's four whitespace characters, so a JSON value stays valid JSON. This is
 * a stored format, which the checksums and digests of records include.
 *
 * Format: the value, MARK, then the deadline in milliseconds since 1970 as DIGITS digits in base 4.
 */

import { bytesEqual } from "../../../base/bytes.ts";
import type { Millis } from "../protocol/identifiers.ts";

const SPACES = [0x20, 0x09, 0x0a, 0x0d];
const spaces = (digits: string): Uint8Array => Uint8Array.from(digits, (digit) => SPACES[Number(digit)]!);
const MARK = spaces("3120331021301132030121330210312213003213");
const DIGITS = 24;
const TRAILER_BYTES = MARK.length + DIGITS;
export const NEVER = 4 ** DIGITS - 1;

/** Returns the bytes to store. A value that happens to end like a deadline is escaped with the deadline NEVER. */
export function withDeadline(value: Uint8Array, deadline: Millis | undefined): Uint8Array {
  if (deadline === undefined && deadlineOf(value) === undefined) return value;
  const digits = Math.min(Math.ceil(deadline ?? NEVER), NEVER).toString(4);
  const stored = new Uint8Array(value.length + TRAILER_BYTES);
  stored.set(value);
  stored.set(MARK, value.length);
  stored.set(spaces(digits.padStart(DIGITS, "0")), value.length + MARK.length);
  return stored;
}

export function deadlineOf(stored: Uint8Array | null): Millis | undefined {
  if (stored === null || stored.at(-TRAILER_BYTES) !== MARK[0]) return undefined;
  if (!bytesEqual(stored.subarray(-TRAILER_BYTES, -DIGITS), MARK)) return undefined;
  const digits = Array.from(stored.subarray(-DIGITS), (byte) => SPACES.indexOf(byte));
  return digits.includes(-1) ? undefined : Number.parseInt(digits.join(""), 4);
}

/** Returns the original value, as a view of the bytes of `stored`. */
export function withoutDeadline(stored: Uint8Array): Uint8Array {
  return deadlineOf(stored) === undefined ? stored : stored.subarray(0, -TRAILER_BYTES);
}

/** Whether both are deletes or the same value. Deadlines are ignored, because each retry computes a new one. */
export function isSameValue(a: Uint8Array | null, b: Uint8Array | null): boolean {
  return a === null || b === null ? a === b : bytesEqual(withoutDeadline(a), withoutDeadline(b));
}
