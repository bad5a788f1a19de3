/** Tests the cache and the outbox on real in-memory nodes: the data that a page shows must stay usable offline. */

import { describe, expect, test } from "vitest";
import type { Entry } from "../api.ts";
import { utf8Encode } from "../../base/bytes.ts";
import { IncompleteListError, NotReadyError, OperationReusedError } from "../../base/errors.ts";
import { OutboxFullError, QuorumError, StorageError, TooManySiblingsError } from "../../base/errors.ts";
import { MemoryDevice } from "../../host/driver/device-disk.ts";
import { json } from "../store/json.ts";
import { OfflineCluster, type Tab } from "./testing/offline-cluster.ts";
import { savedKeys } from "./testing/saved-records.ts";
import { OUTBOX_BYTES_MAX } from "./outbox.ts";
import { SAVED_LIMITS } from "./shared-records.ts";

const notes = ({ store }: Tab) => store.bucket<string>("notes");
const valuesOf = (entries: readonly Entry<string>[]) => entries.map(({ value }) => value);
const namesOn = ({ device }: Tab, start: string) => [...device!.values.keys()].filter((name) => name.startsWith(start));

function shown(tab: Tab) {
  const live = notes(tab).live();
  live.subscribe(() => undefined);
  return live;
}

/** Three members, and a light client with a cache that has read the note "a" and is now offline. */
async function offlinePhone() {
  const cluster = await OfflineCluster.of(3);
  const [member, phone] = [cluster.tabs[0]!, await cluster.light()];
  await cluster.during(notes(member).put("a", "tea"));
  await cluster.during(notes(phone).get("a"));
  await cluster.setOffline(phone, true);
  return { cluster, during: cluster.during, member, phone };
}

test.each(["member", "light client"])(
  "an offline %s edits 30 entries, reloads, and delivers each once",
  async (role) => {
    const cluster = await OfflineCluster.of(6);
    const { during } = cluster;
    const [other, tab] = [cluster.tabs[0]!, role === "member" ? cluster.tabs[5]! : await cluster.light()];
    const keys = Array.from({ length: 30 }, (_, i) => `card-${10 + i}`);
    await during(Promise.all(keys.map((key) => notes(other).put(key, key))));
    const before = shown(tab);
    await cluster.pass(1_000);
    await cluster.setOffline(tab, true);
    const append = (text: string) =>
      during(Promise.all(keys.map((key) => notes(tab).update(key, (old) => old + text))));
    expect((await append("+1")).map(({ result }) => result.reached)).toEqual(keys.map(() => false));
    expect(valuesOf(before.current)).toEqual(keys.map((key) => `${key}+1`));

    await cluster.reload(tab);
    const after = shown(tab);
    expect(valuesOf(after.current)).toEqual(keys.map((key) => `${key}+1`));
    expect(tab.store.unspread.current).toBe(30);
    await append("+2");
    expect(valuesOf(await during(notes(tab).list()))).toEqual(keys.map((key) => `${key}+1+2`));
    expect([after.state, tab.store.unspread.current]).toEqual(["offline", 30]);

    await cluster.setOffline(tab, false, 60_000);
    expect([after.state, tab.store.unspread.current, namesOn(tab, "outbox/")]).toEqual(["live", 0, []]);
    expect(after.current.map(({ value, local }) => [value, local])).toEqual(
      keys.map((key) => [`${key}+1+2`, undefined]),
    );
    for (const key of keys) {
      const { values, siblings } = await during(notes(other).get(key, { r: 3 }));
      expect([values, siblings[0]!.dots.length]).toEqual([[`${key}+1+2`], 1]);
    }
  },
);

