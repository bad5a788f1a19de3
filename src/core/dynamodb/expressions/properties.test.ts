/** Compares the parsers with a printer, and the evaluators with simple models. */

import * as fc from "fast-check";
import { expect, test } from "vitest";
import { type ExpressionKind, parseOne } from "../testing/parse-one.ts";
import { bytesOf, canonical, items, names, referenceOrder, scalarsOf, values } from "../testing/value-arbitraries.ts";
import type { AttributeValue, TypedItem } from "../values/attribute-value.ts";
import { applyUpdate } from "./apply-update.ts";
import { matches } from "./matches.ts";
import { project } from "./project.ts";
import type { Condition, Operand, Path, Step, Term, Update, UpdateAction } from "./syntax-tree.ts";

const RUNS = { numRuns: 300 };

const paths = fc
  .tuple(names, fc.array(fc.oneof(names, fc.nat(2)), { maxLength: 2 }))
  .map(([name, steps]): Path => [name, ...steps]);

/** The paths of all values in a map or a list, at any depth. */
function pathsIn(parent: AttributeValue, prefix: Step[] = []): Path[] {
  return [...(parent.L?.entries() ?? Object.entries(parent.M ?? {}))].flatMap(([step, child]) => [
    [...prefix, step] as unknown as Path,
    ...pathsIn(child, [...prefix, step]),
  ]);
}

/** Random paths seldom exist, so most are drawn from the item. */
function pathsFor(item: TypedItem): fc.Arbitrary<Path> {
  const existing = pathsIn({ M: item });
  return existing.length === 0 ? paths : fc.oneof(paths, { arbitrary: fc.constantFrom(...existing), weight: 5 });
}

function collide(a: Path, b: Path): boolean {
  const fork = a.findIndex((step, i) => step !== b[i]);
  return fork < 0 || fork === b.length || typeof a[fork] !== typeof b[fork];
}

const disjoint = (from: fc.Arbitrary<Path>): fc.Arbitrary<Path[]> =>
  fc
    .array(from, { minLength: 1, maxLength: 5 })
    .map((all) => all.filter((path, i) => !all.slice(0, i).some((earlier) => collide(earlier, path))));

const pathLeaf = (from: fc.Arbitrary<Path>) => from.map((path) => ({ kind: "path" as const, path }));
const valueLeaf = (from: fc.Arbitrary<AttributeValue>) => from.map((value) => ({ kind: "value" as const, value }));
const node = <T>(kinds: string[], ...operands: fc.Arbitrary<unknown>[]) =>
  fc.record({ kind: fc.constantFrom(...kinds), operands: fc.tuple(...operands) }) as unknown as fc.Arbitrary<T>;

function conditionsOn(from: fc.Arbitrary<Path>): fc.Arbitrary<Condition> {
  const path = pathLeaf(from);
  const text = valueLeaf(fc.oneof(scalarsOf("S"), scalarsOf("B")));
  const small = valueLeaf(fc.nat(3).map((number) => ({ N: String(number) })));
  const ordered = fc.oneof(path, node(["size"], path));
  const any = fc.oneof(ordered, valueLeaf(values), small);
  const tests = fc
    .oneof(
      node<Condition>(["=", "<>", "contains"], path, any),
      node<Condition>(["<", "<=", ">", ">="], ordered, fc.oneof(ordered, small, text)),
      node<Condition>(["BETWEEN"], ordered, small, ordered),
      node<Condition>(["IN"], ordered, any, any),
      node<Condition>(["attribute_exists", "attribute_not_exists"], path),
      node<Condition>(["attribute_type"], path, valueLeaf(values.map((value) => ({ S: Object.keys(value)[0]! })))),
      node<Condition>(["begins_with"], path, text),
    )
    .filter((each) => "operands" in each && JSON.stringify(each.operands[0]) !== JSON.stringify(each.operands[1]));
  const combined = (inner: fc.Arbitrary<Condition>): fc.Arbitrary<Condition> =>
    fc.oneof(
      tests,
      inner.map((each): Condition => ({ kind: "NOT", conditions: [each] })),
      fc.record({ kind: fc.constantFrom("AND", "OR"), conditions: fc.array(inner, { minLength: 2, maxLength: 3 }) }),
    );
  return combined(combined(tests));
}

