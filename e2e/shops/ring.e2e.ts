/**
 * Compares the shop's ring with the nodes' own state, and acts on the picture. The server keeps no data. Each test
 * continues from the state that the previous test left.
 */

import { type Locator, expect, test } from "@playwright/test";
import { SHOP, type SharedTabring, openDevice, openShared } from "../support/devices.ts";
import type { Tab, Tabs } from "../support/tabs.ts";
import { add, booksOf, click, kept, portray } from "./shop-page.ts";

let tabring: SharedTabring;
let cluster: Tabs;
let first: Tab;
let key: string;
let book: string;

test.describe.configure({ mode: "serial" });
test.beforeAll(async ({ browser }) => {
  tabring = await openShared(browser, SHOP);
  cluster = await openDevice(tabring, { context: { viewport: { width: 1280, height: 800 } } });
  first = cluster.tabs[0]!;
  await first.stocked();
  [book] = await booksOf(first);
  key = `carts/${await first.page.getByTestId("cart-id").innerText()}`;
});
test.afterEach(() => expect(cluster.tabs.flatMap(({ uncaught }) => uncaught)).toEqual([]));
test.afterAll(() => tabring.dispose());

const sentence = ({ page }: Tab): Locator => page.getByTestId("ring-sentence");
const letterOf = (tab: Tab): string => "ABCDEF"[cluster.tabs.indexOf(tab)]!;
const onRing = ({ page }: Tab, tab: Tab): Locator => page.getByRole("button", { name: `Node ${letterOf(tab)},` });

/** Later events replace a sentence within seconds, so this also accepts one that the tab has shown since the call. */
async function recordSentences(tab: Tab): Promise<(text: string) => Promise<void>> {
  const shown = await sentence(tab).evaluateHandle((element) => {
    const texts: string[] = [];
    const changes = { subtree: true, characterData: true, childList: true };
    new MutationObserver(() => texts.push(element.textContent)).observe(element, changes);
    return texts;
  });
  return (text) => expect.poll(() => shown.jsonValue()).toContainEqual(expect.stringMatching(text));
}

async function preferenceList(): Promise<Tab[]> {
  return Promise.all((await first.preferenceList(key)).map(({ node }) => cluster.tabOf(node)));
}

/** What a visitor reads, going clockwise from the key. */
function drawn({ page }: Tab) {
  return page.getByTestId("ring-node").evaluateAll((nodes) => {
    const box = document.querySelector("[data-testid=ring]")!.getBoundingClientRect();
    const turnOf = (node: Element) => {
      const { x, y, width, height } = node.getBoundingClientRect();
      return Math.atan2(box.x + box.width / 2 - x - width / 2, y + height / 2 - box.y - box.height / 2);
    };
    return nodes
      .sort((a, b) => turnOf(a) - turnOf(b))
      .map((node) => {
        const text = (selector: string) => node.querySelector(selector)?.textContent;
        const state = text("[data-tag=unknown]")
          ? "unknown"
          : [text("[data-tag=copy], [data-tag=extra]"), text("[data-tag=hint]")].join();
        return `${text(".badge")}. ${text(".body")} ${text(".owner") ? "owner" : "fallback"} ${state}`;
      });
  });
}

/** The same, from the disk of each node. */
async function stored(isHeard: (tab: Tab) => boolean): Promise<string[]> {
  const ids = await Promise.all(cluster.tabs.map((tab) => tab.node()));
  const nameOf = (actor: string) => letterOf(cluster.tabs[ids.findIndex((id) => actor.startsWith(id))]!);
  const lines = (await preferenceList()).map(async (tab, i) => {
    const disk = await tab.page.evaluate((name) => window.tabring!.store.inspector.recordsOf(name), key);
    const { record, hints } = disk;
    const writes = record?.set.clock.flatMap(({ actor, counter }) => Array(counter).fill(nameOf(actor)) as string[]);
    const entries = [...new Set(writes)].sort().map((name) => `${name}:${writes!.filter((it) => it === name).length}`);
    const targets = hints.map(({ target }) => nameOf(target)).sort();
    const clock = record && `${disk.isCopy ? "extra " : ""}[${entries.join(" ")}]`;
    const state = [clock, targets[0] && `hint for ${targets.join(", ")}`].join();
    return `${i + 1}. ${letterOf(tab)} ${i < 3 ? "owner" : "fallback"} ${isHeard(tab) ? state : "unknown"}`;
  });
  return Promise.all(lines);
}

async function expectTrue(viewer: Tab, isHeard: (tab: Tab) => boolean = () => true): Promise<void> {
  await viewer.page.bringToFront();
  await expect(async () => expect(await drawn(viewer)).toEqual(await stored(isHeard))).toPass({ timeout: 30_000 });
}

