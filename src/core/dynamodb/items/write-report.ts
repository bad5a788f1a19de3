/** What a write reports on request: the capacity that it consumed, and the item collections that it changed. */

import { TRANSACTION_FACTOR, writeUnits } from "../../tables/capacity/units.ts";
import { ConsumedCapacity } from "../capacity.ts";
import { indexKeyOf, keyIn, projectedInto } from "../catalog/keys.ts";
import type { TypedIndex } from "../catalog/table.ts";
import { returnConsumedCapacity } from "../validation/members.ts";
import { type Structure, oneOf } from "../validation/shape.ts";
import type { TypedItem } from "../values/attribute-value.ts";
import { equalValues } from "../values/compare.ts";
import { itemBytes } from "../values/size.ts";
import type { ItemChange, PlacedWrite } from "./item-write.ts";

export const REPORTS = {
  ReturnConsumedCapacity: returnConsumedCapacity,
  ReturnItemCollectionMetrics: oneOf("SIZE", "NONE"),
};
export type Wanted = Partial<Structure<typeof REPORTS>>;

/** All tables together are far smaller than one gigabyte. */
const SIZE_RANGE_GB = [0, 1];

export function reportOfItem(change: ItemChange, wanted: Wanted): object {
  const hasMetrics = wanted.ReturnItemCollectionMetrics === "SIZE" && changesCollection(change.write);
  return {
    ...capacityOf([change], wanted, 1).ofTable(),
    ItemCollectionMetrics: hasMetrics ? metricsOf(change.write) : undefined,
  };
}

export const reportOfBatch = (changes: readonly ItemChange[], wanted: Wanted): object => ({
  ...capacityOf(changes, wanted, 1).ofTables(),
  ItemCollectionMetrics: metricsByTable(changes, wanted),
});

export const reportOfTransaction = (changes: readonly ItemChange[], wanted: Wanted): object => ({
  ...capacityOf(changes, wanted, TRANSACTION_FACTOR).ofTables("WriteCapacityUnits"),
  ItemCollectionMetrics: metricsByTable(changes, wanted),
});

function capacityOf(changes: readonly ItemChange[], wanted: Wanted, tableFactor: number): ConsumedCapacity {
  const capacity = new ConsumedCapacity(wanted.ReturnConsumedCapacity);
  if (!capacity.isWanted) return capacity;
  for (const change of changes)
    for (const { units, index } of chargesOf(change, tableFactor)) capacity.add(change.write.tableName, units, index);
  return capacity;
}

/** The units for the table itself, followed by those for each index that changes. */
export function chargesOf({ write, before, after = {} }: ItemChange, tableFactor: number) {
  const old = before() ?? {};
  const own = { index: undefined, units: tableFactor * writeUnits(Math.max(itemBytes(old), itemBytes(after))) };
  const ofIndexes = write.table.indexes.map((index) => ({ index, units: indexUnits(index, old, after) }));
  return [own, ...ofIndexes.filter(({ units }) => units > 0)];
}

/** An index costs nothing unless its entry changes. An entry whose key changes is deleted and then put. */
function indexUnits(index: TypedIndex, before: TypedItem, after: TypedItem): number {
  const [oldKey, newKey] = [indexKeyOf(index, before), indexKeyOf(index, after)];
  const [oldEntry, newEntry] = [projectedInto(index, before), projectedInto(index, after)];
  const oldUnits = oldKey === undefined ? 0 : writeUnits(itemBytes(oldEntry));
  const newUnits = newKey === undefined ? 0 : writeUnits(itemBytes(newEntry));
  if (oldKey !== newKey) return oldUnits + newUnits;
  return equalValues({ M: oldEntry }, { M: newEntry }) ? 0 : Math.max(oldUnits, newUnits);
}

/** Only a table with a local index has item collections. */
const changesCollection = ({ kind, table }: PlacedWrite): boolean =>
  kind !== "ConditionCheck" && table.indexes.some((index) => !index.isGlobal);

const metricsOf = ({ table, target }: PlacedWrite): object => ({
  ItemCollectionKey: keyIn(table.partition, target),
  SizeEstimateRangeGB: SIZE_RANGE_GB,
});

function metricsByTable(changes: readonly ItemChange[], wanted: Wanted): object | undefined {
  if (wanted.ReturnItemCollectionMetrics !== "SIZE") return undefined;
  const byTable = new Map<string, Map<string, object>>();
  for (const write of changes.map((change) => change.write).filter(changesCollection)) {
    const metrics = metricsOf(write);
    const distinct = byTable.get(write.tableName) ?? new Map<string, object>();
    byTable.set(write.tableName, distinct.set(JSON.stringify(metrics), metrics));
  }
  if (byTable.size === 0) return undefined;
  return Object.fromEntries([...byTable].map(([name, distinct]) => [name, [...distinct.values()]]));
}
