/**
 * Tests a guest's outbox and a sealed bucket on plain HTTP, which has IndexedDB but neither Web Locks nor WebCrypto.
 */

import { type Browser, chromium, expect, test } from "@playwright/test";
import { briefLaunch } from "../support/browser.ts";
import { type Cluster, Tab, openCluster } from "../support/cluster.ts";

/** A host name that resolves to the test's own server but is not a secure origin. */
const PLAIN_HOST = "notes.test";
const KEYS = Array.from({ length: 100 }, (_, i) => `note-${100 + i}`);
const SEAL = "a".repeat(43);

let cluster: Cluster;
let browser: Browser;
test.beforeAll(async () => {
  cluster = await openCluster({ tabs: 2 });
  browser = await chromium.launch(briefLaunch(`--host-resolver-rules=MAP ${PLAIN_HOST} 127.0.0.1`));
});
test.afterAll(() => Promise.all([browser.close(), cluster.close()]));

const backlog = ({ page }: Tab) =>
  page.evaluate(() => {
    const { unspread, refusedWrites } = window.tabring!.store;
    return [unspread.current, refusedWrites.current.map(({ key, error }) => `${key} ${error.reason}`)];
  });

const putAll = ({ page }: Tab, name: string, keys: readonly string[]) =>
  page.evaluate(
    async (given) => {
      const bucket = window.tabring!.store.bucket<string>(given.name, { seal: given.seal });
      await Promise.all(given.keys.map((key) => bucket.put(key, key)));
    },
    { name, keys, seal: SEAL },
  );

const readAll = ({ page }: Tab, name: string, keys: readonly string[]) =>
  page.evaluate(
    async (given) => {
      const bucket = window.tabring!.store.bucket<string>(given.name, { seal: given.seal });
      const reads = await Promise.all(given.keys.map((key) => bucket.get(key)));
      return reads.map(({ values, clock, author }) => [values, clock.length, author]);
    },
    { name, keys, seal: SEAL },
  );

test("100 sealed offline writes from two tabs arrive once, and a refused one survives a reload", async () => {
  const member = cluster.tabs[0]!;
  const allow = (patterns: string[]) =>
    member.page.evaluate(
      (write) => window.tabring!.store.setRole("pupil", { write, limits: { requestsPerSecond: 10 } }),
      patterns,
    );
  await allow(["notes/", "exam/"]);
  const { grant } = await member.page.evaluate(() =>
    window.tabring!.store.grant({ role: "pupil", expiresMs: 3_600_000 }),
  );
  const address = cluster.invite.replace("localhost", PLAIN_HOST).replace(/secret=[\w-]+/, `grant=${grant}`);

  // Without the server the pages find no peers, but their files still load, as they would from a service worker.
  let isOffline = false;
  const context = await browser.newContext();
  await context.routeWebSocket(/./, (socket) => void (isOffline ? socket.close() : socket.connectToServer()));
  const [first, second] = [new Tab(await context.newPage()), new Tab(await context.newPage())];
  const reload = (tab: Tab) => tab.reload().then(() => tab.opened());
  await first.page.goto(address);
  await first.opened();
  await expect.poll(() => first.status(), { timeout: 120_000 }).toMatchObject({ state: "online" });
  await readAll(first, "notes", ["first"]);
  expect(await first.page.evaluate(() => isSecureContext)).toBe(false);
  const { person } = (await first.status())!;

  isOffline = true;
  await reload(first);
  await second.page.goto(address);
  await second.opened();
  await Promise.all([
    putAll(first, "notes", KEYS.slice(0, 50)),
    putAll(second, "notes", KEYS.slice(50)),
    putAll(first, "exam", ["late"]),
  ]);
  await reload(first);
  expect(await backlog(first)).toEqual([101, []]);
  await allow(["notes/"]);

  isOffline = false;
  for (const tab of [first, second])
    await expect.poll(() => backlog(tab), { timeout: 90_000 }).toEqual([0, ["exam/late rights"]]);
  expect(await readAll(member, "notes", KEYS)).toEqual(KEYS.map((key) => [[key], 1, person]));

  await allow(["exam/"]);
  await reload(first);
  await expect.poll(() => first.page.evaluate(() => window.tabring!.store.can("write", "exam/late"))).toBe(true);
  await first.page.evaluate(() => window.tabring!.store.refusedWrites.current[0]!.retry());
  await expect.poll(() => backlog(second), { timeout: 90_000 }).toEqual([0, []]);
  expect(await readAll(member, "exam", ["late"])).toEqual([[["late"], 1, person]]);
  expect([...first.uncaught, ...second.uncaught]).toEqual([]);
});
