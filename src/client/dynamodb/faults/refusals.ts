/** The errors with which DynamoDB refuses an entry. Their wording is that of its API reference. */

import type { TypedTable } from "../../../core/dynamodb/catalog/table.ts";
import { DynamoDbError } from "../../../core/dynamodb/errors.ts";
import { cancellation } from "../../../core/dynamodb/items/transaction.ts";
import type { ItemRequest, RequestEntry } from "./request-entries.ts";

export interface Refusal {
  /** For an entry of a transaction, or a statement of a batch. */
  readonly reason: { readonly Code: string; readonly Message: string };
  /** For a request that fails as a whole. */
  readonly error: DynamoDbError;
}

const ONGOING = "Transaction is ongoing for the item";
const TABLE_EXCEEDED =
  "The level of configured provisioned throughput for the table was exceeded. Consider increasing your " +
  "provisioning level with the UpdateTable API.";
const INDEX_EXCEEDED =
  "The level of configured provisioned throughput for one or more global secondary indexes of the table was " +
  "exceeded. Consider increasing your provisioning level for the under-provisioned global secondary indexes with " +
  "the UpdateTable API.";
const SCALING =
  "Throughput exceeds the current capacity of your table or index. DynamoDB is automatically scaling your table or " +
  "index so please try again shortly. If exceptions persist, check if you have a hot key: " +
  "https://docs.aws.amazon.com/amazondynamodb/latest/developerguide/bp-partition-key-design.html";

export const conflict = (): Refusal => ({
  reason: { Code: "TransactionConflict", Message: ONGOING },
  error: new DynamoDbError("TransactionConflictException", ONGOING),
});

/** A provisioned table runs out of its throughput. An on-demand table has a hot key, which is another error. */
export function throttling(table: TypedTable, { index, access }: RequestEntry): Refusal {
  const isOfIndex = table.indexes.some(({ name, isGlobal }) => isGlobal && name === index);
  const resource = isOfIndex ? `${table.arn}/index/${index}` : table.arn;
  const what = `${isOfIndex ? "Index" : "Table"}${access === "write" ? "Write" : "Read"}`;
  if (table.settings.capacity.provisioned === undefined) {
    const throttlingReasons = [{ reason: `${what}KeyRangeThroughputExceeded`, resource }];
    const error = new DynamoDbError("ThrottlingException", SCALING, { throttlingReasons });
    return { reason: { Code: "ThrottlingError", Message: SCALING }, error };
  }
  const Message = isOfIndex ? INDEX_EXCEEDED : TABLE_EXCEEDED;
  const ThrottlingReasons = [{ reason: `${what}ProvisionedThroughputExceeded`, resource }];
  const error = new DynamoDbError("ProvisionedThroughputExceededException", Message, { ThrottlingReasons });
  return { reason: { Code: "ProvisionedThroughputExceeded", Message }, error };
}

/** The error of the whole request, given its refused entries by position. Undefined if the request succeeds. */
export function errorFor(request: ItemRequest, refused: ReadonlyMap<number, Refusal>): DynamoDbError | undefined {
  const [first] = refused.values();
  if (first === undefined) return undefined;
  const { form, entries } = request;
  if (form === "transaction") return cancellation(entries.map((_, at) => refused.get(at)?.reason ?? { Code: "None" }));
  // A batch of statements reports each failure in its response.
  if (request.action === "BatchExecuteStatement") return undefined;
  return refused.size === entries.length ? first.error : undefined;
}

/** What the SDK's handler for Node throws when a connection breaks. The SDK retries after it. */
export const brokenConnection = (): Error =>
  Object.assign(new Error("socket hang up"), { name: "TimeoutError", code: "ECONNRESET" });
