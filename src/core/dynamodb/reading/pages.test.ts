import * as fc from "fast-check";
import { expect, test } from "vitest";
import { sample } from "../../../base/testing/sample.ts";
import { LocalEngine, attributeDefinitions, keySchema } from "../testing/local-engine.ts";
import { type AttributeValue, type TypedItem, typeOf } from "../values/attribute-value.ts";

type Types = Record<string, "S" | "N" | "B">;
interface Source {
  readonly name?: string;
  readonly partition: string[];
  readonly sort: string[];
  readonly projected?: string[];
}

// The values of each type in DynamoDB's order. They include prefixes, zero bytes, and a pair whose order differs
// between UTF-8 and UTF-16.
const bytesOf = (value: AttributeValue) =>
  value.S === undefined ? Buffer.from(value.B!, "base64") : Buffer.from(value.S);
const VALUES: Record<string, AttributeValue[]> = {
  S: ["\0", "a", "a\0", "a\0b", "ab", "t", "\uffff", "😀"].map((S) => ({ S })),
  N: ["-100", "-1.23", "-1.2", "0", "0.001", "1.2", "1.23", "10"].map((N) => ({ N })),
  B: [[0], [0, 0], [0, 1], [1], [127], [255], [255, 0], [255, 255]].map((B) => ({
    B: Buffer.from(B).toString("base64"),
  })),
};
const rankOf = (value: AttributeValue) =>
  VALUES[typeOf(value)]!.findIndex((each) => JSON.stringify(each) === JSON.stringify(value));
const TESTS: Record<string, (value: AttributeValue, low: AttributeValue, high: AttributeValue) => boolean> = {
  "=": (value, low) => rankOf(value) === rankOf(low),
  "<": (value, low) => rankOf(value) < rankOf(low),
  "<=": (value, low) => rankOf(value) <= rankOf(low),
  ">": (value, low) => rankOf(value) > rankOf(low),
  ">=": (value, low) => rankOf(value) >= rankOf(low),
  BETWEEN: (value, low, high) => rankOf(value) >= rankOf(low) && rankOf(value) <= rankOf(high),
  begins_with: (value, low) => bytesOf(value).subarray(0, bytesOf(low).length).equals(bytesOf(low)),
};

const SOURCES: Source[] = [
  { partition: ["p"], sort: ["s"] },
  { name: "local", partition: ["p"], sort: ["a"], projected: ["p", "s", "a", "f"] },
  { name: "global", partition: ["b"], sort: ["a"] },
  { name: "unsorted", partition: ["b"], sort: [], projected: ["p", "s", "b", "f"] },
  // This one is added after the first writes, so some items have a `c` of another type.
  { name: "late", partition: ["b", "p"], sort: ["c", "s"] },
];

const indexOf = ({ name, partition, sort, projected }: Source) => ({
  IndexName: name,
  KeySchema: [...partition.map((key) => keySchema(key)[0]), ...sort.map((key) => keySchema("", key)[1])],
  Projection: projected ? { ProjectionType: "INCLUDE", NonKeyAttributes: ["f"] } : { ProjectionType: "ALL" },
});

const type = fc.constantFrom("S", "N", "B");
const rank = fc.nat(7);
const sparse = (arbitrary: fc.Arbitrary<number>) => fc.option(arbitrary, { freq: 6, nil: undefined });
const write = fc.record({
  p: fc.nat(1),
  s: rank,
  a: sparse(rank),
  b: sparse(fc.nat(1)),
  c: sparse(fc.nat(3)),
  f: fc.boolean(),
  isDelete: fc.nat(7).map((each) => each === 7),
  isMistyped: fc.nat(3).map((each) => each === 3),
});
const read = fc.record({
  source: fc.constantFrom(...SOURCES),
  partition: fc.tuple(fc.nat(1), fc.nat(1)),
  sortCount: fc.nat(2),
  fixed: fc.nat(3),
  operator: fc.constantFrom(...Object.keys(TESTS)),
  bounds: fc.tuple(rank, rank).map((pair) => pair.sort((a, b) => a - b)),
  limit: fc.option(fc.integer({ min: 1, max: 4 }), { nil: undefined }),
  isReverse: fc.boolean(),
  isFiltered: fc.boolean(),
  segments: fc.integer({ min: 1, max: 4 }),
});
const round = fc.tuple(fc.array(write, { minLength: 12, maxLength: 30 }), fc.array(read, { minLength: 6 }));

type Read = typeof read extends fc.Arbitrary<infer Value> ? Value : never;

function allPages(db: LocalEngine, action: string, request: Record<string, unknown> & { Limit: number | undefined }) {
  const items: TypedItem[] = [];
  let start: unknown;
  let scanned = 0;
  for (let pages = 0; pages === 0 || start !== undefined; pages++) {
    if (pages > 20) throw new Error("The pages do not end");
    const page = db.call(action, { ...request, ExclusiveStartKey: start });
    const [found, count] = [page.Items as TypedItem[], page.ScannedCount as number];
    if (page.Count !== found.length || count > (request.Limit ?? Infinity)) throw new Error("The counts are wrong");
    items.push(...found);
    scanned += count;
    start = page.LastEvaluatedKey;
  }
  return { items, scanned };
}

