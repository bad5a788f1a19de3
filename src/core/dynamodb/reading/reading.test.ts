import { expect, test } from "vitest";
import { LocalEngine, attributeDefinitions, keySchema } from "../testing/local-engine.ts";

const KEYS_ONLY = { ProjectionType: "KEYS_ONLY" };

/** `count` items in one partition, each with the further attributes `more`. */
function filled(count: number, more = {}) {
  const db = new LocalEngine();
  db.createTable(
    "books",
    { p: "S", s: "N" },
    {
      AttributeDefinitions: attributeDefinitions({ p: "S", s: "N", k: "S" }),
      LocalSecondaryIndexes: [{ IndexName: "local", KeySchema: keySchema("p", "k"), Projection: KEYS_ONLY }],
      GlobalSecondaryIndexes: [{ IndexName: "global", KeySchema: keySchema("k"), Projection: KEYS_ONLY }],
    },
  );
  for (let i = 0; i < count; i++)
    db.call("PutItem", { TableName: "books", Item: { ...keyOf(i), k: { S: "x" }, ...more } });
  return db;
}
const keyOf = (i: number) => ({ p: { S: "x" }, s: { N: String(i) } });
const query = (more: Record<string, unknown>) => ({
  TableName: "books",
  KeyConditionExpression: `${more.IndexName === "global" ? "k" : "p"} = :x`,
  ExpressionAttributeValues: { ":x": { S: "x" } },
  ...more,
});

test("a page ends with the item that reaches 1 MB, even if the filter rejects every item", () => {
  const db = filled(5, { body: { S: "b".repeat(300_000) } });
  const request = query({ FilterExpression: "body = :x", ReturnConsumedCapacity: "TOTAL", ConsistentRead: true });
  expect(db.call("Query", request)).toEqual({
    Items: [],
    Count: 0,
    ScannedCount: 4,
    LastEvaluatedKey: keyOf(3),
    ConsumedCapacity: { TableName: "books", CapacityUnits: 293 },
  });
});

test("a page of a small projection ends early if the items behind it are large", () => {
  const db = filled(13, { body: { S: "b".repeat(400_000) } });
  const page = db.call("Scan", { TableName: "books", IndexName: "global", Select: "COUNT" });
  expect(page).toEqual({ Count: 11, ScannedCount: 11, LastEvaluatedKey: { ...keyOf(10), k: { S: "x" } } });
});

test("a page ends early if its filter is costly", () => {
  const page = filled(100).call("Scan", {
    TableName: "books",
    FilterExpression: "contains(:long, k) OR contains(:long, p)",
    ExpressionAttributeValues: { ":long": { S: "y".repeat(320_000) } },
  });
  expect([page.ScannedCount, page.LastEvaluatedKey]).toEqual([50, keyOf(49)]);
});

test("a page that reaches Limit has a LastEvaluatedKey, and the next page continues after a deleted item", () => {
  const db = filled(2);
  expect(db.call("Query", query({ Limit: 2 })).LastEvaluatedKey).toEqual(keyOf(1));
  db.call("DeleteItem", { TableName: "books", Key: keyOf(0) });
  expect(db.call("Query", query({ ExclusiveStartKey: keyOf(0), ProjectionExpression: "s" }))).toEqual({
    Items: [{ s: { N: "1" } }],
    Count: 1,
    ScannedCount: 1,
  });
});

test("a local index fetches attributes that it lacks from the table, and charges the table for each item", () => {
  const db = filled(3, { body: { S: "b" } });
  const request = query({ IndexName: "local", ReturnConsumedCapacity: "INDEXES" });
  expect(db.call("Query", request)).toMatchObject({ ConsumedCapacity: { CapacityUnits: 0.5 } });
  const page = db.call("Query", { ...request, ProjectionExpression: "body" });
  expect(page.Items).toEqual(Array(3).fill({ body: { S: "b" } }));
  expect(page.ConsumedCapacity).toEqual({
    TableName: "books",
    CapacityUnits: 2,
    Table: { CapacityUnits: 1.5 },
    LocalSecondaryIndexes: { local: { CapacityUnits: 0.5 } },
  });
});

