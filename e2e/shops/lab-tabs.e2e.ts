/**
 * Tests the lab with real tabs: it shows what the tabs report, its actions take effect in the tabs, and one scenario
 * has the same result in real tabs and in the simulation.
 */

import { type Locator, type Page, expect, test } from "@playwright/test";
import type { Key } from "../../src/core/dynamo/protocol/identifiers.ts";
import { SHOP, type SharedTabring, openDevice, openShared } from "../support/devices.ts";
import { type Tab, type Tabs, waitUntil } from "../support/tabs.ts";
import { PAUSED_LAB, chooseNode, look as lookAt, assertAccessible } from "../support/lab-page.ts";
import { add, booksOf } from "./shop-page.ts";
import { TabsLab, act, held } from "./tabs-lab.ts";

// The tests share a cluster. Each test has its own lab page and its own key, and must leave three tabs open.
let tabring: SharedTabring;
let cluster: Tabs;
let tabsLab: TabsLab;
let lab: Page;
let cart: string;

test.beforeAll(async ({ browser }) => {
  tabring = await openShared(browser, SHOP);
  cluster = await openDevice(tabring);
  await cluster.growTo(3, { shop: true });
});
test.afterAll(() => tabring.dispose());
test.beforeEach(async () => {
  tabsLab = await TabsLab.open(tabring.server, cluster);
  ({ lab, cart } = tabsLab);
});
test.afterEach(() => tabsLab.close());

async function namesOfTabs(): Promise<[string, string, string]> {
  return (await tabsLab.names()) as [string, string, string];
}

function look(panel: string): Promise<void> {
  return tabsLab.look(panel);
}

test("the lab shows the owners that the tabs see, draws every message of a put, and shows the past", async () => {
  const [first] = await namesOfTabs();
  for (const key of [cart, "carts/ada", "anything at all"]) {
    const lists = await Promise.all(cluster.tabs.map((tab) => tab.preferenceList(key)));
    const ids = await Promise.all(cluster.tabs.map((tab) => tab.node()));
    const seen = await lab.evaluate(
      ({ ids, key }) => ids.map((id) => window.tabringLab!.scene.world.preferenceListAt(id, key as Key)?.owners ?? []),
      { ids, key },
    );
    expect(seen).toEqual(lists.map((list) => list.filter(({ role }) => role === "owner").map(({ node }) => node)));
  }

  // Record the id of every message that is drawn from now on.
  await lab.evaluate(() => {
    const drawn = new Set<number>();
    (window as unknown as { drawn: Set<number> }).drawn = drawn;
    const watch = (): void => {
      for (const each of document.querySelectorAll("[data-flight]"))
        drawn.add(Number(each.getAttribute("data-flight")));
      requestAnimationFrame(watch);
    };
    watch();
  });
  const before = await lab.evaluate(() => window.tabringLab!.scene.now);
  await lab.getByTestId("lab-key").fill(cart);
  await lab.getByTestId("lab-value").fill("from the lab");
  await chooseNode(lab, first);
  await lab.getByTestId("lab-put").click();
  await look("Request");
  await expect(lab.getByTestId("lab-outcome")).toHaveAttribute("data-outcome", "ok");
  await expect(lab.getByTestId("lab-outcome")).toContainText(`put ${cart}`);
  await waitUntil(async () => (await cluster.tabs[2]!.get(cart)).values.join() === "from the lab", {
    what: "a tab reads what the lab has put",
  });
  await waitUntil(async () => (await held(lab, await namesOfTabs(), cart)).every((values) => values?.length === 1), {
    what: "the lab sees the record on all three disks",
  });
  const drawn = await lab.evaluate((key) => {
    const { drawn } = window as unknown as { drawn: Set<number> };
    const { trace } = window.tabringLab!.scene.world;
    const sent = trace.flatMap(({ event, key: of }) =>
      of === key && event.what === "sent" && event.kind === "replica-put" ? [event.flight] : [],
    );
    return { sent: sent.length, all: sent.every((flight) => drawn.has(flight)) };
  }, cart);
  expect(drawn.sent).toBeGreaterThan(0);
  expect(drawn.all).toBe(true);

  // Pause the recording, go back to before the put, and then return to the present.
  await lab.getByTestId("lab-scrub").evaluate((range: HTMLInputElement, to) => {
    range.value = String(to);
    range.dispatchEvent(new Event("change", { bubbles: true }));
  }, Math.floor(before));
  await expect(lab.getByTestId("lab-behind")).toHaveAttribute("data-present", "false");
  expect(await held(lab, await namesOfTabs(), cart)).toEqual([undefined, undefined, undefined]);
  const heldAt = await lab.getByTestId("lab-clock").innerText();
  await cluster.tabs[1]!.put("carts/meanwhile", "x");
  await expect(lab.getByTestId("lab-clock")).toHaveText(heldAt);
  await lab.getByTestId("lab-present").click();
  await expect(lab.getByTestId("lab-behind")).toHaveAttribute("data-present", "true");
  await waitUntil(async () => (await held(lab, await namesOfTabs(), cart)).every((values) => values?.length === 1), {
    what: "the present is shown again",
  });
});

