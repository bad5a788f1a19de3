/** A tab takes over the updates of a frozen one, which wakes and goes on with them before it has heard of that. */

import { expect, onTestFinished, test, vi } from "vitest";
import { type DeviceDisk, MemoryDevice } from "../../host/driver/device-disk.ts";
import { MemoryCluster, nodeId } from "../../testing/memory-cluster.ts";
import { RowRequests } from "./row-requests.ts";
import { append, lists } from "./testing/shared-list.ts";

/** Nodes 1 and 2 are the tabs of a laptop, which is offline. Nodes 3 and 4 are other devices. */
async function offlineLaptop() {
  const [cluster, device, tab] = [new MemoryCluster("test"), new MemoryDevice(), { isApart: false }];
  onTestFinished(() => cluster.close());
  const { clock, hub } = cluster;
  const disk = device.disk();
  const apart: DeviceDisk = {
    ...disk,
    open: (listener) => disk.open({ ...listener, changed: (entries) => tab.isApart || listener.changed(entries) }),
    read: (...asked) => (tab.isApart ? Promise.reject(new Error("frozen")) : disk.read(...asked)),
    write: async (...change) => void (tab.isApart || (await disk.write(...change))),
    announce: (entries) => void (tab.isApart || disk.announce(entries)),
  };
  cluster.partsOf = (n) => (n > 2 ? {} : { zone: "laptop", device: n === 2 ? apart : device.disk() });
  for (const n of [1, 2, 3, 4]) await cluster.open(n);
  const [, ada, bob] = cluster.stores;
  await clock.during(append(ada!, "start"));
  for (const own of [1, 2]) for (const other of [3, 4]) hub.cut(nodeId(own), nodeId(other));
  await clock.pass(15_000);
  await clock.during(append(bob!, "bob"));
  return {
    clock,
    ada: ada!,
    /** Reconnects the laptop. One tab's requests go first, and each tab misses what the other does. */
    reconnect: async (first: "frozen" | "other", between = (items: string[]) => items) => {
      tab.isApart = true;
      let release = (): void => undefined;
      const released = new Promise<void>((resolve) => (release = resolve));
      const send = Reflect.get(RowRequests.prototype, "send");
      const spy = vi.spyOn(RowRequests.prototype, "send").mockImplementation(async function (
        this: RowRequests,
        ...request
      ) {
        const isLaptops = request[0].last.write!.actor!.startsWith(nodeId(2));
        if (isLaptops && (request[0].draft !== undefined) !== (first === "frozen")) await released;
        return send.apply(this, request);
      });
      onTestFinished(() => spy.mockRestore());
      hub.heal();
      while (!(await clock.during(lists(bob!).get("a"))).value!.includes("two")) await clock.pass(100);
      await clock.during(lists(bob!).update("a", (items) => between(items!)));
      release();
      await clock.pass(60_000);
      return (await clock.during(lists(bob!).get("a"))).value!;
    },
  };
}

test("the frozen tab does not run its functions on the value into which the other has merged them", async () => {
  const { clock, ada, reconnect } = await offlineLaptop();
  for (const item of ["one", "two"]) await clock.during(append(ada, item));
  expect(await reconnect("other")).toEqual(["start", "bob", "one", "two"]);
});

test("the other tab does not merge an update whose second result could not replace its first", async () => {
  const { clock, ada, reconnect } = await offlineLaptop();
  const first = (items: string[] = []) => {
    if (items.includes("bob")) throw new Error("too late");
    return [...items, "one"];
  };
  await clock.during(lists(ada).update("a", first));
  await clock.during(append(ada, "two"));
  // Bob removes the item, so that it shows if it is added again.
  expect(await reconnect("frozen", (items) => items.filter((item) => item !== "two"))).not.toContain("two");
});
