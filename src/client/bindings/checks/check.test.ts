/** Tests checks through the stores of guests. A guest that cheats uses raw bytes and contexts, or no schema. */

import { describe, expect, onTestFinished, test, vi } from "vitest";
import { z } from "zod";
import type { Role, Store } from "../../api.ts";
import { utf8Encode } from "../../../base/bytes.ts";
import { add, conflictsOf, counter, including, record, setOf } from "../../../crdt.ts";
import { files } from "../../../files.ts";
import type { FieldRecord, FieldWrite } from "../../../reconcile/field-record.ts";
import { recordFromJson, recordToJson } from "../../../reconcile/record-format.ts";
import { testCluster } from "../../../testing.ts";
import { type Check, type GuestWrite, check } from "./check.ts";

const Expense = z.object({ payer: z.string(), cents: z.number().int().positive(), title: z.string().default("") });
type Expense = z.infer<typeof Expense>;

const NOT_YOURS = "Only the payer can change an expense.";
const byPayer = ({ value, previous, writer }: GuestWrite<Expense>) =>
  [value, previous].every((each) => !each || writer.isUser(each.payer)) || NOT_YOURS;
const OWNED = check({ schema: Expense, allow: byPayer });

const invalid = (message?: string) => ({
  name: "AccessError",
  reason: "invalid",
  issues: [message ? { message } : {}],
});
const refusalOf = (call: Promise<unknown>) => call.then(undefined, (error: unknown) => error);
const expenses = (store: Store) => store.bucket<Partial<Expense>>("expenses");
const valuesAt = async (store: Store, key: string) => (await expenses(store).get(key)).values;
const bytesOf = (value: unknown) => utf8Encode(JSON.stringify(value));

async function room(expensesCheck: Check = OWNED, size = 1, limits: Role["limits"] = {}) {
  const warn = vi.spyOn(console, "warn").mockImplementation(() => undefined);
  const cluster = await testCluster(size, { w: Math.min(size, 2), checks: { expenses: expensesCheck } });
  onTestFinished(() => cluster.close().then(() => warn.mockRestore()));
  const server = cluster.stores[0]!;
  const role = { write: ["expenses/", "notes/"], tables: { write: ["*"] }, checked: ["expenses"], limits };
  await server.setRole("user", role);
  const signIn = async (user: string) =>
    cluster.add({ grant: await server.grant({ role: "user", user, scope: ["trip"], expiresMs: 3_600_000 }) });
  const [ada, bob] = [await signIn("ada"), await signIn("bob")];
  /** Runs `work` while Bob is offline. */
  const bobAway = async (work: () => Promise<unknown>) => {
    cluster.cut([size + 1]);
    await cluster.pass(20_000);
    await work();
    cluster.heal();
    await cluster.pass(20_000);
  };
  return { cluster, server, ada, bob, warn, bobAway };
}