/** Prints a tree with only the parentheses that it needs, and parses the text. */
function reparse(kind: ExpressionKind, tree: Condition | Update) {
  const placeholders: Record<string, unknown> = {};
  const define = (sigil: string, meaning: unknown): string => {
    const key = sigil + Object.keys(placeholders).length;
    placeholders[key] = meaning;
    return key;
  };
  const nameOf = (name: string): string => (name.length === 1 ? name : define("#", name));
  const pathOf = ([name, ...steps]: Path): string =>
    nameOf(name) + steps.map((step) => (typeof step === "number" ? `[${step}]` : `.${nameOf(step)}`)).join("");
  const print = (each: Condition | Operand | Term, parent = ""): string => {
    if ("path" in each) return pathOf(each.path);
    if ("value" in each) return define(":", each.value);
    if ("conditions" in each) {
      const parts = each.conditions.map((child) => print(child, each.kind));
      if (each.kind === "NOT") return `not ${parts[0]}`;
      const text = parts.join(` ${each.kind} `);
      return parent === "" || (parent === "OR" && each.kind === "AND") ? text : `(${text})`;
    }
    const [first, ...rest] = each.operands.map((child) => print(child));
    if (each.kind === "IN") return `${first} In (${rest.join()})`;
    if (each.kind === "BETWEEN") return `${first} between ${rest.join(" AND ")}`;
    return /^\w/.test(each.kind) ? `${each.kind}(${[first, ...rest].join(", ")})` : first + each.kind + rest[0];
  };
  const printAction = (action: UpdateAction, i: number, all: Update): string =>
    (all[i - 1]?.kind === action.kind ? "," : `${action.kind} `) +
    pathOf(action.path) +
    ("term" in action ? `=${print(action.term)}` : "value" in action ? ` ${define(":", action.value)}` : "");
  return parseOne(kind, "kind" in tree ? print(tree) : tree.map(printAction).join(" "), placeholders);
}

test("a printed condition parses to the same tree", async () => {
  await fc.assert(
    fc.property(conditionsOn(paths), (condition) => {
      expect(JSON.stringify(reparse("Condition", condition).condition)).toBe(JSON.stringify(condition));
    }),
    RUNS,
  );
});

test("a printed update parses to the same tree", async () => {
  const path = pathLeaf(paths);
  const operand = fc.oneof(path, node<Term>(["if_not_exists"], path, valueLeaf(values)));
  const term = fc.oneof(valueLeaf(values), operand, node<Term>(["+", "-", "list_append"], operand, operand));
  const change = fc.oneof(
    term.map((each) => ({ kind: "SET", term: each })),
    fc.constantFrom({ kind: "REMOVE" }, { kind: "ADD", value: { N: "1" } }, { kind: "DELETE", value: { SS: ["a"] } }),
  );
  await fc.assert(
    fc.property(disjoint(paths), fc.array(change, { minLength: 5, maxLength: 5 }), (targets, changes) => {
      const update = targets
        .map((target, i) => ({ ...changes[i], path: target }) as UpdateAction)
        .toSorted((a, b) => a.kind.localeCompare(b.kind));
      expect(reparse("Update", update).update).toEqual(update);
    }),
    RUNS,
  );
});

test("a projection is refused exactly if two of its paths overlap or conflict", async () => {
  const short = fc.array(fc.constantFrom<Step>("a", "b", 0, 1), { maxLength: 3 }).map((steps): Path => ["a", ...steps]);
  await fc.assert(
    fc.property(fc.array(short, { minLength: 2, maxLength: 3 }), (all) => {
      const text = all.map((path) => path.join(".").replace(/\.(\d)/g, "[$1]")).join();
      if (all.some((a, i) => all.slice(0, i).some((b) => collide(a, b))))
        expect(() => parseOne("Projection", text)).toThrow("Two document paths");
      else expect(parseOne("Projection", text).projection).toEqual(all);
    }),
    RUNS,
  );
});

function lookUp(item: TypedItem, path: readonly Step[]): AttributeValue | undefined {
  const child = (parent: AttributeValue | undefined, step: Step) =>
    new Map<Step, AttributeValue>(parent?.L?.entries() ?? Object.entries(parent?.M ?? {})).get(step);
  return path.reduce(child, { M: item });
}

function modelValue(operand: Operand, item: TypedItem): AttributeValue | undefined {
  if (operand.kind !== "size") return operand.kind === "path" ? lookUp(item, operand.path) : operand.value;
  const value = modelValue(operand.operands[0]!, item) ?? {};
  const sized =
    value.S ?? bytesOf(value) ?? (value.M && Object.keys(value.M)) ?? value.L ?? value.SS ?? value.NS ?? value.BS;
  return sized === undefined ? undefined : { N: String(sized.length) };
}

