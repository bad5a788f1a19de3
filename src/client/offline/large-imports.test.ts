/** Tests that `unspread` counts every write that only this device's replicas have. */

import { expect, test } from "vitest";
import { OutboxFullError } from "../../base/errors.ts";
import { OUTBOX_ROWS_MAX, STORED_ROWS_MAX } from "./outbox.ts";
import { OfflineCluster, type Tab } from "./testing/offline-cluster.ts";

const rows = ({ store }: Tab) => store.bucket<number>("rows");

async function offlineMember() {
  const cluster = await OfflineCluster.withServers(1, 1);
  const [server, phone] = cluster.tabs as [Tab, Tab];
  await cluster.setOffline(phone, true);
  return { cluster, server, phone };
}

test("an offline import of more rows than may wait in the outbox is counted whole, also after a reload", async () => {
  const { cluster, phone } = await offlineMember();
  const length = OUTBOX_ROWS_MAX + 100;
  await cluster.during(rows(phone).putMany(Array.from({ length }, (_, n) => [`${n}`, n] as const)));
  expect(phone.store.unspread.current).toBe(length);
  await cluster.reload(phone);
  expect(phone.store.unspread.current).toBe(length);
}, 120_000);

async function fillOutbox(cluster: OfflineCluster, phone: Tab) {
  await cluster.during(rows(phone).put("first", 1));
  await cluster.during(phone.store.close());
  const { values } = phone.device!;
  const [name, entry] = [...values].find(([each]) => each.startsWith("outbox/"))!;
  for (let n = 1; n < STORED_ROWS_MAX; n++)
    values.set(name.replace("first", `${n}`), { ...(entry as object), key: `rows/${n}`, write: undefined });
  await cluster.reload(phone);
}

test("the only tab of a cluster stays writable when the outbox can count no more", async () => {
  const cluster = await OfflineCluster.of(1);
  const phone = cluster.tabs[0]!;
  await fillOutbox(cluster, phone);
  await cluster.during(rows(phone).put("further", 1));
  expect(phone.store.unspread.current).toBe(STORED_ROWS_MAX);
}, 120_000);

test("a write of a further key is rejected when the outbox can count no more", async () => {
  const { cluster, phone } = await offlineMember();
  await fillOutbox(cluster, phone);
  await expect(cluster.during(rows(phone).put("further", 1))).rejects.toThrow(OutboxFullError);
  await cluster.during(rows(phone).put("first", 2));
  expect(phone.store.unspread.current).toBe(STORED_ROWS_MAX);
  expect((await cluster.during(rows(phone).get("further"))).value).toBeUndefined();
}, 120_000);

test("two imports at once on a line with a long round trip reach their quorum", async () => {
  const cluster = await OfflineCluster.withServers(1, 1);
  const phone = cluster.tabs[1]!;
  phone.store.faults.addLatency(560);
  await cluster.pass(5_000);
  const importOf = (name: string) => rows(phone).putMany(Array.from({ length: 600 }, (_, n) => [name + n, n] as const));
  const results = await cluster.during(Promise.all([importOf("a"), importOf("b")]));
  expect(results.flat().filter(({ reached }) => !reached)).toHaveLength(0);
});
