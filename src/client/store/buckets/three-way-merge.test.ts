import * as fc from "fast-check";
import { expect, test } from "vitest";
import { COLLISION, type Step, mergeJson, mergeSteps } from "./three-way-merge.ts";

const RUNS = { seed: 113, numRuns: 1_000 };
const todo = (id: number, fields = {}) => ({ id, text: "", done: false, ...fields });
/** Each letter is an item. */
const lists = (...texts: string[]) => texts.map((text) => [...text]) as [unknown, unknown, unknown, unknown];

test.each<[string, ...unknown[]]>([
  ["appends", ...lists("a", "axyz", "ab", "abxyz")],
  ["insertions at the front", ...lists("a", "xa", "ba", "xba")],
  ["an insertion behind a removed item", ...lists("abc", "abxc", "ac", "axc")],
  ["an append to a replaced list", ...lists("ab", "abx", "q", "qx")],
  ["a replaced last item and an append", ...lists("ab", "ax", "abc", "axc")],
  ["one removal on both sides", ...lists("abc", "acx", "ac", "acx")],
  ["a move and an append", ...lists("abc", "cab", "abcd", "cabd")],
  ["two cells of a board", ...lists("...", "x..", ".x.", "xx.")],
  ["two numbers of a tally", [1, 2, 3], [2, 3, 3], [1, 2, 4], [2, 3, 4]],
  ["two new lists", undefined, ["x"], ["b"], ["b", "x"]],
  ["different fields", { a: 1, b: 1, c: 1 }, { a: 2, b: 1 }, { a: 1, b: 3, c: 1, d: 1 }, { a: 2, b: 3, d: 1 }],
  ["the same flag and text", { a: false }, { a: true, b: "x" }, { a: true, b: "x", c: 1 }, { a: true, b: "x", c: 1 }],
  [
    "two fields of an item with an id",
    [todo(1)],
    [todo(1, { done: true })],
    [todo(2), todo(1, { text: "tea" })],
    [todo(2), todo(1, { text: "tea", done: true })],
  ],
])("%s are merged", (_, base, mine, theirs, merged) => {
  expect(mergeJson(base, mine, theirs)).toEqual(merged);
});

test.each<[string, ...unknown[]]>([
  ["two increments", 5, 6, 6],
  ["two increments of a field", { n: 5 }, { n: 6 }, { n: 6 }],
  ["two increments from nothing", undefined, { n: 1 }, { n: 1 }],
  ["two increments in a tally", [1, 2, 3], [2, 3, 3], [1, 3, 3]],
  ["two increments in an item", [{ n: 1 }], [{ n: 2 }], [{ n: 2 }]],
  ["two increments of a BigInt", ...["1", "2", "2"].map((digits) => ({ "$tabring:BigInt": digits }))],
  ["two new tallies", undefined, [1, 0], [0, 2]],
  ["two values for a key of a Map", ...[[], [["k", "a"]], [["k", "b"]]].map((pairs) => ({ "$tabring:Map": pairs }))],
  ["two texts", { a: "" }, { a: "x" }, { a: "y" }],
  ["an edit and a delete", { a: 1 }, { a: 2 }, undefined],
  ["an edit and a removal of an item", [todo(1)], [todo(1, { done: true })], []],
  ["edits of an item without an id", [{ a: "", b: "" }], [{ a: "x", b: "" }], [{ a: "", b: "y" }]],
  ["appends of equal items", ...lists("a", "ax", "ax")],
  ["removals of one of two equal items", ...lists("aa", "a", "a")],
  ["a move and a removal", ...lists("abc", "bca", "bc")],
])("%s collide", (_, base, mine, theirs) => {
  expect([mergeJson(base, mine, theirs), mergeJson(base, theirs, mine)]).toEqual([COLLISION, COLLISION]);
});

test("a field named __proto__ stays an ordinary field", () => {
  const merged = mergeJson({}, JSON.parse('{"__proto__":{"a":1}}'), { b: 1 });
  expect(JSON.stringify(merged)).toBe('{"b":1,"__proto__":{"a":1}}');
});

