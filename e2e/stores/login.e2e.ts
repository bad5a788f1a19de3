/** An application with its own login, on plain HTTP: its web server issues grants, and its pages are guests. */

import { once } from "node:events";
import { mkdtemp, rm } from "node:fs/promises";
import { type Server, createServer } from "node:http";
import type { AddressInfo } from "node:net";
import { tmpdir } from "node:os";
import { join } from "node:path";
import { fileURLToPath } from "node:url";
import { type Browser, type Page, chromium, expect, test } from "@playwright/test";
import { build } from "esbuild";
import { type TabringServer, startServer } from "../../src/server/store-server.ts";
// `eraseUser` looks for tables. On a busy machine, Playwright compiles their code more slowly than that call allows.
import "../../src/host/driver/table-start.ts";
import { briefLaunch } from "../support/browser.ts";

const PLAIN_HOST = "notes.test";
const PROGRAM = `
  import { forgetCluster, openStore } from "../../src/index.ts";
  window.forgetCluster = forgetCluster;
  window.tabring = { store: await openStore({ ...PLACE, grant: async () => (await fetch("/grant")).json() }) };`;

let dataFolder: string;
let browser: Browser;
let server: TabringServer;
let application: Server;
/** The signed-in user; undefined while the login is unreachable. The page itself stays available, as from a cache. */
let user: string | null | undefined = "ada";

test.beforeAll(async () => {
  dataFolder = await mkdtemp(join(tmpdir(), "tabring-login-"));
  browser = await chromium.launch(briefLaunch(`--host-resolver-rules=MAP ${PLAIN_HOST} 127.0.0.1`));
  server = await startServer({ port: 0, capacity: 1, dataFolder });
  await server.store.setRole("user", { write: ["notes/{scope}/"] });
  const place = {
    cluster: server.invite.cluster,
    seeds: [`ws://${PLAIN_HOST}:${new URL(server.address).port}/signal`],
  };
  const stdin = { contents: PROGRAM, resolveDir: fileURLToPath(new URL(".", import.meta.url)) };
  const built = await build({
    stdin,
    bundle: true,
    format: "esm",
    write: false,
    define: { PLACE: JSON.stringify(place) },
  });
  application = createServer(({ url }, response) => {
    if (url === "/main.js") response.setHeader("content-type", "text/javascript").end(built.outputFiles[0]!.text);
    else if (url !== "/grant")
      response.setHeader("content-type", "text/html").end('<script type="module" src="/main.js"></script>');
    else if (user === undefined) response.destroy();
    else if (user === null) response.end("null");
    else
      void server.store.grant({ role: "user", user, scope: ["team"], expiresMs: 3_600_000 }).then(
        (grant) => response.end(JSON.stringify(grant)),
        () => response.destroy(),
      );
  }).listen(0, "127.0.0.1");
  await once(application, "listening");
});
test.afterAll(async () => {
  await browser.close();
  application.close();
  await server.close();
  await rm(dataFolder, { recursive: true });
});

const statusAt = (page: Page) => page.evaluate(() => window.tabring!.store.status);
const ready = (page: Page) => page.evaluate(() => window.tabring!.store.ready());
/** Resolves with the number of members that stored the write. */
const write = (page: Page, key: string) =>
  page.evaluate(
    async (name) => (await window.tabring!.store.bucket("notes").put(name, name)).report.answered.length,
    key,
  );
const read = (page: Page, key: string) =>
  page.evaluate(async (name) => (await window.tabring!.store.bucket("notes").get(name)).value, key);
const authorsOf = async (key: string) => (await server.store.get(`notes/${key}`)).siblings.map(({ author }) => author);

const entriesIn = (page: Page, database: string) =>
  page.evaluate(async (name) => {
    const resultOf = <Result>(request: IDBRequest<Result>) =>
      new Promise<Result>((resolve) => (request.onsuccess = () => resolve(request.result)));
    const opened = await resultOf(indexedDB.open(name));
    return resultOf(opened.transaction("values").objectStore("values").count()).finally(() => opened.close());
  }, database);

async function load(page: Page): Promise<void> {
  await page.goto(`http://${PLAIN_HOST}:${(application.address() as AddressInfo).port}/`);
  await page.waitForFunction(() => window.tabring !== undefined);
}

test("a user signs in, starts offline, shares the browser with another user, and signs out", async () => {
  const page = await browser.newPage();
  const uncaught: Error[] = [];
  page.on("pageerror", (error) => uncaught.push(error));
  await load(page);
  await ready(page);
  expect(await page.evaluate(() => ["subtle" in crypto, "locks" in navigator])).toEqual([false, false]);
  const { person: ada, guest } = await statusAt(page);

  await test.step("a revoked grant is replaced", async () => {
    await server.store.revoke({ grant: guest!.grant });
    await expect.poll(() => server.store.guests().map(({ person }) => person)).toEqual([ada]);
    await ready(page);
    expect(await write(page, "team/online")).toBe(1);
    expect(await authorsOf("team/online")).toEqual([ada]);
  });

  await test.step("without login and server, the page has its person, rights, cache and outbox", async () => {
    user = undefined;
    await server.close();
    await load(page);
    expect(await statusAt(page)).toMatchObject({ person: ada, guest: { access: "pending", remembered: true } });
    expect(await read(page, "team/online")).toBe("team/online");
    await expect(write(page, "other/a")).rejects.toThrow('The role "user" may not write');
    expect(await write(page, "team/offline")).toBe(0);
    await page.goto("about:blank");
  });

  await test.step("another user neither sees nor sends that write, and can be revoked", async () => {
    server = await startServer({ port: Number(new URL(server.address).port), capacity: 1, dataFolder });
    user = "bob";
    await load(page);
    await ready(page);
    expect(await read(page, "team/offline")).toBeUndefined();
    await server.store.revoke({ user });
    await expect.poll(async () => (await statusAt(page)).guest?.access).toBe("revoked");
    expect(await authorsOf("team/offline")).toEqual([]);
  });

  await test.step("the write arrives when its author returns", async () => {
    user = "ada";
    await load(page);
    await expect.poll(() => authorsOf("team/offline")).toEqual([ada]);
  });

  await test.step("after an erasure has closed the store, signOut still deletes the user's data", async () => {
    user = "cy";
    await load(page);
    await ready(page);
    await write(page, "team/address");
    const name = `tabring/${server.invite.cluster}/device/${(await statusAt(page)).person}`;
    await expect.poll(() => entriesIn(page, name)).toBeGreaterThan(0);
    user = null;
    await server.store.eraseUser({ user: "cy" });
    await expect.poll(async () => (await statusAt(page)).signedOut).toBe(true);
    await page.evaluate(() => window.tabring!.store.signOut({ discardUnsent: true }));
    expect(await entriesIn(page, name)).toBe(0);
    user = "ada";
    await load(page);
    await ready(page);
  });

  await test.step("forgetCluster delivers the outbox without the login, and deletes every database", async () => {
    user = undefined;
    await page.evaluate(() => window.tabring!.store.faults.cutOff());
    await expect.poll(async () => (await statusAt(page)).reachable).toBe(0);
    expect(await write(page, "team/last")).toBe(0);
    const result = await page.evaluate((cluster) => window.forgetCluster!(cluster), server.invite.cluster);
    expect([result.handedOver, await authorsOf("team/last")]).toEqual([true, [ada]]);
    await expect.poll(() => page.evaluate(() => indexedDB.databases())).toEqual([]);
  });
  expect(uncaught).toEqual([]);
});
