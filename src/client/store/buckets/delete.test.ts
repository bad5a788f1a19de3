/** A delete without a context removes the key, however its bucket merges concurrent writes. */

import * as Y from "yjs";
import { afterAll, beforeAll, expect, test } from "vitest";
import type { BucketOptions } from "../../api.ts";
import { add, counter, including, setOf } from "../../../crdt.ts";
import { json } from "../json.ts";
import { MemoryCluster, nodeId } from "../../../testing/memory-cluster.ts";
import { mergeOf } from "./versions.ts";

const largest = (numbers: readonly number[]) => Math.max(...numbers);
const cluster = new MemoryCluster("test");
beforeAll(async () => {
  cluster.partsOf = () => ({ merges: { largest: mergeOf(json<number>(), largest) } });
  for (const node of [1, 2, 3]) await cluster.open(node);
  await cluster.open(4, true);
  await during(cluster.stores[0]!.setBucket("named", { policy: "merge:largest" }));
  await during(cluster.stores[0]!.setBucket("sessions", { policy: "last-write-wins" }));
  await cluster.clock.pass(20_000);
}, 120_000);
afterAll(() => cluster.close());
const during = <Result>(result: Promise<Result>): Promise<Result> => cluster.clock.during(result);
const bucketAt = <Value>(index: number, name: string, options?: Partial<BucketOptions<Value>>) =>
  cluster.stores[index]!.bucket(name, options);

async function apart(work: () => Promise<void>): Promise<void> {
  for (const other of [2, 3, 4]) cluster.hub.cut(nodeId(1), nodeId(other));
  await cluster.clock.pass(20_000);
  await work();
  cluster.hub.heal();
  await cluster.clock.pass(40_000);
}

const increment = (number = 0) => number + 1;
const bytes = { encode: (value: Uint8Array) => value, decode: (value: Uint8Array) => value };
function typed(update: Uint8Array | undefined): Uint8Array {
  const doc = new Y.Doc();
  if (update !== undefined) Y.applyUpdate(doc, update);
  doc.getText().insert(0, "a");
  return Y.encodeStateAsUpdate(doc);
}

test.each<[string, object, unknown]>([
  ["counters", counter(), add(5)],
  ["sets", setOf(), including("a")],
  ["plain", {}, increment],
  ["reconciled", { reconcile: largest }, increment],
  ["named", {}, increment],
  ["sessions", {}, increment],
  ["coded", { codec: json(), reconcile: largest }, increment],
  ["documents", { codec: bytes, reconcile: Y.mergeUpdates, overwrites: "seen" }, typed],
])("a delete removes what another device wrote a minute earlier: %s", async (name, options, change) => {
  // Index 3 is a light client.
  for (const deleter of [0, 3]) {
    const [key, hers, his] = [`key-${deleter}`, bucketAt(deleter, name, options), bucketAt(1, name, options)];
    await during(hers.update(key, change as () => unknown));
    await during(his.update(key, change as () => unknown));
    await cluster.clock.pass(60_000);
    await during(hers.delete(key));
    for (const bucket of [hers, his])
      expect(await during(bucket.get(key))).toMatchObject({ value: undefined, values: [] });
    expect(await during(his.list())).toEqual([]);
  }
});

test("a delete works from a device whose clock is behind", async () => {
  await during(bucketAt(2, "skewed").put("key", 1));
  await during(bucketAt(1, "skewed").put("key", 2));
  cluster.stores[2]!.faults.skewClock(-60_000);
  await during(bucketAt(2, "skewed").delete("key"));
  cluster.stores[2]!.faults.skewClock(0);
  expect((await during(bucketAt(1, "skewed").get("key"))).value).toBeUndefined();
});

test('a delete with a context, or with an explicit overwrites: "nothing", keeps unseen writes', async () => {
  const [hers, his] = [bucketAt(0, "kept", counter()), bucketAt(1, "kept", counter())];
  const { context } = (await during(hers.update("key", add(5)))).result;
  await during(his.update("key", add(1)));
  await during(hers.delete("key", { context }));
  await during(bucketAt(0, "kept", { ...counter(), overwrites: "nothing" }).delete("key"));
  expect((await during(his.get("key"))).value?.total).toBe(6);
});

test("under last-write-wins the later of a concurrent put and delete wins", async () => {
  const [hers, his] = [bucketAt(0, "sessions"), bucketAt(1, "sessions")];
  await apart(async () => {
    await during(hers.put("deleted last", 1));
    await during(hers.delete("put last"));
    await cluster.clock.pass(1_000);
    await during(his.delete("deleted last"));
    await during(his.put("put last", 2));
  });
  expect((await during(hers.get("deleted last"))).value).toBeUndefined();
  expect(await during(hers.list())).toMatchObject([{ key: "put last", value: 2 }]);
});

test("a partitioned device deletes the versions that its own replica has", async () => {
  const [hers, his] = [bucketAt(0, "alone", counter()), bucketAt(1, "alone", counter())];
  await during(hers.update("key", add(5)));
  await during(his.update("key", add(1), { w: 3 }));
  await during(bucketAt(1, "alone", { codec: json() }).put("strict", 1, { w: 3 }));
  await apart(async () => {
    expect(await during(hers.delete("key"))).toMatchObject({ reached: false });
    await during(bucketAt(0, "alone", { codec: json() }).delete("strict", { w: 1 }));
  });
  expect(await during(his.list())).toEqual([]);
});

test("a put that follows a delete survives, even if the delete is not awaited", async () => {
  const bucket = bucketAt<number>(0, "ordered", { codec: json() });
  await during(bucket.put("key", 1));
  await during(Promise.all([bucket.delete("key"), bucket.put("key", 2)]));
  expect((await during(bucket.get("key"))).values).toEqual([2]);
});
