/** Applies the `set`, `add` and `remove` of an update to an item. */

import { fitting } from "../../dynamo/protocol/shapes.ts";
import { type Container, type Path, bracketed, childOf, isContainer, resolve, valueAt } from "./attribute-path.ts";
import { exactSum } from "./decimal.ts";
import * as shapes from "../group-message.ts";
import { keyNames } from "./key-checker.ts";
import { Refused, quoted } from "../rows/refused.ts";
import { ITEM_DEPTH_MAX, type Item, type ItemWrite, type Json, type TableSettings } from "../table-request.ts";

/** A name as the caller wrote it, and what it refers to. */
interface Target {
  readonly name: string;
  readonly path: Path;
}

/** Returns the updated item. `stored` is the JSON of the item before the update, or null if there is none. */
export function changed(settings: TableSettings, write: ItemWrite, stored: string | null): Item {
  const { set = {}, add = {}, remove = [] } = write.change ?? {};
  const keys = keyNames(settings).map((name) => [name, childOf(write.item, name)!] as const);
  // Parse a fresh copy, so that it can be modified in place.
  const item: Item = Object.fromEntries([...keys, ...Object.entries(shapes.parsed(shapes.item, stored) ?? {})]);
  const targetOf = (name: string): Target => ({ name, path: resolve(name, item, settings) });
  // All names are resolved before the first change, so each refers to the item as it was.
  const sets = Object.keys(set).map(targetOf);
  const adds = Object.keys(add).map(targetOf);
  const removals = [...new Set(remove)].map(targetOf);
  assertDisjoint([...sets, ...adds, ...removals]);
  const present = removals.filter(({ path }) => valueAt(item, path) !== undefined);

  for (const target of sets) assign(item, target, set[target.name]!);
  for (const target of adds) assign(item, target, sumAt(item, target, add[target.name]!));
  removeAll(item, present);

  for (const [name, value] of keys)
    if (childOf(item, name) !== value) throw new Refused(`An update cannot change the key attribute ${quoted(name)}`);
  if (fitting(shapes.item, item) === undefined)
    throw new Refused(`The item would have more than ${ITEM_DEPTH_MAX} levels after this update`);
  return item;
}

/** Rejects overlapping paths such as `a` and `a.b`, whose result would depend on an unspecified order. */
function assertDisjoint(targets: readonly Target[]): void {
  // With a comma after each step, a path's string starts with that of its parent and sorts directly after it.
  const sorted = targets
    .map(({ name, path }) => ({ name, text: path.map((step) => `${JSON.stringify(step)},`).join("") }))
    .sort((a, b) => Number(a.text > b.text) - Number(a.text < b.text));
  for (const [i, { name, text }] of sorted.entries()) {
    const next = sorted[i + 1];
    if (next?.text.startsWith(text) === true)
      throw new Refused(`The update changes both ${quoted(name)} and ${quoted(next.name)}, which overlap`);
  }
}

/**
 * As in DynamoDB, a missing parent is not created. Otherwise a program that means an attribute with a dot in its name
 * would silently get a nested object.
 */
function assign(item: Item, { name, path }: Target, value: Json): void {
  const [parent, step] = [valueAt(item, path.slice(0, -1)), path.at(-1)!];
  if (!isContainer(parent))
    throw new Refused(
      `The path ${quoted(name)} cannot be written, because its parent ` +
        `${parent === undefined ? "is missing" : "is neither an object nor an array"}. ` +
        `Set the parent as a whole, or write \`${bracketed([name])}\` for an attribute with this name`,
    );
  if (Array.isArray(parent) && Number(step) > parent.length)
    throw new Refused(`The path ${quoted(name)} would leave a gap in an array of length ${parent.length}`);
  // An assignment to "__proto__" would replace the prototype instead of creating an attribute.
  Object.defineProperty(parent, step, { value, enumerable: true, writable: true, configurable: true });
}

function sumAt(item: Item, { name, path }: Target, amount: number): number {
  const before = valueAt(item, path);
  if (before === undefined) return amount;
  if (typeof before !== "number")
    throw new Refused(`The attribute ${quoted(name)} is not a number, so ${amount} cannot be added to it`);
  const sum = exactSum(before, amount);
  if (sum !== undefined) return sum;
  throw new Refused(
    `Adding ${amount} to ${quoted(name)}, which is ${before}, gives a sum that a JavaScript number cannot hold ` +
      "exactly. Round the amount, or `set` a rounded value, to 15 significant digits or fewer",
  );
}

function removeAll(item: Item, targets: readonly Target[]): void {
  // Removing an element shifts those after it. So resolve all parents first, and remove from the highest index down.
  const places = targets.map(({ path }) => [valueAt(item, path.slice(0, -1)) as Container, path.at(-1)!] as const);
  const elements: (readonly [array: Json[], index: number])[] = [];
  for (const [parent, step] of places)
    if (Array.isArray(parent)) elements.push([parent as Json[], Number(step)]);
    else Reflect.deleteProperty(parent, step);
  for (const [array, index] of elements.sort((a, b) => b[1] - a[1])) array.splice(index, 1);
}
