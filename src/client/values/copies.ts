/**
 * Copies and compares the values that an application gets: JSON, and what a schema or a codec makes of it.
 *
 * Limits: an instance of the application's own class cannot be copied, so copies share it. Parts below DEPTH_MAX, which
 * only another writer can have stored, are shared too, and count as different.
 */

import { bytesEqual } from "../../base/bytes.ts";

const DEPTH_MAX = 1_024;
/** A value may be circular. Most values are flat, and need not pay for tracking their objects. */
const TRACKED_FROM_DEPTH = 2;

/** True on the prototype of a class whose instances have only public fields. Bundles share the symbol. */
export const IS_COPYABLE = Symbol.for("tabring.is-copyable");

/**
 * The hidden method of a value that has a history, such as a record. It is given an equal, newer value. It takes over
 * that value's history and returns true, unless the application could tell the two apart.
 */
export const ADOPT_HISTORY = Symbol.for("tabring.adopt-history");

export type Fields = Record<string, unknown>;

/** Plain objects from another window have a different `Object.prototype`. */
export function isFields(part: unknown): part is Fields {
  if (typeof part !== "object" || part === null || Array.isArray(part)) return false;
  const prototype = Object.getPrototypeOf(part) as object | null;
  return prototype === null || Object.getPrototypeOf(prototype) === null;
}

/** Unlike `fields[name]`, this does not find the inherited `constructor` or `__proto__`. */
export const fieldOf = (fields: object, name: PropertyKey): unknown =>
  Object.hasOwn(fields, name) ? (fields as Record<PropertyKey, unknown>)[name] : undefined;

/** A property that is not enumerable, so that the value still equals a plain one. `deepCopy` keeps it. */
export function withHidden<Value>(value: Value, name: symbol, hidden: unknown): Value {
  return Object.defineProperty(value, name, { value: hidden, configurable: true, writable: true });
}

/** `copyPart` takes the place of the recursion for the value's own parts. */
export function deepCopy<Value>(value: Value, copyPart?: (part: unknown) => unknown): Value {
  let copies: Map<unknown, unknown> | undefined;
  const copyAt = (part: unknown, depth: number): unknown => {
    if (typeof part !== "object" || part === null || depth > DEPTH_MAX) return part;
    if (depth >= TRACKED_FROM_DEPTH) {
      if ((copies ??= new Map()).has(part)) return copies.get(part);
      copies.set(part, part);
    }
    const copy = copyOf(part, copyPart ?? ((inner) => copyAt(inner, depth + 1)));
    if (depth >= TRACKED_FROM_DEPTH) copies!.set(part, copy);
    return copy;
  };
  return copyAt(value, 0) as Value;
}

function copyOf(value: object, copy: (part: unknown) => unknown): object {
  if (Array.isArray(value)) return value.map((item) => copy(item));
  const prototype = Object.getPrototypeOf(value) as object | null;
  if (prototype === Date.prototype) return new Date(value as Date);
  if (prototype === Uint8Array.prototype) return (value as Uint8Array).slice();
  if (prototype === Map.prototype)
    return new Map(Array.from(value as Map<unknown, unknown>, ([name, part]) => [name, copy(part)]));
  let result: object;
  let copied = 0;
  if (prototype === Set.prototype) result = new Set(Array.from(value as Set<unknown>, (item) => copy(item)));
  else if (isFields(value) || IS_COPYABLE in value) {
    // A spread defines its properties, so a field named `__proto__` stays an ordinary field.
    const fields: Fields = (result = { ...value });
    const names = Object.keys(fields);
    copied = names.length;
    for (const name of names) if (typeof fields[name] === "object") fields[name] = copy(fields[name]);
    if (prototype !== Object.prototype) Object.setPrototypeOf(result, prototype);
  } else return value;
  // Few values have hidden properties, and counting names is much faster than examining each.
  const count = Object.getOwnPropertyNames(value).length + Object.getOwnPropertySymbols(value).length;
  for (const name of count === copied ? [] : Reflect.ownKeys(value))
    if (!Object.hasOwn(result, name)) {
      const hidden = Object.getOwnPropertyDescriptor(value, name)!;
      Object.defineProperty(result, name, "value" in hidden ? { ...hidden, value: copy(hidden.value) } : hidden);
    }
  return result;
}

