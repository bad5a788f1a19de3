/** Counts the units of requests to plain tables. An item has the size that it would have in DynamoDB. */

import { utf8Length } from "../../../base/bytes.ts";
import type { Row } from "../rows/entry.ts";
import { definitionOf, indexesOf } from "../plain/indexes.ts";
import { ownItems, ownWrites } from "../partitions/transaction-rows.ts";
import type { RowView } from "../rows/row-view.ts";
import { type WritesRequest, has, isEventual, isRead } from "../request-kinds.ts";
import type { Budget, FoundItem, Item, Json, TableRequest } from "../table-request.ts";
import { TRANSACTION_FACTOR, readUnits, writeUnits } from "./units.ts";

/** A list or a map also costs one byte per element. */
const CONTAINER_BYTES = 3;

type Charge = (budget: Budget, units: number) => void;

/** Requests that manage tables, change feeds and backups are free. */
export function budgetsOf(request: TableRequest): Budget[] {
  if (request.route?.isFree === true || has(request, "access", "other")) return [];
  const kind = isRead(request) || request.route?.transaction?.isRead === true ? "reads" : "writes";
  return ownItems(request).map(({ table }) => ({ table, kind }));
}

export function chargeRead(request: TableRequest, items: readonly FoundItem[], charge: Charge): void {
  const isByKey = has(request, "access", "keys");
  const sizes = items.map(({ text }) => bytesIn(text));
  const budgets = budgetsOf(request);
  // Only a get that is part of a read across groups says who has admitted it.
  const isShare = isByKey && request.route?.admitted !== undefined;
  const factor = budgets.length > 1 || isShare ? TRANSACTION_FACTOR : 1;
  // A page is rounded up as a whole, and items that are read by key one by one.
  for (const [i, budget] of budgets.entries())
    charge(budget, factor * readUnits(isByKey ? sizes[i]! : sum(sizes), !isEventual(request)));
}

/** `rows` has the resulting row of each write, or none if the request was rejected. `view` does not have them yet. */
export function chargeWrite(request: WritesRequest, rows: readonly Row[], view: RowView, charge: Charge): void {
  const transaction = request.route?.transaction;
  const factor =
    request.kind === "write" && (request.writes.length > 1 || transaction !== undefined) ? TRANSACTION_FACTOR : 1;
  for (const [i, { table, kind, item }] of ownWrites(request).entries()) {
    const after = rows[i];
    if (after?.[0].startsWith(`${table}\0`) !== true) return;
    const before = view.at(after[0]);
    // A put whose condition fails is charged for the item that it would have written.
    const sizes = [bytesIn(before?.[1]), kind === "put" ? itemBytes(item) : bytesIn(after[1])];
    const ofIndexes = (before?.[1] ?? null) === after[1] ? 0 : indexUnits(table, [before, after], sizes, view);
    if (transaction?.isRead === true) charge({ table, kind: "reads" }, factor * readUnits(sizes[0]!, true));
    else charge({ table, kind: "writes" }, factor * writeUnits(Math.max(...sizes)) + ofIndexes);
  }
}

/** An index holds whole items. An entry whose key changes is deleted and then put. */
function indexUnits(table: string, rows: readonly (Row | undefined)[], sizes: readonly number[], view: RowView) {
  const perIndex = [...indexesOf(table, view)].map(([name, settings]) => {
    const definition = definitionOf(table, name, settings);
    const keys = rows.map((row) => (typeof row?.[1] === "string" ? definition.keyOf(row) : undefined));
    const units = keys.map((key, i) => (key === undefined ? 0 : writeUnits(sizes[i]!)));
    return keys[0] === keys[1] ? Math.max(...units) : sum(units);
  });
  return sum(perIndex);
}

const sum = (numbers: readonly number[]): number => numbers.reduce((total, each) => total + each, 0);

const bytesIn = (text: string | null | undefined): number => itemBytes(JSON.parse(text ?? "{}") as Item);

const itemBytes = (item: Item): number =>
  sum(Object.entries(item).map(([name, value]) => stringBytes(name) + valueBytes(value)));

/** An item may contain a lone surrogate, which UTF-8 cannot encode. */
const stringBytes = (text: string): number => utf8Length(text.replace(/\p{Surrogate}/gu, "\ufffd"));

function valueBytes(value: Json): number {
  if (typeof value === "string") return stringBytes(value);
  if (typeof value === "number") return numberBytes(value);
  if (typeof value === "boolean" || value === null) return 1;
  if (Array.isArray(value)) return CONTAINER_BYTES + value.length + sum(value.map(valueBytes));
  return CONTAINER_BYTES + Object.keys(value).length + itemBytes(value as Item);
}

/** One byte for the exponent, one per pair of digits counted from the decimal point, and one for a minus sign. */
function numberBytes(value: number): number {
  if (value === 0) return 1;
  const [digits = "", exponent] = Math.abs(value).toExponential().replace(".", "").split("e");
  const pairs = Math.floor(Number(exponent) / 2) - Math.floor((Number(exponent) - digits.length + 1) / 2) + 1;
  return 1 + pairs + (value < 0 ? 1 : 0);
}
