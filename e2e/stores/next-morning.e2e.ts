/**
 * A team shares a board of cards without a keeping server, and its devices open at different times the next morning.
 * Each device is a browser with a profile on disk, which quits whenever the device closes.
 */

import { mkdtemp, rm } from "node:fs/promises";
import { tmpdir } from "node:os";
import { join } from "node:path";
import { type BrowserContext, type Page, chromium, expect, test } from "@playwright/test";
import type { LiveList } from "../../src/client/api.ts";
import { newCluster } from "../../src/client/store/access/secret.ts";
import { ArchiveReader } from "../../src/host/wire/archive.ts";
import { type TabringServer, startServer } from "../../src/server/store-server.ts";
import { briefLaunch } from "../support/browser.ts";
import { TEST_PAGES } from "../support/store-page/build.ts";
import { Tab } from "../support/tabs.ts";

declare global {
  interface Window {
    board: LiveList<string>;
  }
}

type Cards = Record<string, string>;

const PATIENT = { timeout: 90_000, intervals: [100] };

let folder: string;
let server: TabringServer;
const browsers = new Map<number, BrowserContext>();
const tabs: Tab[] = [];

test.beforeEach(async () => {
  folder = await mkdtemp(join(tmpdir(), "tabring-morning-"));
  server = await startServer({ port: 0, dataFolder: join(folder, "server"), staticFolder: TEST_PAGES });
});
test.afterEach(async () => {
  await quit(...browsers.keys());
  await server.close();
  await rm(folder, { recursive: true, force: true, maxRetries: 5 });
  expect(tabs.splice(0).flatMap(({ uncaught }) => uncaught)).toEqual([]);
});

/** Opens the board in a new tab, and first starts the device's browser if it is not running. */
async function open(device: number, options: object): Promise<Page> {
  const profile = join(folder, `profile-${device}`);
  if (!browsers.has(device)) browsers.set(device, await chromium.launchPersistentContext(profile, briefLaunch()));
  const tab = new Tab(await browsers.get(device)!.newPage());
  tabs.push(tab);
  await tab.page.goto(`${server.address.href}writes/?options=${encodeURIComponent(JSON.stringify(options))}`);
  await tab.opened();
  await tab.page.evaluate(() => {
    window.board = window.tabring!.store.bucket<string>("cards").live();
    window.board.subscribe(() => undefined);
  });
  return tab.page;
}

async function quit(...devices: number[]): Promise<void> {
  for (const device of devices) {
    // Playwright ends a browser without `pagehide`, like a crash, so its peers would await it.
    for (const page of browsers.get(device)!.pages()) if (page.url() !== "about:blank") await page.close();
    await browsers.get(device)!.close();
    browsers.delete(device);
  }
}

const numbers = (count: number): number[] => Array.from({ length: count }, (_, i) => i);
const cardsOf = (count: number, text: string): Cards => Object.fromEntries(numbers(count).map((i) => [`c${i}`, text]));
const write = (page: Page, cards: Cards) =>
  page.evaluate(async (all) => void (await window.tabring!.store.bucket("cards").putMany(Object.entries(all))), cards);
const shown = (page: Page) =>
  page.evaluate(() => ({
    state: window.board.state,
    cards: Object.fromEntries(window.board.current.map(({ key, value }) => [key, value])),
  }));
const expectLive = (page: Page, cards: Cards) =>
  expect.poll(() => shown(page), PATIENT).toEqual({ state: "live", cards });

/** Waits until each page has its share, and has compared its records with all the others. */
async function meet(pages: readonly Page[]): Promise<void> {
  const progress = (page: Page) =>
    page.evaluate(() => {
      const { status, inspector } = window.tabring!.store;
      return [status.partitionsJoining, inspector.view?.copies?.inStep.length];
    });
  for (const page of pages) await expect.poll(() => progress(page), PATIENT).toEqual([0, pages.length - 1]);
}

/** The number of keys in the page's export, including deleted ones. */
async function exported(page: Page) {
  const { chunks, complete } = await page.evaluate(async () => {
    const [archive, chunks] = [window.tabring!.store.export({ bucket: "cards" }), [] as Uint8Array[]];
    for await (const chunk of archive) chunks.push(chunk);
    return { chunks, complete: archive.complete };
  });
  const pieces = new ArchiveReader().push(Buffer.concat(chunks));
  const keys = pieces.flatMap((piece) => (piece.kind === "records" ? piece.records.map(({ key }) => key) : []));
  return { keys: new Set(keys).size, complete };
}

