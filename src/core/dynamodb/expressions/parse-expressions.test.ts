import { describe, expect, test } from "vitest";
import { LocalEngine } from "../testing/local-engine.ts";
import { type ExpressionKind, parseOne } from "../testing/parse-one.ts";
import { type ExpressionAction, parseExpressions } from "./parse-expressions.ts";
import { pathsOf } from "./syntax-tree.ts";

const [ONE, TWO, TEXT] = [{ N: "1" }, { N: "2" }, { S: "x" }];
const PLACEHOLDERS = { "#a": "a", "#dot": "x.y", ":1": ONE, ":2": TWO, ":s": TEXT, ":l": { L: [] } };
const parse = (kind: ExpressionKind, text: string) => parseOne(kind, text, PLACEHOLDERS);
const repeated = (count: number, part: (i: number) => string, separator: string): string =>
  Array.from({ length: count }, (_, i) => part(i)).join(separator);

function refusalOf(action: () => unknown): string {
  try {
    action();
  } catch (error) {
    expect(error).toHaveProperty("type", "ValidationException");
    return (error as Error).message;
  }
  return "accepted";
}

const FAULTS: Record<Exclude<ExpressionKind, "KeyCondition">, [text: string, message: string][]> = {
  Condition: [
    ["", "The expression can not be empty;"],
    [" ", 'Syntax error; token: "<EOF>", near: ""'],
    ["a", 'Syntax error; token: "<EOF>", near: "a"'],
    ["a = = :1 OR b", 'Syntax error; token: "=", near: "= = :1"'],
    ["a != :1", 'Syntax error; token: "!", near: "a !="'],
    ["a < b < c", 'Syntax error; token: "<"'],
    ["(a < b) = c", 'Syntax error; token: "="'],
    ["a = 1", 'Syntax error; token: "1"'],
    ["_a = :1", 'Syntax error; token: "_"'],
    ["🦊 = :1", 'Syntax error; token: "🦊"'],
    ["a[-1] = :1", 'Syntax error; token: "-"'],
    ["a IN ()", 'Syntax error; token: ")"'],
    ["in = :1", 'Syntax error; token: "in"'],
    ["name = :missing AND", 'Syntax error; token: "<EOF>"'],
    ["((a = :1))", "The expression has redundant parentheses;"],
    ["name = ((b))", "The expression has redundant parentheses;"],
    ["a.Name = :missing", "Attribute name is a reserved keyword; reserved keyword: Name"],
    ["#b = :1", "An expression attribute name used in the document path is not defined; attribute name: #b"],
    ["a < :b", "An expression attribute value used in expression is not defined; attribute value: :b"],
    ["SIZE(a) = :1", "Invalid function name; function: SIZE"],
    ["constructor(a)", "Invalid function name; function: constructor"],
    ["list_append(a, b) = c", "The function is not allowed in a condition expression; function: list_append"],
    ["size(a)", "The function is not allowed to be used this way in an expression; function: size"],
    ["contains(a, b) = c", "The function is not allowed to be used this way in an expression; function: contains"],
    ["contains(a)", "Incorrect number of operands for operator or function; operator or function: contains, number"],
    ["attribute_exists(:1)", "Operator or function requires a document path; operator or function: attribute_exists"],
    ["begins_with(a, :1)", "Incorrect operand type for operator or function; operator or function: begins_with, oper"],
    ["a < :l", "Incorrect operand type for operator or function; operator or function: <, operand type: L"],
    ["size(size(a)) = :1", "Incorrect operand type for operator or function; operator or function: size"],
    ["attribute_type(a, :s)", "Invalid attribute type name found; type: x"],
    ["a[0] = #a[0]", "The first operand must be distinct from the remaining operands"],
    ["a BETWEEN :2 AND :1", "The BETWEEN operator requires upper bound to be greater than or equal to lower bound"],
    ["a BETWEEN :1 AND :s", "The BETWEEN operator requires same data type for lower and upper bounds"],
  ],
  Update: [
    ["a = :1", 'Syntax error; token: "a", near: "a ="'],
    ["SET a = :1,", 'Syntax error; token: "<EOF>", near: ","'],
    ["SET a = b + c + d", 'Syntax error; token: "+"'],
    ["SET a = (b + c) + d", 'Syntax error; token: "+"'],
    ["ADD a b", 'Syntax error; token: "b"'],
    ["SET a = ((:1))", "The expression has redundant parentheses;"],
    ["SET a = :1 REMOVE b set c = :1", 'The "SET" section can only be used once in an update expression;'],
    ["SET a = size(b)", "The function is not allowed in an update expression; function: size"],
    ["SET a = list_append(list_append(a, b), c)", "The function is not allowed to be used this way in an expression"],
    ["SET a = if_not_exists(:1, b)", "Operator or function requires a document path"],
    ["SET a = list_append(a, :1)", "Incorrect operand type for operator or function; operator or function: list_app"],
    ["SET a = b - :s", "Incorrect operand type for operator or function; operator or function: -, operand type: S"],
    ["ADD a :l", "Incorrect operand type for operator or function; operator: ADD, operand type: LIST"],
    ["DELETE a :1", "Incorrect operand type for operator or function; operator: DELETE, operand type: NUMBER"],
    ["SET a.b = :1 REMOVE #a", "Two document paths overlap with each other"],
    ["REMOVE a.b, a[0]", "Two document paths conflict with each other"],
  ],
  Projection: [
    ["a b", 'Syntax error; token: "b", near: "a b"'],
    ["a[01]", 'Syntax error; token: "01"'],
    ["a[2147483648]", "List index is not within the allowable range"],
    [
      "b, a[1], c, a[1].d",
      "Two document paths overlap with each other; must remove or rewrite one of these paths; " +
        "path one: [a, [1]], path two: [a, [1], d]",
    ],
    [
      "b, a.c.d, a.e[0], a.e.f",
      "Two document paths conflict with each other; must remove or rewrite one of these paths; " +
        "path one: [a, e, [0]], path two: [a, e, f]",
    ],
  ],
};

