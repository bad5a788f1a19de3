/** The faults in PartiQL's three operations, with the real SDK. */

import { expect, test } from "vitest";
import { withUsers } from "../testing/users.ts";

const insert = (table: string, id: string) => ({
  Statement: `INSERT INTO ${table} VALUE {'id': '${id}', 'email': 'e', 'n': 0}`,
});
const select = (table: string, id: string) => ({ Statement: `SELECT id FROM ${table} WHERE id = '${id}'` });

test("a SELECT lags unless it is consistent or in a transaction", async () => {
  const { db, faults } = await withUsers();
  await faults.add({ kind: "lag" });
  await db.executeStatement(insert("users", "a"));
  const [stale, Item] = [select("users", "a"), { id: "a" }];
  const consistent = { ...stale, ConsistentRead: true };
  expect((await db.executeStatement(stale)).Items).toEqual([]);
  expect((await db.executeStatement({ Statement: "SELECT * FROM users.byEmail" })).Items).toEqual([]);
  expect((await db.executeStatement(consistent)).Items).toEqual([Item]);
  expect((await db.executeTransaction({ TransactStatements: [stale] })).Responses).toEqual([{ Item }]);
  const { Responses } = await db.batchExecuteStatement({ Statements: [consistent, stale, select("nowhere", "a")] });
  expect(Responses!.map((each) => each.Error?.Code ?? each.Item)).toEqual([Item, undefined, "ResourceNotFound"]);
});

test.each([
  ["throttle", "ThrottlingException", "ThrottlingError"],
  ["conflict", "TransactionConflictException", "TransactionConflict"],
] as const)("the fault %s refuses a statement alone, in a batch and in a transaction", async (kind, name, Code) => {
  const { db, faults } = await withUsers();
  const fault = await faults.add({ kind, table: "counters" });
  const both = [insert("counters", "a"), insert("users", "a")];
  await expect(db.executeStatement(both[0]!)).rejects.toMatchObject({ name });
  const CancellationReasons = [{ Code }, { Code: "None" }];
  await expect(db.executeTransaction({ TransactStatements: both })).rejects.toMatchObject({ CancellationReasons });
  const refused = { TableName: "counters", Error: { Code, Message: expect.any(String) as unknown } };
  expect((await db.batchExecuteStatement({ Statements: both })).Responses).toEqual([refused, { TableName: "users" }]);
  expect((await db.batchExecuteStatement({ Statements: [both[0]!] })).Responses).toEqual([refused]);
  await fault.stop();
  expect((await db.scan({ TableName: "counters" })).Count).toBe(0);
  expect((await db.scan({ TableName: "users" })).Count).toBe(1);
});

test("a batch runs only the statements for which it reports no error", async () => {
  const { db, faults } = await withUsers();
  await faults.add({ kind: "unprocessed" });
  const ids = ["a", "b", "c", "d", "e", "f"];
  const { Responses } = await db.batchExecuteStatement({ Statements: ids.map((id) => insert("users", id)) });
  const applied = ids.filter((_, at) => Responses![at]!.Error === undefined);
  expect([0, ids.length]).not.toContain(applied.length);
  const { Items } = await db.scan({ TableName: "users" });
  expect(new Set(Items!.map(({ id }) => id as string))).toEqual(new Set(applied));
});

test("after a lost reply a statement runs twice, and a transaction once", async () => {
  const { db, faults } = await withUsers({ maxAttempts: 2 });
  await db.executeStatement(insert("users", "a"));
  const add = { Statement: "UPDATE users SET n = n + 1 WHERE id = 'a'" };
  const count = async () => (await db.executeStatement({ Statement: "SELECT n FROM users" })).Items;
  await faults.add({ kind: "lost-reply", times: 1 });
  expect(await count()).toEqual([{ n: 0 }]);
  await db.executeStatement(add);
  expect(await count()).toEqual([{ n: 2 }]);
  await faults.add({ kind: "lost-reply", times: 1 });
  expect((await db.executeTransaction({ TransactStatements: [add] })).$metadata.attempts).toBe(2);
  expect(await count()).toEqual([{ n: 3 }]);
});
