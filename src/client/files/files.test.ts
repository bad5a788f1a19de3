/** Tests `tabring/files` on in-memory clusters. */

import { afterEach, expect, test } from "vitest";
import { files } from "../../files.ts";
import { newSealKey } from "../store/access/secret.ts";
import { type TestCluster, testCluster } from "../../testing.ts";
import { CHUNK, blobOf, keysOf, printOf, suspendedAt, withoutRoom } from "./testing/file-world.ts";

let cluster: TestCluster;
afterEach(() => cluster.close());
const at = (index: number) => files(cluster.stores[index]!, "photos");
const chunkKeys = () => keysOf(cluster.stores[0]!, "$chunks/");
const BLOB = blobOf(3 * CHUNK + 1);
const NOW = { retainMs: 0, abandonedAfterMs: 0 };
const expectFile = async (got: Promise<Blob | undefined>, blob = BLOB) =>
  expect(await printOf(await got)).toBe(await printOf(blob));

async function suspendedPut(options = {}) {
  withoutRoom(cluster.stores[0]!);
  const { blob, stopped, resume } = suspendedAt(BLOB, 2 * CHUNK);
  const put = at(0).put("x", blob, options);
  put.catch(() => undefined);
  await stopped;
  await cluster.pass(1_000);
  return { put, resume };
}

test("a replaced file is collected automatically, and an equal file stays", async () => {
  cluster = await testCluster(3);
  for (const name of ["x", "y"]) await at(0).put(name, BLOB);
  await at(1).put("x", blobOf(0));
  await cluster.pass(700_000);
  expect(await chunkKeys()).toHaveLength(4);
  await expectFile(at(2).get("x"), blobOf(0));
  await expectFile(at(2).get("y"));
});

test("concurrent puts are a conflict, and collection keeps both", async () => {
  cluster = await testCluster(3);
  await Promise.all([at(0).put("x", BLOB), at(1).put("x", blobOf(9))]);
  await at(2).collect(NOW);
  expect(await at(2).list()).toMatchObject([{ name: "x", conflict: true }]);
  const versions = await at(2).versions("x");
  expect(versions).toHaveLength(2);
  for (const { version, size } of versions) await expectFile(at(2).get("x", { version }), size > 9 ? BLOB : blobOf(9));
});

test("a restarted writer resumes its upload", async () => {
  cluster = await testCluster(3);
  await suspendedPut();
  expect(await at(1).get("x")).toBeUndefined();
  // Chunks are read and hashed in real time, which the cluster's clock does not wait for.
  await expect.poll(chunkKeys, { timeout: 30_000 }).toHaveLength(2);
  withoutRoom(await cluster.restart(0));
  // An upload is resumed only if its witnesses are reachable.
  await cluster.pass(1_000);
  expect((await at(0).put("x", BLOB)).resumedBytes).toBe(2 * CHUNK);
  await expectFile(at(1).get("x"));
  expect(await chunkKeys()).toHaveLength(4);
});

test("a cancelled put leaves no chunks", async () => {
  cluster = await testCluster(3);
  const cancel = new AbortController();
  const { put, resume } = await suspendedPut({ signal: cancel.signal });
  cancel.abort();
  await expect(put).rejects.toMatchObject({ name: "AbortError" });
  resume();
  await expect.poll(chunkKeys, { timeout: 30_000 }).toEqual([]);
});

test.each([false, true])("a suspended upload survives its collection (partitioned: %s)", async (isCut) => {
  cluster = await testCluster(3);
  const { put, resume } = await suspendedPut();
  if (isCut) cluster.cut([0]);
  await cluster.pass(60_000);
  expect(await at(1).collect(NOW)).toMatchObject({ collected: 1 });
  resume();
  // The wait for witnesses is not a store call, so the clock does not skip it by itself.
  await Promise.all([put, cluster.pass(20_000)]);
  cluster.heal();
  await cluster.pass(120_000);
  await expectFile(at(2).get("x"));
});

test("a corrupt or missing chunk is a named error, and a restore repairs it", async () => {
  cluster = await testCluster(1);
  const store = cluster.stores[0]!;
  withoutRoom(store);
  await at(0).put("x", BLOB);
  const parts: Uint8Array<ArrayBuffer>[] = [];
  for await (const part of store.export()) parts.push(new Uint8Array(part));
  const key = `photos/${(await chunkKeys())[1]}`;
  await store.put(key, new Uint8Array(99), await store.get(key));
  await expect(at(0).get("x")).rejects.toMatchObject({ code: "corrupt-chunk", chunk: 1 });
  await store.delete(key, await store.get(key));
  const missing = expect(at(0).get("x")).rejects.toMatchObject({ code: "missing-chunk", chunk: 1 });
  await Promise.all([missing, cluster.pass(10_000)]);
  await store.restore(new Blob(parts));
  await expectFile(at(0).get("x"));
});

test("a guest puts a sealed file offline, and a read-only guest gets it", async () => {
  cluster = await testCluster(2);
  const [store, seal] = [cluster.stores[0]!, newSealKey()];
  const guest = async (role: string, rights: object) => {
    await store.setRole(role, rights);
    return cluster.add({ grant: await store.grant({ role, expiresMs: 3_600_000 }) });
  };
  const writer = await guest("writer", { write: ["photos/*/{self}/"] });
  const reader = files(await guest("reader", { read: ["photos/"] }), "photos", { seal });
  const [own, name] = [files(writer, "photos", { seal }), `${writer.status.person}/x`];
  await own.put(`${name}-online`, BLOB);
  cluster.cut([2]);
  await cluster.pass(20_000);
  expect(await own.put(name, BLOB)).toMatchObject({ local: true, reached: false });
  await expectFile(own.get(name));
  cluster.heal();
  await cluster.pass(60_000);
  await expectFile(reader.get(name));
  expect((await reader.list())[0]).toMatchObject({ name, author: writer.status.person });
  await expect(reader.put("y", BLOB)).rejects.toMatchObject({ code: "access" });
});

test("a collector that is cut off from a finished upload keeps its chunks", async () => {
  cluster = await testCluster(5, { n: 5, w: 4 });
  const { put, resume } = await suspendedPut();
  // With w = 4 these two can list, so only the witnesses stop them from retiring the upload.
  cluster.cut([1, 3]);
  await cluster.pass(20_000);
  resume();
  await put;
  expect(await at(1).collect(NOW)).toMatchObject({ collected: 0, undecided: 1 });
  cluster.heal();
  await cluster.pass(60_000);
  await expectFile(at(2).get("x"));
});
