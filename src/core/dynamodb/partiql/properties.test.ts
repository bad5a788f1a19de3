/** Compares the parser with a printer, plans with a filter over all items, and statements with classic requests. */

import * as fc from "fast-check";
import { expect, test } from "vitest";
import { sample } from "../../../base/testing/sample.ts";
import { matches } from "../expressions/matches.ts";
import type { Condition, Operand, Path } from "../expressions/syntax-tree.ts";
import { LocalEngine, attributeDefinitions, keySchema } from "../testing/local-engine.ts";
import { items, names, scalarsOf, values } from "../testing/value-arbitraries.ts";
import { type AttributeValue, type TypedItem, membersOf, typeOf } from "../values/attribute-value.ts";
import { compareValues } from "../values/compare.ts";
import { parseStatement } from "./statement.ts";

/** Writes trees as PartiQL. Binary data has no literal, so it becomes a parameter. */
class Printer {
  readonly #parameters: AttributeValue[] = [];

  request = (Statement: string) => ({
    Statement,
    Parameters: this.#parameters.length === 0 ? undefined : this.#parameters,
  });

  name = (name: string): string => `"${name.replaceAll('"', '""')}"`;

  path = (path: Path): string =>
    path.map((step, i) => (typeof step === "number" ? `[${step}]` : (i > 0 ? "." : "") + this.name(step))).join("");

  value(value: AttributeValue): string {
    const { S, N, BOOL, NULL, L, M } = value;
    const members = membersOf(value)?.map((member) => this.value({ [typeOf(value)[0]!]: member }));
    if (members !== undefined) return `<<${members.join()}>>`;
    if (S !== undefined) return `'${S.replaceAll("'", "''")}'`;
    if (L !== undefined) return `[${L.map((each) => this.value(each)).join()}]`;
    if (M !== undefined)
      return `{${Object.entries(M)
        .map(([name, each]) => `${this.value({ S: name })}: ${this.value(each)}`)
        .join()}}`;
    if (value.B === undefined) return NULL ? "NULL" : String(N ?? BOOL);
    this.#parameters.push(value);
    return "?";
  }

  tree(node: Condition | Operand): string {
    if (node.kind === "path") return this.path(node.path);
    if (node.kind === "value") return this.value(node.value);
    const children: readonly (Condition | Operand)[] = "conditions" in node ? node.conditions : node.operands;
    const [first, ...rest] = children.map((child) => this.tree(child));
    if (node.kind === "NOT") return `(NOT ${first})`;
    if (node.kind === "IN") return `${first} IN (${rest.join()})`;
    if (node.kind === "BETWEEN") return `${first} BETWEEN ${rest.join(" AND ")}`;
    if (/^[a-z]/.test(node.kind)) return `${node.kind}(${[first, ...rest].join()})`;
    return `(${[first, ...rest].join(` ${node.kind} `)})`;
  }
}

/** Writes the same trees in the notation of ConditionExpression and UpdateExpression. */
class ClassicPrinter extends Printer {
  readonly ExpressionAttributeNames: Record<string, string> = {};
  readonly ExpressionAttributeValues: Record<string, AttributeValue> = {};
  #count = 0;

  override name = (name: string): string => {
    this.ExpressionAttributeNames[`#${++this.#count}`] = name;
    return `#${this.#count}`;
  };

  override value(value: AttributeValue): string {
    this.ExpressionAttributeValues[`:${++this.#count}`] = value;
    return `:${this.#count}`;
  }
}

const node = (kind: string, path: Path, ...given: AttributeValue[]) =>
  ({ kind, operands: [{ kind: "path", path }, ...given.map((value) => ({ kind: "value", value }))] }) as Condition;

function testsOf(paths: fc.Arbitrary<Path>, scalars: fc.Arbitrary<AttributeValue>, any = scalars) {
  return fc.oneof(
    fc.tuple(fc.constantFrom("=", "=", "<>"), paths, any).map((parts) => node(...parts)),
    fc.tuple(fc.constantFrom("<", "<=", ">", ">="), paths, scalars).map((parts) => node(...parts)),
    fc.tuple(paths, fc.array(any, { minLength: 1, maxLength: 3 })).map(([path, list]) => node("IN", path, ...list)),
    fc.tuple(paths, scalars, scalars).map(([path, ...both]) => node("BETWEEN", path, ...both.sort(compareValues))),
  );
}

