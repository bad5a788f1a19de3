/** Tests who gets the data that a browser has stored: a link with another secret, and a tab beside a frozen one. */

import { mkdtemp, rm } from "node:fs/promises";
import { tmpdir } from "node:os";
import { join } from "node:path";
import { type BrowserContext, type Page, expect, test } from "@playwright/test";
import { pausePage } from "../../playwright/renderer.ts";
import type { Invite } from "../../src/client/api.ts";
import { inviteLink } from "../../src/client/open/invite.ts";
import { newCluster } from "../../src/client/store/access/secret.ts";
import { type ServerOptions, type TabringServer, startServer } from "../../src/server/store-server.ts";
import { launch } from "../support/driven-browser.ts";
import { HiddenChromium } from "../support/hidden-chromium.ts";
import { TEST_PAGES } from "../support/store-page/build.ts";

let folder: string;
/** Serves the page, and has another cluster than the one under test. */
let site: TabringServer;
const servers: TabringServer[] = [];
const uncaught: Error[] = [];

test.beforeEach(async ({ context }) => {
  folder = await mkdtemp(join(tmpdir(), "tabring-own-data-"));
  site = await start("site");
  context.on("weberror", (event) => uncaught.push(event.error()));
});
test.afterEach(async ({ context }) => {
  await context.close();
  for (const server of servers.splice(0)) await server.close();
  await rm(folder, { recursive: true });
  uncaught.length = 0;
});

async function start(name: string, options: ServerOptions = {}): Promise<TabringServer> {
  const folders = { dataFolder: join(folder, name), staticFolder: join(TEST_PAGES, "invited") };
  servers.push(await startServer({ port: 0, capacity: 1, onNotice() {}, ...folders, ...options }));
  await servers.at(-1)!.store.ready();
  await servers.at(-1)!.store.setRole("writer", { write: ["notes/"] });
  return servers.at(-1)!;
}

const strangerTo = ({ invite }: TabringServer) =>
  start("stranger", { invite: { cluster: invite.cluster, secret: newCluster().secret, seeds: [], found: true } });

const LINKS = {
  member: (server: TabringServer) => Promise.resolve(server.invite),
  "light client": (server: TabringServer) => Promise.resolve({ ...server.invite, light: true }),
  guest: ({ store }: TabringServer) => store.grant({ role: "writer", expiresMs: 3_600_000 }),
};

/** Rejects with the page's error if the store does not open. */
async function open(context: BrowserContext, invite: Parameters<typeof inviteLink>[0]): Promise<Page> {
  const page = await context.newPage();
  const failed = new Promise<never>((_, reject) => page.once("pageerror", reject));
  await page.goto(inviteLink(invite, site.address).href);
  await Promise.race([failed, page.waitForFunction(() => window.tabring !== undefined)]);
  return page;
}

const ready = (page: Page) => page.evaluate(() => window.tabring!.store.ready()).then(() => page);
const nodeOf = (page: Page) => page.evaluate(() => window.tabring!.store.status.node);
const put = (page: Page, key: string) =>
  page.evaluate((name) => window.tabring!.store.bucket("notes").put(name, name).then(Boolean), key);
const notesIn = (page: Page) =>
  page
    .evaluate(async () => (await window.tabring!.store.bucket("notes").list()).map(({ value }) => value))
    .catch(String);
const notesAt = async ({ store }: TabringServer) => (await store.bucket("notes").list()).map(({ value }) => value);
async function close(page: Page): Promise<void> {
  await page.evaluate(() => window.closeAll!());
  await page.close();
}

/** Leaves a sent and an unsent write in the browser, and the server stopped. */
async function visit(context: BrowserContext, server: TabringServer, invite: Parameters<typeof open>[1]) {
  const page = await ready(await open(context, invite));
  await put(page, "sent");
  await expect.poll(() => notesAt(server)).toEqual(["sent"]);
  await server.close();
  await put(page, "unsent");
  return page;
}
const restart = ({ address }: TabringServer, options: ServerOptions = {}) =>
  start("real", { port: Number(address.port), ...options });

/** Release 0.6.0 recorded no owners, and its other databases are like today's. */
const dropOwners = (page: Page, { cluster }: Invite) =>
  page.evaluate(
    (name) => new Promise((resolve) => (indexedDB.deleteDatabase(name).onsuccess = () => resolve(true))),
    `tabring/${cluster}/owners`,
  );

