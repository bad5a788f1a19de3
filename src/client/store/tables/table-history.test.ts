/** Tables keep a single history despite late creation attempts, reused or very old operation ids, and new leaders. */

import { expect, test, vi } from "vitest";
import { type NoMajorityError, OperationReusedError, OutcomeUnknownError } from "../../../base/errors.ts";
import { Driver } from "../../../host/driver/driver.ts";
import { nodeId } from "../../../testing/memory-cluster.ts";
import { TableCluster } from "./testing/table-cluster.ts";
import { tableError } from "./table-errors.ts";

const A = { isbn: "a" };
const PATIENT = { timeoutMs: 30_000 };
const ID = "1".repeat(32);
/** Makes the tables forget an operation after 8 later operations instead of 16,384. */
const FORGETFUL = () => ({ tableOperationsMax: 8 });

async function writeOthers(cluster: TableCluster, n: number, count: number): Promise<void> {
  const puts = Array.from({ length: count }, (_, left) => cluster.stock(n).put({ isbn: "other", left }, PATIENT));
  await cluster.run(Promise.all(puts));
}

test("a member that missed the creation of the tables cannot create them again with newcomers", async () => {
  const cluster = await TableCluster.bare(3);
  await cluster.at(1).close();
  await cluster.run(cluster.at(2).setTable("stock", { partition: "isbn" }, PATIENT));
  await cluster.run(cluster.stock(2).put(A, { if: "absent" }));
  await Promise.all([2, 3].map((n) => cluster.at(n).close()));
  for (const n of [1, 4, 5, 6]) await cluster.open(n);
  for (const n of [1, 4]) {
    const error = await cluster.failure(cluster.at(n).setTable("stock", { partition: "isbn" }));
    expect(error).toMatchObject({ name: "NoMajorityError", mayTakeEffect: false });
    expect(error.message).toContain("They may already have tables");
  }
  for (const n of [2, 3]) await cluster.open(n);
  expect((await cluster.run(cluster.stock(4).put(A, { if: "absent", ...PATIENT }))).written).toBe(false);
});

test("a different write with a used operation id is rejected, but a reordered retry is accepted", async () => {
  const cluster = await TableCluster.stocked(2);
  const [one, two] = [cluster.stock(1), cluster.stock(2)];
  const options = { operation: ID };
  const { version } = await cluster.run(one.put({ isbn: "a", left: 1, title: "Emma" }, options));
  for (const other of [
    two.put({ isbn: "b", left: 1, title: "Emma" }, options),
    two.put({ isbn: "a", left: 2, title: "Emma" }, options),
    two.put({ isbn: "a", left: 1, title: "Emma" }, { ...options, if: "absent" }),
    two.delete(A, options),
    cluster.at(2).transact([{ table: two, update: A, change: { add: { left: 1 } } }], options),
  ].map((call) => call.catch((error: unknown) => error)))
    expect(await cluster.run(other)).toEqual(new OperationReusedError(ID));
  expect(await cluster.run(two.put({ title: "Emma", left: 1, isbn: "a" }, options))).toMatchObject({ version });
  expect((await cluster.run(one.get({ isbn: "b" }))).item).toBeUndefined();
});

test("of two different writes sent concurrently with one id, one is rejected", async () => {
  const cluster = await TableCluster.stocked(3);
  const puts = [1, 2].map((left) => cluster.stock(left).put({ ...A, left }, { operation: ID }));
  const statuses = (await cluster.run(Promise.allSettled(puts))).map(({ status }) => status);
  expect(statuses.sort()).toEqual(["fulfilled", "rejected"]);
});

test("an add whose reply is lost is not applied again after its outcome is forgotten", async () => {
  const cluster = await TableCluster.bare(2, FORGETFUL);
  await cluster.run(cluster.at(1).setTable("stock", { partition: "isbn" }));
  await cluster.clock.pass(5_000);
  expect(cluster.votes(1).seats).toEqual([1]);
  cluster.at(1).faults.mute([nodeId(2)]);
  const adding = cluster.stock(2).update(A, { add: { left: 5 } }, PATIENT);
  adding.catch(() => undefined);
  await cluster.clock.pass(100);
  await writeOthers(cluster, 1, 20);
  cluster.at(1).faults.endAll();
  const error = await cluster.failure<OutcomeUnknownError>(adding);
  expect([error.constructor, error.mayTakeEffect]).toEqual([OutcomeUnknownError, true]);

  // A generated id encodes its age, so a retry from another store is rejected too.
  const again = cluster.stock(1).update(A, { add: { left: 5 } }, { operation: error.operation });
  expect(await cluster.failure(again)).toBeInstanceOf(OutcomeUnknownError);
  expect((await cluster.run(cluster.stock(1).get(A))).item?.left).toBe(5);
});

