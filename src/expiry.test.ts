/** Values that expire, on real nodes in memory. */

import { afterEach, beforeEach, expect, test } from "vitest";
import { utf8Encode } from "./base/bytes.ts";
import { deadlineOf, withDeadline } from "./expiry.ts";
import { MemoryCluster } from "./memory-cluster.ts";

let cluster: MemoryCluster;
beforeEach(async () => void (cluster = await MemoryCluster.of(3)));
afterEach(() => cluster.close());
const during = <Result>(result: Promise<Result>): Promise<Result> => cluster.clock.during(result);
const codes = (node: number) => cluster.stores[node]!.bucket<string>("codes");

test("a value leaves reads, lists and live values when its time is over", async () => {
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

test.each(["siblings", "last-write-wins"] as const)("that delete leaves the next value alone: %s", async (policy) => {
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

test("an older build reads the JSON in front of a deadline", () => {
  const stored = withDeadline(utf8Encode("[1]"), 1_800_000_000_000);
  expect([JSON.parse(new TextDecoder().decode(stored)), deadlineOf(stored)]).toEqual([[1], 1_800_000_000_000]);
});
