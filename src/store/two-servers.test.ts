/** What works while one of two servers is down, and when the other may call its data complete. */

import { expect, onTestFinished, test } from "vitest";
import * as Y from "yjs";
import type { Store } from "../api.ts";
import { add, counter } from "../crdt.ts";
import { files } from "../files.ts";
import { testCluster } from "../testing.ts";
import { TabringProvider, deleteDocument } from "../yjs.ts";
import { verifyArchive } from "./backup/archive-source.ts";
import { notes, subscribed } from "./buckets/testing/guest-room.ts";

const INCOMPLETE = { name: "IncompleteGatheringError" };

async function servers(count = 2) {
  const cluster = await testCluster(count, { servers: count, partitions: 4 });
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
