/** Clusters that pages create, list, rename, leave, export and import, on several devices. */

import { mkdtemp, rm } from "node:fs/promises";
import { tmpdir } from "node:os";
import { join } from "node:path";
import { type BrowserContext, type Page, expect, test } from "@playwright/test";
import { type TabringServer, startServer } from "../../src/server/store-server.ts";
import { FULL } from "../support/full.ts";
import { TEST_PAGES } from "../support/store-page/build.ts";

const CARDS = FULL ? 20_000 : 2_000;
const PATIENT = { timeout: 60_000 };

let dataFolder: string;
let server: TabringServer;
test.beforeEach(async () => {
  dataFolder = await mkdtemp(join(tmpdir(), "tabring-boards-"));
  server = await startServer({ port: 0, onNotice() {}, dataFolder, staticFolder: join(TEST_PAGES, "boards") });
});
test.afterEach(async ({ browser }) => {
  for (const context of browser.contexts()) await context.close();
  await server.close();
  await rm(dataFolder, { recursive: true });
});

async function tabOf(context: BrowserContext): Promise<Page> {
  const page = await context.newPage();
  await page.goto(String(server.address));
  return page;
}

/** Returns the link of the new board, which has one card. */
const create = (page: Page) =>
  page.evaluate(async () => {
    const { inviteLink, newCluster, openStore } = window.library;
    window.openBoard = await openStore(newCluster({ name: "Launch" }));
    await window.openBoard.bucket("cards").put("a", "print flyers");
    return inviteLink(window.openBoard.invite, location.href).href;
  });

const follow = (page: Page, link: string) =>
  page.evaluate(async (href) => {
    window.openBoard = await window.library.openStore({ ...window.library.parseInvite(href)!, remember: true });
  }, link);

const listOf = (page: Page) => page.evaluate(() => window.library.knownClusters({ remembered: true }));
const settled = (page: Page, members: number) =>
  expect.poll(() => page.evaluate(() => window.openBoard.status), PATIENT).toMatchObject({ state: "online", members });
const leave = (page: Page, cluster: string) => page.evaluate((id) => window.library.forgetCluster(id), cluster);

test("a link's board enters the list with its name, and is renamed and left from the list", async ({ browser }) => {
  const [ada, bob] = [await tabOf(await browser.newContext()), await tabOf(await browser.newContext())];
  await follow(bob, await create(ada));
  await expect.poll(() => listOf(bob), PATIENT).toMatchObject([{ name: "Launch", isFounder: false }]);
  const { cluster } = (await listOf(bob))[0]!;
  await settled(bob, 2);

  await test.step("a tab without the board renames it, and another tab's store passes the name on", async () => {
    const list = await tabOf(bob.context());
    await list.evaluate((id) => window.library.renameCluster(id, "Launch party"), cluster);
    await expect.poll(() => listOf(ada)).toMatchObject([{ name: "Launch party", isFounder: true }]);
    expect(await leave(list, cluster)).toMatchObject({ deleted: [], held: [0] });
    expect(await listOf(list)).toHaveLength(1);
  });

  await test.step("a page that has not opened the board hands over its last write, and leaves", async () => {
    await bob.evaluate(async () => {
      window.openBoard.faults.cutOff();
      await window.openBoard.bucket("cards").put("b", "book a room");
      await window.openBoard.close();
    });
    await bob.reload();
    expect(await leave(bob, cluster)).toEqual({ deleted: [0], held: [], handedOver: true, otherDevices: 1 });
    expect(await listOf(bob)).toEqual([]);
    await settled(ada, 1);
    expect(await ada.evaluate(async () => (await window.openBoard.bucket("cards").get("b")).value)).toBe("book a room");
  });
});

test("a page leaves its open board, and the last device is asked first", async ({ browser }) => {
  const [ada, bob] = [await tabOf(await browser.newContext()), await tabOf(await browser.newContext())];
  await follow(bob, await create(ada));
  await settled(bob, 2);
  const { cluster } = (await listOf(ada))[0]!;
  expect(await leave(ada, cluster)).toEqual({ deleted: [0], held: [], handedOver: true, otherDevices: 1 });
  expect(await ada.evaluate(() => window.openBoard.status.state)).toBe("closed");
  await settled(bob, 1);
  await expect(leave(bob, cluster)).rejects.toThrow("may have the only copy");
  expect(await bob.evaluate(async () => (await window.openBoard.bucket("cards").get("a")).value)).toBe("print flyers");
});

test("a link that is opened while everybody is away neither exports nor imports", async ({ browser }) => {
  const [ada, bob] = [await tabOf(await browser.newContext()), await tabOf(await browser.newContext())];
  const link = await create(ada);
  await ada.close();
  await follow(bob, link);
  await expect(bob.evaluate(() => window.library.exportJson(window.openBoard))).rejects.toThrow("not reachable");
  const file = '{ "format": "tabring-json/1", "buckets": { "cards": { "values": { "a": 1 } } } }';
  const importing = bob.evaluate((text) => window.library.importJson(window.openBoard, text), file);
  await expect(importing).rejects.toThrow("Nothing was imported");
});

test("a large file is imported into a new board, and exported unchanged after a reload @full", async ({ page }) => {
  const cards = Array.from({ length: CARDS }, (_, i) => [`card-${100_000 + i}`, { column: "todo", title: `No. ${i}` }]);
  const file = { format: "tabring-json/1", buckets: { cards: { records: Object.fromEntries(cards) as object } } };
  await page.goto(String(server.address));
  let startedAt = Date.now();
  const imported = await page.evaluate(async (text) => {
    const { importJson, newCluster, openStore } = window.library;
    return importJson(await openStore(newCluster({ name: "Copy" })), new File([text], "board.json"));
  }, JSON.stringify(file));
  console.log(`Imported ${CARDS} records in ${Date.now() - startedAt} ms.`);
  expect(imported).toMatchObject({ written: CARDS });

  await page.reload();
  startedAt = Date.now();
  const text = await page.evaluate(async () => {
    const { exportJson, knownClusters, openStore, record } = window.library;
    const [latest] = await knownClusters({ remembered: true });
    return exportJson(await openStore(latest!.invite), { buckets: { cards: record() } });
  });
  console.log(`Opened and exported them in ${Date.now() - startedAt} ms.`);
  expect(text).toBe(`${JSON.stringify(file, undefined, 2)}\n`);
});
