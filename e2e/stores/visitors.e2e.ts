/** Tests clusters with many one-time visitors, each in its own browser context, using the default options. */

import type { Page } from "@playwright/test";
import { type Tabring, expect, test } from "../../playwright/index.ts";
import type { Store } from "../../src/client/api.ts";
import { chromiumLaunch } from "../support/browser.ts";
import { STORE } from "../support/devices.ts";
import { FULL } from "../support/full.ts";

const VISITORS = FULL ? 40 : 8;
const PATIENT = { timeout: 120_000, intervals: [100] };

const INVITED = { ...STORE, path: "invited/", timeoutMs: PATIENT.timeout };
const kept = test.extend({ tabringOptions: { ...INVITED, capacity: 1 } });
const unkept = test.extend({ tabringOptions: INVITED });
test.use({ launchOptions: chromiumLaunch() });

async function arrive(tabring: Tabring): Promise<Page> {
  const device = await tabring.device(`visitor-${tabring.devices.length}`);
  await device.evaluate((store) => store.ready());
  await device.page.waitForFunction(() => window.tabring !== undefined);
  return device.page;
}

/** Each visitor reads, writes one key and closes its window. Returns the keys that another node has acknowledged. */
async function visitAll(tabring: Tabring): Promise<string[]> {
  const keys: string[] = [];
  for (let i = 0; i < VISITORS; i++) {
    const page = await arrive(tabring);
    const key = `visitor-${100 + i}`;
    const isSpread = await page.evaluate(async (own) => {
      const { store } = window.tabring!;
      const notes = store.bucket("notes");
      await notes.get("welcome").catch(() => undefined);
      const { report } = await notes.put(own, own);
      return report.answered.some((node) => node !== store.status.node);
    }, key);
    if (isSpread) keys.push(key);
    await page.context().close();
  }
  return keys;
}

const stateOf = (page: Page) => page.evaluate(() => window.tabring!.store.status.state);
const keysAt = (page: Page) =>
  page.evaluate(async () => (await window.tabring!.store.bucket("notes").list()).map(({ key }) => key));

/** Performs 100 sequential puts, which must all succeed. Returns their median latency. */
const hundredPuts = (page: Page) =>
  page.evaluate(async () => {
    const times: number[] = [];
    for (let i = 0; i < 100; i++) {
      const before = performance.now();
      await window.tabring!.store.put(`raw/${crypto.randomUUID()}`, new Uint8Array(100));
      times.push(performance.now() - before);
    }
    return times.sort((a, b) => a - b)[50]!;
  });

async function exportedRecords(store: Store): Promise<number> {
  const chunks: Uint8Array[] = [];
  for await (const chunk of store.export({ bucket: "notes" })) chunks.push(chunk);
  return (await store.verifyArchive(new Uint8Array(Buffer.concat(chunks)))).records;
}

kept(
  "after many visitors beside a keeping server, the next one is online, writes and exports @long",
  async ({ tabring }) => {
    test.setTimeout(600_000);
    const keys = await visitAll(tabring);
    expect(keys).toHaveLength(VISITORS);

    const arrivedAt = Date.now();
    const page = await arrive(tabring);
    await expect.poll(() => stateOf(page), PATIENT).toBe("online");
    expect(await keysAt(page)).toEqual(expect.arrayContaining(keys));
    const live = await page.evaluateHandle(() => {
      const notes = window.tabring!.store.bucket("notes").live();
      notes.subscribe(() => undefined);
      return notes;
    });
    await expect.poll(() => live.evaluate(({ state }) => state), PATIENT).toBe("live");
    expect(await live.evaluate(({ current }) => current.map(({ key }) => key))).toEqual(keys);
    console.log(`The next visitor was online with a live list after ${Date.now() - arrivedAt} ms.`);
    expect(await page.evaluate(() => window.tabring!.store.status)).toMatchObject({ members: 2, dormant: VISITORS });
    await hundredPuts(page);

    await page.context().close();
    expect(await exportedRecords(tabring.server.store)).toBeGreaterThanOrEqual(keys.length);
  },
);

unkept(
  "without a keeping server, the tab that stays is online again once the visitors are dormant @long",
  async ({ tabring }) => {
    test.setTimeout(600_000);
    const stayer = await arrive(tabring);
    await expect.poll(() => stateOf(stayer), PATIENT).toBe("online");
    const medianAtFirst = await hundredPuts(stayer);
    const keys = await visitAll(tabring);

    await expect.poll(() => stayer.evaluate(() => window.tabring!.store.status.dormant), PATIENT).toBe(VISITORS);
    await expect.poll(() => stateOf(stayer), PATIENT).toBe("online");
    console.log(`Puts take ${((await hundredPuts(stayer)) / medianAtFirst).toFixed(2)} times as long as at first.`);
    expect(await keysAt(stayer)).toEqual(expect.arrayContaining(keys));
  },
);

kept("`forgetCluster` at a logout hands the data over and leaves no member behind", async ({ tabring }) => {
  const page = await arrive(tabring);
  await expect.poll(() => stateOf(page), PATIENT).toBe("online");
  const forgotten = await page.evaluate(async () => {
    const { store } = window.tabring!;
    store.faults.cutOff();
    await store.put("raw/offline", new Uint8Array([7]), { w: 1 });
    // The page has opened the store twice, and both handles must be closed.
    await window.closeAll!();
    return window.forgetCluster!(store.status.cluster);
  });
  expect(forgotten).toEqual({ deleted: [0], held: [], handedOver: true, otherDevices: 1 });
  expect(tabring.server.store.nodes()).toHaveLength(1);
  expect((await tabring.server.store.inspector.recordsOf("raw/offline")).record).toBeDefined();
  expect(await page.evaluate(async () => (await indexedDB.databases()).map(({ name }) => name))).toEqual([
    "tabring/profile",
  ]);
});

unkept("`forgetCluster` discards the only copy if it is told to, and says so", async ({ tabring }) => {
  const page = await arrive(tabring);
  await expect.poll(() => stateOf(page), PATIENT).toBe("online");
  const forgotten = await page.evaluate(async () => {
    const { store } = window.tabring!;
    await store.put("raw/only-here", new Uint8Array([7]));
    await window.closeAll!();
    return window.forgetCluster!(store.status.cluster, { discardUnsent: true });
  });
  expect(forgotten).toEqual({ deleted: [0], held: [], handedOver: false, otherDevices: 0 });
});
