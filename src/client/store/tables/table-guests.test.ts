/**
 * Tables as an honest guest's store sees them. `core/tables/guests/guest-requests.test.ts` tests the members' checks
 * alone.
 */

import { expect, test } from "vitest";
import type { Role } from "../../api.ts";
import { NoTableError } from "../../../base/errors.ts";
import { refusedAs } from "../access/testing/classroom.ts";
import { TableCluster, stockOf } from "./testing/table-cluster.ts";

const BUYER: Role = { tables: { read: ["stock"], write: ["orders/{self}"] }, limits: { valueBytes: 1_000 } };

async function shop() {
  const cluster = await TableCluster.bare(1);
  const owner = cluster.at(1);
  await cluster.run(owner.setRole("buyer", BUYER));
  const guest = await cluster.guest(9, await cluster.run(owner.grant({ role: "buyer", expiresMs: 3_600_000 })));
  const define = async () => {
    await cluster.run(owner.setTable("stock", { partition: "isbn" }));
    await cluster.run(owner.setTable("orders", { partition: "buyer", sort: "n" }));
  };
  const orders = guest.table<{ buyer: string; n: number; note?: string; count?: number }>("orders");
  return { cluster, owner, guest, define, orders, buyer: guest.status.person! };
}

test("a role may precede its tables, and a guest then writes, queries and transacts in its partition", async () => {
  const { cluster, owner, guest, define, orders, buyer } = await shop();
  expect(await cluster.failure(orders.put({ buyer, n: 1 }))).toBeInstanceOf(NoTableError);
  expect(owner.status.tables).toBeUndefined();
  await define();
  const operation = "1".repeat(32);
  for (let i = 0; i < 2; i++) await cluster.run(orders.update({ buyer, n: 1 }, { add: { count: 1 } }, { operation }));
  expect(await cluster.run(stockOf(owner).put({ isbn: "a" }, { operation }))).toMatchObject({ written: true });
  await cluster.run(
    guest.transact([
      { table: stockOf(guest), check: { isbn: "a" }, if: "present" },
      { table: orders, put: { buyer, n: 2 } },
    ]),
  );
  expect((await cluster.run(orders.query(buyer))).items).toEqual([
    { buyer, n: 1, count: 1 },
    { buyer, n: 2 },
  ]);
});

test("a refusal names the role, the target and what is allowed", async () => {
  const { cluster, guest, define, orders, buyer } = await shop();
  await define();
  const other = { ...refusedAs("rights"), role: "buyer", target: "orders/bob", allowed: [`orders/${buyer}`] };
  expect(await cluster.failure(orders.put({ buyer: "bob", n: 1, note: buyer }))).toMatchObject(other);
  expect(await cluster.failure(orders.put({ buyer, n: 1, note: "x".repeat(5_000) }))).toMatchObject(refusedAs("limit"));
  guest.faults.cutOff();
  expect(await cluster.failure(orders.query("bob"))).toMatchObject({ action: "read-table", target: "orders/bob" });
  expect(await cluster.failure(stockOf(guest).put({ isbn: "a" }))).toMatchObject({ ...other, target: "stock" });
  for (const call of [() => guest.setTable("mine", { partition: "id" }), () => guest.leftBehind()])
    expect(await cluster.failure(call())).toMatchObject(refusedAs("members-only"));
});

test("a feed needs the whole table, and throws as soon as that right is lost", async () => {
  const { cluster, owner, guest, define, orders } = await shop();
  await define();
  expect(await cluster.failure(orders.changes()[Symbol.asyncIterator]().next())).toMatchObject({ target: "orders" });
  const seen: unknown[] = [];
  void (async () => {
    for await (const { item } of stockOf(guest).changes()) seen.push(item);
  })().catch((error: unknown) => seen.push(error));
  await cluster.clock.pass(20_000);
  await cluster.run(stockOf(owner).put({ isbn: "a" }));
  await cluster.clock.pass(100);
  await cluster.run(owner.setRole("buyer", {}));
  await cluster.run(stockOf(owner).put({ isbn: "b" }));
  await cluster.clock.pass(100);
  expect(seen).toMatchObject([{ isbn: "a" }, refusedAs("rights")]);
});

test("a write that loses its reply and then its right does not claim that nothing was changed", async () => {
  const { cluster, owner, guest, define, orders, buyer } = await shop();
  await define();
  await cluster.run(orders.query(buyer));
  owner.faults.catchNext({ to: guest.status.node, kind: "table-message", how: "drop", byMs: 0 });
  const put = orders.put({ buyer, n: 1 });
  await cluster.clock.pass(100);
  await cluster.run(owner.setRole("buyer", {}));
  const { message } = await cluster.failure(put);
  expect(message).toMatch(/may not write.*may have taken effect/);
  expect(message).not.toContain("Nothing was changed");
});

