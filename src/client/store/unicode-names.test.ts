/** Every name that people type means the same in each of its Unicode spellings. */

import { describe, expect, onTestFinished, test, vi } from "vitest";
import * as Y from "yjs";
import type { Store, TableSettings } from "../api.ts";
import { files } from "../../files.ts";
import { liveQuery } from "../bindings/live-query.ts";
import { newSealKey } from "../../index.ts";
import { MemoryCluster } from "../../testing/memory-cluster.ts";
import { presence } from "../../presence.ts";
import { testCluster } from "../../testing.ts";
import { TabringProvider, deleteDocument } from "../../yjs.ts";
import { guestRoom, subscribed } from "./buckets/testing/guest-room.ts";

const [NFC, NFD] = ["Jos\u00e9", "Jose\u0301"];
const ORDERS = [
  [NFC, NFD],
  [NFD, NFC],
];

async function members(size = 2) {
  const cluster = await testCluster(size);
  onTestFinished(() => cluster.close());
  return { cluster, a: cluster.stores[0]!, b: cluster.stores.at(-1)! };
}

test("what was stored under both spellings of a bucket stays readable under each", async () => {
  const { a: store } = await members(1);
  const codec = { encode: (bytes: Uint8Array) => bytes, decode: (bytes: Uint8Array) => bytes };
  // The store's own `put` keeps the spelling of a key, as the buckets of 0.3.0 did.
  for (const [i, name] of [NFC, NFD].entries()) {
    await files(store, `files${i}`).put("a", new Blob([String(i)]));
    for (const { key, value } of await store.bucket(`files${i}`, { codec }).list())
      await store.put(`${name} files/${key}`, value);
    await store.put(`${name}/a`, new TextEncoder().encode(String(i)));
  }
  for (const [i, name] of [NFC, NFD].entries()) {
    expect((await store.bucket(name).get("a")).value).toBe(i);
    const own = files(store, `${name} files`, { autoCollect: false });
    expect(await (await own.get("a"))?.text()).toBe(String(i));
    expect(await own.collect({ retainMs: 0, abandonedAfterMs: 0 })).toMatchObject({ collected: 0 });
    const { version } = await own.put("a", new Blob(["new"]));
    expect(await own.list()).toMatchObject([{ version }]);
    await own.collect({ retainMs: 0 });
  }
});

/** Runs the call as 0.3.0 did, which kept every name as it was typed. */
function asTyped<Result>(call: () => Promise<Result>): Promise<Result> {
  const normalize = vi.spyOn(String.prototype, "normalize").mockImplementation(function (this: string) {
    return this;
  });
  return call().finally(() => normalize.mockRestore());
}

test.each([{}, { partitions: "auto" }] as const)("an item stored uncomposed stays addressable (%o)", async (more) => {
  const { a } = await members(1);
  await a.setTable("stock", { partition: "isbn", ...more });
  const stock = a.table<{ isbn: string; left?: number }>("stock");
  await asTyped(() => stock.put({ isbn: NFD, left: 1 }));
  await stock.update({ isbn: NFC }, { add: { left: 1 } });
  expect((await stock.scan()).items).toEqual([{ isbn: NFD, left: 2 }]);
});

test("a grant that was issued with an uncomposed scope covers both spellings", async () => {
  const { cluster, issue } = await guestRoom({ write: ["teams/{scope}/"] });
  const grant = await asTyped(() => issue({ scope: [NFD] }));
  const teams = (await cluster.add({ grant })).bucket("teams");
  await teams.put(`${NFD}/address`, "here");
  expect((await teams.get(`${NFC}/address`)).value).toBe("here");
});

