/** Dropping and listing tables. */

import { expect, test } from "vitest";
import { ChangesGoneError, NoTableError } from "../../../base/errors.ts";
import { TableCluster } from "./testing/table-cluster.ts";

const A = { isbn: "a" };

test("a drop ends feeds and removes every row, and a new table of that name starts afresh", async () => {
  const cluster = await TableCluster.stocked(3);
  const [store, stock] = [cluster.at(2), cluster.stock(2)];
  const indexes = { left: { partition: "left" } };
  await cluster.run(store.setTable("stock", { partition: "isbn", partitionType: "string", indexes }));
  await cluster.run(store.setTable("stock-2", { partition: "isbn" }));
  await cluster.run(store.table("stock-2").put(A));
  const { version } = await cluster.run(stock.put({ ...A, left: 1 }));
  const { cursor } = await cluster.run(stock.query(1, { index: "left" }));
  const nextChange = (table = "stock") => store.table(table).changes({ since: cursor })[Symbol.asyncIterator]().next();
  const waiting = nextChange().catch((error: unknown) => error);
  const operation = "1".repeat(32);
  await cluster.run(cluster.at(3).dropTable("stock", { operation }));
  expect(await cluster.run(waiting)).toBeInstanceOf(ChangesGoneError);
  for (const call of [() => stock.get(A), () => stock.put(A), () => stock.scan(), () => store.dropTable("stock")])
    expect(await cluster.failure(call())).toBeInstanceOf(NoTableError);
  expect(await cluster.run(store.tables())).toMatchObject([{ name: "stock-2" }]);

  await cluster.run(store.setTable("stock", { partition: "left" }));
  expect((await cluster.run(stock.put({ ...A, left: 2 }))).version).toBeGreaterThan(version);
  // The retry of the earlier drop must not drop the new table.
  await cluster.run(store.dropTable("stock", { operation }));
  expect((await cluster.run(store.tables()))[0]?.settings).toEqual({ partition: "left" });
  expect((await cluster.run(stock.scan())).items).toEqual([{ ...A, left: 2 }]);
  expect(await cluster.failure(nextChange())).toBeInstanceOf(ChangesGoneError);
  await cluster.run(store.table("stock-2").delete(A));
  expect((await cluster.run(nextChange("stock-2"))).value).toMatchObject({ key: A });
});

test("the next leader finishes a drop that was interrupted", async () => {
  const cluster = await TableCluster.stocked(3);
  const { leader } = cluster.votes(1);
  const [store, table, other] = [cluster.at(leader), cluster.stock(leader), (leader % 3) + 1];
  // Long keys make the deletes fill more entries than one message carries.
  for (const part of "ab") {
    const writes = Array.from({ length: 400 }, (_, i) => ({ table, put: { isbn: `${i}`.padEnd(1_000, part) } }));
    await cluster.run(store.batch(writes));
  }
  await cluster.clock.pass(1_000);
  const replica = () => cluster.at(other).inspector.view!.tables!;
  const before = replica().committed;
  cluster.at(other).inspector.observe({
    stepped: () => void (replica().committed > before && cluster.cutOff(leader)),
    stored: () => undefined,
  });
  void store.dropTable("stock").catch(() => undefined);
  await cluster.clock.pass(1_000);
  expect(replica().committed).toBeGreaterThan(before);
  expect(replica().bytes).toBeGreaterThan(100_000);
  expect(await cluster.failure(cluster.stock(other).scan({ timeoutMs: 30_000 }))).toBeInstanceOf(NoTableError);
  await cluster.run(cluster.at(other).setTable("stock", { partition: "isbn" }));
  expect((await cluster.run(cluster.stock(other).scan())).items).toEqual([]);
});

test("a dropped table does not count toward the limit of 64", async () => {
  const cluster = await TableCluster.stocked(1);
  const store = cluster.at(1);
  const create = (name: string) => store.setTable(name, { partition: "id" });
  await cluster.run(Promise.all(Array.from({ length: 63 }, (_, i) => create(`t${i}`))));
  expect((await cluster.failure(create("more"))).message).toContain("maximum of 64");
  await cluster.run(Promise.all([store.dropTable("stock"), create("more")]));
  const names = (await cluster.run(store.tables())).map(({ name }) => name);
  expect([names.length, ...names.slice(0, 4)]).toEqual([64, "more", "t0", "t1", "t10"]);
});
