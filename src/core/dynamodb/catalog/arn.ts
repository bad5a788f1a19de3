/**
 * Amazon Resource Names of tables. A cluster has no region and no account, so it writes fixed ones and accepts any:
 * programs often build an ARN from their own configuration.
 */

const TABLE_ARN = /^arn:aws[a-z-]*:dynamodb:[a-z0-9-]+:\d+:table\/([^/]+)$/;

export const arnOf = (name: string): string => `arn:aws:dynamodb:us-east-1:000000000000:table/${name}`;

/** Returns the table's name if given its ARN, and any other string unchanged. */
export const nameIn = (nameOrArn: string): string =>
  nameOrArn.startsWith("arn:") ? (TABLE_ARN.exec(nameOrArn)?.[1] ?? nameOrArn) : nameOrArn;