function modelMatches(condition: Condition, item: TypedItem): boolean {
  if ("conditions" in condition) {
    const results = condition.conditions.map((each) => modelMatches(each, item));
    return { AND: !results.includes(false), OR: results.includes(true), NOT: !results[0] }[condition.kind];
  }
  const [a, ...rest] = condition.operands.map((each) => modelValue(each, item));
  const [b, c] = rest;
  const same = (x?: AttributeValue, y?: AttributeValue): boolean => !!x && !!y && canonical(x) === canonical(y);
  const [order, upperOrder] = [b, c].map((other) => (a && other ? referenceOrder(a, other) : NaN)) as [number, number];
  const type = Object.keys(a ?? {})[0] ?? "";
  const members = (a?.SS ?? a?.NS ?? a?.BS)?.map((member) => ({ [type[0]!]: member })) ?? a?.L ?? [];
  const isText = /^[SB]$/.test(type) && !Number.isNaN(order);
  return {
    "=": same(a, b),
    "<>": !same(a, b),
    "<": order < 0,
    "<=": order <= 0,
    ">": order > 0,
    ">=": order >= 0,
    BETWEEN: order >= 0 && upperOrder <= 0,
    IN: rest.some((each) => same(a, each)),
    attribute_exists: !!a,
    attribute_not_exists: !a,
    attribute_type: type === b?.S,
    begins_with: isText && bytesOf(a!)!.startsWith(bytesOf(b!)!),
    contains: isText ? bytesOf(a!)!.includes(bytesOf(b!)!) : members.some((each: AttributeValue) => same(each, b)),
  }[condition.kind];
}

const itemsWith = <T>(derived: (paths: fc.Arbitrary<Path>) => fc.Arbitrary<T>) =>
  items.chain((item) => fc.tuple(fc.constant(item), derived(pathsFor(item))));

test("conditions evaluate as in the model", async () => {
  await fc.assert(
    fc.property(
      itemsWith((from) => fc.array(conditionsOn(from), { minLength: 5, maxLength: 5 })),
      ([item, conditions]) => conditions.every((each) => matches(each, item) === modelMatches(each, item)),
    ),
    RUNS,
  );
});

test("a projection keeps exactly the values at its paths, in the item's order", async () => {
  const leavesOf = (item: TypedItem, isKept: (path: Path) => boolean): string[] =>
    pathsIn({ M: item })
      .filter((path) => isKept(path) && pathsIn(lookUp(item, path)!).length === 0)
      .map(
        (path) => path.map((step) => (typeof step === "number" ? "[]" : step)).join() + canonical(lookUp(item, path)!),
      );
  await fc.assert(
    fc.property(itemsWith(disjoint), ([item, projection]) => {
      const isSelected = (path: Path) => projection.some((each) => each.every((step, i) => step === path[i]));
      expect(leavesOf(project(projection, item), () => true)).toEqual(leavesOf(item, isSelected));
    }),
    RUNS,
  );
});

/** Changes a copy in place. Removed list elements stay as holes until the end, so that indexes do not shift. */
function modelUpdate(update: Update, item: TypedItem): string | undefined {
  const copy = JSON.parse(JSON.stringify(item)) as TypedItem;
  for (const action of update) {
    const [step, parentPath] = [action.path.at(-1)!, action.path.slice(0, -1)];
    const parent = lookUp(copy, parentPath)?.[typeof step === "number" ? "L" : "M"];
    const value = action.kind === "SET" ? modelValue(action.term as Operand, item) : undefined;
    if (parent === undefined || (action.kind === "SET" && value === undefined)) return undefined;
    Object.defineProperty(parent, step, { value, enumerable: true, configurable: true });
  }
  const compact = (_: string, each: unknown) =>
    Array.isArray(each) ? (each as unknown[]).filter((one) => one !== undefined) : each;
  return canonical({ M: JSON.parse(JSON.stringify(copy, compact)) as TypedItem });
}

test("SET and REMOVE change an item as in the model, and leave the old item as it was", async () => {
  const updates = (from: fc.Arbitrary<Path>) =>
    fc
      .tuple(disjoint(from), fc.array(fc.oneof(pathLeaf(from), valueLeaf(values)), { maxLength: 4 }))
      .map(([targets, terms]) =>
        targets.map((path, i): UpdateAction =>
          terms[i] ? { kind: "SET", path, term: terms[i] } : { kind: "REMOVE", path },
        ),
      );
  await fc.assert(
    fc.property(itemsWith(updates), ([item, update]) => {
      const [before, expected] = [JSON.stringify(item), modelUpdate(update, item)];
      if (expected === undefined) expect(() => applyUpdate(update, item)).toThrow(/does not exist|invalid for update/);
      else expect(canonical({ M: applyUpdate(update, item) })).toBe(expected);
      expect(JSON.stringify(item)).toBe(before);
    }),
    RUNS,
  );
});
