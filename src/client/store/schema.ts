/**
 * Applies a Standard Schema validator to the values of a bucket or the items of a table. Validation is synchronous,
 * because live values and merges are.
 *
 * What is stored is always an input of the schema, and each read converts it. A page writes back outputs, so a write
 * first restores the parts that the page has read (`conversions.ts`), and then looks for the input behind any other
 * output (`schema-input.ts`).
 */

import type { Codec, Schema, SchemaOptions } from "../api.ts";
import { SchemaError, type SchemaIssue } from "../../base/errors.ts";
import {
  FUNCTION,
  InvalidArgumentError,
  type Kinds,
  isPlain,
  kind,
  parseArgument,
  parseOptions,
} from "../../host/driver/arguments.ts";
import { fieldOf } from "../values/copies.ts";
import { type Conversions, OWN_CONVERSIONS, conversionsOf, lostItemIn, restored } from "./conversions.ts";
import { assertStorable, isJson, readsJson } from "./json.ts";
import { convertedFields } from "./schema-conversion.ts";
import { NO_INPUT, inputFor, withDefaults } from "./schema-input.ts";
import {
  type Accepts,
  EVERY_FIELD,
  type Fields,
  hasHigherVersion,
  isPlainly,
  namesAny,
  unnamedVersion,
  versionsIn,
} from "./schema-version.ts";
import { withTags, withoutTags } from "./type-tags.ts";
import { type Mark, markOf } from "./version-marks.ts";

export const SCHEMA_OPTIONS: Kinds<SchemaOptions> = {
  schema: kind(
    "a Standard Schema, such as one from Zod or Valibot",
    (given) => typeof (given as Partial<Schema>)["~standard"]?.validate === "function",
  ),
  upgrade: FUNCTION,
};

/** A key, or a function that finds it in the value to show. It is empty if the key is unknown. */
export type Address = string | ((shown: unknown) => string);

/**
 * `subject` names the value in a `SchemaError`. `address` is the key under which the page gets or gives the value. It
 * is omitted for the package's own reads, and for a value that is in its stored form already.
 */
export interface Validator {
  /** Returns the value to store. */
  write(subject: string, value: unknown, address?: string): unknown;
  /** Returns the value to show for a stored one. */
  read(subject: string, stored: unknown, address?: Address): unknown;
  /** The page is shown this value, which a merge has made of results of `read`. */
  onMerged?(address: string, value: unknown): void;
  /**
   * Returns the function that gives a stored value the current shape, or undefined if it needs none. The function does
   * not validate, so `read` the value first.
   */
  conversionOf?(stored: unknown): ((stored: unknown) => unknown) | undefined;
  /** Returns the mark to store with a value, or undefined unless the schema fixes its version above 1. */
  markFor?(value: unknown): Mark | undefined;
}

export interface SchemaValidator extends Required<Validator> {
  readonly accepts: Accepts;
  /** Gives the parts that the page has read under this address their stored form, and validates nothing. */
  restore(address: string, value: unknown, isOutput?: boolean): unknown;
  /** Whether the schema takes this stored value as it is. */
  takes(stored: unknown): boolean;
  /** The names of the value's versions above 1 that the schema fixes; see `version-marks.ts`. */
  fixedIn(value: unknown): string[];
  /** The fields that the schema would convert if the value had no version. */
  convertedIn(value: Fields): Mark;
  /** Whether the schema describes any of these fields of the value. */
  namesAny(value: Fields, names: Mark): boolean;
}

/**
 * Returns undefined if the options, which are already parsed, have no schema. `onNewer` is called for each stored
 * value that a newer version of the application has written. With `hasMarks`, a version that the schema does not name
 * counts only if the schema describes a field in the value's mark. Otherwise it is reported, but the value is shown,
 * because the field may be plain data. Only JSON has marks.
 */
