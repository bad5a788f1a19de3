/** A server shares its thread with the application's routes, which a long call must not hold up. */

import { mkdtemp, rm } from "node:fs/promises";
import { tmpdir } from "node:os";
import { join } from "node:path";
import { expect, onTestFinished, test, vi } from "vitest";
import { z } from "zod";
import { actors } from "../../src/client/bindings/page-actors.ts";
import { record } from "../../src/crdt.ts";
import { json } from "../../src/client/store/json.ts";
import { startServer } from "../../src/server/store-server.ts";

async function serverStore() {
  const dataFolder = await mkdtemp(join(tmpdir(), "tabring-bulk-"));
  onTestFinished(() => rm(dataFolder, { recursive: true }));
  const server = await startServer({ port: 0, dataFolder, capacity: 1 });
  onTestFinished(() => server.close());
  await server.store.ready();
  return server.store;
}

const keys = Array.from({ length: 400 }, (_, i) => `${i}`);

test("concurrent bulk calls start only a few requests in each turn of the event loop", async () => {
  let [decoded, most] = [0, 0];
  const codec = { ...json<string>(), decode: (bytes: Uint8Array) => (decoded++, json<string>().decode(bytes)) };
  const notes = (await serverStore()).bucket("notes", { codec });
  await notes.putMany(keys.map((key) => [key, key] as const));
  const count = () => void ([most, decoded, turn] = [Math.max(most, decoded), 0, setImmediate(count)]);
  let turn: NodeJS.Immediate = setImmediate(count);
  onTestFinished(() => clearImmediate(turn));
  for (const read of await Promise.all([notes.getMany(keys), notes.getMany(keys)]))
    expect(read.map(({ value }) => value)).toEqual(keys);
  expect(Math.max(most, decoded)).toBeLessThanOrEqual(4);
});

test.for([false, true])("an import is validated over several tasks, before any write (records: %s)", async (is) => {
  const validated = new Set<string>();
  const schema = z.object({ key: z.string().refine((key) => validated.add(key) && key !== "399") });
  const notes = (await serverStore()).bucket("notes", { ...(is && record<{ key: string }>()), schema });
  const importing = notes.putMany(keys.map((key) => [key, { key }] as const));
  while (validated.size === 0) await new Promise(setImmediate);
  expect(validated.size).toBeLessThan(keys.length);
  await expect(importing).rejects.toMatchObject({ name: "SchemaError" });
  await notes.put("0", { key: "later" });
  expect(await notes.list()).toMatchObject([{ value: { key: "later" } }]);
});

test.for([false, true])("a large import has the values of its call, and keeps its order (records: %s)", async (is) => {
  const notes = (await serverStore()).bucket<{ tags: string[] }>("notes", is ? record() : ({ codec: null } as object));
  const value = { tags: ["imported"] };
  const calls: unknown[] = [notes.put("397", { tags: ["earlier"] }), notes.putMany(keys.map((key) => [key, value]))];
  value.tags[0] = "later";
  calls.push(notes.put("399", value));
  const read = await notes.getMany(["397", "398", "399"]);
  expect(read.map(({ values }) => values.flatMap(({ tags }) => tags))).toEqual([["imported"], ["imported"], ["later"]]);
  await Promise.all(calls);
});

test.for(["putMany", "put"])("%s keeps a field whose change a list shows only after the call", async (call) => {
  const store = await serverStore();
  const notes = store.bucket("notes", record<{ title: string; done: boolean }>());
  const all = (value: { title: string; done: boolean }) => keys.map((key) => [key, value] as const);
  await notes.put("399", { title: "old", done: false });
  const { context, siblings } = await store.get("notes/399");
  const list = notes.live({ prefix: "399" });
  onTestFinished(list.subscribe(() => {}));
  await expect.poll(() => list.state).toBe("live");
  const [edited, done] = [
    Buffer.from(siblings[0]!.value!).toString().replace("old", "new"),
    { title: "old", done: true },
  ];
  await Promise.all([
    store.put("notes/399", Buffer.from(edited), { context }),
    // This leaves the record as it is, and makes the next call wait.
    notes.putMany(all({ title: "old", done: false })),
    call === "put" ? notes.put("399", done) : notes.putMany(all(done)),
  ]);
  expect((await notes.get("399")).value).toEqual({ title: "new", done: true });
});

test("an import's invalid key rejects the import, and not the call behind it", async () => {
  const notes = (await serverStore()).bucket("notes");
  const importing = notes.putMany([...keys, "\ud800"].map((key) => [key, "imported"]));
  await Promise.all([expect(importing).rejects.toMatchObject({ name: "InvalidKeyError" }), notes.put("0", "later")]);
  expect(await notes.list()).toMatchObject([{ value: "later" }]);
});

test("an import does not replace a version that an earlier get returns after the call", async () => {
  const store = await serverStore();
  const notes = store.bucket("notes");
  const { context } = await notes.put("399", "seen");
  await store.put("notes/399", Buffer.from('"unseen"'), { context });
  await Promise.all([notes.get("399"), notes.putMany(keys.map((key) => [key, "imported"]))]);
  expect(new Set((await notes.get("399")).values)).toEqual(new Set(["unseen", "imported"]));
});

test.for([
  { name: "WrongKindError", stored: "[]", text: "small" },
  { name: "ValueTooLargeError", stored: undefined, text: "x".repeat(1_048_560) },
])("an import of records writes nothing if its last row ends in a $name", async ({ name, stored, text }) => {
  const store = await serverStore();
  const notes = store.bucket("notes", record<{ text: string }>());
  if (stored !== undefined) await store.put("notes/last", Buffer.from(stored));
  const entries = [...keys.map((key) => [key, { text: key }] as const), ["last", { text }] as const];
  await expect(notes.putMany(entries)).rejects.toMatchObject({ name });
  expect((await notes.getMany(keys)).flatMap(({ values }) => values)).toEqual([]);
});

test("an import computes new records as it writes them, and only a few at a time", async () => {
  const store = await serverStore();
  const notes = store.bucket("notes", record<{ text: string }>());
  const list = store.bucket("notes").live();
  const computed = vi.spyOn(actors, "next");
  onTestFinished(() => computed.mockRestore());
  let computedAtFirstRow: number | undefined;
  onTestFinished(
    list.subscribe((rows) => void (rows.length > 0 && (computedAtFirstRow ??= computed.mock.calls.length))),
  );
  await expect.poll(() => list.state).toBe("live");
  await notes.putMany(keys.map((key) => [key, { text: key }] as const));
  expect(computed).toHaveBeenCalledTimes(keys.length);
  expect(computedAtFirstRow).toBeLessThan(keys.length / 2);
  expect((await notes.getMany(keys)).map(({ value }) => value?.text)).toEqual(keys);
});
