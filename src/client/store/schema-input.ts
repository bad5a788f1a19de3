/**
 * Finds the input that makes a schema return a given output, such as the string behind a new Date. A Standard Schema
 * cannot be reversed, so the usual forms are tried. A form counts only if the schema turns it into exactly that output.
 */

import type { SchemaResult } from "../api.ts";
import type { SchemaIssue } from "../../base/errors.ts";
import { type Fields, fieldOf, isEqual, isFields } from "../values/copies.ts";
import { Computed } from "./conversions.ts";
import { isJson } from "./json.ts";
import { isPairs, mapParts } from "./type-tags.ts";

export const NO_INPUT =
  "the schema converts in one direction only, and no input was found that gives this value. " +
  "Pass this part as the schema's input, or use a Zod codec";

type Path = readonly string[];
type Run = (input: unknown) => SchemaResult<unknown>;

interface Place {
  readonly path: Path;
  readonly part: unknown;
}

const toText = (part: unknown): string =>
  JSON.stringify(part, (_, inner: unknown) =>
    inner instanceof Set || inner instanceof Map ? [...inner] : typeof inner === "bigint" ? String(inner) : inner,
  );

const toJson = (part: unknown): unknown => JSON.parse(toText(part));

/** Each returns undefined or throws if it does not apply. Those that give JSON come first. */
const FORMS: readonly ((output: unknown) => unknown)[] = [
  (output) => (typeof output === "object" || typeof output === "bigint" ? toJson(output) : undefined),
  (output) => (output instanceof Date ? output.toISOString().slice(0, 10) : undefined),
  (output) => (output instanceof Date ? output.toISOString().replace(".000Z", "Z") : undefined),
  (output) => (output instanceof Map ? toJson(Object.fromEntries(output)) : undefined),
  (output) => (typeof output === "number" || !Number.isFinite(Number(output)) ? undefined : Number(output)),
  (output) => (output instanceof Date ? output.getTime() / 1_000 : undefined),
  (output) => (typeof output === "string" ? undefined : String(output instanceof Set ? [...output] : output)),
  (output) => (typeof output === "object" ? toText(output) : undefined),
  (output) => (typeof output === "string" || typeof output === "number" ? new Date(output) : undefined),
  (output) => (typeof output === "string" || typeof output === "number" ? BigInt(output) : undefined),
  (output) => (Array.isArray(output) ? new Set(output) : undefined),
  (output) => (isPairs(output) ? new Map(output) : isFields(output) ? new Map(Object.entries(output)) : undefined),
];

/**
 * `value` is what the page has written, and `restored` is that value with the stored forms of its unchanged parts.
 * `reverse` is the schema's own inverse, which only Zod has. With `wantsJson`, an input that is JSON is preferred.
 */
export function inputFor(
  restored: unknown,
  value: unknown,
  run: Run,
  reverse: (output: unknown) => unknown,
  wantsJson: boolean,
): { readonly input: unknown; readonly result: SchemaResult<unknown> } {
  const isForeign = (part: unknown) => part instanceof Computed || (wantsJson && part !== undefined && !isJson(part));
  const foreign = wantsJson || restored !== value ? placesIn(restored, isForeign) : [];
  const computed = foreign.filter(({ part }) => part instanceof Computed);
  const input = withParts(restored, computed, ({ part }) => outputOf(part));
  // A counter's codec needs the very object that it was given, and most writes end here.
  const result = run(input);
  if (!result.issues && foreign.length === 0) return { input, result };
  const rejected = (result.issues ?? [])
    .map((issue): Place => ({ path: pathOf(issue), part: partAt(input, pathOf(issue)) }))
    .filter(({ path, part }) => part !== undefined && !foreign.some((other) => overlap(path, other.path)));
  const reversed = attempt(() => reverse(value));
  const found = search(input, groupsOf([...foreign, ...rejected]), run, reversed);
  if (found !== undefined) return found;
  const again = reversed === undefined ? undefined : attempt(() => run(reversed));
  if (again && !again.issues && isEqual(again.value, value)) return { input: reversed, result: again };
  const issues = computed.map(({ path }) => ({ path, message: NO_INPUT }));
  return { input, result: issues.length > 0 ? { issues } : result };
}

/** Tries the forms for all groups at once, and moves each group on to its next form for as long as it is at fault. */
function search(base: unknown, groups: readonly Place[][], run: Run, reversed: unknown) {
  const forms = [
    ({ part }: Place) => (part instanceof Computed ? part.guess : undefined),
    ({ path }: Place) =>
      placesIn(partAt(reversed, path), (part) => !isJson(part))[0] ? undefined : partAt(reversed, path),
    ...FORMS.map(
      (form) =>
        ({ part }: Place) =>
          form(outputOf(part)),
    ),
    ({ path }: Place) => partAt(reversed, path),
    ({ part }: Place) => outputOf(part),
  ];
  const states = groups.map((places) => ({ places, at: -1 }));
  const chosen = new Map<Place, unknown>();
  for (let faulty = states; faulty.length > 0;) {
    for (const state of faulty) {
      do if (++state.at === forms.length) return undefined;
      while (
        state.places.some(
          (place) =>
            chosen
              .set(
                place,
                attempt(() => forms[state.at]!(place)),
              )
              .get(place) === undefined,
        )
      );
    }
    const input = withParts(base, [...chosen.keys()], (place) => chosen.get(place));
    const result = attempt(() => run(input));
    if (result === undefined) faulty = states.filter(({ at }) => at < forms.length - 1).slice(0, 1);
    else if (result.issues) {
      const patterns = [
        ...new Map(result.issues.map(pathOf).map((path) => [String(patternOf(path)), patternOf(path)])).values(),
      ];
      faulty = states.filter(({ places: [first] }) => patterns.some((path) => overlap(path, patternOf(first!.path))));
    } else {
      // As it is, a part is an input like any other, unless a merge has computed it.
      const isWrong = ({ path, part }: Place, at: number) =>
        (at < forms.length - 1 || part instanceof Computed) && !hasAt(result.value, path, outputOf(part));
      faulty = states.filter(({ places, at }) => places.some((place) => isWrong(place, at)));
      if (faulty.length === 0) return { input, result };
    }
  }
  return undefined;
}

