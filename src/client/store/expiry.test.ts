/** Values that expire, on real nodes in memory. */

import { afterEach, beforeEach, expect, test } from "vitest";
import { utf8Encode } from "../../base/bytes.ts";
import { deadlineOf, withDeadline } from "../values/expiry.ts";
import { MemoryCluster } from "../../testing/memory-cluster.ts";

let cluster: MemoryCluster;
beforeEach(async () => void (cluster = await MemoryCluster.of(3)));
afterEach(() => cluster.close());
const during = <Result>(result: Promise<Result>): Promise<Result> => cluster.clock.during(result);
const codes = (node: number) => cluster.stores[node]!.bucket<string>("codes");

test("a value disappears from reads, lists and live values when it expires", async () => {
  await during(codes(0).put("door", "1234", { expiresMs: 5_000 }));
  const live = codes(1).live("door");
  live.subscribe(() => undefined);
  await cluster.clock.pass(4_000);
  expect([live.current, (await during(codes(2).get("door"))).value]).toEqual(["1234", "1234"]);
  await cluster.clock.pass(1_000);
  expect(live.current).toBeUndefined();
  expect((await during(codes(2).get("door"))).values).toEqual([]);
  expect(await during(codes(2).list())).toEqual([]);
});

test("a read deletes an expired value, so that a slow clock does not see it again", async () => {
  await during(codes(0).put("door", "1234", { expiresMs: 50 }));
  cluster.stores[2]!.faults.skewClock(-60_000);
  expect((await during(codes(2).get("door"))).value).toBe("1234");
  await during(codes(1).get("door"));
  expect((await during(codes(2).get("door"))).value).toBeUndefined();
});

test.each(["siblings", "last-write-wins"] as const)("expiry does not delete the next value: %s", async (policy) => {
  await during(cluster.stores[0]!.setBucket("codes", { policy }));
  await during(codes(0).put("door", "1234", { expiresMs: 50 }));
  await cluster.clock.pass(20_000);
  cluster.stores[1]!.faults.addLatency(50);
  await during(Promise.all([codes(1).get("door"), codes(2).update("door", (code = "none") => `after ${code}`)]));
  await cluster.clock.pass(20_000);
  expect((await during(codes(0).get("door"))).value).toBe("after none");
});

test("bytes that look like a deadline come back unchanged", async () => {
  const store = cluster.stores[0]!;
  const bytes = withDeadline(utf8Encode("a"), 1);
  await during(store.put("a", bytes));
  expect((await during(store.get("a"))).values).toEqual([bytes]);
  await expect(store.put("a", bytes, { expiresMs: NaN })).rejects.toThrow(/`expiresMs` of put is NaN/);
});

test("a JSON value with a deadline is still valid JSON", () => {
  const stored = withDeadline(utf8Encode("[1]"), 1_800_000_000_000);
  expect([JSON.parse(new TextDecoder().decode(stored)), deadlineOf(stored)]).toEqual([[1], 1_800_000_000_000]);
});

test.each(["1234", "5678"])("`create` writes %s after the key has expired, again and again", async (code) => {
  await during(codes(0).create("door", "1234", { expiresMs: 1_000 }));
  for (const isCleanedUp of [false, true, false]) {
    await cluster.clock.pass(2_000);
    if (isCleanedUp) await during(codes(2).get("door")).then(() => cluster.clock.pass(1_000));
    expect((await during(codes(1).create("door", code, { expiresMs: 1_000 }))).created).toBe(true);
    await cluster.clock.pass(500);
    expect((await during(codes(0).get("door"))).value).toBe(code);
    expect((await during(codes(0).create("door", "late"))).created).toBe(false);
  }
});

test("of three devices that concurrently create an expired key, exactly one succeeds", async () => {
  await during(codes(0).put("door", "old", { expiresMs: 1_000 }));
  await cluster.clock.pass(2_000);
  for (const [node, { faults }] of cluster.stores.entries()) faults.addLatency(10 * node);
  const results = await during(Promise.all([0, 1, 2].map((node) => codes(node).create("door", `by ${node}`))));
  const winners = results.flatMap(({ created }, node) => (created ? [`by ${node}`] : []));
  await cluster.clock.pass(5_000);
  expect(winners).toHaveLength(1);
  expect(await during(codes(1).get("door"))).toMatchObject({ value: winners[0], values: winners });
});

