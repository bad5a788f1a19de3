/**
 * Builds the HTTP responses of DynamoDB's protocol, and converts the failures of tables into its errors. The choice of
 * the error decides whether a client retries: SDKs retry after status 500, 503 and throttling errors only.
 */

import { unreachable } from "../../base/assert.ts";
import { crc32 } from "../../base/crc32.ts";
import { DynamoDbError } from "../../core/dynamodb/errors.ts";
import { TYPED } from "../../core/tables/rows/address.ts";
import { isEnough } from "../../core/tables/raft/quorum.ts";
import { sizeLimitOf } from "../../core/tables/raft/public-terms.ts";
import type { DynamoDbReply, TableFailure } from "../../core/tables/table-request.ts";
import { diskFault, voteMessage } from "../store/tables/table-errors.ts";

export interface DynamoDbResponse {
  readonly statusCode: number;
  readonly headers: Record<string, string>;
  readonly body: Uint8Array;
}

/** "stopped" means that the store threw, for example because it is closed. */
export type Failure = TableFailure | { readonly code: "stopped"; readonly message: string };

/** Whether an attempt of the write may take effect, and if so, whether the client's retry would be recognized. */
export type Doubt = "none" | "retry-is-safe" | "retry-is-unsafe";

const NOTHING = "Nothing was changed.";
const READ_FIRST = "Read the item before you repeat the write.";
/** Every other error has status 400. */
const STATUS_CODES: Readonly<Record<string, number>> = {
  RequestEntityTooLarge: 413,
  InternalServerError: 500,
  ServiceUnavailable: 503,
};

export function responseOf({ isError, body: text }: DynamoDbReply, requestId: string): DynamoDbResponse {
  const type = isError ? /^\{"__type":"[^"#]*#(\w+)"/.exec(text)?.[1] : undefined;
  const body = new TextEncoder().encode(text);
  const headers = {
    "content-type": "application/x-amz-json-1.0",
    "content-length": String(body.length),
    "x-amz-crc32": String(crc32(body)),
    "x-amzn-requestid": requestId,
  };
  return { statusCode: isError ? (STATUS_CODES[type ?? ""] ?? 400) : 200, headers, body };
}

export function errorOf(failure: Failure, doubt: Doubt): DynamoDbError {
  const transient = (type: string, happened: string, advice: string): DynamoDbError => {
    if (doubt === "none") return new DynamoDbError(type, `${happened} ${NOTHING} ${advice}`);
    const message = `${happened} The write may have taken effect, or may still take effect. ${READ_FIRST}`;
    // DynamoDB also uses status 500 for a write whose outcome is unknown.
    if (doubt === "retry-is-safe") return new DynamoDbError("InternalServerError", message);
    return outcomeUnknown(`${message} A retry would count as a new write, because it has no amz-sdk-invocation-id.`);
  };
  const unavailable = (happened: string, advice: string) => transient("ServiceUnavailable", happened, advice);
  switch (failure.code) {
    case "no-majority":
      if (failure.failedDisk !== undefined && isEnough(failure)) {
        const { happened, advice } = diskFault(failure.failedDisk);
        return unavailable(`${happened} ${advice}.`, "Then retry.");
      }
      return failure.reached.length > 0 && isEnough(failure)
        ? unavailable(
            "The tables did not respond in time. They may be electing a leader, be overloaded, or wait for a disk.",
            "Retry.",
          )
        : unavailable(voteMessage(failure), "Retry when the missing nodes are back, or recover the tables.");
    case "not-ready":
      return unavailable("This node has not joined its cluster yet.", "Start another member, or open one in a tab.");
    case "stopped":
      return unavailable(`The store cannot send requests (${failure.message}).`, "Retry when it is open.");
    case "elsewhere":
    case "overloaded":
      return transient("ThrottlingException", "The tables have too many requests in flight.", "Retry later.");
    case "throttled": {
      const { budget, rate, retryAfterMs } = failure;
      const what = budget.index === undefined ? "the table" : "one or more global secondary indexes of the table";
      const name = budget.index ?? budget.table.slice(TYPED.length);
      const happened =
        `The level of configured provisioned throughput for ${what} was exceeded. ` +
        `The ${budget.kind} of ${name} are limited to ${rate} per second, in capacity units.`;
      const advice = `Retry in ${retryAfterMs} ms, or raise the limit with UpdateTable.`;
      return transient("ProvisionedThroughputExceededException", happened, advice);
    }
    case "forgotten":
      return outcomeUnknown(
        "This retry is too old: the tables no longer remember whether an earlier attempt was applied. It was not " +
          `applied again. ${READ_FIRST}`,
      );
    case "full":
      return new DynamoDbError(
        "ItemCollectionSizeLimitExceededException",
        `The tables have reached Tabring's limit of ${sizeLimitOf(failure).size} ` +
          `in all. ${NOTHING} Delete items or tables. ${sizeLimitOf(failure).advice}`,
      );
    case "invalid":
      return new DynamoDbError("ValidationException", `${failure.fault}. ${NOTHING}`);
    case "denied":
      return guestRefusal();
    case "no-table":
    case "changes-gone":
      return new DynamoDbError("InternalServerError", `The tables gave the unexpected reply "${failure.code}".`);
    default:
      return unreachable(failure);
  }
}

/** For a retry of which the tables remember the outcome, but not the reply. */
export const replyLost = (wasRefused: boolean): DynamoDbError =>
  new DynamoDbError(
    "ReplyLostException",
    wasRefused
      ? `An earlier attempt of this write was refused, and the reason is no longer available. ${NOTHING}`
      : "An earlier attempt of this write was applied, but its reply is no longer available. Do not repeat the write.",
  );

export const guestRefusal = (): DynamoDbError =>
  new DynamoDbError(
    "AccessDeniedException",
    `Guests cannot use the DynamoDB API. ${NOTHING} Open the store with the cluster's secret, or use \`store.table\`.`,
  );

const outcomeUnknown = (message: string): DynamoDbError => new DynamoDbError("OutcomeUnknownException", message);
