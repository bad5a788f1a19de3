import { DynamoDB } from "@aws-sdk/client-dynamodb";
import { expect, test, vi } from "vitest";
import { engine } from "../../core/dynamodb/engine.ts";
import { dynamodbConfig } from "../../dynamodb.ts";
import { TableCluster } from "../store/tables/testing/table-cluster.ts";

test("many items that expire together are deleted in slices, and a read sees none of them", async () => {
  const cluster = await TableCluster.bare(1);
  const [client, TableName] = [new DynamoDB(dynamodbConfig(cluster.at(1))), "sessions"];
  await cluster.run(
    client.createTable({
      TableName,
      KeySchema: [{ AttributeName: "id", KeyType: "HASH" }],
      AttributeDefinitions: [{ AttributeName: "id", AttributeType: "S" }],
      BillingMode: "PAY_PER_REQUEST",
    }),
  );
  const until = { N: String(Math.floor(cluster.clock.wall() / 1_000)) };
  for (let run = 0; run < 25; run++) {
    const items = Array.from({ length: 100 }, (_, i) => ({ id: { S: `${run}.${i}` }, until }));
    await cluster.run(
      client.transactWriteItems({ TransactItems: items.map((Item) => ({ Put: { TableName, Item } })) }),
    );
  }
  const expired = vi.spyOn(engine, "expired");
  const TimeToLiveSpecification = { Enabled: true, AttributeName: "until" };
  await cluster.run(client.updateTimeToLive({ TableName, TimeToLiveSpecification }));
  await cluster.clock.pass(2_000);
  expect((await cluster.run(client.scan({ TableName, ConsistentRead: true }))).Count).toBe(0);
  const slices = expired.mock.results.map(({ value }) => (value as string[]).length);
  expect(slices.filter((length) => length > 0)).toEqual([2_048, 452]);
});