for (const [kind, linkTo] of Object.entries(LINKS)) {
  // A light client shares its code with the other two kinds.
  const tag = kind === "light client" ? " @long" : "";
  test(`a stranger's link gets nothing of a ${kind}, before or after the real link${tag}`, async ({ context }) => {
    const real = await start("real");
    const [stranger, link] = [await strangerTo(real), await linkTo(real)];
    const first = await ready(await open(context, await linkTo(stranger)));
    await put(first, "lure");
    await close(first);
    const own = await visit(context, real, link);
    const beside = await ready(await open(context, await linkTo(stranger)));
    await put(own, "written beside");
    await close(own);
    await close(beside);
    const after = await ready(await open(context, await linkTo(stranger)));
    await put(after, "probe");
    expect(await notesIn(after)).toEqual(["lure", "probe"]);

    const [again, page] = [await restart(real), await open(context, link)];
    await expect.poll(() => notesAt(again)).toEqual(["sent", "unsent", "written beside"]);
    expect(await notesAt(stranger)).toEqual(["lure", "probe"]);
    expect(uncaught).toEqual([]);

    await close(after);
    const names = await page.evaluate(async (cluster) => {
      await window.closeAll!();
      await window.forgetCluster!(cluster, { discardUnsent: true });
      return (await indexedDB.databases()).filter(({ name }) => name!.includes(cluster));
    }, link.cluster);
    expect(names).toEqual([]);
  });

  test(`a ${kind} that missed two new secrets keeps its data, which the old link then lacks @long`, async ({
    context,
  }) => {
    const real = await start("real");
    const old = await linkTo(real);
    const forgotten = await visit(context, real, old);
    // An excluded member has the old secret, and can make a new one from it.
    const invite = { ...real.invite, seeds: [], found: true };
    await (await start("excluded", { invite })).close();
    const excluded = await start("excluded", { newSecret: true });
    await (await restart(real, { newSecret: "first" })).close();
    const renewed = await restart(real, { newSecret: "second" });
    const link = await linkTo(renewed);
    await renewed.close();
    await expect(open(context, link)).rejects.toThrow("no server is reachable to confirm");

    const again = await restart(real);
    const page = await open(context, link);
    await expect.poll(() => notesAt(again)).toEqual(["sent", "unsent"]);
    await expect.poll(() => forgotten.evaluate(() => window.tabring!.store.status.reason)).toContain("a new secret");
    await again.close();
    await put(page, "later");
    await close(page);
    for (const other of [await linkTo(excluded), { ...old, seeds: ["same-browser"] }]) {
      const tab = await open(context, other);
      expect(await tab.evaluate(() => window.tabring!.store.unspread.current)).toBe(0);
      if (other.seeds[0] !== "same-browser") expect(await notesIn(await ready(tab))).toEqual([]);
      await close(tab);
    }
  });

  test(`a ${kind}'s data without a recorded owner goes to the real link only${tag}`, async ({ context }) => {
    // A light client stores no members, so only the page's own server can tell.
    const real = await start("real");
    if (kind === "light client") site = real;
    const [stranger, link] = [await strangerTo(real), await linkTo(real)];
    const own = await visit(context, real, link);
    await dropOwners(own, real.invite);
    await close(own);
    const again = await restart(real);
    const lured = open(context, await linkTo(stranger));
    if (kind === "guest") expect(await notesIn(await ready(await lured))).toEqual([]);
    else await expect(lured).rejects.toThrow("from an earlier release");
    await open(context, link);
    await expect.poll(() => notesAt(again)).toEqual(["sent", "unsent"]);
    expect(await notesAt(stranger)).toEqual([]);
  });
}

/** `freeze` returns a function that thaws the page. */
async function openBesideFrozen(context: BrowserContext, freeze: (page: Page) => Promise<() => Promise<unknown>>) {
  const invite = { ...newCluster(), seeds: ["same-browser"], found: true };
  const first = await ready(await open(context, invite));
  const node = await nodeOf(first);
  await first.evaluate(() => window.tabring!.store.put("raw/key", Uint8Array.of(1)).then(Boolean));
  await put(first, "before");
  const thaw = await freeze(first);

  const second = await ready(await open(context, invite));
  expect(await nodeOf(second)).toBe(node);
  expect(await notesIn(second)).toEqual(["before"]);
  await put(second, "meanwhile");
  await thaw();

  await expect.poll(() => nodeOf(first)).not.toBe(node);
  await put(await ready(first), "after");
  for (const page of [first, second]) {
    await expect.poll(() => notesIn(page)).toEqual(["after", "before", "meanwhile"]);
    expect(await page.evaluate(async () => (await window.tabring!.store.get("raw/key")).values.length)).toBe(1);
  }
  expect([await nodeOf(second), uncaught]).toEqual([node, []]);
}

test("a tab beside one that is suspended without an event has its data, and both go on as two nodes", ({ context }) =>
  openBesideFrozen(context, async (page) => {
    const paused = await pausePage(page);
    return async () => {
      // This write starts before the tab can hear that it has lost its node.
      await paused.run(`window.late = tabring.store.put("raw/late", Uint8Array.of(2)).then(() => "stored", String)`);
      await paused.resume();
      expect(await page.evaluate("window.late")).toContain("Error");
    };
  }));

test("a tab beside one that Chromium has frozen has its data, and both go on as two nodes @long", async () => {
  // Playwright's own pages count as focused, and Chromium does not freeze those.
  await using browser = await launch(HiddenChromium);
  await openBesideFrozen(browser.cover.context(), async (page) => {
    const session = await page.context().newCDPSession(page);
    await session.send("Page.setWebLifecycleState", { state: "frozen" });
    return () => session.send("Page.setWebLifecycleState", { state: "active" }).then(() => page.bringToFront());
  });
});
