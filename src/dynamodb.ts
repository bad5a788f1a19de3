/** `tabring/dynamodb`: connects the AWS SDK's DynamoDB client to a store, without HTTP. See `docs/dynamodb.md`. */

export { type DynamoDbConfig, type DynamoDbOptions, dynamodbConfig } from "./client/dynamodb/sdk-config.ts";
export type { DynamoDbHandler } from "./client/dynamodb/sdk-handler.ts";