test("a step that collides is left out whole, and so is one that depends on it", () => {
  const states = [
    { n: 5, items: [] },
    { n: 5, items: ["a"] },
    { n: 6, items: ["a", "counted"] },
    { n: 7, items: ["a", "counted"] },
    { n: 7, items: ["a", "counted", "b"] },
  ];
  const steps = states.slice(1).map((state, at): Step => [states[at], state]);
  let merged: unknown;
  expect(mergeSteps(steps, { n: 6, items: [] }, (value) => Boolean((merged = value)))).toBe(2);
  expect(merged).toEqual({ n: 6, items: ["a", "b"] });
});

/** Few different parts, so that the three values have much in common. */
const { json } = fc.letrec((tie) => ({
  json: fc.oneof(
    { maxDepth: 3 },
    fc.constantFrom(0, 1, 2, "a", "b", true, null),
    fc.array(tie("json"), { maxLength: 4 }),
    fc.dictionary(fc.constantFrom("id", "a", "b"), tie("json"), { noNullPrototype: true }),
  ),
}));

test("a side that has changed nothing yields the other, both orders collide alike, and no argument changes", () => {
  const property = fc.property(json, json, json, (base, mine, theirs) => {
    const before = JSON.stringify([base, mine, theirs]);
    expect([mergeJson(base, base, theirs), mergeJson(base, mine, base)]).toEqual([theirs, mine]);
    expect(mergeJson(base, mine, theirs) === COLLISION).toBe(mergeJson(base, theirs, mine) === COLLISION);
    expect(JSON.stringify([base, mine, theirs])).toBe(before);
  });
  return fc.assert(property, RUNS);
});

test("merged lists have the insertions and removals of both sides, in the order of each", () => {
  const edits = fc.array(fc.record({ at: fc.nat(12), isRemoval: fc.boolean() }), { maxLength: 6 });
  const property = fc.property(fc.nat(8), edits, edits, (length, mine, theirs) => {
    const base = Array.from({ length }, (_, at) => `base ${at}`);
    const sides = [mine, theirs].map((all, side) =>
      all.reduce(
        (list, { at, isRemoval }, n) => list.toSpliced(at, +isRemoval, ...(isRemoval ? [] : [`${side} ${n}`])),
        base,
      ),
    );
    const merged = mergeJson(base, sides[0], sides[1]) as string[] | typeof COLLISION;
    const keptBy = (item: string) => sides.filter((side) => side.includes(item)).length;
    if (merged === COLLISION) return void expect(base.map(keptBy)).toContain(0);
    const expected = new Set(sides.flat().filter((item) => !base.includes(item) || keptBy(item) === 2));
    expect(merged.toSorted()).toEqual([...expected].sort());
    for (const side of sides)
      expect(merged.filter((item) => side.includes(item))).toEqual(side.filter((item) => expected.has(item)));
  });
  return fc.assert(property, RUNS);
});

test("increments either all count or collide, wherever their numbers are", () => {
  const shapes = fc.constantFrom<(counts: number[]) => unknown>(
    (counts) => counts,
    (counts) => ({ ...counts }),
    (counts) => counts.map((n, id) => ({ id, n })),
    (counts) => counts.map((n, name) => ({ name, n })),
    (counts) => counts.map((n) => ({ n })),
    (counts) => counts.map((n) => [n]),
    (counts) => ["votes", ...counts],
  );
  const four = (max: number) => fc.array(fc.nat(max), { minLength: 4, maxLength: 4 });
  const property = fc.property(shapes, four(3), four(1), four(1), (shape, base, mine, theirs) => {
    const plus = (...added: number[][]) => shape(base.map((n, at) => added.reduce((sum, each) => sum + each[at]!, n)));
    const collides = mine.some((n, at) => n > 0 && theirs[at]! > 0);
    expect(mergeJson(plus(), plus(mine), plus(theirs))).toEqual(collides ? COLLISION : plus(mine, theirs));
  });
  return fc.assert(property, RUNS);
});
