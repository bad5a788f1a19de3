/** Generators of normalized values, and a reference model of their order that shares no code with `values/`. */

import * as fc from "fast-check";
import type { AttributeValue, TypedItem } from "../values/attribute-value.ts";
import { sortMembers } from "../values/compare.ts";

declare const atob: (base64: string) => string;
declare const btoa: (bytes: string) => string;

/** Every DynamoDB number is a whole multiple of 1e-167: 38 digits from 1e-130 on. */
const SCALE = 167;

/** Formats a multiple of 10^-SCALE as a normalized number. */
export function decimalOf(scaled: bigint): string {
  const digits = (scaled < 0n ? -scaled : scaled).toString().padStart(SCALE + 1, "0");
  const text = `${digits.slice(0, -SCALE)}.${digits.slice(-SCALE)}`.replace(/\.?0*$/, "");
  return scaled < 0n ? `-${text}` : text;
}

export function scaledOf(decimal: string): bigint {
  const [whole, fraction = ""] = decimal.split(".");
  return BigInt(whole + fraction.padEnd(SCALE, "0"));
}

const textOf = (units: readonly string[], maxLength: number): fc.Arbitrary<string> =>
  fc.string({ unit: fc.constantFrom(...units), maxLength });

/** Few digits and exponents, so that numbers often share a prefix or differ only beyond a double's precision. */
export const numbers: fc.Arbitrary<string> = fc
  .tuple(
    fc.constantFrom(1n, 1n, -1n, -1n, 0n),
    fc.constantFrom("1", "9", "1".repeat(35), "9".repeat(35)),
    textOf(["0", "1", "9"], 3),
    fc.oneof(fc.constantFrom(-130, -1, 0, 1, 125), fc.integer({ min: -130, max: 125 })),
  )
  .map(([sign, head, tail, exponent]) => {
    const digits = head + tail;
    return decimalOf(sign * BigInt(digits) * 10n ** BigInt(SCALE + exponent - digits.length + 1));
  });

/** U+FFFF sorts before an emoji in UTF-8, and after it in UTF-16. */
const strings = textOf(["\0", "a", "b", "é", "\uffff", "🦊", "🦋"], 4);
const binaries: fc.Arbitrary<string> = fc
  .array(fc.constantFrom(0, 1, 0x7f, 0x80, 0xd0, 0xff), { maxLength: 5 })
  .map((bytes) => btoa(String.fromCharCode(...bytes)));

export const scalarsOf = (type: "S" | "N" | "B"): fc.Arbitrary<AttributeValue> =>
  ({ S: strings, N: numbers, B: binaries })[type].map((text) => ({ [type]: text }));

export const names = fc.constantFrom("a", "b", "__proto__", "constructor", "x.y");

const setOf = (members: fc.Arbitrary<string>): fc.Arbitrary<string[]> =>
  fc.uniqueArray(members, { minLength: 1, maxLength: 3 });

const mapOf = (elements: fc.Arbitrary<AttributeValue>): fc.Arbitrary<TypedItem> =>
  fc.array(fc.tuple(names, elements), { maxLength: 5 }).map((entries) => Object.fromEntries(entries));

function valuesOfDepth(depth: number): fc.Arbitrary<AttributeValue> {
  const flat = fc.oneof(
    fc.constantFrom<AttributeValue>({ N: "1" }, { N: "2" }, { S: "a" }, { NULL: true }, { BOOL: false }),
    ...(["S", "N", "B"] as const).map(scalarsOf),
    fc.oneof(
      setOf(strings).map((SS) => ({ SS: sortMembers("SS", [...SS]) })),
      setOf(fc.constantFrom("1", "2", "3")).map((NS) => ({ NS: sortMembers("NS", [...NS]) })),
      setOf(binaries).map((BS) => ({ BS: sortMembers("BS", [...BS]) })),
    ),
  );
  if (depth === 1) return flat;
  const inner = valuesOfDepth(depth - 1);
  const [lists, maps] = [fc.array(inner, { maxLength: 3 }).map((L) => ({ L })), mapOf(inner).map((M) => ({ M }))];
  return fc.oneof(flat, flat, lists, maps);
}

export const values = valuesOfDepth(3);
export const items = mapOf(values);

/** The bytes of a string or a binary value, one per character. */
export function bytesOf({ S, B }: AttributeValue): string | undefined {
  if (B !== undefined) return atob(B);
  return S && encodeURIComponent(S).replace(/%(..)/g, (_, hex: string) => String.fromCharCode(parseInt(hex, 16)));
}

/** -1, 0 or 1, or NaN for values without an order. */
export function referenceOrder(a: AttributeValue, b: AttributeValue): number {
  if (Object.keys(a)[0] !== Object.keys(b)[0]) return NaN;
  if (a.N !== undefined) return Math.sign(Number(scaledOf(a.N) - scaledOf(b.N!)));
  const [x, y] = [bytesOf(a), bytesOf(b)];
  return x === undefined || y === undefined ? NaN : Number(x > y) - Number(x < y);
}

/** Equal for equal values, whatever the order of their sets and maps. */
export function canonical(value: AttributeValue): string {
  const [[type, content]] = Object.entries(value) as [[string, unknown]];
  const parts = value.M
    ? Object.entries(value.M)
        .map(([name, each]) => name + canonical(each))
        .sort()
    : (value.L?.map(canonical) ?? [content].flat().map(String).sort());
  return type + JSON.stringify(parts);
}
