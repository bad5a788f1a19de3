/** Tests files on a device that has not met the cluster yet. */

import { expect, test, vi } from "vitest";
import { MemoryDevice } from "../../host/driver/device-disk.ts";
import { files } from "../../files.ts";
import { OfflineCluster } from "../offline/testing/offline-cluster.ts";
import { blobOf } from "./testing/file-world.ts";

async function firstVisit() {
  const cluster = await OfflineCluster.withServers(1);
  const phone = await cluster.light(new MemoryDevice(), true);
  return { cluster, phone, photos: files(phone.store, "photos", { autoCollect: false }) };
}

test("a put that is called before the first link is saved on the device once the link is up", async () => {
  const { cluster, phone, photos } = await firstVisit();
  const saving = vi.spyOn(phone.device!.values, "set");
  const putting = photos.put("a", blobOf(100, 1));
  await cluster.setOffline(phone, false, 0);
  expect(await cluster.during(putting)).toMatchObject({ reached: true });
  expect(saving.mock.calls.filter(([name]) => name.startsWith("outbox-file/"))).not.toEqual([]);
});

test("a put rejects if the device never meets the cluster", async () => {
  const { cluster, phone, photos } = await firstVisit();
  await expect(cluster.during(photos.put("a", blobOf(100, 1)))).rejects.toMatchObject({ name: "NotReadyError" });
  expect(phone.store.unspread.current).toBe(0);
});
