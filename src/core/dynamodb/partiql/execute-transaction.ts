/** ExecuteTransaction: either reads, as in TransactGetItems, or writes and checks, as in TransactWriteItems. */

import { utf8Length } from "../../../base/bytes.ts";
import { type TypedTable, tableIn } from "../catalog/table.ts";
import { DynamoDbError, invalid } from "../errors.ts";
import { returnsItem } from "../items/item-write.ts";
import { readTogether } from "../items/transact-get.ts";
import { requestToken, writeTogether } from "../items/transact-write.ts";
import { ACTION_COUNT, checkPayload, placeAll } from "../items/transaction.ts";
import type { ReadOperation, WriteOperation } from "../operation.ts";
import { returnConsumedCapacity } from "../validation/members.ts";
import { list, required, structure, validated } from "../validation/shape.ts";
import { parseValue } from "../values/parse-value.ts";
import { valueBytes } from "../values/size.ts";
import { STATEMENT, isMixed, parseSelect, parseWrite } from "./requests.ts";
import { placeSelect, selectItem } from "./select.ts";
import type { StatementInput, WriteStatement } from "./statement.ts";
import { hasFurtherCondition, keyIn } from "./where-keys.ts";
import { placeStatement } from "./write.ts";

const ACTION = "ExecuteTransaction";

const INPUT = structure("ExecuteTransactionInput", {
  TransactStatements: required(list(structure("ParameterizedStatement", STATEMENT), ACTION_COUNT)),
  ClientRequestToken: requestToken,
  ReturnConsumedCapacity: returnConsumedCapacity,
});

export const readTransaction: ReadOperation = (request, { rows, meter }) => {
  const input = validated(INPUT, request);
  const selects = checkEach(input.TransactStatements, (given) => {
    const select = parseSelect(given);
    if (select.index !== undefined) throw invalid("Reads on indices are not supported within transactions.");
    return select;
  });
  const located = checkEach(selects, (select) => {
    const address = placeSelect(select, tableIn(rows, select.table), ACTION);
    return { name: select.table, address, read: () => selectItem(select, rows, address) };
  });
  return readTogether(
    placeAll(located, (get) => get),
    input.ReturnConsumedCapacity,
    meter,
  );
};

export const writeTransaction: WriteOperation = (request, context) => {
  const input = validated(INPUT, request);
  if (isMixed(ACTION, request))
    throw invalid("ExecuteTransaction API does not support both read and write operations in the same request.");
  const parsed = checkEach(input.TransactStatements, (given) => {
    const statement = parseWrite(given, true);
    if (statement.returning !== undefined) throw invalid("RETURNING clause is not supported in ExecuteTransaction.");
    return { given, statement };
  });
  checkPayload(input.TransactStatements.reduce((sum, given) => sum + bytesOf(given), 0));
  const located = checkEach(parsed, ({ given, statement }) => {
    const table = tableIn(context.view, statement.table);
    checkExists(statement, table);
    return { given, statement, table };
  });
  const writes = placeAll(located, ({ given, statement, table }) =>
    placeStatement(statement, table, returnsItem(given)),
  );
  const { rows, response } = writeTogether(writes, input, request, context);
  return { rows, response: { Responses: [], ...response } };
};

const bytesOf = ({ Statement, Parameters = [] }: StatementInput): number =>
  Parameters.reduce<number>((sum, value) => sum + valueBytes(parseValue(value)), utf8Length(Statement));

function checkExists(statement: WriteStatement, table: TypedTable): void {
  if (statement.kind !== "ConditionCheck") return;
  const { where } = statement;
  if (keyIn(where, table) === undefined || !hasFurtherCondition(where!, table))
    throw invalid("EXISTS() must contain a single item read with additional condition");
}

/** An invalid statement fails the request before the transaction starts, so there are no cancellation reasons. */
function checkEach<T, Result>(statements: readonly T[], check: (statement: T) => Result): Result[] {
  return statements.map((statement, at) => {
    try {
      return check(statement);
    } catch (error) {
      const isInvalid = error instanceof DynamoDbError && error.type === "ValidationException";
      throw isInvalid ? invalid(`Validation failed in TransactStatements[${at}]: ${error.message}`) : error;
    }
  });
}
