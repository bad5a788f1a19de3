/** For tests: checks that a store has everything that `tool/record/recorded-contents.mjs` wrote with an older build. */

import { DynamoDB } from "@aws-sdk/client-dynamodb";
import { expect, onTestFinished, vi } from "vitest";
import type { Store } from "../api.ts";
import { dynamodbConfig } from "../../dynamodb.ts";

/** Sets the test's wall clock to a minute after the recording, whose grants and history would otherwise expire. */
export function resumeWallClockAfter(closedAt: number): void {
  const { now } = Date;
  const shiftMs = closedAt + 60_000 - now();
  const spy = vi.spyOn(Date, "now").mockImplementation(() => now() + shiftMs);
  onTestFinished(() => spy.mockRestore());
}

export async function expectRecordedBuckets(store: Store): Promise<void> {
  const notes = store.bucket<string>("notes");
  expect((await notes.list()).map(({ key }) => key)).toEqual(["both", "cafe\u0301"]);
  expect((await notes.get("both")).values.toSorted()).toEqual(["coffee", "tea"]);
  expect((await notes.get("caf\u00e9")).value).toBe("open");
  expect((await store.get("notes/gone")).siblings).toMatchObject([{ value: null }]);
  expect(store.buckets()).toMatchObject([{ name: "sessions", properties: { policy: "last-write-wins" } }]);
}

/** Also writes, to check that the recorded operation ids are still known and that the history continues. */
export async function expectRecordedTables(store: Store, cursor: string): Promise<void> {
  // An application declares its tables at every start.
  await store.setTable("stock", { partition: "isbn" });
  await store.setTable("seats", { partition: "show", sort: "seat", expires: "until" });
  const [stock, seats] = [store.table("stock"), store.table("seats")];
  const itemOf = async (isbn: string) => (await stock.get({ isbn })).item;
  const emma = await stock.get({ isbn: "emma" });
  expect(emma.item).toEqual({ isbn: "emma", left: 2, size: { pages: 474 } });
  expect(await itemOf("deleted")).toBeUndefined();
  expect(await itemOf("dotted")).toEqual({ isbn: "dotted", "hold.by": "literal", hold: { by: "nested" } });
  expect(await itemOf("inexact")).toEqual({ isbn: "inexact", left: 100 - 88.3 });
  expect((await seats.query("mixed")).items.map(({ by }) => by)).toEqual(["number", "text"]);
  expect((await seats.get({ show: "mixed", seat: 12 })).item).toMatchObject({ by: "number" });
  expect((await seats.get({ show: "mixed", seat: "12" })).item).toMatchObject({ by: "text" });

  const change = await stock.changes({ since: cursor })[Symbol.asyncIterator]().next();
  expect(change.value).toMatchObject({ key: { isbn: "deleted" }, item: undefined });

  const repeated = await stock.update({ isbn: "emma" }, { add: { left: -1 } }, { operation: "1".repeat(32) });
  expect(repeated).toMatchObject({ written: true, item: { left: 2 }, version: emma.version });
  expect((await stock.put({ isbn: "emma" }, { if: "absent", operation: "2".repeat(32) })).written).toBe(false);

  const soldAgain = await seats.put({ show: "hamlet", seat: "A1", by: "bob" }, { if: "absent" });
  expect(soldAgain).toMatchObject({ written: false, item: { by: "ada" } });
  const next = await stock.update({ isbn: "emma" }, { add: { left: -1 } }, { version: emma.version });
  expect(next).toMatchObject({ written: true, item: { left: 1 } });
  expect(await store.leftBehind()).toEqual([]);
  expect(store.status.tables).toMatchObject({ available: true, doubtful: false });
}

const LOAN = {
  id: { N: "12345678901234567890123456789012345678" },
  reader: { S: "ada" },
  fee: { N: "0.1" },
  stamp: { B: Uint8Array.of(0, 255) },
  tags: { SS: ["rare"] },
  notes: { L: [{ NULL: true }, { M: { late: { BOOL: false } } }] },
};

/** Reads and then changes the indexed, the DynamoDB and the partitioned table, which exist from version 4 on. */
export async function expectRecordedTableKinds(store: Store): Promise<void> {
  const books = store.table("books");
  const byAusten = async () => (await books.query("Austen", { index: "byAuthor" })).items.map(({ title }) => title);
  expect((await books.scan()).items).toHaveLength(3);
  expect(await byAusten()).toEqual(["Emma", "Persuasion"]);
  await books.put({ title: "Mansfield Park", author: "Austen", year: 1814 });
  expect(await byAusten()).toEqual(["Mansfield Park", "Emma", "Persuasion"]);
  await expect(books.put({ title: 1984 })).rejects.toMatchObject({ code: "invalid-table-request" });

  const db = new DynamoDB(dynamodbConfig(store));
  const { Items } = await db.query({
    TableName: "loans",
    IndexName: "byReader",
    KeyConditionExpression: "reader = :reader",
    ExpressionAttributeValues: { ":reader": LOAN.reader },
  });
  expect(Items).toEqual([LOAN]);
  const { Attributes } = await db.updateItem({
    TableName: "loans",
    Key: { id: LOAN.id },
    UpdateExpression: "ADD fee :more",
    ExpressionAttributeValues: { ":more": { N: "0.2" } },
    ReturnValues: "ALL_NEW",
  });
  expect(Attributes).toEqual({ ...LOAN, fee: { N: "0.3" } });

  const table = store.table<{ id: number; cents: number }>("accounts");
  const ids = Array.from({ length: 12 }, (_, id) => id);
  const accounts = async () => (await table.scan()).items.toSorted((a, b) => a.id - b.id);
  expect(await accounts()).toEqual(ids.map((id) => ({ id, cents: 100 })));
  await store.transact(ids.map((id) => ({ table, update: { id }, change: { add: { cents: id } } })));
  expect(await accounts()).toEqual(ids.map((id) => ({ id, cents: 100 + id })));
}

/** The number of partitions that serve the items of the partitioned table. */
export async function recordedPartitions(store: Store): Promise<number> {
  const reads = await Promise.all(Array.from({ length: 12 }, (_, id) => store.table("accounts").get({ id })));
  expect(reads.map(({ report }) => report.group)).not.toContain(undefined);
  return new Set(reads.map(({ report }) => report.group)).size;
}
