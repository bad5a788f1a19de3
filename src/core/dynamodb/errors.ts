/** DynamoDB's errors. SDKs choose the exception's class by `__type`, and programs often match on the message too. */

import type { DynamoDbReply } from "../tables/table-request.ts";

const SERVICE = "com.amazonaws.dynamodb.v20120810";
/** The errors that DynamoDB's framework reports have other namespaces than the service's own. */
const NAMESPACES: Readonly<Record<string, string>> = {
  ValidationException: "com.amazon.coral.validate",
  ThrottlingException: "com.amazon.coral.availability",
  SerializationException: "com.amazon.coral.service",
  AccessDeniedException: "com.amazon.coral.service",
  UnknownOperationException: "com.amazon.coral.service",
  IncompleteSignatureException: "com.amazon.coral.service",
  InvalidSignatureException: "com.amazon.coral.service",
  MissingAuthenticationTokenException: "com.amazon.coral.service",
  UnrecognizedClientException: "com.amazon.coral.service",
};
/** These errors have the member `Message` instead of `message`, and some SDKs read only that spelling. */
const CAPITALIZED = [
  "SerializationException",
  "AccessDeniedException",
  "TransactionCanceledException",
  "IdempotentParameterMismatchException",
];

export class DynamoDbError extends Error {
  /** Such as "ResourceNotFoundException". */
  readonly type: string;
  /** Further members of the response, such as `Item` or `CancellationReasons`. */
  readonly details: object;

  constructor(type: string, message: string, details: object = {}) {
    super(message);
    this.type = type;
    this.details = details;
  }

  get reply(): DynamoDbReply {
    // A failed condition has that spelling only if it returns the item.
    const hasItem = "Item" in this.details && this.details.Item !== undefined;
    const member = hasItem || CAPITALIZED.includes(this.type) ? "Message" : "message";
    const body = {
      __type: `${NAMESPACES[this.type] ?? SERVICE}#${this.type}`,
      [member]: this.message,
      ...this.details,
    };
    return { isError: true, body: JSON.stringify(body) };
  }
}

export const invalid = (message: string): DynamoDbError => new DynamoDbError("ValidationException", message);

export const invalidParameter = (message: string): DynamoDbError =>
  invalid(`One or more parameter values were invalid: ${message}`);

/** For an operation, parameter or value that DynamoDB has and Tabring lacks. */
export const unsupported = (what: string): DynamoDbError =>
  invalid(`Tabring does not support ${what}. Nothing was changed.`);
