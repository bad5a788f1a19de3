/** `tabring --dynamodb` as a process, with the real SDK: its output, and retries across lost answers and a crash. */

import { once } from "node:events";
import { mkdtemp, readFile, rm, stat } from "node:fs/promises";
import { type RequestListener, createServer, request as forward } from "node:http";
import type { AddressInfo } from "node:net";
import { tmpdir } from "node:os";
import { join } from "node:path";
import { DynamoDB } from "@aws-sdk/client-dynamodb";
import { expect, onTestFinished, test } from "vitest";
import { ChildServer } from "../../src/server/testing/child-server.ts";
import { COUNTERS, countedAdd, keyOf } from "../../src/client/dynamodb/testing/requests.ts";

const VARIABLES =
  /^AWS_ENDPOINT_URL_DYNAMODB=(.+)\n.+\nAWS_REGION=(.+)\nAWS_ACCESS_KEY_ID=(.+)\nAWS_SECRET_ACCESS_KEY=(.+)\n/m;

async function folder() {
  const data = await mkdtemp(join(tmpdir(), "tabring-dynamodb-"));
  onTestFinished(() => rm(data, { recursive: true }));
  return data;
}

async function launch(data: string, ...flags: string[]) {
  const server = await ChildServer.launch(["--dynamodb", "--port", "0", "--data", data, ...flags]);
  onTestFinished(async () => void (await server.ended("SIGKILL")));
  return server;
}

function configIn(text: string) {
  const [, endpoint = "", region = "", accessKeyId = "", secretAccessKey = ""] = VARIABLES.exec(text)!;
  return { endpoint, region, credentials: { accessKeyId, secretAccessKey } };
}

test("1,000 ADDs sum to 1,000 when every tenth answer is dropped and the server crashes once @long", async ({
  annotate,
}) => {
  const data = await folder();
  let server = await launch(data);
  await server.printed(VARIABLES);
  let config = configIn(server.output);
  const counts = { answers: 0, dropped: 0, broken: 0 };
  let restart = Promise.resolve();
  const crash = async () => {
    await server.ended("SIGKILL");
    server = await launch(data);
    await server.printed(VARIABLES);
    config = configIn(server.output);
  };
  const pass: RequestListener = (request, response) => {
    const { method, headers, url: path } = request;
    const upstream = forward({ host: "127.0.0.1", port: new URL(config.endpoint).port, method, headers, path });
    upstream.on("error", () => (counts.broken++, response.destroy()));
    request.pipe(upstream).on("response", (answer) => {
      // The answer that is dropped last before the crash is retried at a server that has never seen its call.
      if (++counts.answers === 500) restart = crash();
      if (counts.answers % 10 > 0) return void answer.pipe(response.writeHead(answer.statusCode!, answer.headers));
      counts.dropped++;
      answer.resume();
      response.destroy();
    });
  };
  const proxy = createServer((...exchange) => void restart.then(() => pass(...exchange))).listen(0, "127.0.0.1");
  onTestFinished(() => void proxy.close().closeAllConnections());
  await once(proxy, "listening");
  const endpoint = `http://127.0.0.1:${(proxy.address() as AddressInfo).port}/dynamodb`;
  const client = new DynamoDB({ ...config, endpoint, maxAttempts: 12 });
  onTestFinished(() => client.destroy());

  await client.createTable(COUNTERS);
  const sums: number[] = [];
  const adder = async () => {
    for (let i = 0; i < 40; i++) sums.push(Number((await client.updateItem(countedAdd("a"))).Attributes!["n"]!.N));
  };
  await Promise.all(Array.from({ length: 25 }, adder));
  const sum = (await client.getItem(keyOf("a"))).Item!["n"]!.N;
  await annotate(JSON.stringify({ sum, ...counts }));
  expect(sum).toBe("1000");
  expect(sums.sort((a, b) => a - b)).toEqual(Array.from({ length: 1_000 }, (_, i) => i + 1));
  expect(counts.dropped).toBeGreaterThanOrEqual(100);
});

test("with --hide-secret, the keys are only in a private file", async () => {
  const data = await folder();
  const server = await launch(data, "--hide-secret");
  const path = await server.printed(/are in (.+tabring\.dynamodb\.env)\n/);
  const config = configIn(await readFile(path, "utf8"));
  if (process.platform !== "win32") expect((await stat(path)).mode & 0o077).toBe(0);
  const client = new DynamoDB(config);
  onTestFinished(() => client.destroy());
  expect((await client.listTables()).TableNames).toEqual([]);
  expect(await server.ended("SIGTERM")).toBe(0);
  expect(server.output + server.errors).not.toContain(config.credentials.secretAccessKey);
});
