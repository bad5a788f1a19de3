/**
 * Amazon Resource Names of tables. A cluster is one account, with the number that AWS's documentation uses in its
 * examples. It has no region, so it writes a fixed one and accepts any.
 */

import { DynamoDbError } from "../errors.ts";

const ACCOUNT = "123456789012";
const TABLE_ARN = /^arn:aws[a-z-]*:dynamodb:[a-z0-9-]+:(\d{1,12}):table\/([^/]+)$/;

export const arnOf = (name: string): string => `arn:aws:dynamodb:us-east-1:${ACCOUNT}:table/${name}`;

/** A KMS key is named by its ARN, its id or an alias. */
export const kmsArnOf = (key: string): string =>
  key.startsWith("arn:") ? key : `arn:aws:kms:us-east-1:${ACCOUNT}:${key.startsWith("alias/") ? "" : "key/"}${key}`;

/** Returns the table's name if given its ARN, and any other string unchanged. */
export function nameIn(nameOrArn: string): string {
  const [, account = ACCOUNT, name = nameOrArn] = TABLE_ARN.exec(nameOrArn) ?? [];
  if (account === ACCOUNT) return name;
  // A table of the same name in this cluster is not the table that the caller means.
  const message = `The ARN names the account ${account}, but this cluster's tables belong to the account ${ACCOUNT}`;
  throw new DynamoDbError("AccessDeniedException", message);
}