/**
 * Adds the defaults that `output` has to its `input`, so that a generated one stays the same. It omits those that the
 * schema would convert again, and the fields that the schema computes whatever is stored in them.
 */
export function withDefaults(input: unknown, output: unknown, run: Run): unknown {
  return groupsOf(missingIn(input, output, [])).reduce((filled, places) => {
    const isShown = (variant: unknown): boolean => {
      const result = attempt(() => run(variant));
      return !!result && !result.issues && places.every(({ path, part }) => isEqual(partAt(result.value, path), part));
    };
    // A constant default would gain nothing from a tag. Two runs within a millisecond generate equal dates.
    if (places.every(({ part }) => !isJson(part) && !(part instanceof Date)) && isShown(filled)) return filled;
    const next = withParts(filled, places, ({ part }) => part);
    return isShown(next) && !isShown(withParts(filled, places, () => [[null]])) ? next : filled;
  }, input);
}

function missingIn(input: unknown, output: unknown, path: Path): Place[] {
  if (input === undefined) return output === undefined ? [] : [{ path, part: output }];
  const areArrays = Array.isArray(input) && Array.isArray(output) && input.length === output.length;
  if (input === output || !(areArrays || (isFields(input) && isFields(output)))) return [];
  return Object.entries(output).flatMap(([name, part]) => missingIn(fieldOf(input, name), part, [...path, name]));
}

const outputOf = (part: unknown): unknown => (part instanceof Computed ? part.output : part);
const overlap = (a: Path, b: Path): boolean => a.every((step, i) => i >= b.length || step === b[i]);
const isIndex = (step: string): boolean => /^\d+$/.test(step);
const patternOf = (path: Path): Path => path.map((step) => (isIndex(step) ? "0" : step));
const pathOf = ({ path = [] }: SchemaIssue): Path =>
  path.map((step) => String(typeof step === "object" ? step.key : step));

const partAt = (value: unknown, path: Path): unknown =>
  path.reduce((part, step) => (typeof part === "object" && part !== null ? fieldOf(part, step) : undefined), value);

/** A schema may have sorted the arrays on the way. */
function hasAt(value: unknown, path: Path, part: unknown): boolean {
  if (isEqual(partAt(value, path), part)) return true;
  const at = path.findIndex(isIndex);
  const items = at < 0 ? undefined : partAt(value, path.slice(0, at));
  return Array.isArray(items) && items.some((item) => hasAt(item, path.slice(at + 1), part));
}

/** The same field in all items of an array takes the same form, so a long array needs no more runs than a short one. */
function groupsOf(places: readonly Place[]): Place[][] {
  const groups = new Map<string, Place[]>();
  for (const place of places) {
    const name = JSON.stringify([patternOf(place.path), typeof place.part, place.part instanceof Computed]);
    if (groups.get(name)?.push(place) === undefined) groups.set(name, [place]);
  }
  return [...groups.values()];
}

function placesIn(value: unknown, isWanted: (part: unknown) => boolean): Place[] {
  const [places, path]: [Place[], string[]] = [[], []];
  const visit = (part: unknown): void => {
    if (isWanted(part)) places.push({ path: [...path], part });
    else if (Array.isArray(part) || isFields(part))
      for (const name of Object.keys(part)) {
        path.push(name);
        visit((part as Fields)[name]);
        path.pop();
      }
  };
  visit(value);
  return places;
}

function withParts(value: unknown, places: readonly Place[], partOf: (place: Place) => unknown, depth = 0): unknown {
  if (places.length === 0) return value;
  const whole = places.find(({ path }) => path.length === depth);
  if (whole !== undefined) return partOf(whole);
  const byName = new Map<string, Place[]>();
  for (const place of places)
    if (byName.get(place.path[depth]!)?.push(place) === undefined) byName.set(place.path[depth]!, [place]);
  const added = [...byName.keys()].map((name) => [name, undefined] as const);
  const all = isFields(value) ? { ...value, ...Object.fromEntries(added), ...value } : value;
  return mapParts(all, (part, name) => withParts(part, byName.get(name) ?? [], partOf, depth + 1));
}

function attempt<Result>(run: () => Result): Result | undefined {
  try {
    return run();
  } catch {
    return undefined;
  }
}
