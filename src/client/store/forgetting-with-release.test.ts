/** Whole stores of the recorded release 0.3.0, with their own codec and links, as members of a cluster that forgets. */

import { expect, onTestFinished, test } from "vitest";
import type { PutOptions } from "../api/requests.ts";
import { utf8Decode, utf8Encode } from "../../base/bytes.ts";
import { floorOf } from "../../core/dynamo/horizon/horizon.ts";
import { MemoryCluster, nodeId } from "../../memory-cluster.ts";
import { TabringStore } from "./store.ts";
import { version4 } from "../testing/recorded-release.ts";

const HORIZON_MS = 30_000;
/** Enough to become dormant, to be marked, to age and to be pruned. */
const FORGOTTEN_MS = 3 * HORIZON_MS;
const notes = (store: TabringStore) => store.bucket<string>("notes");

/** Node 1 is a keeping server. */
async function world() {
  const cluster = new MemoryCluster("mixed", {}, { dormantAfterMs: 5_000 });
  const { clock } = cluster;
  const unread: string[] = [];
  onTestFinished(() => cluster.close().then(() => expect(unread).toEqual([])));
  cluster.partsOf = (n) => (n === 1 ? { zone: "keeper:1", forgetAfterMs: HORIZON_MS } : {});
  const open = async (n: number, build: "old" | "new") => {
    cluster.buildOf = () => (build === "old" ? version4 : undefined);
    const store = await cluster.start(n);
    expect(store instanceof TabringStore).toBe(build === "new");
    store.on("refused", ({ error }) => unread.push(error.message));
    await clock.pass(15_000);
    return store;
  };
  const server = await open(1, "new");
  return {
    clock,
    server,
    open,
    floor: () => floorOf(server.inspector.view?.view),
    onDisk: (n: number) =>
      cluster.disks
        .get(n)!
        .recordKeys.all()
        .filter((key) => key.startsWith("notes/")),
    read: async (store: TabringStore, key: string) => (await clock.during(notes(store).get(key))).values,
    setAside: async () => (await clock.during(server.setAside())).map(({ key }) => key),
  };
}

test("a member of 0.3.0 joins, uses old values, and stops the floor until it is upgraded", async () => {
  const { clock, server, open, floor, onDisk, read, setAside } = await world();
  for (const key of ["kept", "gone", "again"]) await clock.during(notes(server).put(key, "first"));
  await clock.pass(FORGOTTEN_MS);
  const old = await open(2, "old");
  const stopped = floor();
  expect([stopped > 0, old.status.state, await read(old, "kept")]).toEqual([true, "online", ["first"]]);
  for (const key of ["gone", "again"]) await clock.during(notes(old).delete(key));
  await clock.pass(2 * HORIZON_MS);
  // The tombstone has markers by now, which the old build carries in its context.
  await clock.during(notes(old).update("again", () => "second"));
  await expect(clock.during(server.purge({ timeoutMs: 5_000 }))).rejects.toThrow(/older release/);
  expect([floor(), server.status.forgetting.blockedBy]).toEqual([stopped, [{ node: nodeId(2), why: "older" }]]);

  await clock.during(old.close());
  const upgraded = await open(2, "new");
  await clock.pass(2 * HORIZON_MS);
  for (const n of [1, 2]) expect(onDisk(n).sort()).toEqual(["notes/again", "notes/kept"]);
  expect([await read(upgraded, "again"), await read(upgraded, "kept")]).toEqual([["second"], ["first"]]);
  expect(await setAside()).toEqual([]);
});

test("a member of 0.3.0 that returns after the horizon catches up, and brings no deleted value back", async () => {
  const { clock, server, open, onDisk, read, setAside } = await world();
  let old = await open(2, "old");
  const tab = await open(3, "new");
  for (const key of ["kept", "gone", "changed", "marked"]) await clock.during(notes(old).put(key, "first"));
  await clock.during(notes(old).delete("marked"));
  await clock.pass(15_000);
  await clock.during(old.close());
  await clock.during(notes(tab).delete("gone"));
  await clock.during(notes(tab).update("changed", () => "second"));
  await clock.pass(FORGOTTEN_MS);
  expect(onDisk(1)).not.toContain("notes/gone");

  old = await open(2, "old");
  await clock.pass(HORIZON_MS);
  await clock.during(notes(old).put("new", "third"));
  const all = (store: TabringStore) => Promise.all(["kept", "changed", "new"].map((key) => read(store, key)));
  for (const store of [old, tab, server]) expect(await all(store)).toEqual([["first"], ["second"], ["third"]]);
  for (const store of [old, tab, server]) {
    expect(await read(store, "gone")).toEqual([]);
    const listed = await clock.during(notes(store).list());
    expect(listed.map(({ key }) => key)).toEqual(["changed", "kept", "new"]);
  }
  expect([old.status.state, await setAside()]).toEqual(["online", ["notes/gone"]]);

  await clock.during(old.close());
  old = await open(2, "new");
  await clock.pass(2 * HORIZON_MS);
  for (const n of [1, 2, 3]) expect(onDisk(n)).not.toContain("notes/gone");
  expect([await read(old, "gone"), await setAside()]).toEqual([[], ["notes/gone"]]);
});

test("a member of 0.3.0 catches up if the values that are set aside had replaced one that is still live", async () => {
  const { clock, server: first, open } = await world();
  let old = await open(2, "old");
  const put = (store: TabringStore, text: string, options?: PutOptions) =>
    clock.during(store.put("key", utf8Encode(text), { ...options, w: 1 }));
  const read = async (store: TabringStore) => (await clock.during(store.get("key"))).values.map(utf8Decode);
  const { context } = await put(first, "live");
  await clock.pass(5_000);
  await clock.during(first.close());
  for (const text of ["one", "two"]) await put(old, text, { context });
  await clock.during(old.close());
  const server = await open(1, "new");
  const tab = await open(3, "new");
  await clock.pass(FORGOTTEN_MS);

  old = await open(2, "old");
  await clock.pass(HORIZON_MS);
  const setAside = (await clock.during(server.setAside())).map(({ key }) => key);
  expect([old.status.state, setAside]).toEqual(["online", ["key", "key"]]);
  for (const store of [old, tab, server]) expect(await read(store)).toEqual(["live"]);
  await put(old, "next", { context: (await clock.during(old.get("key"))).context });
  expect(await read(server)).toEqual(["next"]);
});
