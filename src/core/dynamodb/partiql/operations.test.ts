/** The three PartiQL operations, where they differ from the requests that they are compiled to. */

import { describe, expect, test } from "vitest";
import { attributeDefinitions, keySchema } from "../testing/local-engine.ts";
import { type Members, shop, typed } from "../testing/shop.ts";

const statements = (...texts: string[]) => texts.map((Statement) => ({ Statement }));

/** Customers "a", "b" and "c" each have the orders 1, 2 and 3. The item "x" is in stock. */
function stocked() {
  const db = shop();
  const run = (Statement: string, more: object = {}) => db.call("ExecuteStatement", { Statement, ...more });
  for (const customer of "abc")
    for (const at of [1, 2, 3])
      run(`INSERT INTO orders VALUE {'customer': '${customer}', 'at': ${at}, 'total': ${-at}, 'state': 'new', 'n': 1}`);
  run("INSERT INTO stock VALUE {'id': 'x', 'n': 1, 'm': {'l': [5, 6]}}");
  const namesIn = ({ Items }: Members) =>
    (Items as { customer: { S: string }; at: { N: string } }[]).map(({ customer, at }) => customer.S + at.N).join(" ");
  /** The orders on each page. */
  const pages = (Statement: string, Limit?: number, NextToken?: unknown): string[] => {
    const page = run(Statement, { Limit, NextToken });
    return [namesIn(page), ...(page["NextToken"] === undefined ? [] : pages(Statement, Limit, page["NextToken"]))];
  };
  const stock = (id = "x") => db.call("GetItem", { TableName: "stock", Key: typed({ id }) })["Item"];
  return { db, run, pages, stock };
}

