import { describe, expect, test } from "vitest";
import { LocalEngine } from "../testing/local-engine.ts";
import { type Members, shop, typed } from "../testing/shop.ts";

const emma = { TableName: "stock", Key: typed({ id: "emma" }) };
const order = { TableName: "orders", Key: typed({ customer: "ada", at: 1 }) };
const put = (db: LocalEngine, { TableName, Key }: typeof emma, attributes: Members, more = {}) =>
  db.call("PutItem", { TableName, Item: { ...Key, ...typed(attributes) }, ...more });
const updating = (target: object, UpdateExpression: string, values: Members | undefined, more = {}) => ({
  ...target,
  UpdateExpression,
  ExpressionAttributeValues: values && typed(values),
  ...more,
});

describe("results", () => {
  test.each([
    ["NONE", undefined],
    ["ALL_OLD", typed({ id: "emma", kept: 1, gone: 2, box: { M: typed({ a: 3, b: 4 }) } })],
    ["UPDATED_OLD", typed({ gone: 2, box: { M: typed({ a: 3 }) } })],
    ["ALL_NEW", typed({ id: "emma", kept: 1, fresh: 9, box: { M: typed({ a: 9, b: 4 }) } })],
    ["UPDATED_NEW", typed({ fresh: 9, box: { M: typed({ a: 9 }) } })],
  ])("an update returns %s", (ReturnValues, Attributes) => {
    const db = shop();
    put(db, emma, { kept: 1, gone: 2, box: { M: typed({ a: 3, b: 4 }) } });
    const request = updating(emma, "SET fresh = :v, box.a = :v REMOVE gone", { ":v": 9 }, { ReturnValues });
    expect(db.call("UpdateItem", request)).toEqual({ Attributes });
  });

  test("an update that only removes does not create its item, but an empty update does", () => {
    const db = shop();
    expect(db.call("UpdateItem", updating(emma, "REMOVE a.b", undefined, { ReturnValues: "ALL_NEW" }))).toEqual({});
    expect(db.call("GetItem", emma)).toEqual({});
    expect(db.call("UpdateItem", { ...emma, ReturnValues: "UPDATED_NEW" })).toEqual({});
    expect(db.call("GetItem", emma)).toEqual({ Item: emma.Key });
  });

  test("an item without the projected attributes is returned empty", () => {
    const db = shop();
    put(db, emma, {});
    expect(db.call("GetItem", { ...emma, ProjectionExpression: "title" })).toEqual({ Item: {} });
  });

  test("equal numbers are the same key, and an ARN is the same table", () => {
    const db = shop();
    put(db, order, {});
    const TableName = "arn:aws:dynamodb:eu-west-1:123456789012:table/orders";
    const Key = typed({ customer: "ada", at: { N: "0.10e1" } });
    expect(db.call("GetItem", { TableName, Key })).toEqual({ Item: order.Key });
  });

  test("names from Object.prototype are ordinary names of tables and attributes", () => {
    const db = shop();
    db.createTable("__proto__", { constructor: "S" });
    const item = '{"constructor":{"S":"a"},"__proto__":{"N":"1"}}';
    db.send("BatchWriteItem", `{"RequestItems":{"__proto__":[{"PutRequest":{"Item":${item}}}]}}`);
    const { body } = db.send("BatchGetItem", '{"RequestItems":{"__proto__":{"Keys":[{"constructor":{"S":"a"}}]}}}');
    expect(body).toBe(`{"Responses":{"__proto__":[${item}]},"UnprocessedKeys":{}}`);
  });
});

describe("refusals", () => {
  const never = { ConditionExpression: "attribute_exists(nothing)" };

  test.each([
    ["SET customer = :v", { ":v": "bob" }, "Cannot update attribute customer. This attribute is part of the key"],
    ["REMOVE customer.a", undefined, "Cannot update attribute customer"],
    ["SET #i = :v", { ":v": 1 }, "Type mismatch for Index Key state Expected: S Actual: N IndexName: byState"],
    ["SET #i = a + :v", { ":v": 1 }, "Type mismatch for Index Key state Expected: S Actual: N"],
    ["SET a = #i[0]", undefined, "are not allowed: IndexKey: state"],
  ])("%s is refused before the condition is evaluated", (expression, values, message) => {
    const names = expression.includes("#i") ? { ExpressionAttributeNames: { "#i": "state" } } : {};
    const request = updating(order, expression, values, { ...never, ...names });
    expect(shop().errorOf("UpdateItem", request).message).toContain(message);
  });

  test.each([
    ["SET #i = n", undefined, "attempted to update the secondary index key to unsupported type"],
    ["SET #i = :v", { ":v": "" }, "cannot contain an empty string value"],
    ["SET #i = :v", { ":v": "x".repeat(2_049) }, "Size limit exceeded for Index Key state"],
  ])("%s is refused for the value that it gives an index key", (expression, values, message) => {
    const db = shop();
    put(db, order, { n: 1 });
    const request = updating(order, expression, values, { ExpressionAttributeNames: { "#i": "state" } });
    expect(db.errorOf("UpdateItem", request).message).toContain(message);
  });

  test("an item that is older than an index can be updated although its key has another type", () => {
    const db = shop();
    put(db, emma, { shelf: 1 });
    const KeySchema = [{ AttributeName: "shelf", KeyType: "HASH" }];
    db.call("UpdateTable", {
      TableName: "stock",
      AttributeDefinitions: [{ AttributeName: "shelf", AttributeType: "S" }],
      GlobalSecondaryIndexUpdates: [
        { Create: { IndexName: "byShelf", KeySchema, Projection: { ProjectionType: "ALL" } } },
      ],
    });
    expect(db.call("UpdateItem", updating(emma, "SET a = :v", { ":v": 1 }))).toEqual({});
  });

  test("an item may have exactly 400 KB, whether it is put or updated", () => {
    const db = shop();
    const full = "x".repeat(400 * 1_024 - "idemmaa".length);
    put(db, emma, { a: full });
    expect(() => put(db, emma, { ab: full })).toThrow("Item size has exceeded");
    expect(() => db.call("UpdateItem", updating(emma, "SET b = :v", { ":v": "" }))).toThrow("Item size to update");
  });

  test("faults in the request come before a missing table, and that before faults in the key", () => {
    const db = shop();
    const request = { TableName: "missing", Item: {} };
    expect(db.errorOf("PutItem", { ...request, ReturnValues: "ALL_NEW" }).message).toContain("ALL_OLD or NONE");
    expect(db.errorOf("PutItem", { ...request, ConditionExpression: "!" }).message).toContain("Syntax error");
    expect(db.errorOf("PutItem", request).type).toBe("ResourceNotFoundException");
    expect(db.errorOf("PutItem", { ...request, TableName: "stock" }).message).toContain("Missing the key id");
  });
});

