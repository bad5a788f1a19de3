/** Evaluates the requests of DynamoDB's JSON protocol against the rows of the tables. See README.md. */

import type { DynamoDbEngine } from "../tables/serving/dynamodb-engine.ts";
import type { Row } from "../tables/rows/entry.ts";
import type { DynamoDbReply } from "../tables/table-request.ts";
import { describeContinuousBackups, updateContinuousBackups } from "./backups/continuous-backups.ts";
import { nameIn } from "./catalog/arn.ts";
import { createTable } from "./catalog/create-table.ts";
import * as recorded from "./catalog/recorded-settings.ts";
import { isBeingDropped } from "./catalog/table.ts";
import { deleteTable, describeLimits, describeTable, listTables } from "./catalog/tables.ts";
import { listTagsOfResource, tagResource, untagResource } from "./catalog/tags.ts";
import { describeTimeToLive, expired, updateTimeToLive } from "./catalog/time-to-live.ts";
import { updateTable } from "./catalog/update-table.ts";
import { DynamoDbError } from "./errors.ts";
import { batchGetItem } from "./items/batch-get.ts";
import { batchWriteItem } from "./items/batch-write.ts";
import { deleteItem, getItem, putItem, updateItem } from "./items/single-item.ts";
import { transactGetItems } from "./items/transact-get.ts";
import { transactWriteItems } from "./items/transact-write.ts";
import { missingOperationError } from "./lacking-operations.ts";
import { checkMessageSize } from "./message-size.ts";
import type { ReadOperation, Request, WriteOperation } from "./operation.ts";
import { readBatch, writeBatch } from "./partiql/execute-batch.ts";
import { readStatement, writeStatement } from "./partiql/execute-statement.ts";
import { readTransaction, writeTransaction } from "./partiql/execute-transaction.ts";
import { query } from "./reading/query.ts";
import { scan } from "./reading/scan.ts";
import { restoredTypedTable } from "./restored-typed-table.ts";
import { describeStream, listStreams } from "./streams/listing.ts";
import { getRecords, getShardIterator } from "./streams/reading.ts";
import { withRecords } from "./streams/recording.ts";

export { withTtlDelay } from "./catalog/expiry-delay.ts";

const READS = new Map<string, ReadOperation>([
  ["GetItem", getItem],
  ["BatchGetItem", batchGetItem],
  ["TransactGetItems", transactGetItems],
  ["Query", query],
  ["Scan", scan],
  ["ExecuteStatement", readStatement],
  ["BatchExecuteStatement", readBatch],
  ["ExecuteTransaction", readTransaction],
  ["DescribeTable", describeTable],
  ["ListTables", listTables],
  ["DescribeTimeToLive", describeTimeToLive],
  ["ListTagsOfResource", listTagsOfResource],
  ["DescribeLimits", describeLimits],
  ["DescribeContinuousBackups", describeContinuousBackups],
  ["ListStreams", listStreams],
  ["DescribeStream", describeStream],
  ["GetShardIterator", getShardIterator],
  ["GetRecords", getRecords],
  ["GetResourcePolicy", recorded.getResourcePolicy],
  ["DescribeContributorInsights", recorded.describeContributorInsights],
  ["ListContributorInsights", recorded.listContributorInsights],
  ["DescribeKinesisStreamingDestination", recorded.describeKinesisStreamingDestination],
]);

const WRITES = new Map<string, WriteOperation>([
  ["PutItem", putItem],
  ["UpdateItem", updateItem],
  ["DeleteItem", deleteItem],
  ["BatchWriteItem", batchWriteItem],
  ["TransactWriteItems", transactWriteItems],
  ["ExecuteStatement", writeStatement],
  ["BatchExecuteStatement", writeBatch],
  ["ExecuteTransaction", writeTransaction],
  ["CreateTable", createTable],
  ["UpdateTable", updateTable],
  ["DeleteTable", deleteTable],
  ["UpdateTimeToLive", updateTimeToLive],
  ["UpdateContinuousBackups", updateContinuousBackups],
  ["TagResource", tagResource],
  ["UntagResource", untagResource],
  ["PutResourcePolicy", recorded.putResourcePolicy],
  ["DeleteResourcePolicy", recorded.deleteResourcePolicy],
  ["UpdateContributorInsights", recorded.updateContributorInsights],
]);

export const engine: DynamoDbEngine = {
  read({ action, body }, context) {
    try {
      const [operation, request] = [operationIn(READS, action), requestIn(body)];
      return success(operation(request, context));
    } catch (error) {
      return failure(error);
    }
  },
  write({ action, body }, context) {
    try {
      const { rows, response } = operationIn(WRITES, action)(requestIn(body), context);
      const reply = success(response, rows);
      return { rows: withRecords(rows, context, { reply: reply.body }), reply };
    } catch (error) {
      return { rows: [], reply: failure(error) };
    }
  },
  needsDroppedName({ action, body }, view) {
    try {
      return action === "CreateTable" && isBeingDropped(view, nameIn(String(requestIn(body)["TableName"])));
    } catch {
      // `write` reports what is wrong with the request.
      return false;
    }
  },
  expired,
  withRecords,
  restoredTable: restoredTypedTable,
};

function operationIn<Operation>(operations: ReadonlyMap<string, Operation>, action: string): Operation {
  const operation = operations.get(action);
  if (operation === undefined) throw missingOperationError(action);
  return operation;
}

export function requestIn(body: string): Request {
  let request: unknown;
  try {
    request = JSON.parse(body);
  } catch {
    // Reported below.
  }
  if (typeof request === "object" && request !== null && !Array.isArray(request)) return request as Request;
  throw new DynamoDbError("SerializationException", "The body of the request is not a JSON object");
}

function success(response: object, rows?: readonly Row[]): DynamoDbReply {
  const body = JSON.stringify(response);
  checkMessageSize(body, rows);
  return { isError: false, body };
}

/** A bug in an operation fails its request, not the node: operations change no state, so nothing is half done. */
function failure(error: unknown): DynamoDbReply {
  const { reply } = error instanceof DynamoDbError ? error : new DynamoDbError("InternalServerError", String(error));
  try {
    // An error can quote the request, or return the items whose conditions failed.
    checkMessageSize(reply.body);
    return reply;
  } catch (tooLarge) {
    return failure(tooLarge);
  }
}