describe("a plain bucket", () => {
  test("a guest stores only valid values under its own name, and members and other buckets are free", async () => {
    const { ada, server } = await room();
    await expenses(ada).put("1", { payer: "ada", cents: 5 });
    expect(await refusalOf(expenses(ada).put("2", { payer: "bob", cents: 5 }))).toMatchObject({
      ...invalid(NOT_YOURS),
      userMessage: NOT_YOURS,
    });
    expect(await refusalOf(expenses(ada).create("2", { payer: "ada", cents: -5 }))).toMatchObject({
      ...{ reason: "invalid", role: "user", target: "expenses/2" },
      issues: [{ path: ["cents"] }],
      userMessage: expect.stringMatching(/^cents: Too small/) as string,
    });
    const many = expenses(ada).putMany([["3", { payer: "bob", cents: 1 }]]);
    expect(await refusalOf(many)).toMatchObject({ written: [], cause: invalid(NOT_YOURS) });
    await expenses(ada).update("1", (old) => ({ ...old, cents: 6 }));
    await ada.bucket("notes").put("1", "anything");
    await expenses(server).put("4", {});
    expect((await expenses(server).list()).map(({ key }) => key)).toEqual(["1", "4"]);
    expect([ada.unspread.current, ada.refusedWrites.current]).toEqual([0, []]);
  });

  test("a guest cannot replace, hide or delete another person's value in any way", async () => {
    const { ada, bob, server } = await room(OWNED, 3);
    await expenses(ada).put("café", { payer: "ada", cents: 5 });
    const own = { payer: "bob", cents: 1 };
    for (const attempt of [
      () => expenses(bob).put("café", own),
      () => expenses(bob).update("café", () => own),
      () => expenses(bob).delete("café"),
      () => bob.put("expenses/café", bytesOf(own)),
      () => bob.put("expenses/café", bytesOf(own), { policy: "last-write-wins" }),
      () => bob.put("expenses/café".normalize("NFD"), bytesOf(own)),
    ])
      expect(await refusalOf(attempt())).toMatchObject(invalid());
    expect(await refusalOf(expenses(bob).clear())).toMatchObject({ cause: invalid() });
    expect(await valuesAt(server, "café")).toEqual([{ payer: "ada", cents: 5 }]);
    await expenses(ada).delete("café");
    await expenses(bob).put("café", own);
  });

  test("a put under last-write-wins still leaves one version", async () => {
    const { ada, server } = await room();
    await server.setBucket("expenses", { policy: "last-write-wins" });
    await expenses(server).put("1", { payer: "ada", cents: 1 });
    await ada.put("expenses/1", bytesOf({ payer: "ada", cents: 2 }));
    expect(await valuesAt(server, "1")).toEqual([{ payer: "ada", cents: 2 }]);
  });

  test("a deadline counts as a delete, unless the value had it already", async () => {
    const { ada, server, cluster } = await room(check({ schema: Expense, allow: ({ value }) => value !== undefined }));
    const value = { payer: "ada", cents: 5 };
    expect(await refusalOf(expenses(ada).put("1", value, { expiresMs: 9_000 }))).toMatchObject(invalid("Not allowed"));
    await expenses(server).put("1", value, { expiresMs: 9_000 });
    await expenses(ada).update("1", (old) => ({ ...old, cents: 6 }));
    await cluster.pass(10_000);
    await expenses(ada).delete("1");
  });

  test("`allow` gets the key, the writer, and values as readers see them", async () => {
    const allow = vi.fn((_: GuestWrite<{ at: Date }>) => true);
    const schema = z.object({ at: z.number().transform((ms) => new Date(ms)) });
    const { ada } = await room(check({ schema, upgrade: (old) => ({ at: old }), allow }));
    await ada.bucket("expenses").put("trip/1", 1);
    await ada.bucket("expenses").put("trip/1", { at: 2 });
    expect(allow.mock.lastCall![0]).toMatchObject({
      ...{ key: "trip/1", value: { at: new Date(2) }, previous: { at: new Date(1) } },
      writer: { person: ada.status.person, role: "user", scopes: ["trip"] },
    });
  });

  test("the owner can replace a stored value that the schema rejects", async () => {
    const { ada, bob, server } = await room();
    await expenses(server).put("1", { payer: "ada" });
    expect(await refusalOf(expenses(bob).put("1", { payer: "bob", cents: 1 }))).toMatchObject(invalid(NOT_YOURS));
    await expenses(ada).put("1", { payer: "ada", cents: 1 });
  });

  test("bytes that are not JSON, sealed values, files and undeclared records are refused", async () => {
    const { ada, server, warn } = await room();
    const value = { payer: "ada", cents: 5 };
    const undecodable = { issues: [{ message: expect.stringContaining("cannot be decoded") as string }] };
    expect(await refusalOf(ada.put("expenses/1", Uint8Array.of(255)))).toMatchObject(undecodable);
    expect(await refusalOf(files(ada, "expenses").put("1", new Blob(["photo"])))).toMatchObject({ code: "access" });
    expect(await refusalOf(ada.bucket("expenses", record()).put("1", value))).toMatchObject(invalid());
    const sealed = ada.bucket("expenses", { seal: "A".repeat(43) });
    expect(await refusalOf(sealed.put("1", value))).toMatchObject(undecodable);
    expect(warn).toHaveBeenCalledWith(expect.stringContaining("`...record()` is not among"));
    expect(await expenses(server).list()).toEqual([]);
  });

  test("a retry of an accepted write succeeds, however large, and cannot carry another value", async () => {
    const once = check({ schema: Expense, allow: ({ previous }) => previous === undefined });
    const { server, cluster } = await room(once, 1, { valueBytes: 500_000, bytesPerSecond: 5_000_000 });
    for (const title of ["", "x".repeat(200_000)]) {
      const [key, operation] = [`expenses/${title.length}`, `${title.length}`.padStart(32, "a")];
      const value = { payer: "bob", cents: 5, title };
      for (let i = 0; i < 2; i++) await cluster.stores[2]!.put(key, bytesOf(value), { operation });
      const other = await cluster.restart(2);
      await other.put(key, bytesOf(value), { operation });
      expect(await refusalOf(other.put(key, bytesOf({ ...value, cents: 6 }), { operation }))).toBeInstanceOf(Error);
      expect(await valuesAt(server, `${title.length}`)).toEqual([value]);
    }
  });

  test("an update that loses a race runs again, instead of being refused", async () => {
    const steps = check({ schema: z.number(), allow: ({ value, previous = 0 }) => value === previous + 1 });
    const { ada, bob, server } = await room(steps);
    const count = (store: Store) => store.bucket<number>("expenses").update("n", (n = 0) => n + 1);
    await count(ada);
    await Promise.all([ada, bob, ada, bob].map(count));
    expect(await valuesAt(server, "n")).toEqual([5]);
  });

  test("the issues are bounded, and the error of a check reaches only the operator, once", async () => {
    const schema = z.array(z.string().refine(() => false, "\u0001".repeat(5_000)));
    const allow = () => {
      throw new Error("the database password");
    };
    const { ada, warn } = await room(check({ schema, allow }));
    const long = await refusalOf(ada.bucket("expenses").put("1", Array(500).fill("")));
    expect(long).toMatchObject({ issues: [{ path: [0] }, { path: [1] }, { path: [2] }] });
    for (const key of "23") {
      const error = await refusalOf(ada.bucket("expenses").put(key, []));
      expect(error).toMatchObject(invalid());
      expect(String(error)).not.toContain("password");
    }
    expect(warn.mock.calls).toEqual([[expect.stringContaining("password")]]);
  });

  test.each([
    ["a promise", check({ allow: (() => Promise.resolve(true)) as never })],
    ["a truthy value", check({ allow: (() => 1) as never })],
    ["an asynchronous refinement", check({ schema: z.number().refine(() => Promise.resolve(true)) })],
  ])("%s does not pass a write", async (_, faulty) => {
    const { ada } = await room(faulty);
    expect(await refusalOf(ada.bucket("expenses").put("1", 1))).toMatchObject(invalid());
  });
});