test("a setTable that arrives again after its id is forgotten does not bring back a dropped table", async () => {
  const cluster = await TableCluster.stocked(2, FORGETFUL);
  await writeOthers(cluster, 1, 20);
  const sent = vi.spyOn(Driver.prototype, "table");
  await cluster.run(cluster.at(2).setTable("gone", { partition: "id" }));
  const [driver, [late]] = [sent.mock.contexts.at(-1) as Driver, sent.mock.lastCall!];
  await cluster.run(cluster.at(1).dropTable("gone"));
  await writeOthers(cluster, 1, 20);
  await cluster.run(driver.table(late, 5_000));
  expect((await cluster.run(cluster.at(1).tables())).map(({ name }) => name)).toEqual(["stock"]);
});

test("an application-supplied id is rejected once it is forgotten, but new writes are accepted", async () => {
  const cluster = await TableCluster.stocked(2, FORGETFUL);
  const add = (n: number, operation?: string) => cluster.stock(n).update(A, { add: { left: 5 } }, { operation });
  await cluster.run(add(2, ID));
  await writeOthers(cluster, 1, 20);
  expect(await cluster.failure(add(2, ID))).toBeInstanceOf(OutcomeUnknownError);
  await cluster.open(3, true);
  await cluster.run(add(3));
  expect((await cluster.run(add(2, "2".repeat(32)))).item?.left).toBe(15);
});

test("a write that definitely failed can be retried with its id at any later time", async () => {
  const cluster = await TableCluster.stocked(2, FORGETFUL);
  cluster.cutOff(2);
  await cluster.clock.pass(15_000);
  const error = await cluster.failure<NoMajorityError>(cluster.stock(2).put(A));
  expect(error.mayTakeEffect).toBe(false);
  await writeOthers(cluster, 1, 20);
  cluster.hub.heal();
  await cluster.clock.pass(15_000);
  expect((await cluster.run(cluster.stock(2).put(A, { operation: error.operation }))).written).toBe(true);
});

test("a cursor survives 1,500 writes and a new leader that got its log from a snapshot", async () => {
  const cluster = await TableCluster.stocked(1);
  const { cursor } = await cluster.run(cluster.stock(1).query("a"));
  await cluster.run(cluster.stock(1).put(A));
  await writeOthers(cluster, 1, 1_500);
  await cluster.open(2);
  await cluster.run(cluster.at(1).leave());
  const first = await cluster.run(cluster.stock(2).changes({ since: cursor })[Symbol.asyncIterator]().next());
  expect(first.value).toMatchObject({ item: A });
});

test("tables whose only voter is untrusted report that they are unavailable, and suggest recovery", async () => {
  const cluster = await TableCluster.stocked(2);
  await cluster.at(1).close();
  cluster.disks.get(1)!.stores.meta.get("table/0/log/2")!.fill(7, 4, 6);
  await cluster.open(1);
  await cluster.clock.pass(10_000);
  for (const n of [1, 2]) {
    expect(cluster.at(n).status.tables?.available).toBe(false);
    expect((await cluster.failure(cluster.stock(n).get(A))).message).toMatch(/reaches 0\..*recover/);
  }
});

test("a timeout with enough votes is not reported as a lack of votes", () => {
  const seats = ["a", "b", "c", "d", "e"].map((name) => ({ node: name.repeat(32) as never, votes: 1 }));
  const count = { needed: 3, reached: seats.slice(0, 3), missing: seats.slice(3) };
  const failure = { code: "no-majority", mayTakeEffect: false, hasTables: true, ...count } as const;
  const { message } = tableError(failure, { kind: "get", keys: [], isEventual: false });
  expect(message).toMatch(/^The tables did not respond within the time limit/);
  expect(message).not.toMatch(/need 3 of 5|Missing/);
});
