/**
 * Tests selling the shop's rare book to three browsers and a phone on plain HTTP. Each test continues from the state
 * that the previous test left.
 */

import { type Locator, expect, test } from "@playwright/test";
import type { NodeId } from "../../src/core/dynamo/protocol/identifiers.ts";
import { SHOP, type SharedTabring, openDevice, openShared } from "../support/devices.ts";
import { type Tab, type Tabs, idsOf } from "../support/tabs.ts";
import { FULL } from "../support/full.ts";
import { PLAIN_HTTP, overPlainHttp } from "../support/plain-http.ts";
import { PATIENT, click, portray } from "./shop-page.ts";
import { seated } from "../support/table-seats.ts";

const CUTS_WITH_SERVER = FULL ? 10 : 1;
const CUTS_WITHOUT = FULL ? 10 : 2;

let tabring: SharedTabring;
let cluster: Tabs;
let phone: Tab;
let server: NodeId;
/** The number of the copy that is for sale next. */
let number = 1;

test.describe.configure({ mode: "serial" });
test.use(PLAIN_HTTP);
test.beforeAll(async ({ browser }) => {
  tabring = await openShared(browser, { ...SHOP, capacity: 1, tableVotes: "shared" });
});
test.afterEach(() => expect(everybody().flatMap(({ uncaught }) => uncaught)).toEqual([]));
test.afterAll(() => tabring.dispose());

const everybody = (): Tab[] => [...cluster.tabs, phone];
const card = ({ page }: Tab): Locator => page.getByTestId("rare-book");
const nameOf = ({ page }: Tab): Promise<string> => page.getByTestId("shopper-name").innerText();
const heal = (): Promise<unknown> => Promise.all(everybody().map((tab) => tab.heal()));
const purchaseOf = (tab: Tab): Promise<string | null> => card(tab).getAttribute("data-purchase");

async function allSay(text: (tab: Tab) => string, tabs = everybody()): Promise<void> {
  for (const tab of tabs) await expect(tab.page.getByTestId("rare-state")).toContainText(text(tab), PATIENT);
}

async function restock(by: Tab): Promise<void> {
  await click(by, "Put a new copy on the shelf");
  number += 1;
  await allSay(() => `Copy ${number} is on the shelf.`);
}

/**
 * Cuts all tabs off from the server's node. Signaling keeps working, because tabs need it to reconnect after a network
 * partition.
 */
async function cutOnlyServer(): Promise<void> {
  await Promise.all(everybody().map((tab) => tab.cut([server])));
}

/** Partitions the tabs in `few`, which lack a majority of votes, from the rest. Then all tabs buy simultaneously. */
async function sellAcrossCut(title: string, few: readonly Tab[], serverIs: "few" | "many" | "away"): Promise<void> {
  const many = everybody().filter((tab) => !few.includes(tab));
  const [hiddenFromMany, hiddenFromFew] = [await idsOf(few), await idsOf(many)];
  if (serverIs !== "many") hiddenFromMany.push(server);
  if (serverIs !== "few") hiddenFromFew.push(server);
  await Promise.all(everybody().map((tab) => tab.cut(few.includes(tab) ? hiddenFromFew : hiddenFromMany)));
  await Promise.all(everybody().map(({ page }) => page.getByTestId("rare-buy").dispatchEvent("click")));

  const soldHere = async (): Promise<boolean> =>
    (await Promise.all(many.map((tab) => card(tab).getAttribute("data-buyer")))).every((buyer) => buyer !== null);
  await expect.poll(soldHere, PATIENT).toBe(true);
  const voters = await idsOf(many.filter((tab) => tab !== phone));
  for (const tab of few) {
    const missing = new RegExp(voters.join(".*"));
    await expect(tab.page.getByTestId("rare-votes")).toHaveAttribute("data-missing", missing, PATIENT);
    await expect(card(tab)).toContainText(/is not decided yet|Nothing was bought/);
    await expect(tab.page.getByTestId("rare-plan")).toHaveCount(0);
  }
  if (number === 2) await portray(few[0]!, "rare-cut-off", "rare-book");

  await (serverIs === "away" ? cutOnlyServer() : heal());
  for (const tab of everybody()) await expect(card(tab)).not.toHaveAttribute("data-purchase", /open/, PATIENT);
  const outcomes = await Promise.all(everybody().map(purchaseOf));
  const winners = everybody().filter((_, i) => outcomes[i] === `${number} won`);
  expect(winners, outcomes.join(", ")).toHaveLength(1);
  expect(many).toContain(winners[0]);
  const buyer = await nameOf(winners[0]!);
  await allSay((tab) => `Copy ${number} is ${tab === winners[0] ? "yours" : `sold to ${buyer}`}.`);
  console.log(`${title}: copy ${number} went to ${buyer}; ${outcomes.join(", ")}`);
}

