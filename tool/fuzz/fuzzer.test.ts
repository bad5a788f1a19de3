import { expect, test } from "vitest";
import { readUint, startDecoding } from "../../src/host/wire/primitives.ts";
import { DYNAMODB_TARGETS } from "./dynamodb-targets.ts";
import { type Target, fuzz, unlessRejected } from "./fuzzer.ts";
import { LINK_TARGETS } from "./link-targets.ts";
import { mutateFields, mutateJson } from "./mutations.ts";
import { TEXT_TARGETS } from "./text-targets.ts";

test.each(Object.entries({ ...LINK_TARGETS, ...TEXT_TARGETS, ...DYNAMODB_TARGETS }))(
  "%s survives a short run, in which some inputs are accepted and others rejected",
  (name, target) => {
    const cases = ["handshake", "frames", "dynamodb", "partiql"].includes(name) ? 40 : 200;
    const accepted = fuzz(name, target, 1, cases);
    expect(accepted).toBeGreaterThan(cases / 20);
    expect(accepted).toBeLessThan(cases);
  },
);

test("the fuzzer catches a parser that allocates for an announced length", () => {
  let buffer = new Float64Array();
  const parse = (bytes: Uint8Array) =>
    (buffer = new Float64Array(readUint(startDecoding(bytes), "a count", 0, 2 ** 24)));
  const target: Target = (prng) => unlessRejected(() => parse(mutateFields(prng, Uint8Array.of(3), parse))) === buffer;
  expect(() => fuzz("trusting", target, 1, 2_000)).toThrow(/allocated \d+ bytes.* --target trusting --case \d+$/);
});

test("the fuzzer catches a parser that recurses without a limit", () => {
  const depth = (value: unknown): number => (Array.isArray(value) ? 1 + (value.map(depth)[0] ?? 0) : 0);
  const target: Target = (prng) => {
    const text = mutateJson(prng, [1]);
    return /^\[{99,}1\]{99,}$/.test(text) && depth(JSON.parse(text)) > 0;
  };
  expect(() => fuzz("recursive", target, 1, 5_000)).toThrow(/RangeError/);
});
