/** What works while one of two servers is down, and when the other may call its data complete. */

import { expect, onTestFinished, test } from "vitest";
import * as Y from "yjs";
import type { Store } from "../api.ts";
import { add, counter } from "../../crdt.ts";
import { files } from "../../files.ts";
import { MemoryCluster } from "../../testing/memory-cluster.ts";
import { testCluster } from "../../testing.ts";
import { TabringProvider, deleteDocument } from "../../yjs.ts";
import { verifyArchive } from "./backup/archive-source.ts";
import { notes, subscribed } from "./buckets/testing/guest-room.ts";

const QUORUM = { name: "QuorumError" };
const BYTES = Uint8Array.of(1);
const INCOMPLETE = { name: "IncompleteGatheringError" };

async function servers(count = 2, quorum = {}) {
  const cluster = await testCluster(count, { servers: count, partitions: 4, ...quorum });
  onTestFinished(() => cluster.close());
  const at = (index: number) => cluster.stores[index]!;
  const write = ["notes/", "photos/", "likes/{scope}"];
  await at(0).setRole("user", { write, documents: { write: ["text"] }, limits: { storedBytes: 1e6 } });
  await notes(at(0)).put("a", "tea");
  const stop = (index: number) =>
    at(index)
      .close()
      .then(() => cluster.pass(3_000));
  const start = (index: number) => cluster.restart(index).then(() => cluster.pass(3_000));
  const signIn = async (index: number) =>
    cluster.add({ grant: await at(index).grant({ role: "user", user: "ada", expiresMs: 3_600_000 }) });
  return { cluster, at, stop, start, signIn };
}

async function listed(store: Store) {
  const entries = await notes(store).list();
  return [entries.map(({ key }) => key).join(), entries.complete];
}

const exported = (store: Store, w?: number) =>
  verifyArchive(() => store.export({ partTimeoutMs: 2_000, ...(w && { w }) }));

test.each([0, 1])("with server %i down, lists are live, and clear and export work", async (down) => {
  const { cluster, at, stop, signIn } = await servers();
  const [guest, client, absent] = [await signIn(0), await cluster.add({ light: true }), at(down).status.node];
  const live = subscribed(notes(guest).live());
  await cluster.pass(1_000);
  await stop(down);
  expect(await notes(guest).put("b", "jam")).toMatchObject({ reached: false });
  expect([live.state, await listed(guest)]).toEqual(["live", ["a,b", true]]);
  for (const store of [at(1 - down), client])
    expect(await exported(store)).toMatchObject({ parts: Array(4).fill({ coversW: 2, unread: [absent] }) });
  await expect(exported(client, 1)).rejects.toMatchObject(INCOMPLETE);
  expect(await notes(guest).clear()).toEqual({ deleted: ["a", "b"], complete: true, reached: false });
});

test("only the server that stopped last is complete on its own, until the other has caught up", async () => {
  const { at, stop, start } = await servers();
  await stop(1);
  await notes(at(0)).put("b", "jam");
  await stop(0);
  await start(1);
  expect(await listed(at(1))).toEqual(["a", false]);
  await expect(exported(at(1))).rejects.toMatchObject(INCOMPLETE);
  await stop(1);
  await start(0);
  expect(await listed(at(0))).toEqual(["a,b", true]);
  await start(1);
  await stop(0);
  expect(await listed(at(1))).toEqual(["a,b", true]);
});

test("a server that has returned, but could not store what it missed, is not complete", async () => {
  const { cluster, at, stop, start } = await servers();
  await stop(1);
  await notes(at(0)).put("b", "jam");
  cluster.cut([0]);
  await start(1);
  at(1).faults.fillDisk(true);
  cluster.heal();
  await cluster.pass(10_000);
  await stop(0);
  expect(await listed(at(1))).toEqual(["a", false]);
  await expect(at(1).get("notes/b")).rejects.toMatchObject(QUORUM);
});

test("one of three servers is not complete", async () => {
  const { at, stop } = await servers(3);
  for (const index of [1, 2]) await stop(index);
  expect(await listed(at(0))).toEqual(["a", false]);
});

test.each([2, 3])("with one of %i servers down, users sign in, work, sign out and are removed", async (count) => {
  const { cluster, at, stop, signIn } = await servers(count);
  await stop(0);
  const server = at(1);
  await server.setRole("reader", { read: ["notes/"] });
  await server.addScopes("ada", ["flat"]);
  const ada = await signIn(1);
  await ada.bucket("likes", counter()).update("flat", add(1));
  const photos = files(ada, "photos");
  for (const name of ["cat", "dog"]) await photos.put(name, new Blob([name]));
  await photos.delete("dog");
  expect(await files(server, "photos").list()).toMatchObject([{ name: "cat" }]);
  expect(await (await files(server, "photos").get("cat"))?.text()).toBe("cat");
  const doc = new Y.Doc();
  const provider = new TabringProvider(ada, "text", doc);
  doc.getText().insert(0, "hello");
  await cluster.pass(10_000);
  expect([provider.isSynced, provider.unspread.current, ada.unspread.current]).toEqual([true, 0, 0]);
  provider.destroy();
  await ada.signOut();
  await deleteDocument(server, "text");
  expect(await server.usage()).toMatchObject({ complete: true });
  expect(await server.reclaim({ user: "ada" })).toMatchObject({ complete: true });
  expect(await server.removeScopes("ada", ["flat"])).toMatchObject({ scopes: [] });
});

