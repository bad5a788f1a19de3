/** Each call to a table, on a cluster without faults. */

import { expect, expectTypeOf, test } from "vitest";
import type { Condition, Got, MembershipPlan, Store, TableWrite, Written } from "../../api.ts";
import { InvalidTableRequestError, NoTableError, NotReadyError, TablesFullError } from "../../../base/errors.ts";
import { testCluster } from "../../../testing.ts";
import { type Book, TableCluster, stockOf } from "./testing/table-cluster.ts";

interface Line {
  readonly room: string;
  readonly at: number | string;
}

test("an item is put, read, updated and deleted through different nodes, and its version grows", async () => {
  const cluster = await TableCluster.stocked(3);
  const isbn = "emma";
  expect(await cluster.run(cluster.stock(2).get({ isbn }))).toMatchObject({ item: undefined, version: 0 });
  const put = await cluster.run(cluster.stock(1).put({ isbn, left: 2, title: "Emma" }));
  expect(put).toMatchObject({ written: true, refused: false, item: { left: 2 }, report: { proof: "log" } });
  expect(await cluster.run(cluster.stock(2).get({ isbn }))).toMatchObject({ item: put.item, version: put.version });
  const change = { set: { tags: ["old"] }, add: { left: -1 }, remove: ["title"] } as const;
  const updated = await cluster.run(cluster.stock(3).update({ isbn }, change));
  expect(updated.item).toEqual({ isbn, left: 1, tags: ["old"] });
  expect(updated.version).toBeGreaterThan(put.version);
  await cluster.clock.pass(1_000);
  const copy = await cluster.run(cluster.stock(2).get({ isbn }, { reads: "eventual" }));
  expect(copy).toMatchObject({ item: updated.item, report: { proof: "copy" } });
  const deleted = await cluster.run(cluster.stock(2).delete(updated.item!));
  expect(deleted).toMatchObject({ written: true, item: undefined, version: 0 });
  expect((await cluster.run(cluster.stock(1).get({ isbn }))).item).toBeUndefined();
});

test("a write is applied only if its condition holds, and otherwise returns the current item", async () => {
  const cluster = await TableCluster.stocked(1);
  const [stock, item] = [cluster.stock(1), { isbn: "emma", left: 2, tags: ["a"], size: { pages: 9 } }];
  await cluster.run(stock.put(item));
  const cases: [holds: Condition<Book>, fails: Condition<Book>][] = [
    ["present", "absent"],
    [{ left: 2 }, { left: 3 }],
    [{ tags: ["a"] }, { tags: [] }],
    [{ size: { is: { pages: 9 } } }, { size: { is: { pages: 1 } } }],
    [{ title: { not: "x" } }, { left: { not: 2 } }],
    [{ left: { atLeast: 2, atMost: 2 } }, { left: { atLeast: 1, atMost: 1 } }],
    [{ title: { exists: false } }, { left: 2, title: { exists: true } }],
  ];
  for (const [holds, fails] of cases) {
    const { written, version } = await cluster.run(stock.put(item, { if: holds }));
    expect([holds, written]).toEqual([holds, true]);
    const refused = await cluster.run(stock.delete(item, { if: fails }));
    expect([fails, refused]).toMatchObject([fails, { written: false, refused: true, item, version }]);
  }
  const { version } = await cluster.run(stock.get(item));
  const twice = [
    stock.put(item, { version }),
    stock.put(item, { version }),
    stock.put({ isbn: "new" }, { version: 0 }),
  ];
  expect((await cluster.run(Promise.all(twice))).map(({ written }) => written)).toEqual([true, false, true]);
});

test("when members and a light client race for the last copy of a book, exactly one gets it", async () => {
  const cluster = await TableCluster.stocked(4);
  await cluster.open(5, true);
  await cluster.run(cluster.stock(5).put({ isbn: "rare", left: 1 }));
  const buy = (store: Store) =>
    stockOf(store).update({ isbn: "rare" }, { add: { left: -1 } }, { if: { left: { atLeast: 1 } } });
  const answers = await cluster.run(Promise.all(cluster.stores.map(buy)));
  expect(answers.filter(({ written }) => written)).toHaveLength(1);
  expect(answers.map(({ item }) => item?.left)).toEqual([0, 0, 0, 0, 0]);
  expect([cluster.at(5).status.tables, cluster.rowsOf(5)]).toEqual([undefined, []]);
});

test("an add that is retried with its operation id through another node is applied once", async () => {
  const cluster = await TableCluster.stocked(3);
  const add = (n: number) =>
    cluster.stock(n).update({ isbn: "a" }, { add: { left: 1 } }, { operation: "7".repeat(32) });
  const [first, second] = [await cluster.run(add(1)), await cluster.run(add(2))];
  expect(second).toMatchObject({ written: true, item: { left: 1 }, version: first.version });
});

