/** Tests updates of tabs that share an outbox with a hidden or a busy tab. */

import { expect, onTestFinished, test, vi } from "vitest";
import { MemoryDevice } from "../../host/driver/device-disk.ts";
import { Driver } from "../../host/driver/driver.ts";
import { MemoryCluster, nodeId } from "../../testing/memory-cluster.ts";
import { OfflineCluster } from "./testing/offline-cluster.ts";
import { append, lists, sharedList } from "./testing/shared-list.ts";

/** Nodes 1 and 2 are the tabs of a laptop, and 3 and 4 are other devices. */
async function laptopAndOthers() {
  const [cluster, device, timers] = [new MemoryCluster("test"), new MemoryDevice(), { isThrottled: false }];
  onTestFinished(() => cluster.close());
  const { clock, hub } = cluster;
  const hiddenClock = {
    ...{ now: () => clock.now(), wall: () => clock.wall() },
    after: (ms: number, work: () => void) => clock.after(timers.isThrottled && ms >= 1_000 ? 60_000 : ms, work),
  };
  cluster.partsOf = (n) =>
    n > 2 ? {} : { zone: "laptop", device: device.disk(), clock: n === 2 ? hiddenClock : clock };
  for (const n of [1, 2, 3, 4]) await cluster.open(n);
  const add = (n: number, item: string) => clock.during(append(cluster.stores[n - 1]!, item));
  await add(1, "start");
  const cut = (tabs: readonly number[]) => {
    hub.heal();
    for (const tab of tabs) for (const other of [3, 4]) hub.cut(nodeId(tab), nodeId(other));
    return clock.pass(15_000);
  };
  return {
    timers,
    clock,
    add,
    cut,
    stored: async () => (await clock.during(lists(cluster.stores[2]!).get("a"))).values,
  };
}

test("a hidden tab whose timers fire once a minute still runs its update again", async () => {
  const { timers, clock, add, cut, stored } = await laptopAndOthers();
  await cut([1, 2]);
  await add(3, "bob");
  timers.isThrottled = true;
  await add(2, "ada");
  timers.isThrottled = false;
  await cut([2]);
  await cut([]);
  await clock.pass(60_000);
  expect(await stored()).toEqual([["start", "bob", "ada"]]);
});

test("a put keeps all updates of another tab that its live value has hidden", async () => {
  const { cluster, ada, bob, stored, heal } = await sharedList({ role: "member", follows: false });
  const second = await cluster.add({ sameBrowserAs: 1 });
  await lists(second).get("a");
  cluster.cut([1, 4]);
  await cluster.pass(10_000);
  await append(bob, "bob");
  await Promise.all([append(second, "one"), append(second, "two")]);
  await cluster.pass(1_000);
  await lists(ada).put("a", ["put"]);
  const live = lists(ada).live("a");
  live.subscribe(() => undefined);
  await cluster.pass(1_000);
  expect(live.current).toEqual(["put"]);
  await lists(ada).put("a", ["again"]);
  await heal();
  expect((await stored()).values.flat()).toEqual(expect.arrayContaining(["one", "two"]));
});

test("a closed tab's stale update does not hide a newer value in another tab", async () => {
  const { cluster, ada, bob } = await sharedList({ role: "member" });
  const second = await cluster.add({ sameBrowserAs: 1 });
  await lists(second).get("a");
  await append(bob, "bob");
  await cluster.pass(1_000);
  cluster.cut([1, 4]);
  await Promise.allSettled([append(second, "stale"), second.close()]);
  await cluster.pass(100);
  expect(lists(ada).live().current[0]).toMatchObject({ value: ["bread", "bob"], conflict: true });
});

/** Two light tabs of one browser follow a list. The first one's requests are slow. */
async function slowAndFastTab() {
  const cluster = await OfflineCluster.withServers(1);
  const slow = await cluster.light();
  const fast = await cluster.light(slow.device);
  await cluster.during(lists(slow.store).put("a", ["old"]));
  const live = lists(fast.store).live();
  live.subscribe(() => undefined);
  await cluster.pass(1_000);
  const driver = vi.spyOn(Driver.prototype, "put").mockImplementationOnce(async function (this: Driver, ...request) {
    await new Promise<void>((resolve) => cluster.memory.clock.after(300, resolve));
    return this.put(...request);
  });
  onTestFinished(() => driver.mockRestore());
  void lists(slow.store).put("a", ["new"]);
  await cluster.pass(1);
  return { cluster, fast, live };
}

test("another tab shows a put at once, and marks it until a node has stored it", async () => {
  const { cluster, live } = await slowAndFastTab();
  expect(live.current).toMatchObject([{ value: ["new"], local: true }]);
  await cluster.pass(1_000);
  expect(live.current.map(({ value, local }) => [value, local])).toEqual([[["new"], undefined]]);
});

test("an update builds on another tab's put that its page shows, although that put is slower", async () => {
  const { cluster, fast } = await slowAndFastTab();
  await cluster.during(append(fast.store, "tea"));
  await cluster.pass(1_000);
  expect((await cluster.during(lists(fast.store).get("a"))).values).toEqual([["new", "tea"]]);
});

test("an update builds on its page's unanswered one, although another tab has saved a result in between", async () => {
  const { cluster, ada } = await sharedList({ role: "member" });
  const second = await cluster.add({ sameBrowserAs: 1 });
  await lists(second).get("a");
  cluster.cut([1, 4]);
  const first = append(ada, "one");
  await cluster.pass(100);
  await lists(second).update("a", (items) => [...items!, "other"], { timeoutMs: 400 });
  const [{ value }] = await Promise.all([append(ada, "two"), first]);
  expect(value.filter((item) => item !== "other")).toEqual(["bread", "one", "two"]);
});
