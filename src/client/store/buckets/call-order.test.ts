/** No call destroys something because an argument was undefined, or because it ran later than it was made. */

import { afterAll, beforeAll, describe, expect, test } from "vitest";
import type { Bucket, Store } from "../../api.ts";
import { add, counter, record } from "../../../crdt.ts";
import { files } from "../../../files.ts";
import { testCluster } from "../../../testing.ts";
import { newSealKey } from "../access/secret.ts";
import { json } from "../json.ts";

type Note = Record<string, unknown>;

let cluster: Awaited<ReturnType<typeof testCluster>>;
let other: Store;
const stores = new Map<string, Store>();
let names = 0;
beforeAll(async () => {
  cluster = await testCluster(2);
  other = cluster.stores[1]!;
  await other.setRole("writer", { write: ["*/"] });
  const grant = await other.grant({ role: "writer", expiresMs: 3_600_000 });
  stores.set("member", cluster.stores[0]!);
  stores.set("light client", await cluster.add({ light: true }));
  stores.set("store without a cache", await cluster.add({ light: true, cache: false }));
  stores.set("guest", await cluster.add({ grant }));
}, 120_000);
afterAll(() => cluster.close());

const contentOf = async <Value>(bucket: Bucket<Value>) =>
  Object.fromEntries((await bucket.list()).map(({ key, value, values }) => [key, values ?? value]));
const INVALID = { name: "InvalidArgumentError" };

describe.each(["member", "light client", "store without a cache", "guest"])("in a %s", (kind) => {
  describe.each([
    ["plain values", {}],
    ["values with a codec", { codec: json() }],
    ["sealed values", { seal: newSealKey() }],
    ["records", record()],
  ])("with %s", (_, options) => {
    /** The store has read one of the keys that another device has written. */
    async function filled() {
      const name = `notes-${++names}`;
      const [notes, theirs] = [stores.get(kind)!, other].map((store) =>
        store.bucket<Note, Note>(name, options as never),
      );
      await theirs!.putMany(["gone", "known", "unknown"].map((key) => [key, { old: true }] as const));
      await notes!.get("known");
      await cluster.pass(100);
      return { notes: notes!, theirs: theirs! };
    }

    test("clear spares the puts that are called after it", async () => {
      const { notes, theirs } = await filled();
      const fresh = { known: { n: 1 }, unknown: { n: 2 }, added: { n: 3 } };
      const [{ deleted }] = await Promise.all([
        notes.clear(),
        notes.putMany(Object.entries(fresh)),
        notes.put("one", {}),
      ]);
      expect([deleted, await contentOf(theirs)]).toEqual([["gone", "known", "unknown"], { ...fresh, one: {} }]);
    });

    test("updates, creations and reads that are called after clear find the bucket empty", async () => {
      const { notes, theirs } = await filled();
      const [, got, list] = await Promise.all([
        notes.clear(),
        notes.get("gone"),
        notes.list({ prefix: "g" }),
        ...["known", "unknown"].map((key) => notes.update(key, (note) => ({ ...note, n: 1 }))),
        notes.create("added", { n: 2 }),
      ]);
      expect([got.value, list]).toEqual([undefined, []]);
      expect(await contentOf(theirs)).toEqual({ known: { n: 1 }, unknown: { n: 1 }, added: { n: 2 } });
    });

    test("clear deletes the puts that were called before it", async () => {
      const { notes, theirs } = await filled();
      await Promise.all([
        notes.put("one", {}),
        notes.putMany([["two", {}]]),
        notes.clear(),
        notes.put("three", {}),
        notes.clear(),
      ]);
      expect(await contentOf(theirs)).toEqual({});
    });
  });

  test("a counter starts again behind a clear", async () => {
    const name = `votes-${++names}`;
    await other.bucket(name, counter()).update("tea", add(5));
    await cluster.pass(100);
    const votes = stores.get(kind)!.bucket(name, counter());
    await Promise.all([votes.clear(), votes.update("tea", add(1))]);
    expect((await other.bucket(name, counter()).get("tea")).value?.total).toBe(1);
  });
});