describe("the cache", () => {
  test("marks its results as local, and does not count toward a quorum", async () => {
    const { during, phone } = await offlinePhone();
    const local = { reached: false, local: true, report: { answered: [] } };
    expect(await during(notes(phone).get("a"))).toMatchObject({ value: "tea", ...local });
    expect(await during(notes(phone).get("unknown"))).toMatchObject({ value: undefined, ...local });
    expect(await during(notes(phone).list())).toMatchObject([{ key: "a", local: true }]);
    expect(await during(notes(phone).put("b", "milk"))).toMatchObject(local);
  });

  test("never serves a request with an explicit quorum, or a bucket that fails offline", async () => {
    const { cluster, during, member, phone } = await offlinePhone();
    const strict = phone.store.bucket<string>("notes", { pw: 2 });
    for (const call of [
      () => notes(phone).get("a", { r: 1 }),
      () => notes(phone).get("a", { pr: 1 }),
      () => notes(phone).put("a", "milk", { w: 2 }),
      () => notes(phone).put("a", "milk", { dw: 1 }),
      () => strict.update("a", () => "milk"),
      () => phone.store.bucket("notes", { codec: json() }).get("a"),
      () => phone.store.put("notes/a", utf8Encode("1")),
    ])
      await expect(during<unknown>(call())).rejects.toThrow(QuorumError);
    await expect(during(strict.list())).rejects.toThrow(IncompleteListError);

    await during(member.store.setBucket("notes", { pw: 2 }));
    await cluster.setOffline(phone, false, 40_000);
    await cluster.setOffline(phone, true);
    await cluster.reload(phone);
    await expect(during(notes(phone).put("a", "milk"))).rejects.toThrow(NotReadyError);
    expect(phone.store.unspread.current).toBe(0);
  });

  test("does not serve requests if the browser has never met the cluster", async () => {
    const cluster = await OfflineCluster.of(1);
    const phone = await cluster.light(new MemoryDevice(), true);
    await expect(cluster.during(notes(phone).put("a", "tea"))).rejects.toThrow(NotReadyError);
  });

  test("is disabled on a light client without the cache option", async () => {
    const cluster = await OfflineCluster.of(2);
    const phone = await cluster.light(null);
    await cluster.during(notes(phone).put("a", "tea"));
    await cluster.setOffline(phone, true);
    await expect(cluster.during(notes(phone).get("a"))).rejects.toThrow(QuorumError);
    await expect(cluster.during(notes(phone).put("a", "milk"))).rejects.toThrow(QuorumError);
  });

  test("evicts the least recently used records when it reaches its limit", async () => {
    const cluster = await OfflineCluster.of(1);
    const phone = await cluster.light();
    const count = SAVED_LIMITS.bytes / 2 ** 20 + 2;
    for (let i = 0; i < count; i++) {
      await cluster.during(notes(phone).put(`${i}`, "x".repeat(2 ** 20 - 2), { w: 1 }));
      await cluster.during(notes(phone).get("0"));
    }
    await cluster.pass(20_000);
    const cached = savedKeys(phone.device).map((name) => Number.parseInt(name.slice("notes/".length)));
    expect(cached.sort((a, b) => a - b)).toEqual([0, ...Array.from({ length: count - 4 }, (_, i) => i + 4)]);
  });

  test("drops a corrupt record, and keeps the others", async () => {
    const { cluster, during, phone } = await offlinePhone();
    phone.device!.values.set("cache/notes/b\0", { record: new Uint8Array(9), usedAt: 0 });
    await cluster.reload(phone);
    expect(valuesOf(await during(notes(phone).list()))).toEqual(["tea"]);
    await cluster.pass(2_000);
    expect([savedKeys(phone.device), namesOn(phone, "cache/")]).toEqual([["notes/a"], []]);
  });

  test("still serves records that the ring lost by continuing without their holders", async () => {
    const cluster = await OfflineCluster.of(6, { copyBytesMax: 0 });
    const [tab, ...others] = cluster.tabs as [Tab, ...Tab[]];
    const keys = Array.from({ length: 12 }, (_, i) => `${10 + i}`);
    await cluster.during(Promise.all(keys.map((key) => notes(tab).put(key, key))));
    await cluster.setOffline(tab, true);
    await cluster.during(tab.store.goOnWithout(others.map(({ store }) => store.status.node)));
    await cluster.pass(20_000);
    const entries = await cluster.during(notes(tab).list());
    expect(valuesOf(entries)).toEqual(keys);
    expect(new Set(entries.map(({ local }) => local))).toEqual(new Set([true, undefined]));
  });
});