test("a transaction is atomic and names the write that failed; together reads from both tables", async () => {
  const cluster = await TableCluster.stocked(3);
  const store = cluster.at(2);
  await cluster.run(store.setTable("lines", { partition: "room", sort: "at" }));
  const [stock, lines] = [stockOf(store), store.table<Line>("lines")];
  await cluster.run(store.transact(["a", "b"].map((isbn): TableWrite<Book> => ({ table: stock, put: { isbn } }))));
  const order = (at: number) =>
    store.transact([
      { table: lines, put: { room: "r", at } },
      { table: stock, check: { isbn: "b" }, if: "present" },
      { table: stock, delete: { isbn: "a" }, if: "present" },
      { table: stock, update: { isbn: "c" }, change: { add: { left: 1 } } },
    ]);
  const [done, refused] = [await cluster.run(order(1)), await cluster.run(order(2))];
  expectTypeOf(done).toEqualTypeOf<[Written<Line>, Written<Book>, Written<Book>, Written<Book>]>();
  expect(done.map(({ item }) => item)).toEqual([
    { room: "r", at: 1 },
    { isbn: "b" },
    undefined,
    { isbn: "c", left: 1 },
  ]);
  expect(refused.map((each) => [each.written, each.refused])).toEqual([0, 0, 1, 0].map((is) => [false, is === 1]));
  const both = await cluster.run(
    store.together([
      { table: lines, get: { room: "r", at: 2 } },
      { table: stock, get: { isbn: "c" } },
    ]),
  );
  expectTypeOf(both).toEqualTypeOf<[Got<Line>, Got<Book>]>();
  expect(both.map(({ item }) => item)).toEqual([undefined, { isbn: "c", left: 1 }]);
});

test("a query pages through one partition key in order, within bounds and in reverse", async () => {
  const cluster = await TableCluster.stocked(2);
  await cluster.run(cluster.at(1).setTable("lines", { partition: "room", sort: "at", sortType: "mixed" }));
  const lines = cluster.at(2).table<Line>("lines");
  const sorted = [-1.5, 2, 10, "", "10", "2", "é"];
  const items = [...sorted.toReversed().map((at) => ({ room: "r", at })), { room: "r2", at: 3 }];
  await cluster.run(Promise.all(items.map((item) => lines.put(item))));
  const pagesOf = async (options: Parameters<typeof lines.query>[1]) => {
    const pages = [];
    let after: string | undefined;
    do {
      const page = await cluster.run(lines.query("r", { ...options, after }));
      pages.push(page.items.map(({ at }) => at));
      after = page.next;
    } while (after !== undefined);
    return pages;
  };
  expect(await pagesOf({})).toEqual([sorted]);
  expect(await pagesOf({ limit: 3 })).toEqual([sorted.slice(0, 3), sorted.slice(3, 6), ["é"]]);
  expect(await pagesOf({ from: 2, to: "", reverse: true, limit: 2 })).toEqual([["", 10], [2]]);
  expect(await pagesOf({ from: 5, to: 4, reads: "eventual" })).toEqual([[]]);
});

test("an item disappears when the time in its expiry attribute is reached", async () => {
  const cluster = await TableCluster.bare(1);
  await cluster.run(cluster.at(1).setTable("holds", { partition: "seat", expires: "until" }));
  const holds = cluster.at(1).table("holds");
  await cluster.run(holds.put({ seat: 1, until: cluster.clock.wall() + 5_000 }));
  expect((await cluster.run(holds.get({ seat: 1 }))).item).toBeDefined();
  await cluster.clock.pass(6_000);
  expect((await cluster.run(holds.put({ seat: 1 }, { if: "absent" }))).written).toBe(true);
});

test("requests that do not match the table are rejected, and repeating setTable is not an error", async () => {
  const cluster = await TableCluster.bare(2);
  const [store, stock] = [cluster.at(2), cluster.stock(2)];
  expect(await cluster.failure(stock.get({ isbn: "a" }))).toBeInstanceOf(NoTableError);
  await cluster.run(Promise.all(cluster.stores.map((each) => each.setTable("stock", { partition: "isbn" }))));
  await cluster.run(stock.put({ isbn: "a", title: "A" }));
  expect(String(await cluster.failure(store.table("stok").put({ isbn: "a" })))).toMatch(/NoTableError.*"stok"/);
  const put = { table: stock, put: { isbn: "b" } };
  for (const call of [
    () => store.setTable("stock", { partition: "title" }),
    () => stock.get({ title: "A" }),
    () => stock.put({ isbn: "é".repeat(600) }),
    () => store.table("stock").put({ isbn: true }),
    () => stock.update({ isbn: "a" }, { set: { isbn: "b" } }),
    () => stock.update({ isbn: "a" }, { add: { title: 1 } }),
    () => store.transact([put, put]),
    () => stock.query("a", { after: "?" }),
    () => stock.changes({ since: "nonsense" })[Symbol.asyncIterator]().next(),
  ])
    expect([String(call), await cluster.failure(call())]).toEqual([String(call), expect.any(InvalidTableRequestError)]);
  expect((await cluster.run(stock.get({ isbn: "a" }))).item).toEqual({ isbn: "a", title: "A" });
});

