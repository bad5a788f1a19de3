import { describe, expect, test } from "vitest";
import { parseOne } from "../testing/parse-one.ts";
import type { AttributeValue, TypedItem } from "../values/attribute-value.ts";
import { applyUpdate } from "./apply-update.ts";
import { matches } from "./matches.ts";
import { parseExpressions } from "./parse-expressions.ts";
import { project } from "./project.ts";

const N = (number: number): AttributeValue => ({ N: String(number) });
const L = (...numbers: number[]): AttributeValue => ({ L: numbers.map(N) });
const nested = (depth: number): AttributeValue => (depth === 1 ? N(1) : { L: [nested(depth - 1)] });

const ITEM: TypedItem = { n: N(0.1), s: { S: "a🦊" }, l: L(1, 2, 3), m: { M: { k: N(1) } }, ns: { NS: ["1", "2"] } };
const PLACEHOLDERS = {
  "#proto": "__proto__",
  ":1": N(1),
  ":3": N(3),
  ":fifth": N(0.2),
  ":l": L(9),
  ":ns": { NS: ["2.0", "3"] },
  ":both": { NS: ["2", "1"] },
  ":type": { S: "NS" },
  ":deep": nested(32),
};
const updated = (text: string, item = ITEM): TypedItem =>
  applyUpdate(parseOne("Update", text, PLACEHOLDERS).update!, item);

test.each([
  ["absent <> :1", true],
  ["absent = gone", false],
  ["s < :1 OR s >= :1", false],
  ["size(s) = :3 AND size(l) = :3 AND size(m) = :1", true],
  ["size(n) >= :1 OR size(n) < :1", false],
  ["contains(ns, :1) AND contains(l, m.k) AND ns = :both", true],
  ["attribute_type(ns, :type)", true],
  ["attribute_exists(#proto) OR attribute_exists(m.toString) OR attribute_exists(l.k)", false],
  ["n = :1 AND n = :3 OR l[0] = :1", true],
  ["NOT n = :1 AND n = :3", false],
])("the condition %s is %s", (text, result) => {
  expect(matches(parseOne("Condition", text, PLACEHOLDERS).condition!, ITEM)).toBe(result);
});

describe("updates", () => {
  test.each<[string, object]>([
    ["SET n = n + :fifth", { n: N(0.3) }],
    ["SET n = s, s = n", { n: ITEM["s"], s: ITEM["n"] }],
    ["SET a = if_not_exists(a, :1) - :3, n = if_not_exists(n, absent)", { a: N(-2) }],
    ["SET l = list_append(:l, if_not_exists(l, :l))", { l: L(9, 1, 2, 3) }],
    ["SET l[9] = :1, l[5] = :3 REMOVE l[7]", { l: L(1, 2, 3, 3, 1) }],
    ["REMOVE l[0], l[1] SET l[2] = :1", { l: L(1) }],
    ["REMOVE n, absent, m.k", { n: undefined, m: { M: {} } }],
    ["ADD a :1, m.k :1, ns :ns", { a: N(1), m: { M: { k: N(2) } }, ns: { NS: ["1", "2", "3"] } }],
    ["DELETE ns :ns, absent :ns", { ns: { NS: ["1"] } }],
    ["DELETE ns :both", { ns: undefined }],
    ["SET a = :deep", { a: nested(32) }],
  ])("%s changes the item", (text, changes) => {
    expect(updated(text)).toEqual({ ...ITEM, ...changes });
  });

  test.each([
    ["SET a = absent", "refers to an attribute that does not exist in the item"],
    ["SET a = s + :1", "incorrect data type"],
    ["SET a = list_append(l, m)", "incorrect data type"],
    ["ADD n :ns", "incorrect data type"],
    ["SET absent.a = :1", "invalid for update"],
    ["REMOVE m[0]", "invalid for update"],
    ["SET l[3].a = :1", "invalid for update"],
    ["SET #proto.polluted = :1", "invalid for update"],
    ["SET m.a = :deep", "Nesting Levels have exceeded"],
  ])("%s fails", (text, message) => {
    expect(() => updated(text)).toThrow(message);
  });

  test("__proto__ is an ordinary attribute", () => {
    const text = JSON.stringify(updated("ADD #proto :1", updated("SET #proto = :1", {})));
    expect(text).toBe('{"__proto__":{"N":"2"}}');
  });

  test("an update that multiplies a large value stops at the size limit", () => {
    const item = { l: { L: Array<AttributeValue>(150_000).fill({ NULL: true }) } };
    expect(() => updated("SET a = l, b = l", item)).toThrow("Item size to update has exceeded");
    // The second operand is never evaluated, so only the check of the first can report this error.
    const text = "SET a = list_append(if_not_exists(a, list_append(l, if_not_exists(a, list_append(l, l)))), absent)";
    expect(() => updated(text, item)).toThrow("Item size to update has exceeded");
  });

  test("the legacy ADD also appends to a list, and has its own error", () => {
    const add = (name: string): TypedItem => {
      const request = { AttributeUpdates: { [name]: { Action: "ADD", Value: L(9) } } };
      return applyUpdate(parseExpressions(request, "UpdateItem").update!, ITEM);
    };
    expect(add("l")["l"]).toEqual(L(1, 2, 3, 9));
    expect(() => add("n")).toThrow("Type mismatch for attribute to update");
  });
});

test.each<[string, object]>([
  ["l[2], l[0], l[7], m.k", { l: L(1, 3), m: ITEM["m"] }],
  ["absent, m.absent, l.k, n[0], ns[0], #proto", {}],
])("the projection %s selects what exists", (text, selected) => {
  expect(project(parseOne("Projection", text, PLACEHOLDERS).projection!, ITEM)).toEqual(selected);
});
