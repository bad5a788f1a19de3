import { DynamoDB } from "@aws-sdk/client-dynamodb";
import { dynamodbConfig } from "tabring/dynamodb";
import { testCluster } from "tabring/testing";
import { expect, onTestFinished, test, vi } from "vitest";

async function emptyDatabase(): Promise<DynamoDB> {
  const cluster = await testCluster(1);
  onTestFinished(() => cluster.close());
  return new DynamoDB(dynamodbConfig(cluster.stores[0]!));
}

test("a title is added only once", async () => {
  const client = await emptyDatabase();
  await client.createTable({
    TableName: "books",
    AttributeDefinitions: [{ AttributeName: "title", AttributeType: "S" }],
    KeySchema: [{ AttributeName: "title", KeyType: "HASH" }],
    BillingMode: "PAY_PER_REQUEST",
  });
  const put = {
    TableName: "books",
    Item: { title: { S: "Emma" } },
    ConditionExpression: "attribute_not_exists(title)",
  };
  await client.putItem(put);
  await expect(client.putItem(put)).rejects.toThrow("The conditional request failed");
});

test("the next database is empty, and works under fake timers", async () => {
  vi.useFakeTimers({ now: new Date("2024-01-01") });
  onTestFinished(() => void vi.useRealTimers());
  const client = await emptyDatabase();
  expect((await client.listTables()).TableNames).toEqual([]);
});
