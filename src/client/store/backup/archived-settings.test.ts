/** An archive carries the settings of `setBucket`. */

import { expect, onTestFinished, test } from "vitest";
import type { Store } from "../../api.ts";
import { MemoryCluster } from "../../../testing/memory-cluster.ts";
import { testCluster } from "../../../testing.ts";
import { archiveOf } from "./testing/archives.ts";

const settingsOf = (store: Store) => store.buckets().map(({ name, properties }) => ({ name, ...properties }));

async function emptyCluster() {
  const cluster = await testCluster(1);
  onTestFinished(() => cluster.close());
  return { cluster, store: cluster.stores[0]! };
}

async function exported() {
  const { store } = await emptyCluster();
  await store.bucket("carts").put("ada", ["tea"]);
  await store.setBucket("carts", { r: 1, w: 2, dw: 0, policy: "merge:union" });
  await store.setBucket("sessions", { policy: "last-write-wins", buffered: true });
  return { old: store, archive: await archiveOf(store) };
}

test("a restore adds the settings that a cluster lacks, and overwrites others only with `replace`", async () => {
  const [{ old, archive }, { store }] = [await exported(), await emptyCluster()];
  await store.setBucket("sessions", { r: 1 });
  const [own] = settingsOf(store);
  const report = await store.restore(archive);
  expect(settingsOf(store)).toEqual([settingsOf(old)[0], own]);
  expect(report).toMatchObject({ keys: 1, archive: { records: 1 } });
  expect(report.settings?.map(({ outcome }) => outcome)).toEqual(["written", "kept"]);
  expect((await store.restore(archive, { existing: "replace" })).settings).toEqual([
    { name: "carts", outcome: "unchanged" },
    { name: "sessions", outcome: "written" },
  ]);
  expect(settingsOf(store)).toEqual(settingsOf(old));
});

test("an export or restore of one bucket has only its settings, and one under another name has none", async () => {
  const [{ old, archive }, { store }] = [await exported(), await emptyCluster()];
  await store.restore(archive, { bucket: "carts", into: "copy" });
  expect(settingsOf(store)).toEqual([]);
  await store.restore(await archiveOf(old, { bucket: "sessions" }));
  expect(settingsOf(store)).toEqual([settingsOf(old)[1]]);
  expect((await store.restore(archive, { bucket: "carts" })).settings).toEqual([{ name: "carts", outcome: "written" }]);
});

test("a light client restores nothing into a cluster that lacks settings, and names the calls to make", async () => {
  const [{ archive }, { cluster, store }] = [await exported(), await emptyCluster()];
  const script = await cluster.add({ light: true });
  await expect(script.restore(archive)).rejects.toThrow(/Nothing was restored.*setBucket\("carts", {"r":1,"w":2,/);
  expect(await store.bucket("carts").list()).toHaveLength(0);
  expect(await script.restore(archive, { settings: false })).toMatchObject({ written: 1 });
});

test("a restore writes nothing if an archived quorum exceeds the cluster's n", async () => {
  const [{ archive }, small] = [await exported(), await MemoryCluster.of(1, "small", { n: 1, r: 1, w: 1 })];
  onTestFinished(() => small.close());
  await expect(small.clock.during(small.stores[0]!.restore(archive))).rejects.toThrow(/w is 2.*Nothing was restored/);
});