test("get, list, live values and watch expose the deadline", async () => {
  const [live, list] = [codes(0).live("door"), codes(0).live()];
  for (const each of [live, list]) each.subscribe(() => undefined);
  await cluster.clock.pass(1_000);
  const expiresAt = cluster.clock.wall() + 60_000;
  const writing = codes(0).put("door", "1234", { expiresMs: 60_000 });
  expect([live.expiresAt, list.current[0]?.expiresAt]).toEqual([expiresAt, expiresAt]);
  await during(writing);
  await during(codes(0).put("gate", "1", { expiresMs: Infinity }));
  await cluster.clock.pass(1_000);
  expect([live.expiresAt, list.current[0]?.expiresAt]).toEqual([expiresAt, expiresAt]);
  expect((await during(codes(1).list())).map((entry) => entry.expiresAt)).toEqual([expiresAt, undefined]);
  expect(await during(codes(1).get("door"))).toMatchObject({ expiresAt });
  expect(await during(cluster.stores[1]!.get("codes/door"))).toMatchObject({ expiresAt, siblings: [{ expiresAt }] });
  const watched = codes(1).watch("door")[Symbol.asyncIterator]();
  expect((await during(watched.next())).value).toMatchObject({ expiresAt });
  await watched.return?.();
  await cluster.clock.pass(60_000);
  expect([live.expiresAt, (await during(codes(1).get("door"))).expiresAt]).toEqual([undefined, undefined]);
});

test("`update` keeps the expiry time unless `expiresMs` is given, and `put` does not", async () => {
  const deadline = async () => (await during(codes(2).get("door"))).expiresAt;
  const longer = (code = "") => `${code}1`;
  await during(codes(0).put("door", "1", { expiresMs: 5_000 }));
  const first = await deadline();
  await cluster.clock.pass(3_000);
  await during(codes(1).update("door", longer));
  expect([first !== undefined, await deadline()]).toEqual([true, first]);
  await cluster.clock.pass(3_000);
  expect((await during(codes(1).update("door", longer))).value).toBe("1");
  expect(await deadline()).toBeUndefined();
  await during(codes(1).update("door", longer, { expiresMs: 60_000 }));
  expect(await deadline()).toBeGreaterThan(first! + 60_000);
  await during(codes(1).update("door", longer, { expiresMs: Infinity }));
  expect(await deadline()).toBeUndefined();
  await during(codes(1).put("door", "1", { expiresMs: 5_000 }));
  await during(codes(1).put("door", "2"));
  expect(await deadline()).toBeUndefined();
});

test("an update stored on only one node also keeps the expiry time", async () => {
  await during(codes(0).put("door", "1", { expiresMs: 600_000, w: 3 }));
  const { expiresAt } = await during(codes(0).get("door"));
  await during(Promise.all(cluster.stores.slice(1).map((store) => store.close())));
  const { result } = await during(codes(0).update("door", () => "2", { w: 2 }));
  expect(result).toMatchObject({ reached: false });
  expect([expiresAt !== undefined, await during(codes(0).get("door"))]).toMatchObject([
    true,
    { value: "2", expiresAt },
  ]);
});

test("siblings report the expiry of the returned value, or the latest expiry if they are merged", async () => {
  const now = cluster.clock.wall();
  await during(cluster.stores[0]!.put("codes/door", utf8Encode('"a"'), { expiresMs: 90_000 }));
  await cluster.clock.pass(1_000);
  await during(cluster.stores[0]!.put("codes/door", utf8Encode('"b"'), { expiresMs: 5_000 }));
  const merged = cluster.stores[0]!.bucket<string>("codes", { reconcile: (all) => all.toSorted().join("") });
  expect(await during(merged.get("door"))).toMatchObject({ value: "ab", expiresAt: now + 90_000 });
  expect((await during(codes(0).get("door"))).expiresAt).toBeLessThan(now + 90_000);
});
