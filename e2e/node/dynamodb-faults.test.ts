/** Faults over HTTP: an endpoint in development mode accepts them, and no other server does. */

import { mkdtemp, rm } from "node:fs/promises";
import { tmpdir } from "node:os";
import { join } from "node:path";
import { DynamoDB } from "@aws-sdk/client-dynamodb";
import { expect, onTestFinished, test } from "vitest";
import { COUNTERS, addOne, keyOf } from "../../src/client/dynamodb/testing/requests.ts";
import { dynamodbFaults } from "../../src/testing.ts";
import { startServer } from "../../src/server/store-server.ts";
import { startDynamoDbDev } from "../../src/server/dynamodb/dev-server.ts";

async function start() {
  const dev = await startDynamoDbDev({ port: 0 });
  onTestFinished(() => dev.close());
  const client = new DynamoDB(dev.config);
  onTestFinished(() => client.destroy());
  await client.createTable(COUNTERS);
  const count = async (ConsistentRead = false) =>
    (await client.getItem({ ...keyOf("a"), ConsistentRead })).Item?.["n"]?.N;
  return { dev, client, count };
}

test("the endpoint lags, and breaks the connection after a write that the SDK then repeats", async () => {
  const { dev, client, count } = await start();
  const faults = dynamodbFaults(dev.endpoint);
  const lag = await faults.add({ kind: "lag" });
  const lost = await faults.add({ kind: "lost-reply", times: 1 });
  expect((await client.updateItem(addOne("a"))).$metadata.attempts).toBe(2);
  expect([await count(), await count(true)]).toEqual([undefined, "2"]);
  expect(await lost.injected()).toEqual([
    { request: 1, operation: "UpdateItem", tables: ["counters"], positions: [0] },
  ]);
  await lag.catchUp();
  await client.updateItem(addOne("a"));
  expect(await count()).toBe("2");
  await faults.clear();
  expect(await count()).toBe("3");
  await dev.close();
  await expect(faults.clear()).rejects.toMatchObject({ name: "NotReadyError" });
});

test("plain HTTP requests control faults, unless they are invalid or come from a web page", async () => {
  const { dev, client } = await start();
  const send = async (action: string, body: string, more?: Record<string, string>) => {
    const headers = { "X-Amz-Target": `Tabring.${action}`, ...more };
    return (await fetch(dev.endpoint, { method: "POST", headers, body })).text();
  };
  const conflict = '{"kind": "conflict"}';
  expect(await send("AddFault", conflict, { Origin: "http://localhost" })).toContain("AccessDeniedException");
  expect(await send("AddFault", '{"kind": "conflict", "time": 1}')).toMatch(/ValidationException.*`times`/);
  expect(await send("AddFault", "conflict")).toContain("SerializationException");
  expect(await send("AddFaults", conflict)).toContain("UnknownOperationException");
  expect(await send("StopFault", '{"id": "none"}')).toContain("No fault has this id");
  await client.updateItem(addOne("a"));
  const named = await send("AddFault", conflict);
  await expect(client.updateItem(addOne("a"))).rejects.toMatchObject({ name: "TransactionConflictException" });
  expect(await send("ClearFaults", named)).toContain("ValidationException");
  expect(await send("ClearFaults", "")).toBe("{}");
  await client.updateItem(addOne("a"));
  expect(JSON.parse(await send("ListInjected", named))).toMatchObject({ injected: [{ operation: "UpdateItem" }] });
});

test("an ordinary server refuses to add a fault, even for a request with valid keys", async () => {
  const dataFolder = await mkdtemp(join(tmpdir(), "tabring-faults-"));
  onTestFinished(() => rm(dataFolder, { recursive: true, force: true }));
  const server = await startServer({ port: 0, dataFolder, dynamodb: true });
  onTestFinished(() => server.close());
  const added = dynamodbFaults(server.dynamodb!.endpoint).add({ kind: "throttle" });
  await expect(added).rejects.toThrow(/accepts no faults.*dynamodb-dev/);
  const client = new DynamoDB(server.dynamodb!);
  onTestFinished(() => client.destroy());
  client.middlewareStack.add(
    (next) => (given) => {
      const request = given.request as { headers: Record<string, string>; body: string };
      request.headers["x-amz-target"] = "Tabring.AddFault";
      request.body = '{"kind":"throttle"}';
      return next(given);
    },
    { step: "build", priority: "high" },
  );
  await expect(client.listTables()).rejects.toMatchObject({ name: "UnknownOperationException" });
});

test("with separate databases, a fault must name its database", async () => {
  const dev = await startDynamoDbDev({ port: 0, separateDatabases: true });
  onTestFinished(() => dev.close());
  const client = new DynamoDB({ ...dev.config, region: "eu-west-1" });
  onTestFinished(() => client.destroy());
  await client.createTable(COUNTERS);
  await expect(dynamodbFaults(dev.endpoint).add({ kind: "lag" })).rejects.toThrow("{ accessKeyId, region }");
  await dynamodbFaults(dev.endpoint, { accessKeyId: "local", region: "eu-west-1" }).add({ kind: "lag" });
  await client.updateItem(addOne("a"));
  expect((await client.getItem(keyOf("a"))).Item).toBeUndefined();
});
