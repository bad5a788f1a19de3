import { expect, onTestFinished, test, vi } from "vitest";
import { NotReadyError, QuorumError } from "../base/errors.ts";
import { TestClock } from "./test-clock.ts";
import { InvalidArgumentError } from "../host/driver/arguments.ts";
import { onDemand } from "../host/driver/on-demand.ts";
import { InvalidClusterOptionsError } from "../client/store/open-options.ts";
import { testCluster } from "../testing.ts";

async function open(...given: Parameters<typeof testCluster>) {
  const cluster = await testCluster(...given);
  onTestFinished(() => cluster.close());
  const notes = (index: number) => cluster.stores[index]!.bucket<string>("notes");
  const today = async (index: number) => (await notes(index).get("today")).value;
  return { cluster, notes, today };
}

test.each([1, 2, 5])("a cluster of %i is online, and its calls need only be awaited", async (size) => {
  const { cluster, notes, today } = await open(size);
  for (const { status } of cluster.stores) expect(status).toMatchObject({ state: "online", members: size });
  await notes(0).put("today", "tea");
  expect(await today(size - 1)).toBe("tea");
  expect(await notes(size - 1).list()).toMatchObject([{ key: "today", value: "tea" }]);
});

test("calls time out even under fake timers, and a healed partition keeps both values", async () => {
  vi.useFakeTimers();
  onTestFinished(() => void vi.useRealTimers());
  const { cluster, notes } = await open();
  cluster.cut([0]);
  await expect(cluster.stores[0]!.get("key")).rejects.toThrow(QuorumError);
  expect(await notes(0).put("today", "tea")).toMatchObject({ reached: false });
  expect(await notes(1).put("today", "milk")).toMatchObject({ reached: true });
  cluster.heal();
  await cluster.pass(30_000);
  expect((await notes(2).get("today")).values.toSorted()).toEqual(["milk", "tea"]);
  expect(cluster.stores[0]!.unspread.current).toBe(0);
});

test("of two writes in a row the second is the newer one", async () => {
  const { notes, today } = await open();
  for (let i = 0; i < 10; i++) {
    await notes(i % 2).put("today", `note ${i}`);
    expect(await today(2)).toBe(`note ${i}`);
  }
});

test("time passes while a test waits for a live value", async () => {
  const { notes, today } = await open();
  await notes(0).put("today", "tea", { expiresMs: 100 });
  expect(await today(1)).toBe("tea");
  for await (const text of notes(1).live("today")) if (text === undefined) break;
  expect(await today(1)).toBeUndefined();
});

test("a restarted store is the same node with its data, and stays partitioned", async () => {
  const { cluster, notes, today } = await open();
  const before = cluster.stores[0]!;
  cluster.cut([0], [1, 2]);
  await notes(0).put("today", "tea");
  const [store, same] = await Promise.all([cluster.restart(0), cluster.restart(0)]);
  expect([store === same, store === cluster.stores[0], before.status.state]).toEqual([true, true, "closed"]);
  expect(store.status.node).toBe(before.status.node);
  expect([await today(0), await today(1)]).toEqual(["tea", undefined]);
  await notes(0).put("today", "milk");
  cluster.heal();
  await cluster.pass(30_000);
  expect((await notes(1).get("today")).values).toEqual(["milk"]);
});

test("members and light clients are added, and a member that has left returns as a new one", async () => {
  const { cluster, notes, today } = await open(2);
  await notes(0).put("today", "tea");
  expect((await cluster.add({ light: true })).status.role).toBe("light");
  const member = await cluster.add();
  expect(member.status).toMatchObject({ state: "online", members: 3 });
  await member.leave();
  expect((await cluster.restart(3)).status.node).not.toBe(member.status.node);
  expect([await today(2), await today(3)]).toEqual(["tea", "tea"]);
});

test("store.faults partitions the store, and its methods can be spied on", async () => {
  const { cluster, notes } = await open();
  const bucket = notes(0);
  const put = vi.spyOn(bucket, "put");
  cluster.stores[0]!.faults.cutOff();
  expect(await bucket.put("today", "tea")).toMatchObject({ reached: false });
  expect(put).toHaveBeenCalledOnce();
});

test("two runs of the same test give identical results", async () => {
  const run = async () => {
    const { cluster, notes } = await open();
    cluster.cut([1]);
    await Promise.all([0, 1, 2].map((index) => notes(index).update("today", (text = "") => text + index)));
    return notes(0).get("today");
  };
  expect(await run()).toEqual(await run());
});

test("wrong arguments and a closed cluster throw specific error classes", async () => {
  for (const size of [0, 1.5, 65, "3"]) await expect(testCluster(size as number)).rejects.toThrow(InvalidArgumentError);
  await expect(testCluster(3, { w: 4 })).rejects.toThrow(InvalidClusterOptionsError);
  const { cluster, today } = await open(2);
  for (const groups of [[[2]], [[0], [0, 1]], [0, 1]])
    expect(() => cluster.cut(...(groups as number[][]))).toThrow(InvalidArgumentError);
  await expect(cluster.pass(Infinity)).rejects.toThrow(InvalidArgumentError);
  await expect(cluster.restart(-1)).rejects.toThrow(InvalidArgumentError);
  await cluster.close();
  await expect(cluster.restart(0)).rejects.toThrow(NotReadyError);
  await expect(today(0)).rejects.toThrow(NotReadyError);
});

test("the clock does not fast-forward while a call loads its code", async () => {
  const clock = new TestClock();
  onTestFinished(() => clock.stop());
  const before = clock.now();
  const slowly = onDemand("tests", async () => {
    for (let turn = 0; turn < 10; turn++) await new Promise((resolve) => setImmediate(resolve));
    return clock.now();
  });
  expect(await clock.during(slowly())).toBe(before);
});

test("a throttled device needs the line's time, also after a restart, until it is restored", async () => {
  const { cluster, notes, today } = await open(1);
  await cluster.add({ light: true, throttle: { kbps: 100, latencyMs: 100 } });
  await cluster.restart(1);
  await cluster.pass(5_000);
  const arrives = async (text: string, ms: number) => {
    const written = notes(1).put("today", text);
    const seen = cluster.pass(ms).then(() => today(0));
    await written;
    return (await seen) === text;
  };
  expect(await arrives("a".repeat(10_000), 800)).toBe(false);
  expect(await arrives("b", 800)).toBe(true);
  cluster.throttle(1, null);
  expect(await arrives("c".repeat(10_000), 5)).toBe(true);
  for (const speed of [undefined, 5, { kbps: 0 }, { latencyMs: -1 }, { mbps: 1 }])
    expect(() => cluster.throttle(1, speed as never)).toThrow(InvalidArgumentError);
  await expect(cluster.add({ throttle: { kbps: 0 } })).rejects.toThrow(InvalidArgumentError);
});

test("an export ends although members are unreachable", async () => {
  const passes = vi.spyOn(TestClock.prototype, "pass");
  await using cluster = await testCluster(3);
  // Without its ticks in real time, the clock stands still unless a call advances it.
  (passes.mock.contexts[0] as TestClock).stop();
  const store = cluster.stores[0]!;
  await store.bucket("notes").put("today", "jam");
  cluster.cut([0]);
  const exporting = async () => {
    for await (const piece of store.export({ incomplete: "refuse" })) expect(piece).toBeInstanceOf(Uint8Array);
  };
  await expect(exporting()).rejects.toMatchObject({ name: "IncompleteGatheringError" });
});
