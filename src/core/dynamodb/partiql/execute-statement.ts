/** ExecuteStatement, which is a read or a write depending on its statement. */

import { tableIn } from "../catalog/table.ts";
import { returnsItem } from "../items/item-write.ts";
import { meteredWrite } from "../items/metered-write.ts";
import { attributesOf } from "../items/single-item.ts";
import { reportOfItem } from "../items/write-report.ts";
import type { ReadOperation, WriteOperation } from "../operation.ts";
import { returnConsumedCapacity } from "../validation/members.ts";
import { boolean, integer, structure, text, validated } from "../validation/shape.ts";
import { invalidToken } from "./next-token.ts";
import { STATEMENT, parseSelect, parseWrite } from "./requests.ts";
import { selectPage } from "./select.ts";
import { placeStatement } from "./write.ts";

const INPUT = structure("ExecuteStatementInput", {
  ...STATEMENT,
  ConsistentRead: boolean,
  NextToken: text({ min: 1, max: 32_768 }),
  ReturnConsumedCapacity: returnConsumedCapacity,
  Limit: integer({ min: 1 }),
});

export const readStatement: ReadOperation = (request, context) => {
  const input = validated(INPUT, request);
  return selectPage(parseSelect(input), input, context);
};

export const writeStatement: WriteOperation = (request, context) => {
  const input = validated(INPUT, request);
  const statement = parseWrite(input);
  if (input.NextToken !== undefined) throw invalidToken();
  const table = tableIn(context.view, statement.table);
  const change = meteredWrite(placeStatement(statement, table, returnsItem(input)), context);
  const item = attributesOf(change, statement.returning ?? "NONE");
  return { rows: change.rows, response: { Items: item === undefined ? [] : [item], ...reportOfItem(change, input) } };
};
