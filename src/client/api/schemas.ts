/** Types for validating the values of buckets and the items of tables. See `docs/schemas.md`. */

import type { SchemaIssue } from "../../base/errors.ts";
import type { BucketOptions, Siblings } from "./buckets.ts";

export type { Writable } from "./writable.ts";

/**
 * A validator that implements version 1 of [Standard Schema](https://standardschema.dev), such as a schema from Zod or
 * Valibot. `Input` is what you write, and `Output` is what you read. The validator must be synchronous.
 */
export interface Schema<Input = unknown, Output = Input> {
  /** The properties that the standard defines. */
  readonly "~standard": {
    readonly version: 1;
    readonly validate: (value: unknown) => SchemaResult<Output> | Promise<SchemaResult<Output>>;
    readonly types?: { readonly input: Input; readonly output: Output } | undefined;
  };
}

/** What a {@link Schema} returns: the value after defaults and transforms, or the reasons why it is invalid. */
export type SchemaResult<Output> =
  | { readonly value: Output; readonly issues?: undefined }
  | { readonly issues: readonly SchemaIssue[] };

/** The options that give a bucket or a table a schema. */
export interface SchemaOptions<Input = unknown, Output = Input> {
  /**
   * Validates each value before it is written and after it is read. An invalid value causes a `SchemaError`. Fields
   * that the schema does not name are kept, so that an older version of your application does not erase newer fields.
   * The exception is `version`: a value with a higher version than the schema knows is invalid; see `docs/schemas.md`.
   *
   * The schema's output is stored, so a generated default is the same on every device. If a transform cannot be applied
   * twice, such as string to `Date`, its input is stored instead, and each read transforms it. A value that was read
   * can be written back, and is converted once. A transform cannot remove a field. A strict schema rejects unknown
   * fields, but then an old tab cannot read newer values. Values are validated before a `codec` encodes them and before
   * they are sealed.
   *
   * One invalid sibling makes its key unreadable. With `overwrites: "nothing"`, replace it by passing the `context`
   * from `getMany`. `watch` logs a warning for an invalid value, and a table's `changes` sets `error` instead of
   * `item`.
   *
   * In a table, changes and conditions refer to the item that reads show, with its defaults; indexes and expiry see the
   * stored item. Pass only key attributes as a key. An update, or a write with a condition on attributes, reads the
   * item first. A store sends such writes one at a time, and its later table writes wait, so use `batch` for many
   * items. After 50 lost races, the call rejects with a `TimedOutError` and has changed nothing. A retry with the same
   * `operation` takes effect once, but only the open store that sent the write can tell its result. In another store,
   * it rejects with an `OutcomeUnknownError`, or with a `SchemaError` if a second application would be invalid. Any
   * store can retry a `put` or `delete` of an item that was stored in its current shape.
   */
  readonly schema: Schema<Input, Output>;
  /**
   * Converts a stored value that does not match `schema`, unless it has a newer version. The result is validated, and
   * is stored by the next write. The function must be synchronous, must return the same result on every device, and
   * must have no side effects: for a record, it also runs on variants of the value.
   *
   * If it throws, the `SchemaError` has that error as its `cause`. Siblings are upgraded one by one before they merge.
   *
   * The version is a whole number named `version` or `schemaVersion`, or in a record also `v`. A writer whose schema
   * fixes it above 1 marks the value with the fields that this function or a transform converts, which it finds by
   * trying altered copies. A value counts as newer if its version is higher than a schema accepts, or if the schema
   * does not name the version but names a marked field. So:
   * - A schema for a part of a value must name the version, as in `version: z.number()`, if it names a converted field.
   * - A conversion that only replaces particular strings is not found. Let the new schema reject the old strings.
   * - A codec other than `json()` stores no mark. A value whose version the schema does not name is then shown, and
   *   `status.outdated` becomes true.
   * - In a plain bucket or a table, an old tab's `put` replaces the whole value, which is then upgraded again. A `put`
   *   without a schema, or such an `update` of a plain value, removes the mark until the next write under the schema.
   * - A record keeps its mark. A write that changes a converted field but not the version rejects, unless its store has
   *   last opened the bucket with a schema that names the version. While an old tab's sibling waits to be converted, a
   *   bucket without such a schema does not show its edits, and rejects writes.
   */
  upgrade?(this: void, stored: unknown): unknown;
}

/**
 * The options of `Store.bucket`. `Value` comes from the codec, and a schema narrows it to its `Output`. A general codec
 * such as `json()` therefore needs no type argument beside a schema.
 */
export type TypedBucketOptions<Value, Output extends Value = Value, Input = Output> = Partial<
  Omit<BucketOptions<Value>, "reconcile"> & SchemaOptions<Input, Output>
> & {
  readonly reconcile?: (siblings: Siblings<Output>) => Value;
};
