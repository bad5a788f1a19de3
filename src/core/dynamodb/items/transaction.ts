/** What TransactGetItems and TransactWriteItems share: their limits, and how they are cancelled. */

import { DynamoDbError, invalid } from "../errors.ts";
import { CONDITION_FAILED, DUPLICATE_ITEM } from "./item-write.ts";

export const ACTION_COUNT = { min: 1, max: 100 };
const TRANSACTION_BYTES_MAX = 4 * 1_048_576;

interface Reason {
  readonly Code: string;
}

const NO_REASON: Reason = { Code: "None" };

export function checkPayload(bytes: number): void {
  if (bytes > TRANSACTION_BYTES_MAX)
    throw invalid(`Transaction payload size cannot exceed 4MB. Payload Size: ${bytes}`);
}

/** Checks each action's key against its table. The first fault cancels the transaction, and no other is looked for. */
export function placeAll<Action, Placed extends { readonly address: string }>(
  actions: readonly Action[],
  place: (action: Action) => Placed,
): Placed[] {
  const placed = actions.map((action, at) => {
    try {
      return place(action);
    } catch (error) {
      const reason = reasonFor(error);
      throw cancellation(actions.map((_, i) => (i === at ? reason : NO_REASON)));
    }
  });
  if (new Set(placed.map(({ address }) => address)).size < placed.length)
    throw invalid("Transaction request cannot include multiple operations on one item");
  return placed;
}

/** Evaluates every action, and then cancels the transaction if any has failed. */
export function evaluateAll<Action, Result>(
  actions: readonly Action[],
  evaluate: (action: Action) => Result,
): Result[] {
  const results: Result[] = [];
  const reasons = actions.map((action) => {
    try {
      results.push(evaluate(action));
      return NO_REASON;
    } catch (error) {
      return reasonFor(error);
    }
  });
  if (results.length < actions.length) throw cancellation(reasons);
  return results;
}

/** Rethrows an error that fails the request as a whole. */
function reasonFor(error: unknown): Reason {
  if (!(error instanceof DynamoDbError)) throw error;
  const reason = { Message: error.message, ...error.details };
  if (error.type === CONDITION_FAILED) return { Code: "ConditionalCheckFailed", ...reason };
  if (error.type === DUPLICATE_ITEM) return { Code: "DuplicateItem", ...reason };
  // DynamoDB rejects an empty key before it starts the transaction, unlike a key of the wrong type or size.
  if (error.type !== "ValidationException" || error.message.includes("key attribute cannot contain an empty"))
    throw error;
  return { Code: "ValidationError", ...reason };
}

export function cancellation(reasons: readonly Reason[]): DynamoDbError {
  const codes = reasons.map(({ Code }) => Code).join(", ");
  const message = `Transaction cancelled, please refer cancellation reasons for specific reasons [${codes}]`;
  return new DynamoDbError("TransactionCanceledException", message, { CancellationReasons: reasons });
}