test("full tables reject a write that adds data, and accept it after a delete or a drop", async () => {
  const cluster = await TableCluster.stocked(1);
  const put = (isbn: number) => cluster.stock(1).put({ isbn: `${isbn}`, title: "x".repeat(260_000) });
  for (let isbn = 0; isbn < 64; isbn++) await cluster.run(put(isbn));
  await cluster.run(put(64).catch(() => undefined));
  expect(await cluster.failure(put(65))).toBeInstanceOf(TablesFullError);
  for (const isbn of ["0", "1"]) await cluster.run(cluster.stock(1).delete({ isbn }));
  expect((await cluster.run(put(65))).written).toBe(true);
  await cluster.run(put(66).catch(() => undefined));
  expect(await cluster.failure(put(67))).toBeInstanceOf(TablesFullError);
  const store = cluster.at(1);
  await cluster.run(Promise.all([store.dropTable("stock"), store.setTable("stock", { partition: "isbn" }), put(67)]));
});

test("arguments are copied at the call, calls keep their order, and results are copies", async () => {
  const cluster = await TableCluster.stocked(2);
  // This is the store's first table call, so the lazy chunk is not loaded yet.
  const stock = cluster.stock(2);
  const item = { isbn: "a", tags: ["one"], ["__proto__"]: { left: 5 } };
  const options = { if: { tags: ["one"] } };
  const calls = [stock.put(item), stock.update(item, { add: { left: 1 } }, options)];
  item.tags.push("two");
  item.isbn = "b";
  options.if.tags.pop();
  const [, updated] = await cluster.run(Promise.all(calls));
  const stored = JSON.parse('{"isbn":"a","tags":["one"],"__proto__":{"left":5},"left":1}') as Book;
  expect(Object.entries(updated!.item!).sort()).toEqual(Object.entries(stored).sort());
  (updated!.item!.tags as string[]).pop();
  Object.assign(updated!.report.votes, { length: 0 });
  const again = await cluster.run(stock.update({ isbn: "a" }, {}));
  expect([again.item?.tags, again.report.votes.length]).toEqual([["one"], 1]);
});

test("a call rejects with its signal's reason, and fails on a store that is closed or not joined", async () => {
  const cluster = await TableCluster.stocked(1);
  const signal = AbortSignal.abort(new RangeError("enough"));
  expect(await cluster.failure(cluster.stock(1).put({ isbn: "a" }, { signal }))).toBe(signal.reason);
  expect((await cluster.run(cluster.stock(1).get({ isbn: "a" }))).item).toBeUndefined();
  await cluster.at(1).close();
  expect(await cluster.failure(cluster.stock(1).get({ isbn: "a" }))).toBeInstanceOf(NotReadyError);
  await cluster.open(2);
  expect(await cluster.failure(cluster.stock(2).get({ isbn: "a" }))).toBeInstanceOf(NotReadyError);
});

test("in tabring/testing, awaiting a table call is enough, even if it waits for a timeout", async () => {
  await using cluster = await testCluster(3);
  await cluster.stores[0]!.setTable("stock", { partition: "isbn" });
  await cluster.stores[1]!.transact([{ table: stockOf(cluster.stores[1]!), put: { isbn: "a" } }]);
  await cluster.pass(5_000);
  cluster.cut([0]);
  const call = stockOf(cluster.stores[0]!).put({ isbn: "b" }, { timeoutMs: 100_000 });
  await expect(call).rejects.toMatchObject({ code: "no-majority" });
  expect((await stockOf(await cluster.restart(2)).get({ isbn: "a" }, { timeoutMs: 20_000 })).item).toBeDefined();
});

test("the extracted types of plan and commit are those of membership changes", () => {
  expectTypeOf<Awaited<ReturnType<Store["plan"]>>>().toEqualTypeOf<MembershipPlan>();
  expectTypeOf<Parameters<Store["commit"]>[0]>().toEqualTypeOf<MembershipPlan>();
});
