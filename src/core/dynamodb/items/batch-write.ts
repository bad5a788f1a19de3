/** BatchWriteItem. The processed writes are one log entry, so they are atomic, which is more than DynamoDB promises. */

import { DYNAMODB_BYTES_MAX } from "../../tables/table-request.ts";
import { KEY_MISMATCH } from "../catalog/keys.ts";
import { type TypedTable, tableIn } from "../catalog/table.ts";
import { invalid } from "../errors.ts";
import { REPORT_BYTES_MAX, fitsUnmeasured, sentBytes, sentRowBytes } from "../message-size.ts";
import type { WriteOperation } from "../operation.ts";
import { attributeMap } from "../validation/members.ts";
import { type Infer, type Shape, list, required, structure, validated, violate } from "../validation/shape.ts";
import { attributeOf } from "../values/attribute-value.ts";
import { parseItem } from "../values/parse-value.ts";
import { checkCount, checkDistinct, requestItems } from "./batch-members.ts";
import {
  type ItemChange,
  type ItemWrite,
  type PlacedWrite,
  checkItemSize,
  evaluateWrite,
  placeWrite,
} from "./item-write.ts";
import { meterIfRoom } from "./metered-write.ts";
import { REPORTS, reportOfBatch } from "./write-report.ts";

const WRITES_MAX = 25;
const COUNT_CONSTRAINTS =
  `Member must have length less than or equal to ${WRITES_MAX}, ` +
  "Member must have length greater than or equal to 1";

const WRITE_REQUEST = structure("WriteRequest", {
  PutRequest: structure("PutRequest", { Item: required(attributeMap) }),
  DeleteRequest: structure("DeleteRequest", { Key: required(attributeMap) }),
});
type WriteRequest = NonNullable<Infer<typeof WRITE_REQUEST>>;

const BY_TABLE = requestItems("java.util.List<com.amazonaws.dynamodb.v20120810.WriteRequest>", list(WRITE_REQUEST));

const writesByTable: Shape<Infer<typeof BY_TABLE>> = (value, path, findings) => {
  const tables = BY_TABLE(value, path, findings) as Infer<typeof BY_TABLE> | undefined;
  const lists: (readonly unknown[] | undefined)[] = [...(tables?.values() ?? [])];
  if (lists.some((writes) => writes !== undefined && (writes.length === 0 || writes.length > WRITES_MAX)))
    violate(findings, value, path, `Map value must satisfy constraint: [${COUNT_CONSTRAINTS}]`);
  return tables!;
};

const INPUT = structure("BatchWriteItemInput", { RequestItems: writesByTable, ...REPORTS });

export const batchWriteItem: WriteOperation = (request, context) => {
  const input = validated(INPUT, request);
  const given = [...input.RequestItems];
  checkCount(
    "BatchWriteItem",
    given.map(([, writes]) => writes.length),
    WRITES_MAX,
  );
  const requests = given.flatMap(([, writes]) => writes);
  const writes = given
    .flatMap(([name, ofTable]) => ofTable.map((each) => parseWrite(name, each)))
    .map((write) => placeInBatch(write, tableIn(context.view, write.tableName)));
  checkDistinct(writes.map(({ address }) => address));
  const changes = writes.map((write) => evaluateWrite(write, context));

  const count = processedCount(changes, requests);
  const processed = changes.slice(0, count).filter((change) => meterIfRoom(change, context.meter));
  const unprocessed = new Map<string, WriteRequest[]>();
  for (const [i, { tableName }] of writes.entries())
    if (!processed.includes(changes[i]!))
      unprocessed.set(tableName, [...(unprocessed.get(tableName) ?? []), requests[i]!]);
  return {
    rows: processed.flatMap(({ rows }) => rows),
    response: { UnprocessedItems: Object.fromEntries(unprocessed), ...reportOfBatch(processed, input) },
  };
};

function parseWrite(tableName: string, { PutRequest: put, DeleteRequest: deletion }: WriteRequest): ItemWrite {
  if (put !== undefined && deletion === undefined)
    return { kind: "Put", tableName, target: checkItemSize(parseItem(put.Item)) };
  if (put === undefined && deletion !== undefined)
    return { kind: "Delete", tableName, target: parseItem(deletion.Key) };
  // This is DynamoDB's message, although the fault is not in an attribute value.
  throw invalid(
    "Supplied AttributeValue has more than one datatypes set, must contain exactly one of the supported datatypes",
  );
}

/** Unlike PutItem, a batch does not say which key attribute is missing or has the wrong type. */
function placeInBatch(write: ItemWrite, table: TypedTable): PlacedWrite {
  if (table.keys.some(({ name, type }) => attributeOf(write.target, name)?.[type] === undefined))
    throw invalid(KEY_MISMATCH);
  return placeWrite(write, table);
}

/**
 * How many of the writes fit into one log entry, together with a response that returns the other requests. It is at
 * least one, so that a caller who repeats the rest makes progress.
 */
function processedCount(changes: readonly ItemChange[], requests: readonly WriteRequest[]): number {
  const rows = changes.flatMap((change) => change.rows);
  if (fitsUnmeasured(REPORT_BYTES_MAX, rows)) return changes.length;
  let bytes = rows.reduce((sum, row) => sum + sentRowBytes(row), REPORT_BYTES_MAX);
  let count = changes.length;
  while (bytes > DYNAMODB_BYTES_MAX && count > 1) {
    const [row] = changes[--count]!.rows;
    bytes += sentBytes(JSON.stringify(requests[count])) - (row === undefined ? 0 : sentRowBytes(row));
  }
  return count;
}