interface Units {
  CapacityUnits: number;
  Table?: Units;
  LocalSecondaryIndexes?: Record<string, Units>;
  GlobalSecondaryIndexes?: Record<string, Units>;
}

describe("consumed capacity", () => {
  const total = { ReturnConsumedCapacity: "TOTAL" };

  test("a write costs a unit per KB of the larger item, and a read one per 4 KB of the whole item", () => {
    const db = shop();
    const unitsOf = (response: Members) => (response.ConsumedCapacity as Units).CapacityUnits;
    const get = (more: object) => unitsOf(db.call("GetItem", { ...emma, ...total, ...more }));
    expect([get({}), unitsOf(db.call("DeleteItem", { ...emma, ...total }))]).toEqual([0.5, 1]);
    expect(unitsOf(put(db, emma, { a: "x".repeat(4_096 - 7) }, total))).toBe(4);
    expect(get({ ConsistentRead: true })).toBe(1);
    expect(unitsOf(put(db, emma, { a: "x".repeat(4_096 - 6) }, total))).toBe(5);
    expect([get({ ConsistentRead: true, ProjectionExpression: "id" }), get({})]).toEqual([2, 1]);
    expect(put(db, emma, {}, total)).toEqual({ ConsumedCapacity: { TableName: "stock", CapacityUnits: 5 } });
  });

  test("an index costs units only if its entry changes, and twice if its key does", () => {
    const db = shop();
    const unitsOf = (attributes: Members) => {
      const units = put(db, order, attributes, { ReturnConsumedCapacity: "INDEXES" }).ConsumedCapacity as Units;
      const parts = [units, units.Table, units.LocalSecondaryIndexes?.byTotal, units.GlobalSecondaryIndexes?.byState];
      return parts.map((part) => part?.CapacityUnits);
    };
    expect(unitsOf({})).toEqual([1, 1, undefined, undefined]);
    expect(unitsOf({ total: 1, state: "open" })).toEqual([3, 1, 1, 1]);
    expect(unitsOf({ state: "open", total: 1 })).toEqual([1, 1, undefined, undefined]);
    expect(unitsOf({ total: 2, state: "open", note: "x".repeat(1_024) })).toEqual([6, 2, 2, 2]);
    expect(unitsOf({ total: 2 })).toEqual([4, 2, undefined, 2]);
  });
});

test("item collection metrics are reported only for a table with a local index", () => {
  const db = shop();
  const size = { ReturnItemCollectionMetrics: "SIZE" };
  const metrics = { ItemCollectionKey: typed({ customer: "ada" }), SizeEstimateRangeGB: [0, 1] };
  expect([put(db, emma, {}, size), put(db, order, {}, size)]).toEqual([{}, { ItemCollectionMetrics: metrics }]);
  const orders = [1, 2].map((at) => ({ DeleteRequest: { Key: typed({ customer: "ada", at }) } }));
  const RequestItems = { orders, stock: [{ DeleteRequest: { Key: emma.Key } }] };
  expect(db.call("BatchWriteItem", { RequestItems, ...size }).ItemCollectionMetrics).toEqual({ orders: [metrics] });
});

test("a failed condition spells its member Message only beside an item", () => {
  const db = new LocalEngine();
  db.createTable("items", { id: "S" });
  const put = { TableName: "items", Item: { id: { S: "a" } } };
  const failing = {
    ...put,
    ConditionExpression: "attribute_exists(absent)",
    ReturnValuesOnConditionCheckFailure: "ALL_OLD",
  };
  const members = () => Object.keys(JSON.parse(db.send("PutItem", JSON.stringify(failing)).body) as object);
  expect(members()).toEqual(["__type", "message"]);
  db.call("PutItem", put);
  expect(members()).toEqual(["__type", "Message", "Item"]);
});