test("an archive is restored into one of two servers, unless its bucket insists on two", async () => {
  const { at, stop } = await servers();
  const chunks: Uint8Array<ArrayBuffer>[] = [];
  for await (const chunk of at(0).export()) chunks.push(new Uint8Array(chunk));
  await stop(1);
  await notes(at(0)).delete("a");
  expect(await at(0).restore(new Blob(chunks))).toMatchObject({ broughtBack: 1 });
  await notes(at(0)).delete("a");
  await at(0).setBucket("notes", { w: 2 });
  await expect(at(0).restore(new Blob(chunks))).rejects.toThrow(/2/);
});

test.each([0, 1])("with server %i down, get, put and delete work and say so, until it returns", async (down) => {
  const { cluster, at, stop, start, signIn } = await servers();
  const stores = [at(1 - down), await signIn(0), await cluster.add({ light: true })];
  await stop(down);
  for (const store of stores) {
    // A reply makes a light client refresh its view.
    await notes(store).get("a");
    await cluster.pass(1_000);
    expect(await store.put("notes/raw", BYTES)).toMatchObject({ reached: false });
    const { values, context, reached } = await store.get("notes/raw");
    expect([values, reached]).toEqual([[BYTES], false]);
    expect(await store.delete("notes/raw", { context })).toMatchObject({ reached: false });
  }
  await start(down);
  for (const store of stores) expect(await store.put("notes/raw", BYTES)).toMatchObject({ report: { needed: 2 } });
});

test("a quorum of the call, the bucket or the cluster needs both servers", async () => {
  const { at, stop } = await servers();
  await at(0).setBucket("strict", { w: 2 });
  await stop(1);
  await expect(at(0).get("notes/a", { r: 2 })).rejects.toMatchObject(QUORUM);
  for (const options of [{ w: 2 }, { pw: 2 }, { dw: 2 }])
    await expect(at(0).put("notes/b", BYTES, options)).rejects.toMatchObject(QUORUM);
  await expect(at(0).put("strict/a", BYTES)).rejects.toMatchObject(QUORUM);
  await expect(at(0).bucket("notes", { offline: "fail" }).get("a")).rejects.toMatchObject(QUORUM);
  const other = await servers(2, { r: 1 });
  await other.stop(1);
  await expect(other.at(0).put("notes/b", BYTES)).rejects.toMatchObject(QUORUM);
});

test("one of two servers only counts unused uploads, even with force", async () => {
  const { at, stop, start } = await servers();
  const photos = files(at(0), "photos");
  for (const name of ["cat", "dog"]) await photos.put(name, new Blob([name]));
  await stop(1);
  await photos.delete("dog");
  const collect = () => photos.collect({ retainMs: 0, force: true });
  expect(await collect()).toEqual({ collected: 0, bytes: 0, waiting: 1, undecided: 0, reached: false });
  await start(1);
  expect(await collect()).toEqual({ collected: 1, bytes: 3, waiting: 0, undecided: 0 });
});

test.each(["joined", "returned"])("one of two servers rewinds, but not to before it %s", async (how) => {
  const cluster = new MemoryCluster("test", { partitions: 4 }, { history: { notes: { keepMs: 3_600_000 } } });
  onTestFinished(() => cluster.close());
  cluster.partsOf = (n) => ({ zone: `keeper:${n}`, isServer: true, device: undefined });
  const { clock } = cluster;
  const settled = <Result>(call: Promise<Result>) => clock.during(call).finally(() => clock.pass(10_000));
  const first = await cluster.open(1);
  const write = (value: string) => settled(notes(first).put("a", value)).then(() => clock.wall() - 1);
  if (how === "returned") await settled((await cluster.open(2)).close());
  const missed = await write("tea");
  await write("jam");
  const second = await cluster.open(2);
  const seen = await write("milk");
  await write("salt");
  const unread = [first.status.node];
  await settled(first.close());
  const rewind = (at: number, options = {}) =>
    clock.during(second.rewind("notes", at, { partTimeoutMs: 2_000, ...options }));
  await expect(rewind(missed)).rejects.toMatchObject(INCOMPLETE);
  await expect(rewind(seen, { w: 2 })).rejects.toMatchObject(INCOMPLETE);
  const report = await rewind(seen);
  expect(report).toMatchObject({ changed: 1, written: 1, unread });
  expect(report.coveredFrom).toBeGreaterThan(missed);
  expect(await clock.during(notes(second).get("a"))).toMatchObject({ value: "milk" });
});