test("a member that is offline until it has declared all others dormant still shows and edits its page", async () => {
  const cluster = await OfflineCluster.of(6);
  const [other, tab] = [cluster.tabs[0]!, cluster.tabs[5]!];
  const keys = Array.from({ length: 12 }, (_, i) => `${10 + i}`);
  await cluster.during(Promise.all(keys.map((key) => notes(other).put(key, key))));
  await cluster.during(notes(tab).list());
  await cluster.setOffline(tab, true, 90_000);
  await cluster.reload(tab);
  await cluster.pass(1_000);
  expect(tab.store.status.members).toBe(1);
  await cluster.during(Promise.all(keys.map((key) => notes(tab).update(key, (old) => `${old}!`))));
  await cluster.setOffline(tab, false, 70_000);
  const entries = await cluster.during(notes(other).list());
  expect(entries).toMatchObject(keys.map((key) => ({ value: `${key}!`, conflict: false })));
  expect(tab.store.unspread.current).toBe(0);
});

test("a second tab whose first one closes before it has copied anything reads, updates and deletes", async () => {
  const cluster = await OfflineCluster.of(1);
  const { during, memory } = cluster;
  const first = cluster.tabs[0]!;
  await during(Promise.all(["a", "b", "c"].map((key) => notes(first).put(key, key))));
  await cluster.pass(1_000);
  memory.devices.set(2, first.device!);
  const second = await memory.start(2);
  while (second.status.state !== "joining") await cluster.pass(1);
  await first.store.close();
  const bucket = second.bucket<string>("notes");
  expect(await during(bucket.get("a"))).toMatchObject({ value: "a", reached: false, local: true });
  expect((await during(bucket.update("b", (old) => `${old}!`))).value).toBe("b!");
  await during(bucket.delete("c"));
  expect(await during(bucket.get("unknown"))).toMatchObject({ value: undefined, reached: false });
  await cluster.reload(first);
  await cluster.pass(60_000);
  expect(await during(notes(first).list())).toMatchObject([{ value: "a" }, { value: "b!", conflict: false }]);
  expect(second.unspread.current).toBe(0);
});