describe.each(Object.entries(FAULTS))("%sExpression", (kind, faults) => {
  test.each(faults)("%j is refused", (text, message) => {
    expect(refusalOf(() => parse(kind as ExpressionKind, text))).toContain(`Invalid ${kind}Expression: ${message}`);
  });
});

test("keywords have any case, and parentheses may surround a condition, an operand or a sum", () => {
  expect(parse("Condition", "((a) between :1 aNd (:2)) or\nnot ((b).c in (:1))")).toEqual(
    parse("Condition", "a BETWEEN :1 AND :2 OR NOT b.c IN (:1)"),
  );
  expect(parse("Update", "set #a = (if_not_exists(#a, :1) - :2)")).toEqual(
    parse("Update", "SET a=if_not_exists(a,:1)-:2"),
  );
});

test("pathsOf lists what a condition reads and what an update writes, and a placeholder is one name", () => {
  expect(pathsOf(parse("Condition", "NOT size(a[1]) > :1 OR #dot = b.c").condition!)).toEqual([
    ["a", 1],
    ["x.y"],
    ["b", "c"],
  ]);
  expect(pathsOf(parse("Update", "SET a = b REMOVE c[0]").update!)).toEqual([["a"], ["c", 0]]);
});

describe("limits", () => {
  test.each<[string, ExpressionKind, number, (count: number) => string]>([
    ["expression size: 4097", "Projection", 4_096, (count) => "x".repeat(count)],
    ["operator count: 301", "Condition", 299, (count) => `${"NOT(".repeat(count)}a<(b)${")".repeat(count)}`],
    ["operator count: 301", "Update", 300, (count) => `SET ${repeated(count, (i) => `a${i}=b+c`, ",")}`],
    ["number of operands: 101", "Condition", 100, (count) => `a IN (${repeated(count, () => ":1", ",")})`],
    ["nesting levels: 33", "Projection", 32, (count) => repeated(count, () => "a", ".")],
  ])("%s is refused in a %s, and one less is accepted", (message, kind, limit, textOf) => {
    expect(refusalOf(() => parse(kind, textOf(limit)))).toBe("accepted");
    expect(refusalOf(() => parse(kind, textOf(limit + 1)))).toContain(message);
  });

  test.each(["(", "f(", "NOT ", "a<("])("4 KB of %j are refused before they can overflow the stack", (part) => {
    expect(refusalOf(() => parse("Condition", part.repeat(4_096 / part.length)))).toContain("too many");
  });
});

