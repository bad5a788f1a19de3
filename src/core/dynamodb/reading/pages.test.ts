import fc from "fast-check";
import { expect, test } from "vitest";
import { LocalEngine, attributeDefinitions, keySchema } from "../testing/local-engine.ts";

// The values of each type in DynamoDB's order. They include prefixes, zero bytes, and a pair whose order differs
// between UTF-8 and UTF-16.
const bytesOf = (value) => (value.S === undefined ? Buffer.from(value.B, "base64") : Buffer.from(value.S));
const VALUES = {
  S: ["\0", "a", "a\0", "a\0b", "ab", "t", "\uffff", "😀"].map((S) => ({ S })),
  N: ["-100", "-1.23", "-1.2", "0", "0.001", "1.2", "1.23", "10"].map((N) => ({ N })),
  B: [[0], [0, 0], [0, 1], [1], [127], [255], [255, 0], [255, 255]].map((B) => ({
    B: Buffer.from(B).toString("base64"),
  })),
};
const rankOf = (value) =>
  VALUES[Object.keys(value)[0]].findIndex((each) => JSON.stringify(each) === JSON.stringify(value));
const TESTS = {
  "=": (value, low) => rankOf(value) === rankOf(low),
  "<": (value, low) => rankOf(value) < rankOf(low),
  "<=": (value, low) => rankOf(value) <= rankOf(low),
  ">": (value, low) => rankOf(value) > rankOf(low),
  ">=": (value, low) => rankOf(value) >= rankOf(low),
  BETWEEN: (value, low, high) => rankOf(value) >= rankOf(low) && rankOf(value) <= rankOf(high),
  begins_with: (value, low) => bytesOf(value).subarray(0, bytesOf(low).length).equals(bytesOf(low)),
};

const SOURCES = [
  { partition: ["p"], sort: ["s"] },
  { name: "local", partition: ["p"], sort: ["a"], projected: ["p", "s", "a", "f"] },
  { name: "global", partition: ["b"], sort: ["a"] },
  { name: "unsorted", partition: ["b"], sort: [], projected: ["p", "s", "b", "f"] },
  // This one is added after the first writes, so some items have a `c` of another type.
  { name: "late", partition: ["b", "p"], sort: ["c", "s"] },
];

const indexOf = ({ name, partition, sort, projected }) => ({
  IndexName: name,
  KeySchema: [...partition.map((key) => keySchema(key)[0]), ...sort.map((key) => keySchema("", key)[1])],
  Projection: projected ? { ProjectionType: "INCLUDE", NonKeyAttributes: ["f"] } : { ProjectionType: "ALL" },
});

const type = fc.constantFrom("S", "N", "B");
const rank = fc.nat(7);
const sparse = (arbitrary) => fc.option(arbitrary, { freq: 6, nil: undefined });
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
  bounds: fc.tuple(rank, rank).map((pair) => pair.sort()),
  limit: fc.option(fc.integer({ min: 1, max: 4 }), { nil: undefined }),
  isReverse: fc.boolean(),
  isFiltered: fc.boolean(),
  segments: fc.integer({ min: 1, max: 4 }),
});
const round = fc.tuple(fc.array(write, { minLength: 12, maxLength: 30 }), fc.array(read, { minLength: 6 }));

function allPages(db, action, request) {
  const items = [];
  let [start, scanned] = [undefined, 0];
  for (let pages = 0; pages === 0 || start !== undefined; pages++) {
    if (pages > 20) throw new Error("The pages do not end");
    const page = db.call(action, { ...request, ExclusiveStartKey: start });
    if (page.Count !== page.Items.length || page.ScannedCount > request.Limit) throw new Error("The counts are wrong");
    items.push(...page.Items);
    scanned += page.ScannedCount;
    start = page.LastEvaluatedKey;
  }
  return { items, scanned };
}

const canonical = (items) => items.map((item) => JSON.stringify(Object.entries(item).sort())).sort();

