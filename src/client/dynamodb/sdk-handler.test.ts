/** `tabring/dynamodb` with the real SDK in Node, on the clusters of `tabring/testing`. */

import { DynamoDB } from "@aws-sdk/client-dynamodb";
import { expect, onTestFinished, test } from "vitest";
import { dynamodbConfig } from "../../dynamodb.ts";
import { testCluster } from "../../testing.ts";
import { COUNTERS, addOne, keyOf } from "./testing/requests.ts";

async function counters() {
  const cluster = await testCluster(3);
  onTestFinished(() => cluster.close());
  const client = new DynamoDB(dynamodbConfig(cluster.stores[0]!));
  await client.createTable(COUNTERS);
  await cluster.pass(5_000);
  return { cluster, client };
}

test("the SDK gets results and errors, and awaiting a call is enough on the test's clock", async () => {
  const { cluster, client } = await counters();
  await client.updateItem(addOne("größe 📚"));
  expect((await client.getItem(keyOf("größe 📚"))).Item).toEqual({ id: { S: "größe 📚" }, n: { N: "1" } });
  await expect(client.describeTable({ TableName: "missing" })).rejects.toMatchObject({
    name: "ResourceNotFoundException",
    $metadata: { httpStatusCode: 400, attempts: 1, requestId: expect.any(String) as unknown },
  });
  cluster.cut([0]);
  await cluster.pass(15_000);
  // On a real clock, this call would outlast the test.
  const patient = new DynamoDB({ ...dynamodbConfig(cluster.stores[0]!, { timeoutMs: 100_000 }), maxAttempts: 2 });
  await expect(patient.updateItem(addOne("a"))).rejects.toMatchObject({
    name: "ServiceUnavailable",
    $metadata: { attempts: 2 },
  });
  client.destroy();
});

test("an abort ends a waiting call, whatever its reason, and the SDK does not retry it", async () => {
  const { cluster, client } = await counters();
  const aborted = { name: "AbortError", $metadata: { attempts: 1 } };
  await expect(client.updateItem(addOne("a"), { abortSignal: AbortSignal.abort() })).rejects.toMatchObject(aborted);
  cluster.cut([0]);
  await cluster.pass(15_000);
  const controller = new AbortController();
  const deprecated = { aborted: false, onabort: null as null | (() => void) };
  const calls = [controller.signal, deprecated].map((abortSignal) => client.updateItem(addOne("a"), { abortSignal }));
  await cluster.pass(2_000);
  controller.abort(new DOMException("too slow", "TimeoutError"));
  deprecated.onabort!();
  for (const call of await Promise.allSettled(calls)) expect(call).toMatchObject({ reason: aborted });
  cluster.heal();
  expect((await client.getItem({ ...keyOf("a"), ConsistentRead: true })).Item).toBeUndefined();
});

test("dynamodbConfig rejects a pending store and a misspelt option", async () => {
  const cluster = await testCluster(1);
  onTestFinished(() => cluster.close());
  expect(() => dynamodbConfig(Promise.resolve(cluster.stores[0]) as never)).toThrow("must be a store");
  expect(() => dynamodbConfig(cluster.stores[0]!, { timeout: 5 } as never)).toThrow("timeout");
});
