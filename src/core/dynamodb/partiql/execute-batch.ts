/** BatchExecuteStatement. Each statement succeeds or fails by itself, and the writes that succeed are one log entry. */

import { readUnits } from "../../tables/capacity/units.ts";
import { ConsumedCapacity, budgetOf } from "../capacity.ts";
import { tableIn } from "../catalog/table.ts";
import { DynamoDbError, invalid } from "../errors.ts";
import { checkDistinct } from "../items/batch-members.ts";
import { type ItemChange, returnsItem } from "../items/item-write.ts";
import { meteredIfRoom } from "../items/metered-write.ts";
import { attributesOf } from "../items/single-item.ts";
import { reportOfBatch } from "../items/write-report.ts";
import type { ReadOperation, WriteOperation } from "../operation.ts";
import { returnConsumedCapacity } from "../validation/members.ts";
import { boolean, list, required, structure, validated } from "../validation/shape.ts";
import { STATEMENT, isMixed, parseSelect, parseWrite } from "./requests.ts";
import { placeSelect, selectItem } from "./select.ts";
import { placeStatement } from "./write.ts";

const ACTION = "BatchExecuteStatement";
const STATEMENTS_MAX = 25;

const INPUT = structure("BatchExecuteStatementInput", {
  Statements: required(
    list(structure("BatchStatementRequest", { ...STATEMENT, ConsistentRead: boolean }), {
      min: 1,
      max: STATEMENTS_MAX,
    }),
  ),
  ReturnConsumedCapacity: returnConsumedCapacity,
});

export const readBatch: ReadOperation = (request, { rows, meter }) => {
  const input = validated(INPUT, request);
  const capacity = new ConsumedCapacity(input.ReturnConsumedCapacity, meter);
  const responses = input.Statements.map((given) =>
    orFailure(undefined, () => {
      const select = parseSelect(given);
      const address = placeSelect(select, tableIn(rows, select.table), ACTION);
      return orFailure(select.table, () => {
        if (meter?.hasRoom(budgetOf(select.table, "reads")) === false) throw throttled();
        const read = selectItem(select, rows, address);
        if (capacity.isWanted) capacity.add(select.table, readUnits(read.bytes(), given.ConsistentRead === true));
        return { TableName: select.table, Item: read.item };
      });
    }),
  );
  return { Responses: responses, ...capacity.ofTables() };
};

export const writeBatch: WriteOperation = (request, context) => {
  const input = validated(INPUT, request);
  if (isMixed(ACTION, request)) throw invalid("Read and write requests together in the same batch is not supported.");
  const placed = input.Statements.map((given) =>
    orFailure(undefined, () => {
      const statement = parseWrite(given);
      const write = placeStatement(statement, tableIn(context.view, statement.table), returnsItem(given));
      return { write, returning: statement.returning };
    }),
  );
  // Each statement sees the items as they were before the batch, so a second write of an item would lose the first.
  checkDistinct(placed.flatMap((each) => ("Error" in each ? [] : each.write.address)));
  const changes: ItemChange[] = [];
  const responses = placed.map((each) =>
    "Error" in each
      ? each
      : orFailure(each.write.tableName, () => {
          const change = meteredIfRoom(each.write, context);
          if (change === undefined) throw throttled();
          changes.push(change);
          return { TableName: each.write.tableName, Item: attributesOf(change, each.returning ?? "NONE") };
        }),
  );
  return {
    rows: changes.flatMap(({ rows }) => rows),
    response: { Responses: responses, ...reportOfBatch(changes, input) },
  };
};

const throttled = (): DynamoDbError =>
  new DynamoDbError(
    "ProvisionedThroughputExceededException",
    "The level of configured provisioned throughput for the table was exceeded. The statement was not run. Retry it.",
  );

/** DynamoDB names the table only for a statement that has reached it. */
function orFailure<T>(table: string | undefined, run: () => T): T | { Error: object; TableName: string | undefined } {
  try {
    return run();
  } catch (error) {
    if (!(error instanceof DynamoDbError) || error.type === "SerializationException") throw error;
    const code = error.type === "ValidationException" ? "ValidationError" : error.type.replace(/Exception$/, "");
    return { Error: { Code: code, Message: error.message, ...error.details }, TableName: table };
  }
}