export function validatorOf(
  { schema, upgrade }: Partial<SchemaOptions>,
  onNewer?: () => void,
  hasMarks = true,
  conversions?: Conversions,
): SchemaValidator | undefined {
  if (upgrade) parseArgument("The `schema` for `upgrade`", schema, SCHEMA_OPTIONS.schema, "Nothing was sent.");
  if (schema === undefined) return undefined;
  const [tagged, untagged] = hasMarks ? [withTags, withoutTags] : [asItIs, asItIs];
  const run = (input: unknown) => synchronous(schema["~standard"].validate(input));
  const validate = (stored: unknown) => run(untagged(stored));
  const reverse = (output: unknown): unknown => (schema as { encode?(output: unknown): unknown }).encode?.(output);
  const accepts: Accepts = (value, name, field) => {
    const { [name]: _, ...others } = value;
    try {
      const { issues = [] } = validate(field === undefined ? others : { ...others, [name]: field });
      return !issues.some(({ path: [step = name] = [] }) => (typeof step === "object" ? step.key : step) === name);
    } catch {
      // A check in the schema has thrown.
      return false;
    }
  };
  /** Whether the schema would accept this output, and leave it unchanged. */
  const isStable = (output: unknown): boolean => {
    try {
      const again = run(output);
      return !again.issues && withUnknownFields(output, again.value) === output;
    } catch {
      return false;
    }
  };
  // Storing the output fixes generated defaults, such as ids. But each read applies the schema again, so an output
  // that the schema would reject or transform a second time is stored as its input, with those defaults.
  const storable = (input: unknown, validated: unknown): unknown => {
    const output = withUnknownFields(input, validated);
    return output === input || isStable(output) ? output : withDefaults(input, output, run);
  };
  const transformed = (stored: unknown): unknown => {
    const input = untagged(stored);
    const result = run(input);
    return result.issues ? undefined : tagged(storable(input, result.value));
  };
  const fixedIn = (value: unknown): string[] => {
    const keeps = (name: string, version: number): boolean => {
      try {
        const result = validate({ ...(value as Fields), [name]: version });
        return !result.issues && (result.value as Fields | undefined)?.[name] === version;
      } catch {
        return false;
      }
    };
    const versions = versionsIn(value).filter(([name, version]) => isPlainly(name) && version > 1);
    return versions.flatMap(([name, version]) => (keeps(name, version) && !keeps(name, version + 1) ? [name] : []));
  };
  const convert = (old: Fields): unknown => {
    return validate(old).issues ? tagged(synchronous(upgrade?.(untagged(old)))) : transformed(old);
  };
  const convertedIn = (value: Fields): Mark => convertedFields(value, convert) ?? (upgrade ? [EVERY_FIELD] : []);
  // A schema without the upgrade cannot compute a mark, so its writes repeat the last one that it has read.
  let last: { readonly versions: string; readonly mark: Mark } | undefined;
  return {
    accepts,
    fixedIn,
    convertedIn,
    namesAny(value, names) {
      const result = validate(value);
      return namesAny(accepts, value, result.issues ? undefined : result.value, names);
    },
    markFor(value) {
      const own = fixedIn(value).length > 0 ? convertedIn(value as Fields) : undefined;
      return !own?.length && last && last.versions === versionsIn(value).join() ? last.mark : own;
    },
    restore: (address, value, isOutput) => tagged(restored(value, conversions?.of(address, undefined, isOutput) ?? [])),
    takes: (stored) => !validate(stored).issues,
    write(subject, value, address) {
      if (hasMarks) assertStorable(value);
      const readings = address === undefined ? [] : (conversions?.of(address, value) ?? []);
      const { input, result } = inputFor(restored(untagged(value), readings), value, run, reverse, hasMarks);
      if (result.issues) throw new SchemaError(subject, result.issues, "write", value);
      const stored = storable(input, result.value);
      if (readings.length > 0) {
        const output = withUnknownFields(stored, result.value);
        const path = lostItemIn(value, output, readings);
        if (path !== undefined) throw new SchemaError(subject, [{ path, message: NO_INPUT }], "write", value);
        conversions!.onWrite(address!, stored, output);
      }
      return tagged(stored);
    },
    onMerged(address, value) {
      const readings = conversions?.of(address) ?? [];
      if (readings.length > 0) conversions!.add(address, restored(value, readings, true), value);
    },
    read(subject, stored, address) {
      const invalid = (issues: readonly SchemaIssue[], isNewer: boolean) => {
        if (isNewer) onNewer?.();
        return new SchemaError(subject, issues, "read", stored, isNewer);
      };
      let value = untagged(stored);
      let result = run(value);
      const mark = markOf(stored);
      const isConverted = mark !== undefined && mark.length > 0;
      // An upgrade expects older values, and would convert a newer one a second time.
      if (result.issues && hasHigherVersion(accepts, stored, isConverted)) throw invalid(result.issues, true);
      const mayBeNewer = mark !== undefined || !hasMarks;
      const isNewer =
        mayBeNewer &&
        result.issues !== undefined &&
        (unnamedVersion(accepts, stored) !== undefined || hasHigherVersion(accepts, stored, true));
      if (result.issues && upgrade) {
        try {
          value = upgrade(value);
        } catch (cause) {
          throw Object.assign(invalid(result.issues, isNewer), { cause });
        }
        result = run(synchronous(value));
      }
      if (result.issues) throw invalid(result.issues, isNewer);
      const unnamed = mayBeNewer ? unnamedVersion(accepts, value, result.value) : undefined;
      if (unnamed && isConverted && namesAny(accepts, value as Fields, result.value, mark))
        throw invalid(unnamed, true);
      if (mark && versionsIn(stored).length > 0) last = { versions: versionsIn(stored).join(), mark };
      if (unnamed && !hasMarks) onNewer?.();
      const output = withUnknownFields(value, result.value);
      if (address !== undefined && output !== value && conversions && !isStable(output))
        conversions.add(
          typeof address === "string" ? address : address(output),
          withDefaults(value, output, run),
          output,
        );
      return output;
    },
    conversionOf(stored) {
      const result = validate(stored);
      if (result.issues) return upgrade && ((old) => tagged(upgrade(untagged(old))));
      // A union or a preprocessor can accept an older version, and convert it without `upgrade`.
      const isRaised = versionsIn(result.value).some(([name, version]) => (stored as Fields)[name] !== version);
      return isRaised && transformed(stored) !== stored ? transformed : undefined;
    },
  };
}

