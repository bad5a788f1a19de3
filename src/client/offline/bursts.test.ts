/** Tests that a write does not time out because the page's own earlier writes keep the disk busy. */

import { expect, test, vi } from "vitest";
import type { Store } from "../api.ts";
import { MemoryDevice } from "../../host/driver/device-disk.ts";
import { MemoryStorage } from "../../host/driver/memory-storage.ts";
import { OfflineCluster } from "./testing/offline-cluster.ts";

const PUTS = 2_000;

async function errorsOf(store: Store, length: number, options = {}) {
  const puts = Array.from({ length }, (_, n) => store.bucket("rows").put(`row-${n}`, n, options));
  const results = await Promise.allSettled(puts);
  return [...new Set(results.flatMap((each) => (each.status === "rejected" ? (each.reason as Error).name : [])))];
}

/** An offline tab whose disk runs one transaction at a time, and takes `entryMs` for each entry. */
async function slowDevice(entryMs: number) {
  const [cluster, device] = [await OfflineCluster.withServers(1), new MemoryDevice()];
  const disk = device.disk();
  vi.spyOn(device, "disk").mockReturnValue(disk);
  const tab = await cluster.light(device);
  await cluster.setOffline(tab, true);
  const write = disk.write.bind(disk);
  let last = Promise.resolve();
  const work = (ms: number) => new Promise<void>((resolve) => cluster.memory.clock.after(ms, resolve));
  disk.write = (entries, isStrict) =>
    (last = last.then(() => work(entries.length * entryMs)).then(() => write(entries, isStrict)));
  return { cluster, store: tab.store };
}

test("a burst of puts succeeds although the device's disk needs minutes for it", async () => {
  const { cluster, store } = await slowDevice(50);
  expect(await cluster.during(errorsOf(store, PUTS))).toEqual([]);
});

test("a caller's time limit holds during a burst", async () => {
  const { cluster, store } = await slowDevice(50);
  expect(await cluster.during(errorsOf(store, 200, { timeoutMs: 2_000 }))).toEqual(["TimedOutError"]);
});

test("a put still times out on a disk that is stuck", async () => {
  const { cluster, store } = await slowDevice(3_600_000);
  expect(await cluster.during(errorsOf(store, 1))).toEqual(["TimedOutError"]);
});

test("the burst of a store without an outbox succeeds on a slow replica", async () => {
  const cluster = await OfflineCluster.of(1);
  const { store } = await cluster.light(null);
  const commit = Reflect.get(MemoryStorage.prototype, "commit");
  const slow = vi.spyOn(MemoryStorage.prototype, "commit").mockImplementation(async function (
    this: MemoryStorage,
    ...given
  ) {
    await new Promise<void>((resolve) => cluster.memory.clock.after(10 * given[0].length, resolve));
    return commit.apply(this, given);
  });
  const errors = await cluster.during(errorsOf(store, PUTS));
  slow.mockRestore();
  await cluster.pass(60_000);
  expect(errors).toEqual([]);
});