describe("SELECT", () => {
  test("columns are flat, and named after the last name in their path", () => {
    expect(stocked().run("SELECT m.l[1], n, absent FROM stock")).toEqual({ Items: [typed({ "l[1]": 6, n: 1 })] });
  });

  test.each([
    ["customer IN ['c', 'a'] AND at > 1 ORDER BY customer DESC, at", 3, ["c2 c3 a2", "a3"]],
    ["customer IN ['c', 'a'] AND at > 1 ORDER BY customer, at DESC", 2, ["a3 a2", "c3 c2"]],
    ["customer = 'b' AND at IN [3, 1, 9] ORDER BY at", 1, ["b1", "b3", ""]],
    ["customer = 'b' AND (at < 2 OR at = 2 OR at > 2) ORDER BY at DESC", 9, ["b3 b2 b1"]],
    ["customer = 'b' AND (at > 0 AND at < 3 OR at > 1)", 9, ["b1 b2 b3"]],
    ["customer = 'b' AND (at > 0 AND at < 9 OR at = 2)", 9, ["b1 b2 b3"]],
    ["customer = 'b' AND 1 < at AND at < 3", 1, ["b2"]],
    ["customer = 'b' AND at > 2 AND at < 2", 1, [""]],
    ["customer = 'b' AND total = -3", 2, ["", "b3"]],
  ])("WHERE %s reads only its keys, in pages of %i", (tail, limit, expected) => {
    expect(stocked().pages(`SELECT * FROM orders WHERE ${tail}`, limit)).toEqual(expected);
  });

  test("each alternative is charged like a request of its own, and a scan like one request", () => {
    const { run } = stocked();
    const units = (Statement: string) =>
      run(Statement, { ConsistentRead: true, ReturnConsumedCapacity: "TOTAL" })["ConsumedCapacity"];
    expect(units("SELECT * FROM orders WHERE customer IN ['a', 'b', 'z']")).toMatchObject({ CapacityUnits: 3 });
    expect(units("SELECT * FROM orders WHERE customer = 'a' OR at = 1")).toMatchObject({ CapacityUnits: 1 });
  });

  test("a local index is read in its order, fetches the columns that it lacks, and filters what it holds", () => {
    const { run, pages } = stocked();
    expect(pages("SELECT * FROM orders.byTotal WHERE customer = 'a' ORDER BY total", 2)).toEqual(["a3 a2", "a1"]);
    expect(run("SELECT n FROM orders.byTotal WHERE customer = 'a' AND total = -1")["Items"]).toEqual([typed({ n: 1 })]);
    expect(pages("SELECT * FROM orders.byTotal WHERE n = 1")).toEqual([""]);
    expect(() => run("SELECT * FROM orders.byTotal WHERE customer = 'a' AND n = 1")).toThrow("does not project");
  });

  test("the ranges of a statement share the 1 MB of a page", () => {
    const { run, pages } = stocked();
    const Parameters = [{ S: "x".repeat(300_000) }];
    for (const customer of "abc")
      for (const at of [1, 2])
        run(`UPDATE orders SET s = ? WHERE customer = '${customer}' AND at = ${at}`, { Parameters });
    const statement = "SELECT customer, at FROM orders WHERE customer IN ['a', 'b', 'c'] AND at < 3";
    expect(pages(statement)).toEqual(["a1 a2 b1 b2", "c1 c2"]);
  });

  test.each([
    ["orders ORDER BY at", "Must have WHERE clause"],
    ["orders WHERE customer = 'a' OR n = 1 ORDER BY at", "at least one non-optional hash key"],
    ["orders WHERE customer = 'a' ORDER BY n", "must be part of the primary key"],
    ["orders WHERE customer IN ['a', 'b'] ORDER BY at", "Must have hash key in ORDER BY"],
    ["orders WHERE customer IN ['a', 'b'] ORDER BY at, customer", "does not support an ORDER BY"],
    ["orders WHERE customer = 'a' AND (at < 3 OR at > 1)", "Overlapping conditions"],
    [`orders WHERE customer = 'a' AND at IN [${[...Array(51).keys()].join()}]`, "Too many decomposed"],
    [`orders WHERE customer = 'a'${" AND (at = 1 OR at = 2)".repeat(70)}`, "Too many decomposed"],
    ["orders WHERE customer = 1", "should match its data type"],
    ["orders.other", "does not have the specified index"],
    ["other", "ResourceNotFoundException"],
  ])("FROM %s is refused", (tail, message) => {
    expect(() => stocked().run(`SELECT * FROM ${tail}`)).toThrow(message);
  });

  test("an index with several sort attributes is refused, as in DynamoDB", () => {
    const { db, run } = stocked();
    const wide = { IndexName: "wide", KeySchema: keySchema("a", "b", "c"), Projection: { ProjectionType: "ALL" } };
    const AttributeDefinitions = attributeDefinitions({ a: "S", b: "S", c: "S" });
    db.createTable("things", { a: "S" }, { AttributeDefinitions, GlobalSecondaryIndexes: [wide] });
    expect(() => run("SELECT * FROM things.wide")).toThrow("multi-attribute RANGE keys");
  });

  test("a NextToken is refused for another statement, for other parameters, and if it is damaged", () => {
    const { run } = stocked();
    const [statement, Parameters] = ["SELECT * FROM orders WHERE n = ?", [{ N: "1" }]];
    const NextToken = run(statement, { Parameters, Limit: 1 })["NextToken"] as string;
    expect(() => run("SELECT * FROM orders", { NextToken })).toThrow("NextToken does not match request");
    expect(() => run(statement, { Parameters: [{ N: "2" }], NextToken })).toThrow("NextToken does not match request");
    expect(() => run(statement, { Parameters, NextToken: NextToken.slice(4) })).toThrow("Invalid NextToken");
  });
});

