/** The disks of closed tabs, in the browser's real IndexedDB. */

import { expect, onTestFinished, test, vi } from "vitest";
import { newCluster } from "../store/access/secret.ts";
import { forgetCluster } from "./forget-cluster.ts";
import { openStore } from "./open-store.ts";

test("a tab that resumes a stale slot gets the writes of a closed one, without taking its lock", async () => {
  const { cluster } = newCluster();
  onTestFinished(async () => void (await forgetCluster(cluster, { discardUnsent: true })));
  const open = async () => {
    const store = await openStore({ cluster, cache: false, shared: false });
    await store.ready();
    return store;
  };
  const first = await open();
  const [slotKey] = Object.keys(sessionStorage).filter((key) => key.includes(cluster));
  const second = await open();
  const isHolder = () => first.nodes().some(({ node, state }) => node === second.status.node && state === "active");
  await expect.poll(isHolder, { timeout: 30_000 }).toBe(true);
  await expect.poll(() => second.status.partitionsJoining).toBe(0);
  await first.close();
  await expect.poll(() => second.status.reachable).toBe(1);
  await second.put("notes/today", Uint8Array.of(7), { w: 1 });
  await second.close();

  sessionStorage.setItem(slotKey!, "0");
  const requests = vi.spyOn(navigator.locks, "request");
  const again = await open();
  expect(again.status.node).toBe(first.status.node);
  const { record } = await again.inspector.recordsOf("notes/today");
  expect(record?.set.siblings.map(({ value }) => value)).toEqual([Uint8Array.of(7)]);
  expect(requests.mock.calls.filter(([name]) => name.endsWith("/1"))).toEqual([]);
  requests.mockRestore();
  await again.close();
});