test("the case opens in all tabs, and a phone's double click and reload buy one copy @long", async () => {
  // Give each tab its own device. Otherwise a tab would restore the votes of closed tabs in its browser.
  cluster = await openDevice(tabring);
  await cluster.tabs[0]!.stocked();
  while (cluster.tabs.length < 3) {
    cluster.tabs.push(...(await openDevice(tabring)).tabs);
    await cluster.tabs.at(-1)!.stocked();
  }
  await cluster.settled({ members: 4 });
  const [first] = cluster.tabs as [Tab];
  server = (await first.nodes()).find(({ isServer }) => isServer)!.node;
  expect((await first.status())?.tables, "nobody has used the table").toBeUndefined();
  await portray(first, "rare-closed", "rare-book");
  await first.page.bringToFront();
  await first.page.getByTestId("rare-open").dblclick();
  await allSay(() => "Copy 1 is on the shelf.", cluster.tabs);

  const context = { viewport: { width: 390, height: 800 } };
  phone = (await openDevice(tabring, { link: overPlainHttp(tabring.link), context })).tabs[0]!;
  await allSay(() => "Copy 1 is on the shelf.");
  expect((await phone.status())?.role).toBe("light");
  const reloaded = phone.page.waitForEvent("load");
  await phone.page.locator("[data-testid=rare-buy][aria-disabled=false]").evaluate((button: HTMLElement) => {
    button.click();
    button.click();
    location.reload();
  });
  await reloaded;
  const buyer = await nameOf(phone);
  await allSay((tab) => (tab === phone ? "Copy 1 is yours." : `Copy 1 is sold to ${buyer}.`));
  await portray(phone, "rare-mine", "rare-book");
});

test("beside the server, each copy is sold once although all buy during a cut @long", async () => {
  for (let cut = 0; cut < CUTS_WITH_SERVER; cut++) {
    const [one, two] = [cluster.tabs[cut % 3]!, cluster.tabs[(cut + 1) % 3]!];
    await restock(one);
    await seated(cluster.tabs, { votes: 5, leader: server });
    if (cut % 4 === 0) await sellAcrossCut("the leading server and the phone", [phone], "few");
    else if (cut % 4 === 1) await sellAcrossCut("one tab", [one], "many");
    else if (cut % 4 === 2) await sellAcrossCut("two tabs", [one, two], "many");
    else await sellAcrossCut("one tab and the phone", [one, phone], "many");
  }
});

test("without the server, each copy is sold once although all buy during a cut @long", async () => {
  // After a partition heals, the server may become leader before it reaches all three tabs. It is then briefly the only
  // voter, so wait until all votes are assigned.
  await seated(cluster.tabs, { votes: 5, leader: server });
  await cutOnlyServer();
  for (let cut = 0; cut < CUTS_WITHOUT; cut++) {
    await restock(cluster.tabs[cut % 3]!);
    const leader = await cluster.tabOf(await seated(cluster.tabs, { votes: 3 }));
    const follower = cluster.tabs.find((tab) => tab !== leader)!;
    if (cut % 3 === 0) await sellAcrossCut("the leading tab", [leader], "away");
    else if (cut % 3 === 1) await sellAcrossCut("a following tab", [follower], "away");
    else await sellAcrossCut("the leading tab and the phone", [leader, phone], "away");
  }
});

test("when the tabs with most votes are gone for good, a phone is told the price and buys again @long", async () => {
  await heal();
  await seated(cluster.tabs, { votes: 5, leader: server });
  // Disconnect the tabs first, so that the votes cannot be reassigned while the tabs close one by one.
  await Promise.all(cluster.tabs.map((tab) => tab.cutOff()));
  await Promise.all([...cluster.tabs].map((tab) => cluster.closeTab(tab)));

  await expect(phone.page.getByTestId("rare-votes")).toContainText("A sale needs 3 votes of 5", PATIENT);
  await click(phone, "They are gone for good…");
  await expect(phone.page.getByTestId("rare-price")).toContainText("No sale is lost, unless", PATIENT);
  await portray(phone, "rare-recovery", "rare-book");
  await click(phone, "Go on without them");
  await allSay(() => `Copy ${number} is `);
  await restock(phone);
  await click(phone, "Buy the last copy");
  await allSay(() => `Copy ${number} is yours.`);
});
