/**
 * Keys as callers type them. Phones and computers encode "é" as one character or as two, and people cannot see the
 * difference. New keys are stored in the composed form (Unicode's NFC). A key that exists in another form keeps it.
 */

import type { BucketOptions } from "../../api.ts";
import { InvalidKeyError } from "../../base/errors.ts";
import { clientKey } from "../canary.ts";
import type { Key } from "../../core/protocol/identifiers.ts";
import { describeValue } from "../../driver/invalid-argument.ts";

export interface KeyForms {
  /** Where to look for the key, in this order. The form as typed comes first, in case several exist. */
  readonly all: readonly Key[];
  /** Where it is stored if none of them exists. */
  readonly fresh: Key;
}

/** Throws an `InvalidKeyError` unless the key is text or a number. Objects would all share "[object Object]". */
export function formsOf(bucket: string, key: unknown, keys: BucketOptions<unknown>["keys"]): KeyForms {
  if (typeof key !== "string" && !(typeof key === "number" && Number.isFinite(key)))
    throw new InvalidKeyError(`A key of a bucket is text, but this is ${describeValue(key)}. Nothing was sent.`);
  const text = String(key);
  const fresh = clientKey(`${bucket}/${keys === "composed" ? text.normalize("NFC") : text}`);
  if (keys !== "composed") return { all: [fresh], fresh };
  const all = new Set([`${bucket}/${text}`, fresh, `${bucket}/${text.normalize("NFD")}`]);
  return { all: [...all].filter(isKey), fresh };
}

/** The decomposed form is longer, and may be too long. */
export function isKey(text: string): text is Key {
  try {
    return clientKey(text) === text;
  } catch {
    return false;
  }
}
