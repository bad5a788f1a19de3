/** TransactGetItems. The committed rows are one snapshot, so it never conflicts with a write. */

import type { Meter } from "../../tables/capacity/meter.ts";
import { TRANSACTION_FACTOR, readUnits } from "../../tables/capacity/units.ts";
import { ConsumedCapacity } from "../capacity.ts";
import { addressOfKey } from "../catalog/keys.ts";
import { tableIn } from "../catalog/table.ts";
import { parseExpressions } from "../expressions/parse-expressions.ts";
import type { ReadOperation } from "../operation.ts";
import { PROJECTION, attributeMap, returnConsumedCapacity, tableName } from "../validation/members.ts";
import { list, required, structure, validated } from "../validation/shape.ts";
import { parseItem } from "../values/parse-value.ts";
import { itemBytes } from "../values/size.ts";
import { type ItemRead, readItem } from "./item-read.ts";
import { checkScalarKeys } from "./key-paths.ts";
import { ACTION_COUNT, checkPayload, placeAll } from "./transaction.ts";

const GET = structure("Get", { TableName: tableName, Key: required(attributeMap), ...PROJECTION });

const INPUT = structure("TransactGetItemsInput", {
  TransactItems: required(list(structure("TransactGetItem", { Get: required(GET) }), ACTION_COUNT)),
  ReturnConsumedCapacity: returnConsumedCapacity,
});

export const transactGetItems: ReadOperation = (request, { rows, meter }) => {
  const input = validated(INPUT, request);
  const gets = input.TransactItems.map(({ Get }) => ({
    name: Get.TableName,
    key: parseItem(Get.Key),
    projection: parseExpressions(Get, "Get").projection,
  })).map((get) => ({ ...get, table: tableIn(rows, get.name) }));
  const placed = placeAll(gets, (get) => {
    const address = addressOfKey(get.table, get.key);
    checkScalarKeys(get.table, get.projection);
    return { name: get.name, address, read: () => readItem(rows, address, get.projection) };
  });
  return readTogether(placed, input.ReturnConsumedCapacity, meter);
};

/** `name` is that of the item's table, and `detail` is the request's `ReturnConsumedCapacity`. */
export function readTogether(
  gets: readonly { readonly name: string; readonly read: () => ItemRead }[],
  detail: string | undefined,
  meter: Meter | undefined,
): object {
  const capacity = new ConsumedCapacity(detail, meter);
  const responses = gets.map((get) => {
    const read = get.read();
    if (capacity.isWanted) capacity.add(get.name, TRANSACTION_FACTOR * readUnits(read.bytes(), true));
    return { Item: read.item };
  });
  checkPayload(responses.reduce((bytes, { Item = {} }) => bytes + itemBytes(Item), 0));
  return { Responses: responses, ...capacity.ofTables("ReadCapacityUnits") };
}
