/** `check`: turns a bucket's options and a rule into the check that a server runs on the writes of guests. */

import type { Schema, TypedBucketOptions } from "../../api.ts";
import { SchemaError, type SchemaIssue } from "../../../base/errors.ts";
import { composed } from "../../../base/spellings.ts";
import type { CheckedWrite } from "../../../core/extensions/access/value-checks.ts";
import { ANY, FUNCTION, InvalidArgumentError, parseOptions } from "../../../host/driver/arguments.ts";
import { BUCKET } from "../../store/call-options.ts";
import { Uncheckable, changesOf } from "./changes.ts";
import { type ReadOptions, bucketReading, mergesSpellings, valueReading } from "./readings.ts";
import { type CheckRead, type CheckReads, READS, readerOf } from "./reads.ts";

/** The guest that makes a write. A guest cannot forge any of this. */
export interface Writer {
  /** The guest's person, which is also the `author` of its values. */
  readonly person: string;
  /** The name of its role. */
  readonly role: string;
  /** Its scopes, such as its teams. */
  readonly scopes: readonly string[];
  /** Whether its grant was issued for this `user`. A grant holds only a hash of that id, so it cannot be read. */
  readonly isUser: (user: string | undefined) => boolean;
}

/** A change that a guest wants to make. `value` and `previous` are never both undefined. */
export interface GuestWrite<Value> {
  /** The key within the bucket. In a table, the partition key, followed by "/" and the sort key if there is one. */
  readonly key: string;
  /** What readers would see, after the schema's defaults, transforms and `upgrade`. Undefined for a delete. */
  readonly value: Value | undefined;
  /**
   * What readers see now; undefined if there is no value. A stored value that does not match the schema is passed as it
   * is, so that its owner can still replace it.
   */
  readonly previous: Value | undefined;
  /**
   * The deadline of a bucket's value, in milliseconds since 1970. A write that sets a deadline or brings it forward is
   * also checked as a delete of its own value. The deadline of a table's item is one of its attributes.
   */
  readonly expiresAt: number | undefined;
  /** Who makes the change. */
  readonly writer: Writer;
}

/** The options with which pages open the bucket or table, and a rule. */
export type CheckOptions<
  Value,
  Output extends Value = Value,
  Input = Output,
  Reads extends CheckReads = CheckReads,
> = TypedBucketOptions<Value, Output, Input> & {
  /**
   * The buckets that `allow` may `read`, each with the options with which pages open it. A device sends its writes to
   * these buckets and to the checked one in the order of their calls. Tables can neither read nor be read.
   */
  readonly reads?: Reads;
  /**
   * Decides about a change whose value matches the schema. Only `true` allows it; a string is sent to the guest as the
   * reason for the refusal. If the function throws, the write is refused, and only the operator sees the error.
   *
   * It must be synchronous and free of side effects, because one write can cause several calls: one for each sibling
   * that it displaces, and in a record one for each conflicting write that it adds. Where readers merge siblings, as
   * for records, counters and sets, it gets the merged values. It also starts again after each new key that it reads.
   */
  readonly allow?: (write: GuestWrite<Output> & { readonly read: CheckRead<Reads> }) => boolean | string;
};

/** What {@link check} returns, for the option `checks`. */
export interface Check {
  /** For Tabring's own use. */
  readonly "~check": unknown;
}

/** `name` is that in `checks`. Returns undefined if the write passes, and throws what the application's code throws. */
export interface RunCheck {
  (write: CheckedWrite, writer: Writer, name: string): readonly SchemaIssue[] | undefined;
  /** The buckets that `allow` may read. Undefined if there is only a schema, which judges each value by itself. */
  reads: readonly string[] | undefined;
}

const NOTHING = "No check was made.";
const SYNCHRONOUS = "Checks are synchronous. To look at another key, list its bucket in `reads`, and call `read`.";

/**
 * Defines what guests may store in a bucket or a table, for the option `checks` of `startServer`. Pass the options with
 * which pages open it, such as `schema`, `upgrade`, `codec` or those of `record()`, and optionally `allow`. Throws an
 * `InvalidArgumentError` for a sealed bucket, whose values a server cannot read, and for asynchronous code.
 *
 * ```ts
 * import { check, startServer } from "tabring/server";
 *
 * const notes = check({ allow: ({ previous }) => previous === undefined || "A note cannot be changed." });
 * const server = await startServer({ keep: true, checks: { notes } });
 * await server.store.ready();
 * await server.store.setRole("writer", { write: ["notes/"] });
 * ```
 */
export function check<
  Value,
  Output extends Value = Value,
  Input = Output,
  Reads extends CheckReads = Record<never, never>,
>(options: CheckOptions<Value, Output, Input, Reads>): Check {
  const kinds = { ...BUCKET, allow: FUNCTION, reads: READS, seal: ANY };
  const {
    allow,
    reads = {},
    ...given
  } = parseOptions<CheckOptions<unknown>>("check", options, kinds, NOTHING, "refused");
  const fault = faultOf(options, given.schema, allow);
  if (fault !== undefined) throw new InvalidArgumentError(`The check ${fault[0]}. ${NOTHING} ${fault[1]}`);
  const { schema, upgrade } = given;
  const ofItems = valueReading({ schema, upgrade } as ReadOptions);
  const declared = bucketReading(options, given);
  const readOf = readerOf(reads, NOTHING);
  const run: RunCheck = (write, writer, name) => {
    if (allow !== undefined && mergesSpellings(given) && isSecondSpelling(write, name))
      return [{ message: "A new key must be in Unicode form NFC, in the bucket's name as the server spells it" }];
    const read = readOf(write);
    try {
      for (const change of changesOf(write, write.isTable ? ofItems : declared, allow !== undefined)) {
        const verdict: unknown = allow === undefined || allow({ ...change, key: write.key, writer, read });
        if (verdict instanceof Promise) {
          verdict.catch(() => undefined);
          throw new InvalidArgumentError(`\`allow\` returned a promise. ${SYNCHRONOUS}`);
        }
        if (verdict !== true) return [{ message: (typeof verdict === "string" && verdict) || "Not allowed" }];
      }
      return undefined;
    } catch (error) {
      if (error instanceof SchemaError && error.during === "read") return error.issues;
      if (error instanceof Uncheckable) return [{ message: error.message }];
      throw error;
    }
  };
  run.reads = allow && Object.keys(reads).map(composed);
  return { "~check": run };
}

/** Readers take all spellings of a key for one key, so a new spelling could displace a value that `allow` protects. */
function isSecondSpelling({ isTable, name, key, value, replaced, kept }: CheckedWrite, ownName: string): boolean {
  const isNew = value !== null && replaced.length + kept.length === 0;
  return !isTable && isNew && (name !== ownName || key !== composed(key));
}

function faultOf(options: object | undefined, schema: Schema | undefined, allow: object | undefined) {
  if (schema === undefined && allow === undefined) return ["has neither `schema` nor `allow`", "Pass one or both."];
  if ("seal" in options! || "sealedAs" in options!)
    return ["is for sealed values, which a server cannot read", "Seal the bucket or check it, but not both."];
  // A schema that is asynchronous only for some values is found when a guest writes such a value.
  const isAsynchronous = (sample: unknown): boolean => {
    try {
      const result = schema?.["~standard"].validate(sample);
      return result instanceof Promise && result.catch(() => undefined) !== undefined;
    } catch {
      return false;
    }
  };
  if (allow?.constructor.name === "AsyncFunction" || [undefined, {}, ""].every(isAsynchronous))
    return ["is asynchronous", SYNCHRONOUS];
  return undefined;
}
