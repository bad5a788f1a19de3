/** Types for validating the values of buckets and the items of tables. See `docs/schemas.md`. */

import type { SchemaIssue } from "../base/errors.ts";
import type { BucketOptions, Siblings } from "./buckets.ts";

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
   */
  readonly schema: Schema<Input, Output>;
  /**
   * Converts a stored value that does not match `schema`, unless it has a newer version. The result is validated, and
   * is stored by the next write. The function must be synchronous, must return the same result on every device, and
   * must have no side effects: for a record, it also runs on variants of the value.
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
