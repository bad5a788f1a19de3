/**
 * A reload restarts the node, with the same id and the data from its own IndexedDB. A duplicated tab starts with a copy
 * of the sessionStorage, but must become a new node.
 */

import { expect, test } from "@playwright/test";
import { type DiskCluster, openDiskCluster } from "../support/disk-cluster.ts";
import { idsOf, keysOwnedBy } from "../support/tabs.ts";

let cluster: DiskCluster;
test.beforeAll(async () => {
  cluster = await openDiskCluster(5);
});
test.afterAll(() => cluster.close());

test("after all five tabs reload at once, they are the same nodes with every acknowledged write", async () => {
  const ids = await idsOf(cluster.tabs);
  const keys = Array.from({ length: 20 }, (_, i) => `carts/together-${i}`);
  for (const [at, key] of keys.entries()) await cluster.tabs[at % 5]!.put(key, `of ${key}`);

  await Promise.all(cluster.tabs.map((tab) => tab.reload()));
  await cluster.settled();
  expect(await idsOf(cluster.tabs)).toEqual(ids);
  for (const key of keys) expect((await cluster.tabs[0]!.get(key)).values, key).toEqual([`of ${key}`]);
});

test("a duplicated tab and its original have different ids, also after a reload", async () => {
  const original = cluster.tabs[0]!;
  const node = await original.node();
  const slots = await original.page.evaluate(() => ({ ...sessionStorage }));
  expect(Object.keys(slots).length, "the identity leaves its mark in sessionStorage").toBeGreaterThan(0);

  const [page, copied] = await Promise.all([
    cluster.context.waitForEvent("page"),
    // Open the page with an opener, so that sessionStorage is copied as by a browser's "duplicate tab". Read the copy
    // immediately, because the new page will change it.
    original.page.evaluate(() => ({ ...window.open(location.href)!.sessionStorage })),
  ]);
  expect(copied, "the copy came along").toMatchObject(slots);

  const duplicate = cluster.adopt(page);
  await cluster.settled();
  const other = await duplicate.node();
  expect(other).not.toBe(node);
  expect(await original.node()).toBe(node);

  // Both tabs write the same key and reload. They must still be two distinct nodes, and no write may be lost.
  await Promise.all([original.put("carts/twins", "by the original"), duplicate.put("carts/twins", "by the duplicate")]);
  await Promise.all([original.reload(), duplicate.reload()]);
  await cluster.settled();
  expect(await original.node()).toBe(node);
  expect(await duplicate.node()).toBe(other);
  expect((await original.get("carts/twins")).values).toEqual(["by the duplicate", "by the original"]);
});

test("a reloaded tab is the same node and reads its own disk", async () => {
  // Avoid the first tab. A tab that lost its identity would take over the first node, so the test would pass by
  // accident.
  const tab = cluster.tabs[4]!;
  const others = cluster.tabs.filter((other) => other !== tab);
  const node = await tab.node();
  const keys = await keysOwnedBy(tab, node, 10, "carts/reload-");
  for (const key of keys) await others[0]!.put(key, `of ${key}`, { w: 3 });

  // No other tab is left to copy from, and the server keeps no data.
  for (const other of others) await cluster.closeTab(other);
  await tab.reload();
  expect(await tab.node()).toBe(node);
  await tab.page.evaluate(() => window.tabring!.store.ready());
  for (const key of keys) expect((await tab.get(key, { r: 1 })).values, key).toEqual([`of ${key}`]);
});