test("writes on both sides of a cut leave the same siblings in real tabs and in the simulation @long", async () => {
  const real = await namesOfTabs();
  const simulated = await cluster.context.newPage();
  await simulated.goto(`${tabring.server.address.href}${PAUSED_LAB}`);
  await expect(simulated.getByTestId("lab-clock")).toBeVisible();
  // Three nodes, all of them owners, like the three tabs.
  await lookAt(simulated, "World");
  await simulated.getByTestId("lab-size").fill("3");
  await simulated.getByTestId("lab-begin").click();
  await expect(simulated.locator("[data-node]")).toHaveCount(3);

  /** Runs the same actions in either world. `pass` lets time advance until the given condition holds. */
  const play = async (
    page: Page,
    names: readonly string[],
    pass: (until: () => Promise<boolean>, what: string) => Promise<void>,
  ) => {
    const [a, b, c] = names as [string, string, string];
    const all = await page.evaluate(() => window.tabringLab!.scene.nodes.map(({ name }) => name));
    const rest = all.filter((name) => name !== c);
    const everywhere = async (count: number): Promise<boolean> =>
      (await held(page, names, cart)).every((values) => values?.length === count);
    const answered = (count: number) => (): Promise<boolean> =>
      page.evaluate(
        ({ key, count }) =>
          window.tabringLab!.scene.world.trace.filter(
            ({ event, key: of }) => of === key && event.what === "answered" && event.outcome === "ok",
          ).length >= count,
        { key: cart, count },
      );
    await act(page, { do: "put", node: a, key: cart, value: "before", context: "none", w: 3 });
    await pass(() => everywhere(1), "the first write is everywhere");
    await act(page, { do: "get", node: a, key: cart });
    await act(page, { do: "get", node: c, key: cart });
    await pass(answered(3), "both have read it");
    await act(page, { do: "cut", side: [c], other: rest });
    await pass(() => page.evaluate(() => window.tabringLab!.scene.cuts.length > 0), "the cut is there");
    await act(page, { do: "put", node: a, key: cart, value: "left", context: "seen", w: 1 });
    await act(page, { do: "put", node: c, key: cart, value: "right", context: "seen", w: 1 });
    await pass(answered(5), "both sides have written");
    const apart = async (): Promise<boolean> => (await held(page, [a, b, c], cart)).join("|") === "left|left|right";
    await pass(apart, "each side has its own");
    await act(page, { do: "heal" });
    await pass(() => everywhere(2), "both writes are everywhere");
    return { values: await held(page, [a, b, c], cart) };
  };

  const inTabs = await play(lab, real, (until, what) => waitUntil(until, { what, timeoutMs: 90_000 }));
  const inSimulation = await play(simulated, ["a", "b", "c"], async (until, what) => {
    for (let seconds = 0; seconds < 300 && !(await until()); seconds++) await simulated.getByTestId("lab-skip").click();
    expect(await until(), what).toBe(true);
  });
  expect(inTabs).toEqual(inSimulation);
  expect(inTabs.values).toEqual(Array.from({ length: 3 }, () => ["left", "right"]));
  await look("Versions");
  await look("Key");
  await lab.getByTestId("lab-key").fill(cart);
  await look("Versions");
  await expect(lab.getByTestId("lab-siblings")).toHaveAttribute("data-count", "2");
});

test("axe finds nothing on the page, and nothing is wider than it", async () => {
  await lab.getByTestId("lab-put").click();
  for (const panel of ["Key", "Node", "Messages", "World"]) {
    await look(panel);
    await assertAccessible(lab, panel === "Key" ? undefined : "#panel");
  }
  await lab.goto(`${tabring.server.address.href}#/lab/tabs`);
  await expect(lab.getByTestId("lab-tabs-chooser")).toBeVisible();
  await assertAccessible(lab);
});

