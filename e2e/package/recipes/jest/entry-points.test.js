/** Jest has its own module loader, and runs tests in a realm whose `Error` and `Object` are not those of Node. */

const { mkdtempSync, rmSync } = require("node:fs");
const { tmpdir } = require("node:os");
const path = require("node:path");
const { DynamoDB } = require("@aws-sdk/client-dynamodb");
const { InvalidArgumentError, openStore } = require("tabring");
const { add, counter } = require("tabring/crdt");
const { startDynamoDbDev } = require("tabring/dynamodb-dev");
const { PortTakenError, startServer } = require("tabring/server");
const { testCluster } = require("tabring/testing");

// Svelte is published only as ES modules, Playwright has its own runner, and the last entry is for a script tag.
const NAMES = Object.keys(require("tabring/package.json").exports)
  .filter((entry) => !/\*|json$|svelte|playwright|min\.js/.test(entry))
  .map((entry) => entry.replace(".", "tabring"));

test.each(NAMES)("%s loads", (name) => {
  expect(Object.keys(require(name))).not.toEqual([]);
});

test("a test cluster returns values and errors of the test's realm", async () => {
  const cluster = await testCluster(3);
  const [ada, bob] = cluster.stores;
  await Promise.all([ada, bob].map((store) => store.bucket("votes", counter()).update("tea", add(1))));
  expect((await ada.bucket("votes", counter()).get("tea")).value.total).toBe(2);
  await ada.bucket("notes").put("today", { buy: ["tea"] });
  expect((await bob.bucket("notes").get("today")).value).toStrictEqual({ buy: ["tea"] });
  const phone = await cluster.add({ light: true, cache: true });
  expect((await phone.bucket("notes").get("today")).value).toStrictEqual({ buy: ["tea"] });
  await ada.setTable("seats", { partition: "seat" });
  await ada.table("seats").put(structuredClone({ seat: "A1", by: { name: "Ada" } }));
  expect((await bob.table("seats").get({ seat: "A1" })).item).toStrictEqual({ seat: "A1", by: { name: "Ada" } });
  const aborted = ada.bucket("notes").get("today", { signal: AbortSignal.abort() });
  await expect(aborted).rejects.toMatchObject({ name: "AbortError" });
  const error = await cluster.pass(-1).catch((thrown) => thrown);
  expect(error).toBeInstanceOf(InvalidArgumentError);
  expect(error).toBeInstanceOf(Error);
  await cluster.close();
});

test("a server keeps its data across a restart, and serves a store and the SDK", async () => {
  const dataFolder = mkdtempSync(path.join(tmpdir(), "tabring-jest-"));
  const options = { port: 0, dataFolder, capacity: 1, dynamodb: true };
  const first = await startServer(options);
  const store = await openStore(first.invite);
  await store.bucket("notes").put("today", "tea");
  await store.close();
  await first.close();

  const second = await startServer(options);
  expect((await second.store.bucket("notes").get("today")).value).toBe("tea");
  const client = new DynamoDB(second.dynamodb);
  expect((await client.listTables()).TableNames).toEqual([]);
  client.destroy();
  const taken = { port: Number(second.address.port), dataFolder: path.join(dataFolder, "other") };
  await expect(startServer(taken)).rejects.toBeInstanceOf(PortTakenError);
  await second.close();
  rmSync(dataFolder, { recursive: true });
});

test("the development mode starts in a test", async () => {
  const dev = await startDynamoDbDev({ port: 0 });
  const client = new DynamoDB(dev.config);
  expect((await client.listTables()).TableNames).toEqual([]);
  client.destroy();
  await dev.close();
});
