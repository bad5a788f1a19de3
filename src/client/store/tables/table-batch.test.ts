/** `store.batch`: independent writes in one request. */

import { expect, test } from "vitest";
import { z } from "zod";
import { OperationReusedError, OutcomeUnknownError, SchemaError } from "../../../base/errors.ts";
import { TableCluster } from "./testing/table-cluster.ts";

const operation = "1".repeat(32);

test("a failed condition stops only its own write, and a retry at the next leader gets the same results", async () => {
  const cluster = await TableCluster.stocked(3);
  await cluster.run(cluster.stock(1).put({ isbn: "taken" }));
  const writesAt = (n: number, table = cluster.stock(n)) => [
    { table, update: { isbn: "a" }, change: { add: { left: 1 } } },
    { table, put: { isbn: "taken", left: 9 }, if: "absent" as const },
    { table, delete: { isbn: "none" } },
    { table, delete: { isbn: "gone" }, if: "present" as const },
  ];
  const send = (n: number) => cluster.run(cluster.at(n).batch(writesAt(n), { operation, timeoutMs: 30_000 }));
  const results = [
    { written: true, refused: false, item: { isbn: "a", left: 1 } },
    { written: false, refused: true, item: { isbn: "taken" } },
    { written: true, refused: false, item: undefined },
    { written: false, refused: true, item: undefined },
  ];
  const { leader } = cluster.votes(1);
  const other = (leader % 3) + 1;
  expect(await send(leader)).toMatchObject(results);
  await cluster.run(cluster.at(leader).close());
  expect(await send(other)).toMatchObject(results);
  expect((await cluster.run(cluster.stock(other).scan())).items).toEqual(
    expect.arrayContaining([{ isbn: "a", left: 1 }, { isbn: "taken" }]),
  );
  const asTransaction = cluster.at(other).transact(writesAt(other), { operation });
  expect(await cluster.failure(asTransaction)).toBeInstanceOf(OperationReusedError);
});

test("1,000 writes are one log entry, and one invalid write rejects them all by its position", async () => {
  const cluster = await TableCluster.stocked(1);
  const [store, table] = [cluster.at(1), cluster.stock(1)];
  const writes = Array.from({ length: 1_000 }, (_, i) => ({ table, put: { isbn: `${i}` } }));
  const faultOf = async (put: object) =>
    (await cluster.failure(store.batch(writes.slice(0, 3).with(2, { table, put } as never)))).message;
  expect(await faultOf({ title: "no key" })).toMatch(/"isbn" is missing \(in the write at index 2\). Nothing was ch/);
  expect(await faultOf({ isbn: "0" })).toContain("same item twice (in the write at index 2)");
  expect([await cluster.run(store.batch([])), (await cluster.run(table.scan())).items]).toEqual([[], []]);
  expect(new Set((await cluster.run(store.batch(writes))).map(({ version }) => version)).size).toBe(1);
  expect((await cluster.run(table.scan())).items).toHaveLength(1_000);
});

test("after the log has lost its entry, a retry is not applied, and fails if its results are unknown", async () => {
  const cluster = await TableCluster.stocked(1);
  const [store, table] = [cluster.at(1), cluster.stock(1)];
  const add = { table, update: { isbn: "a" }, change: { add: { left: 1 } } };
  const whole = () => store.batch([add], { operation });
  const partial = () => store.batch([add, { table, delete: { isbn: "b" }, version: 1 }], { operation: "2".repeat(32) });
  await cluster.run(Promise.all([whole(), partial()]));
  for (let i = 0; i < 18; i++) await cluster.run(table.put({ isbn: "large", title: "x".repeat(250_000) }));
  expect(await cluster.run(whole())).toMatchObject([{ written: true }]);
  expect(await cluster.failure(partial())).toBeInstanceOf(OutcomeUnknownError);
  expect((await cluster.run(table.get({ isbn: "a" }))).item?.left).toBe(2);
});

test("updates under a schema are validated against what is stored, even when two batches race", async () => {
  const cluster = await TableCluster.stocked(2);
  const schema = z.object({ isbn: z.string(), left: z.number().max(2) });
  const addAt = (n: number, table = cluster.at(n).table("stock", { schema })) =>
    cluster
      .at(n)
      .batch([
        { table, update: { isbn: "absent" }, change: { add: { left: 1 } }, if: "present" },
        ...Array.from({ length: 40 }, (_, i) => ({ table, update: { isbn: `${i}` }, change: { add: { left: 1 } } })),
      ]);
  const first = await cluster.run(addAt(1));
  expect(first.map(({ written }) => written)).toEqual([false, ...Array<boolean>(40).fill(true)]);
  const race = await cluster.run(Promise.allSettled([addAt(1), addAt(2)]));
  expect(race.flatMap((each) => (each.status === "rejected" ? [each.reason as unknown] : []))).toEqual([
    expect.any(SchemaError),
  ]);
  expect((await cluster.run(cluster.stock(1).scan())).items.map(({ left }) => left)).toEqual(Array(40).fill(2));
});