describe("offline", () => {
  test("a refused write survives a reload with its issues, and can be retried or discarded", async () => {
    const { ada, bob, server, cluster, bobAway } = await room();
    await expenses(ada).put("1", { payer: "ada", cents: 5 });
    await bobAway(async () => {
      for (const [key, payer] of Object.entries({ 1: "bob", 2: "ada", 3: "bob" }))
        await expenses(bob).put(key, { payer, cents: 7 });
    });
    const { refusedWrites, unspread } = await cluster.restart(2);
    refusedWrites.subscribe(() => undefined);
    await cluster.pass(1_000);
    expect(refusedWrites.current).toMatchObject([
      { key: "expenses/1", value: { payer: "bob", cents: 7 }, error: invalid(NOT_YOURS) },
      { key: "expenses/2", error: invalid(NOT_YOURS) },
    ]);
    await expenses(ada).delete("1");
    const [first, second] = refusedWrites.current;
    await Promise.all([first!.retry(), second!.discard()]);
    await cluster.pass(5_000);
    expect([refusedWrites.current, unspread.current]).toEqual([[], 0]);
    expect(await valuesAt(server, "1")).toEqual([{ payer: "bob", cents: 7 }]);
    expect(await valuesAt(server, "2")).toEqual([]);
  });

  test("a member without the check accepts nothing, and the writes wait on the device for the server", async () => {
    const { ada, cluster } = await room();
    const tab = await cluster.add();
    for (const key of "abcdef") await expenses(ada).put(key, { payer: "ada", cents: 5 }, { w: 1 });
    await cluster.stores[0]!.close();
    await cluster.pass(20_000);
    expect(await expenses(ada).put("1", { payer: "ada", cents: 5 })).toMatchObject({ local: true });
    await expenses(ada).put("2", { payer: "bob", cents: 5 });
    expect(await refusalOf(ada.put("expenses/3", bytesOf({}), { w: 1 }))).toMatchObject({ reason: "unchecked" });
    await cluster.pass(120_000);
    expect([await valuesAt(tab, "1"), await valuesAt(tab, "2"), ada.unspread.current]).toEqual([[], [], 2]);
    await cluster.restart(0);
    ada.refusedWrites.subscribe(() => undefined);
    await cluster.pass(60_000);
    expect(await valuesAt(tab, "1")).toHaveLength(1);
    expect(ada.refusedWrites.current).toMatchObject([{ key: "expenses/2" }]);
  });
});

