import { expect, test, vi } from "vitest";
import * as Y from "yjs";
import type { Grant, Login } from "../../api.ts";
import { add, counter, record } from "../../../crdt.ts";
import { files } from "../../../files.ts";
import { TabringProvider } from "../../../yjs.ts";
import { extensionHost } from "../extension-host.ts";
import { BYTES, classroom } from "./testing/classroom.ts";

/** Ada's store. `doubt` begins a call of the login, which names a user when its result is called. */
async function signedIn() {
  const { cluster, teacher, issue } = await classroom();
  await teacher.setTable("seats", { partition: "id" });
  await teacher.setRole("pupil", { write: ["notes/"], tables: { write: ["seats"] }, documents: { write: ["text"] } });
  const grants = { ada: await issue({ user: "ada" }), bob: await issue({ user: "bob" }) };
  const login = vi.fn<Login>(() => grants.ada);
  const store = await cluster.add({ grant: login });
  const guest = extensionHost(store, "test").guest()!;
  const doubt = () => {
    let answer = (_: Grant): void => undefined;
    guest.doubt!.until(guest.checkLogin(() => new Promise((resolve) => (answer = resolve))));
    return (user: keyof typeof grants) => answer(grants[user]);
  };
  return { cluster, teacher, store, doubt, notes: store.bucket<string[]>("notes") };
}

test("no kind of write that waits for the login is saved if another user has signed in", async () => {
  const { cluster, teacher, store, doubt, notes } = await signedIn();
  const provider = new TabringProvider(store, "text", new Y.Doc(), { onError: () => undefined });
  await provider.synced;
  const answer = doubt();
  provider.doc.getText().insert(0, "Bob's text");
  const writes = Promise.allSettled([
    notes.put("put", []),
    notes.create("create", []),
    notes.update("update", () => []),
    notes.delete("delete"),
    notes.putMany([["many", []]]),
    store.bucket("notes", counter()).update("counter", add(1)),
    store.bucket("notes", record()).putMany([["record", { a: 1 }]]),
    store.put("notes/bytes", BYTES),
    store.table("seats").put({ id: 1 }),
    files(store, "notes").put("file", new Blob(["text"])),
  ]);
  // Longer than a write waits while offline.
  await cluster.pass(5_000);
  answer("bob");
  expect(new Set((await writes).map(({ status }) => status))).toEqual(new Set(["rejected"]));
  const again = await cluster.restart(1);
  await cluster.pass(10_000);
  const reader = new TabringProvider(again, "text", new Y.Doc());
  await reader.synced;
  expect(reader.doc.getText().toJSON()).toBe("");
  expect(await teacher.bucket("notes").list()).toEqual([]);
  expect((await teacher.table("seats").get({ id: 1 })).item).toBeUndefined();
});

test("held writes are counted, keep their order and their values, and precede a later read", async () => {
  const { store, doubt, notes } = await signedIn();
  const answer = doubt();
  const list = ["tea"];
  const writes = [notes.put("a", list), notes.update("a", (items = []) => [...items, "jam"], { timeoutMs: 60_000 })];
  list.push("changed");
  const read = notes.get("a");
  expect(store.unspread.current).toBe(2);
  answer("ada");
  await Promise.all(writes);
  expect((await read).values).toEqual([["tea", "jam"]]);
});

test("a held write keeps its time limit and its signal, and goes ahead offline if the login hangs", async () => {
  const { cluster, store, doubt, notes } = await signedIn();
  doubt();
  const cancel = new AbortController();
  const writes = Promise.allSettled([
    notes.put("a", [], { timeoutMs: 500 }),
    notes.put("b", [], { signal: cancel.signal }),
  ]);
  cancel.abort();
  await cluster.pass(1_000);
  expect(await writes).toMatchObject([{ reason: { code: "timed-out" } }, { reason: { name: "AbortError" } }]);
  expect(store.unspread.current).toBe(0);
  cluster.cut([0], [1]);
  const onSaved = vi.fn<() => void>();
  void notes.put("c", []).then(onSaved);
  await cluster.pass(15_000);
  expect(onSaved).toHaveBeenCalledWith(expect.objectContaining({ local: true }));
});

test("a held write does not wait for a doubt that began after it", async () => {
  const { cluster, teacher, doubt, notes } = await signedIn();
  const answer = doubt();
  void notes.put("a", ["tea"]);
  doubt();
  answer("ada");
  await cluster.pass(1_000);
  expect((await teacher.bucket("notes").get("a")).value).toEqual(["tea"]);
});
