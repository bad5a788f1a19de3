/**
 * Applies a Standard Schema validator to the values of a bucket or the items of a table. Validation is synchronous,
 * because live values and merges are.
 */

import type { Schema, SchemaOptions } from "../api.ts";
import { SchemaError } from "../base/errors.ts";
import { FUNCTION, InvalidArgumentError, type Kinds, isPlain, kind, parseArgument } from "../driver/arguments.ts";
import { isJson } from "./json.ts";

export const SCHEMA_OPTIONS: Kinds<SchemaOptions> = {
  schema: kind(
    "a Standard Schema, such as one from Zod or Valibot",
    (given) => typeof (given as Partial<Schema>)["~standard"]?.validate === "function",
  ),
  upgrade: FUNCTION,
};

/** `subject` names the value in a `SchemaError`. */
export interface Validator {
  /** Returns the value to store. */
  write(subject: string, value: unknown): unknown;
  /** Returns the value to show for a stored one. */
  read(subject: string, stored: unknown): unknown;
}

/** Returns undefined if the options, which are already parsed, have no schema. */
export function validatorOf({ schema, upgrade }: Partial<SchemaOptions>): Validator | undefined {
  if (upgrade) parseArgument("The `schema` for `upgrade`", schema, SCHEMA_OPTIONS.schema, "Nothing was sent.");
  if (schema === undefined) return undefined;
  const validate = (value: unknown) => synchronous(schema["~standard"].validate(value));
  return {
    write(subject, value) {
      const result = validate(value);
      if (result.issues) throw new SchemaError(subject, result.issues, "write", value);
      // Storing the output fixes generated defaults, such as ids. But each read applies the schema again, so an output
      // that the schema would reject or transform a second time is stored as its input.
      const output = withUnknownFields(value, result.value);
      const again = output === value ? result : validate(output);
      return !again.issues && withUnknownFields(output, again.value) === output ? output : value;
    },
    read(subject, stored) {
      let [value, result] = [stored, validate(stored)];
      if (result.issues && upgrade) {
        try {
          value = upgrade(stored);
        } catch (cause) {
          throw Object.assign(new SchemaError(subject, result.issues, "read", stored), { cause });
        }
        result = validate(synchronous(value));
      }
      if (result.issues) throw new SchemaError(subject, result.issues, "read", stored);
      return withUnknownFields(value, result.value);
    },
  };
}

function synchronous<Result>(result: Result | Promise<Result>): Result {
  if (!(result instanceof Promise)) return result;
  result.catch(() => undefined);
  // Zod also returns a promise when a refinement throws.
  throw new InvalidArgumentError(
    "The schema or `upgrade` is asynchronous, or a check in it threw. Nothing was changed. Use synchronous checks.",
  );
}

/**
 * Restores the fields that a validator stripped, which a newer version of the application may have added. Returns
 * `input` itself if the validator changed nothing else, because CRDTs find a value's history by its identity.
 */
function withUnknownFields(input: unknown, output: unknown): unknown {
  if (Array.isArray(input) && Array.isArray(output) && input.length === output.length) {
    // A transform may reorder the elements, and an element must not get the fields of another.
    const items = output.map((item: unknown, i) =>
      differs(input[i], item) ? item : withUnknownFields(input[i], item),
    );
    return items.every((item, i) => item === input[i]) ? input : items;
  }
  if (input instanceof Set && output instanceof Set)
    return input.size === output.size && [...input].every((item) => output.has(item)) ? input : output;
  if (!isPlain(input) || !isPlain(output) || !isJson(output)) return output;
  const changed = Object.entries(output)
    .map(([name, field]) => [name, withUnknownFields(input[name], field)] as const)
    .filter(([name, field]) => field !== input[name]);
  return changed.length === 0 ? input : { ...input, ...Object.fromEntries(changed) };
}

/** Whether two objects have different scalars under one name. */
function differs(a: unknown, b: unknown): boolean {
  if (!isPlain(a) || !isPlain(b)) return false;
  return Object.keys(a).some((name) => name in b && typeof b[name] !== "object" && a[name] !== b[name]);
}
