/** The development mode, with the real SDK: what it accepts, whom it keeps out, and which data it opens. */

import { mkdtemp, readdir, rm } from "node:fs/promises";
import { type OutgoingHttpHeaders, request } from "node:http";
import { Server } from "node:net";
import { tmpdir } from "node:os";
import { join } from "node:path";
import { text } from "node:stream/consumers";
import { DynamoDB, type DynamoDBClientConfig } from "@aws-sdk/client-dynamodb";
import { expect, onTestFinished, test, vi } from "vitest";
import { COUNTERS, addOne, keyOf } from "../../client/dynamodb/testing/requests.ts";
import { startServer } from "../store-server.ts";
import { ChildServer } from "../testing/child-server.ts";
import { type DynamoDbDev, type DynamoDbDevOptions, startDynamoDbDev } from "./dev-server.ts";

const { TableName } = COUNTERS;

async function start(options?: DynamoDbDevOptions): Promise<DynamoDbDev> {
  const dev = await startDynamoDbDev({ port: 0, ...options });
  onTestFinished(() => dev.close());
  return dev;
}

function clientOf({ config }: Pick<DynamoDbDev, "config">, more?: DynamoDBClientConfig): DynamoDB {
  const client = new DynamoDB({ ...config, maxAttempts: 1, ...more });
  onTestFinished(() => client.destroy());
  return client;
}

async function newFolder(): Promise<string> {
  const folder = await mkdtemp(join(tmpdir(), "tabring-dev-"));
  onTestFinished(() => rm(folder, { recursive: true, force: true }));
  return folder;
}

/** Sends an unsigned ListTables to the endpoint's own address. Resolves with the header names and the body. */
function listWith({ endpoint }: DynamoDbDev, more: OutgoingHttpHeaders, method = "POST"): Promise<string> {
  const headers = { "x-amz-target": "DynamoDB_20120810.ListTables", ...more };
  return new Promise((resolve, reject) => {
    const sent = request(endpoint, { method, headers, agent: false }, (response) =>
      resolve(text(response).then((body) => `${Object.keys(response.headers).join()} ${body}`)),
    );
    sent.on("error", reject).end(method === "POST" ? "{}" : undefined);
  });
}

test("any keys, region and date reach the same tables, also under fake timers", async () => {
  vi.useFakeTimers({ now: Date.parse("2024-01-01") });
  onTestFinished(() => void vi.useRealTimers());
  const dev = await start();
  await clientOf(dev).createTable(COUNTERS);
  const other = clientOf(dev, { region: "local", credentials: { accessKeyId: "x", secretAccessKey: "y" } });
  await other.updateItem(addOne("a"));
  expect((await clientOf(dev).getItem(keyOf("a"))).Item?.["n"]).toEqual({ N: "1" });
  // A backup waits for the node's own timers.
  await other.createBackup({ TableName, BackupName: "first" });
  expect((await fetch(dev.endpoint)).status).toBe(200);
});

test("web pages and unexpected host names are refused, and a container's name is not", async () => {
  const dev = await start({ allowedHosts: ["DB.example.test"] });
  const hosts = ["localhost:8000", "[::1]:8000", "dynamodb_local:8000", "host.docker.internal", "db.example.test.:1"];
  for (const host of hosts) expect(await listWith(dev, { host })).toContain('{"TableNames":[]}');
  for (const host of ["rebound.example:8000", "localhost.example", "127.0.0.1.example", "a.db.example.test"])
    expect(await listWith(dev, { host })).toMatch(/AccessDeniedException.*--allow-host/);
  for (const origin of [dev.endpoint, "null"]) expect(await listWith(dev, { origin })).toContain("from web pages");
  const preflight = await listWith(dev, { origin: "http://localhost:1" }, "OPTIONS");
  expect(preflight).toContain("from web pages");
  expect(preflight).not.toContain("access-control");
  // A page can send a GET without an Origin.
  expect(await listWith(dev, {}, "GET")).not.toContain("TableNames");
});

test("an endpoint that is open to the network says so", async () => {
  const onNotice = vi.fn<(text: string) => void>();
  await start({ onNotice });
  expect(onNotice).not.toHaveBeenCalled();
  // The test itself opens no port to the network.
  vi.spyOn(Server.prototype, "address").mockReturnValue({ address: "0.0.0.0", family: "IPv4", port: 8_000 });
  onTestFinished(() => void vi.restoreAllMocks());
  expect((await start({ onNotice })).endpoint).toBe("http://127.0.0.1:8000");
  expect(onNotice.mock.calls.join()).toMatch(/0\.0\.0\.0 and checks no keys.*read, change and delete/);
});

