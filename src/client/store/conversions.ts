/**
 * Remembers what a schema has converted in the values that a store has shown, so that the page can write them back.
 * A Standard Schema converts in one direction only, and a copy of its output may look just like an input: 300 can be
 * the cents that the page has read, or a new price in euros. So a part of a written value that equals a converted part
 * of what the page has read under that key counts as unchanged, and gets its stored form back.
 *
 * Limits: KEYS_MAX keys, and READINGS_MAX different readings of each. Only the converted parts are kept.
 */

import { LatestMap } from "../../base/bounded-map.ts";
import { deepCopy, fieldOf, isEqual, isFields, withHidden } from "../values/copies.ts";
import { finderOf, formerPlaces, inputPlaces } from "./item-places.ts";

const KEYS_MAX = 100_000;
const READINGS_MAX = 32;

/** The hidden property in which a shown object has its reading, so that it can also be written to another key. */
const READING = Symbol.for("tabring.schema-reading");

/** The option of a bucket that replaces the store's `Conversions`. */
export const OWN_CONVERSIONS = Symbol.for("tabring.own-conversions");

/** What is stored at one place of a value, and what the page was shown there. */
export interface Reading {
  readonly input: unknown;
  readonly output: unknown;
}

/** A part that a merge has computed from outputs. It can be stored only if an input is found that gives it. */
export class Computed {
  readonly output: unknown;
  /** The input that gives this number if the conversion is a factor, as between two units. */
  readonly guess: number | undefined;

  constructor(output: unknown, known: readonly Reading[]) {
    this.output = output;
    const other = known.find(({ input, output }) => typeof input === "number" && typeof output === "number");
    this.guess = other && Number(((Number(output) * Number(other.input)) / Number(other.output)).toPrecision(15));
  }
}

const ofStores = new WeakMap<object, Conversions>();

export function conversionsOf(store: object): Conversions {
  if (!ofStores.has(store)) ofStores.set(store, new Conversions());
  return ofStores.get(store)!;
}

interface KeyReadings {
  /** The newest is first. */
  readonly all: readonly Reading[];
  /** How many of them the page has got since it last saw its own new input. */
  readonly recentCount: number;
  /** What the page's new input will look like, until the page has seen it. */
  awaited?: { readonly output: unknown } | undefined;
}

export class Conversions {
  /** The Unicode forms of a key count as one. */
  readonly #keys = new LatestMap<string, KeyReadings>(KEYS_MAX);
  readonly #getsOutputs: boolean;

  /** `getsOutputs` is for a writer whose values the schema has converted already. */
  constructor(getsOutputs = false) {
    this.#getsOutputs = getsOutputs;
  }

  /** The page has been shown `output` for `input`. An empty address is unknown. */
  add(address: string, input: unknown, output: unknown): void {
    const reading = deepCopy(convertedParts({ input, output }));
    // A function, so that the proxies of Vue and Svelte do not wrap it.
    if (isFields(output) && Object.isExtensible(output)) withHidden(output, READING, () => reading);
    if (address === "") return;
    const { all = [], recentCount = 0, awaited } = this.#keys.get(address.normalize()) ?? {};
    const at = all.findIndex((other) => isEqual(other.output, reading.output));
    const isOwn = awaited !== undefined && isEqual(awaited.output, reading.output);
    this.#keys.set(address.normalize(), {
      all: [reading, ...all.filter((_, i) => i !== at)].slice(0, READINGS_MAX),
      // A user who types 1, 10 and 100 euros does not mean the 100 cents that the first keystroke has shown.
      recentCount: isOwn ? 1 : recentCount + Number(at < 0 || at >= recentCount),
      awaited: isOwn ? undefined : awaited,
    });
  }

  /** The page is writing `input`, which reads will show as `output`. */
  onWrite(address: string, input: unknown, output: unknown): void {
    const key = this.#keys.get(address.normalize());
    if (key === undefined || this.#getsOutputs) return;
    const written = convertedParts({ input, output });
    if (!this.of(address).some((known) => isEqual(known.output, written.output))) key.awaited = deepCopy(written);
  }

  /** The readings that apply if this value is written to this key. With `isOutput`, it has no new input. */
  of(address: string, value?: unknown, isOutput = this.#getsOutputs): readonly Reading[] {
    const own = (value as { readonly [READING]?: () => Reading } | null | undefined)?.[READING]?.();
    const key = this.#keys.size > 0 ? this.#keys.get(address.normalize()) : undefined;
    const known = key?.all.slice(0, isOutput ? undefined : key.recentCount) ?? [];
    return own ? [own, ...known] : known;
  }
}

/** Makes an object count as an edit of the one that was `shown`, under any key. */
export function asEditOf<Value>(value: Value, shown: object): Value {
  return withHidden(value, READING, fieldOf(shown, READING));
}