async function nextMorning(size: number, count: number, changes: number): Promise<void> {
  const board = { ...newCluster(), seeds: server.invite.seeds };
  const [ada, bela, late] = [0, 1, size - 1];
  const pages = [await open(ada, { ...board, found: true, quorum: { partitions: 16 } })];
  await pages[ada]!.evaluate(() => window.tabring!.store.ready());
  pages.push(...(await Promise.all(numbers(size - 1).map((i) => open(i + 1, board)))));
  await meet(pages);

  let cards = cardsOf(count, "to do");
  await write(pages[bela]!, cards);
  for (const page of pages) await expectLive(page, cards);
  await quit(late);
  await write(pages[bela]!, cardsOf(changes, "done"));
  await pages[bela]!.evaluate((key) => window.tabring!.store.bucket("cards").delete(key), `c${count - 1}`);
  cards = { ...cardsOf(count - 1, "to do"), ...cardsOf(changes, "done") };
  for (const page of pages.slice(0, late)) await expectLive(page, cards);
  for (const device of numbers(late).reverse()) {
    // Ada is the last to leave, and sees each of the others go.
    await expect.poll(() => pages[ada]!.evaluate(() => window.tabring!.store.status.reachable)).toBe(device + 1);
    await quit(device);
  }

  await test.step("the last device of yesterday opens alone, and shows and exports every card", async () => {
    const page = (pages[ada] = await open(ada, board));
    await expectLive(page, cards);
    expect(await exported(page)).toEqual({ keys: count, complete: true });
    await write(page, { early: "to do" });
    await expect
      .poll(() => page.evaluate(() => window.tabring!.store.inspector.recordsOf("cards/early")))
      .toHaveProperty("record.set");
  });

  await test.step("a device that missed yesterday joins it, and gets every change", async () => {
    pages[late] = await open(late, board);
    await expectLive(pages[late], { ...cards, early: "to do" });
    await meet([pages[ada]!, pages[late]]);
    await quit(ada, late);
  });

  await test.step("a device without a cache has yesterday's cards, and says that it may lack others", async () => {
    const page = (pages[bela] = await open(bela, { ...board, cache: false }));
    // The ring now consists of this device alone, so its reads have their quorums.
    await expect.poll(() => page.evaluate(() => window.tabring!.store.status.dormant), PATIENT).toBe(size - 1);
    await expect.poll(() => shown(page), PATIENT).toEqual({ state: "offline", cards });
    const reads = await page.evaluate(async () => {
      const bucket = window.tabring!.store.bucket<string>("cards");
      const [{ value, reached }, { complete, length }] = await Promise.all([bucket.get("early"), bucket.list()]);
      return { value, reached, complete, length };
    });
    expect(reads).toEqual({ value: undefined, reached: false, complete: false, length: count - 1 });
    expect(await exported(page)).toEqual({ keys: count, complete: false });
  });

  await test.step("the device that came late passes everything on", async () => {
    const others = await Promise.all([late, ...numbers(late).slice(2)].map((device) => open(device, board)));
    for (const page of [pages[bela]!, ...others])
      await expect.poll(async () => (await shown(page)).cards, PATIENT).toEqual({ ...cards, early: "to do" });
  });
}

test("the next morning, four devices that meet in turn have the whole board, or say that they may not @smoke", () =>
  nextMorning(4, 40, 10));

test("the next morning, six devices that meet in turn have all 500 cards, or say that they may not @long", () =>
  nextMorning(6, 500, 80));

test("three tabs without a server write and close one by one, and one tab has everything the next day", async () => {
  const options = { cluster: "board" };
  const pages: Page[] = [];
  for (let i = 0; i < 3; i++) pages.push(await open(0, options));
  await meet(pages);
  const cards: Cards = {};
  for (const i of [0, 2, 1]) {
    const own = cardsOf(10 * (i + 1), `from tab ${i}`);
    await write(pages[i]!, own);
    await expect.poll(async () => (await shown(pages[i]!)).cards).toEqual(Object.assign(cards, own));
    await pages[i]!.close();
  }
  await quit(0);
  const page = await open(0, { ...options, cache: false });
  expect(await page.evaluate(() => window.tabring!.store.bucket("cards").get("c0"))).toMatchObject({
    value: "from tab 1",
    reached: true,
  });
  await expectLive(page, cards);
});
