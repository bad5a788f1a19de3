/** The work for one change does not grow with the number of rows. */

import { expect, onTestFinished, test } from "vitest";
import { testCluster } from "../../../testing.ts";
import { amounts, expense, loaded } from "./testing/expense-collections.ts";

/** Counts the rows that are put into any map while `work` runs. A spy would itself use maps. */
async function rowsIndexedDuring(work: () => Promise<unknown>): Promise<number> {
  const set = Reflect.get(Map.prototype, "set");
  let count = 0;
  Map.prototype.set = function (key: unknown, value: unknown) {
    if (typeof value === "object" && value !== null && "fields" in value && "entry" in value) count++;
    return set.call(this, key, value);
  };
  await work().finally(() => (Map.prototype.set = set));
  return count;
}

test("an insert, an update and a delete among 200 rows index only the rows that have changed", async () => {
  const cluster = await testCluster(1);
  onTestFinished(() => cluster.close());
  const bucket = cluster.stores[0]!.bucket("expenses");
  const keys = Array.from({ length: 200 }, (_, i) => `trip/${100 + i}`);
  await bucket.putMany(keys.map((key) => [key, expense(key)] as const));
  const expenses = await loaded(cluster.stores[0]!);
  await cluster.pass(2_000);

  const indexed = await rowsIndexedDuring(async () => {
    await Promise.all([
      bucket.put("trip/0", expense("trip/0", 2)),
      bucket.put("trip/290", expense("trip/290", 3)),
      bucket.delete("trip/200"),
    ]);
    await cluster.pass(2_000);
  });
  const untouched = Object.fromEntries(keys.filter((key) => key !== "trip/200").map((key) => [key, 1]));
  expect(amounts(expenses)).toEqual({ ...untouched, "trip/0": 2, "trip/290": 3 });
  expect(indexed).toBeGreaterThan(0);
  expect(indexed).toBeLessThan(20);
});
