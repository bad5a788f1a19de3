/** The endpoint of a real server, with the real SDK: signatures, limits, and where it is served. */

import { once } from "node:events";
import { mkdtemp, readFile, rm } from "node:fs/promises";
import { createServer, request as post } from "node:http";
import { tmpdir } from "node:os";
import { join } from "node:path";
import { text } from "node:stream/consumers";
import { gzipSync } from "node:zlib";
import { DynamoDB, type DynamoDBClientConfig } from "@aws-sdk/client-dynamodb";
import { expect, onTestFinished, test } from "vitest";
import { COUNTERS, addOne, keyOf } from "../../client/dynamodb/testing/requests.ts";
import { dynamoDbLines } from "../dynamodb-lines.ts";
import { type ServerOptions, type TabringServer, startServer } from "../store-server.ts";

async function start(options?: ServerOptions) {
  const dataFolder = options?.dataFolder ?? (await mkdtemp(join(tmpdir(), "tabring-dynamodb-")));
  onTestFinished(() => rm(dataFolder, { recursive: true, force: true }));
  const server = await startServer({ port: 0, dataFolder, dynamodb: true, ...options });
  onTestFinished(() => server.close());
  return { server, dataFolder };
}

interface Signed {
  path: string;
  body: unknown;
  headers: Record<string, string>;
}

/** `change` sees each request after it has been signed. */
function clientOf({ dynamodb }: TabringServer, config?: DynamoDBClientConfig, change?: (request: Signed) => unknown) {
  const client = new DynamoDB({ ...dynamodb!, maxAttempts: 1, ...config });
  onTestFinished(() => client.destroy());
  client.middlewareStack.add((next) => (given) => (change?.(given.request as Signed), next(given)), {
    step: "deserialize",
  });
  return client;
}

const refusalOf = (call: Promise<unknown>) => call.then(() => "accepted", String);

