/**
 * Tests leaving the page and returning with the back button. The back/forward cache restores the page with everything
 * typed in it, and the store reopens automatically. Playwright disables that cache by default, so the browser is
 * launched without Playwright's flag.
 */

import { mkdtemp } from "node:fs/promises";
import { tmpdir } from "node:os";
import { join } from "node:path";
import { chromium, expect, test } from "@playwright/test";
import { chromiumLaunch } from "../support/browser.ts";
import { DiskCluster, ServerProcess } from "../support/disk-cluster.ts";
import { type Tab, waitUntil } from "../support/tabs.ts";
import { serveStaticFiles, type StaticFiles } from "../support/static-files.ts";

declare global {
  interface Window {
    /** The `pageshow` events and store states seen so far. A reload would erase this array. */
    told?: string[];
  }
}

let cluster: DiskCluster;
let elsewhere: StaticFiles;
test.beforeEach(async () => {
  const data = await mkdtemp(join(tmpdir(), "tabring-data-"));
  const profile = await mkdtemp(join(tmpdir(), "tabring-profile-"));
  const server = await ServerProcess.start(0, data);
  const context = await chromium.launchPersistentContext(profile, {
    ...chromiumLaunch("whole"),
    ignoreDefaultArgs: ["--disable-back-forward-cache"],
  });
  cluster = new DiskCluster(server, context, [data, profile]);
  elsewhere = await serveStaticFiles();
});
test.afterEach(async () => {
  await cluster.close();
  await elsewhere.close();
});

/** Types a name without saving it, and follows a link to another site. The store is busy as the page is left. */
async function typeAndLeave(tab: Tab): Promise<void> {
  await tab.page.getByTestId("shopper-change").click();
  await tab.page.getByTestId("shopper-input").fill("Half a na");
  await tab.page.evaluate(() => {
    const told: string[] = (window.told = []);
    const { store } = window.tabring!;
    store.on("status", ({ state }) => told.push(state));
    addEventListener("pageshow", ({ persisted }) => told.push(persisted ? "restored" : "loaded"));
    const work = (): void => {
      for (let i = 0; i < 20; i++) store.put(`carts/busy-${i}`, new Uint8Array(1_000)).catch(() => undefined);
      store
        .bucket("carts")
        .list()
        .catch(() => undefined);
    };
    // A capturing listener runs before the store's own, so the page freezes with transactions in progress.
    addEventListener("pagehide", work, { capture: true });
    work();
  });
  await tab.page.goto(elsewhere.address);
}

/** Goes back to the cached page, and checks that the typed text is still there and the store is ready. */
async function comeBack(tab: Tab): Promise<void> {
  const session = await tab.page.context().newCDPSession(tab.page);
  session.on("Page.backForwardCacheNotUsed", (why) => console.log("The browser dropped the page:", why));
  await session.send("Page.enable");
  // A page restored from the back/forward cache fires no load event.
  await tab.page.goBack({ waitUntil: "commit" });
  await expect(tab.page.getByTestId("shopper-input")).toHaveValue("Half a na");
  await tab.page.evaluate(() => window.tabring!.store.ready());
  expect(await tab.page.evaluate(() => window.told)).toContain("restored");
}

test("after the back button, a busy member and a light client have the typed text and still work", async () => {
  const member = await cluster.openTab();
  await member.stocked();
  const other = await cluster.openTab();
  await cluster.settled();
  const light = await cluster.openTab(`${cluster.server.invite}&light`);
  await light.opened();
  const node = await member.node();
  await member.put("carts/back", "before");

  await typeAndLeave(member);
  await typeAndLeave(light);
  await waitUntil(
    async () => (await other.nodes()).some((info) => info.node === node && info.reachability === "down"),
    { what: "the other tab misses the member" },
  );

  for (const tab of [member, light]) {
    await comeBack(tab);
    const seen = await tab.get("carts/back");
    expect(seen.values).toEqual(["before"]);
    await tab.put("carts/back", "after", { context: seen.context });
    const after = await other.get("carts/back");
    expect(after.values).toEqual(["after"]);
    await other.put("carts/back", "before", { context: after.context });
  }
  expect(await member.node()).toBe(node);
  cluster.tabs.splice(cluster.tabs.indexOf(light), 1);
  await cluster.settled({ members: 2 });
  await waitUntil(async () => (await member.page.evaluate(() => window.told))?.at(-1) === "online", {
    what: "its listeners hear that it is online",
  });
  for (const { uncaught } of [member, other, light]) expect(uncaught).toEqual([]);
});

test("a busy member whose node another tab has taken over returns as a new node @long", async () => {
  const member = await cluster.openTab();
  await member.stocked();
  const other = await cluster.openTab();
  await cluster.settled();
  const node = await member.node();
  await member.put("carts/taken", "kept");
  await typeAndLeave(member);
  // After the user navigates away, the page releases the lock on its node.
  const held = (): Promise<number> =>
    other.page.evaluate(async () => {
      const { held = [] } = await navigator.locks.query();
      return held.filter(({ name }) => /^tabring\/.+\/\d+$/.test(name ?? "")).length;
    });
  await waitUntil(async () => (await held()) === 1, { what: "the node of the page is free" });
  const heir = await cluster.openTab();
  expect(await heir.node()).toBe(node);
  await comeBack(member);
  await cluster.settled({ members: 3 });
  expect(await member.node()).not.toBe(node);
  for (const tab of cluster.tabs) expect((await tab.get("carts/taken")).values).toEqual(["kept"]);
});
