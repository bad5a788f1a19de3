/** Every kind of write is on the device before it needs the network. The cluster has one server that keeps data. */

import type { Page } from "@playwright/test";
import { type Device, type Tabring, expect, test } from "../../playwright/index.ts";
import { HEALTHY, type Link, SILENT, controlLink, setLink } from "../support/bad-link.ts";
import { STORE } from "../support/devices.ts";

const ROLES = ["guest", "light client", "member"] as const;

test.use({ tabringOptions: { ...STORE, path: "writes/", capacity: 1, quorum: { partitions: 16 }, timeoutMs: 60_000 } });

const opened = (page: Page) => page.waitForFunction(() => "writes" in window);
const unspread = (device: Device) => device.evaluate((store) => store.unspread.current);

async function preparedWriter(tabring: Tabring, role: (typeof ROLES)[number]): Promise<Device> {
  await tabring.server.store.setRole("writer", { write: ["/"], documents: { write: ["/"] } });
  const link = role === "guest" ? await tabring.guestLink({ role: "writer" }) : undefined;
  const writer = await tabring.device("writer", link ? { link } : { light: role === "light client" });
  await tabring.online();
  await controlLink(writer.page);
  await writer.page.reload();
  await tabring.online();
  await opened(writer.page);
  await writer.page.evaluate(() => window.writes.prepare());
  await expect.soft.poll(() => unspread(writer), "unspread on a healthy link").toBe(0);
  return writer;
}

/** The reader is a new device, so it finds only what has reached the server. */
async function expectAllOnce(tabring: Tabring, writer: Device): Promise<void> {
  await expect.soft.poll(() => unspread(writer), { timeout: 60_000 }).toBe(0);
  expect(await writer.evaluate((store) => store.refusedWrites.current.map(({ key }) => key))).toEqual([]);
  expect(writer.errors).toEqual([]);
  await writer.close();
  const { page } = await tabring.device("reader", { light: true });
  await opened(page);
  await tabring.online();
  expect(await page.evaluate(() => window.writes.read())).toEqual(await page.evaluate(() => window.writes.expected()));
}

const OUTAGES: Record<string, Link> = {
  "on a silent link": SILENT,
  "whose replies are lost": { sendMs: 0, receiveMs: null },
};

for (const role of ROLES) {
  for (const [outage, link] of Object.entries(OUTAGES)) {
    // Every push tests each role on a silent link, and a guest in both outages.
    const [silentTag, lostTag] = role === "guest" ? [" @smoke", ""] : ["", " @long"];
    const tag = link === SILENT ? silentTag : lostTag;
    test(`a ${role}'s writes ${outage} survive a reload after 200 ms, and arrive once${tag}`, async ({ tabring }) => {
      const writer = await preparedWriter(tabring, role);
      await setLink(writer.page, link);
      expect.soft(await writer.page.evaluate(() => window.writes.startAll(200))).toBeGreaterThan(0);
      await writer.page.reload();
      expect.soft(await unspread(writer), "unspread after the reload").toBeGreaterThan(0);
      await setLink(writer.page, HEALTHY);
      await expectAllOnce(tabring, writer);
    });
  }

  test(`with a round trip of 300 ms, a ${role}'s page shows each write within two frames`, async ({ tabring }) => {
    const writer = await preparedWriter(tabring, role);
    await setLink(writer.page, { sendMs: 150, receiveMs: 150 });
    const shown = Object.entries(await writer.page.evaluate(() => window.writes.countFrames()));
    console.log(shown.map(([kind, { frames, ms }]) => `${kind}: frame ${frames}, ${ms} ms`).join("; "));
    expect.soft(shown.filter(([, { frames }]) => frames > 2)).toEqual([]);
    await expectAllOnce(tabring, writer);
  });
}
