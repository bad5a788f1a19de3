/** Counters and sets on real in-memory nodes. `reconcile/own-actors.test.ts` checks their merges against a model. */

import * as fc from "fast-check";
import { expect, onTestFinished, test } from "vitest";
import { utf8Encode } from "../../base/bytes.ts";
import { QuorumError } from "../../base/errors.ts";
import { sample } from "../../base/testing/sample.ts";
import { WrongKindError, add, counter, excluding, including, setOf } from "../../crdt.ts";
import { InvalidArgumentError } from "../../host/driver/arguments.ts";
import { testCluster } from "../../testing.ts";

async function open(size = 3) {
  const cluster = await testCluster(size);
  onTestFinished(() => cluster.close());
  const votes = (index: number) => cluster.stores[index]!.bucket("votes", counter());
  const tags = (index: number) => cluster.stores[index]!.bucket("tags", setOf<string | number>());
  return {
    cluster,
    votes,
    tags,
    total: async (index: number) => (await votes(index).get("key")).value?.total,
    items: async (index: number) => [...((await tags(index).get("key")).value ?? [])],
    heal: () => (cluster.heal(), cluster.pass(30_000)),
  };
}

test("both sides of a partition count, and an add beats a remove, even under last-write-wins", async () => {
  const { cluster, votes, tags, total, items, heal } = await open();
  await cluster.stores[0]!.setBucket("votes", { policy: "last-write-wins" });
  await cluster.pass(5_000);
  await tags(0).update("key", including<string | number>("b", "a", 10, 9));
  cluster.cut([0]);
  await Promise.all([votes(0).update("key", add(5)), votes(1).update("key", add(-2)), votes(2).update("key", add(1))]);
  await tags(0).update("key", including("a"));
  await tags(1).update("key", excluding("a", "b"));
  await heal();
  expect([await total(2), await items(2)]).toEqual([4, [9, 10, "a"]]);
});

test("concurrent additions from thirty light clients are summed in reads and in a live value", async () => {
  const { cluster, votes, tags, total, items } = await open(1);
  const phones = Array.from({ length: 30 }, (_, i) => i + 1);
  await Promise.all(phones.map(() => cluster.add({ light: true })));
  const live = votes(0).live("key");
  live.subscribe(() => undefined);
  const clap = add(1);
  await Promise.all([...phones, ...phones, ...phones].map((phone) => votes(phone).update("key", clap)));
  await Promise.all(phones.map((phone) => tags(phone).update("key", including(phone))));
  await cluster.pass(1_000);
  expect([await total(7), live.current?.total, await items(7)]).toEqual([90, 90, phones]);
});

test("with injected faults, an acknowledged change counts exactly once and a failed one at most once", async () => {
  const step = fc.record({
    fault: fc.constantFrom("none", "cut", "heal", "restart", "full"),
    at: fc.nat(3),
    writers: fc.array(fc.nat(3), { minLength: 1, maxLength: 3 }),
    offline: fc.constantFrom("keep" as const, "fail" as const),
  });
  const outcomes = new Set<boolean>();
  const property = fc.property(fc.array(step, { minLength: 8, maxLength: 8 }), async (steps) => {
    const { cluster, total, items, heal } = await open(4);
    const succeeds = (call: Promise<unknown>) =>
      call.then(
        () => true,
        (error: unknown) => (expect(error).toBeInstanceOf(QuorumError), false),
      );
    const changes: Promise<boolean[]>[] = [];
    for (const { fault, at, writers, offline } of steps) {
      if (fault === "cut") cluster.cut([at]);
      if (fault === "heal") cluster.heal();
      if (fault === "restart") await cluster.restart(at);
      for (const [i, { faults }] of cluster.stores.entries()) faults.fillDisk(fault === "full" && i !== at);
      for (const store of writers.map((index) => cluster.stores[index]!)) {
        // Each change gets its own base-4 digit of the total, which shows how often the change was counted.
        const counted = store.bucket("votes", { ...counter(), offline }).update("key", add(4 ** changes.length));
        const included = store.bucket("tags", { ...setOf<number>(), offline }).update("key", including(changes.length));
        changes.push(Promise.all([counted, included].map(succeeds)));
      }
      await Promise.all(changes);
    }
    for (const { faults } of cluster.stores) faults.fillDisk(false);
    await heal();
    const [sum = 0, set] = [await total(0), await items(0)];
    for (const [i, [counted, included]] of (await Promise.all(changes)).entries()) {
      outcomes.add(counted!);
      expect(counted ? [1] : [0, 1]).toContain(Math.floor(sum / 4 ** i) % 4);
      if (included) expect(set).toContain(i);
    }
    expect([await total(3), await items(3)]).toEqual([await total(0), set]);
    await cluster.close();
  });
  await fc.assert(property, { numRuns: sample(5), endOnFailure: true });
  expect(outcomes.size).toBe(2);
});

