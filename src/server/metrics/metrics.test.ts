/** The route `/metrics` of a real server, with a light client as its user. */

import { mkdir, mkdtemp, rm, writeFile } from "node:fs/promises";
import { createServer } from "node:http";
import { tmpdir } from "node:os";
import { join } from "node:path";
import { openStore } from "tabring";
import { beforeEach, expect, onTestFinished, test } from "vitest";
import { settingsFrom } from "../../../cli/settings.ts";
import { listen } from "../http/listening.ts";
import { type ServerOptions, type TabringServer, startServer } from "../store-server.ts";

let root: string;
beforeEach(async () => {
  root = await mkdtemp(join(tmpdir(), "tabring-metrics-"));
  onTestFinished(() => rm(root, { recursive: true }));
});

async function start(options: ServerOptions, name = "data"): Promise<TabringServer> {
  const server = await startServer({ port: 0, capacity: 1, dataFolder: join(root, name), ...options });
  onTestFinished(() => server.close());
  return server;
}

async function clientOf({ invite }: TabringServer) {
  const store = await openStore({ ...invite, light: true });
  onTestFinished(() => store.close());
  return store;
}

async function scrape({ address }: TabringServer): Promise<Record<string, number>> {
  const lines = (await (await fetch(new URL("metrics", address))).text()).trim().split("\n");
  const samples = lines.filter((line) => !line.startsWith("#")).map((line) => line.split(" "));
  return Object.fromEntries(samples.map(([series, value]) => [series!, Number(value)] as const));
}

const PUTS = '{operation="put",role="coordinator"}';

test("metrics count a client's requests, failures and connection, and the data of a full server", async () => {
  const server = await start({ metrics: true, dataBytesMax: 4_000 });
  const before = await scrape(server);
  expect(before).toMatchObject({ 'tabring_health{state="ok"}': 1, [`tabring_requests_total${PUTS}`]: 0 });
  expect(before).not.toHaveProperty("tabring_tables_available");
  const client = await clientOf(server);
  for (const key of ["a", "b", "c"]) await client.put(`notes/${key}`, new Uint8Array(100));
  await client.get("notes/a");
  const after = await scrape(server);
  expect(after).toMatchObject({
    [`tabring_requests_total${PUTS}`]: 3,
    [`tabring_request_duration_seconds_count${PUTS}`]: 3,
    'tabring_request_duration_seconds_bucket{operation="put",role="coordinator",le="+Inf"}': 3,
    'tabring_requests_total{operation="get",role="coordinator"}': 1,
    'tabring_connections{kind="member"}': 1,
    'tabring_members{kind="server",state="active"}': 1,
    tabring_data_complete: 1,
    tabring_data_limit_bytes: 4_000,
  });
  expect(after["tabring_data_bytes"]).toBeGreaterThan(300);
  expect(after[`tabring_request_duration_seconds_sum${PUTS}`]).toBeGreaterThan(0);

  await expect(client.put("notes/large", new Uint8Array(5_000), { timeoutMs: 2_000 })).rejects.toThrow();
  const full = await scrape(server);
  expect(full).toMatchObject({ 'tabring_health{state="ok"}': 0, 'tabring_health{state="full"}': 1 });
  expect(full['tabring_request_failures_total{operation="put",role="coordinator",reason="quorum"}']).toBeGreaterThan(0);
  const statusOf = async (path: string) => (await fetch(new URL(path, server.address))).status;
  expect(await Promise.all(["health", "health?serving"].map(statusOf))).toEqual([503, 200]);
  expect(Object.keys(full)).toEqual(Object.keys(before));
});

test("a second server counts replica requests, and reports the tables as unavailable without the voter", async () => {
  const first = await start({});
  await first.store.setTable("seats", { partition: "seat" }, { timeoutMs: 60_000 });
  const second = await start({ metrics: true, invite: first.invite }, "second");
  await expect.poll(() => scrape(second), { timeout: 60_000 }).toMatchObject({ tabring_data_complete: 1 });
  await first.store.put("notes/a", new Uint8Array(1), { w: 2 });
  expect((await scrape(second))['tabring_requests_total{operation="put",role="replica"}']).toBeGreaterThan(0);
  await expect.poll(() => scrape(second), { timeout: 60_000 }).toMatchObject({ tabring_tables_available: 1 });
  first.store.faults.cutOff();
  await expect
    .poll(() => scrape(second), { timeout: 60_000 })
    .toMatchObject({
      tabring_tables_available: 0,
      'tabring_tables_votes{state="missing"}': 1,
      'tabring_members{kind="server",state="absent"}': 1,
    });
});

test("the response is in the text format, and has nothing that identifies the cluster or its data", async () => {
  const server = await start({ metrics: true, label: "private-label" });
  await (await clientOf(server)).put("private-bucket/private-key", new Uint8Array(1));
  const response = await fetch(new URL("metrics", server.address));
  expect(response.headers.get("content-type")).toBe("text/plain; version=0.0.4; charset=utf-8");
  const text = await response.text();
  const sample = String.raw`\w*({(\w+="[\w.+-]+",?)+})? [\d.e+-]+\n`;
  const family = String.raw`# HELP (\w+) .+\n# TYPE \1 (counter|gauge|histogram)\n(\1${sample})+`;
  expect(text.replace(new RegExp(family, "g"), "")).toBe("");
  const { cluster, secret } = server.invite;
  for (const word of ["private", cluster, secret, server.store.status.node]) expect(text).not.toContain(word);
});

test.each(["Forwarded", "X-Forwarded-For", "X-Real-IP", "Via"])("a request with %s is refused", async (name) => {
  const { address } = await start({ metrics: true });
  expect((await fetch(new URL("metrics", address), { headers: { [name]: "proxy" } })).status).toBe(403);
});

test("without the option, /metrics belongs to the application", async () => {
  const staticFolder = join(root, "pages");
  await mkdir(staticFolder);
  const server = await start({ staticFolder });
  expect((await fetch(new URL("metrics", server.address))).status).toBe(404);
  await writeFile(join(staticFolder, "metrics.html"), "our figures");
  expect(await (await fetch(new URL("metrics", server.address))).text()).toBe("our figures");
  expect(() => server.metrics()).toThrow("`metrics: true`");
  expect([settingsFrom([]).node.metrics, settingsFrom(["--metrics"]).node.metrics]).toEqual([undefined, true]);
});

test("an application with its own HTTP server serves metrics and health, and keeps its other routes", async () => {
  const http = createServer((request, response) => server.monitoring(request, response, () => response.end("mine")));
  await listen(http, 0, "127.0.0.1");
  onTestFinished(() => http.close().closeAllConnections());
  const server: TabringServer = await start({ http, metrics: true });
  expect(await scrape(server)).toMatchObject({ 'tabring_health{state="ok"}': 1 });
  const ask = async (path: string) => (await fetch(new URL(path, server.address))).text();
  expect(await Promise.all(["health", "pets/health"].map(ask))).toEqual(["ok\n", "mine"]);
});