const asItIs = (value: unknown): unknown => value;

/** Like `validatorOf`, for the options of a bucket of this store as the caller gave them. */
export function validatorIn(
  given:
    | (Partial<SchemaOptions> & { readonly codec?: Codec<unknown>; readonly [OWN_CONVERSIONS]?: Conversions })
    | null,
  onNewer?: () => void,
  store?: object,
): SchemaValidator | undefined {
  const { schema, upgrade, codec } = given ?? {};
  const hasMarks = codec === undefined || readsJson(codec);
  const conversions = given?.[OWN_CONVERSIONS] ?? (store && conversionsOf(store));
  return validatorOf(parseOptions("bucket", { schema, upgrade }, SCHEMA_OPTIONS), onNewer, hasMarks, conversions);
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
  if (input instanceof Map || input instanceof Set || input instanceof Date) return output;
  const changed = Object.entries(output)
    .map(([name, field]) => [name, withUnknownFields(fieldOf(input, name), field)] as const)
    .filter(([name, field]) => field !== fieldOf(input, name));
  return changed.length === 0 ? input : { ...input, ...Object.fromEntries(changed) };
}

/** Whether two objects have different scalars under one name. */
function differs(a: unknown, b: unknown): boolean {
  if (!isPlain(a) || !isPlain(b)) return false;
  return Object.keys(a).some((name) => Object.hasOwn(b, name) && typeof b[name] !== "object" && a[name] !== b[name]);
}
