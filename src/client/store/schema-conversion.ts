/**
 * Finds the fields whose meaning has changed since the values had no version. An upgrade is an opaque function, so it
 * is run on variants of a value. A field that it only passes on, drops or overwrites means the same to every release.
 */

import { isPlain } from "../../host/driver/arguments.ts";
import { type Fields, isVersionName } from "./schema-version.ts";

/** Guesses for a field of the old shape that the value no longer has. */
const FILLERS = [7, "7", true];

/** `convert` gives a value without a version the current shape. Returns undefined if it fails for every variant. */
export function convertedFields(value: Fields, convert: (old: Fields) => unknown): string[] | undefined {
  const run = (old: Fields): Fields | undefined => {
    try {
      const result = convert(old);
      return isPlain(result) && !Object.values(result).some(Number.isNaN) ? result : undefined;
    } catch {
      return undefined;
    }
  };
  // Each run gets a deep copy, because an upgrade may modify its argument.
  const copyOf = (fields: Fields) => JSON.parse(JSON.stringify(fields)) as Fields;
  const own = copyOf(Object.fromEntries(Object.entries(value).filter(([name]) => !isVersionName(name))));
  const absent = absentNamesRead(copyOf(own), run);
  const fillings = [[], absent, ...absent.map((name) => [name])].flatMap((names) =>
    FILLERS.map((filler) => ({ ...own, ...Object.fromEntries(names.map((name) => [name, filler])) })),
  );
  const base = fillings.find((each) => run(copyOf(each)) !== undefined);
  const [first, second] = base ? [run(copyOf(base)), run(copyOf(base))] : [];
  if (!base || !first || !second) return undefined;
  const isConverted = (name: string, field: unknown): boolean => {
    const result = run(copyOf({ ...base, [name]: field }));
    if (result === undefined) return false;
    const isPassedOn = isEqual(first[name], base[name]) && isEqual(result[name], field);
    // A generated id or time differs between any two runs.
    return Object.keys({ ...first, ...result }).some(
      (each) =>
        !(each === name && isPassedOn) && isEqual(first[each], second[each]) && !isEqual(first[each], result[each]),
    );
  };
  return [...Object.keys(own), ...absent].filter((name) =>
    (Object.hasOwn(base, name) ? variantsOf(base[name]) : FILLERS).some((field) => isConverted(name, field)),
  );
}

/** The names that `run` looks for in vain, such as the old name of a renamed field. */
function absentNamesRead(value: Fields, run: (old: Fields) => unknown): string[] {
  const names = new Set<string>();
  const note = (name: string | symbol) => {
    if (typeof name === "string" && !(name in value) && !isVersionName(name)) names.add(name);
  };
  run(
    new Proxy(value, {
      get: (target, name) => (note(name), Reflect.get(target, name) as unknown),
      has: (target, name) => (note(name), Reflect.has(target, name)),
    }),
  );
  return [...names];
}

/** A null or an empty array has no scalar to change, but could hold a number that is converted. */
function variantsOf(field: unknown): unknown[] {
  if (field === null) return FILLERS;
  if (Array.isArray(field) && field.length === 0) return [...FILLERS, {}].map((filler) => [filler]);
  return [JSON.parse(alteredText(JSON.stringify(field)))];
}

/** Changes every scalar in a value, and keeps its type. */
export function alteredText(text: string): string {
  return JSON.stringify(JSON.parse(text), (_, part: unknown) => {
    if (typeof part === "number") return 2 * Math.abs(part) + 1;
    if (typeof part === "boolean") return !part;
    return typeof part === "string" ? `${part}0` : part;
  });
}

function isEqual(a: unknown, b: unknown): boolean {
  if (!(isPlain(a) && isPlain(b)) && !(Array.isArray(a) && Array.isArray(b)))
    return a instanceof Date && b instanceof Date ? a.getTime() === b.getTime() : Object.is(a, b);
  return Object.keys({ ...a, ...b }).every((name) => isEqual((a as Fields)[name], (b as Fields)[name]));
}
