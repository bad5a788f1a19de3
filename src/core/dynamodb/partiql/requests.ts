/** What the three PartiQL operations share: the members of a statement, and the checks of its kind. */

import { type DynamoDbError, invalid } from "../errors.ts";
import { ON_FAILURE } from "../items/item-write.ts";
import type { Request } from "../operation.ts";
import { attributeValue } from "../validation/members.ts";
import { list, required, text } from "../validation/shape.ts";
import { outlineOf } from "./outline.ts";
import { type Select, type StatementInput, type WriteStatement, parseStatement } from "./statement.ts";
import { STATEMENT_LENGTH_MAX } from "./tokens.ts";

export const STATEMENT = {
  Statement: required(text({ min: 1, max: STATEMENT_LENGTH_MAX })),
  Parameters: list(attributeValue, { min: 1 }),
  ...ON_FAILURE,
};

const misplacedExists = (): DynamoDbError => invalid("EXISTS can only be used in ExecuteTransaction write requests.");

export function isMixed(action: string, request: Request): boolean {
  const { isWrite, statements } = outlineOf(action, request);
  return isWrite && statements.some(({ access }) => access === "read");
}

/** For a request whose outline has no write. The only other statement that it can have is EXISTS. */
export function parseSelect(input: StatementInput): Select {
  const statement = parseStatement(input);
  if (statement.kind !== "Select") throw misplacedExists();
  return statement;
}

/** For a request that was routed as a write, and is not mixed. */
export function parseWrite(input: StatementInput, isTransaction = false): WriteStatement {
  const statement = parseStatement(input);
  if (statement.kind === "Select") throw invalid("A SELECT cannot be sent as a write. Nothing was changed.");
  if (statement.kind === "ConditionCheck" && !isTransaction) throw misplacedExists();
  return statement;
}