test("a deleted key restarts from empty, but a concurrent change keeps the history that it had seen", async () => {
  const { cluster, votes, tags, total, items, heal } = await open();
  await Promise.all([votes(0).update("key", add(100)), tags(0).update("key", including("old"))]);
  await Promise.all([votes(1).delete("key"), tags(1).delete("key")]);
  expect([await total(0), await votes(0).list()]).toEqual([undefined, []]);
  await Promise.all([votes(0).update("key", add(10)), tags(0).update("key", including("new"))]);
  expect([await total(1), await items(1)]).toEqual([10, ["new"]]);
  cluster.cut([0]);
  await votes(0).update("key", add(1));
  await votes(1).delete("key");
  await votes(1).update("key", add(2));
  await heal();
  expect(await total(2)).toBe(13);
});

test("writes of values that cannot be merged are rejected and change nothing", async () => {
  const { cluster, votes, tags, total, items } = await open(1);
  await Promise.all([votes(0).update("key", add(1)), tags(0).update("key", including("\ud800"))]);
  for (const call of [
    () => votes(0).put("key", { total: 5 }),
    () => votes(0).update("key", (count) => Object.assign(count!, { total: 5 })),
    () => votes(0).update("key", add(Number.MAX_SAFE_INTEGER)),
    () => tags(0).update("key", (set) => new Set([...set!, "b"])),
    () => tags(0).update("key", (set) => (set as Set<string>).add("b")),
    () => cluster.stores[0]!.bucket<{ total: number }>("plain").update("key", add(1)),
  ])
    await expect(call()).rejects.toThrow(InvalidArgumentError);
  for (const by of [0.5, NaN, "1", undefined]) expect(() => add(by as number)).toThrow(InvalidArgumentError);
  for (const change of [including, excluding])
    for (const item of [NaN, ["a"], null]) expect(() => change(item as number)).toThrow(InvalidArgumentError);
  expect([await total(0), await items(0)]).toEqual([1, ["\ud800"]]);
});

test("a key that holds another kind of value is left unchanged until it is deleted", async () => {
  const { cluster, votes } = await open(1);
  await cluster.stores[0]!.put("votes/key", utf8Encode("5"));
  await expect(votes(0).update("key", add(1))).rejects.toThrow(WrongKindError);
  await votes(0).delete("key");
  expect((await votes(0).update("key", add(1))).value).toEqual({ total: 1 });
});

test("the stored formats decode, and corrupt values throw WrongKindError", () => {
  const [counts, sets] = [counter().codec, setOf().codec];
  expect(counts.decode(utf8Encode('["counter/1",[["a",[2,7]],["b",[1,-3]]]]')).total).toBe(4);
  expect(sets.decode(utf8Encode('["set/1",[["a",2]],[["x",[["a",1]]]]]'))).toEqual(new Set(["x"]));
  for (const text of ["{", '["counter/2",[]]', '["counter/1",[["a",[1,"7"]]]]', '["set/1",[],[["x",[["a",1]]]]]'])
    for (const codec of [counts, sets]) expect(() => codec.decode(utf8Encode(text))).toThrow(WrongKindError);
});
