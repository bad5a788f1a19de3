import { once } from "node:events";
import { existsSync } from "node:fs";
import { mkdir, mkdtemp, rm, symlink, writeFile } from "node:fs/promises";
import { tmpdir } from "node:os";
import { join } from "node:path";
import { connect } from "node:tls";
import { DynamoDB } from "@aws-sdk/client-dynamodb";
import { type InlineConfig, createLogger, createServer, preview } from "vite";
import { expect, onTestFinished, test } from "vitest";
import { WebSocket } from "ws";
import { parseInvite } from "../client/open/invite.ts";
import { newCertificate } from "./http/certificate.ts";
import { findDataFolder } from "./storage/default-folder.ts";
import { type App, runningServer, startServer } from "./store-server.ts";
import tabring, { type PluginOptions } from "./vite.ts";
import { joinMessage } from "../host/wire/join-ticket.ts";
import type { NodeId } from "../core/dynamo/protocol/identifiers.ts";

const PATIENT = { timeout: 60_000 };

async function project(options?: PluginOptions) {
  const root = await mkdtemp(join(tmpdir(), "tabring-vite-"));
  onTestFinished(async () => {
    const folder = findDataFolder(options?.dataFolder, root);
    await expect.poll(() => existsSync(join(folder, "tabring.lock")), PATIENT).toBe(false);
    await rm(root, { recursive: true, maxRetries: 3 });
  });
  const links: string[] = [];
  const variables: Record<string, string> = {};
  const info = (line: string): void => {
    links.push(...(/Invite: (\S+)/.exec(line)?.slice(1) ?? []));
    if (line.startsWith("AWS_")) Object.assign(variables, Object.fromEntries([line.split("=")]));
  };
  const where = { host: "127.0.0.1", port: 0 };
  const errors: string[] = [];
  const customLogger = { ...createLogger("error"), info, error: (line: string) => errors.push(line) };
  const config: InlineConfig = {
    root,
    configFile: false,
    customLogger,
    plugins: [tabring(options)],
    server: where,
    preview: where,
  };
  const nextLink = async (): Promise<string> => {
    await expect.poll(() => links.length, PATIENT).toBe(1);
    return links.shift()!;
  };
  return { root, config, nextLink, variables, errors };
}

/** The server's node in the room that a link leads to. */
async function seedAt(link: string): Promise<string> {
  const { cluster, seeds } = parseInvite(link)!;
  const socket = new WebSocket(seeds[0]!);
  await once(socket, "open");
  socket.send(JSON.stringify(joinMessage(cluster, "a".repeat(32) as NodeId, "0".repeat(32))));
  return (JSON.parse(String(await once(socket, "message").then(([text]) => text as Buffer))) as { seed: string }).seed;
}

test("the printed link leads to one node in vite, after its restart and in vite preview", async () => {
  const { root, config, nextLink } = await project({ keep: true });
  const vite = await (await createServer(config)).listen();
  onTestFinished(() => vite.close());
  const seed = await seedAt(await nextLink());
  expect(seed).toMatch(/^[0-9a-f]{32}$/);
  await vite.restart();
  expect(await seedAt(await nextLink())).toBe(seed);
  await vite.close();
  await mkdir(join(root, "dist"));
  const built = await preview(config);
  onTestFinished(() => built.close());
  expect(await seedAt(await nextLink())).toBe(seed);
});

test("only links with the invite are printed", async () => {
  const { config, nextLink } = await project();
  const lines: string[] = [];
  const logger = config.customLogger!;
  const customLogger = { ...logger, info: (line: string) => (lines.push(line), logger.info(line)) };
  const vite = await (await createServer({ ...config, customLogger })).listen();
  onTestFinished(() => vite.close());
  vite.printUrls();
  const link = await nextLink();
  vite.printUrls();
  expect(lines.join("\n").match(/http:\S+/g)).toEqual([link, link]);
});

test("Vite keeps its own WebSocket, and does not serve a data folder in the project", async () => {
  const { root, config, nextLink } = await project({ dataFolder: "data" });
  const vite = await (await createServer(config)).listen();
  onTestFinished(() => vite.close());
  const link = await nextLink();
  expect(String(await once(new WebSocket(new URL("/", link), "vite-hmr"), "message"))).toContain("connected");
  for (const path of ["/data/tabring.log", "/data/tabring%2Elog?raw", `/@fs/${root}/data/tabring.log`])
    expect((await fetch(new URL(path, link))).status).toBe(404);
  await symlink(join(root, "data/tabring.log"), join(root, "linked.txt"));
  for (const path of ["/data/tabring.log?raw", "/linked.txt?raw"])
    await expect(vite.transformRequest(path)).rejects.toThrow("cannot be imported");
});

