/** BatchGetItem. All items are read at one moment, which is more than DynamoDB promises. */

import { DYNAMODB_BYTES_MAX } from "../../tables/table-request.ts";
import { readUnits } from "../../tables/capacity/units.ts";
import { ConsumedCapacity, budgetOf } from "../capacity.ts";
import { addressOfKey } from "../catalog/keys.ts";
import { tableIn } from "../catalog/table.ts";
import { parseExpressions } from "../expressions/parse-expressions.ts";
import { REPORT_BYTES_MAX, sentBytes } from "../message-size.ts";
import type { ReadOperation } from "../operation.ts";
import { LEGACY_PROJECTION, PROJECTION, attributeMap, returnConsumedCapacity } from "../validation/members.ts";
import { boolean, list, required, structure, validated, violationError } from "../validation/shape.ts";
import { TYPED_ITEM_BYTES_MAX, type TypedItem } from "../values/attribute-value.ts";
import { parseItem } from "../values/parse-value.ts";
import { checkCount, checkDistinct, requestItems } from "./batch-members.ts";
import { canonicalJson } from "./canonical-json.ts";
import { readItem } from "./item-read.ts";
import { checkScalarKeys } from "./key-paths.ts";

const KEYS_MAX = 100;
/** DynamoDB reads up to 1 MB and one further item from each partition, and a table of our size has one partition. */
const TABLE_BYTES_MAX = 1_048_576 + TYPED_ITEM_BYTES_MAX;

const INPUT = structure("BatchGetItemInput", {
  RequestItems: requestItems(
    "KeysAndAttributes",
    structure("KeysAndAttributes", {
      Keys: required(list(attributeMap, { min: 1 })),
      ConsistentRead: boolean,
      ...PROJECTION,
      ...LEGACY_PROJECTION,
    }),
  ),
  ReturnConsumedCapacity: returnConsumedCapacity,
});

export const batchGetItem: ReadOperation = (request, { rows, meter }) => {
  const input = validated(INPUT, request);
  const given = [...input.RequestItems];
  for (const [name, { Keys }] of given) if (Keys.length > KEYS_MAX) throw tooManyKeys(name);
  checkCount(
    "BatchGetItem",
    given.map(([, { Keys }]) => Keys.length),
    KEYS_MAX,
  );
  const parsed = given.map(([name, part]) => {
    const { projection } = parseExpressions(part, "BatchGetItem");
    const keys = part.Keys.map((key) => parseItem(key));
    checkDistinct(keys.map(canonicalJson));
    return { name, part, projection, keys };
  });
  const placed = parsed.map((each) => {
    const table = tableIn(rows, each.name);
    const addresses = each.keys.map((key) => addressOfKey(table, key));
    checkScalarKeys(table, each.projection);
    return { ...each, addresses };
  });
  // A table can appear twice, by its name and by its ARN.
  checkDistinct(placed.flatMap(({ addresses }) => addresses));

  const capacity = new ConsumedCapacity(input.ReturnConsumedCapacity);
  const responses = new Map<string, TypedItem[]>();
  const unprocessed = new Map<string, object>();
  // The response may have to repeat nearly the whole request.
  let room = DYNAMODB_BYTES_MAX - REPORT_BYTES_MAX - sentBytes(JSON.stringify(given));
  let processed = 0;
  for (const { name, part, projection, addresses } of placed) {
    const items: TypedItem[] = [];
    let [count, tableBytes] = [0, 0];
    for (const address of addresses) {
      if (meter?.hasRoom(budgetOf(name, "reads")) === false) break;
      const read = readItem(rows, address, projection);
      const bytes = read.bytes();
      const sent = read.item === undefined ? 0 : sentBytes(JSON.stringify(read.item));
      // The first key is always processed, so that a caller who repeats the rest makes progress.
      if (processed > 0 && (sent > room || tableBytes + bytes > TABLE_BYTES_MAX)) break;
      if (read.item !== undefined) items.push(read.item);
      const units = readUnits(bytes, part.ConsistentRead === true);
      capacity.add(name, units);
      meter?.add(budgetOf(name, "reads"), units);
      room -= sent;
      tableBytes += bytes;
      count++;
      processed++;
    }
    responses.set(name, items);
    const left = part.Keys.slice(count);
    if (left.length > 0) unprocessed.set(name, { ...part, Keys: left });
    // DynamoDB charges an unprocessed key like a missing item. A metered batch reports only what it has spent.
    if (meter === undefined) capacity.add(name, left.length * readUnits(0, part.ConsistentRead === true));
  }
  return {
    Responses: Object.fromEntries(responses),
    UnprocessedKeys: Object.fromEntries(unprocessed),
    ...capacity.ofTables(),
  };
};

/** Unlike other violations, this one does not quote the value. */
const tooManyKeys = (table: string): Error =>
  violationError([
    `Value at 'RequestItems.${table}.member.Keys' failed to satisfy constraint: ` +
      `Member must have length less than or equal to ${KEYS_MAX}`,
  ]);
