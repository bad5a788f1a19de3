/** The parser: literals, what it refuses, and its limits. */

import { expect, test } from "vitest";
import { outlineOf } from "./outline.ts";
import { parseStatement } from "./statement.ts";
import { STATEMENT_LENGTH_MAX } from "./tokens.ts";

const parse = (Statement: string, ...given: object[]) =>
  parseStatement({ Statement, Parameters: given.length === 0 ? undefined : given });
const where = (condition: string): string => `SELECT * FROM stock WHERE ${condition}`;

test("every kind of literal becomes a normalized value, and comments and letter case are ignored", () => {
  const statement = `/* first */ insert INTO "my-table" Value { -- the key's name
    's': 'it''s "--" ?', 'n': [-1.50, +.5, 2E3, 1.], 'b': [tRUE, false, Null], 'ss': <<'a', ?>>, 'ns': <<1.0, 2>>,
    ?: {'empty': [], 'bs': <<?>>}};`;
  expect(parse(statement, { S: "b" }, { S: "m" }, { B: "AA==" })).toEqual({
    kind: "Put",
    table: "my-table",
    item: {
      s: { S: `it's "--" ?` },
      n: { L: [{ N: "-1.5" }, { N: "0.5" }, { N: "2000" }, { N: "1" }] },
      b: { L: [{ BOOL: true }, { BOOL: false }, { NULL: true }] },
      ss: { SS: ["a", "b"] },
      ns: { NS: ["1", "2"] },
      m: { M: { empty: { L: [] }, bs: { BS: ["AA=="] } } },
    },
  });
});

test.each([
  ["a = 1 OR b = 2 AND NOT c = 3", "a = 1 OR (b = 2 AND (NOT (c = 3)))"],
  ["a != 1", "a <> 1"],
  ["a NOT IN (1)", "NOT a IN [1]"],
  ["a NOT BETWEEN 1 AND 2 AND b = 1", "(NOT a BETWEEN 1 AND 2) AND b = 1"],
  ["a IS NOT MISSING", "NOT ATTRIBUTE_NOT_EXISTS(a)"],
  ["a IS NULL", "attribute_type(a, 'NULL')"],
  ["contains(a, 'x') = false", "NOT contains(a, 'x')"],
  [`a['b'][0].c = 1`, `"a"."b"[0]."c" = 1`],
])("%s means %s", (one, other) => {
  expect(parse(where(one))).toEqual(parse(where(other)));
});

