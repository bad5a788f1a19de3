/** The time to live of DynamoDB's tables under the clock of a test cluster. */

import { DynamoDB } from "@aws-sdk/client-dynamodb";
import { expect, onTestFinished, test } from "vitest";
import { dynamodbConfig } from "../../dynamodb.ts";
import { type TestClusterTimes, testCluster } from "../../testing.ts";
import { COUNTERS } from "./testing/requests.ts";

const { TableName } = COUNTERS;
const NOW = Date.parse("2027-01-01");

async function expiring(times: TestClusterTimes) {
  const cluster = await testCluster(1, { now: NOW, ...times });
  onTestFinished(() => cluster.close());
  const client = new DynamoDB(dynamodbConfig(cluster.stores[0]!));
  await client.createTable(COUNTERS);
  await client.updateTimeToLive({ TableName, TimeToLiveSpecification: { Enabled: true, AttributeName: "until" } });
  return {
    put: (id: string, seconds: number) =>
      client.putItem({ TableName, Item: { id: { S: id }, until: { N: String(NOW / 1_000 + seconds) } } }),
    idsAfter: async (seconds: number) => {
      await cluster.pass(seconds * 1_000);
      return (await client.scan({ TableName })).Items!.map((item) => item["id"]!.S!).sort();
    },
  };
}

test("in a cluster that starts at a given date, items expire by that date", async () => {
  const { put, idsAfter } = await expiring({});
  await Promise.all([put("fixture", -86_400), put("soon", 60)]);
  expect([await idsAfter(2), await idsAfter(60)]).toEqual([["soon"], []]);
});

test("a delay counts from an item's expiry, and from its last write if that is later", async () => {
  const { put, idsAfter } = await expiring({ ttlDelayMs: 100_000 });
  await Promise.all([put("fixture", -86_400), put("rewritten", -86_400), put("soon", 120)]);
  expect(await idsAfter(60)).toEqual(["fixture", "rewritten", "soon"]);
  await put("rewritten", -86_400);
  expect([await idsAfter(60), await idsAfter(60), await idsAfter(60)]).toEqual([["rewritten", "soon"], ["soon"], []]);
});