describe("writes", () => {
  test("INSERT never replaces an item, UPDATE never creates one, and DELETE accepts a missing one", () => {
    const { db, run, stock } = stocked();
    expect(() => run("INSERT INTO stock VALUE {'id': 'x'}")).toThrow("DuplicateItemException");
    expect(() => run("UPDATE stock SET n = 1 WHERE id = 'y'")).toThrow("ConditionalCheckFailedException");
    expect(run("DELETE FROM stock WHERE id = 'y' AND n = 5 RETURNING ALL OLD *")).toEqual({ Items: [] });
    const Statement = "DELETE FROM stock WHERE id = 'x' AND n = 5";
    expect(db.errorOf("ExecuteStatement", { Statement, ReturnValuesOnConditionCheckFailure: "ALL_OLD" })).toMatchObject(
      {
        type: "ConditionalCheckFailedException",
        Item: stock() as object,
      },
    );
    expect(stock("y")).toBeUndefined();
  });

  test("a stream has a record for each statement that changes an item, also in a batch or transaction", () => {
    const { db, run } = stocked();
    const StreamSpecification = { StreamEnabled: true, StreamViewType: "KEYS_ONLY" };
    const { TableDescription } = db.createTable("watched", { id: "S" }, { StreamSpecification });
    const insert = "INSERT INTO watched VALUE {'id': 'a'}";
    run(insert);
    db.call("BatchExecuteStatement", { Statements: statements(insert) });
    db.call("BatchExecuteStatement", { Statements: statements("UPDATE watched SET n = 1 WHERE id = 'a'") });
    db.call("ExecuteTransaction", { TransactStatements: statements("DELETE FROM watched WHERE id = 'a'") });
    const StreamArn = (TableDescription as Members)["LatestStreamArn"];
    const { Shards } = db.call("DescribeStream", { StreamArn })["StreamDescription"] as { Shards: Members[] };
    const start = { StreamArn, ShardId: Shards[0]!["ShardId"], ShardIteratorType: "TRIM_HORIZON" };
    const records = db.call("GetRecords", db.call("GetShardIterator", start))["Records"] as Members[];
    expect(records.map((record) => record["eventName"])).toEqual(["INSERT", "MODIFY", "REMOVE"]);
  });

  test("UPDATE applies several SET and REMOVE clauses, and returns what it modified", () => {
    const { run } = stocked();
    const actions = "SET n = n -3, s = set_add(s, <<1, 2>>) REMOVE absent SET m.l = list_append([4], m.l)";
    expect(run(`UPDATE stock ${actions} WHERE id = 'x' RETURNING MODIFIED NEW *`)["Items"]).toEqual([
      typed({ n: -2, s: { NS: ["1", "2"] }, m: { M: { l: { L: [{ N: "4" }, { N: "5" }, { N: "6" }] } } } }),
    ]);
    expect(run("FROM stock WHERE id = 'x' SET s = set_delete(s, <<1>>) REMOVE m, n RETURNING ALL NEW *")).toEqual({
      Items: [typed({ id: "x", s: { NS: ["2"] } })],
    });
  });

  test.each([
    ["DELETE FROM stock", "mandatory equality on all key attributes"],
    ["DELETE FROM stock WHERE id = 'x' OR n = 1", "mandatory equality on all key attributes"],
    ["DELETE FROM orders WHERE customer = 'a' AND at > 0", "mandatory equality on all key attributes"],
    ["DELETE FROM stock WHERE id = 'x' AND id = 'y'", "Multiple conditions on same key id"],
    ["UPDATE stock SET id = 'y' WHERE id = 'x'", "This attribute is part of the key"],
    ["INSERT INTO stock VALUE {'n': 1}", "Key attribute should be present"],
    ["INSERT INTO orders VALUE {'customer': 'd', 'at': 1, 'state': 1}", "Type mismatch for Index Key"],
    ["EXISTS(SELECT * FROM stock WHERE id = 'x' AND n = 1)", "only be used in ExecuteTransaction"],
  ])("%s is refused", (statement, message) => {
    expect(() => stocked().run(statement)).toThrow(message);
  });
});

