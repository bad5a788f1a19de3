/**
 * Evaluates a write against the item that reads show, with the schema's defaults and its `upgrade`. Where that item
 * differs from the stored one, the write is replaced by one that has the same effect on the stored item.
 */

import { InvalidTableRequestError, SchemaError } from "../../../base/errors.ts";
import {
  type Path,
  bracketed,
  childOf,
  mayBePath,
  resolve,
  valueAt,
} from "../../../core/tables/plain/attribute-path.ts";
import { holds } from "../../../core/tables/plain/condition.ts";
import { changed } from "../../../core/tables/plain/item-change.ts";
import { Refused } from "../../../core/tables/rows/refused.ts";
import type {
  FoundItem,
  Item,
  ItemChange,
  ItemWrite,
  Json,
  TableSettings,
} from "../../../core/tables/table-request.ts";
import { exactJson } from "../json.ts";
import { NOTHING, itemOf } from "./table-arguments.ts";
import { type TableHandle, itemToStore, markTextFor, readItem, subjectOf } from "./table-schema.ts";

/** The caller's node may not know the table's settings. No table has a key with the empty name, so it stands in. */
const ANY_SETTINGS: TableSettings = { partition: "" };

/**
 * Returns the write to send instead, or undefined if the leader will get the same result from the write itself. Throws
 * a `SchemaError` if the item is newer than the schema, or if an update would make it invalid.
 */
export function writeOnShown(table: TableHandle, write: ItemWrite, { text }: FoundItem): ItemWrite | undefined {
  let isAsStored = true;
  try {
    const stored = text === undefined ? undefined : (JSON.parse(text) as Item);
    const shown = text === undefined ? undefined : shownItem(table, text);
    isAsStored = isEqual(shown, stored);
    // The item exists if it differs from the stored one, so the condition "absent" fails.
    if (!holds(ANY_SETTINGS, write, shown))
      return isAsStored ? undefined : { ...write, condition: "absent", change: write.change && {} };
    if (write.kind !== "update") return isAsStored ? undefined : { ...write, condition: undefined };
    const given = shown === undefined ? createdItem(table, write) : changedItem(write, shown);
    const storable = itemToStore(table, structuredClone(given));
    const mark = markTextFor(table, storable);
    // The change may set an output of the schema, such as a Date, whose input has to be stored instead.
    const item = table.validator!.takes(structuredClone(given)) ? given : itemOf("The changed item", storable);
    if (isAsStored && item === given && (shown !== undefined || isEqual(item, changedItem(write, write.item))))
      return mark === undefined ? undefined : { ...write, mark };
    const before = stored ?? write.item;
    // A key cannot change, so it keeps its spelling even if the schema normalizes it.
    const isKey = (name: string) =>
      typeof childOf(before, name) === "string" &&
      childOf(before, name) === childOf(write.item, name) &&
      childOf(item, name) === childOf(shown, name);
    return { ...write, mark, condition: undefined, change: changeBetween(before, item, isKey) };
  } catch (error) {
    if (!(error instanceof Refused)) throw error;
    // The leader knows the table's key, so it decides if it sees the same item.
    if (isAsStored) return undefined;
    throw new InvalidTableRequestError(
      `${(error.failure as { fault: string }).fault}. ${NOTHING} Correct the request.`,
    );
  }
}

/** The item as a put of it would store it. An invalid item stays as it is, so that an update can repair it. */
function shownItem(table: TableHandle, text: string): Item {
  const { error } = readItem(table, { text, version: 0 });
  if (error?.newer === true) throw error;
  const stored = JSON.parse(text) as Item;
  if (error !== undefined) return stored;
  const validator = table.validator!;
  const input = validator.conversionOf(stored)?.(stored) ?? stored;
  const storable = validator.write(subjectOf(table.name), input);
  // Like a put of a bucket, this omits the attributes that an upgrade has set to undefined.
  return itemOf("The upgraded item", exactJson().decode(exactJson().encode(storable)));
}

/** A new item gets the defaults too, so `add` starts from the same number as it would once the item exists. */
function createdItem(table: TableHandle, write: ItemWrite): Item {
  const plain = changedItem(write, write.item);
  const { add = {}, ...rest } = write.change!;
  const amounts = Object.entries(add).map(([name, amount]) => ({
    name,
    amount,
    path: resolve(name, plain, ANY_SETTINGS),
  }));
  return amounts.reduce((item, { name, amount, path }) => {
    const others = Object.fromEntries(Object.entries(add).filter(([other]) => other !== name));
    const without = changedItem({ ...write, change: { ...rest, add: others } }, write.item);
    const first = valueAt(withDefaults(table, without), path);
    if (typeof first !== "number") return item;
    return changedItem({ ...write, change: { add: { [name]: amount } } }, withValue(item, path, first));
  }, plain);
}

function withDefaults(table: TableHandle, item: Item): Item | undefined {
  try {
    itemToStore(table, structuredClone(item));
  } catch (error) {
    if (error instanceof SchemaError) return undefined;
    throw error;
  }
  return shownItem(table, JSON.stringify(item));
}

function changedItem(write: ItemWrite, before: Item): Item {
  const { "": _, ...item } = changed(ANY_SETTINGS, { ...write, item: { "": "" } }, JSON.stringify(before));
  return item;
}

function withValue(item: Item, path: Path, value: Json): Item {
  const change = { set: { [bracketed(path)]: value } };
  return changedItem({ table: "", kind: "update", item, change }, item);
}

function changeBetween(before: Item, after: Item, isSkipped: (name: string) => boolean): ItemChange {
  const literal = (name: string) => (mayBePath(name) ? bracketed([name]) : name);
  const set = Object.entries(after).filter(
    ([name, value]) => !isEqual(value, childOf(before, name)) && !isSkipped(name),
  );
  const remove = Object.keys(before).filter((name) => !Object.hasOwn(after, name));
  return { set: Object.fromEntries(set.map(([name, value]) => [literal(name), value])), remove: remove.map(literal) };
}

const isEqual = (a: Json | undefined, b: Json | undefined): boolean => JSON.stringify(a) === JSON.stringify(b);
