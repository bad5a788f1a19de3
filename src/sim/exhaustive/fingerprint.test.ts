import { expect, test } from "vitest";
import * as fc from "fast-check";
import { InFlightMap } from "../../base/in-flight-map.ts";
import { Numbering, fingerprintOf } from "./fingerprint.ts";

test("equal data has equal fingerprints, in any order of properties", () => {
  expect(fingerprintOf({ a: 1, b: [new Map([["k", new Set([1])]])] })).toBe(
    fingerprintOf({ b: [new Map([["k", new Set([1])]])], a: 1 }),
  );
  expect(fingerprintOf({ a: 1, b: undefined })).toBe(fingerprintOf({ a: 1 }));
});

test("similar but different data has different fingerprints", () => {
  const data: readonly unknown[] = [
    ...[undefined, null, false, true, 0, -0, 1, 1.5, 2 ** 40, "", "0", "1", "ab", "ba", "a\u0000"],
    ...[[], [[]], [0], [0, 0], [[0], 0], [0, [0]], ["a", "b"], ["ab"], ["", "ab"]],
    ...[{}, { a: 0 }, { b: 0 }, { a: { b: 0 } }, { a: {}, b: 0 }, [{ a: 0 }, { b: 0 }], [{ a: 0, b: 0 }]],
    ...[new Map(), new Set(), new Uint8Array(), new Uint8Array([0]), new Set([0]), new Map([[0, 0]])],
  ];
  expect(new Set(data.map(fingerprintOf)).size).toBe(data.length);
});

test("requests in flight count like the entries of a map", () => {
  const requests = new InFlightMap<number, object>();
  requests.set(1, { key: "a" });
  expect(fingerprintOf(requests)).toBe(fingerprintOf(new Map([[1, { key: "a" }]])));
});

test("the order of maps and sets counts, because code may iterate over them", () => {
  expect(fingerprintOf(new Set([1, 2]))).not.toBe(fingerprintOf(new Set([2, 1])));
  const pairs: [string, number][] = [
    ["a", 1],
    ["b", 2],
  ];
  expect(fingerprintOf(new Map(pairs))).not.toBe(fingerprintOf(new Map(pairs.reverse())));
});

test("arrays that differ slightly have different fingerprints", async () => {
  const seen = new Map<string, string>();
  await fc.assert(
    fc.property(fc.array(fc.integer({ min: -3, max: 3 }), { maxLength: 8 }), (list) => {
      const name = fingerprintOf(list);
      const text = JSON.stringify(list);
      expect(seen.get(name) ?? text).toBe(text);
      seen.set(name, text);
    }),
    { numRuns: 2_000 },
  );
});

test("functions are rejected", () => {
  expect(() => fingerprintOf({ run: () => 1 })).toThrow(TypeError);
});

test("a numbering gives equal data the same number", () => {
  const numbering = new Numbering();
  expect([{ a: 1 }, { a: 2 }, { a: 1 }].map((data) => numbering.of(data))).toEqual([0, 1, 0]);
  expect(numbering.ofText("a")).toBe(2);
  expect(numbering.size).toBe(3);
});
