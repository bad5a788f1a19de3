import { expect, onTestFinished, test, vi } from "vitest";
import { testCluster } from "../../src/testing.ts";
import { type Arrivals, arrivalId, followArrivals, mergeArrivals } from "./arrivals.ts";

async function pages(size: number) {
  const cluster = await testCluster(size);
  const stop = new AbortController();
  onTestFinished(() => {
    stop.abort();
    vi.restoreAllMocks();
    return cluster.close();
  });
  /** Opens a page on its own device. Returns a function that gives the order that the page knows. */
  const open = (index: number): (() => string[]) => {
    let known: Arrivals = [];
    void followArrivals(cluster.stores[index]!, stop.signal, (more) => (known = mergeArrivals(known, more)));
    return () => known.map(({ id }) => id);
  };
  return { cluster, open, ids: () => cluster.stores.map(({ status }) => arrivalId(status.node)) };
}

test("pages that record themselves at the same moment agree on one order", async () => {
  const { cluster, open, ids } = await pages(3);
  const orders = [0, 1, 2].map(open);
  await cluster.pass(3_000);
  expect(orders[0]!().sort()).toEqual(ids().sort());
  for (const order of orders) expect(order()).toEqual(orders[0]!());
});

test("members without a page are recorded in order, even when the clock goes back", async () => {
  const { cluster, open, ids } = await pages(1);
  const first = open(0);
  await cluster.pass(1_000);
  vi.spyOn(Date, "now").mockReturnValue(1);
  for (let i = 0; i < 2; i++) {
    await cluster.add();
    await cluster.pass(3_000);
  }
  expect(first()).toEqual(ids());
  const last = open(2);
  await cluster.pass(1_000);
  expect(last()).toEqual(ids());
});

test("a page that arrives after two concurrent versions is recorded too", async () => {
  const { cluster, open, ids } = await pages(2);
  for (const [stamp, store] of cluster.stores.entries()) {
    const version = JSON.stringify([{ id: ids()[0], stamp, isServer: false }]);
    await store.put("tabs/arrivals", new TextEncoder().encode(version));
  }
  const order = open(1);
  await cluster.pass(3_000);
  expect(order()).toEqual(ids());
});