/** Compares by content. A field that is undefined counts as absent, and the order of fields does not matter. */
export function isEqual(a: unknown, b: unknown, depth = 0): boolean {
  if (a === b || Object.is(a, b)) return true;
  if (typeof a !== "object" || typeof b !== "object" || a === null || b === null || depth > DEPTH_MAX) return false;
  if (Array.isArray(a))
    return Array.isArray(b) && a.length === b.length && a.every((item, i) => isEqual(item, b[i], depth + 1));
  if (isFields(a) && isFields(b))
    return (
      Object.keys(a).every((name) => isEqual(a[name], fieldOf(b, name), depth + 1)) &&
      Object.keys(b).every((name) => b[name] === undefined || Object.hasOwn(a, name))
    );
  // Svelte wraps dates, sets and maps in subclasses.
  const isSameClass = [Date, Set, Map].some((type) => a instanceof type && b instanceof type);
  if (!isSameClass && Object.getPrototypeOf(a) !== Object.getPrototypeOf(b)) return false;
  if (a instanceof Uint8Array) return bytesEqual(a, b as Uint8Array);
  const content = contentOf(a);
  return content !== undefined && isEqual(content, contentOf(b), depth + 1);
}

/** What an instance of a class shows of its state. Undefined if it shows nothing. */
export function contentOf(instance: object): unknown {
  if (instance instanceof Date) return instance.getTime();
  if (instance instanceof Set || instance instanceof Map || instance instanceof Uint8Array) return [...instance];
  const { toJSON, toString } = instance as { toJSON?: unknown; toString?: unknown };
  if (typeof toJSON === "function") return toJSON.call(instance) as unknown;
  const members = Object.entries(Object.getOwnPropertyDescriptors(Object.getPrototypeOf(instance) ?? {}));
  const names = [...Object.keys(instance), ...members.flatMap(([name, member]) => ("get" in member ? name : []))];
  const content = names.map((name) => (instance as Fields)[name]);
  if (typeof toString === "function" && toString !== Object.prototype.toString) content.push(toString.call(instance));
  return content.length > 0 ? content : undefined;
}

/** Whether a page that shows `before` need not learn of `after`. Then `before` has the history of `after`. */
export function canStandFor(before: unknown, after: unknown, isKnownEqual = false): boolean {
  if (Object.is(before, after)) return true;
  if (!isKnownEqual && !isEqual(before, after)) return false;
  return (before as { [ADOPT_HISTORY]?(after: unknown): boolean } | undefined)?.[ADOPT_HISTORY]?.(after) ?? true;
}

/** The copies that one reader has of a live value. A part that has not changed keeps its copy, and so its identity. */
export class OwnCopies {
  #copies: WeakMap<object, unknown> | undefined;
  /** The last list, and the copies of its items in their original order. */
  #list: Record<"shared" | "copies", readonly unknown[]> = { shared: [], copies: [] };

  of<Value>(shared: Value, depth = 0): Value {
    if (typeof shared !== "object" || shared === null) return shared;
    let copy = (this.#copies ??= new WeakMap()).get(shared) as Value | undefined;
    if (copy !== undefined) return copy;
    // The three levels are a list, its entries and their values.
    if (depth === 0 && Array.isArray(shared)) copy = this.#listOf(shared) as Value;
    else copy = deepCopy(shared, depth < 2 ? (part) => this.of(part, depth + 1) : undefined);
    this.#copies.set(shared, copy);
    return copy;
  }

  /** A change leaves most items at their distance from one of the ends, where they are found without a lookup. */
  #listOf(shared: readonly unknown[]): unknown[] {
    const last = this.#list;
    const shift = last.shared.length - shared.length;
    // Copying a long array whole is much faster than filling it.
    const copies = last.copies.slice(0, shared.length);
    for (let at = 0; at < shared.length; at++) {
      const item = shared[at];
      if (at < last.shared.length && item === last.shared[at]) continue;
      const isShifted = at + shift >= 0 && item === last.shared[at + shift];
      copies[at] = isShifted ? last.copies[at + shift] : this.of(item, 1);
    }
    this.#list = { shared, copies };
    return copies.slice();
  }

  /** Like `of`, but replaces a list that the reader has reordered, or a second `reverse` would undo the first. */
  inOrder<Value>(shared: Value): Value {
    const isKnown = Array.isArray(shared) && this.#copies?.has(shared) === true;
    const copy = this.of(shared) as unknown[];
    if (isKnown && (copy.length !== shared.length || shared.some((item, i) => copy[i] !== this.of(item, 1))))
      this.#copies!.delete(shared);
    return this.of(shared);
  }
}