test("a data folder keeps the tables, and neither mode opens the other's folder", async () => {
  const [dataFolder, real] = [await newFolder(), await newFolder()];
  const first = await start({ dataFolder });
  await clientOf(first).createTable(COUNTERS);
  await first.close();
  await expect(startServer({ port: 0, dataFolder })).rejects.toThrow("belongs to the development mode");
  expect((await clientOf(await start({ dataFolder })).listTables()).TableNames).toEqual([TableName]);

  await (await startServer({ port: 0, dataFolder: real })).close();
  await expect(start({ dataFolder: real })).rejects.toThrow("belongs to a cluster");
  await rm(join(real, "tabring.identity"));
  await expect(start({ dataFolder: real })).rejects.toThrow("belongs to a cluster");
  await (await startServer({ port: 0, dataFolder: real })).close();
});

test("with expiry switched off, an expired item stays, also in a backup that is restored from memory", async () => {
  const client = clientOf(await start({ ttlDelayMs: Infinity }));
  await client.createTable(COUNTERS);
  const Item = { id: { S: "a" }, until: { N: String(Math.floor(Date.now() / 1_000) - 86_400) } };
  await client.putItem({ TableName, Item });
  await client.updateTimeToLive({ TableName, TimeToLiveSpecification: { Enabled: true, AttributeName: "until" } });
  const { BackupDetails } = await client.createBackup({ TableName, BackupName: "first" });
  await client.restoreTableFromBackup({ BackupArn: BackupDetails!.BackupArn, TargetTableName: "copy" });
  for (const name of [TableName, "copy"]) expect((await client.scan({ TableName: name })).Items).toEqual([Item]);
});

test("a start without `ttlDelayMs` deletes no expired item that the data folder has kept", async () => {
  const dataFolder = await newFolder();
  const first = await start({ dataFolder, ttlDelayMs: Infinity });
  await clientOf(first).createTable(COUNTERS);
  const Item = { id: { S: "a" }, until: { N: String(Math.floor(Date.now() / 1_000) - 86_400) } };
  await clientOf(first).putItem({ TableName, Item });
  const TimeToLiveSpecification = { Enabled: true, AttributeName: "until" };
  await clientOf(first).updateTimeToLive({ TableName, TimeToLiveSpecification });
  await first.close();
  // A backup that is restored leaves expired items out, unless they are kept, so the test need not wait for a sweep.
  const client = clientOf(await start({ dataFolder }));
  const { BackupDetails } = await client.createBackup({ TableName, BackupName: "first" });
  await client.restoreTableFromBackup({ BackupArn: BackupDetails!.BackupArn, TargetTableName: "copy" });
  for (const name of [TableName, "copy"]) expect((await client.scan({ TableName: name })).Items).toEqual([Item]);
});

test("the command says what it opens, writes no file, and ends with code 0 when it is stopped", async () => {
  const folder = await newFolder();
  const preload = `process.chdir(${JSON.stringify(folder)}); process.env.TMPDIR = process.cwd();`;
  const child = await ChildServer.start(folder, ["dynamodb-dev", "--port", "0", "--ttl-delay", "never"], preload);
  onTestFinished(async () => void (await child.ended("SIGKILL")));
  const endpoint = await child.printed(/AWS_ENDPOINT_URL_DYNAMODB=(\S+)\n/);
  const credentials = { accessKeyId: "dummy", secretAccessKey: "dummy" };
  await clientOf({ config: { endpoint, region: "eu-west-1", credentials } }).createTable(COUNTERS);
  expect(await readdir(folder)).toEqual(["preload.mjs"]);
  expect([await child.ended("SIGTERM"), child.errors]).toEqual([0, ""]);
  expect(child.output).toContain("accepts any keys and any date");
});

test("separate databases have their own tables, which survive a restart", async () => {
  const options = { separateDatabases: true, dataFolder: await newFolder() };
  const [first, region] = [await start(options), "eu-west-1"];
  await clientOf(first, { region }).createTable(COUNTERS);
  await first.close();
  const dev = await start(options);
  const own = clientOf(dev, { region });
  const clients = [
    own,
    clientOf(dev),
    clientOf(dev, { region, credentials: { accessKeyId: "x", secretAccessKey: "y" } }),
  ];
  const lists = await Promise.all(clients.map((client) => client.listTables()));
  expect(lists.map(({ TableNames }) => TableNames)).toEqual([[TableName], [], []]);
});

test("sets are sorted as in DynamoDB Local, and an unquoted name gets a hint", async () => {
  const client = clientOf(await start());
  await client.createTable(COUNTERS);
  await client.executeStatement({
    Statement: "INSERT INTO counters VALUE {'id': 'a', 's': <<'c', 'b'>>, 'l': [<<10, 9>>]}",
  });
  await client.updateItem({
    ...keyOf("a"),
    UpdateExpression: "ADD s :a",
    ExpressionAttributeValues: { ":a": { SS: ["a"] } },
  });
  expect((await client.getItem(keyOf("a"))).Item).toMatchObject({
    s: { SS: ["a", "b", "c"] },
    l: { L: [{ NS: ["9", "10"] }] },
  });
  await expect(client.executeStatement({ Statement: "SELECT * FROM my-table" })).rejects.toThrow("double quotes");
});
