/** `getMany`, `putMany`, `deleteMany` and `clear`, on each kind of bucket and when they fail halfway. */

import { afterAll, beforeAll, expect, test } from "vitest";
import { utf8Encode } from "../../../base/bytes.ts";
import { BulkWriteError } from "../../../base/errors.ts";
import { add, counter } from "../../../crdt.ts";
import { MemoryCluster } from "../../../testing/memory-cluster.ts";
import { OfflineCluster } from "../../offline/testing/offline-cluster.ts";
import { newSealKey } from "../access/secret.ts";
import { json } from "../json.ts";
import { denied, guestRoom, notes } from "./testing/guest-room.ts";

let cluster: MemoryCluster;
beforeAll(async () => {
  cluster = await MemoryCluster.of(3);
  await cluster.open(4, true);
}, 120_000);
afterAll(() => cluster.close());
const during = <Result>(result: Promise<Result>): Promise<Result> => cluster.clock.during(result);
const failure = (call: Promise<unknown>) => during(call.catch((error: unknown) => error));
const at = (index: number) => cluster.stores[index]!;
const numbered = (count: number) => Array.from({ length: count }, (_, i) => [`k${i}`, i] as const);
const valuesOf = (results: readonly { value: unknown }[]) => results.map(({ value }) => value);

test.each([
  ["plain", 0, {}],
  ["codec", 0, { codec: json<number>() }],
  ["sealed", 0, { seal: newSealKey() }],
  ["light", 3, {}],
])("a %s bucket keeps input order, writes a repeated key once, and clears by prefix", async (name, node, options) => {
  const bucket = at(node).bucket<number>(name, options);
  const entries = [["b", 1], { key: "a1", value: 2 }, ["b", 3], ["a2", 4], ["c", 5]] as const;
  expect(await during(bucket.putMany(entries))).toHaveLength(5);
  const got = await during(bucket.getMany(["b", "none", "a1", "b"]));
  expect(got.map(({ values }) => values)).toEqual([[3], [], [2], [3]]);
  expect(await during(bucket.deleteMany(new Set(["c", "none"])))).toHaveLength(2);
  expect(await during(bucket.clear({ prefix: "a" }))).toEqual({ deleted: ["a1", "a2"], complete: true, reached: true });
  expect(await during(bucket.list())).toMatchObject([{ key: "b", value: 3 }]);
});

test("counters are read, copied and cleared in bulk", async () => {
  const [from, to] = [at(0).bucket("votes", counter()), at(0).bucket("old-votes", counter())];
  await during(from.update("tea", add(2)));
  await during(to.putMany(await during(from.list())));
  await during(from.clear());
  expect(valuesOf(await during(to.getMany(["tea"])))).toEqual([{ total: 2 }]);
  expect(await during(from.list())).toEqual([]);
});

test("more entries than a node admits at once are written by a bucket that does not retry", async () => {
  const one = await MemoryCluster.of(1, "one", { n: 1, r: 1, w: 1 });
  const bucket = one.stores[0]!.bucket("many", { codec: json<number>() });
  const entries = numbered(10_000);
  await one.clock.during(bucket.putMany(entries));
  expect((await one.clock.during(bucket.clear())).deleted).toHaveLength(entries.length);
  expect(await one.clock.during(bucket.list())).toEqual([]);
  await one.close();
}, 120_000);

test("one invalid entry or option rejects the call before anything is written", async () => {
  const bucket = at(0).bucket<unknown>("checked");
  const good = numbered(40);
  for (const [call, name] of [
    [() => bucket.putMany([...good, ["z", new Map()]]), "InvalidArgumentError"],
    [() => bucket.putMany([...good, ["z".repeat(2_000), 1]]), "InvalidKeyError"],
    [() => bucket.putMany([...good, { key: "z", value: 1, context: new Uint8Array(3) }]), "InvalidContextError"],
    [() => bucket.putMany([...good, "ab" as never]), "InvalidArgumentError"],
    [() => bucket.putMany(good, { w: 9 }), "InvalidQuorumError"],
    [() => bucket.putMany(good, { operation: "0".repeat(32) } as never), "InvalidArgumentError"],
    [() => bucket.putMany(good, { signal: AbortSignal.abort() }), "AbortError"],
    [() => bucket.putMany({ a: 1 } as never), "InvalidArgumentError"],
    [() => bucket.deleteMany("abc" as never), "InvalidArgumentError"],
    [() => bucket.clear("a" as never), "InvalidArgumentError"],
    [() => bucket.clear({ limit: 1 } as never), "InvalidArgumentError"],
  ] as const)
    expect(await failure(call())).toMatchObject({ name });
  expect(await during(bucket.list())).toEqual([]);
});

