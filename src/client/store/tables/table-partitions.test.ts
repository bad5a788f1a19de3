/** Partitioned tables through the public API. `src/sim/partitions` checks them under faults. */

import { InvalidArgumentError } from "../../../host/driver/invalid-argument.ts";
import { blob } from "node:stream/consumers";
import { expect, test } from "vitest";
import type { Table, TableChange } from "../../api.ts";
import { ChangesGoneError, NoMajorityError, NoTableError, OutcomeUnknownError } from "../../../base/errors.ts";
import { TableCluster } from "./testing/table-cluster.ts";

interface Account {
  id: number;
  bank: string;
  cents: number;
}

const IDS = Array.from({ length: 80 }, (_, id) => id);
const SETTINGS = {
  partition: "id",
  indexes: { rich: { partition: "bank", sort: "cents" } },
  partitions: { splitAtBytes: 5_000 },
};

async function bank(size: number) {
  const cluster = await TableCluster.stocked(size);
  const store = cluster.at(size);
  await cluster.run(store.setTable("accounts", SETTINGS));
  const table = store.table<Account>("accounts");
  const partitions = () => store.status.tables!.partitions ?? [];
  const puts = IDS.map((id) => ({ table, put: { id, bank: "b", cents: id } }));
  const fill = async (operation?: string) => {
    const written = await cluster.run(store.batch(puts, { operation }));
    await cluster.clock.pass(3_000);
    return written;
  };
  return { cluster, store, table, partitions, fill };
}

async function idsOf(read: (after?: string) => ReturnType<Table<Account>["scan"]>) {
  const ids: number[] = [];
  let after: string | undefined;
  do {
    const page = await read(after);
    ids.push(...page.items.map(({ id }) => id));
    after = page.next;
  } while (after !== undefined);
  return ids;
}

const sorted = (ids: number[]) => ids.sort((a, b) => a - b);

// Paper: E1.
test("a table splits by size, its leaders spread, and pages, feeds and retries survive the splits", async () => {
  const { cluster, table, partitions, fill } = await bank(5);
  const { cursor } = await cluster.run(table.scan());
  const first = await fill("a".repeat(32));
  expect(new Set(partitions().map(({ leader }) => leader)).size).toBe(4);
  expect(partitions().map(({ from }) => from)).toEqual([
    0,
    ...partitions()
      .slice(0, -1)
      .map(({ to }) => to),
  ]);
  expect((await fill("a".repeat(32))).map(({ version }) => version)).toEqual(first.map(({ version }) => version));

  expect((await cluster.run(table.scan())).items).toHaveLength(80);
  for (const reads of ["strong", "eventual"] as const) {
    expect(sorted(await cluster.run(idsOf((after) => table.scan({ after, limit: 7, reads }))))).toEqual(IDS);
    const richest = idsOf((after) =>
      table.query("b", { index: "rich", reverse: true, to: 69, limit: 9, after, reads }),
    );
    expect(await cluster.run(richest)).toEqual(IDS.slice(0, 70).reverse());
  }

  await cluster.run(Promise.all(IDS.map((id) => table.delete({ id }))));
  const changes = new Map<unknown, boolean[]>();
  for (let i = 0, since = cursor; i < 160; i++) {
    const next = await cluster.run(table.changes({ since })[Symbol.asyncIterator]().next());
    const value = next.value as TableChange<Account>;
    changes.set(value.key.id, [...(changes.get(value.key.id) ?? []), value.item !== undefined]);
    since = value.cursor;
  }
  expect([...changes.values()]).toEqual(IDS.map(() => [true, false]));
});

// Paper: E1.
test("transactions and batches over partitions and an ordinary table apply all their writes or none", async () => {
  const { cluster, store, table, fill } = await bank(3);
  await fill();
  const stock = cluster.stock(3);
  const payers = IDS.slice(5, 25);
  const fees = payers.map((id) => ({
    table,
    update: { id },
    change: { add: { cents: -1 } },
    if: { cents: { atLeast: 1 } },
  }));
  const collect = (operation?: string) =>
    store.transact([...fees, { table: stock, update: { isbn: "fees" }, change: { add: { left: 20 } } }] as never, {
      operation,
    });
  const once = await cluster.run(collect("b".repeat(32)));
  expect((await cluster.run(collect("b".repeat(32)))).map(({ item }) => item)).toEqual(once.map(({ item }) => item));
  const results = await cluster.run(Promise.all(IDS.slice(0, 6).map(() => collect())));
  expect(results.filter((each) => each[0]!.refused)).toHaveLength(2);
  const read = await cluster.run(store.together(payers.map((id) => ({ table, get: { id } }))));
  expect(read.map(({ item }) => item!.cents)).toEqual(payers.map((id) => id - 5));
  expect((await cluster.run(stock.get({ isbn: "fees" }))).item?.left).toBe(100);

  for (const id of [70, 71, 72]) {
    const invalid = { table, update: { id }, change: { add: { bank: 1 } } };
    expect((await cluster.failure(store.batch([...fees, invalid] as never))).message).toContain("at index 20");
  }
  const batch = await cluster.run(store.batch(fees));
  expect(batch.map(({ written, item }) => [written, item!.cents])).toEqual(
    payers.map((id) => [id > 5, Math.max(0, id - 6)]),
  );
});

