/** Paths, deadlines, key types and sums through the public calls. The tests in `core/tables` have the edge cases. */

import { expect, expectTypeOf, test } from "vitest";
import type { Change, Condition, Table, TableSettings } from "../../api.ts";
import type { NestedValues } from "../../api/attribute-paths.ts";
import { InvalidTableRequestError } from "../../../base/errors.ts";
import { TableCluster } from "./testing/table-cluster.ts";

/** A table as node 2 sees it. Node 1 leads, so each request crosses a link. */
async function tableWith<Item extends object = Record<string, unknown>>(settings: TableSettings) {
  const cluster = await TableCluster.bare(2);
  await cluster.run(cluster.at(1).setTable("t", { ...settings, partitionType: undefined, sortType: undefined }));
  const store = cluster.at(2);
  await cluster.run(store.setTable("t", settings));
  const refusal = async (call: Promise<unknown>): Promise<string> => {
    const error = await cluster.failure(call);
    expect(error).toBeInstanceOf(InvalidTableRequestError);
    return error.message;
  };
  return { cluster, store, table: store.table<Item>("t"), refusal };
}

interface Seat {
  readonly id: string;
  readonly hold?: { readonly by?: string; readonly bids?: readonly { readonly cents: number }[] };
  readonly votes?: Readonly<Record<string, number>>;
  readonly "price.net"?: number;
}

test("a seat that is held in a nested attribute is not sold again, also in a transaction", async () => {
  const { cluster, store, table } = await tableWith<Seat>({ partition: "id" });
  const key = { id: "A1" };
  await cluster.run(table.put({ ...key, hold: { by: "ada", bids: [{ cents: 1 }] } }));
  const [change, free] = [{ set: { "hold.by": "bob" } }, { "hold.by": { exists: false } }];
  expect((await cluster.run(table.update(key, change, { if: free }))).written).toBe(false);
  const sell = () => cluster.run(store.transact([{ table, update: key, change, if: free }]));
  expect((await sell())[0].refused).toBe(true);
  await cluster.run(table.update(key, { remove: ["hold.by"], add: { "hold.bids[0].cents": 2 } }));
  expect((await sell())[0].item).toEqual({ ...key, hold: { by: "bob", bids: [{ cents: 3 }] } });
});

test("an attribute with a dot is still changed by its name, and is created only by its quoted name", async () => {
  const { cluster, table, refusal } = await tableWith<Seat>({ partition: "id" });
  await cluster.run(table.put({ id: "a", "price.net": 1 }));
  const raised = await cluster.run(table.update({ id: "a" }, { add: { "price.net": 1 } }, { if: { "price.net": 1 } }));
  expect(raised.item).toEqual({ id: "a", "price.net": 2 });
  expect(await refusal(table.update({ id: "b" }, { set: { "price.net": 1 } }))).toContain('`["price.net"]`');
  const created = await cluster.run(table.update({ id: "b" }, { set: { '["price.net"]': 1 } }));
  expect(created.item).toEqual({ id: "b", "price.net": 1 });
});

test("an expiry time in seconds is rejected, and a transaction that contains one writes nothing", async () => {
  const { cluster, store, table, refusal } = await tableWith({ partition: "id", expires: "ttl" });
  const ttl = Math.floor(cluster.clock.wall() / 1_000) + 600;
  for (const call of [
    () => table.put({ id: "a", ttl }),
    () => table.update({ id: "a" }, { set: { ttl } }),
    () => table.update({ id: "a" }, { add: { ttl } }),
    () => store.transact([{ id: "b" }, { id: "a", ttl }].map((put) => ({ table, put }))),
  ])
    expect(await refusal(call())).toMatch(/"ttl" must be a time in milliseconds since 1970.*seconds/);
  expect((await cluster.run(table.get({ id: "b" }))).item).toBeUndefined();
});