describe.each(ORDERS)("%j and %j", (one, other) => {
  test("are one scope, whichever spelling a key is stored under", async () => {
    const { cluster, member, issue } = await guestRoom({ write: ["teams/{scope}/", `${one}/`] });
    const teamOf = async (scope: string) =>
      (await cluster.add({ grant: await issue({ scope: [scope] }) })).bucket("teams");
    const [first, second] = [await teamOf(one), await teamOf(other)];
    await member.bucket("teams", { keys: "exact" }).put(`${one}/old`, "stored");
    await first.put(`${one}/address`, "first");
    await second.update(`${other}/address`, (old) => `${String(old)}, second`);
    expect((await second.get(`${other}/old`)).value).toBe("stored");
    expect((await member.bucket("teams").list()).map(({ value }) => value).sort()).toEqual(["first, second", "stored"]);
    expect(cluster.stores.at(-1)!.can("write", `${other}/key`)).toBe(true);
  });

  test("are revoked together as users, and keep their persons", async () => {
    const { member, issue } = await guestRoom();
    expect((await issue({ user: one })).person).not.toBe((await issue({ user: other })).person);
    await member.revoke({ user: one });
    await expect(issue({ user: other })).rejects.toMatchObject({ reason: "revoked" });
  });

  test("are one bucket, with one set of settings", async () => {
    const { cluster, a, b } = await members();
    await a.setBucket(one, { policy: "siblings" });
    await a.setBucket(other, { policy: "last-write-wins" });
    await cluster.pass(3_000);
    expect(a.buckets()).toHaveLength(1);
    for (const value of ["1", "2"]) await a.put(`${one}/stored`, new TextEncoder().encode(value));
    expect((await a.get(`${one}/stored`)).siblings).toHaveLength(1);
    const live = subscribed(b.bucket(other).live());
    await a.bucket(one).put("new", 3);
    await b.bucket(other).update("new", (old) => Number(old) + 1);
    await b.bucket(other).put("stored", 5);
    await cluster.pass(1_000);
    for (const entries of [live.current, await a.bucket(one).list()])
      expect(entries.map(({ key, value }) => `${key} ${String(value)}`)).toEqual(["new 4", "stored 5"]);
    expect((await b.bucket(other).list({ after: "new", limit: 1 })).map(({ key }) => key)).toEqual(["stored"]);
    expect(await a.listBuckets()).toHaveLength(1);
  });

  test("are one bucket for an export, a restore and a rewind", async () => {
    const cluster = await MemoryCluster.of(1, "test", { w: 1, r: 1 }, { history: { [one]: { keepMs: 3_600_000 } } });
    const store = cluster.stores[0]!;
    onTestFinished(() => cluster.clock.during(store.close()));
    const valuesIn = async (name: string) => (await store.bucket(name).list()).map(({ value }) => value);
    const run = async (): Promise<void> => {
      await store.bucket(one).put("a", 1);
      await store.bucket(other).put("b", 2);
      await store.bucket("Josef").put("c", 3);
      const chunks: Uint8Array[] = [];
      for await (const chunk of store.export({ bucket: one })) chunks.push(chunk);
      const archive = Buffer.concat(chunks);
      await store.restore(archive, { bucket: other, into: "copy" });
      expect([await valuesIn("copy"), (await store.verifyArchive(archive)).records]).toEqual([[1, 2], 2]);
    };
    await cluster.clock.during(run());
    const at = cluster.clock.wall();
    await cluster.clock.pass(1_000);
    for (const key of ["a", "b"]) await cluster.clock.during(store.bucket(one).put(key, 0));
    await cluster.clock.during(store.rewind(other, at));
    expect(await cluster.clock.during(valuesIn(one))).toEqual([1, 2]);
  });

  test("are one room", async () => {
    const { cluster, a, b } = await members();
    const others = subscribed(presence(a, { is: "a" }, one).others);
    presence(b, { is: "b" }, other);
    await cluster.pass(3_000);
    expect(others.current).toHaveLength(1);
  });

  test("are one channel", async () => {
    const { cluster, a, b } = await members();
    const heard: unknown[] = [];
    b.channel(other).on((message) => heard.push(message));
    a.channel(one).send("hello");
    await cluster.pass(500);
    expect(heard).toEqual(["hello"]);
  });

  test("are one document", async () => {
    const { cluster, a, b } = await members();
    const open = async (store: Store, name: string) => {
      const provider = new TabringProvider(store, name, new Y.Doc());
      onTestFinished(() => provider.destroy());
      await provider.whenSynced;
      return provider.doc.getText();
    };
    const first = await open(a, one);
    first.insert(0, "a");
    await cluster.pass(3_000);
    const second = await open(b, other);
    second.insert(1, "b");
    await cluster.pass(3_000);
    expect([first.toJSON(), (await open(a, one)).toJSON()]).toEqual(["ab", "ab"]);
    await deleteDocument(b, other);
    await cluster.pass(3_000);
    expect((await open(a, one)).toJSON()).toBe("");
  });

  test("are one file", async () => {
    const { a, b } = await members();
    await files(a, "photos").put(one, new Blob(["hello"]));
    expect(await (await files(b, "photos").get(other))?.text()).toBe("hello");
  });

  test.each([undefined, newSealKey()])("are one bucket of files (seal: %#)", async (seal) => {
    const { cluster, a, b } = await members();
    const options = { autoCollect: false, ...(seal && { seal }) };
    const [first, second] = [files(a, one, options), files(b, other, options)];
    const texts = () => Promise.all([first, second].map(async (each) => (await each.get("a"))?.text()));
    const live = subscribed(first.live());
    await first.put("a", new Blob(["1"]));
    await first.put("b", new Blob(["1"]));
    await second.put("a", new Blob(["2"]));
    expect(await texts()).toEqual(["2", "2"]);
    await first.put("a", new Blob(["3"]));
    expect(await texts()).toEqual(["3", "3"]);
    expect((await second.list()).map(({ name, conflict }) => `${name} ${conflict}`)).toEqual(["a false", "b false"]);
    await cluster.pass(1_000);
    expect(live.current).toEqual([...(await second.list())]);
    for (const name of ["a", "b"]) await second.delete(name);
    expect([await texts(), [...(await first.list())]]).toEqual([[undefined, undefined], []]);
    await cluster.pass(3_000);
    expect(await second.collect({ retainMs: 0 })).toMatchObject({ collected: 4, bytes: 4 });
    expect(await a.bucket(one, { codec: { encode: () => new Uint8Array(), decode: () => 0 } }).list()).toHaveLength(0);
  });

  test.each<TableSettings["partitions"]>([undefined, "auto"])(
    "are one table key (partitions: %s)",
    async (partitions) => {
      const { cluster, a } = await members(1);
      const indexes = { city: { partition: "city" } };
      await a.setTable("names", { partition: "team", sort: "name", indexes, ...(partitions && { partitions }) });
      const names = a.table<{ team: string; name: string; city?: string; n?: number }>("names");
      const live = subscribed(liveQuery(a, "names", other));
      await cluster.pass(1_000);
      const keyIn = (spelling: string) => ({ team: spelling, name: spelling });
      expect((await names.put({ ...keyIn(one), city: one }, { if: "absent" })).written).toBe(true);
      expect((await names.put(keyIn(other), { if: "absent" })).written).toBe(false);
      await names.update(keyIn(other), { add: { n: 1 } });
      const item = { ...keyIn(NFC), city: one, n: 1 };
      expect((await names.get(keyIn(one))).item).toEqual(item);
      expect((await names.query(other, { from: other, to: other })).items).toEqual([item]);
      expect((await names.query(other, { index: "city" })).items).toEqual([item]);
      await cluster.pass(1_000);
      expect(live.current).toEqual([item]);
      await names.delete(keyIn(other));
      expect((await names.scan()).items).toEqual([]);
    },
  );
});