describe("key conditions", () => {
  test("the attribute may be the second operand of a comparator", () => {
    expect(parse("KeyCondition", "(:1 < b) and (#a = :s)").keyCondition).toEqual([
      { attribute: "b", operator: ">", values: [ONE] },
      { attribute: "a", operator: "=", values: [TEXT] },
    ]);
  });

  test.each([
    ["a = :1 OR b = :1", "Invalid operator used in KeyConditionExpression: OR"],
    ["a <> :1", "Invalid operator used in KeyConditionExpression: <>"],
    ["contains(a, :s)", "Invalid operator used in KeyConditionExpression: contains"],
    ["size(a) = :1", "cannot contain nested operations"],
    ["a.b = :1", "cannot have conditions on nested attributes"],
    ["a = b", "Multiple attribute names used in one condition"],
    [":1 = :2", "No key attribute specified"],
    ["begins_with(:s, a)", "must have the key attribute as its first operand"],
    ["a > :1 AND a < :2", "must only contain one condition per key"],
  ])("%j is refused", (text, message) => {
    expect(refusalOf(() => parse("KeyCondition", text))).toContain(message);
  });
});

describe("placeholders", () => {
  const withValues = (ExpressionAttributeValues: object) => ({ FilterExpression: "a = :1", ExpressionAttributeValues });
  const withNames = (ExpressionAttributeNames: object) => ({ ProjectionExpression: "#a", ExpressionAttributeNames });

  test.each([
    [withValues({}), "ExpressionAttributeValues must not be empty"],
    [withValues({ "1": ONE }), 'ExpressionAttributeValues contains invalid key: Syntax error; key: "1"'],
    [withValues({ [`:${"v".repeat(255)}`]: ONE }), "size of key: 256"],
    [
      withValues({ ":1": { N: "x" } }),
      "invalid value: The parameter cannot be converted to a numeric value: x for key",
    ],
    [withValues({ ":1": ONE, ":2": TWO, ":3": TWO }), "Values unused in expressions: keys: {:2, :3}"],
    [withValues({ ":1": { S: "x".repeat(2 ** 21) } }), "exceeded the maximum allowed size"],
    [withNames({ "#a": "a", "#b": "b" }), "Names unused in expressions: keys: {#b}"],
    [withNames({ "#a": "" }), "invalid value: Empty attribute name for key #a"],
    [{ ExpressionAttributeNames: { "#a": "a" } }, "Names can only be specified when using expressions"],
    [{ ProjectionExpression: "a", ExpressionAttributeValues: { ":1": ONE } }, "FilterExpression is null"],
  ])("request %# is refused", (request, message) => {
    expect(refusalOf(() => parseExpressions(request, "Scan"))).toContain(message);
  });

  test("one expression's use of a placeholder counts for the whole request", () => {
    expect(parseExpressions({ ...withValues({ ":1": ONE }), ...withNames({ "#a": "b" }) }, "Scan")).toMatchObject({
      filter: parse("Condition", "a = :1").condition,
      projection: [["b"]],
    });
  });
});

