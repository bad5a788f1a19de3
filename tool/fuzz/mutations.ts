/** Seeded mutations of valid input. They keep most of its structure, so that they get past a parser's first checks. */

import { concatBytes } from "@noble/hashes/utils.js";
import type { Prng } from "../../src/base/prng.ts";
import { uintBytes, writeUint } from "../../src/host/wire/frame.ts";
import { observeReads } from "../../src/host/wire/primitives.ts";

const BOUNDARIES = [0, 1, 2, 16, 17, 127, 128, 255, 4_097, 65_536, 65_537, 2 ** 20 + 1, 2 ** 24, 2 ** 32, 2 ** 53 - 1];
const NAMES = ["__proto__", "constructor", "prototype", "toString", "length", "type", "kind", "__proto__.polluted"];
const FRAGMENTS = [
  ...String.raw`/ . .. [ ] [" "] [0] { } " \ # & = ? % %25 %3D =3D &amp; * $ {self} $yjs/ _ - > a 0`.split(" "),
  ...["grant=", "secret=", "cluster=", "seeds=", "https://", "ws://", " ", "\n", "\0", "\ud800", "\u202e", "🦊"],
];
const LITERALS = ["null", "true", "-1", "-0", "0.5", "1e999", "1e308", "5e-324", '""', "[]", "{}", '{"polluted":1}'];

export const randomBytes = (prng: Prng, length: number): Uint8Array =>
  Uint8Array.from({ length }, () => prng.below(256));

export const oneOf = <T>(prng: Prng, ...choices: readonly (() => T)[]): T => prng.pick(choices)!();

/** Mostly a few, and sometimes enough to expose quadratic work or deep recursion. */
const repeats = (prng: Prng): number => (prng.chance(0.05) ? prng.between(1_000, 15_000) : prng.between(1, 20));

/** Applies up to three mutations. Some input stays valid, which keeps stateful parsers going. */
function several<T>(prng: Prng, input: T, mutate: (input: T) => T): T {
  let result = input;
  for (let left = prng.pick([0, 1, 1, 1, 1, 2, 2, 3])!; left > 0; left--) result = mutate(result);
  return result;
}

function spanIn(prng: Prng, length: number): readonly [start: number, end: number] {
  const start = prng.between(0, prng.chance(0.3) ? Math.min(length, 8) : length);
  return [start, prng.chance(0.1) ? length : Math.min(length, start + prng.pick([0, 1, 1, 1, 2, 4, 16, 32])!)];
}

function replaceSpan(prng: Prng, bytes: Uint8Array, [start, end]: readonly [number, number]): Uint8Array {
  const old = bytes.subarray(start, end);
  const replacement = oneOf(
    prng,
    () => varint(prng.pick(BOUNDARIES)!),
    () => old.map((byte) => byte ^ (1 << prng.below(8))),
    () => new Uint8Array(old.length).fill(prng.pick([0, 0x80, 0xff])!),
    () => randomBytes(prng, prng.below(5)),
    () => bytes.subarray(...spanIn(prng, bytes.length)),
    () => concatBytes(...Array<Uint8Array>(repeats(prng)).fill(old.subarray(0, 32))),
  );
  return concatBytes(bytes.subarray(0, start), replacement, bytes.subarray(end));
}

function varint(value: number): Uint8Array {
  const bytes = new Uint8Array(uintBytes(value));
  writeUint(bytes, 0, value);
  return bytes;
}

export function mutateBytes(prng: Prng, valid: Uint8Array): Uint8Array {
  return several(prng, valid, (bytes) => replaceSpan(prng, bytes, spanIn(prng, bytes.length)));
}

/** Replaces whole fields, whose boundaries it learns by watching `decode` read the valid input. */
export function mutateFields(prng: Prng, valid: Uint8Array, decode: (bytes: Uint8Array) => unknown): Uint8Array {
  const fields: (readonly [number, number])[] = [];
  const observer = { read: (_: string, start: number, end: number) => void fields.push([start, end]) };
  observeReads(observer, () => decode(valid));
  if (fields.length === 0 || prng.chance(0.2)) return mutateBytes(prng, valid);
  return several(prng, valid, (bytes) => replaceSpan(prng, bytes, prng.pick(fields)!));
}

export function mutateText(prng: Prng, valid: string): string {
  return several(prng, valid, (text) => {
    const [start, end] = spanIn(prng, text.length);
    const piece = prng.chance(0.7) ? prng.pick(FRAGMENTS)! : text.slice(...spanIn(prng, text.length)).slice(0, 32);
    return text.slice(0, start) + piece.repeat(prng.chance(0.5) ? 1 : repeats(prng)) + text.slice(end);
  });
}

/** Serializes `valid` with some values replaced, and some properties added, repeated or removed. */
export function mutateJson(prng: Prng, valid: unknown): string {
  const original = JSON.stringify(valid);
  if (prng.chance(0.1)) return mutateText(prng, original);
  const rate = 1 / (1 + original.split(/[,:]/).length);
  const write = (value: unknown): string => {
    if (prng.chance(rate)) return replacementOf(prng, value);
    if (Array.isArray(value)) return `[${value.map(write).join()}]`;
    if (typeof value !== "object" || value === null) return JSON.stringify(value);
    const entries = Object.entries(value).filter(() => !prng.chance(rate / 2));
    if (prng.chance(rate)) entries.push([prng.pick([...NAMES, ...Object.keys(value)])!, { polluted: 1 }]);
    const nameOf = (name: string): string => JSON.stringify(prng.chance(rate / 2) ? mutateText(prng, name) : name);
    return `{${entries.map(([name, each]) => `${nameOf(name)}:${write(each)}`).join()}}`;
  };
  return write(JSON.parse(original));
}

function replacementOf(prng: Prng, value: unknown): string {
  const [json, count] = [JSON.stringify(value), repeats(prng)];
  if (typeof value === "string" && prng.chance(0.5)) return JSON.stringify(mutateText(prng, value));
  const item = Array.isArray(value) ? JSON.stringify(value[0] ?? 0) : json;
  return oneOf(
    prng,
    () => prng.pick(LITERALS)!,
    () => JSON.stringify(prng.pick([...BOUNDARIES, ...NAMES])),
    () => "[".repeat(count) + json + "]".repeat(count),
    () => '{"a":'.repeat(count) + json + "}".repeat(count),
    () =>
      `[${Array<string>(Math.min(count, Math.ceil(2 ** 20 / item.length)))
        .fill(item)
        .join()}]`,
  );
}
