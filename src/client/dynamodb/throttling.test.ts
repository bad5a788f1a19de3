/** `enforceCapacity` with the real SDK. */

import { type CreateTableInput, DynamoDB, ProvisionedThroughputExceededException } from "@aws-sdk/client-dynamodb";
import { expect, onTestFinished, test } from "vitest";
import { dynamodbConfig } from "../../dynamodb.ts";
import { testCluster } from "../../testing.ts";
import { COUNTERS, addOne, keyOf } from "./testing/requests.ts";

const { TableName } = keyOf("");
const units = (count: number) => ({ ProvisionedThroughput: { ReadCapacityUnits: count, WriteCapacityUnits: count } });
const PROVISIONED = { BillingMode: "PROVISIONED", ...units(1) } as const;
const large = (kib: number) => ({ TableName, Item: { id: { S: "large" }, text: { S: "x".repeat(kib * 1_024 - 99) } } });
const expectThrottled = (call: Promise<unknown>) =>
  expect(call).rejects.toBeInstanceOf(ProvisionedThroughputExceededException);

async function enforced(table: Partial<CreateTableInput>) {
  const cluster = await testCluster(1);
  onTestFinished(() => cluster.close());
  const config = dynamodbConfig(cluster.stores[0]!, { enforceCapacity: true });
  const client = new DynamoDB({ ...config, maxAttempts: 1 });
  await client.createTable({ ...COUNTERS, ...table });
  return { cluster, config, client };
}

test("only an enforcing client is throttled, and the SDK's retry applies the write once", async () => {
  const { cluster, config, client } = await enforced(PROVISIONED);
  const transaction = { TransactItems: [{ Update: addOne("a") }], ClientRequestToken: "once" };
  await client.transactWriteItems(transaction);
  const refused = client.putItem({ ...large(305), ConditionExpression: "attribute_exists(id)" });
  await expect(refused).rejects.toMatchObject({ name: "ConditionalCheckFailedException" });
  await expectThrottled(client.updateItem(addOne("a")));
  await client.transactWriteItems(transaction);
  await new DynamoDB(dynamodbConfig(cluster.stores[0]!)).updateItem(addOne("a"));
  const retrying = new DynamoDB(config);
  retrying.middlewareStack.add((next) => (args) => next(args).finally(() => cluster.pass(10_000)), {
    step: "deserialize",
  });
  expect((await retrying.updateItem(addOne("a"))).$metadata.attempts).toBe(2);
  expect((await client.getItem(keyOf("a"))).Item!["n"]).toEqual({ N: "3" });
  await client.putItem(large(305));
  await client.updateTable({ TableName, ...units(2) });
  await client.updateItem(addOne("a"));
});

test("a batch returns what exceeds the capacity as unprocessed, and fails if that is everything", async () => {
  const { client } = await enforced({ OnDemandThroughput: { MaxReadRequestUnits: 2, MaxWriteRequestUnits: 3 } });
  const Keys = Array.from({ length: 10 }, (_, i) => keyOf(`${i}`).Key);
  const puts = Keys.map((Item) => ({ PutRequest: { Item } }));
  const { UnprocessedItems } = await client.batchWriteItem({ RequestItems: { [TableName]: puts } });
  expect(UnprocessedItems).toEqual({ [TableName]: puts.slice(3) });
  await expectThrottled(client.batchWriteItem({ RequestItems: UnprocessedItems }));
  const { Responses, UnprocessedKeys } = await client.batchGetItem({ RequestItems: { [TableName]: { Keys } } });
  expect([Responses![TableName], UnprocessedKeys![TableName]!.Keys]).toEqual([Keys.slice(0, 3), Keys.slice(4)]);
  await expectThrottled(client.batchGetItem({ RequestItems: UnprocessedKeys }));
  await expectThrottled(client.scan({ TableName }));
  await expectThrottled(client.getItem(keyOf("0")));
  await expectThrottled(client.transactGetItems({ TransactItems: [{ Get: keyOf("0") }] }));
});

test("a global index with too little capacity throttles the writes of its table", async () => {
  const index = { IndexName: "copy", KeySchema: COUNTERS.KeySchema, Projection: { ProjectionType: "ALL" } } as const;
  const { client } = await enforced({
    ...PROVISIONED,
    ...units(100),
    GlobalSecondaryIndexes: [{ ...index, ...units(1) }],
  });
  await client.putItem(large(305));
  await expect(client.updateItem(addOne("a"))).rejects.toThrow(/global secondary indexes.*writes of copy/);
  await client.deleteItem(keyOf("absent"));
});
