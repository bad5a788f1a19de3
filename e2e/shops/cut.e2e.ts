/**
 * Tests that nothing crosses a partition of the shop before it is healed, although all tabs of a browser share their
 * storage, and that a partition neither changes the membership nor loses a write.
 */

import { fragmentOf, guestInvite } from "../../app/shared/invite.ts";
import { PUPIL, pupilRole } from "../../app/shared/roles.ts";
import { type Tabring, expect, test } from "../../playwright/index.ts";
import { SHOP, openDevice } from "../support/devices.ts";
import { serveStaticFiles } from "../support/static-files.ts";
import { type Tab, type Tabs, idsOf, waitUntil } from "../support/tabs.ts";
import { add, booksOf, click, inCart, kept } from "./shop-page.ts";

const BRIEF = { dormantAfterMs: 3_000 };
const SLOW = { timeout: 40_000 };

const press = (tab: Tab, id: string): Promise<void> => click(tab, tab.page.getByTestId(id));
const cutOf = ({ page }: Tab) => page.evaluate(() => window.tabring!.store.faults.current);
const dormantIn = async (tab: Tab) => (await tab.nodes()).filter(({ state }) => state === "dormant");

async function shows({ page }: Tab, books: readonly string[]): Promise<void> {
  await expect(page.getByTestId("cart")).toHaveAttribute("data-opened", "true", SLOW);
  const shown = () =>
    page.getByTestId("cart-item").evaluateAll((all: HTMLElement[]) => all.map(({ dataset }) => dataset["book"]!));
  await expect.poll(async () => (await shown()).sort(), SLOW).toEqual([...books].sort());
  await expect(page.getByTestId("siblings")).toHaveCount(0);
}

/** Opens member tabs whose cart has the first book. */
async function shopping(browser: Tabs, count: number, keepers = 1) {
  for (let i = 0; i < count; i++) {
    await (browser.tabs[i] ?? (await browser.openTab())).stocked();
    await browser.settled({ members: browser.tabs.length + keepers });
  }
  const tabs = [...browser.tabs] as [Tab, Tab, Tab];
  const books = await booksOf(tabs[0]);
  await add(tabs[0], books[0]);
  for (const tab of tabs) await shows(tab, [books[0]]);
  return { browser, tabs, books };
}

async function healsIntoSiblings({ tabs }: Tabs): Promise<void> {
  await press(tabs[0]!, "fault-heal");
  for (const { page } of tabs) await expect(page.getByTestId("siblings")).toHaveAttribute("data-count", "2", SLOW);
  expect(tabs.flatMap(({ uncaught }) => uncaught)).toEqual([]);
}

async function outlastsDormancy(browser: Tabs, lastsMs: number, server?: Tabring["server"]): Promise<void> {
  const { tabs, books } = await shopping(browser, 2, server?.store.nodes().find(({ self }) => self)?.capacity ?? 0);
  const [[ada, bela], [first, second, third]] = [tabs, books];
  const nodes = [await ada.node(), await bela.node()];
  await press(bela, "fault-cut-off");
  await add(bela, third);
  await click(bela, inCart(bela, first).getByTestId("cart-remove"));
  await kept(bela, "one");
  await ada.reload();
  await shows(ada, [first]);
  await add(ada, second);
  await expect.poll(() => ada.hints(), SLOW).toBeGreaterThan(0);
  await bela.reload();
  await shows(bela, [third]);

  const endsAt = Date.now() + lastsMs;
  const staysInRing = async (): Promise<boolean> => {
    const all = [...(await ada.nodes()), ...(await bela.nodes()), ...(server?.store.nodes() ?? [])];
    return all.every(({ state }) => state !== "dormant");
  };
  await waitUntil(async () => !(await staysInRing()) || Date.now() > endsAt, {
    what: "the cut has outlasted the dormancy time",
    timeoutMs: 2 * lastsMs,
  });
  expect(await staysInRing()).toBe(true);
  expect(await ada.hints()).toBeGreaterThan(0);
  await Promise.all([ada.reload(), bela.reload()]);
  await shows(ada, [first, second]);
  await shows(bela, [third]);
  expect([await ada.node(), await bela.node()]).toEqual(nodes);
  await healsIntoSiblings(browser);
}

for (const [name, capacity] of [
  ["a keeping server", 1],
  ["a signaling server", 0],
] as const)
  for (const [time, options, lastsMs] of [
    [`a short dormancy time${capacity > 0 ? " @long" : ""}`, BRIEF, 7_000],
    ["45 s @long", {}, 55_000],
  ] as const)
    test.describe(() => {
      test.use({ tabringOptions: { ...SHOP, capacity, ...options } });
      test(`with ${name}, a cut lets nothing through, and outlasts reloads and ${time}`, async ({ tabring }) => {
        await outlastsDormancy(await openDevice(tabring), lastsMs, tabring.server);
      });
    });

