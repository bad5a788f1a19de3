import { expect, test } from "vitest";
import { ARN, shop, typed } from "../testing/shop.ts";

const keys = (count: number) => Array.from({ length: count }, (_, i) => typed({ id: `${i}` }));
const puts = (count: number) => keys(count).map((Item) => ({ PutRequest: { Item } }));

test.each([
  ["no table", {}, "The requestItems parameter is required"],
  ["no write", { stock: [] }, "Map value must satisfy constraint"],
  ["a null list", { stock: null }, "Member must not be null"],
  ["26 writes", { stock: puts(26) }, "Member must have length less than or equal to 25"],
  ["26 writes in two tables", { stock: puts(25), other: puts(1) }, "Too many items requested"],
  ["a bad name", { "a;": puts(1) }, "Map keys must satisfy constraint"],
  ["a put that is also a delete", { stock: [{ ...puts(1)[0], DeleteRequest: { Key: {} } }] }, "exactly one"],
  ["a missing table", { stock: puts(1), other: puts(1) }, "Requested resource not found"],
  ["a missing key", { stock: [...puts(1), { PutRequest: { Item: {} } }] }, "does not match the schema"],
  ["one item by name and by ARN", { stock: puts(1), [ARN]: puts(1) }, "contains duplicates"],
])("a batch of writes with %s is refused, and writes nothing", (_, RequestItems, message) => {
  const db = shop();
  expect(db.errorOf("BatchWriteItem", { RequestItems }).message).toContain(message);
  expect(db.call("Scan", { TableName: "stock" }).Count).toBe(0);
});

test.each([
  ["no key", { stock: { Keys: [] } }, "Member must have length greater than or equal to 1"],
  ["101 keys", { stock: { Keys: keys(101) } }, "Member must have length less than or equal to 100"],
  ["101 keys in two tables", { stock: { Keys: keys(100) }, other: { Keys: keys(1) } }, "Too many items requested"],
  ["a repeated key", { other: { Keys: [typed({ a: 1, b: 2 }), typed({ b: 2, a: 1 })] } }, "contains duplicates"],
  ["one item by name and by ARN", { stock: { Keys: keys(1) }, [ARN]: { Keys: keys(1) } }, "contains duplicates"],
])("a batch of reads with %s is refused", (_, RequestItems, message) => {
  expect(shop().errorOf("BatchGetItem", { RequestItems }).message).toContain(message);
});

test("a batch rounds up the units of each item, and reports them by table", () => {
  const db = shop();
  const ReturnConsumedCapacity = "TOTAL";
  const written = db.call("BatchWriteItem", { RequestItems: { stock: puts(25) }, ReturnConsumedCapacity });
  expect(written).toEqual({ UnprocessedItems: {}, ConsumedCapacity: [{ TableName: "stock", CapacityUnits: 25 }] });
  const orders = { Keys: [typed({ customer: "ada", at: 1 })], ConsistentRead: true };
  const RequestItems = { [ARN]: { Keys: keys(99), ProjectionExpression: "id" }, orders };
  expect(db.call("BatchGetItem", { RequestItems, ReturnConsumedCapacity })).toEqual({
    Responses: { [ARN]: keys(25), orders: [] },
    UnprocessedKeys: {},
    ConsumedCapacity: [
      { TableName: ARN, CapacityUnits: 49.5 },
      { TableName: "orders", CapacityUnits: 1 },
    ],
  });
});

test("a batch reads about 1.4 MB of one table, and returns the other keys with their options", () => {
  const db = shop();
  for (const key of keys(5))
    db.call("PutItem", { TableName: "stock", Item: typed({ ...key, large: "x".repeat(400_000) }) });
  const options = { ConsistentRead: true, ProjectionExpression: "#i", ExpressionAttributeNames: { "#i": "id" } };
  const first = db.call("BatchGetItem", {
    RequestItems: { stock: { Keys: keys(5), ...options } },
    ReturnConsumedCapacity: "TOTAL",
  });
  expect(first).toEqual({
    Responses: { stock: keys(3) },
    UnprocessedKeys: { stock: { Keys: keys(5).slice(3), ...options } },
    ConsumedCapacity: [{ TableName: "stock", CapacityUnits: 3 * 98 + 2 }],
  });
  const second = db.call("BatchGetItem", { RequestItems: first.UnprocessedKeys });
  expect(second).toEqual({ Responses: { stock: keys(5).slice(3) }, UnprocessedKeys: {} });
});
