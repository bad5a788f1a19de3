/** What a gateway must know about a DynamoDB request in order to route it. The node that serves it validates it. */

import { utf8Length } from "../../base/bytes.ts";
import { DynamoDbError } from "../../core/dynamodb/errors.ts";
import { type Outline, isPartiQl, outlineOf } from "../../core/dynamodb/partiql/outline.ts";
import { DYNAMODB_BYTES_MAX, type DynamoDbCall } from "../../core/tables/table-request.ts";

const TARGET = /^DynamoDB(Streams)?_20120810\.(\w{1,64})$/;
const OF_STREAMS = /^(ListStreams|DescribeStream|GetShardIterator|GetRecords)$/;
const WRITE = /^(Put|Update|Delete|Create|Tag|Untag|BatchWrite|TransactWrite)/;
/** The longest escape in a JSON string, `\u0000`. */
const ESCAPE_BYTES_MAX = 6;

const textDecoder = new TextDecoder("utf-8", { fatal: true });

export const tooLarge = (): DynamoDbError =>
  new DynamoDbError(
    "RequestEntityTooLarge",
    `The request exceeds Tabring's limit of ${DYNAMODB_BYTES_MAX / 1_048_576} MiB, in which a quotation mark counts ` +
      "twice. Nothing was changed. Send fewer items at once.",
  );

/** @throws DynamoDbError */
export function callOf(target: string | undefined, given: string | Uint8Array): DynamoDbCall {
  const [, streams, action] = TARGET.exec(target ?? "") ?? [];
  if (action === undefined)
    throw new DynamoDbError(
      "UnknownOperationException",
      'The header X-Amz-Target must name an operation of DynamoDB, such as "DynamoDB_20120810.GetItem".',
    );
  if ((streams !== undefined) !== OF_STREAMS.test(action))
    throw new DynamoDbError("UnknownOperationException", `Unknown operation: ${target}`);
  const body = typeof given === "string" ? given : textOf(given);
  if (body.length * ESCAPE_BYTES_MAX + 2 > DYNAMODB_BYTES_MAX && utf8Length(JSON.stringify(body)) > DYNAMODB_BYTES_MAX)
    throw tooLarge();
  return { action, body };
}

/** Undefined unless the call has PartiQL statements. */
const statementsOf = (call: DynamoDbCall): Outline | undefined =>
  isPartiQl(call.action) ? outlineOf(call.action, membersOf(call)) : undefined;

/** An unknown operation counts as a read, so that its refusal is not logged. */
export const isRead = (call: DynamoDbCall): boolean => !(statementsOf(call)?.isWrite ?? WRITE.test(call.action));

/**
 * Which node may serve a read. "leader-first" is for descriptions of tables: DynamoDB does not promise that they are
 * current, but programs wait on them to see their changes.
 */
export function sourceOf(call: DynamoDbCall): "leader" | "leader-first" | "any" {
  if (call.action === "TransactGetItems" || statementsOf(call)?.isConsistent === true) return "leader";
  if (/^(Describe|List)/.test(call.action)) return "leader-first";
  // A replica that lags would take a position beyond its log for one of a lost history.
  if (OF_STREAMS.test(call.action)) return "leader";
  const request = membersOf(call);
  const reads = call.action === "BatchGetItem" ? Object.values(Object(request["RequestItems"]) as object) : [request];
  return reads.some((read: Members | null) => read?.["ConsistentRead"]) ? "leader" : "any";
}

/** Whether the reply to this write is `{}` whenever it succeeds. */
export function hasEmptyReply(call: DynamoDbCall): boolean {
  if (!/^(Put|Update|Delete)Item$/.test(call.action)) return false;
  const request = membersOf(call);
  const options = ["ReturnValues", "ReturnConsumedCapacity", "ReturnItemCollectionMetrics"];
  return options.every((name) => (request[name] ?? "NONE") === "NONE");
}

/** Whether the engine recognizes a repeat of this write by itself. */
export const hasToken = (call: DynamoDbCall): boolean =>
  /^(TransactWriteItems|ExecuteTransaction)$/.test(call.action) &&
  typeof membersOf(call)["ClientRequestToken"] === "string";

type Members = Readonly<Record<string, unknown>>;

function membersOf({ body }: DynamoDbCall): Members {
  try {
    return Object(JSON.parse(body)) as Members;
  } catch {
    return {};
  }
}

function textOf(bytes: Uint8Array): string {
  try {
    return textDecoder.decode(bytes);
  } catch {
    throw new DynamoDbError("SerializationException", "The body of the request is not valid UTF-8");
  }
}