test.describe(() => {
  test.use({ tabringOptions: { ...SHOP, capacity: 1, ...BRIEF } });

  test("without a server, a cut lets nothing through, and outlasts reloads and 45 s @long", async ({ tabring }) => {
    const files = await serveStaticFiles();
    try {
      const browser = await openDevice(tabring, { link: files.address });
      const [founder] = browser.tabs as [Tab];
      await press(founder, "start-same-browser");
      await founder.stocked();
      await browser.openTab(await founder.page.getByTestId("invite-link").inputValue());
      await outlastsDormancy(browser, 55_000);
    } finally {
      await files.close();
    }
  });

  test("two groups are bridged by neither a light tab nor a new tab @long", async ({ tabring }) => {
    const { browser, tabs, books } = await shopping(await openDevice(tabring), 2);
    const [[ada, bela], [first, second, third]] = [tabs, books];
    const light = await browser.openTab(`${tabring.link}&light`);
    await shows(light, [first]);
    await press(ada, "fault-choose");
    await press(ada, "fault-split");
    await expect.poll(() => cutOf(light)).toEqual(await idsOf([bela]));
    await add(bela, third);
    await add(light, second);
    await kept(bela, "one");
    const late = await browser.openTab();
    await shows(late, [first, second]);
    for (const tab of browser.tabs) await tab.reload();
    for (const tab of browser.tabs) await shows(tab, [first, tab === bela ? third : second]);
    await healsIntoSiblings(browser);
  });

  test("a duplicate of a cut-off tab gets neither its cut nor its stopped node @long", async ({ tabring }) => {
    const { browser, tabs, books } = await shopping(await openDevice(tabring), 2);
    const [[, bela], [first, second]] = [tabs, books];
    const node = await bela.node();
    await press(bela, "fault-cut-off");
    await add(bela, second);
    await kept(bela, "one");
    await press(bela, "fault-close");
    await expect(bela.page.getByTestId("node-closed")).toBeVisible();
    // Like "Duplicate tab", this copies sessionStorage.
    const [page] = await Promise.all([bela.page.waitForEvent("popup"), bela.page.evaluate("void open(location.href)")]);
    const copy = browser.adopt(page);
    await shows(copy, [first]);
    await press(bela, "node-reopen");
    await shows(bela, [first, second]);
    expect([await bela.node(), await cutOf(bela), await cutOf(copy)]).toEqual([node, "all", "none"]);
  });

  test("two tabs of one guest share nothing while one is cut off @long", async ({ tabring }) => {
    const [first, second, third] = (await shopping(await openDevice(tabring), 1)).books;
    const { store, invite } = tabring.server;
    await store.setRole(PUPIL, pupilRole(false));
    const { grant } = await store.grant({ role: PUPIL, expiresMs: 3_600_000 });
    const phone = await openDevice(tabring, {
      link: new URL(fragmentOf(guestInvite(invite, grant)), tabring.link).href,
    });
    const ada = phone.tabs[0]!;
    await add(ada, first);
    const bela = await phone.openTab();
    await shows(bela, [first]);
    await press(bela, "fault-cut-off");
    await add(bela, third);
    await kept(bela, "device");
    await add(ada, second);
    await Promise.all([ada.reload(), bela.reload()]);
    await shows(ada, [first, second]);
    await shows(bela, [first, third]);
    await healsIntoSiblings(phone);
  });

  for (const role of ["member", "light"])
    test(`the write of a cut-off ${role} tab arrives after the tab has crashed @long`, async ({ tabring }) => {
      const { browser, tabs, books } = await shopping(await openDevice(tabring), role === "member" ? 2 : 1);
      const [[ada], [first, second]] = [tabs, books];
      const bela = browser.tabs[1] ?? (await browser.openTab(`${tabring.link}&light`));
      await shows(bela, [first]);
      await press(bela, "fault-cut-off");
      await add(bela, second);
      await kept(bela, role === "member" ? "one" : "device");
      await Promise.all([ada.reload(), bela.reload()]);
      await shows(bela, [first, second]);
      await shows(ada, [first]);
      await browser.killTab(bela);
      await shows(ada, [first, second]);
      const key = `carts/${await ada.page.getByTestId("cart-id").textContent()}`;
      const onServer = async () =>
        (await tabring.server.store.get(key)).values.map((value) => Buffer.from(value)).join();
      await expect.poll(onServer, SLOW).toContain(second);
      await expect.poll(() => dormantIn(ada), SLOW).toHaveLength(role === "member" ? 1 : 0);
    });
});