/** Arrays stay whole, because their items are recognized by their other fields. */
function convertedParts({ input, output }: Reading): Reading {
  if (!isFields(input) || !isFields(output)) return { input, output };
  const parts = Object.entries(output)
    .filter(([name, part]) => !isEqual(fieldOf(input, name), part))
    .map(([name, part]) => [name, convertedParts({ input: fieldOf(input, name), output: part })] as const);
  const side = (which: keyof Reading) => Object.fromEntries(parts.map(([name, part]) => [name, part[which]]));
  return { input: side("input"), output: side("output") };
}

/**
 * Gives the unchanged parts of a value their stored form. The other parts stay as they are, unless `isOutput` says that
 * they cannot be input. Those that the schema converts then become `Computed`.
 */
export function restored(value: unknown, readings: readonly Reading[], isOutput = false): unknown {
  if (readings.length === 0 || value === undefined) return value;
  const objects = readings.filter(({ input, output }) => isFields(input) && isFields(output));
  if (isFields(value) && objects.length > 0) {
    const fields = Object.entries(value).flatMap(([name, part]) => {
      const result = restored(part, readingsAt(objects, name), isOutput);
      return result === undefined && part !== undefined ? [] : [[name, result] as const];
    });
    // Reads omit the fields of a converted item that the schema does not name, and a newer release may need them.
    const { input, output } = objects[0] as { input: object; output: object };
    const unknown = Object.entries(input).filter(([name]) => !Object.hasOwn(output, name));
    return Object.fromEntries([...unknown, ...fields]);
  }
  const same = readings.find(({ output }) => isEqual(output, value));
  if (same !== undefined) return deepCopy(same.input);
  const arrays = readings.filter(({ input, output }) => Array.isArray(input) && Array.isArray(output));
  if (Array.isArray(value) && arrays.length > 0) return restoredItems(value, arrays, isOutput);
  const converted = readings.filter(({ input, output }) => !isEqual(input, output));
  if (!isOutput || converted.length === 0) return value;
  // A field that the schema computes from the others has no input.
  return converted.every(({ input }) => input === undefined) ? undefined : new Computed(value, converted);
}

function readingsAt(readings: readonly Reading[], name: string): Reading[] {
  return readings.flatMap(({ input, output }) => {
    const shown = fieldOf(output as object, name);
    return shown === undefined ? [] : { input: fieldOf(input as object, name), output: shown };
  });
}

/** The page may have added, removed, moved and edited items. */
function restoredItems(items: readonly unknown[], arrays: readonly Reading[], isOutput: boolean): unknown[] {
  const all = arrays.map(itemReadings);
  const formers = all.map((readings) => formerPlaces(items, outputsOf(readings)));
  const flat = all.flat();
  const find = finderOf(outputsOf(flat));
  return items.map((item, at) => {
    const before = all.flatMap((readings, i) => readings[formers[i]![at] ?? -1] ?? []);
    const same = before.find(({ output }) => isEqual(output, item)) ?? flat[find(item)[0] ?? -1];
    if (same !== undefined) return deepCopy(same.input);
    return restored(item, isOutput && before.length === 0 ? flat.slice(0, READINGS_MAX) : before, isOutput);
  });
}

const outputsOf = (readings: readonly Reading[]): unknown[] => readings.map(({ output }) => output);

function itemReadings(array: Reading): Reading[] {
  const [inputs, outputs] = [array.input as unknown[], array.output as unknown[]];
  const places = inputPlaces(outputs, inputs);
  return outputs.flatMap((output, at) => (places[at] === undefined ? [] : { input: inputs[places[at]], output }));
}

/**
 * The path of an array in `value` that has an unchanged, converted item which `output` lacks. The schema has then moved
 * items that nothing identifies, so they have got each other's stored forms.
 */
export function lostItemIn(value: unknown, output: unknown, readings: readonly Reading[]): string[] | undefined {
  if (isFields(value) && isFields(output)) {
    const objects = readings.filter((reading) => isFields(reading.input) && isFields(reading.output));
    for (const name of objects.length > 0 ? Object.keys(value) : []) {
      const path = lostItemIn(value[name], fieldOf(output, name), readingsAt(objects, name));
      if (path !== undefined) return [name, ...path];
    }
  }
  if (!Array.isArray(value) || !Array.isArray(output)) return undefined;
  const arrays = readings.filter((reading) => Array.isArray(reading.input) && Array.isArray(reading.output));
  const [wasShown, isShown] = [finderOf(outputsOf(arrays).flat()), finderOf(output)];
  return value.some((item) => wasShown(item).length > 0 && isShown(item).length === 0) ? [] : undefined;
}
