/** Updates under a schema, when other writes race with them and when they are retried. */

import { expect, test } from "vitest";
import { z } from "zod";
import type { NoMajorityError } from "../../../base/errors.ts";
import { TableCluster } from "./testing/table-cluster.ts";

const schema = z.object({ isbn: z.string(), left: z.number().min(0) });
const [KEY, SELL] = [{ isbn: "emma" }, { add: { left: -1 } }];
const OPERATION = "a".repeat(32);

async function stocked(left: number) {
  const cluster = await TableCluster.stocked(3);
  await cluster.run(cluster.stock(1).put({ ...KEY, left }));
  return {
    cluster,
    stock: (n: number) => cluster.at(n).table("stock", { schema }),
    left: async () => (await cluster.run(cluster.stock(1).get(KEY))).item?.left,
  };
}

const outcomeOf = (call: Promise<{ written: boolean } | undefined>) =>
  call.then(
    (result) => (result!.written ? "written" : "refused"),
    (error: Error) => error.name,
  );

test.each([
  ["one store", [1, 1, 1, 1, 1, 1]],
  ["three stores", [1, 2, 3, 1, 2, 3]],
])("concurrent updates from %s stop at the limit of the schema", async (_, nodes) => {
  const { cluster, stock, left } = await stocked(4);
  const sales = nodes.map(async (n, i) =>
    i % 2 === 0
      ? stock(n).update(KEY, SELL)
      : (await cluster.at(n).transact([{ table: stock(n), update: KEY, change: SELL }]))[0],
  );
  const outcomes = await cluster.run(Promise.all(sales.map(outcomeOf)));
  expect(outcomes.sort()).toEqual(["SchemaError", "SchemaError", "written", "written", "written", "written"]);
  expect(await left()).toBe(0);
});

test("the caller's condition decides among racing updates, and is the only cause of a refusal", async () => {
  const { cluster, stock, left } = await stocked(3);
  const sales = [1, 2, 3].map((n) => stock(n).update(KEY, SELL, { if: { left: { atLeast: 2 } } }));
  expect((await cluster.run(Promise.all(sales.map(outcomeOf)))).sort()).toEqual(["refused", "written", "written"]);
  expect(await cluster.run(outcomeOf(stock(1).update(KEY, SELL, { version: 1 })))).toBe("refused");
  expect(await left()).toBe(1);
});

test("updates that lost a race take effect once when they are repeated with their ids", async () => {
  const { cluster, stock, left } = await stocked(3);
  const sellAll = () => [1, 2, 3].map((n) => outcomeOf(stock(n).update(KEY, SELL, { operation: `${n}`.repeat(32) })));
  for (const _ of [1, 2]) expect(await cluster.run(Promise.all(sellAll()))).toEqual(["written", "written", "written"]);
  expect(await left()).toBe(0);
});

test("an id that another store or another write has used changes nothing", async () => {
  const { cluster, stock, left } = await stocked(5);
  const update = (n: number, change: typeof SELL) =>
    cluster.run(outcomeOf(stock(n).update(KEY, change, { operation: OPERATION })));
  expect(await update(1, SELL)).toBe("written");
  for (const _ of [1, 2]) expect(await update(2, SELL)).toBe("OutcomeUnknownError");
  expect(await update(1, { add: { left: 9 } })).toBe("OperationReusedError");
  expect([await update(1, SELL), await left()]).toEqual(["written", 4]);
});

test("an update that is cut off after its read takes effect once when it is retried", async () => {
  const { cluster, stock, left } = await stocked(1);
  const { leader } = cluster.votes(1);
  const stop = cluster.at(leader).inspector.observe({
    stored: () => undefined,
    stepped: (...step) => void (JSON.stringify(step).includes('"kind":"write"') && cluster.cutOff(leader)),
  });
  const error = await cluster.failure<NoMajorityError>(stock(leader).update(KEY, SELL));
  stop();
  expect(error).toMatchObject({ name: "NoMajorityError", mayTakeEffect: true });
  cluster.hub.heal();
  await cluster.clock.pass(20_000);
  const retry = stock(leader).update(KEY, SELL, { operation: error.operation });
  expect([await cluster.run(outcomeOf(retry)), await left()]).toEqual(["written", 0]);
});

test("a later write waits for an update that has to try again, unless it is aborted", async () => {
  const { cluster, stock, left } = await stocked(9);
  const follower = (cluster.votes(1).leader % 3) + 1;
  const stop = new AbortController();
  const calls = [
    stock(follower).update(KEY, SELL),
    cluster.stock(follower).put({ ...KEY, left: 7 }, { signal: stop.signal }),
    cluster.stock(follower).put({ ...KEY, left: 50 }),
    stock(cluster.votes(1).leader).update(KEY, SELL),
  ].map(outcomeOf);
  stop.abort();
  expect(await cluster.run(Promise.all(calls))).toEqual(["written", "AbortError", "written", "written"]);
  expect(await left()).toBe(50);
});