function checkRead(db, types, model, { source, limit, isFiltered, isReverse, segments, ...choice }) {
  const keys = [...source.partition, ...source.sort];
  const held = [...model.values()]
    .filter((item) => keys.every((key) => item[key]?.[types[key]] !== undefined))
    .map((item) =>
      Object.fromEntries(Object.entries(item).filter(([name]) => source.projected?.includes(name) ?? true)),
    );
  const filtered = (items) => items.filter((item) => !isFiltered || item.f.BOOL);
  const values = isFiltered ? { ":f": { BOOL: true } } : undefined;
  const common = { TableName: "items", IndexName: source.name, Limit: limit, FilterExpression: values && "f = :f" };

  const scans = Array.from({ length: segments }, (_, Segment) =>
    allPages(db, "Scan", { ...common, Segment, TotalSegments: segments, ExpressionAttributeValues: values }),
  );
  expect(canonical(scans.flatMap(({ items }) => items))).toEqual(canonical(filtered(held)));

  const comparisons = [
    ...source.partition.map((key, i) => [key, "=", choice.partition[i]]),
    ...source.sort.slice(0, choice.sortCount).map((key, i, { length }) => {
      const operator = types[key] === "N" && choice.operator === "begins_with" ? "=" : choice.operator;
      return i < length - 1
        ? [key, "=", choice.fixed]
        : [key, operator, ...choice.bounds.slice(operator === "BETWEEN" ? 0 : 1)];
    }),
  ].map(([key, operator, ...ranks]) => ({ key, operator, operands: ranks.map((each) => VALUES[types[key]][each]) }));
  const terms = comparisons.map(({ key, operator }) => {
    if (operator === "begins_with") return `begins_with(${key}, :${key}0)`;
    return `${key} ${operator} :${key}0${operator === "BETWEEN" ? ` AND :${key}1` : ""}`;
  });
  const placeholders = comparisons.flatMap(({ key, operands }) => operands.map((value, i) => [`:${key}${i}`, value]));
  const { items, scanned } = allPages(db, "Query", {
    ...common,
    KeyConditionExpression: terms.join(" AND "),
    ExpressionAttributeValues: { ...values, ...Object.fromEntries(placeholders) },
    ScanIndexForward: !isReverse,
  });
  const inRange = held.filter((item) =>
    comparisons.every((each) => TESTS[each.operator](item[each.key], ...each.operands)),
  );
  const order = items.map((item) => source.sort.map((key) => rankOf(item[key])).join());
  expect([canonical(items), scanned]).toEqual([canonical(filtered(inRange)), inRange.length]);
  expect(isReverse ? order.toReversed() : order).toEqual(order.toSorted());
}

test("the pages of every query and scan together equal the filtered, sorted table", () => {
  const check = (types, rounds) => {
    const [db, model] = [new LocalEngine(), new Map()];
    const { c: _late, ...early } = types;
    db.createTable(
      "items",
      { p: types.p, s: types.s },
      {
        AttributeDefinitions: attributeDefinitions(early),
        LocalSecondaryIndexes: [indexOf(SOURCES[1])],
        GlobalSecondaryIndexes: SOURCES.slice(2, 4).map(indexOf),
      },
    );
    for (const [i, [writes, reads]] of rounds.entries()) {
      for (const { f, isDelete, isMistyped, ...ranks } of writes) {
        const present = Object.entries(ranks).filter(([, each]) => each !== undefined);
        const item = Object.fromEntries(present.map(([key, each]) => [key, VALUES[types[key]][each]]));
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
          GlobalSecondaryIndexUpdates: [{ Create: indexOf(SOURCES[4]) }],
        });
      for (const each of reads) checkRead(db, types, model, each);
    }
  };
  const types = fc.record({ p: type, s: type, a: type, b: type, c: type });
  fc.assert(fc.property(types, fc.tuple(round, round), check), { numRuns: 30, seed: 1 });
});
