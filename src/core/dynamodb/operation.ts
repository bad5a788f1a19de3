/** The form of one of DynamoDB's operations. An operation reports an error by throwing a `DynamoDbError`. */

import type { ReadContext, WriteContext } from "../tables/serving/dynamodb-engine.ts";
import type { Row } from "../tables/rows/entry.ts";

/** The parsed JSON body of a request, not yet validated. */
export type Request = Readonly<Record<string, unknown>>;

/** Returns the response. */
export type ReadOperation = (request: Request, context: ReadContext) => object;

/** Changes nothing itself. The leader appends the rows to the log as one entry. */
export type WriteOperation = (
  request: Request,
  context: WriteContext,
) => { readonly rows: readonly Row[]; readonly response: object };