test.each([
  ["holds", {}],
  ["declares", { partitionType: "number", sortType: "number" }],
] as const)("every call rejects a string key where the table %s numbers", async (_, types) => {
  const { cluster, store, table, refusal } = await tableWith({ partition: "row", sort: "seat", ...types });
  if (!("sortType" in types)) await cluster.run(table.put({ row: 1, seat: 12 }));
  // A tab with older code declares nothing.
  await cluster.run(store.setTable("t", { partition: "row", sort: "seat" }));
  await cluster.clock.pass(5_000);
  for (const key of [
    { row: 1, seat: "12" },
    { row: "1", seat: 12 },
  ])
    for (const call of [
      () => table.put(key, { if: "absent" }),
      () => table.update(key, {}),
      () => table.delete(key),
      () => table.get(key),
      () => table.get(key, { reads: "eventual" }),
      () => table.query(key.row, { from: key.seat }),
      () => table.query(key.row, { to: key.seat }),
      () => store.transact([{ table, check: key, if: "absent" }]),
      () => store.together([{ table, get: key }]),
    ])
      expect(await refusal(call()), String(call)).toMatch(/has the type number .* the string "12?"/);
});

test('of the keys 12 and "12" put concurrently into an empty table, one is written', async () => {
  const { cluster, table } = await tableWith({ partition: "seat" });
  await cluster.clock.pass(5_000);
  const answers = await cluster.run(Promise.allSettled([12, "12"].map((seat) => table.put({ seat }))));
  expect(answers.map(({ status }) => status)).toEqual(["fulfilled", "rejected"]);
});

test("a balance of 0.3 pays 0.1 three times, and 100 less 88.3 is 11.7", async () => {
  const { cluster, table, refusal } = await tableWith({ partition: "id" });
  await cluster.run(table.put({ id: "a", balance: 0.3, large: 100 }));
  const pay = () => table.update({ id: "a" }, { add: { balance: -0.1 } }, { if: { balance: { atLeast: 0.1 } } });
  const answers = await cluster.run(Promise.all([pay(), pay(), pay(), pay()]));
  expect(answers.map(({ written }) => written)).toEqual([true, true, true, false]);
  const { item } = await cluster.run(table.update({ id: "a" }, { add: { large: -88.3 } }));
  expect(item).toEqual({ id: "a", balance: 0, large: 11.7 });
  expect(await refusal(table.update({ id: "a" }, { add: { large: 2 ** 53 } }))).toContain("cannot hold exactly");
});

test("a setTable without key types keeps the declared ones", async () => {
  const { cluster, store, table, refusal } = await tableWith({ partition: "id", partitionType: "number" });
  await cluster.run(store.setTable("t", { partition: "id" }));
  expect(await refusal(table.put({ id: "1" }))).toContain("has the type number");
});

test("the types accept the paths of an item with values that fit, and still work for generic items", () => {
  interface Tree {
    readonly name: string;
    readonly grid: readonly (readonly number[])[];
    readonly children: readonly Tree[];
    readonly extra: unknown;
  }
  const changes: [Change<Seat>, Change<Tree>, Condition<Seat>] = [
    { set: { "hold.by": "a", "hold.bids.0": { cents: 1 } }, add: { "votes.ada": 1, 'votes["a.b"]': 1 } },
    { set: { "grid.0.1": 1, "children[0].children[1].children[2].name": "a", "extra.a": 1 }, remove: ["grid[0]"] },
    { id: "a", "hold.by": { not: "a" }, "hold.bids[1].cents": { atLeast: 1 } },
  ];
  expectTypeOf(changes).not.toBeAny();
  expectTypeOf<NestedValues<Seat>["hold.by"]>().toEqualTypeOf<string>();
  expectTypeOf<NestedValues<Tree>["grid.0.1"]>().toEqualTypeOf<number>();
  expectTypeOf<{ remove: ["hold.bye"] }>().not.toExtend<Change<Seat>>();
  const patch = <Item>(table: Table<Item>, set: Partial<Item>) => table.update(set, { set });
  expectTypeOf(patch<Seat>)
    .parameter(1)
    .toEqualTypeOf<Partial<Seat>>();
});
