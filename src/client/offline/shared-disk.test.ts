import { expect, test } from "vitest";
import { MemoryDevice } from "../../host/driver/device-disk.ts";
import { DeviceWriter } from "./device-writer.ts";
import { OfflineCluster } from "./testing/offline-cluster.ts";
import { append, lists } from "./testing/shared-list.ts";

/** An offline tab with a queued update. `delayReads` holds back what the next tab reads, until its result is called. */
async function offlineTab() {
  const cluster = await OfflineCluster.withServers(1);
  const { store: server } = cluster.tabs[0]!;
  await cluster.during(lists(server).put("a", ["bread"]));
  const device = new MemoryDevice();
  const first = await cluster.light(device);
  await cluster.during(lists(first.store).get("a"));
  await cluster.setOffline(first, true);
  await cluster.during(append(first.store, "eggs"));
  const disk = device.disk();
  let delay: Promise<void> | undefined;
  device.disk = () => ({ ...disk, read: (...names) => disk.read(...names).finally(() => delay) });
  const delayReads = () => {
    let finish!: () => void;
    delay = new Promise((resolve) => (finish = resolve));
    return finish;
  };
  const stored = async () => (await cluster.during(lists(server).get("a"))).values;
  return { cluster, server, device, first, delayReads, stored };
}

test("two tabs deliver their updates although a slow disk read has shown one an entry that is gone", async () => {
  const { cluster, device, first, delayReads, stored } = await offlineTab();
  const second = await cluster.light(device, true);
  const finishReads = delayReads();
  await cluster.during(append(second.store, "jam"));
  await cluster.during(append(first.store, "tea"));
  await cluster.setOffline(first, false);
  finishReads();
  await cluster.setOffline(second, false, 60_000);
  expect([first.store.unspread.current, second.store.unspread.current]).toEqual([0, 0]);
  expect(await stored()).toEqual([["bread", "eggs", "jam", "tea"]]);
});

test("a tab that opens slowly leaves another tab's update to that tab", async () => {
  const { cluster, server, device, first, delayReads, stored } = await offlineTab();
  await cluster.during(append(server, "jam"));
  const finishReads = delayReads();
  const opening = cluster.light(device);
  await cluster.pass(100);
  await cluster.setOffline(cluster.tabs.at(-1)!, false, 100);
  await cluster.during(append(first.store, "tea"));
  await cluster.pass(500);
  finishReads();
  await opening;
  await cluster.setOffline(first, false);
  expect(await stored()).toEqual([["bread", "jam", "eggs", "tea"]]);
});

test("other tabs hear of a removal although a full disk has rejected the rest of its transaction", async () => {
  const [device, heard] = [new MemoryDevice(), [] as unknown[]];
  device.disk().open({ changed: (entries) => heard.push(...entries), forgotten: () => undefined });
  device.isFull = true;
  const writer = new DeviceWriter({ after: () => () => undefined }, () => undefined);
  writer.open(device.disk());
  writer.set("delivered", { isAnnounced: true });
  writer.set("new", { value: () => 1, isAnnounced: true });
  await expect(writer.flush()).rejects.toThrow("full");
  expect(heard).toEqual([["delivered", undefined]]);
});
