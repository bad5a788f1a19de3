/**
 * A duplicated tab starts with a copy of the sessionStorage. It must become a new node; the same node must
 * never run twice.
 */

import { expect, test } from "@playwright/test";
import { type Cluster, openCluster } from "./cluster.ts";

let cluster: Cluster;
test.beforeEach(async () => {
  cluster = await openCluster({ tabs: 5 });
});
test.afterEach(() => cluster.close());

test("a duplicated tab and its original have different ids, also after a reload", async () => {
  const original = cluster.tabs[0]!;
  const node = await original.node();
  const slots = await original.page.evaluate(() => ({ ...sessionStorage }));
  expect(Object.keys(slots).length, "the identity leaves its mark in sessionStorage").toBeGreaterThan(0);

  const [page, copied] = await Promise.all([
    cluster.context.waitForEvent("page"),
    // With an opener, as in a browser's "duplicate tab", so that sessionStorage is copied. The copy is read
    // at once, because the new page will change it.
    original.page.evaluate(() => ({ ...window.open(location.href)!.sessionStorage })),
  ]);
  expect(copied, "the copy came along").toMatchObject(slots);

  const duplicate = cluster.adopt(page);
  await cluster.settled();
  const other = await duplicate.node();
  expect(other).not.toBe(node);
  expect(await original.node()).toBe(node);

  // Both write the same key and reload. They are still two nodes, and no write is lost.
  await Promise.all([original.put("carts/twins", "by the original"), duplicate.put("carts/twins", "by the duplicate")]);
  await Promise.all([original.reload(), duplicate.reload()]);
  await cluster.settled();
  expect(await original.node()).toBe(node);
  expect(await duplicate.node()).toBe(other);
  expect((await original.get("carts/twins")).values).toEqual(["by the duplicate", "by the original"]);
});
