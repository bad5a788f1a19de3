/** TransactWriteItems. A transaction is one log entry, so it never conflicts with another request. */

import type { WriteContext } from "../../tables/serving/dynamodb-engine.ts";
import { TRANSACTION_FACTOR, readUnits } from "../../tables/capacity/units.ts";
import { ConsumedCapacity } from "../capacity.ts";
import { tableIn } from "../catalog/table.ts";
import { invalid } from "../errors.ts";
import { parseExpressions } from "../expressions/parse-expressions.ts";
import type { Request, WriteOperation } from "../operation.ts";
import { CONDITION, attributeMap, tableName } from "../validation/members.ts";
import { type Infer, list, required, structure, text, validated } from "../validation/shape.ts";
import { parseItem, parseValue } from "../values/parse-value.ts";
import { itemBytes, valueBytes } from "../values/size.ts";
import { type ItemWrite, ON_FAILURE, type PlacedWrite, checkItemSize, placeWrite, returnsItem } from "./item-write.ts";
import { meteredWrite } from "./metered-write.ts";
import { claimToken } from "./request-tokens.ts";
import { itemIn } from "./stored-item.ts";
import { ACTION_COUNT, checkPayload, evaluateAll, placeAll } from "./transaction.ts";
import { REPORTS, type Wanted, reportOfTransaction } from "./write-report.ts";

const KINDS = ["ConditionCheck", "Put", "Delete", "Update"] as const;
const COMMON = { TableName: tableName, ...CONDITION, ...ON_FAILURE };
const BY_KEY = { Key: required(attributeMap), ...COMMON };

const ACTION = structure("TransactWriteItem", {
  ConditionCheck: structure("ConditionCheck", { ...BY_KEY, ConditionExpression: required(text()) }),
  Put: structure("Put", { Item: required(attributeMap), ...COMMON }),
  Delete: structure("Delete", BY_KEY),
  Update: structure("Update", { ...BY_KEY, UpdateExpression: required(text()) }),
});

export const requestToken = text({ min: 1, max: 36 });

const INPUT = structure("TransactWriteItemsInput", {
  TransactItems: required(list(ACTION, ACTION_COUNT)),
  ClientRequestToken: requestToken,
  ...REPORTS,
});

export const transactWriteItems: WriteOperation = (request, context) => {
  const input = validated(INPUT, request);
  const actions = input.TransactItems.map(parseAction);
  checkPayload(actions.reduce((sum, { bytes }) => sum + bytes, 0));
  const writes = placeAll(
    actions.map(({ write }) => ({ write, table: tableIn(context.view, write.tableName) })),
    ({ write, table }) => placeWrite(write, table),
  );
  return writeTogether(writes, input, request, context);
};

/** Applies all writes or none, unless the request's token shows that they were applied before. */
export function writeTogether(
  writes: readonly PlacedWrite[],
  input: Wanted & { readonly ClientRequestToken: string | undefined },
  request: Request,
  context: WriteContext,
): ReturnType<WriteOperation> {
  const token = input.ClientRequestToken;
  const claim = token === undefined ? undefined : claimToken(token, request, context);
  if (claim === "repeated") return { rows: [], response: reportOfRepeat(writes, input, context) };
  const changes = evaluateAll(writes, (write) => meteredWrite(write, context, TRANSACTION_FACTOR));
  const rows = changes.flatMap((change) => change.rows);
  return { rows: claim === undefined ? rows : [...rows, claim], response: reportOfTransaction(changes, input) };
}

/** `bytes` is the data in the request. The stored items that an action updates or deletes do not count. */
function parseAction(action: NonNullable<Infer<typeof ACTION>>): { write: ItemWrite; bytes: number } {
  const [kind, other] = KINDS.filter((each) => action[each] !== undefined);
  if (kind === undefined || other !== undefined)
    throw invalid("TransactItems can only contain one of Check, Put, Update or Delete");
  const given = action[kind]!;
  const target = "Item" in given ? checkItemSize(parseItem(given.Item)) : parseItem(given.Key);
  const { condition, update } = parseExpressions(given, kind);
  const values = Object.values(given.ExpressionAttributeValues ?? {});
  return {
    write: { kind, tableName: given.TableName, target, condition, update, returnsItem: returnsItem(given) },
    bytes: values.reduce<number>((sum, value) => sum + valueBytes(parseValue(value)), itemBytes(target)),
  };
}

/** A repeated transaction reports the units for reading its items. It was applied, so it is never throttled. */
function reportOfRepeat(writes: readonly PlacedWrite[], wanted: Wanted, { view }: WriteContext): object {
  const capacity = new ConsumedCapacity(wanted.ReturnConsumedCapacity);
  if (capacity.isWanted)
    for (const { tableName: name, address } of writes)
      capacity.add(name, TRANSACTION_FACTOR * readUnits(itemBytes(itemIn(view.at(address)) ?? {}), true));
  return capacity.ofTables("ReadCapacityUnits");
}