describe("the outbox", () => {
  test("keeps one entry for successive writes to a key, and the last one wins", async () => {
    const { cluster, during, member, phone } = await offlinePhone();
    await during(Promise.all([notes(phone).put("a", "1"), notes(phone).delete("a"), notes(phone).put("a", "3")]));
    await during(notes(phone).create("b", "new"));
    await during(notes(phone).delete("b"));
    expect(phone.store.unspread.current).toBe(2);
    await cluster.setOffline(phone, false);
    expect(await during(notes(member).list())).toMatchObject([{ key: "a", value: "3", conflict: false }]);
  });

  test("is shared by two tabs, and the open one delivers the closed tab's entries", async () => {
    const { cluster, during, member, phone } = await offlinePhone();
    const second = await cluster.light(phone.device, true);
    const live = shown(second);
    await during(notes(phone).update("a", (old) => `${old}+1`));
    expect([valuesOf(live.current), second.store.unspread.current]).toEqual([["tea+1"], 1]);
    await during(notes(second).update("a", (old) => `${old}+2`));
    await during(notes(phone).put("b", "milk"));
    await phone.store.close();
    await cluster.setOffline(second, false);
    expect(await during(notes(member).list())).toMatchObject([
      { value: "tea+1+2", conflict: false },
      { value: "milk" },
    ]);
    expect([second.store.unspread.current, namesOn(second, "outbox/")]).toEqual([0, []]);
  });

  test("is not shared with a tab isolated by faults.cutOff() until the partition heals", async () => {
    const { cluster, during, phone } = await offlinePhone();
    const second = await cluster.light(phone.device, true);
    second.store.faults.cutOff();
    await during(Promise.all([notes(phone).put("a", "milk"), notes(second).put("b", "bread")]));
    const counts = () => [phone, second].map(({ store }) => store.unspread.current);
    expect([counts(), (await during(notes(second).get("a"))).value]).toEqual([[1, 1], "tea"]);
    second.store.faults.heal();
    await cluster.pass(100);
    expect(counts()).toEqual([2, 2]);
  });

  test("does not resurrect a write that is resent after it was replaced", async () => {
    const { cluster, during, member, phone } = await offlinePhone();
    await during(notes(phone).put("a", "milk"));
    const copy = new MemoryDevice();
    for (const [name, value] of phone.device!.values) copy.values.set(name, value);
    await cluster.setOffline(phone, false);
    await during(notes(member).update("a", (old) => `${old} and honey`));
    const restored = await cluster.light(copy);
    await cluster.pass(5_000);
    expect(restored.store.unspread.current).toBe(0);
    expect((await during(notes(member).get("a"))).values).toEqual(["milk and honey"]);
  });

  test.each(["closes", "crashes"])("keeps a write whose tab %s while the links are unresponsive", async (end) => {
    const cluster = await OfflineCluster.of(3);
    const phone = await cluster.light();
    await cluster.during(notes(phone).get("a"));
    await cluster.setOffline(phone, true, 0);
    notes(phone)
      .put("a", "tea")
      .catch(() => undefined);
    await cluster.pass(end === "closes" ? 1 : 200);
    if (end === "closes") await phone.store.close();
    const left = new MemoryDevice();
    for (const [name, value] of phone.device!.values) left.values.set(name, value);
    expect((await cluster.light(left)).store.unspread.current).toBe(end === "closes" ? 0 : 1);
    await cluster.pass(10_000);
    expect((await cluster.during(notes(cluster.tabs[0]!).get("a"))).values).toEqual(["tea"]);
  });

  test("withdraws a write that its caller has aborted", async () => {
    const cluster = await OfflineCluster.of(3);
    const phone = await cluster.light();
    await cluster.during(notes(phone).get("a"));
    await cluster.setOffline(phone, true, 0);
    const stop = new AbortController();
    const writing = notes(phone).put("a", "tea", { signal: stop.signal });
    await cluster.pass(500);
    expect(namesOn(phone, "drafts/")).toHaveLength(1);
    stop.abort(new Error("stopped"));
    await expect(writing).rejects.toThrow("stopped");
    await cluster.pass(500);
    expect([namesOn(phone, "drafts/"), namesOn(phone, "outbox/")]).toEqual([[], []]);
  });

  test("accepts a retry of the same write, and rejects a different write with its id", async () => {
    const { during, phone } = await offlinePhone();
    const options = { operation: "1".repeat(32) };
    for (let i = 0; i < 2; i++) await during(notes(phone).put("a", "milk", options));
    await expect(during(notes(phone).put("a", "bread", options))).rejects.toThrow(OperationReusedError);
    expect((await during(notes(phone).get("a"))).siblings).toMatchObject([{ dots: [{ counter: 1 }] }]);
  });

  test("does not let a late write replace a newer one under last-write-wins", async () => {
    const { cluster, during, member, phone } = await offlinePhone();
    await during(member.store.setBucket("notes", { policy: "last-write-wins" }));
    await during(notes(phone).put("a", "older"));
    await cluster.pass(60_000);
    await during(notes(member).put("a", "newer"));
    await cluster.setOffline(phone, false, 40_000);
    expect([phone.store.unspread.current, (await during(notes(member).get("a"))).value]).toEqual([0, "newer"]);
  });

  test("refuses a write when it is full, and keeps the others", async () => {
    const { cluster, during, member, phone } = await offlinePhone();
    const [large, count] = ["x".repeat(2 ** 20 - 100), OUTBOX_BYTES_MAX / 2 ** 20];
    const puts = Array.from({ length: count + 1 }, (_, i) => notes(phone).put(`${i}`, large));
    const outcomes = await during(Promise.allSettled(puts));
    expect(outcomes.filter(({ status }) => status === "rejected")).toEqual([
      { status: "rejected", reason: expect.any(OutboxFullError) as unknown },
    ]);
    // A write that replaces an outbox entry needs no extra room.
    for (let i = 0; i < count; i++) await during(notes(phone).put(`${i}`, i === 0 ? large : "small"));
    await cluster.setOffline(phone, false);
    expect(await during(notes(member).list())).toHaveLength(count + 1);
  });

  test("rejects a write that a full disk refuses, and evicts the cache to make room", async () => {
    const { cluster, during, member, phone } = await offlinePhone();
    const live = shown(phone);
    await during(notes(phone).put("b", "saved"));
    phone.device!.isFull = true;
    await expect(during(notes(phone).put("b", "refused"))).rejects.toThrow(StorageError);
    expect([valuesOf(live.current), savedKeys(phone.device)]).toEqual([["tea", "saved"], []]);
    await cluster.setOffline(phone, false);
    expect(await during(notes(phone).put("c", "online"))).toMatchObject({ reached: true });
    expect(valuesOf(await during(notes(member).list()))).toEqual(["tea", "saved", "online"]);
    expect(namesOn(phone, "outbox/")).toEqual([]);
  });

  test("reports a rejected entry, delivers the others, and lets a later write replace it", async () => {
    const { cluster, during, member, phone } = await offlinePhone();
    await during(Promise.all([notes(phone).put("full", "mine"), notes(phone).put("b", "milk")]));
    for (let i = 0; i < 100; i++) await member.store.put("notes/full", utf8Encode(`"${i}"`), { w: 1 });
    const reported: unknown[] = [];
    phone.store.on("undeliverable", (event) => reported.push(event));
    await cluster.setOffline(phone, false, 100_000);
    expect(reported).toEqual([{ key: "notes/full", error: expect.any(TooManySiblingsError) as unknown }]);
    expect([phone.store.unspread.current, (await during(notes(member).get("b"))).value]).toEqual([1, "milk"]);
    expect((await during(notes(phone).get("full"))).values).toContain("mine");
    expect(await during(notes(phone).put("full", "merged"))).toMatchObject({ reached: true, siblings: 1 });
    expect(phone.store.unspread.current).toBe(0);
  });

  test("counts the writes of a single-node cluster after a reload, until a second node has them", async () => {
    const cluster = await OfflineCluster.of(1);
    const tab = cluster.tabs[0]!;
    for (const key of ["a", "a", "b"]) await cluster.during(notes(tab).put(key, "tea"));
    await cluster.reload(tab);
    expect(tab.store.unspread.current).toBe(2);
    await cluster.memory.open(2);
    await cluster.pass(40_000);
    expect(tab.store.unspread.current).toBe(0);
  });
});