function combined(tests: fc.Arbitrary<Condition>, depth: number): fc.Arbitrary<Condition> {
  if (depth === 0) return tests;
  const inner = combined(tests, depth - 1);
  return fc.oneof(
    tests,
    fc.record({ kind: fc.constant("NOT" as const), conditions: fc.tuple(inner) }),
    ...(["AND", "OR"] as const).map((kind) =>
      fc.record({ kind: fc.constant(kind), conditions: fc.tuple(inner, inner) }),
    ),
  );
}

const paths = fc
  .tuple(fc.oneof(names, fc.constantFrom('"', "select", "--")), fc.array(fc.oneof(names, fc.nat(1)), { maxLength: 1 }))
  .map(([name, steps]): Path => [name, ...steps]);
const strings = fc.oneof(scalarsOf("S"), fc.constantFrom({ S: "'" }, { S: "''?/*" }));
const conditions = combined(
  fc.oneof(
    testsOf(paths, strings, values),
    fc.tuple(fc.constantFrom("begins_with", "contains"), paths, strings).map((parts) => node(...parts)),
    fc.tuple(fc.constantFrom("attribute_exists", "attribute_not_exists"), paths).map((parts) => node(...parts)),
  ),
  2,
);

test("a printed condition and a printed item parse to themselves", async () => {
  await fc.assert(
    fc.property(conditions, items, (where, item) => {
      const [a, b] = [new Printer(), new Printer()];
      const select = parseStatement(a.request(`SELECT * FROM things WHERE ${a.tree(where)}`));
      expect(JSON.stringify(select)).toBe(JSON.stringify({ kind: "Select", table: "things", where, order: [] }));
      const insert = parseStatement(b.request(`INSERT INTO things VALUE ${b.value({ M: item })}`));
      expect(JSON.stringify(insert)).toBe(JSON.stringify({ kind: "Put", table: "things", item }));
    }),
    { numRuns: sample(200) },
  );
});

test("the pages of a SELECT have each matching item once and in order, from a table and from an index", async () => {
  const db = new LocalEngine();
  const KeySchema = keySchema("x", "y");
  db.createTable(
    "things",
    { pk: "S", sk: "S" },
    {
      AttributeDefinitions: attributeDefinitions({ pk: "S", sk: "S", x: "S", y: "S" }),
      GlobalSecondaryIndexes: [{ IndexName: "other", KeySchema, Projection: { ProjectionType: "ALL" } }],
    },
  );
  const texts = ["a", "a\0", "ab", "b"].map((S) => ({ S }));
  const all: TypedItem[] = texts.flatMap((pk, i) =>
    texts.map((sk, j) => ({ pk, sk, x: texts[i % 2]!, y: texts[j % 3]! })),
  );
  for (const Item of all) db.call("PutItem", { TableName: "things", Item });
  const text = fc.constantFrom(...texts, { S: "aa" });
  const attribute = fc.constantFrom<Path>(["pk"], ["sk"], ["sk"], ["x"], ["y"]);
  const prefixes = fc.tuple(attribute, text).map((parts) => node("begins_with", ...parts));
  const further = combined(fc.oneof({ arbitrary: testsOf(attribute, text), weight: 4 }, prefixes), 2);
  const some = fc.uniqueArray(text, { minLength: 1, maxLength: 2 });
  const cases = fc.record({
    isIndex: fc.boolean(),
    isKeyed: fc.boolean(),
    partitions: some,
    further,
    signs: fc.array(fc.constantFrom(1, -1), { minLength: 2, maxLength: 2 }),
    Limit: fc.integer({ min: 1, max: 5 }),
  });
  await fc.assert(
    fc.property(cases, ({ isIndex, isKeyed, partitions, signs, Limit, ...given }) => {
      const order = isIndex ? ["x", "y"] : ["pk", "sk"];
      const keys = node("IN", [order[0]!], ...partitions);
      const where: Condition = isKeyed ? { kind: "AND", conditions: [keys, given.further] } : given.further;
      const terms = order.map((name, i) => `${name} ${signs[i]! < 0 ? "DESC" : "ASC"}`);
      const Statement =
        `SELECT * FROM things${isIndex ? ".other" : ""} WHERE ${new Printer().tree(where)}` +
        (isKeyed ? ` ORDER BY ${terms.join()}` : "");
      const found: TypedItem[] = [];
      let NextToken: unknown;
      do {
        const { isError, body } = db.send("ExecuteStatement", JSON.stringify({ Statement, Limit, NextToken }));
        fc.pre(!/Overlapping conditions|Too many decomposed/.test(body));
        expect(isError, body).toBe(false);
        const page = JSON.parse(body) as { Items: TypedItem[]; NextToken?: string };
        found.push(...page.Items);
        ({ NextToken } = page);
      } while (NextToken !== undefined);
      const compare = (a: TypedItem, b: TypedItem): number =>
        order.reduce((result, name, i) => result || signs[i]! * compareValues(a[name]!, b[name]!), 0);
      const sorted = (list: TypedItem[]): string[] => list.map((item) => JSON.stringify(item)).sort();
      expect(sorted(found)).toEqual(sorted(all.filter((item) => matches(where, item))));
      if (isKeyed) expect(found).toEqual([...found].sort(compare));
    }),
    { numRuns: sample(200) },
  );
});