test("a wrong key, a changed request and an old date are refused, and change nothing", async () => {
  const { server } = await start();
  const client = clientOf(server);
  await client.createTable(COUNTERS);
  const { credentials } = server.dynamodb!;
  const add = (...given: [DynamoDBClientConfig, ((request: Signed) => unknown)?]) =>
    refusalOf(clientOf(server, ...given).updateItem(addOne("a")));
  const mismatch = /^InvalidSignatureException: The request signature we calculated does not match/;
  expect(await add({ credentials: { ...credentials, secretAccessKey: "wrong" } })).toMatch(mismatch);
  expect(await add({ credentials: { ...credentials, secretAccessKey: server.invite.secret } })).toMatch(mismatch);
  expect(await add({ credentials: { ...credentials, accessKeyId: "wrong" } })).toMatch(/^UnrecognizedClientException/);
  const body = JSON.stringify(addOne("b"));
  expect(await add({}, (request) => (request.body = body))).toMatch(mismatch);
  expect(await add({}, ({ headers }) => (headers["x-amz-target"] = "DynamoDB_20120810.DeleteItem"))).toMatch(mismatch);
  expect(await add({}, ({ headers }) => (headers["amz-sdk-invocation-id"] = "another"))).toMatch(mismatch);
  expect(await add({ systemClockOffset: -16 * 60_000 })).toMatch(/^InvalidSignatureException: Signature expired/);
  expect(await add({ systemClockOffset: 16 * 60_000 })).toMatch(/^InvalidSignatureException: Signature not yet/);
  expect(await add({}, ({ headers }) => delete headers["authorization"])).toMatch(/^MissingAuthenticationToken/);
  const edit = (from: RegExp, to: string) =>
    add({}, ({ headers }) => (headers["authorization"] = headers["authorization"]!.replace(from, to)));
  expect(await edit(/;x-amz-target/, "")).toMatch(/^IncompleteSignatureException/);
  expect(await edit(/\/dynamodb\//, "/s3/")).toMatch(/^IncompleteSignatureException/);
  expect(await edit(/Signature=\w+/, "Signature=é")).toMatch(mismatch);
  expect((await client.scan({ TableName: "counters" })).Items).toEqual([]);

  expect(await add({ systemClockOffset: -14 * 60_000, region: "eu-west-1" })).toBe("accepted");
  expect(await add({ endpoint: server.address.href })).toBe("accepted");
  // The SDK corrects its clock from the refusal.
  expect(await add({ systemClockOffset: -60 * 60_000, maxAttempts: 2 })).toBe("accepted");
});

/** Has the SDK sign a ListTables with these parts, and sends it with the parts of `sent` instead. */
async function signedAs(server: TabringServer, parts: Partial<Signed>, sent: { path?: string; headers?: object } = {}) {
  let signed!: Signed;
  const client = clientOf(server, {}, (request) => {
    signed = request;
    throw new Error("not sent");
  });
  const change = (request: Signed) => {
    const { "content-length": _, ...headers } = request.headers;
    Object.assign(request, parts, { headers: { ...headers, ...parts.headers } });
  };
  client.middlewareStack.add((next) => (given) => (change(given.request as Signed), next(given)), {
    step: "build",
    priority: "low",
  });
  await refusalOf(client.listTables());
  const options = { method: "POST", path: sent.path ?? signed.path, headers: { ...signed.headers, ...sent.headers } };
  return new Promise<string>((resolve, reject) => {
    const request = post(server.address, { ...options, agent: false }, (response) => resolve(text(response)));
    request.on("error", reject).end(signed.body);
  });
}

test("a repeated header, a path with an empty segment and a gzipped body are accepted", async () => {
  const { server } = await start();
  const answers = [
    await signedAs(server, { headers: { "x-twice": "a,b" } }, { headers: { "x-twice": ["a", "b"] } }),
    await signedAs(server, { path: "/dynamodb//" }),
    await signedAs(server, { body: gzipSync("{}"), headers: { "content-encoding": "gzip" } }),
  ];
  expect(answers).toEqual(answers.map(() => '{"TableNames":[]}'));
});

test("an old date, another encoding, a huge gzipped body and a presigned URL are refused by name", async () => {
  const { server } = await start();
  const authorization = "AWS4-HMAC-SHA256 Credential=a, Signature=b, SignedHeaders=c";
  const old = { authorization, "x-amz-date": "20200101T000000Z" };
  expect.soft(await signedAs(server, {}, { headers: old })).toMatch(/InvalidSignatureException.*Signature expired/);
  const encoded = (encoding: string, body: unknown) =>
    signedAs(server, { body, headers: { "content-encoding": encoding } });
  expect.soft(await encoded("br", "{}")).toContain("does not support the Content-Encoding");
  expect.soft(await encoded("gzip", "{}")).toContain("not valid gzip");
  expect.soft(await encoded("gzip", gzipSync(Buffer.alloc(16 * 1_048_576)))).toContain("RequestEntityTooLarge");
  const presigned = await fetch(`${server.dynamodb!.endpoint}?X-Amz-Signature=a`, { method: "POST" });
  expect(await presigned.text()).toContain("does not support a signature in the query string");
});

test("a GET of the endpoint succeeds, and a change of tags has an empty reply", async () => {
  const { server } = await start();
  const urls = [server.dynamodb!.endpoint, server.address, new URL("other", server.address)];
  expect.soft(await Promise.all(urls.map(async (url) => (await fetch(url)).status))).toEqual([200, 200, 404]);
  const ResourceArn = (await clientOf(server).createTable(COUNTERS)).TableDescription!.TableArn;
  await clientOf(server).tagResource({ ResourceArn, Tags: [{ Key: "a", Value: "b" }] });
  const body = JSON.stringify({ ResourceArn, TagKeys: ["a"] });
  expect(await signedAs(server, { body, headers: { "x-amz-target": "DynamoDB_20120810.UntagResource" } })).toBe("");
});

test("the saved variables redirect only DynamoDB", async () => {
  const { server, dataFolder } = await start();
  const printed = await dynamoDbLines(server.dynamodb!, dataFolder);
  const urlsIn = async (file: string) => (await readFile(join(dataFolder, file), "utf8")).match(/^AWS_ENDPOINT\w+/gm);
  expect(await urlsIn("tabring.dynamodb.env")).toEqual([
    "AWS_ENDPOINT_URL_DYNAMODB",
    "AWS_ENDPOINT_URL_DYNAMODB_STREAMS",
  ]);
  expect(printed).toContain(`AWS_ENDPOINT_URL_DYNAMODB=${server.dynamodb!.endpoint}`);
});

test("a body over the limit is refused with or without a length, and no response allows another origin", async () => {
  const { server } = await start();
  const large = { TableName: "counters", Item: { id: { S: "x".repeat(15 * 1_048_576) } } };
  let signed = {};
  const client = clientOf(server, {}, ({ headers }) => (signed = headers));
  expect(await refusalOf(client.putItem(large))).toMatch(/^RequestEntityTooLarge/);
  const {
    "content-length": _,
    host: __,
    ...headers
  } = { ...signed, origin: "http://localhost:1" } as Signed["headers"];
  const body = new Blob([JSON.stringify(large)]).stream();
  const streamed = await fetch(server.dynamodb!.endpoint, { method: "POST", headers, body, duplex: "half" } as never);
  const preflight = await fetch(server.dynamodb!.endpoint, { method: "OPTIONS", headers });
  expect([streamed.status, preflight.status]).toEqual([413, 405]);
  expect([...streamed.headers.keys(), ...preflight.headers.keys()].join()).not.toContain("access-control");
});

test("the endpoint is off by default, and says how to turn it on", async () => {
  const { server } = await start({ dynamodb: undefined });
  expect(server.dynamodb).toBeUndefined();
  const credentials = { accessKeyId: "dummy", secretAccessKey: "dummy" };
  const client = clientOf(server, { endpoint: `${server.address.href}dynamodb`, region: "us-east-1", credentials });
  expect(await refusalOf(client.listTables())).toMatch(/Start it with --dynamodb/);
});

test("a new secret ends the old keys and keeps the tables", async () => {
  const { server, dataFolder } = await start();
  await clientOf(server).createTable(COUNTERS);
  await clientOf(server).updateItem(addOne("a"));
  await server.close();
  const { server: renewed } = await start({ dataFolder, newSecret: true });
  const { credentials } = server.dynamodb!;
  expect(await refusalOf(clientOf(renewed, { credentials }).listTables())).toMatch(/^InvalidSignatureException/);
  expect((await clientOf(renewed).getItem(keyOf("a"))).Item?.["n"]).toEqual({ N: "1" });
});

test("on an application's HTTP server, the endpoint takes only its own requests, until it closes", async () => {
  const http = createServer().listen(0, "127.0.0.1");
  onTestFinished(() => void http.close().closeAllConnections());
  await once(http, "listening");
  const { server } = await start({ http });
  const paths: unknown[] = [];
  http.on("request", ({ url }, response) => (paths.push(url), response.end()));
  expect((await clientOf(server).listTables()).TableNames).toEqual([]);
  await fetch(new URL("orders/dynamodb", server.address), { method: "POST" });
  await server.close();
  await fetch(server.dynamodb!.endpoint, { method: "POST" });
  expect(paths).toEqual(["/orders/dynamodb", "/dynamodb"]);
});

test("a server that is told to stop first answers the write in flight", async () => {
  const { server } = await start();
  // The first request makes the server create its Raft group, which takes several steps.
  server.store.on("status", ({ tables }) => void (tables && server.close()));
  expect(await refusalOf(clientOf(server).createTable(COUNTERS))).toBe("accepted");
});

test("with enforceCapacity, the endpoint throttles a table beyond its throughput", async () => {
  await expect(start({ dynamodb: false, enforceCapacity: true })).rejects.toThrow("only to the DynamoDB endpoint");
  const { server } = await start({ enforceCapacity: true });
  const client = new DynamoDB({ ...server.dynamodb!, maxAttempts: 1 });
  onTestFinished(() => client.destroy());
  await client.createTable({ ...COUNTERS, OnDemandThroughput: { MaxWriteRequestUnits: 1 } });
  await client.putItem({ TableName: COUNTERS.TableName, Item: { id: { S: "a" }, text: { S: "x".repeat(300_000) } } });
  await expect(client.updateItem(addOne("b"))).rejects.toHaveProperty("name", "ProvisionedThroughputExceededException");
});
