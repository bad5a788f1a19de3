import { describe, expect, test } from "vitest";
import type { LocalEngine } from "../testing/local-engine.ts";
import { type Members, shop, typed } from "../testing/shop.ts";

const at = (id: string) => ({ TableName: "stock", Key: typed({ id }) });
const put = (item: Members, TableName = "stock") => ({ Put: { TableName, Item: typed(item) } });
const add = (id: string, more = {}) => ({
  Update: { ...at(id), UpdateExpression: "ADD n :v", ExpressionAttributeValues: typed({ ":v": 1 }), ...more },
});
const exists = { ConditionExpression: "attribute_exists(id)" };
const write = (db: LocalEngine, TransactItems: object[], more = {}) =>
  db.call("TransactWriteItems", { TransactItems, ...more });
const refusal = (db: LocalEngine, TransactItems: object[]) => db.errorOf("TransactWriteItems", { TransactItems });
const countOf = (db: LocalEngine, id: string) => (db.call("GetItem", at(id)).Item as { n: { N: string } }).n.N;

describe("cancellation", () => {
  test("every action has a reason, and a failed condition can return its item", () => {
    const db = shop();
    write(db, [put({ id: "a", n: "text" }), put({ id: "b" })]);
    const absent = { ConditionExpression: "attribute_not_exists(id)", ReturnValuesOnConditionCheckFailure: "ALL_OLD" };
    expect(refusal(db, [add("a"), put({ id: "c" }), { ConditionCheck: { ...at("b"), ...absent } }])).toEqual({
      type: "TransactionCanceledException",
      message:
        "Transaction cancelled, please refer cancellation reasons for specific reasons " +
        "[ValidationError, None, ConditionalCheckFailed]",
      CancellationReasons: [
        { Code: "ValidationError", Message: "An operand in the update expression has an incorrect data type" },
        { Code: "None" },
        { Code: "ConditionalCheckFailed", Message: "The conditional request failed", Item: typed({ id: "b" }) },
      ],
    });
  });

  test("the first wrong key cancels before any condition is evaluated", () => {
    const { message } = refusal(shop(), [add("a", exists), put({ id: 1 }), put({ id: 2 })]);
    expect(message).toContain("[None, ValidationError, None]");
  });

  test.each([
    ["an empty key", [put({ id: "" })], "cannot contain an empty string"],
    ["two actions on one item", [put({ id: "a" }), add("a")], "multiple operations on one item"],
    ["two kinds in one action", [{ ...put({ id: "a" }), ...add("b") }], "can only contain one of"],
    ["an action without a kind", [{}], "can only contain one of"],
    ["a check without a condition", [{ ConditionCheck: at("a") }], "conditionExpression"],
    ["101 actions", Array.from({ length: 101 }, (_, i) => add(`${i}`)), "less than or equal to 100"],
  ])("%s is invalid instead", (_, actions, message) => {
    expect(refusal(shop(), actions)).toEqual({
      type: "ValidationException",
      message: expect.stringContaining(message) as string,
    });
  });
});

test("4 MB bound the data in a request or response, but not the items that are deleted", () => {
  const db = shop();
  const [ids, large] = [Array.from({ length: 11 }, (_, i) => `${i}`), "x".repeat(400_000)];
  const puts = ids.map((id) => put({ id, large }));
  const set = add("10", { UpdateExpression: "SET n = :v", ExpressionAttributeValues: typed({ ":v": large }) });
  expect(refusal(db, [...puts.slice(0, 10), set]).message).toContain("cannot exceed 4MB");
  write(db, puts.slice(0, 10));
  write(db, [set]);
  const TransactItems = ids.map((id) => ({ Get: at(id) }));
  expect(db.errorOf("TransactGetItems", { TransactItems }).message).toContain("cannot exceed 4MB");
  const deletes = ids.map((id) => ({ Delete: at(id) }));
  expect(write(db, deletes)).toEqual({});
});

test("a transaction costs twice the units in its tables, and a repeat costs reads", () => {
  const db = shop();
  const more = { ReturnConsumedCapacity: "TOTAL", ClientRequestToken: "t" };
  const actions = [put({ id: "a", n: "x".repeat(2_000) }), put({ customer: "ada", at: 1, state: "open" }, "orders")];
  const units = (name: string, stock: number, orders: number) =>
    Object.entries({ stock, orders }).map(([TableName, sum]) => ({ TableName, CapacityUnits: sum, [name]: sum }));
  expect(write(db, actions, more).ConsumedCapacity).toEqual(units("WriteCapacityUnits", 4, 3));
  expect(write(db, actions, more).ConsumedCapacity).toEqual(units("ReadCapacityUnits", 2, 2));
  const TransactItems = [{ Get: at("a") }, { Get: { TableName: "orders", Key: typed({ customer: "bob", at: 1 }) } }];
  const read = db.call("TransactGetItems", { TransactItems, ReturnConsumedCapacity: "TOTAL" });
  expect(read.ConsumedCapacity).toEqual(units("ReadCapacityUnits", 2, 2));
});

describe("ClientRequestToken", () => {
  const token = { ClientRequestToken: "nightly" };

  test("a token lasts ten minutes from its first use, and then leaves no row", () => {
    const db = shop();
    write(db, [add("a")], token);
    const size = db.rows.size;
    db.wall += 599_999;
    write(db, [add("a")], token);
    expect(() => write(db, [add("b")], token)).toThrow("IdempotentParameterMismatchException");
    db.wall += 1;
    expect([countOf(db, "a"), db.rows.size]).toEqual(["1", size - 1]);
    write(db, [add("a")], token);
    expect(countOf(db, "a")).toBe("2");
  });

  test("a cancelled transaction is evaluated again", () => {
    const db = shop();
    expect(() => write(db, [add("a", exists)], token)).toThrow("TransactionCanceledException");
    write(db, [add("a")]);
    write(db, [add("a", exists)], token);
    expect(countOf(db, "a")).toBe("2");
  });

  test("a repeat may list its attributes in another order", () => {
    const db = shop();
    write(db, [put({ id: "a", n: 1 })], token);
    expect(write(db, [put({ n: 1, id: "a" })], token)).toEqual({});
  });

  test("tokens that share a row expire separately", () => {
    const db = shop();
    const useAll = (prefix: string) => {
      for (let i = 0; i < 200; i++) write(db, [add(prefix)], { ClientRequestToken: `${prefix}${i}` });
    };
    useAll("early");
    db.wall += 300_000;
    useAll("late");
    expect(db.rows.size).toBeLessThan(400);
    useAll("early");
    db.wall += 300_000;
    useAll("early");
    useAll("late");
    expect([countOf(db, "early"), countOf(db, "late")]).toEqual(["400", "200"]);
  });

  test("a full row drops its oldest token", () => {
    const db = shop();
    const rowOfLast = () => db.lastEntry!.rows.at(-1)!;
    write(db, [add("a")], token);
    const [address, text] = rowOfLast();
    const others = Array.from({ length: 32 }, (_, i) => `${i}${text!}`);
    db.rows.apply(0, { term: 1, wall: db.wall, rows: [[address, others.join(" "), 0, 0]] });
    write(db, [add("a")], token);
    expect(rowOfLast()[1]).toBe([...others.slice(1), text].join(" "));
  });
});
