/**
 * The `read` function of a check. The node is synchronous, so a read of a key that it does not have yet ends the check
 * with an exception, and the node runs the check again once it has that key.
 *
 * Limit: KEYS_MAX keys for one write.
 */

import type { Codec, Schema } from "../../api.ts";
import { CHECKED_NAME } from "../../../core/extensions/access/role.ts";
import type { CheckedWrite } from "../../../core/extensions/access/value-checks.ts";
import { InvalidArgumentError, type Kind, isPlain, kind, parseOptions } from "../../../host/driver/arguments.ts";
import { formsOf, isKey } from "../../store/buckets/key-forms.ts";
import { BUCKET } from "../../store/call-options.ts";
import { type ReadOptions, bucketReading, mergesSpellings, shownValue } from "./readings.ts";

const KEYS_MAX = 32;

/** The buckets that a check may read, by name, each with the options with which pages open it. */
export type CheckReads = Readonly<Record<string, object>>;

/**
 * Returns the value of a key in one of the check's `reads`, or undefined if it has none. The writer needs no right to
 * read it. Throws if the stored value is invalid, and beyond 32 keys for one write.
 */
export type CheckRead<Reads extends CheckReads = CheckReads> = <Name extends keyof Reads & string>(
  bucket: Name,
  key: string,
) =>
  | (Reads[Name] extends { readonly schema: Schema<unknown, infer Output> }
      ? Output
      : Reads[Name] extends { readonly codec: Codec<infer Value> }
        ? Value
        : unknown)
  | undefined;

export const READS: Kind = kind(
  "an object that maps the names of buckets to their options, without `seal`",
  (given) =>
    isPlain(given) &&
    Object.entries(given).every(([name, each]) => CHECKED_NAME.test(name) && isPlain(each) && !("seal" in each)),
);

/** Returns a function that makes the `read` of one write. */
export function readerOf(reads: CheckReads, nothing: string): (write: CheckedWrite) => CheckRead {
  const buckets = new Map(
    Object.entries(reads).map(([name, options]) => {
      const given = parseOptions<ReadOptions>(`reads.${name}`, options, BUCKET, nothing, "refused");
      return [name, { reading: bucketReading(options, given), isComposed: mergesSpellings(given) }];
    }),
  );
  return ({ versionsOf, wall }) => {
    const asked = new Set<string>();
    return (name, key) => {
      const [bucket, address] = [buckets.get(name), `${name}/${key}`];
      if (versionsOf === undefined) throw new InvalidArgumentError("The check of a table cannot read other keys.");
      if (bucket === undefined) throw new InvalidArgumentError(`The check reads "${name}". Add that to its \`reads\`.`);
      if (asked.add(address).size > KEYS_MAX)
        throw new InvalidArgumentError(`The check reads more than ${KEYS_MAX} keys for one write.`);
      if (!isKey(address)) return undefined;
      for (const form of formsOf(name, key, bucket.isComposed ? "composed" : "exact").all) {
        const versions = versionsOf(form);
        if (versions === undefined) throw new Error("The check runs again when this key has been read.");
        try {
          if (versions.length > 0) return shownValue(bucket.reading, versions, wall);
        } catch (cause) {
          // The issues of a `SchemaError` would reach the guest, who may have no right to this value.
          throw new Error(`The value of ${JSON.stringify(form)} cannot be read: ${String(cause)}`, { cause });
        }
      }
      return undefined;
    };
  };
}