describe("legacy parameters", () => {
  const comparison = (ComparisonOperator: string, ...AttributeValueList: object[]) => ({
    ComparisonOperator,
    AttributeValueList,
  });

  test.each([
    [{ Value: ONE }, "#dot = :1"],
    [{ Exists: false }, "attribute_not_exists(#dot)"],
    [{ ComparisonOperator: "GE", Value: ONE }, "#dot >= :1"],
    [{ ComparisonOperator: "NOT_NULL" }, "attribute_exists(#dot)"],
    [comparison("NE", ONE), "#dot <> :1"],
    [comparison("IN", ONE, TWO), "#dot IN (:1, :2)"],
    [comparison("BETWEEN", ONE, TWO), "#dot BETWEEN :1 AND :2"],
    [comparison("BEGINS_WITH", TEXT), "begins_with(#dot, :s)"],
    [comparison("NOT_CONTAINS", TEXT), "attribute_exists(#dot) AND NOT contains(#dot, :s)"],
  ])("Expected %j means %s", (entry, text) => {
    expect(parseExpressions({ Expected: { "x.y": entry } }, "PutItem")).toEqual(parse("Condition", text));
  });

  test("the parameters of a query become its key condition, filter and projection", () => {
    const request = {
      KeyConditions: { a: comparison("EQ", ONE), b: comparison("LE", TWO) },
      QueryFilter: { c: comparison("LT", ONE), d: comparison("GT", TWO) },
      ConditionalOperator: "OR",
      AttributesToGet: ["x.y", "a"],
    };
    expect(parseExpressions(request, "Query")).toEqual({
      keyCondition: parse("KeyCondition", "a = :1 AND b <= :2").keyCondition,
      filter: parse("Condition", "c < :1 OR d > :2").condition,
      projection: parse("Projection", "#dot, a").projection,
    });
  });

  test("KeyConditions may be combined with other expressions", () => {
    const request = { KeyConditions: { a: comparison("EQ", ONE) }, ProjectionExpression: "b" };
    expect(parseExpressions(request, "Query")).toMatchObject({ keyCondition: [{}], projection: [["b"]] });
  });

  test("a query with an operator that no key range can answer is refused", () => {
    const engine = new LocalEngine();
    engine.createTable("books", { a: "N", b: "N" });
    const KeyConditions = { a: comparison("EQ", ONE), b: comparison("NE", ONE) };
    expect(() => engine.call("Query", { TableName: "books", KeyConditions })).toThrow("not an indexable operation");
  });

  test("AttributeUpdates becomes an update", () => {
    const AttributeUpdates = { a: { Value: ONE }, b: { Action: "DELETE" }, c: { Action: "ADD", Value: TWO } };
    expect(parseExpressions({ AttributeUpdates }, "UpdateItem").update).toMatchObject(
      parse("Update", "SET a = :1 REMOVE b ADD c :2").update!,
    );
  });

  test.each<[ExpressionAction, Record<string, unknown>, string]>([
    [
      "UpdateItem",
      { Expected: {}, UpdateExpression: "REMOVE a" },
      "Non-expression parameters: {Expected} Expression parameters: {UpdateExpression}",
    ],
    ["Query", {}, "Either the KeyConditions or KeyConditionExpression parameter must be specified"],
    ["Query", { KeyConditions: {} }, "Conditions can be of length 1 or 2 only"],
    ["PutItem", { Expected: { a: {} } }, "Value must be provided when Exists is null for Attribute: a"],
    ["PutItem", { Expected: { a: { Exists: false, Value: ONE } } }, "Value cannot be used when Exists is false"],
    ["PutItem", { Expected: { a: { Exists: true, ComparisonOperator: "NULL" } } }, "cannot be used together"],
    ["PutItem", { Expected: { a: { AttributeValueList: [ONE] } } }, "can only be used with a ComparisonOperator"],
    ["PutItem", { ConditionalOperator: "OR" }, "ConditionalOperator cannot be used without"],
    ["PutItem", { ConditionalOperator: "OR", Expected: { a: { Value: ONE } } }, "two or more elements"],
    ["Scan", { ScanFilter: { a: comparison("constructor") } }, "Member must satisfy enum value set"],
    ["Scan", { ScanFilter: { a: comparison("EQ") } }, "Invalid number of argument(s) for the EQ"],
    ["Scan", { ScanFilter: { a: comparison("IN", ONE, TEXT) } }, "must be of same type"],
    ["Scan", { ScanFilter: { a: comparison("BEGINS_WITH", ONE) } }, "BEGINS_WITH is not valid for N"],
    ["Scan", { ScanFilter: { a: comparison("BETWEEN", TWO, ONE) } }, "lower bound is greater than the upper bound"],
    ["GetItem", { AttributesToGet: ["a", "a"] }, "Duplicate value in attribute name: a"],
    ["UpdateItem", { AttributeUpdates: { a: {} } }, "Only DELETE action is allowed"],
    ["UpdateItem", { AttributeUpdates: { a: { Action: "ADD", Value: TEXT } } }, "not supported for the type S"],
    ["UpdateItem", { AttributeUpdates: { a: { Action: "SET", Value: TEXT } } }, "Member must satisfy enum value set"],
  ])("%s request %# is refused", (action, request, message) => {
    expect(refusalOf(() => parseExpressions(request, action))).toContain(message);
  });
});
