import { expect, test } from "vitest";
import { MESSAGE_BYTES_MAX } from "../../base/limits.ts";
import { entry, parsed } from "../tables/group-message.ts";
import type { LocalEngine } from "./testing/local-engine.ts";
import { ARN, shop, typed } from "./testing/shop.ts";

/** As JSON, each of these characters takes six, and seven in a message. */
const escaped = (length: number) => "\u0001".repeat(length);
/** About 2.1 MB in a message, so that seven fit and eight do not. */
const heavy = (i: number) => typed({ id: `${i}`, text: escaped(300_000) });
const ids = [0, 1, 2, 3, 4, 5, 6, 7];
const keyOf = (i: number) => typed({ id: `${i}` });

function expectReceivable(db: LocalEngine) {
  const text = JSON.stringify(db.lastEntry);
  expect(Buffer.byteLength(text)).toBeLessThan(MESSAGE_BYTES_MAX);
  expect(parsed(entry, text) !== undefined).toBe(true);
}

/** The tests that share these items do not change them. */
const filled = shop();
for (const i of ids) filled.call("PutItem", { TableName: "stock", Item: heavy(i) });

test("an item of less than 400 KB whose JSON is too long for a row is refused by name", () => {
  const Item = typed({ id: "a", text: escaped(400_000) });
  expect(shop().errorOf("PutItem", { TableName: "stock", Item }).message).toMatch(/does not support an item of more/);
});

test("a batch of writes leaves what does not fit into one entry, and a repeat finishes it", () => {
  const db = shop();
  // A short request can make long rows, because numbers are stored without an exponent.
  const NS = Array.from({ length: 5_000 }, (_, i) => `${i + 1}e120`);
  const items = [...ids.slice(0, 7).map(heavy), { ...keyOf(7), set: { NS } }, keyOf(8)];
  const puts = items.map((Item) => ({ PutRequest: { Item } }));
  const { UnprocessedItems } = db.call("BatchWriteItem", { RequestItems: { stock: puts } });
  expectReceivable(db);
  expect([db.lastEntry!.rows.filter((row) => row[2] > 0).length, UnprocessedItems]).toEqual([
    7,
    { stock: puts.slice(7) },
  ]);
  expect(db.call("BatchWriteItem", { RequestItems: UnprocessedItems })).toEqual({ UnprocessedItems: {} });
  expect(db.lastEntry!.rows.filter((row) => row[2] > 0).length).toBe(2);
});

test("a batch of reads leaves the keys that do not fit into one reply", () => {
  const RequestItems = { stock: { Keys: ids.slice(0, 4).map(keyOf) }, [ARN]: { Keys: ids.slice(4).map(keyOf) } };
  expect(filled.call("BatchGetItem", { RequestItems }).UnprocessedKeys).toEqual({ [ARN]: { Keys: [keyOf(7)] } });
});

test.each([
  ["rows", {}],
  ["cancellation reasons", { ConditionExpression: "a = b", ReturnValuesOnConditionCheckFailure: "ALL_OLD" }],
])("a transaction whose %s do not fit into one entry is refused by name", (_, more) => {
  const update = { TableName: "stock", UpdateExpression: "SET a = id", ...more };
  const TransactItems = ids.map((i) => ({ Update: { ...update, Key: keyOf(i) } }));
  expect(filled.errorOf("TransactWriteItems", { TransactItems }).message).toMatch(/does not support a request whose/);
  expectReceivable(filled);
});
