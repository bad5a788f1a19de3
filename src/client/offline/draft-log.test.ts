/** Tests when drafts are saved, and that those of a bulk call share few names on the disk. */

import { expect, test, vi } from "vitest";
import { BATCH } from "./draft-log.ts";
import { OfflineCluster, type Tab } from "./testing/offline-cluster.ts";

const rows = ({ store }: Tab) => store.bucket<number>("rows");
const entries = (length: number) => Array.from({ length }, (_, n) => [`${n}`, n] as const);
const isDraft = (name: string) => name.startsWith("outbox/") || name.startsWith(BATCH);
const draftsOn = ({ device }: Tab) => [...device!.values.keys()].filter(isDraft);

async function phoneOfServer() {
  const cluster = await OfflineCluster.withServers(1, 0);
  const phone = await cluster.light();
  const stored = async () => (await cluster.during(rows(cluster.tabs[0]!).list())).map(({ key }) => key).sort();
  return { cluster, phone, stored };
}

test("an import of 1,000 keys saves four names, and leaves none", async () => {
  const { cluster, phone } = await phoneOfServer();
  const saved = vi.spyOn(phone.device!.values, "set");
  const importing = rows(phone).putMany(entries(1_000));
  await cluster.during(importing);
  await cluster.pass(1_000);
  const names = new Set(saved.mock.calls.map(([name]) => name).filter(isDraft));
  expect([...names].filter((name) => name.startsWith(BATCH))).toHaveLength(4);
  expect(names.size).toBeLessThan(20);
  expect(draftsOn(phone)).toEqual([]);
});

test.each(["reload", "crash"] as const)("an import on a silent link survives a %s", async (end) => {
  const { cluster, phone, stored } = await phoneOfServer();
  await cluster.setOffline(phone, true, 0);
  rows(phone)
    .putMany(entries(40))
    .catch(() => undefined);
  await cluster.pass(1);
  await cluster[end](phone);
  await cluster.pass(1);
  expect(phone.store.unspread.current).toBe(40);
  await cluster.setOffline(phone, false);
  expect(await stored()).toHaveLength(40);
  expect(draftsOn(phone)).toEqual([]);
});

test("a put that is withdrawn from a batch is gone after a crash, and the others are not", async () => {
  const { cluster, phone } = await phoneOfServer();
  await cluster.setOffline(phone, true, 0);
  for (const [key, value] of entries(20))
    void rows(phone)
      .put(key, value)
      .catch(() => undefined);
  const abort = new AbortController();
  const withdrawn = rows(phone).put("withdrawn", 0, { signal: abort.signal });
  await cluster.pass(1);
  abort.abort();
  await expect(cluster.during(withdrawn)).rejects.toThrow(abort.signal.reason as Error);
  await cluster.crash(phone);
  await cluster.pass(1);
  expect(phone.store.unspread.current).toBe(20);
});

test("another tab delivers the batch of a tab that has closed, and removes it from the disk", async () => {
  const { cluster, phone, stored } = await phoneOfServer();
  const sister = await cluster.light(phone.device);
  await cluster.setOffline(phone, true, 0);
  rows(phone)
    .putMany(entries(40))
    .catch(() => undefined);
  await cluster.pass(1);
  expect(sister.store.unspread.current).toBe(40);
  await cluster.during(phone.store.close());
  await cluster.pass(10_000);
  expect(await stored()).toHaveLength(40);
  expect([sister.store.unspread.current, draftsOn(sister)]).toEqual([0, []]);
});

test("another tab that follows nothing knows the values of a delivered batch", async () => {
  const { cluster, phone } = await phoneOfServer();
  const sister = await cluster.light(phone.device);
  await cluster.setOffline(sister, true);
  await cluster.during(rows(phone).putMany(entries(40)));
  await cluster.pass(1_000);
  expect(await cluster.during(rows(sister).list())).toHaveLength(40);
});

async function busyPhone(writes = 32) {
  const cluster = await OfflineCluster.withServers(1, 0);
  const phone = await cluster.light();
  const notes = phone.store.bucket<number>("notes");
  for (let i = 0; i < writes; i++) await Promise.all([notes.put("first", i), cluster.pass(10)]);
  return { cluster, phone, notes };
}

test("writes that follow each other on a fast link rarely save their drafts", async () => {
  const { cluster, phone, notes } = await busyPhone();
  const saved = vi.spyOn(phone.device!.values, "set");
  for (let i = 0; i < 20; i++) await Promise.all([notes.update(`${i % 2}`, () => i), cluster.pass(10)]);
  await cluster.pass(1_000);
  expect(saved.mock.calls.filter(([name]) => isDraft(name)).length).toBeLessThan(5);
});

test.each([
  [32, "reload", 0],
  [32, "crash", 200],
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
