/** Tests a partitioned table in real tabs, which hold all of its votes. */

import { expect, test } from "@playwright/test";
import { OPENING_CENTS } from "../chaos/bank/ledger.ts";
import { Stage } from "../chaos/stage.ts";

const NAMES = Array.from({ length: 32 }, (_, n) => `account-${n}`);

let stage: Stage;
test.beforeEach(() => {
  stage = new Stage({ browsers: 1, tabsEach: 3 });
});
test.afterEach(() => stage.close());

test("after a table has split and its browser was killed, one new tab reads and writes every item @long", async () => {
  await stage.open();
  const [first, browser] = [stage.tabs[0]!, stage.browsers[0]!];
  await first.page.evaluate(async (names) => {
    await window.bank.openAccounts(names);
    await window.bank.allowPartitions(3);
  }, NAMES);
  const voters = async () => (await first.status())?.tables?.partitions?.map(({ reached }) => reached.length);
  await expect.poll(voters, { timeout: 60_000 }).toEqual([3, 3, 3]);

  stage.leave(browser.tabs);
  await browser.kill();
  await stage.fill(1);
  const { page, uncaught } = stage.tabs[0]!;
  const { before, after } = await page.evaluate(async (names) => {
    const { store } = window.tabring!;
    await store.ready();
    const table = store.table<{ name: string; moves: number }>("bank");
    const before = await window.bank.books();
    const updates = names.map((name) => ({ table, update: { name }, change: { add: { moves: 1 } } }));
    await store.transact(updates, { timeoutMs: 60_000 });
    return { before, after: await window.bank.books() };
  }, NAMES);

  for (const [moves, { accounts }] of [before, after].entries())
    expect(new Set(accounts)).toEqual(new Set(NAMES.map((name) => ({ name, cents: OPENING_CENTS, moves }))));
  expect(uncaught).toEqual([]);
});