test("the plugin keeps the data outside the project, and goes on keeping it after a start without `keep`", async () => {
  const { root, config, nextLink } = await project({ keep: true });
  for (const plugins of [config.plugins!, [tabring()]]) {
    const vite = await (await createServer({ ...config, plugins })).listen();
    onTestFinished(() => vite.close());
    await nextLink();
    const { dataFolder, store } = runningServer();
    expect(dataFolder).not.toContain(root);
    expect(store.nodes()).toMatchObject([{ self: true, capacity: 1 }]);
    await vite.close();
  }
});

test("wrong options and a data folder that would be published are refused", async () => {
  expect(() => tabring({ port: 1 } as never)).toThrow("has no option `port`");
  expect(() => tabring({ app: startServer, keep: true })).toThrow("`keep` would have no effect");
  expect(() => tabring({ keep: true, capacity: 0 })).toThrow("`keep: true` contradicts `capacity: 0`");
  expect(() => tabring({ keep: false, capacity: 2 })).toThrow("`keep: false` contradicts `capacity: 2`");
  const { config } = await project({ dataFolder: "public/data" });
  await expect(createServer({ ...config, server: { watch: null } })).rejects.toThrow("is published with the pages");
});

test("the plugin takes the options that all members share, and validates them immediately", () => {
  expect(tabring({ history: { carts: { keepMs: 1_000 } }, reapAfterMs: 1_000, salvage: true }).name).toBe("tabring");
  expect(() => tabring({ reapAfterMs: 60_000, removeAfterMs: 60_000 })).toThrow("cannot be combined");
});

test("with `dynamodb`, the printed variables lead to the endpoint, and their file is not served", async () => {
  const { config, variables } = await project({ dynamodb: true, dataFolder: "data" });
  const vite = await (await createServer({ ...config, base: "/app/" })).listen();
  onTestFinished(() => vite.close());
  await expect.poll(() => Object.keys(variables), PATIENT).toContain("AWS_ENDPOINT_URL_DYNAMODB");
  const [endpoint = "", , region = "", accessKeyId = "", secretAccessKey = ""] = Object.values(variables);
  const client = new DynamoDB({ endpoint, region, credentials: { accessKeyId, secretAccessKey } });
  onTestFinished(() => client.destroy());
  expect((await client.listTables()).TableNames).toEqual([]);
  expect((await fetch(new URL("/app/data/tabring.dynamodb.env", endpoint))).status).toBe(404);
});

test("with HTTPS, an app gets HTTP/1.1 although the browser offers HTTP/2, which would crash Express", async () => {
  const app: App = async ({ http, dataFolder }) => startServer({ http, dataFolder });
  const { root, config } = await project({ app });
  await mkdir(join(root, "dist"));
  const secure = { host: "127.0.0.1", port: 0, https: await newCertificate(["localhost"]) };
  for (const start of [async (given: InlineConfig) => (await createServer(given)).listen(), preview]) {
    const vite = await start({ ...config, server: secure, preview: secure });
    onTestFinished(() => vite.close());
    const port = Number(new URL(vite.resolvedUrls!.local[0]!).port);
    const socket = connect({ host: "127.0.0.1", port, ALPNProtocols: ["h2", "http/1.1"], rejectUnauthorized: false });
    await once(socket, "secureConnect");
    expect(socket.alpnProtocol).toBe("http/1.1");
    socket.write("GET /missing.js HTTP/1.1\r\nHost: localhost\r\n\r\n");
    expect(String(await once(socket, "data"))).toMatch(/^HTTP\/1\.1 /);
    socket.destroy();
    await vite.close();
  }
});

test("an app answers beside Vite's pages at once, after a failed start and in vite preview", async () => {
  let isBroken = false;
  const app: App = async ({ http, dataFolder, pages }) => {
    const server = await startServer({ http, dataFolder, keep: true, quorum: { partitions: 16 } });
    if (isBroken) throw new Error("a typo");
    http.on("request", (request, response) =>
      request.url === "/node" ? response.end(runningServer().store.status.node) : pages!(request, response),
    );
    return server;
  };
  const { root, config, errors } = await project({ app });
  await mkdir(join(root, "dist"));
  await writeFile(join(root, "index.html"), "source");
  await writeFile(join(root, "dist/index.html"), "built");
  const vite = await (await createServer(config)).listen();
  onTestFinished(() => vite.close());
  const get = async (path: string, { resolvedUrls }: Pick<typeof vite, "resolvedUrls"> = vite) =>
    (await fetch(resolvedUrls!.local[0] + path, { headers: { Connection: "close" } })).text();
  const node = await get("node");
  expect(node).toMatch(/^[0-9a-f]{32}$/);
  expect(await get("")).toContain("/@vite/client");
  isBroken = true;
  await vite.restart();
  expect(await get("node")).toContain("failed to start");
  expect(errors).toEqual(["Tabring: Error: a typo"]);
  isBroken = false;
  await vite.restart();
  expect(await get("node")).toBe(node);
  await vite.close();
  const built = await preview(config);
  onTestFinished(() => built.close());
  expect([await get("node", built), await get("", built)]).toEqual([node, "built"]);
});
