import { expect, onTestFinished, test } from "vitest";
import { testCluster } from "../../src/testing.ts";
import { SalesRecords } from "./sales-records.ts";

async function pages(size: number) {
  const cluster = await testCluster(size);
  onTestFinished(() => cluster.close());
  return { cluster, all: cluster.stores.map((store) => new SalesRecords(store, new AbortController().signal)) };
}

test("concurrent sales of two pages add up, a repeated one counts once, and the list has every sold book", async () => {
  const { cluster, all } = await pages(2);
  const [ada, bob] = [all[0]!, all[1]!];
  await Promise.all([ada.add("emma", 2, "a"), bob.add("emma", 3, "b"), bob.add("walden", 1, "b")]);
  for (const page of [ada, bob]) await page.add("emma", 1, "repeated");
  await cluster.pass(5_000);
  expect(new Map(await bob.all())).toEqual(new Map([["emma", 6], ["walden", 1]])); // prettier-ignore
  await ada.add("emma", 1, "last");
  await cluster.pass(5_000);
  expect((await cluster.stores[0]!.get("sales/emma")).siblings).toHaveLength(1);
});

test("a fallback's partial sales are not shown as the total, and counting continues", async () => {
  const { cluster, all } = await pages(4);
  const owners = cluster.stores[0]!.preferenceList("sales/emma").filter(({ role }) => role === "owner");
  const at = cluster.stores.findIndex(({ status }) => !owners.some(({ node }) => node === status.node));
  const sales = all[at]!;
  await sales.add("emma", 2, "a");
  cluster.cut([at]);
  await cluster.pass(4_000);
  await sales.add("emma", 1, "b");
  await expect(sales.all()).rejects.toThrow(/No replica of/);
  cluster.heal();
  await cluster.pass(40_000);
  expect((await sales.all()).get("emma")).toBe(3);
});
