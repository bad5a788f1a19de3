import * as fc from "fast-check";
import { describe, expect, test } from "vitest";
import { END, TYPED, addressOf, parseAddress } from "../../tables/rows/address.ts";
import { ROW_LENGTH_MAX } from "../../tables/table-request.ts";
import {
  bytesOf,
  canonical,
  decimalOf,
  items,
  numbers,
  referenceOrder,
  scalarsOf,
  scaledOf,
  values,
} from "../testing/value-arbitraries.ts";
import type { AttributeValue } from "./attribute-value.ts";
import { beginsWith, compareValues, contains, equalValues } from "./compare.ts";
import { keyPartOf } from "./key-part.ts";
import { calculate, normalizeNumber } from "./number.ts";
import { parseItem, parseValue } from "./parse-value.ts";
import { itemBytes, valueBytes } from "./size.ts";

const RUNS = { numRuns: 500 };
const nested = (depth: number): object => (depth === 1 ? { N: "1" } : { L: [nested(depth - 1)] });
const orderOf = (a: string, b: string): number => Number(a > b) - Number(a < b);

describe("numbers", () => {
  test.each([
    ["1e-7", "0.0000001"],
    ["+001.2300E2", "123"],
    ["-0.0", "0"],
    ["0e999999999999999999999", "0"],
    [".5", "0.5"],
    ["5.", "5"],
    ["1e125", `1${"0".repeat(125)}`],
    ["-1e-130", `-0.${"0".repeat(129)}1`],
    [`${"9".repeat(38)}000`, `${"9".repeat(38)}000`],
  ])("%s is normalized", (given, normalized) => {
    expect(parseValue({ N: given })).toEqual({ N: normalized });
  });

  test.each([
    ...["", " 1", "1 ", "1\n", ".", "-", "1e", "e1", "0x1", "NaN", "Infinity", "+-1"].map((text) => [text, "numeric"]),
    ["1e126", "overflow"],
    ["1e999999999999999999999", "overflow"],
    ["9e-131", "underflow"],
    ["1".repeat(39), "38 significant digits"],
    [`${"1".repeat(19)}.${"1".repeat(20)}`, "38 significant digits"],
  ])("%j is refused", (given, message) => {
    expect(() => parseValue({ N: given })).toThrow(message);
  });

  test("every spelling of a number has the same normalized form", async () => {
    await fc.assert(
      fc.property(numbers, fc.nat(3), (number, zeros) => {
        expect(normalizeNumber(number)).toBe(number);
        expect(normalizeNumber(`${scaledOf(number)}${"0".repeat(zeros)}E-${167 + zeros}`)).toBe(number);
      }),
      RUNS,
    );
  });

  test("a sum or difference equals BigInt's, or is refused if it is not a valid number", async () => {
    await fc.assert(
      fc.property(numbers, numbers, fc.constantFrom("+", "-"), (a, b, operator) => {
        const exact = operator === "+" ? scaledOf(a) + scaledOf(b) : scaledOf(a) - scaledOf(b);
        const digits = String(exact).replace("-", "");
        const isInRange = exact === 0n || (digits.length >= 38 && digits.length <= 293);
        if (isInRange && digits.replace(/0+$/, "").length <= 38)
          expect(calculate(a, operator, b)).toBe(decimalOf(exact));
        else expect(() => calculate(a, operator, b)).toThrow(/^Number (over|under)flow/);
      }),
      RUNS,
    );
  });
});

describe("parsing", () => {
  test("a normalized item survives JSON and parsing unchanged, also with a name such as __proto__", async () => {
    await fc.assert(
      fc.property(items, (item) => {
        const text = JSON.stringify(item);
        expect(JSON.stringify(parseItem(JSON.parse(text)))).toBe(text);
      }),
    );
  });

  test("members that are null are absent, and empty strings and binary values are valid", () => {
    expect(parseItem({ a: { N: null, S: "" }, b: { BS: [""] } })).toEqual({ a: { S: "" }, b: { BS: [""] } });
  });

  test.each([
    [{}, "Supplied AttributeValue is empty"],
    [null, "Supplied AttributeValue is empty"],
    [{ s: "a" }, "Supplied AttributeValue is empty"],
    [{ S: "a", s: [] }, 'does not support the member "s"'],
    [{ S: "a", N: "1" }, "more than one datatypes"],
    [{ NULL: "no" }, "must have the value of true"],
    [{ SS: [] }, "string set  may not be empty"],
    [{ NS: [] }, "number set  may not be empty"],
    [{ BS: [] }, "Binary sets should not be empty"],
    [{ SS: ["a", "a"] }, "Input collection [a, a] contains duplicates."],
    [{ NS: ["10", "1e1"] }, "Input collection contains duplicates"],
    [{ L: [{ S: "\ud83e" }] }, "lone surrogate"],
    [{ SS: ["🦊\udd8a"] }, "lone surrogate"],
    [{ M: { "\ud83e": { N: "1" } } }, "lone surrogate"],
    [{ M: { "": { N: "1" } } }, "Empty attribute name"],
  ])("%j is a ValidationException", (given, message) => {
    expect(() => parseValue(given)).toThrow(
      expect.objectContaining({ type: "ValidationException", message: expect.stringContaining(message) as unknown }),
    );
  });

  test.each<unknown>([
    ...["YQ", "YR==", "YWJ=", "Y===", "====", "YQ==YQ==", "YW-_", "YW J", "YWé="].map((B) => ({ B })),
    ...[{ N: 1 }, { S: true }, { B: 1 }, { BOOL: "maybe" }, { SS: "a" }, { SS: [null] }, { L: {} }, { M: [] }, "a"],
  ])("%j is a SerializationException", (given) => {
    expect(() => parseValue(given)).toThrow(expect.objectContaining({ type: "SerializationException" }));
  });

  test("a value may have 32 levels, and a name 65,535 bytes", () => {
    expect(parseItem({ [`${"é".repeat(32_767)}a`]: nested(32) })).toBeDefined();
    expect(() => parseItem({ a: nested(33) })).toThrow("Nesting Levels have exceeded");
    expect(() => parseItem({ ["é".repeat(32_768)]: nested(1) })).toThrow("less than 65536 bytes");
  });

  test("an error message repeats only the start of a long value", () => {
    expect(() => parseValue({ N: "x".repeat(100_000) })).toThrow(/: x{1024}\.\.\.$/);
  });
});