test.each([
  ["SELEKT * FROM stock", "can't be processed: Expected data manipulation"],
  ["SELECT * FROM stock; DELETE FROM stock", "Unexpected token after expression"],
  ["SELECT * FROM stock LIMIT 1", "Unsupported clause: LIMIT at 1:21:5"],
  ["SELECT * FROM stock GROUP BY a", "Unsupported clause: GROUP"],
  ["SELECT DISTINCT a FROM stock", "Unsupported clause: DISTINCT"],
  ["SELECT * FROM stock s", "Aliasing is not supported"],
  ["SELECT a AS b FROM stock", "Aliasing is not supported"],
  ["SELECT a,\n  size(a) FROM stock", "Unexpected path component at 2:3:4"],
  ["SELECT count(*) FROM stock", "does not support COUNT(*)"],
  ["SELECT a.order FROM stock", "Invalid path dot component"],
  ["SELECT a.x, b.x FROM stock", "Duplicate identifiers in select clause: x"],
  ["SELECT a.x, a FROM stock", "Two document paths overlap"],
  ["SELECT * FROM a.b.c", "at most 2 components"],
  [`SELECT * FROM "a b c"`, "Table name should be"],
  [where("a = 'open"), "wasn't well formed"],
  [where("a = 1 /* open"), "wasn't well formed"],
  [where("a LIKE 'x%'"), "Unsupported operator: LIKE"],
  [where("a = `1`"), "does not support Ion literals"],
  [where("a + 1 = 2"), "Operator: +"],
  [where("a"), "resolves to a boolean"],
  [where("a = 1 AND"), "Missing right-hand side"],
  [where("a = ?"), "Number of parameters"],
  [where("a < true"), "operator or function: <, operand type: BOOL"],
  [where("a BETWEEN 2 AND 1"), "upper bound to be greater"],
  [where("a IN []"), "at least one element"],
  [where("a IN (SELECT a FROM b)"), "does not support subqueries"],
  [where("constructor(a)"), "Unrecognized function: constructor"],
  [where("contains(a)"), "number of operands: 1"],
  [where("a = [{'b': 1e126}]"), "larger than supported range under root[0].b"],
  [where("a = <<>>"), "Empty bags"],
  [where("a = <<1, 'a'>>"), "Unsupported data type in Bag"],
  [where("a = <<1, 1.0>>"), "duplicates"],
  [where("a = '\ud800'"), "lone surrogate"],
  [`INSERT INTO stock VALUE {'id': "a"}`, "Strings are in single quotes"],
  ["INSERT INTO stock VALUE {'id': 1, 'id': 2}", "Duplicate key"],
  ["INSERT INTO stock VALUE {'id': 1} ON CONFLICT DO NOTHING", "Unsupported clause: ON"],
  ["UPDATE stock.i SET a = 1", "not supported on an index"],
  ["UPDATE stock SET a = a * 2", "Unsupported operator: *"],
  ["UPDATE stock SET a = a + 'x'", "operand type: S"],
  ["UPDATE stock SET a = set_add(b, <<1>>)", "must equal the assignment"],
  ["UPDATE stock SET a = set_add(a, 1)", "must be a value with type SET"],
  ["UPDATE stock SET a = 1 REMOVE a.b", "Two document paths overlap"],
  ["DELETE FROM stock RETURNING ALL NEW *", "Only RETURNING ALL OLD * is allowed"],
])("%s is refused", (statement, message) => {
  expect(() => parse(statement)).toThrow(message);
});

test.each([
  ["operators", 150, (n: number) => `NOT ${Array(n).fill("a = 1").join(" OR ")}`, "too many operators"],
  ["parentheses", 302, (n: number) => `${"(".repeat(n)}a = 1${")".repeat(n)}`, "too many nesting levels"],
  ["values of IN", 100, (n: number) => `a IN [${Array(n).fill(-1).join()}]`, "too many operands"],
  ["levels of a value", 32, (n: number) => `a = ${"[".repeat(n)}${"]".repeat(n)}`, "Nesting Levels"],
  ["steps of a path", 32, (n: number) => `${Array(n).fill("a").join(".")} = 1`, "too many nesting levels"],
])("the limit on %s is exact", (_, limit, condition, message) => {
  expect(parse(where(condition(limit))).kind).toBe("Select");
  expect(() => parse(where(condition(limit + 1)))).toThrow(message);
});

test.each(["(", "[", "<<", "{", "{'a':", "NOT ", "size(", "a IN (", "-", "a+", "'", "/*", "a.", "1"])(
  "a statement full of %s is refused without overflowing the stack",
  (piece) => {
    const statement = where(piece.repeat(STATEMENT_LENGTH_MAX)).slice(0, STATEMENT_LENGTH_MAX);
    expect(() => parse(statement)).toThrow(expect.objectContaining({ type: "ValidationException" }));
  },
);

test("an outline has each statement's access, table and index, even if the statement is malformed", () => {
  const Statements = [
    `-- DELETE\n select "from", 'FROM x' from "a.b"."by""x" WHERE`,
    "/* SELECT */ Update stock SET",
    "INSERT INTO stock",
    "EXISTS(SELECT * FROM stock)",
    "'",
  ].map((Statement) => ({ Statement }));
  expect(outlineOf("BatchExecuteStatement", { Statements: [...Statements, null] })).toEqual({
    isWrite: true,
    isConsistent: false,
    statements: [
      { access: "read", table: "a.b", index: 'by"x' },
      { access: "write", table: "stock" },
      { access: "write", table: "stock" },
      { table: "stock" },
      {},
      {},
    ],
  });
  expect(outlineOf("ExecuteTransaction", { TransactStatements: [Statements[3]] }).isWrite).toBe(true);
});