function compareWith(count: number, tag = ""): void {
  test(`with ${count} tabs, the ring shows the nodes' preference list, copies and hints${tag}`, async () => {
    const firstHasSaid = await recordSentences(first);
    await cluster.growTo(count, { shop: true });
    await expect(first.page.getByTestId("ring-shares").getByRole("listitem")).toHaveCount(count);
    await firstHasSaid(`${"ABCDEF"[count - 1]} joined`);
    await portray(first, `ring-${count}-joined`);
    await tabring.converged();
    const list = await preferenceList();
    // With six tabs, the writer is no owner, so another node coordinates.
    const [absent, writer] = [list[0]!, list.at(-1)!];
    const writerHasSaid = await recordSentences(writer);
    await add(writer, book);
    await expect(sentence(writer)).toContainText("confirmed it at acknowledgement 2 of 2");
    await expect(writer.page.getByTestId("ring").getByText("ack 2 = W")).toBeVisible();
    await expect(writer.page.locator("[data-testid=ring-message][data-kind=copy]")).toHaveCount(Math.min(count, 3) - 1);
    await expect(writer.page.locator("[data-tag=extra]")).toHaveCount(Math.max(0, count - 3));
    for (const tab of cluster.tabs) await expectTrue(tab);
    await portray(writer, `ring-${count}-write`);

    await click(writer, onRing(writer, absent));
    await expect(absent.page.getByTestId("status-cuts")).toHaveText("This tab is cut off");
    await add(writer, book);
    // On a busy computer, another owner can be late and get a fallback too. `expectTrue` checks who has which hint.
    const holder = count > 3 ? `the fallback [${list.slice(3).map(letterOf).join("")}]` : "";
    await writerHasSaid(`${holder} took a hint for [^;.]*${letterOf(absent)}`);
    await expect(writer.page.locator("[data-testid=ring-node][data-hint=true]")).not.toHaveCount(0);
    await expectTrue(writer, (tab) => tab !== absent);
    await expectTrue(absent, (tab) => tab === absent);
    await portray(writer, `ring-${count}-hint`);

    await writer.page.bringToFront();
    await onRing(writer, absent).press("Enter");
    await writerHasSaid(`handed .*${letterOf(absent)}.* the write`);
    await tabring.converged();
    for (const tab of [writer, absent]) await expectTrue(tab);
  });
}

compareWith(2);
compareWith(3);

test("during a cut, W = 3 refuses a write, R = 2 refuses a read, and R = 1 gives a stale one", async () => {
  const third = cluster.tabs[2]!;
  await click(third, "Cut this tab off");
  await first.page.getByTestId("quorum-w").selectOption("3");
  await add(first, book);
  await expect(sentence(first)).toContainText(
    /Write refused: fewer than W = 3 nodes could acknowledge it, yet it is not undone at (A and B|B and A)/,
  );
  await expect(first.page.getByTestId("cart-kept")).not.toContainText("Saved");
  await portray(first, "ring-refused");
  await first.page.getByTestId("quorum-w").selectOption("2");
  await add(first, book);
  await kept(first, "confirmed");
  await first.page.getByTestId("quorum-w").selectOption("auto");

  await third.page.getByTestId("quorum-r").selectOption("2");
  await click(third, "Read");
  await expect(sentence(third)).toContainText("Read refused: fewer than R = 2 nodes");
  await third.page.getByTestId("quorum-r").selectOption("1");
  await click(third, "Read");
  await expect(sentence(third)).toContainText(/Your read got \[.*\] from C, so it is stale if/);
  await portray(third, "ring-read");
  const thirdHasSaid = await recordSentences(third);
  await click(third, "Heal");
  await thirdHasSaid("Your read was stale");
  await expect(sentence(third).getByRole("link")).toHaveAttribute("href", /^#\/lab\/lesson\//);
  await third.page.getByTestId("quorum-r").selectOption("auto");
  await tabring.converged();
});

test("messages move, unless the visitor prefers reduced motion", async () => {
  for (const reducedMotion of ["no-preference", "reduce"] as const) {
    await first.page.emulateMedia({ reducedMotion });
    await add(first, book);
    const animation = reducedMotion === "reduce" ? "none" : /travel/;
    await expect(first.page.getByTestId("ring-message").first()).toHaveCSS("animation-name", animation);
  }
});

compareWith(6, " @long");

test("a closed tab that becomes dormant leaves the ring, and is named below it @long", async () => {
  await cluster.closeTab(cluster.tabs[5]!);
  await first.page.bringToFront();
  await expect(first.page.getByTestId("ring-dormant")).toContainText("Dormant: F.", { timeout: 90_000 });
  await expect(sentence(first)).toContainText("F has stayed away and is now dormant");
  await expect(first.page.getByTestId("ring-node")).toHaveCount(5);
  await portray(first, "ring-dormant");
});