describe("sizes", () => {
  test.each<[AttributeValue, number]>([
    [{ S: "aé🦊" }, 7],
    [{ B: "YWI=" }, 2],
    [{ N: "0" }, 1],
    [{ N: "12" }, 2],
    [{ N: "1.2" }, 3],
    [{ N: "0.12" }, 2],
    [{ N: "-1000000" }, 3],
    [{ N: "9".repeat(38) }, 20],
    [{ BOOL: false }, 1],
    [{ SS: ["a", "bc"] }, 3],
    [{ NS: ["1", "123"] }, 5],
    [{ BS: ["YQ==", "YWJj"] }, 4],
    [{ L: [{ NULL: true }, { L: [] }] }, 9],
    [{ M: { é: { S: "a" } } }, 7],
  ])("%j has %i bytes", (value, bytes) => {
    expect(valueBytes(value)).toBe(bytes);
    expect(itemBytes({ name: value })).toBe(4 + bytes);
  });
});

describe("comparisons", () => {
  test("equality ignores the order of sets and maps, and nothing else", async () => {
    const reversed = (value: AttributeValue): AttributeValue =>
      JSON.parse(JSON.stringify(value), (name, each: object) => {
        if (name === "M") return Object.fromEntries(Object.entries(each).toReversed());
        return /^.S$/.test(name) ? (each as string[]).toReversed() : each;
      }) as AttributeValue;
    await fc.assert(
      fc.property(values, values, (a, b) => {
        expect(equalValues(a, reversed(a))).toBe(true);
        expect(equalValues(a, b)).toBe(canonical(a) === canonical(b));
      }),
      RUNS,
    );
    expect(equalValues({ SS: ["1"] }, { NS: ["1"] })).toBe(false);
    expect(equalValues({ M: {} }, { M: { a: { N: "1" } } })).toBe(false);
  });

  test.each(["S", "N", "B"] as const)(
    "values, key parts and addresses of type %s have the same order",
    async (type) => {
      const address = (value: AttributeValue): string => addressOf("t", ["p", keyPartOf(value)]);
      await fc.assert(
        fc.property(scalarsOf(type), scalarsOf(type), (a, b) => {
          const order = referenceOrder(a, b);
          expect(Math.sign(compareValues(a, b))).toBe(order);
          expect(orderOf(address(a), address(b))).toBe(order);
          // In an index's positions, a separator and another part follow.
          expect(orderOf(`${keyPartOf(a)}\0f`, `${keyPartOf(b)}\0f`)).toBe(order);
        }),
        RUNS,
      );
    },
  );

  test.each(["S", "B"] as const)("prefixes and substrings of type %s are those of the bytes", async (type) => {
    await fc.assert(
      fc.property(scalarsOf(type), scalarsOf(type), (a, b) => {
        const isPrefix = bytesOf(a)!.startsWith(bytesOf(b)!);
        expect(beginsWith(a, b)).toBe(isPrefix);
        expect(keyPartOf(a) >= keyPartOf(b) && keyPartOf(a) < keyPartOf(b) + END).toBe(isPrefix);
        expect(contains(a, b)).toBe(bytesOf(a)!.includes(bytesOf(b)!));
      }),
      RUNS,
    );
  });

  test("the search for a long substring finds what String.includes finds", async () => {
    const text = (maxLength: number) => fc.string({ unit: fc.constantFrom("a".repeat(33), "b"), maxLength });
    await fc.assert(
      fc.property(text(10), text(4), (a, b) => contains({ S: a }, { S: b }) === a.includes(b)),
      RUNS,
    );
  });
});

describe("key parts", () => {
  test("the encoding is the one that stored addresses have", () => {
    const keys = [{ S: "aé" }, { B: "AP8=" }, { N: "0" }, { N: "12.5" }, { N: "-12.5" }];
    expect(keys.map(keyPartOf)).toEqual(["61c3a9", "00ff", "1", "283125", "07c874a"]);
  });

  test("the longest key fits into an address, which has the same limit as a row's text", () => {
    const table = TYPED + "t".repeat(255);
    const key = [keyPartOf({ S: "\0".repeat(2_048) }), keyPartOf({ S: "🦊".repeat(256) })];
    const address = addressOf(table, key);
    expect(address.length).toBeLessThan(ROW_LENGTH_MAX);
    expect(parseAddress(address)).toEqual({ table, key });
  });
});