test("an index or a scan never shows a guest the items of another partition key", async () => {
  const { cluster, owner, guest, define, orders, buyer } = await shop();
  await define();
  const indexes = { count: { partition: "buyer", sort: "count" }, note: { partition: "note" } };
  await cluster.run(owner.setTable("orders", { partition: "buyer", sort: "n", indexes }));
  await cluster.run(owner.setTable("stock", { partition: "isbn", indexes }));
  await cluster.run(owner.table("orders").put({ buyer: "bob", n: 1, count: 1, note: buyer }));
  await cluster.run(orders.put({ buyer, n: 1, count: 5 }));
  for (const reads of ["strong", "eventual"] as const) {
    expect((await cluster.run(orders.query(buyer, { index: "count", reads }))).items).toMatchObject([{ count: 5 }]);
    for (const call of [
      () => orders.query(buyer, { index: "note", reads }),
      () => orders.query("bob", { index: "count", reads }),
      () => orders.scan({ reads }),
      () => orders.scan({ index: "count", reads }),
    ])
      expect(await cluster.failure(call())).toMatchObject(refusedAs("rights"));
  }
  await cluster.run(Promise.all([stockOf(guest).scan(), stockOf(guest).query("any", { index: "note" })]));
  for (const call of [() => guest.tables(), () => guest.dropTable("orders"), () => guest.dropIndex("orders", "note")])
    expect(await cluster.failure(call())).toMatchObject(refusedAs("members-only"));
});

test("a guest's batch needs the right to every item, and has the guest's own operation ids", async () => {
  const { cluster, owner, guest, define, orders, buyer } = await shop();
  await define();
  const own = { table: orders, put: { buyer, n: 1 } };
  const refusal = await cluster.failure(
    guest.batch([own, { table: orders, put: { buyer: "bob", n: 1, note: buyer } }]),
  );
  expect(refusal).toMatchObject({ ...refusedAs("rights"), target: "orders/bob" });
  expect((await cluster.run(owner.table("orders").scan())).items).toEqual([]);
  const operation = "1".repeat(32);
  await cluster.run(stockOf(owner).put({ isbn: "a" }, { operation }));
  expect(await cluster.run(guest.batch([own], { operation }))).toMatchObject([{ written: true, item: { buyer } }]);
});

test("a guest's rights hold in every partition, and a denied transaction leaves no locks", async () => {
  const { cluster, owner, guest, orders, buyer } = await shop();
  const partitions = { splitAtBytes: 1_000, max: 3 };
  await cluster.run(owner.setTable("stock", { partition: "isbn", partitions }));
  await cluster.run(owner.setTable("orders", { partition: "buyer", sort: "n", partitions }));
  const names = Array.from({ length: 40 }, (_, i) => `name-${i}`);
  await cluster.run(owner.batch(names.map((isbn) => ({ table: stockOf(owner), put: { isbn } }))));
  await cluster.run(owner.batch(names.map((name) => ({ table: owner.table("orders"), put: { buyer: name, n: 1 } }))));
  await cluster.clock.pass(3_000);
  expect(owner.status.tables!.partitions).toHaveLength(6);

  const inStock = { table: stockOf(guest), check: { isbn: "name-1" }, if: "present" } as const;
  const own = { table: orders, update: { buyer, n: 1 }, change: { add: { count: 1 } } };
  for (const name of names.slice(0, 6)) {
    // The note passes the guest's own check, so the partition's leader has to refuse the item.
    const foreign = { table: orders, put: { buyer: name, n: 1, note: buyer } };
    const refusal = { ...refusedAs("rights"), target: `orders/${name}` };
    expect(await cluster.failure(guest.transact([inStock, own, foreign]))).toMatchObject(refusal);
    const gets = [own.update, { buyer: name, n: buyer as never }].map((get) => ({ table: orders, get }));
    expect(await cluster.failure(guest.together(gets))).toMatchObject(refusal);
  }
  for (let i = 0; i < 2; i++)
    await cluster.run(guest.transact([inStock, own], { operation: "1".repeat(32), timeoutMs: 1_000 }));
  expect((await cluster.run(orders.query(buyer))).items).toEqual([{ buyer, n: 1, count: 1 }]);
  expect((await cluster.run(stockOf(guest).scan())).items).toHaveLength(40);
  expect((await cluster.run(owner.table("orders").scan())).items.filter(({ note }) => note)).toEqual([]);
});
