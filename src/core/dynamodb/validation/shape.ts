/**
 * A declarative validator for the members of a request. It reports faults in DynamoDB's order: a member of the wrong
 * JSON type is a SerializationException, and then all violated constraints are listed in one ValidationException.
 *
 * A null member counts as absent. DynamoDB ignores members that it does not know; here they are refused by name,
 * because they may be parameters that DynamoDB has gained since.
 */

import { DynamoDbError, invalid, unsupported } from "../errors.ts";
import type { Request } from "../operation.ts";
import { asBoolean, asList, asMap, asString, asStructure, excerpt, isAbsent, malformed } from "../values/json-casts.ts";

/** DynamoDB lists no more violations than this. */
const VIOLATIONS_MAX = 10;

/** What one pass over a request has found. */
export interface Findings {
  readonly violations: string[];
  /** The first member or value that Tabring lacks. */
  lacking?: string;
  /** Set for the second pass over a request that has violations; see `deferred`. */
  readonly isThorough?: boolean;
}

/** Returns the checked value. `path` is the member's place as DynamoDB prints it, such as `keySchema.1.member`. */
export type Shape<T> = (value: unknown, path: string, findings: Findings) => T;
export type Infer<S> = S extends Shape<infer T> ? T : never;
type Members = Readonly<Record<string, Shape<unknown>>>;
export type Structure<M extends Members> = { readonly [Name in keyof M]: Infer<M[Name]> };

/** The bounds of a number, or of the length of a string, list or map. */
export interface Bounds {
  readonly min?: number;
  readonly max?: number;
}

/** `precheck` may throw a more specific error for a request that has violations. */
export function validated<T>(shape: Shape<T | undefined>, request: Request, precheck?: (request: Request) => void): T {
  const findings: Findings = { violations: [] };
  const input = shape(request, "", findings)!;
  if (findings.violations.length > 0) {
    shape(request, "", { violations: [], isThorough: true });
    precheck?.(request);
    throw violationError(findings.violations);
  }
  if (findings.lacking !== undefined) throw unsupported(findings.lacking);
  return input;
}

export const violationError = (violations: readonly string[]): DynamoDbError =>
  invalid(
    `${violations.length} validation error${violations.length > 1 ? "s" : ""} detected: ${violations.join("; ")}`,
  );

export function violate(findings: Findings, value: unknown, path: string, constraint: string): void {
  if (findings.violations.length >= VIOLATIONS_MAX) return;
  const quote = isAbsent(value) ? "null" : `'${quoted(value)}'`;
  findings.violations.push(`Value ${quote} at '${excerpt(path)}' failed to satisfy constraint: ${constraint}`);
}

export const required =
  <T>(shape: Shape<T | undefined>): Shape<T> =>
  (value, path, findings) => {
    if (isAbsent(value)) violate(findings, value, path, "Member must not be null");
    // An absent value never reaches the operation, because `validated` throws.
    return shape(value, path, findings)!;
  };

/** Makes a shape for an optional member from one that sees only values that are present. */
export const optional =
  <T>(shape: Shape<T>): Shape<T | undefined> =>
  (value, path, findings) =>
    isAbsent(value) ? undefined : shape(value, path, findings);

/** A member of DynamoDB's that Tabring lacks. `what` completes "Tabring does not support". */
export const lacking = (what: string): Shape<undefined> =>
  optional((_value, _path, findings) => void (findings.lacking ??= what));

/** `pattern` is a regular expression that must match the whole string. */
export function text(constraints: Bounds & { readonly pattern?: string } = {}): Shape<string | undefined> {
  const { pattern } = constraints;
  const expression = pattern === undefined ? undefined : new RegExp(`^(?:${pattern})$`);
  return optional((given, path, findings) => {
    const value = asString(given);
    if (expression?.test(value) === false)
      violate(findings, value, path, `Member must satisfy regular expression pattern: ${pattern}`);
    checkBounds("length", value.length, constraints, value, path, findings);
    return value;
  });
}

/** List the values in the order in which DynamoDB's message does. */
export const oneOf = <const T extends string>(...values: readonly T[]): Shape<T | undefined> =>
  optional((given, path, findings) => {
    const value = asString(given);
    if (!values.includes(value as T))
      violate(findings, value, path, `Member must satisfy enum value set: [${values.join(", ")}]`);
    return value as T;
  });