const canonical = (items: TypedItem[]) =>
  items.map((item) => JSON.stringify(Object.entries(item).sort(([a], [b]) => (a < b ? -1 : 1)))).sort();

function checkRead(db: LocalEngine, types: Types, model: Map<string, TypedItem>, choice: Read) {
  const { source, limit, isFiltered, isReverse, segments } = choice;
  const keys = [...source.partition, ...source.sort];
  const held = [...model.values()]
    .filter((item) => keys.every((key) => item[key]?.[types[key]!] !== undefined))
    .map((item) =>
      Object.fromEntries(Object.entries(item).filter(([name]) => source.projected?.includes(name) ?? true)),
    );
  const filtered = (items: TypedItem[]) => items.filter((item) => !isFiltered || item.f!.BOOL);
  const values = isFiltered ? { ":f": { BOOL: true } } : undefined;
  const common = { TableName: "items", IndexName: source.name, Limit: limit, FilterExpression: values && "f = :f" };

  const scans = Array.from({ length: segments }, (_, Segment) =>
    allPages(db, "Scan", { ...common, Segment, TotalSegments: segments, ExpressionAttributeValues: values }),
  );
  expect(canonical(scans.flatMap(({ items }) => items))).toEqual(canonical(filtered(held)));

  const comparison = (key: string, operator: string, ...ranks: number[]) => ({
    key,
    operator,
    operands: ranks.map((each) => VALUES[types[key]!]![each]!),
  });
  const comparisons = [
    ...source.partition.map((key, i) => comparison(key, "=", choice.partition[i]!)),
    ...source.sort.slice(0, choice.sortCount).map((key, i, { length }) => {
      if (i < length - 1) return comparison(key, "=", choice.fixed);
      const operator = types[key] === "N" && choice.operator === "begins_with" ? "=" : choice.operator;
      return comparison(key, operator, ...choice.bounds.slice(operator === "BETWEEN" ? 0 : 1));
    }),
  ];
  const terms = comparisons.map(({ key, operator }) => {
    if (operator === "begins_with") return `begins_with(${key}, :${key}0)`;
    return `${key} ${operator} :${key}0${operator === "BETWEEN" ? ` AND :${key}1` : ""}`;
  });
  const placeholders = comparisons.flatMap(({ key, operands }) =>
    operands.map((value, i) => [`:${key}${i}`, value] as const),
  );
  const { items, scanned } = allPages(db, "Query", {
    ...common,
    KeyConditionExpression: terms.join(" AND "),
    ExpressionAttributeValues: { ...values, ...Object.fromEntries(placeholders) },
    ScanIndexForward: !isReverse,
  });
  const inRange = held.filter((item) =>
    comparisons.every(({ key, operator, operands }) => TESTS[operator]!(item[key]!, operands[0]!, operands[1]!)),
  );
  const order = items.map((item) => source.sort.map((key) => rankOf(item[key]!)).join());
  expect([canonical(items), scanned]).toEqual([canonical(filtered(inRange)), inRange.length]);
  expect(isReverse ? order.toReversed() : order).toEqual(order.toSorted());
}

test("the pages of every query and scan together equal the filtered, sorted table", async () => {
  const types = fc.record<Types>({ p: type, s: type, a: type, b: type, c: type });
  const property = fc.property(types, fc.tuple(round, round), (types, rounds) => {
    const [db, model] = [new LocalEngine(), new Map<string, TypedItem>()];
    const { c: _late, ...early } = types;
    db.createTable(
      "items",
      { p: types.p!, s: types.s! },
      {
        AttributeDefinitions: attributeDefinitions(early),
        LocalSecondaryIndexes: [indexOf(SOURCES[1]!)],
        GlobalSecondaryIndexes: SOURCES.slice(2, 4).map(indexOf),
      },
    );
    for (const [i, [writes, reads]] of rounds.entries()) {
      for (const { f, isDelete, isMistyped, ...ranks } of writes) {
        const present = Object.entries(ranks).filter(([, each]) => each !== undefined);
        const item = Object.fromEntries(present.map(([key, each]) => [key, VALUES[types[key]!]![each!]!]));
        Object.assign(item, { f: { BOOL: f }, x: { NULL: true } }, i === 0 && isMistyped && { c: { BOOL: true } });
        if (isDelete) db.call("DeleteItem", { TableName: "items", Key: { p: item.p, s: item.s } });
        else db.call("PutItem", { TableName: "items", Item: item });
        if (isDelete) model.delete(`${ranks.p} ${ranks.s}`);
        else model.set(`${ranks.p} ${ranks.s}`, item);
      }
      if (i === 0)
        db.call("UpdateTable", {
          TableName: "items",
          AttributeDefinitions: attributeDefinitions(types),
          GlobalSecondaryIndexUpdates: [{ Create: indexOf(SOURCES[4]!) }],
        });
      for (const each of reads) checkRead(db, types, model, each);
    }
  });
  await fc.assert(property, { numRuns: sample(30), seed: 1 });
});
