/**
 * Tests that two clusters on one origin share no node, link, database or value, and that an invite link without the
 * right secret gives no access.
 */

import { expect, test } from "@playwright/test";
import { inviteLink, parseInvite } from "../../src/client/open/invite.ts";
import { STORE, type SharedTabring, openDevice, openShared } from "../support/devices.ts";
import { type Tab, type Tabs, idsOf, refusalOf, waitUntil } from "../support/tabs.ts";

const notices: string[] = [];
let tabring: SharedTabring;
let cluster: Tabs;
test.beforeAll(async ({ browser }) => {
  tabring = await openShared(browser, { ...STORE, onNotice: (text) => notices.push(text) });
  cluster = await openDevice(tabring);
  await cluster.growTo(3);
});
test.afterAll(() => tabring.dispose());

/** The names of this origin's databases that belong to a cluster. */
function databasesOf(tab: Tab, name: string): Promise<string[]> {
  return tab.page.evaluate(async (name) => {
    const databases = await indexedDB.databases();
    return databases.flatMap((database) => (database.name?.includes(name) === true ? [database.name] : [])).sort();
  }, name);
}

test("two clusters of one origin share nothing", async () => {
  const first = cluster.tabs.slice();
  const { cluster: firstName } = tabring.server.invite;
  await first[0]!.put("carts/ada", "of the first");

  // Without an invite, the page offers to create a cluster. The new shop's address is then its invite link.
  const founder = await cluster.openTab(tabring.server.address.href);
  await founder.page.getByTestId("start-cluster").click();
  await waitUntil(async () => (await founder.status())?.state === "online", { what: "the new cluster is founded" });
  const { cluster: secondName, secret } = parseInvite(founder.page.url())!;
  expect(secondName).not.toBe(firstName);
  expect(secret).toHaveLength(43);
  const others = [await cluster.openTab(founder.page.url()), await cluster.openTab(founder.page.url())];
  const second = [founder, ...others];
  const membersOf = async (tab: Tab): Promise<string[]> =>
    (await tab.nodes())
      .filter((info) => info.capacity > 0)
      .map((info) => info.node)
      .sort();
  for (const [tabs, what] of [
    [first, "first"],
    [second, "second"],
  ] as const)
    await waitUntil(
      async () => {
        const ids = (await idsOf(tabs)).join();
        return (await Promise.all(tabs.map(membersOf))).every((members) => members.join() === ids);
      },
      { what: `the members of the ${what} cluster are its three tabs`, timeoutMs: 60_000 },
    );

  for (const tab of second) expect((await tab.get("carts/ada")).values).toEqual([]);
  await founder.put("carts/ada", "of the second");
  for (const tab of first) expect((await tab.get("carts/ada")).values).toEqual(["of the first"]);
  for (const tab of second) expect((await tab.get("carts/ada")).values).toEqual(["of the second"]);

  // Each node has a database, and so have the cache with the outbox, and the record of their owner.
  expect(await databasesOf(founder, firstName)).toHaveLength(5);
  expect(await databasesOf(founder, secondName)).toHaveLength(5);
});

test("without the right secret a tab gets a named error and no data", async () => {
  const { cluster: name, secret } = tabring.server.invite;
  await cluster.tabs[0]!.put("carts/ada", "private");

  const wrong = secret.replace(/^./, (first) => (first === "A" ? "B" : "A"));
  const shop = `${tabring.server.address.href}#/shop`;
  const outsider = await cluster.openTab(inviteLink({ ...tabring.server.invite, secret: wrong }, shop).href);
  await outsider.opened();
  const refusal = await outsider.page.evaluate(async () => {
    try {
      await window.tabring!.store.ready();
      return undefined;
    } catch (error) {
      const { name, code } = error as Error & { code: string };
      return { name, code };
    }
  });
  expect(refusal).toEqual({ name: "WrongSecretError", code: "wrong-secret" });
  expect(await refusalOf(outsider.get("carts/ada"))).toMatchObject({ code: "not-ready" });
  expect(await outsider.nodes()).toEqual([]);
  await expect(outsider.page.getByTestId("cluster-error")).toHaveAttribute("data-code", "wrong-secret");

  // Without any secret the page asks for an invite, and opens nothing.
  const secretless = await cluster.openTab(`${shop}?cluster=${name}`);
  await expect(secretless.page.getByTestId("invite-broken")).toBeVisible();
  await expect(secretless.page.getByTestId("start-cluster")).toBeVisible();
  expect(await secretless.status()).toBeUndefined();
  expect(notices.join()).not.toContain(wrong);
});