/** Like DynamoDB, it drops a fraction. */
export const integer = (bounds: Bounds = {}, type: "Integer" | "Long" = "Integer"): Shape<number | undefined> =>
  optional((value, path, findings) => {
    if (typeof value !== "number") throw notANumber(value, type);
    const whole = Math.trunc(value);
    checkBounds("value", whole, bounds, whole, path, findings);
    return whole;
  });

export const boolean: Shape<boolean | undefined> = optional(asBoolean);

/** An element may not be null. */
export function list<T>(element: Shape<T | undefined>, bounds: Bounds = {}): Shape<readonly T[] | undefined> {
  const present = required(element);
  return optional((given, path, findings) => {
    const value = asList(given);
    checkBounds("length", value.length, bounds, value, path, findings);
    return value.map((each, i) => present(each, `${path}.${i + 1}.member`, findings));
  });
}

/** `type` is the name of the values' type in DynamoDB's API model. A value may not be null. */
export function map<T>(
  type: string,
  element: Shape<T | undefined>,
  bounds: Bounds = {},
): Shape<ReadonlyMap<string, T> | undefined> {
  const present = required(element);
  return optional((value, path, findings) => {
    const entries = Object.entries(asMap(value, type));
    checkBounds("length", entries.length, bounds, value, path, findings);
    return new Map(entries.map(([key, each]) => [key, present(each, `${path}.${key}.member`, findings)]));
  });
}

/**
 * A member whose contents the operation parses later. A wrong JSON type in it still comes before any violation, so
 * `parse` runs here too if the request has one.
 */
export const deferred = <T>(cast: (value: unknown) => T, parse: (value: T) => unknown): Shape<T | undefined> =>
  optional((given, _path, { isThorough }) => {
    const value = cast(given);
    try {
      if (isThorough === true) parse(value);
    } catch (error) {
      if (!(error instanceof DynamoDbError) || error.type !== "ValidationException") throw error;
    }
    return value;
  });

/** `type` is the structure's name in DynamoDB's API model. */
export function structure<M extends Members>(type: string, members: M): Shape<Structure<M> | undefined> {
  const fields = Object.entries(members).map(
    ([name, shape]) => [name, name[0]!.toLowerCase() + name.slice(1), shape] as const,
  );
  return optional((value, path, findings) => {
    if (typeof value !== "object" && !path.endsWith(".member")) throw malformed("Unexpected field type");
    const [given, result] = [asStructure(value, type), {} as Record<string, unknown>];
    for (const [name, step, shape] of fields)
      result[name] = shape(given[name], path === "" ? step : `${path}.${step}`, findings);
    for (const name in given)
      if (!Object.hasOwn(members, name) && !isAbsent(given[name]))
        findings.lacking ??= `the parameter ${JSON.stringify(excerpt(name))} of ${type}`;
    return result as Structure<M>;
  });
}

function notANumber(value: unknown, type: string): DynamoDbError {
  if (Array.isArray(value)) return malformed(`Unrecognized collection type class java.lang.${type}`);
  if (typeof value === "object") return malformed("Start of structure or map found where not expected");
  const token = typeof value === "string" ? "STRING" : value === true ? "TRUE" : "FALSE";
  return malformed(`${token}_VALUE cannot be converted to ${type}`);
}

function checkBounds(
  what: "length" | "value",
  measure: number,
  { min = -Infinity, max = Infinity }: Bounds,
  value: unknown,
  path: string,
  findings: Findings,
): void {
  if (measure < min) violate(findings, value, path, `Member must have ${what} greater than or equal to ${min}`);
  if (measure > max) violate(findings, value, path, `Member must have ${what} less than or equal to ${max}`);
}

/** A long list or map keeps its closing brackets. */
function quoted(value: unknown): string {
  const whole = printed(value);
  const start = excerpt(whole);
  return start === whole || typeof value === "string" ? start : start + whole.slice(-2);
}

/** Prints a value as Java does. The depth is bounded, because the value has not been validated. */
function printed(value: unknown, depth = 0): string {
  if (typeof value !== "object" || value === null) return String(value);
  if (depth > 6) return "...";
  if (Array.isArray(value)) return `[${value.map((each) => printed(each, depth + 1)).join(", ")}]`;
  const { AttributeName: name, KeyType: type } = value as Request;
  if (typeof name === "string" && typeof type === "string")
    return `KeySchemaElement(attributeName=${name}, keyType=${type})`;
  const members = Object.entries(value).map(([key, each]) => `${key}=${printed(each, depth + 1)}`);
  return `{${members.join(", ")}}`;
}