test("an export of a partitioned table restores into a new cluster, and a drop deletes its groups", async () => {
  const { cluster, store, table, partitions, fill } = await bank(3);
  await fill();
  const archive = await cluster.run(blob(store.export()));
  const other = await TableCluster.bare(1);
  await other.run(other.at(1).restore(archive as Blob));
  const { items, cursor } = await cluster.run(table.scan());
  expect((await other.run(other.at(1).table("accounts").scan())).items).toEqual(items);
  expect((await other.run(other.at(1).tables()))[0]!.settings).toEqual(SETTINGS);

  const { version } = await cluster.run(table.put(items[0]!));
  await cluster.run(cluster.at(1).dropTable("accounts"));
  expect(await cluster.failure(table.get({ id: 1 }))).toBeInstanceOf(NoTableError);
  await cluster.clock.pass(2_000);
  expect(partitions()).toEqual([]);
  expect([1, 2, 3].flatMap((n) => cluster.rowsOf(n)).filter((key) => !key.startsWith("table/0/"))).toEqual([]);
  await cluster.run(cluster.at(2).setTable("accounts", SETTINGS));
  expect((await cluster.run(table.put(items[0]!, { if: "absent" }))).version).toBeGreaterThan(version);
  const feed = table.changes({ since: cursor })[Symbol.asyncIterator]();
  expect(await cluster.failure(feed.next())).toBeInstanceOf(ChangesGoneError);
});

test("one recovery brings back every group that has lost its majority", async () => {
  const { cluster, store, table, fill } = await bank(3);
  await fill();
  cluster.cutOff(3);
  await cluster.clock.pass(20_000);
  expect(await cluster.failure(table.get({ id: 1 }))).toBeInstanceOf(NoMajorityError);
  expect((await cluster.run(table.scan({ reads: "eventual" }))).items).toHaveLength(80);
  const plan = await cluster.run(store.plan({ kind: "recover" }));
  expect(plan.summary).toContain("5 of their groups need recovery");
  await cluster.run(store.commit(plan, { accept: "loss" }));
  expect((await cluster.run(table.scan())).items).toHaveLength(80);
  expect(store.status.tables!.available).toBe(true);
});

test.each(["stock", "accounts"])("a recovery of its home in %s makes a transaction unsafe to retry", async (home) => {
  const { cluster, store, table, fill } = await bank(3);
  await fill();
  const updates = IDS.slice(0, 20).map((id) => ({ table, update: { id }, change: { add: { cents: 1 } } }));
  const last = { table: store.table(home), put: { id: 100, isbn: "a" } };
  const send = (operation?: string) => store.transact([...updates, last], { operation });
  cluster.cutOff(3);
  // Another group may have applied its share of an operation that the home has lost.
  const { operation } = await cluster.failure<NoMajorityError>(table.put({ id: 1, bank: "b", cents: 0 }));
  await cluster.clock.pass(20_000);
  await cluster.run(store.commit(await cluster.run(store.plan({ kind: "recover" })), { accept: "loss" }));
  expect(await cluster.failure(send(operation!.slice(0, -4) + "0000"))).toBeInstanceOf(OutcomeUnknownError);
  expect((await cluster.run(send()))[0].item).toMatchObject({ cents: 1 });
});

test("a retried transaction returns no items, rather than some, if a participant has compacted its log", async () => {
  const cluster = await TableCluster.bare(1);
  const store = cluster.at(1);
  for (const name of ["orders", "fees"])
    await cluster.run(store.setTable(name, { partition: "id", partitions: "auto" }));
  const [orders, fees] = [store.table("orders"), store.table("fees")];
  const add = { update: { id: 1 }, change: { add: { cents: 5 } } };
  const pay = () =>
    store.transact(
      [
        { table: orders, ...add },
        { table: fees, ...add },
      ],
      { operation: "c".repeat(32) },
    );
  const paid = { item: { id: 1, cents: 5 } };
  expect(await cluster.run(pay())).toMatchObject([paid, paid]);
  // A log keeps 4 MiB of entries. The group of "orders" is the transaction's home, and keeps its entry.
  for (let i = 0; i < 20; i++) await cluster.run(fees.put({ id: 2, text: "x".repeat(250_000) }));
  const applied = { written: true, item: undefined };
  expect(await cluster.run(pay())).toMatchObject([applied, applied]);
  expect(await cluster.run(store.together([orders, fees].map((table) => ({ table, get: { id: 1 } }))))).toMatchObject([
    paid,
    paid,
  ]);
});

test("thresholds can change, but a table cannot become partitioned later", async () => {
  const { cluster, store, partitions, fill } = await bank(1);
  await cluster.run(store.setTable("accounts", { ...SETTINGS, partitions: { splitAtBytes: 1_000, max: 3 } }));
  await fill();
  expect(partitions()).toHaveLength(3);
  const late = store.setTable("stock", { partition: "isbn", partitions: "auto" });
  expect((await cluster.failure(late)).message).toContain("different settings");
  for (const wrong of [4, "yes", { max: 17 }, { splitAt: 1 }]) {
    const call = store.setTable("t", { partition: "id", partitions: wrong as never });
    expect(await cluster.failure(call)).toBeInstanceOf(InvalidArgumentError);
  }
});

test("a member's first write to a table that another one created can be retried after a timeout", async () => {
  const { cluster } = await bank(3);
  await cluster.clock.pass(3_000);
  const table = cluster.at(2).table<Account>("accounts");
  const add = (operation?: string) => table.update({ id: 1 }, { add: { cents: 1 } }, { operation });
  cluster.cutOff(2);
  const { operation, mayTakeEffect } = await cluster.failure<NoMajorityError>(add());
  expect(mayTakeEffect).toBe(true);
  cluster.hub.heal();
  await cluster.clock.pass(20_000);
  expect((await cluster.run(add(operation))).item?.cents).toBe(1);
});
