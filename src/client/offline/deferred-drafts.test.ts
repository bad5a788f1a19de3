/** Tests when a busy page saves its drafts. */

import { expect, test, vi } from "vitest";
import { OfflineCluster } from "./testing/offline-cluster.ts";

async function busyPhone(writes = 32) {
  const cluster = await OfflineCluster.withServers(1, 0);
  const phone = await cluster.light();
  const notes = phone.store.bucket<number>("notes");
  for (let i = 0; i < writes; i++) await Promise.all([notes.put("first", i), cluster.pass(10)]);
  return { cluster, phone, notes };
}

test("writes that follow each other on a fast link do not save their drafts", async () => {
  const { cluster, phone, notes } = await busyPhone();
  const saved = vi.spyOn(phone.device!.values, "set");
  for (let i = 0; i < 20; i++) await Promise.all([notes.update(`${i % 2}`, () => i), cluster.pass(10)]);
  await cluster.pass(1_000);
  expect(saved.mock.calls.filter(([name]) => name.startsWith("outbox/"))).toEqual([]);
});

test.each([
  [32, "reload", 0],
  [32, "crash", 100],
  [10, "crash", 1],
] as const)(
  "after %i quick writes, a write on a silent link survives a %s after %i ms",
  async (writes, end, waitMs) => {
    const { cluster, phone, notes } = await busyPhone(writes);
    await cluster.setOffline(phone, true, 0);
    notes.put("last", 1).catch(() => undefined);
    expect(phone.store.unspread.current).toBe(1);
    await cluster.pass(waitMs);
    await cluster[end](phone);
    await cluster.setOffline(phone, false);
    expect((await cluster.during(cluster.tabs[0]!.store.bucket("notes").get("last"))).value).toBe(1);
  },
);