describe("BatchExecuteStatement", () => {
  const failed = (Code: string, more: object = {}) => ({
    Error: { Code, Message: expect.any(String) as unknown, ...more },
  });

  test("each write succeeds or fails by itself", () => {
    const { db, stock } = stocked();
    const Item = stock();
    const Statements = statements(
      "UPDATE stock SET n = 2 WHERE id = 'x' AND n = 0",
      "INSERT INTO stock VALUE {'id': 'y'}",
      "INSERT INTO orders VALUE {'customer': 'a', 'at': 1}",
      "DELETE FROM other WHERE id = 'x'",
      "DELETE",
      "UPDATE orders SET n = 2 WHERE customer = 'a' AND at = 2 RETURNING MODIFIED OLD *",
    ).map((each) => ({ ...each, ReturnValuesOnConditionCheckFailure: "ALL_OLD" }));
    expect(db.call("BatchExecuteStatement", { Statements })["Responses"]).toEqual([
      { ...failed("ConditionalCheckFailed", { Item }), TableName: "stock" },
      { TableName: "stock" },
      { ...failed("DuplicateItem"), TableName: "orders" },
      failed("ResourceNotFound"),
      failed("ValidationError"),
      { TableName: "orders", Item: typed({ n: 1 }) },
    ]);
    expect([stock(), stock("y")]).toEqual([Item, typed({ id: "y" })]);
  });

  test("each read names one item by its key, and has no other condition", () => {
    const Statements = statements(
      "SELECT n FROM stock WHERE id = 'x'",
      "SELECT n FROM stock WHERE id = 'y'",
      "SELECT n FROM stock WHERE id = 'x' AND n = 2",
      "SELECT n FROM orders WHERE customer = 'a'",
    );
    expect(stocked().db.call("BatchExecuteStatement", { Statements, ReturnConsumedCapacity: "TOTAL" })).toEqual({
      Responses: [
        { TableName: "stock", Item: typed({ n: 1 }) },
        { TableName: "stock" },
        failed("ValidationError"),
        failed("ValidationError"),
      ],
      ConsumedCapacity: [{ TableName: "stock", CapacityUnits: 1 }],
    });
  });

  test("a batch that mixes reads and writes, or writes an item twice, is refused as a whole", () => {
    const { db } = stocked();
    const add = "UPDATE stock SET n = n + 1 WHERE id = 'x'";
    const errorWith = (other: string) => db.errorOf("BatchExecuteStatement", { Statements: statements(add, other) });
    expect(errorWith("SELECT * FROM stock WHERE id = 'x'").message).toContain("Read and write requests together");
    expect(errorWith(add).message).toContain("contains duplicates");
  });
});

describe("ExecuteTransaction", () => {
  const add = "UPDATE stock SET n = n + 1 WHERE id = 'x'";
  const exists = (n: number) => `EXISTS(SELECT * FROM orders WHERE customer = 'a' AND at = 1 AND n = ${n})`;

  test("a failed statement cancels all, and each gets its reason", () => {
    const { db, stock } = stocked();
    const insert = "INSERT INTO orders VALUE {'customer': 'a', 'at': 2}";
    expect(db.errorOf("ExecuteTransaction", { TransactStatements: statements(add, exists(2), insert) })).toMatchObject({
      type: "TransactionCanceledException",
      CancellationReasons: [{ Code: "None" }, { Code: "ConditionalCheckFailed" }, { Code: "DuplicateItem" }],
    });
    expect(stock()).toMatchObject(typed({ n: 1 }));
  });

  test("a transaction with a ClientRequestToken is applied once", () => {
    const { db, stock } = stocked();
    const request = { TransactStatements: statements(add, exists(1)), ClientRequestToken: "once" };
    for (let i = 0; i < 2; i++) expect(db.call("ExecuteTransaction", request)).toEqual({ Responses: [] });
    expect(stock()).toMatchObject(typed({ n: 2 }));
    const other = { ...request, TransactStatements: statements(add) };
    expect(db.errorOf("ExecuteTransaction", other).type).toBe("IdempotentParameterMismatchException");
  });

  test("reads get one response each, at twice the cost", () => {
    const TransactStatements = statements("SELECT n FROM stock WHERE id = 'x'", "SELECT * FROM stock WHERE id = 'y'");
    expect(stocked().db.call("ExecuteTransaction", { TransactStatements, ReturnConsumedCapacity: "TOTAL" })).toEqual({
      Responses: [{ Item: typed({ n: 1 }) }, {}],
      ConsumedCapacity: [{ TableName: "stock", CapacityUnits: 4, ReadCapacityUnits: 4 }],
    });
  });

  test.each([
    [add, "multiple operations on one item"],
    ["SELECT * FROM stock WHERE id = 'y'", "both read and write operations"],
    ["DELETE FROM stock WHERE id = 'y' RETURNING ALL OLD *", "TransactStatements[1]: RETURNING clause"],
    ["EXISTS(SELECT * FROM stock WHERE id = 'y')", "TransactStatements[1]: EXISTS() must contain"],
  ])("an update together with %s is refused", (other, message) => {
    expect(() => stocked().db.call("ExecuteTransaction", { TransactStatements: statements(add, other) })).toThrow(
      message,
    );
  });
});
