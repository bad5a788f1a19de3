/** A server with a capacity has every key, however many browsers have come and gone. */

import { expect, onTestFinished, test } from "vitest";
import { MemoryCluster, nodeId } from "../../../testing/memory-cluster.ts";
import type { StoreParts } from "../parts.ts";
import type { TabringStore } from "../store.ts";

const KEEPER = { zone: "keeper:1", isServer: true };
const KEYS = Array.from({ length: 60 }, (_, i) => `${100 + i}`);
const notes = (store: TabringStore) => store.bucket<string>("notes");

/** Node 1 is the server. */
function world(common: Partial<StoreParts> = {}) {
  const cluster = new MemoryCluster("a");
  const { clock } = cluster;
  onTestFinished(() => cluster.close());
  const open = (n: number, more: Partial<StoreParts> = {}): Promise<TabringStore> => {
    cluster.partsOf = () => ({ ...common, ...more });
    return cluster.start(n, more.light);
  };
  const browsers = async (count: number): Promise<TabringStore[]> => {
    const tabs: TabringStore[] = [];
    for (let n = 2; n < 2 + count; n++) {
      tabs.push(await open(n));
      await clock.pass(5_000);
    }
    return tabs;
  };
  return { clock, open, browsers };
}

test.each([
  [5, "from the start"],
  [5, "only later"],
])("after %i browsers, new ones find every key if the server keeps data %s", async (count, since) => {
  const { clock, open, browsers } = world();
  let server = await open(1, since === "only later" ? { zone: "seed", isServer: true, capacity: 0 } : KEEPER);
  const tabs = await browsers(count);
  await clock.during(Promise.all(KEYS.map((key) => notes(tabs[0]!).put(key, "day 0"))));
  await server.close();
  server = await open(1, KEEPER);
  await clock.pass(20_000);
  expect(server.status.partitionsHeld).toBe(16);
  for (const tab of tabs) await tab.close();
  for (let day = 1; day <= 3; day++) {
    await server.close();
    server = await open(1, KEEPER);
    const fresh = await open(10 + day, { light: day === 3 });
    const expected = KEYS.map(() => `day ${day - 1}`);
    // Before and after the newcomer has its own copies.
    for (const waitMs of [0, 10_000]) {
      await clock.pass(waitMs);
      expect((await clock.during(notes(fresh).list())).map(({ value }) => value)).toEqual(expected);
      const read = await clock.during(Promise.all(KEYS.map((key) => notes(fresh).get(key))));
      expect(read.map(({ value }) => value)).toEqual(expected);
    }
    await clock.during(Promise.all(KEYS.map((key) => notes(fresh).put(key, `day ${day}`))));
    await fresh.close();
  }
});

test("a data-keeping server that is down longer than removeAfterMs stays a member, unlike a tab", async () => {
  const { clock, open, browsers } = world({ removeAfterMs: 5_000 });
  const server = await open(1, KEEPER);
  const [stays, goes] = await browsers(5);
  await goes!.close();
  await clock.pass(30_000);
  await server.close();
  await clock.pass(30_000);
  expect(stays!.nodes().map(({ node }) => node)).toEqual([1, 2, 4, 5, 6].map(nodeId));
});