test("an aborted putMany names the keys that were written, were not, and may have been", async () => {
  const bucket = at(0).bucket<number>("aborted");
  const stop = new AbortController();
  const elsewhere = at(1).bucket("aborted").live("k700");
  const unsubscribe = elsewhere.subscribe((value) => value !== undefined && stop.abort());
  await cluster.clock.pass(1_000);
  const error = (await failure(bucket.putMany(numbered(2_000), { signal: stop.signal }))) as BulkWriteError;
  unsubscribe();
  expect(error).toBeInstanceOf(BulkWriteError);
  expect(error.cause).toBe(stop.signal.reason);
  const { written, unwritten, uncertain } = error;
  expect(Math.min(written.length, unwritten.length, uncertain.length)).toBeGreaterThan(0);
  expect(written.length + unwritten.length + uncertain.length).toBe(2_000);
  await cluster.clock.pass(2_000);
  expect(valuesOf(await during(bucket.getMany(written)))).not.toContain(undefined);
  expect(new Set(valuesOf(await during(bucket.getMany(unwritten))))).toEqual(new Set([undefined]));
});

test("timeoutMs limits the whole call", async () => {
  const error = await failure(at(0).bucket("late").putMany(numbered(3), { timeoutMs: 0 }));
  expect(error).toMatchObject({ unwritten: ["k0", "k1", "k2"], cause: { name: "TimedOutError" } });
});

test.each([{}, { seal: newSealKey() }])("an undecodable value is reported and cleared (%#)", async (options) => {
  const name = `mixed${Object.keys(options).length}`;
  const bucket = at(0).bucket<number>(name, options);
  await during(bucket.put("good", 1));
  await during(at(1).put(`${name}/bad`, utf8Encode("{")));
  const got = await during(bucket.getMany(["bad", "good"]));
  expect(valuesOf(got)).toEqual([undefined, 1]);
  expect(got.unreadable).toEqual([{ key: "bad", error: got[0]!.error! }]);
  expect(await failure(bucket.list())).toBeInstanceOf(Error);
  const listing = await during(
    at(0)
      .bucket(name, { ...options, unreadable: "report" })
      .list(),
  );
  expect([listing.length, listing.unreadable]).toMatchObject([1, [{ key: "bad" }]]);
  expect((await during(bucket.clear())).deleted).toEqual(["bad", "good"]);
  expect(await during(bucket.list())).toEqual([]);
});

test("an offline device queues bulk writes, and clears only on request and only the versions that it saw", async () => {
  const offline = await OfflineCluster.of(3);
  const [member, phone] = [offline.tabs[0]!, await offline.light()];
  await offline.during(notes(phone.store).put("seen", "old"));
  await offline.setOffline(phone, true);
  await offline.during(notes(member.store).putMany(Object.entries({ seen: "new", unseen: "new" })));
  const bucket = notes(phone.store);
  expect(await offline.during(bucket.putMany([["own", "x"]]))).toMatchObject([{ local: true, reached: false }]);
  expect(await offline.during(bucket.getMany(["own"]))).toMatchObject([{ value: "x", local: true }]);
  await expect(offline.during(bucket.clear())).rejects.toThrow('set `incomplete: "tell"`');
  const cleared = await offline.during(bucket.clear({ incomplete: "tell" }));
  expect(cleared).toEqual({ deleted: ["own", "seen"], complete: false, reached: false });
  await offline.setOffline(phone, false);
  await offline.pass(20_000);
  const left = await offline.during(notes(member.store).getMany(["own", "seen", "unseen"]));
  expect(left.map(({ values }) => values)).toEqual([[], ["new"], ["new"]]);
});

test("a guest writes in bulk, and one forbidden key rejects the call before anything is written", async () => {
  const { ada, member } = await guestRoom({ read: ["notes/"], write: ["notes/a/"] });
  await expect(notes(ada).putMany(Object.entries({ "a/1": "x", b: "x" }))).rejects.toMatchObject(denied("rights"));
  expect(await notes(member).list()).toEqual([]);
  await notes(ada).putMany(numbered(300).map(([key]) => [`a/${key}`, "x"]));
  expect((await notes(ada).clear()).deleted).toHaveLength(300);
  expect(await notes(member).list()).toEqual([]);
});
