/** A list does not download the tombstones of the keys that were deleted before it, and shows none of those keys. */

import { expect, onTestFinished, test } from "vitest";
import { MemoryCluster, nodeId } from "../../../testing/memory-cluster.ts";

const jobs = (count: number) => Array.from({ length: count }, (_, i) => `job-${String(i).padStart(4, "0")}`);
const DELETED = 600;
const NO_COPIES = { copyBytesMax: 0 };

async function queue(config: object) {
  const cluster = await MemoryCluster.of(4, "queue", {}, { dormantAfterMs: Infinity, ...config });
  onTestFinished(() => cluster.close());
  const store = (n: number) => cluster.stores.findLast(({ status }) => status.node === nodeId(n))!;
  const at = (n: number) => store(n).bucket<string>("jobs");
  await cluster.clock.during(at(1).put("last", "to do"));
  await cluster.clock.during(Promise.all(jobs(DELETED).map((key) => store(1).delete(`jobs/${key}`))));
  await cluster.clock.pass(5_000);
  return { cluster, store, at };
}

test.each([
  ["a member with its share", NO_COPIES, 2],
  ["a member with copies", {}, 2],
  ["a light client", NO_COPIES, 5],
])("the list of %s makes the members send a few bytes for each deleted key at most", async (_, config, n) => {
  const { cluster, at } = await queue(config);
  if (n === 5) await cluster.open(5, true);
  const lines = [1, 2, 3, 4].map((each) => cluster.hub.throttle(nodeId(each), null, cluster.clock));
  const entries = await cluster.clock.during(at(n).list({ limit: 20 }));
  expect([entries.map(({ key }) => key), entries.complete]).toEqual([["last"], true]);
  expect(lines.reduce((sum, { up }) => sum + up.bytes, 0) / DELETED).toBeLessThan(4);
});

test.each([
  ["shares", NO_COPIES],
  ["copies", {}],
])("in a cluster with %s, the disks leave the deleted keys out of a list", async (_, config) => {
  const { cluster, store, at } = await queue(config);
  let listed = 0;
  for (const n of [1, 3, 4])
    store(n).inspector.observe({
      stepped: (event) => void (listed += event.kind === "keys-listed" ? event.keys.length : 0),
      stored() {},
    });
  const entries = await cluster.clock.during(at(2).list({ limit: 20 }));
  expect([entries.map(({ key }) => key), entries.complete]).toEqual([["last"], true]);
  expect(listed).toBeLessThanOrEqual(3);
});

/** Member 4 is closed, and its disk has the values of keys that were deleted. */
async function staleQueue() {
  const made = await queue(NO_COPIES);
  const { cluster, store, at } = made;
  const keys = jobs(12).map((key) => `k${key}`);
  await cluster.clock.during(at(1).putMany(keys.map((key) => [key, "to do"])));
  await cluster.clock.pass(1_000);
  const { records } = cluster.disks.get(4)!.stores;
  const stale = records.keys().map((key) => ({ store: "records", key, value: records.get(key)! }) as const);
  await cluster.clock.during(at(1).deleteMany(keys));
  await cluster.clock.pass(1_000);
  await cluster.clock.during(store(4).close());
  cluster.disks.get(4)!.apply(stale);
  return made;
}

test("a stale member lists none of the keys whose deletes the others leave out", async () => {
  const { cluster, at } = await staleQueue();
  await cluster.start(4);
  await cluster.clock.pass(1_000);
  const entries = await cluster.clock.during(at(4).list({ limit: 20 }));
  expect([entries.map(({ key }) => key), entries.complete]).toEqual([["last"], true]);
});

test("a live list that has left deletes out never shows the values of a stale member that arrives", async () => {
  const { cluster, at } = await staleQueue();
  const shown = new Set<string>();
  onTestFinished(
    at(3)
      .live({ limit: 20 })
      .subscribe((entries) => entries.forEach(({ key }) => shown.add(key))),
  );
  await cluster.clock.pass(3_000);
  await cluster.start(4);
  await cluster.clock.pass(10_000);
  expect([...shown]).toEqual(["last"]);
});