describe.each([undefined, null] as never[])("an argument that is %s", (missing) => {
  test("does not make clear or live cover the whole bucket", async () => {
    const notes = other.bucket(`kept-${++names}`);
    await notes.put("a", 1);
    for (const call of [
      () => notes.clear({ prefix: missing }),
      () => notes.clear(missing),
      () => notes.deleteMany(missing),
    ])
      await expect(call()).rejects.toMatchObject(INVALID);
    expect(() => notes.live(missing)).toThrow("To follow the whole bucket, omit it.");
    expect(await contentOf(notes)).toEqual({ a: 1 });
    expect((await notes.clear()).deleted).toEqual(["a"]);
  });

  test("does not make a call cover all files", async () => {
    const photos = files(other, "photos");
    expect(() => photos.live(missing)).toThrow("To follow all files, omit it.");
    await expect(photos.collect({ prefix: missing, force: true })).rejects.toMatchObject(INVALID);
    await expect(photos.delete(missing)).rejects.toMatchObject(INVALID);
  });

  test("does not make a table's write unconditional", async () => {
    await other.setTable("seats", { partition: "id" });
    const [seats, key] = [other.table("seats"), { id: "a" }];
    const { version } = await seats.put({ ...key, by: "ada" });
    for (const condition of [{ version: missing }, { if: missing }])
      for (const call of [
        () => seats.delete(key, condition),
        () => seats.put(key, condition),
        () => other.transact([{ table: seats, delete: key, ...condition }]),
      ])
        await expect(call()).rejects.toMatchObject(INVALID);
    expect((await seats.delete(key, { version, if: undefined })).written).toBe(true);
  });
});

test("`after` and `prefix` take what a key argument takes, in either Unicode form", async () => {
  const [writer, reader] = [other, stores.get("store without a cache")!].map((store) => store.bucket("names"));
  await writer!.putMany(["1", "12", "2", "f", "é", "ü"].map((key) => [key, 0] as const));
  const keysOf = async (options: object) => (await reader!.list(options)).map(({ key }) => key);
  expect(await keysOf({ after: "é".normalize("NFD") })).toEqual(["ü"]);
  expect(await keysOf({ prefix: 1, after: 1 })).toEqual(["12"]);
  await expect(keysOf({ after: "\ud800" })).rejects.toMatchObject({ name: "InvalidKeyError" });
  const live = reader!.live({ after: "ü".normalize("NFD"), reverse: true, limit: 1 });
  expect((await live[Symbol.asyncIterator]().next()).value).toMatchObject([{ key: "é" }]);
});

test("paging continues after a key that is stored decomposed", async () => {
  const stored = ["é".normalize("NFD"), "f"];
  await other.bucket("decomposed", { keys: "exact" }).putMany(stored.map((key) => [key, 0] as const));
  const page = await stores.get("store without a cache")!.bucket("decomposed").list({ after: stored[0]! });
  expect(page.map(({ key }) => key)).toEqual(["f"]);
});

test("a table that is dropped and defined again has only the later writes, if no call is awaited", async () => {
  const store = stores.get("light client")!;
  await store.setTable("reset", { partition: "id" });
  const table = store.table("reset", {
    schema: { "~standard": { version: 1, validate: (value) => ({ value: value as Note }) } },
  });
  await Promise.all([
    table.update({ id: "old" }, { set: { n: 1 } }),
    store.dropTable("reset"),
    store.setTable("reset", { partition: "id" }),
    table.put({ id: "new" }),
  ]);
  expect((await table.scan()).items).toEqual([{ id: "new" }]);
});

test("a file that is put after its delete stays, if no call is awaited", async () => {
  const photos = files(stores.get("light client")!, "photos");
  await photos.put("a", new Blob(["old"]));
  await Promise.all([photos.delete("a"), photos.put("a", new Blob(["new"]))]);
  expect(await (await files(other, "photos").get("a"))?.text()).toBe("new");
});
