/**
 * Validates parsed JSON against a declared shape, as `host/wire/fields.ts` does for bytes. Objects and arrays are
 * rebuilt from their declared parts, so `__proto__` and other unknown fields are never passed on. This code is in a
 * page's initial bundle, where valibot would cost 2 kB more, so only the server, the command and the demo use valibot.
 */

import { isNodeId, type NodeId } from "./identifiers.ts";

/** Returns a validated copy of `given`, which is found at `path` in the document. @throws Misfit */
export type Shape<T> = (given: unknown, path: readonly string[]) => T;
type Shapes = Readonly<Record<string, Shape<unknown>>>;
type Shaped<Fields extends Shapes> = { [Name in keyof Fields]: ReturnType<Fields[Name]> };
type Variant<Types extends Record<string, Shapes>> = {
  [Type in keyof Types]: { type: Type } & Shaped<Types[Type]>;
}[keyof Types];

/** Reports the first path that does not match its shape. Parsers convert it into their own error. */
export class Misfit extends Error {
  readonly path: readonly string[];
  readonly isTooLong: boolean;

  constructor(path: readonly string[], isTooLong = false) {
    super();
    this.path = path;
    this.isTooLong = isTooLong;
  }
}

/** Returns a validated copy, or undefined if `given` does not match the shape. */
export function fitting<T>(shape: Shape<T>, given: unknown): T | undefined {
  try {
    return shape(given, []);
  } catch (error) {
    if (error instanceof Misfit) return undefined;
    throw error;
  }
}

export function where<T>(shape: Shape<T>, fits: (value: T) => boolean, isTooLong = false): Shape<T> {
  return (given, path) => {
    const value = shape(given, path);
    if (!fits(value)) throw new Misfit(path, isTooLong);
    return value;
  };
}

export const only = <T>(fits: (given: unknown) => boolean): Shape<T> => where((given) => given as T, fits);
const anyObject = only<Record<string, unknown>>((given) => typeof given === "object" && given !== null);
const upTo = <T extends { length: number }>(max: number, shape: Shape<T>): Shape<T> =>
  where(shape, ({ length }) => length <= max, true);

export const node = only<NodeId>((given) => typeof given === "string" && isNodeId(given));

export function oneOf<const T>(...choices: readonly T[]): Shape<T> {
  return only((given) => choices.includes(given as T));
}

export function integer(min = -Infinity, max = Infinity): Shape<number> {
  return where(only<number>(Number.isSafeInteger), (value) => value >= min && value <= max);
}

export function text(min: number, max: number, pattern = /^/): Shape<string> {
  const string = only<string>((given) => typeof given === "string" && given.length >= min);
  return where(upTo(max, string), (value) => pattern.test(value));
}

export function or<None extends null | undefined, T>(none: None, shape: Shape<T>): Shape<T | None> {
  return (given, path) => (given === none ? none : shape(given, path));
}

export function list<T>(max: number, item: Shape<T>): Shape<T[]> {
  const items = only<unknown[]>(Array.isArray);
  return upTo(max, (given, path) => Array.from(items(given, path), (each, i) => item(each, [...path, `${i}`])));
}

/** Unknown fields are dropped, or rejected if `others` is "refused". */
export function object<Fields extends Shapes>(fields: Fields, others?: "refused"): Shape<Shaped<Fields>> {
  let entries: [string, Shape<unknown>][] | undefined;
  return (given, path) => {
    const whole = anyObject(given, path);
    const copy: Record<string, unknown> = {};
    for (const [name, shape] of (entries ??= Object.entries(fields))) {
      const value = shape(whole[name], [...path, name]);
      if (name in whole) copy[name] = value;
    }
    if (others === "refused")
      for (const name of Object.keys(whole)) if (!Object.hasOwn(fields, name)) throw new Misfit([...path, name]);
    return copy as Shaped<Fields>;
  };
}

/** A union of object shapes, discriminated by the field `type`. */
export function variant<Types extends Record<string, Shapes>>(types: Types, others?: "refused"): Shape<Variant<Types>> {
  const type = oneOf(...Object.keys(types));
  const head = object({ type });
  return (given, path) => object({ type, ...types[head(given, path).type] }, others)(given, path) as Variant<Types>;
}