test("an UPDATE has the same outcome, item and capacity as the equivalent UpdateItem", async () => {
  const actions = fc.oneof(
    fc.tuple(fc.constantFrom("value", "copy", "remove"), values),
    fc.tuple(fc.constantFrom("+", "-"), scalarsOf("N")),
    fc.tuple(
      fc.constant("list_append"),
      values.map((value) => ({ L: [value] })),
    ),
    fc.tuple(fc.constantFrom("ADD", "DELETE"), fc.constantFrom({ NS: ["1", "2"] }, { SS: ["a"] })),
  );
  const Key = { id: { S: "k" } };
  await fc.assert(
    fc.property(items, paths, actions, conditions, (item, path, [action, value], further) => {
      const where: Condition = { kind: "AND", conditions: [node("=", ["id"], Key.id), further] };
      const clause = (printer: Printer): string => {
        const [target, operand] = [printer.path(path), (): string => printer.value(value)];
        if (action === "remove") return `REMOVE ${target}`;
        if (action === "value" || action === "copy") return `SET ${target} = ${action === "copy" ? "b" : operand()}`;
        if (action === "+" || action === "-") return `SET ${target} = ${target} ${action} ${operand()}`;
        if (action === "list_append") return `SET ${target} = list_append(${target}, ${operand()})`;
        if (printer instanceof ClassicPrinter) return `${action} ${target} ${operand()}`;
        return `SET ${target} = SET_${action}(${target}, ${operand()})`;
      };
      const outcome = (operation: string, request: object): string => {
        const db = new LocalEngine();
        db.createTable("things", { id: "S" });
        db.call("PutItem", { TableName: "things", Item: { ...item, ...Key } });
        const { body } = db.send(operation, JSON.stringify({ ...request, ReturnConsumedCapacity: "INDEXES" }));
        const { Items, Attributes, ...rest } = JSON.parse(body) as { Items?: object[]; Attributes?: object };
        return JSON.stringify([Items?.[0] ?? Attributes, rest, db.call("Scan", { TableName: "things" })]);
      };
      const [a, b] = [new Printer(), new ClassicPrinter()];
      const statement = `UPDATE things ${clause(a)} WHERE ${a.tree(where)} RETURNING MODIFIED OLD *`;
      const expressions = { UpdateExpression: clause(b), ConditionExpression: b.tree(where) };
      const { ExpressionAttributeNames, ExpressionAttributeValues } = b;
      const classic = { ...expressions, ExpressionAttributeNames, ExpressionAttributeValues };
      expect(outcome("ExecuteStatement", a.request(statement))).toBe(
        outcome("UpdateItem", { TableName: "things", Key, ReturnValues: "UPDATED_OLD", ...classic }),
      );
    }),
    { numRuns: sample(200) },
  );
});
