/**
 * Paths to nested attributes, used in conditions and changes: `hold.by`, `seats[0].row`, `seats.0.row`. A name in
 * quotes and brackets is taken literally: `["file.txt"]`, `votes["ada@example.com"]`.
 *
 * An attribute's own name may contain dots, and programs written before paths existed use such names unquoted. So the
 * node that evaluates the request resolves each name against the stored item.
 */

import { Refused, quoted } from "../rows/refused.ts";
import type { Item, Json, TableSettings } from "../table-request.ts";

/** Attribute names and array indexes, outermost first. A path has at least one step. */
export type Path = readonly string[];
export type Container = Item | readonly Json[];

/** One step: `.name`, `[0]`, `["name"]` with the escapes of JSON, or `['name']`. */
const STEP = /\.([^.[\]]+)|\[(0|[1-9]\d*)\]|\[("(?:[^"\\]|\\.)*")\]|\['([^'\\]*)'\]/gy;
const INDEX = /^(0|[1-9]\d*)$/;

export const isContainer = (value: Json | undefined): value is Container => typeof value === "object" && value !== null;
/** A name without a dot or a bracket can only refer to a top-level attribute. */
export const mayBePath = (name: string): boolean => /[.[]/.test(name);

/** Avoids `value[step]`, which would find "constructor" in every object and "length" in every array. */
export function childOf(value: Json | undefined, step: string): Json | undefined {
  if (!isContainer(value) || (Array.isArray(value) && !INDEX.test(step))) return undefined;
  return Object.hasOwn(value, step) ? (value as Item)[step] : undefined;
}

/** Undefined if a step is missing, or leads into something that is neither an object nor an array. */
export function valueAt(item: Item | undefined, path: Path): Json | undefined {
  return path.reduce<Json | undefined>(childOf, item);
}

/** Undefined if the name is not a well-formed path. */
export function parsePath(name: string): Path | undefined {
  // An item is not an array, so a path cannot begin with an index.
  const text = /^\[["']/.test(name) ? name : `.${name}`;
  const steps = [...text.matchAll(STEP)];
  if (steps.reduce((length, [whole]) => length + whole.length, 0) < text.length) return undefined;
  try {
    return steps.map(([, bare, index, json, single]) => bare ?? index ?? single ?? (JSON.parse(json!) as string));
  } catch {
    // JSON.parse rejected an invalid escape.
    return undefined;
  }
}

/** Spells a path so that it cannot be mistaken for an attribute name that contains a dot. */
export const bracketed = (path: Path): string => path.map((step) => `[${quoted(step)}]`).join("");

/** What a name in a condition or a change refers to in this item. */
export function resolve(name: string, item: Item | undefined, { partition, sort, expires }: TableSettings): Path {
  // Settings name top-level attributes, so these names mean the same whether or not the item has them yet.
  if (!mayBePath(name) || [partition, sort, expires].includes(name)) return [name];
  const path = parsePath(name);
  if (childOf(item, name) !== undefined) {
    if (path === undefined || valueAt(item, path) === undefined) return [name];
    throw new Refused(
      `${quoted(name)} is ambiguous: the item has an attribute with this name and a value at this path. ` +
        `Write \`${bracketed([name])}\` for the attribute, or \`${bracketed(path)}\` for the path`,
    );
  }
  if (path !== undefined) return checkedIndexes(name, path, item);
  // A name such as ".env" or "price[EUR]" is a plain attribute name, unless it starts with an object in the item.
  if (!isContainer(childOf(item, /[^.[\]]+/.exec(name)?.[0] ?? ""))) return [name];
  throw new Refused(
    `${quoted(name)} is not a valid path. Write a path like \`a.b[0]\`, or \`${bracketed([name])}\` for an ` +
      "attribute with this name",
  );
}

/** Rejects `tags.length` or `tags.-1` on an array, which would otherwise test a value that is always missing. */
function checkedIndexes(name: string, path: Path, item: Item | undefined): Path {
  let value: Json | undefined = item;
  for (const step of path) {
    if (Array.isArray(value) && !INDEX.test(step))
      throw new Refused(`The path ${quoted(name)} leads into an array, and ${quoted(step)} is not an index`);
    value = childOf(value, step);
  }
  return path;
}
