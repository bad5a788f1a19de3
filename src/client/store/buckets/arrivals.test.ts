/** Tests what a live list shows while its tab's replica is still storing another device's write. */

import { expect, onTestFinished, test, vi } from "vitest";
import { MemoryStorage } from "../../../host/driver/memory-storage.ts";
import { OfflineCluster } from "../../offline/testing/offline-cluster.ts";
import type { TabringStore } from "../store.ts";

const notes = (store: TabringStore) => store.bucket<string[]>("notes");

/** Three devices, whose disks hold back every record from now on, until `release` is called. */
async function slowDisks() {
  const cluster = await OfflineCluster.of(3);
  const [writer, reader] = [cluster.tabs[0]!.store, cluster.tabs[1]!.store];
  const list = notes(reader).live({});
  const shown: string[] = [];
  list.subscribe((entries) =>
    shown.push(entries.map(({ value, local }) => `${value.join()}${local ? "?" : ""}`).join()),
  );
  // By then the follower has chosen its own replica as the source of all values.
  await cluster.pass(5_000);
  let [release, fail] = [(): void => undefined, (_: Error): void => undefined];
  const released = new Promise<void>((resolve, reject) => ([release, fail] = [resolve, reject]));
  const commit = Reflect.get(MemoryStorage.prototype, "commit");
  const spy = vi.spyOn(MemoryStorage.prototype, "commit").mockImplementation(async function (
    this: MemoryStorage,
    ...all
  ) {
    if (all[0].some(({ store }) => store === "records" || store === "hints")) await released;
    return commit.apply(this, all);
  });
  onTestFinished(() => (release(), spy.mockRestore()));
  shown.length = 0;
  return { cluster, writer, reader, list, shown, release, fail };
}

test("a list shows another device's put as local before any disk has it, and the put still waits", async () => {
  const { cluster, writer, reader, shown, release } = await slowDisks();
  const answered = vi.fn();
  const putting = notes(writer).put("a", ["1"]).then(answered);
  await cluster.pass(50);
  expect([shown, answered.mock.calls, notes(reader).live("a").current]).toEqual([["1?"], [], undefined]);
  release();
  await cluster.during(putting);
  await cluster.pass(50);
  expect(shown).toEqual(["1?", "1"]);
});

test("a put that no disk stores leaves the list again", async () => {
  const { cluster, writer, shown, fail } = await slowDisks();
  const putting = notes(writer).put("a", ["1"], { w: 2 });
  putting.catch(() => undefined);
  await cluster.pass(50);
  fail(new Error("the disk is broken"));
  await expect(cluster.during(putting)).rejects.toThrow("disk");
  await cluster.pass(50);
  expect([shown[0], shown.at(-1)]).toEqual(["1?", ""]);
});

test("an update builds on a value that its list shows before the disk has it", async () => {
  const { cluster, writer, reader, list, release } = await slowDisks();
  const putting = notes(writer).put("a", ["1"]);
  await cluster.pass(50);
  const append = vi.fn((items: string[] = []) => [...items, "2"]);
  const updating = notes(reader).update("a", append);
  await cluster.pass(10);
  expect(list.current.map(({ value }) => value)).toEqual([["1", "2"]]);
  release();
  await cluster.during(Promise.all([putting, updating]));
  expect(append.mock.calls).toEqual([[["1"]]]);
  expect((await cluster.during(notes(writer).get("a"))).values).toEqual([["1", "2"]]);
});