describe("values that merge", () => {
  /** Anybody may edit an expense, but its payer never changes, and it has at most ten characters or ten cents. */
  const SHARED = check({
    ...record<Expense>(),
    // As if the schema file had been bundled with its own copy of Tabring.
    codec: { ...record<Expense>().codec },
    schema: Expense.refine(({ cents, title }) => cents <= 10 || title.length <= 10),
    allow: ({ value, previous, writer }) =>
      !value || (previous ? value.payer === previous.payer : writer.isUser(value.payer)) || NOT_YOURS,
  });
  const records = (store: Store) => store.bucket("expenses", record<Expense>());
  const storedAt = async (store: Store, key: string) => recordFromJson((await expenses(store).get(key)).value)!;
  const withPayers = ({ seen, fields }: FieldRecord, ...writes: FieldWrite[]) =>
    bytesOf(recordToJson({ seen: new Map(seen).set("x", 1), fields: new Map(fields).set("payer", writes) }));

  test("concurrent edits merge, unless the merged record is invalid", async () => {
    const { ada, bob, server, bobAway } = await room(SHARED);
    for (const key of "12") {
      await records(ada).put(key, { payer: "ada", cents: 1, title: "" });
      await records(bob).get(key);
    }
    await bobAway(async () => {
      await records(ada).update("1", (old) => ({ ...old!, cents: 2, title: "hers" }));
      await records(bob).update("1", (old) => ({ ...old!, title: "his" }));
      await records(ada).update("2", (old) => ({ ...old!, cents: 99 }));
      await records(bob).update("2", (old) => ({ ...old!, title: "a very long title" }));
    });
    const merged = (await records(server).get("1")).value!;
    expect([merged.cents, conflictsOf(merged).title]).toEqual([2, ["his", "hers"]]);
    expect((await records(server).get("2")).value).toEqual({ payer: "ada", cents: 99, title: "" });
  });

  test("a forged history cannot hide a write, remove a field or take the place of a write", async () => {
    const { ada, bob, server, cluster } = await room(SHARED);
    await records(ada).put("1", { payer: "ada", cents: 1, title: "" });
    const stored = await storedAt(server, "1");
    const [real] = stored.fields.get("payer")!;
    const text = '"bob"';
    const { context } = await bob.get("expenses/1");
    const hidden = withPayers(stored, real!, { step: ["x", 1], at: 0, text });
    expect(await refusalOf(bob.put("expenses/1", hidden, { context }))).toMatchObject(invalid(NOT_YOURS));
    // Each sibling has seen the other's write, so a merge has no payer.
    const erasing = withPayers(stored, { ...real!, at: 1 });
    expect(await refusalOf(bob.put("expenses/1", erasing))).toMatchObject({ issues: [{ path: ["payer"] }] });
    expect(await refusalOf(bob.put("expenses/1", withPayers(stored, { ...real!, text })))).toMatchObject(invalid());

    // A write that a sibling hides would appear once that sibling is deleted or expires.
    const seen = new Map(stored.seen).set("x", 1);
    const covering = bytesOf(recordToJson({ ...stored, seen }));
    const covered = { seen: new Map([["x", 1]]), fields: new Map<string, FieldWrite[]>() };
    for (const [name, value] of Object.entries({ payer: text, cents: "5" }))
      covered.fields.set(name, [{ step: ["x", 1], at: 0, text: value }]);
    const first = await bob.put("expenses/1", covering, { context });
    const other = await cluster.add({ grant: await server.grant({ role: "user", user: "eve", expiresMs: 900_000 }) });
    await other.put("expenses/1", bytesOf(recordToJson(covered)));
    for (const attempt of [
      () => bob.delete("expenses/1", { context: first.context }),
      () => bob.put("expenses/1", covering, { context: first.context, expiresMs: 5_000 }),
    ])
      expect(await refusalOf(attempt())).toMatchObject(invalid(NOT_YOURS));
    expect((await records(server).get("1")).value).toMatchObject({ payer: "ada" });
  });

  test("a counter is checked by its merged total", async () => {
    const schema = z.object({ total: z.number().max(2) });
    const allow = ({ value, previous }: GuestWrite<{ total: number }>) => value?.total === (previous?.total ?? 0) + 1;
    const { ada, bob, server, bobAway } = await room(check({ ...counter(), schema, allow }));
    const vote = (store: Store, by = 1) => store.bucket("expenses", counter()).update("n", add(by));
    expect(await refusalOf(vote(ada, 2))).toMatchObject(invalid("Not allowed"));
    await bobAway(() => Promise.all([vote(ada), vote(bob)]));
    expect(await refusalOf(vote(ada))).toMatchObject({ issues: [{ path: ["total"] }] });
    expect((await server.bucket("expenses", counter()).get("n")).value?.total).toBe(2);
  });

  test("a set and an application's own merge are checked by their merged value", async () => {
    const tags = await room(check({ ...setOf<string>(), schema: z.set(z.string()).max(1) }));
    const tag = (store: Store, item: string) => store.bucket("expenses", setOf()).update("n", including(item));
    await tags.bobAway(() => Promise.all([tag(tags.ada, "a"), tag(tags.bob, "b")]));
    expect([...(await tags.server.bucket("expenses", setOf()).get("n")).value!]).toEqual(["a"]);

    const { ada, bob } = await room(check({ schema: z.number().max(9), reconcile: ([a = 0, b = 0]) => a + b }));
    await ada.put("expenses/n", bytesOf(5));
    expect(await refusalOf(bob.put("expenses/n", bytesOf(5)))).toMatchObject(invalid());
    await bob.put("expenses/n", bytesOf(4));
  });
});

