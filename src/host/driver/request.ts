/**
 * Validates callers' keys, values, quorums and operation ids before anything is sent. Each mistake has a named error
 * that says what to do.
 */

import { LoneSurrogateError, utf8Decode, utf8Length } from "../../base/bytes.ts";
import { InvalidKeyError, InvalidOperationError, InvalidQuorumError, ValueTooLargeError } from "../../base/errors.ts";
import {
  KEY_BYTES_MAX,
  type Key,
  type OperationId,
  VALUE_BYTES_MAX,
  isOperationId,
} from "../../core/dynamo/protocol/identifiers.ts";
import { InvalidArgumentError, describeValue } from "./arguments.ts";

/** Returns the key as a string. Throws {@link InvalidKeyError} unless it has 1 to 1,024 bytes of UTF-8. */
export function parseKey(key: unknown): Key {
  const nothing = "Nothing was sent.";
  if (typeof key !== "string" && !(key instanceof Uint8Array))
    throw new InvalidKeyError(
      `A key must be a string or a Uint8Array, but this is ${key === null ? "null" : typeof key}. ${nothing}`,
    );
  if (typeof key !== "string" && key.length > KEY_BYTES_MAX) throw tooLong(key.length);
  const text = typeof key === "string" ? key : utf8Decode(key);
  if (text === undefined)
    throw new InvalidKeyError(`The key's bytes are not UTF-8. ${nothing} Encode them first, for example as base64.`);
  if (text === "")
    throw new InvalidKeyError(`The key is empty. ${nothing} A key must have 1 to ${KEY_BYTES_MAX} bytes of UTF-8.`);
  let bytes: number;
  try {
    bytes = utf8Length(text);
  } catch (error) {
    if (!(error instanceof LoneSurrogateError)) throw error;
    throw new InvalidKeyError(
      `The key has a lone surrogate, which UTF-8 cannot encode. ${nothing} Split strings only between code points.`,
    );
  }
  if (bytes > KEY_BYTES_MAX) throw tooLong(bytes);
  return text as Key;
}

function tooLong(bytes: number): InvalidKeyError {
  return new InvalidKeyError(
    `The key has ${bytes} bytes of UTF-8, over the limit of ${KEY_BYTES_MAX}. ` +
      "Nothing was sent. Shorten it, or use its hash.",
  );
}

/** Whether this is a byte array. Unlike `instanceof`, this also recognizes arrays from another window. */
export function isBytes(given: unknown): given is Uint8Array {
  return ArrayBuffer.isView(given) && "BYTES_PER_ELEMENT" in given && given.BYTES_PER_ELEMENT === 1;
}

/**
 * Copies the value into the store's own memory, so that the caller can change its bytes afterwards. (`slice` of a
 * Buffer would share them.) Throws {@link InvalidArgumentError} if it is not bytes, and {@link ValueTooLargeError}
 * if it exceeds `bytesMax`.
 */
export function parseValue(value: unknown, bytesMax = VALUE_BYTES_MAX): Uint8Array {
  if (!isBytes(value))
    throw new InvalidArgumentError(
      `The value is ${describeValue(value)}, but must be a Uint8Array. Nothing was sent. ` +
        "Encode it first, or use a bucket with a codec, such as `json()`.",
    );
  if (value.length > bytesMax) throw new ValueTooLargeError(value.length, bytesMax);
  return new Uint8Array(value);
}

/**
 * Throws {@link InvalidQuorumError} unless `given` is undefined or a whole number up to n: from 1 for r and w,
 * from 0 for pr, pw and dw.
 */
export function checkQuorum(name: "r" | "w" | "pr" | "pw" | "dw", given: unknown, n: number): number | undefined {
  if (given === undefined) return undefined;
  const least = name === "r" || name === "w" ? 1 : 0;
  if (typeof given !== "number" || !Number.isInteger(given) || given < least || given > n)
    throw new InvalidQuorumError(name, given, n, least);
  return given;
}

/** Throws {@link InvalidOperationError} unless `given` is 32 lower-case hexadecimal digits. */
export function parseOperation(given: unknown): OperationId {
  if (typeof given !== "string" || !isOperationId(given)) throw new InvalidOperationError();
  return given;
}
