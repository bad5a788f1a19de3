/**
 * Recognizes the values of a newer version of an application by their version field. Standard Schema does not describe
 * a schema's fields, so these functions find out which versions it takes by validating variants of a value.
 */

import type { SchemaIssue } from "../../base/errors.ts";
import { isPlain } from "../../host/driver/arguments.ts";

export type Fields = Readonly<Record<string, unknown>>;

/** Whether the schema has no issue with this content of one field, whatever it finds in others. Undefined omits it. */
export type Accepts = (value: Fields, name: string, field: unknown) => boolean;

const VERSION_NAME = /^_*(v|(schema_?)?version)$/i;
/** The distances from a stored version at which a schema's own version is found. */
const DISTANCES = Array.from({ length: 32 }, (_, i) => i + 1);

export const isVersionName = (name: string): boolean => VERSION_NAME.test(name);

/** A name such as `v` often has other meanings, so it counts only if a schema fixes its value. */
export const isPlainly = (name: string): boolean => /version/i.test(name);

export function versionsIn(value: unknown): [name: string, version: number][] {
  const fields = isPlain(value) ? Object.entries(value) : [];
  return fields.filter((field): field is [string, number] => isVersionName(field[0]) && Number.isInteger(field[1]));
}

export function ignores(accepts: Accepts, value: Fields, name: string): boolean {
  return accepts(value, name, [null]) && accepts(value, name, undefined);
}

/** Stands for all fields in a mark, if the upgrade accepts none of the variants that it is tried on. */
export const EVERY_FIELD = "*";

/** Whether the schema checks any of these fields, or keeps one in its `output` although it strips the version. */
export function namesAny(accepts: Accepts, value: Fields, output: unknown, names: readonly string[]): boolean {
  const kept = isPlain(output) && versionsIn(value).some(([name]) => !(name in output)) ? output : {};
  const isChecked = (name: string) => !ignores(accepts, value, name) || !accepts(value, name, 0);
  return names.some((name) => name === EVERY_FIELD || Object.hasOwn(kept, name) || isChecked(name));
}

/** Whether the schema takes this version, but not its neighbours. */
export function fixes(accepts: Accepts, value: Fields, name: string, version: number): boolean {
  return [-1, 0, 1].every((distance) => accepts(value, name, version + distance) === (distance === 0));
}

/** Whether the schema rejects the value's version, and takes only lower ones. With `orNone`, or only its absence. */
export function hasHigherVersion(accepts: Accepts, value: unknown, orNone: boolean): boolean {
  return versionsIn(value).some(([name, version]) => {
    const takes = (other?: number) => accepts(value as Fields, name, other);
    if (takes(version) || DISTANCES.some((distance) => takes(version + distance))) return false;
    const lower = DISTANCES.map((distance) => version - distance).find((other) => takes(other));
    if (!isPlainly(name)) return lower !== undefined && fixes(accepts, value as Fields, name, lower);
    return lower !== undefined || (orNone && version > 1 && takes());
  });
}

/**
 * Returns an issue if the value has a version above 1, although the schema knows of no versions. `output` is the
 * result for a valid value. A schema that passes the field on, such as that of a dictionary, counts as knowing it.
 */
export function unnamedVersion(accepts: Accepts, value: unknown, output: unknown = {}): SchemaIssue[] | undefined {
  const [name] =
    versionsIn(value).find(
      ([name, version]) =>
        isPlainly(name) &&
        version > 1 &&
        isPlain(output) &&
        !(name in output) &&
        ignores(accepts, value as Fields, name),
    ) ?? [];
  return name === undefined ? undefined : unnamed(name);
}

export function unnamed(name: string): SchemaIssue[] {
  return [{ path: [name], message: "a version field must be named in the schema" }];
}
