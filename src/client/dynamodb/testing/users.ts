/** For tests of faults: a table of users with an index and a stream, a table of counters, and the real SDK. */

import { DynamoDB, type DynamoDBClientConfig } from "@aws-sdk/client-dynamodb";
import { DynamoDBDocument } from "@aws-sdk/lib-dynamodb";
import { onTestFinished } from "vitest";
import { dynamodbConfig } from "../../../dynamodb.ts";
import { dynamodbFaults, testCluster } from "../../../testing.ts";
import { COUNTERS } from "./requests.ts";

export const BY_EMAIL = {
  IndexName: "byEmail",
  KeySchema: [{ AttributeName: "email", KeyType: "HASH" as const }],
  Projection: { ProjectionType: "ALL" as const },
};

export const USERS = {
  ...COUNTERS,
  TableName: "users",
  AttributeDefinitions: [...COUNTERS.AttributeDefinitions, { AttributeName: "email", AttributeType: "S" as const }],
  GlobalSecondaryIndexes: [BY_EMAIL],
  StreamSpecification: { StreamEnabled: true, StreamViewType: "NEW_IMAGE" as const },
};

/** By default the client makes one attempt, so that a test sees each error. */
export async function withUsers(config?: DynamoDBClientConfig, size = 1) {
  const cluster = await testCluster(size);
  onTestFinished(() => cluster.close());
  const store = cluster.stores[0]!;
  const client = new DynamoDB({ ...dynamodbConfig(store), maxAttempts: 1, ...config });
  await client.createTable(USERS);
  await client.createTable(COUNTERS);
  return { cluster, store, client, db: DynamoDBDocument.from(client), faults: dynamodbFaults(store) };
}