test("links lead from the shop to both worlds, and the lab notices tabs that open and close @long", async () => {
  const { cluster: name } = tabring.server.invite;
  const shop = cluster.tabs[0] as Tab;
  const [opened] = await Promise.all([
    cluster.context.waitForEvent("page"),
    shop.page.getByTestId("to-tabs-lab").click(),
  ]);
  await expect(opened.getByTestId("lab-tabs-status")).toContainText(name);
  await expect(opened.getByTestId("lab-tabs-status")).toContainText("S is the server.");
  await expect(opened.getByTestId("lab-tabs-status")).not.toContainText("known only through other tabs");
  await opened.getByTestId("lab-worlds").getByRole("link", { name: "Simulated" }).click();
  await expect(opened.getByTestId("lab-share")).toHaveCount(0);
  await expect(opened.getByTestId("lab-skip")).toBeVisible();
  await opened.getByTestId("lab-worlds").getByRole("link", { name: "Tabs" }).click();
  await opened.locator(`[data-cluster="${name}"]`).click();
  await expect(opened.getByTestId("lab-tabs-status")).toHaveAttribute("data-reporting", "3");
  await opened.close();

  const [more] = await Promise.all([cluster.context.waitForEvent("page"), lab.getByTestId("lab-open-tab").click()]);
  cluster.adopt(more);
  await expect(lab.getByTestId("lab-tabs-status")).toHaveAttribute("data-reporting", "4", { timeout: 30_000 });
  // Each tab, including the new one, has the same letter and colour in the lab as in its own shop page.
  await expect.poll(async () => (await tabsLab.names()).toSorted()).toEqual(["a", "b", "c", "d"]);
  for (const tab of cluster.tabs) {
    const inLab = lab.getByTestId("lab-walk").locator(`[data-name="${await tabsLab.nameOf(tab)}"]`);
    const inShop = tab.page.getByTestId("node-id").locator("[data-name]");
    const markOf = (name: Locator) => name.evaluate(({ dataset }) => `${dataset["name"]} ${dataset["colour"]}`);
    await waitUntil(async () => (await markOf(inLab)) === (await markOf(inShop)), { what: "the marks are equal" });
  }
  await cluster.closeTab(cluster.tabs[3]!);
  await expect(lab.getByTestId("lab-tabs-status")).toHaveAttribute("data-reporting", "3", { timeout: 30_000 });
});

test("the shop's link opens the visitor's cart, to which the lab adds a book but writes no text", async () => {
  const shop = cluster.tabs[0] as Tab;
  const address = await shop.page.getByTestId("to-tabs-lab").evaluate(({ href }: HTMLAnchorElement) => href);
  const key = new URLSearchParams(address.split("?")[1]).get("key") ?? "";
  expect(key).toMatch(/^carts\//);
  expect(key).not.toBe("carts/ada");
  await add(shop, (await booksOf(shop))[0]);
  const opened = await cluster.context.newPage();
  await opened.goto(address);
  await expect(opened.getByTestId("lab-key")).toHaveValue(key);
  await expect(opened.getByTestId("lab-walk")).toContainText("1 version");
  await expect(opened.getByTestId("lab-walk").locator("cite").first()).toHaveText(/^[A-Z]/);
  await expect(opened.getByTestId("lab-ring")).not.toContainText("a value");
  const node = await tabsLab.nameOf(shop);
  await act(opened, { do: "put", node, key, value: "one book", context: "none" });
  await expect(opened.getByTestId("lab-refusal")).toContainText("Nothing was written");
  await opened.locator(`[data-node="${node}"]`).click();
  await opened.getByRole("button", { name: "Add a book here" }).click();
  await expect(opened.locator(`[data-tags="${node}"]`)).toContainText("+1");
  await expect(shop.page.getByTestId("cart-item")).toHaveCount(2);
  await opened.setViewportSize({ width: 390, height: 844 });
  const box = async (id: string) => (await opened.getByTestId(id).boundingBox())!;
  await expect
    .poll(async () => (await box("sheet")).y - (await box("lab-ring")).y - (await box("lab-ring")).height)
    .toBeGreaterThanOrEqual(0);
  await opened.close();
});

test("the seats and the messages of the tables are those of the tabs", async () => {
  await look("Side by side");
  await cluster.tabs[0]!.page.evaluate(() => window.tabring!.store.setTable("lab", { partition: "key" }));
  // When a server is present, the tabs of one browser get no votes. One tab is a learner, and the lab shows its log.
  const seats = (await namesOfTabs()).map((name) => `[data-seat="${name}"][data-votes="0"] [data-term]`);
  await expect(lab.locator(seats.join()).first()).toBeVisible();
  await expect(lab.locator('[data-seat][data-votes="1"]')).toHaveCount(1);
  await expect(lab.getByTestId("lab-sides-cut")).toHaveCount(0);
  await look("Messages");
  await lab.getByTestId("lab-wire-fate").selectOption("any");
  await lab.getByText("By kind and node").click();
  await lab.getByRole("button", { name: "table", exact: true }).click();
  await expect(lab.getByTestId("lab-flights")).toContainText("tells the leader how much of the log is stored");
});