test("a scan of a global index filters only the attributes that the index holds", () => {
  const request = { TableName: "books", IndexName: "global", FilterExpression: "attribute_exists(body)" };
  expect(filled(1, { body: { S: "b" } }).call("Scan", request)).toMatchObject({ Count: 0, ScannedCount: 1 });
});

test.each([
  [{ IndexName: "other" }, "does not have the specified index: other"],
  [{ IndexName: "global", ConsistentRead: true }, "Consistent reads are not supported"],
  [{ IndexName: "global", Select: "ALL_ATTRIBUTES" }, "its projection type is not ALL"],
  [{ IndexName: "global", ProjectionExpression: "body, p" }, "does not project [body]"],
  [{ IndexName: "global", FilterExpression: "body = :x" }, "filter attributes: [body]"],
  [{ IndexName: "global", ExclusiveStartKey: keyOf(0) }, "starting key is invalid"],
  [{ Select: "COUNT", ProjectionExpression: "p" }, "when choosing to get only the Count"],
  [{ Select: "SPECIFIC_ATTRIBUTES" }, "Must specify the AttributesToGet or ProjectionExpression"],
  [{ Select: "ALL_PROJECTED_ATTRIBUTES" }, "only when Querying using an IndexName"],
  [{ KeyConditionExpression: "k = :x" }, "missed key schema element: p"],
  [{ KeyConditionExpression: "p = :x AND k = :x" }, "missed key schema element: s"],
  [{ KeyConditionExpression: "p = :x AND s = :x" }, "does not match schema type"],
  [{ KeyConditionExpression: "p > :x" }, "Query key condition not supported"],
  [{ FilterExpression: "s = :x" }, "Primary key attribute: s"],
  [{ ProjectionExpression: "k.inner1" }, "IndexKey: k"],
  [{ ExclusiveStartKey: { ...keyOf(0), p: { S: "y" } } }, "outside query boundaries"],
  [{ Limit: 0 }, "Value at 'Limit' failed"],
])("a query with %j is refused", (more, message) => {
  expect(filled(0).errorOf("Query", query(more)).type).toBe("ValidationException");
  expect(() => filled(0).call("Query", query(more))).toThrow(message);
});

test("a legacy key condition that no range can answer is refused", () => {
  const KeyConditions = { p: { ComparisonOperator: "NOT_NULL" } };
  expect(() => filled(0).call("Query", { TableName: "books", KeyConditions })).toThrow("not an indexable operation");
});

test("a legacy key condition may name all three key attributes of an index, but not of a table", () => {
  const db = new LocalEngine();
  const AttributeDefinitions = attributeDefinitions({ p: "S", a: "S", b: "S" });
  const index = { IndexName: "three", KeySchema: keySchema("p", "a", "b"), Projection: KEYS_ONLY };
  db.createTable("items", { p: "S" }, { AttributeDefinitions, GlobalSecondaryIndexes: [index] });
  const Item = { p: { S: "x" }, a: { S: "x" }, b: { S: "x" } };
  db.call("PutItem", { TableName: "items", Item });
  const equal = { ComparisonOperator: "EQ", AttributeValueList: [{ S: "x" }] };
  const request = { TableName: "items", KeyConditions: { p: equal, a: equal, b: equal } };
  expect(db.call("Query", { ...request, IndexName: "three" }).Items).toEqual([Item]);
  expect(() => db.call("Query", request)).toThrow("Conditions can be of length 1 or 2 only");
});

test("a scan refuses a starting key from another segment", () => {
  const db = filled(0);
  const failures = [0, 1, 2].filter(
    (Segment) =>
      db.send("Scan", JSON.stringify({ TableName: "books", Segment, TotalSegments: 3, ExclusiveStartKey: keyOf(0) }))
        .isError,
  );
  expect(failures).toHaveLength(2);
});