describe("where tombstones are reaped", () => {
  const isReaped = async ({ during }: OfflineCluster, { store }: Tab, key: string) =>
    (await during(store.get(`notes/${key}`, { r: 3 }))).clock.length === 0;

  test("a cached record does not resurrect a deleted value", async () => {
    const cluster = await OfflineCluster.of(3, { reapAfterMs: 1_000 });
    const [member, phone] = [cluster.tabs[0]!, await cluster.light()];
    for (const key of ["read", "listed", "rewritten"]) await cluster.during(notes(member).put(key, "old"));
    await cluster.during(notes(phone).list());
    await phone.store.close();
    for (const key of ["read", "listed", "rewritten"]) await cluster.during(notes(member).delete(key));
    await cluster.pass(120_000);
    expect(await isReaped(cluster, member, "rewritten")).toBe(true);
    await cluster.during(notes(member).put("rewritten", "new"));
    await cluster.reload(phone);
    expect((await cluster.during(notes(phone).get("read"))).values).toEqual([]);
    const live = shown(phone);
    expect(valuesOf(live.current)).toEqual(["old", "old"]);
    await cluster.pass(1_000);
    expect(live.current).toMatchObject([{ value: "new", conflict: false }]);
    expect(savedKeys(phone.device)).toHaveLength(1);
  });

  test.each(["member", "light client"])("a %s's old outbox entry resurrects no deleted value", async (role) => {
    const cluster = await OfflineCluster.of(4, { reapAfterMs: 1_000 });
    const [member, tab] = [cluster.tabs[0]!, role === "member" ? cluster.tabs[3]! : await cluster.light()];
    await cluster.setOffline(tab, true);
    await cluster.during(notes(tab).put("a", "tea"));
    await cluster.pass(1_000);
    const copy = new MemoryDevice();
    for (const [name, value] of tab.device!.values) copy.values.set(name, value);
    await cluster.setOffline(tab, false, 40_000);
    await cluster.during(notes(member).delete("a"));
    await cluster.pass(120_000);
    expect(await isReaped(cluster, member, "a")).toBe(role === "member");
    const restored = await cluster.light(copy);
    await cluster.pass(200_000);
    expect((await cluster.during(notes(member).get("a"))).values).toEqual([]);
    expect((await cluster.during(notes(restored).get("a"))).values).toEqual([]);
  });
});