describe.each([{}, { partitions: "auto" as const }])("a table (%o)", (settings) => {
  const table = (store: Store) => store.table<Partial<Expense> & { id: string }>("expenses");
  const item = (id: string, payer: string, cents = 5) => ({ id, payer, cents });
  /** Partitioned, the checked table is a participant of one of these transactions, and the home of the other. */
  const withOthers = (store: Store, payer: string) =>
    ["earlier", "later"].map((id) => [
      { table: table(store), put: item(id, payer) },
      { table: store.table(id), put: { id } },
    ]);

  async function tableRoom(tableCheck = OWNED, size = 1) {
    const made = await room(tableCheck, size);
    for (const name of ["earlier", "expenses", "later"])
      await made.server.setTable(name, { partition: "id", ...settings });
    await made.cluster.pass(5_000);
    return made;
  }

  test("puts, updates, deletes, batches and transactions are checked by their result", async () => {
    const { ada, bob, server } = await tableRoom(OWNED, 3);
    await table(ada).put(item("a", "ada"));
    await table(ada).update({ id: "a" }, { add: { cents: 1 } });
    const negative = table(ada).update({ id: "a" }, { add: { cents: -9 } });
    expect(await refusalOf(negative)).toMatchObject({ reason: "invalid", issues: [{ path: ["cents"] }] });
    expect(await refusalOf(table(bob).put(item("a", "bob")))).toMatchObject(invalid(NOT_YOURS));
    expect(await refusalOf(table(bob).delete({ id: "a" }))).toMatchObject(invalid(NOT_YOURS));
    for (const writes of withOthers(bob, "ada")) {
      expect(await refusalOf(bob.transact(writes))).toMatchObject(invalid(NOT_YOURS));
      expect(await refusalOf(bob.batch(writes))).toMatchObject(invalid(NOT_YOURS));
    }
    expect((await table(server).scan()).items).toHaveLength(1);
    for (const name of ["earlier", "later"]) expect((await server.table(name).scan()).items).toEqual([]);
  });

  test("a retry of an accepted transaction gets its first result", async () => {
    const { bob } = await tableRoom(check({ allow: ({ previous }) => previous === undefined }));
    for (const [i, writes] of withOthers(bob, "bob").entries()) {
      const operation = `${i}`.repeat(32);
      await bob.transact(writes, { operation });
      await bob.transact(writes, { operation });
      expect(await refusalOf(bob.transact(writes))).toMatchObject(invalid());
    }
  });

  test("a leader without a required check refuses the write", async () => {
    const { ada, server, cluster } = await tableRoom();
    await server.setTable("stock", { partition: "id" });
    await server.setRole("user", { tables: { write: ["stock"] }, checked: ["stock"] });
    await cluster.pass(1_000);
    expect(await refusalOf(ada.table("stock").put({ id: "1" }))).toMatchObject({ reason: "unchecked" });
  });
});

