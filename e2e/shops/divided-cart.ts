/** The cart story, for any browser: a cart changes on both sides of a partition, and a shopper merges the siblings. */

import { expect as quickly } from "@playwright/test";
import type { DrivenBrowser } from "../support/driven-browser.ts";
import { type DrivenPage, clickIn, countIn } from "../support/driven-page.ts";
import { SETTLED_MS, type Tab, untilSettled, waitUntil } from "../support/tabs.ts";
import { PATIENT } from "./shop-page.ts";

const expect = quickly.configure(PATIENT);

export const CART = "story";
const KEY = `carts/${CART}`;

type Shop = Tab<DrivenPage>;

export const byId = (id: string, book?: string): string =>
  `[data-testid=${id}]${book === undefined ? "" : `[data-book="${book}"]`}`;

export const expectCount = ({ page }: Shop, selector: string, count: number): Promise<void> =>
  expect.poll(() => countIn(page, selector), { message: selector }).toBe(count);

/** Returns one `data-` attribute of all matching elements. */
export const dataOf = ({ page }: Shop, selector: string, name: string): Promise<string[]> =>
  page.evaluate(
    ({ selector, name }) => [...document.querySelectorAll<HTMLElement>(selector)].map(({ dataset }) => dataset[name]!),
    { selector, name },
  );

/** Waits until the cart shows exactly one copy of each of these books. */
export function expectCart({ page }: Shop, books: readonly string[]): Promise<void> {
  const shown = () =>
    page.evaluate(() =>
      [...document.querySelectorAll<HTMLElement>("[data-testid=cart-item]")]
        .filter((row) => row.offsetHeight > 0)
        .map(({ dataset }) => `${dataset["quantity"]} × ${dataset["book"]}`)
        .sort(),
    );
  return expect.poll(shown).toEqual(books.map((book) => `1 × ${book}`).sort());
}

export async function addBook(tab: Shop, book: string): Promise<void> {
  await clickIn(tab.page, `${byId("book", book)} ${byId("add-to-cart")}`);
  await expectCount(tab, byId("cart-item", book), 1);
}

const expectConfirmed = (tab: Shop) => expectCount(tab, `${byId("cart")}[data-kept=confirmed]`, 1);

interface Links {
  /** Whether the tabs' links may pass through the server. Otherwise the story requires WebRTC between all of them. */
  readonly relayed?: boolean;
}

/** Opens the shop in one tab for each entry of `browsers`, one at a time as in `Tabs.growTo`. */
export async function openShops(
  browsers: readonly DrivenBrowser<DrivenPage>[],
  link: string,
  links: Links = {},
): Promise<Shop[]> {
  const tabs: Shop[] = [];
  for (const browser of browsers) {
    const tab = await browser.newTab();
    tabs.push(tab);
    await tab.page.goto(`${link}&cart=${CART}`);
    const catalogue = () => dataOf(tab, byId("catalogue"), "phase");
    await expect.poll(catalogue, { timeout: SETTLED_MS }).toEqual(["ready"]);
    await untilSettled(tabs, links);
    await expectCount(tab, `${byId("cart")}[data-opened=true]`, 1);
  }
  return tabs;
}

async function split(tab: Shop, here: readonly string[]): Promise<void> {
  await clickIn(tab.page, byId("fault-choose"));
  await expect.poll(() => dataOf(tab, byId("side"), "node")).toEqual(expect.arrayContaining([...here]));
  for (const node of await dataOf(tab, byId("side"), "node"))
    await clickIn(tab.page, `${byId("side")}[data-node="${node}"] ${byId(here.includes(node) ? "side-1" : "side-2")}`);
  await clickIn(tab.page, byId("fault-split"));
}

interface StoryOptions extends Links {
  /**
   * Whether the first two tabs, and also the last two, are in different browsers. The buttons that cut and heal act on
   * the tabs of their own browser, so they are then pressed in both.
   */
  readonly inTwoBrowsers?: boolean;
  /** Runs while every tab shows the siblings. */
  readonly duringConflict?: () => Promise<void>;
}

/** Needs five tabs that show the empty cart `CART`, in a cluster whose server keeps no data. */
export async function divideAndMergeCart(tabs: readonly Shop[], options: StoryOptions = {}): Promise<void> {
  const [ada, bela, chidi, dora, emil] = tabs as [Shop, Shop, Shop, Shop, Shop];
  const { inTwoBrowsers = false } = options;
  const [first, second, third] = (await dataOf(ada, byId("book"), "book")) as [string, string, string];
  const hintsAreDelivered = () =>
    waitUntil(async () => (await Promise.all(tabs.map((tab) => tab.hints()))).every((hints) => hints === 0), {
      what: "the hints are delivered",
      timeoutMs: PATIENT.timeout,
    });

  await addBook(ada, first);
  await expectConfirmed(ada);
  for (const tab of tabs) await expectCart(tab, [first]);

  // Ada and Bela are on one side, the other three and the server on the other.
  const here: string[] = [(await ada.status())!.node, (await bela.status())!.node];
  for (const tab of inTwoBrowsers ? [ada, bela] : [ada]) await split(tab, here);
  for (const tab of tabs) {
    await expectCount(tab, byId("status-cuts"), 1);
    await expectCount(tab, `${byId("status-nodes")}[data-reachable="${tab === ada || tab === bela ? 2 : 3}"]`, 1);
  }

  await addBook(ada, second);
  await expectConfirmed(ada);
  await addBook(chidi, third);
  await clickIn(chidi.page, `${byId("cart-item", first)} ${byId("cart-remove")}`);
  await expectCart(chidi, [third]);
  await expectConfirmed(chidi);
  await expectCart(bela, [first, second]);
  for (const tab of [dora, emil]) await expectCart(tab, [third]);

  for (const { page } of inTwoBrowsers ? [dora, emil] : [dora]) await clickIn(page, byId("fault-heal"));
  for (const tab of tabs) {
    await expectCount(tab, byId("status-cuts"), 0);
    await expectCount(tab, `${byId("siblings")}[data-count="2"]`, 1);
  }
  // A page shows every version that it has met, but a read can miss one until the hints have reached the owners.
  await untilSettled(tabs, options);
  await hintsAreDelivered();
  const { operations } = await ada.get(KEY);
  expect(operations).toHaveLength(2);
  for (const tab of tabs) {
    expect((await tab.get(KEY)).operations).toEqual(operations);
    expect((await dataOf(tab, byId("sibling"), "operation")).sort()).toEqual(operations);
    await expectCount(tab, `${byId("sibling-clock")}[data-whole=true]`, 2);
  }
  await options.duringConflict?.();

  // The paper's union strategy brings the removed book back; the default strategy does not.
  const outcome = (strategy: string): string => `${byId("outcome")}[data-strategy=${strategy}] .items`;
  await expectCount(emil, `${outcome("union")} [data-book="${first}"]`, 1);
  await expectCount(emil, `${outcome("observed-remove")} [data-book="${first}"]`, 0);
  await expectCount(emil, `${outcome("yjs")} [data-book="${second}"]`, 1);

  await clickIn(emil.page, byId("reconcile-observed-remove"));
  for (const tab of tabs) {
    await expectCount(tab, byId("siblings"), 0);
    await expectCart(tab, [second, third]);
  }
  const after = await ada.get(KEY);
  expect(after.operations).toHaveLength(1);
  for (const tab of tabs) expect((await tab.get(KEY)).operations).toEqual(after.operations);
  await hintsAreDelivered();
  for (const tab of tabs) expect(tab.uncaught).toEqual([]);
}
