/**
 * Unicode normalization of keys. Devices encode "é" as either one or two code points, and users cannot see the
 * difference. New keys are stored in the composed form (NFC). A key that already exists in another form keeps that
 * form.
 */

import type { BucketOptions } from "../../api.ts";
import { InvalidKeyError } from "../../base/errors.ts";
import { clientKey } from "../canary.ts";
import type { Key } from "../../core/protocol/identifiers.ts";
import { describeValue } from "../../driver/invalid-argument.ts";

export interface KeyForms {
  /** The forms to look up, in order. The form as typed comes first, in case several exist. */
  readonly all: readonly Key[];
  /** The form to store the key under if none of them exists. */
  readonly fresh: Key;
}

/** Throws an `InvalidKeyError` unless the key is a string or a number. All objects would map to "[object Object]". */
export function formsOf(bucket: string, key: unknown, keys: BucketOptions<unknown>["keys"]): KeyForms {
  if (typeof key !== "string" && !(typeof key === "number" && Number.isFinite(key)))
    throw new InvalidKeyError(`A bucket key must be a string, but this is ${describeValue(key)}. Nothing was sent.`);
  const text = String(key);
  const fresh = clientKey(`${bucket}/${keys === "composed" ? text.normalize("NFC") : text}`);
  if (keys !== "composed") return { all: [fresh], fresh };
  const all = new Set([`${bucket}/${text}`, fresh, `${bucket}/${text.normalize("NFD")}`]);
  return { all: [...all].filter(isKey), fresh };
}

/** Whether the string is a valid key. The decomposed form is longer, and may exceed the length limit. */
export function isKey(text: string): text is Key {
  try {
    return clientKey(text) === text;
  } catch {
    return false;
  }
}
