/** For tests: checks that a store has everything that `tool/record/recorded-contents.mjs` wrote with an older build. */

import { expect } from "vitest";
import type { Store } from "../api.ts";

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
