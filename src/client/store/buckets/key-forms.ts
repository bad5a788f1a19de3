/**
 * The Unicode forms of a bucket's key (`base/spellings.ts`). A new key is composed, but gets the bucket's name as the
 * caller spelled it, because options such as `history` and an export's `prefix` refer to the bucket by that name.
 */

import type { BucketOptions } from "../../api.ts";
import { InvalidKeyError } from "../../../base/errors.ts";
import { composed, spellingsOf } from "../../../base/spellings.ts";
import { clientKey } from "../canary.ts";
import type { Key } from "../../../core/dynamo/protocol/identifiers.ts";
import { describeValue } from "../../../host/driver/invalid-argument.ts";
import type { KeyForms } from "../../offline/guest-support.ts";

export type { KeyForms };

const NOT_ASCII = /[^ -~]/;

/** Throws an `InvalidKeyError` unless the key is a string or a number. All objects would map to "[object Object]". */
export function formsOf(bucket: string, key: unknown, keys: BucketOptions<unknown>["keys"]): KeyForms {
  if (typeof key !== "string" && !(typeof key === "number" && Number.isFinite(key)))
    throw new InvalidKeyError(`A bucket key must be a string, but this is ${describeValue(key)}. Nothing was sent.`);
  const text = String(key);
  const hasOneForm = keys !== "composed" || !(NOT_ASCII.test(bucket) || NOT_ASCII.test(text));
  const fresh = clientKey(`${bucket}/${hasOneForm ? text : composed(text)}`);
  if (hasOneForm) return { all: [fresh], fresh };
  const all = spellingsOf(bucket).flatMap((name) => spellingsOf(text).map((spelling) => `${name}/${spelling}`));
  return { all: all.filter(isKey), fresh };
}

/** The key without the name of its bucket, which may be spelled differently from `bucket`. */
export function keyWithin(bucket: string, address: string): string {
  return address.slice(spellingIn(bucket, address).length + 1);
}

/** The bucket's name as this address spells it. */
export function spellingIn(bucket: string, address: string): string {
  if (address.startsWith(bucket) && address[bucket.length] === "/") return bucket;
  return spellingsOf(bucket).find((name) => address.startsWith(`${name}/`)) ?? bucket;
}

/** Whether the string is a valid key. The decomposed form is longer, and may exceed the length limit. */
export function isKey(text: string): text is Key {
  try {
    return clientKey(text) === text;
  } catch {
    return false;
  }
}