describe("configuration", () => {
  test.each<[object, string]>([
    [{}, "neither"],
    [{ schema: Expense, seal: "A".repeat(43) }, "sealed"],
    [{ allow: async () => Promise.resolve(true) }, "asynchronous"],
    [{ schema: { "~standard": { validate: () => Promise.resolve({ value: 1 }) } } }, "asynchronous"],
    [{ schema: Expense, rule: () => true }, "no option `rule`"],
    [{ schema: {} }, "Standard Schema"],
  ])("invalid options %# throw", (options, text) => {
    expect(() => check(options)).toThrow(text);
  });

  test.each([{ a: { schema: Expense } }, { "a/b": OWNED }, { $yjs: OWNED }])(
    "checks %# are rejected",
    async (checks) => {
      await expect(testCluster(1, { checks } as never)).rejects.toThrow("results of `check`");
    },
  );

  test("setRole in a tab keeps requiring the server's checks, unless it lists its own", async () => {
    await using cluster = await testCluster(2, { servers: 1, checks: { expenses: OWNED } });
    const [server, tab] = cluster.stores as [Store, Store];
    await server.setRole("user", { write: ["expenses/"] });
    await tab.setRole("user", { write: ["expenses/", "notes/"] });
    await tab.setRole("new", { write: ["/"] });
    await tab.setRole("trusted", { write: ["/"], checked: [] });
    const checked = Object.fromEntries((await server.roles()).map(({ name, role }) => [name, role.checked]));
    expect(checked).toEqual({ user: ["expenses"], new: ["expenses"], trusted: [] });
  });

  test("setRole requires the checks that a role could otherwise bypass at other members", async () => {
    const { server } = await room();
    for (const role of [{ write: ["/"] }, { write: ["*/x"] }, { tables: { write: ["expenses/{self}"] } }]) {
      await server.setRole("other", role);
      expect(await server.roles()).toContainEqual({ name: "other", role: { ...role, checked: ["expenses"] } });
    }
    await expect(server.setRole("other", { checked: ["expenses/"] })).rejects.toThrow("names of buckets and tables");
    await server.setRole("other", { read: ["/"], write: ["notes/"] });
    expect(await server.roles()).toContainEqual({ name: "other", role: { read: ["/"], write: ["notes/"] } });
  });
});
