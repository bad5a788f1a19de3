import { expect, test } from "vitest";
import * as fc from "fast-check";
import { Prng } from "../base/prng.ts";
import { sample } from "../base/testing/sample.ts";
import { compareStrategies, type Outcome } from "./cart-comparison.ts";
import type { CartStrategy } from "./cart-names.ts";
import { CartWriter, EMPTY_CART, setCopies, type Cart } from "./cart.ts";

function shoppers(): { ada: CartWriter; bob: CartWriter } {
  const prng = Prng.fromNumber(3);
  const generateId = () => prng.hex(8);
  return { ada: new CartWriter(generateId), bob: new CartWriter(generateId) };
}
function outcome(carts: readonly Cart[], strategy: CartStrategy): Outcome {
  return compareStrategies(carts).outcomes.find((candidate) => candidate.strategy === strategy)!;
}

// Paper: D26.
test("the union brings back what a version removed, and the comparison says which version", () => {
  const { ada, bob } = shoppers();
  const base = setCopies(EMPTY_CART, "walden", 1, ada, "ada");
  const a = setCopies(base, "emma", 1, ada, "ada");
  const b = setCopies(base, "walden", 0, bob, "bob");
  expect(outcome([a, b], "union").broughtBack).toEqual([{ item: "walden", copies: 1, versions: [1] }]);
  expect(outcome([a, b], "yjs").broughtBack).toEqual([]);
  expect(outcome([a, b], "observed-remove")).toMatchObject({ broughtBack: [], lost: [] });
  expect(compareStrategies([a, b]).removed).toEqual([{ item: "walden", copies: 1, versions: [1] }]);
});

test("union and Yjs lose copies that both versions added", () => {
  const { ada, bob } = shoppers();
  const base = setCopies(EMPTY_CART, "emma", 1, ada, "ada");
  const a = setCopies(base, "emma", 2, ada, "ada");
  const b = setCopies(base, "emma", 3, bob, "bob");
  expect(outcome([a, b], "observed-remove").quantities.get("emma")).toBe(4);
  expect(outcome([a, b], "union").lost).toEqual([{ item: "emma", copies: 1, versions: [0, 1] }]);
  expect(outcome([a, b], "yjs").lost[0]).toMatchObject({ item: "emma", versions: [0, 1] });
});

test("Yjs brings back copies when the quantity changed on the other side", () => {
  const { ada, bob } = shoppers();
  const base = setCopies(EMPTY_CART, "emma", 2, ada, "ada");
  const a = setCopies(base, "emma", 3, ada, "ada");
  const b = setCopies(base, "emma", 0, bob, "bob");
  expect(outcome([a, b], "observed-remove").quantities.get("emma")).toBe(1);
  expect(outcome([a, b], "yjs").broughtBack).toEqual([{ item: "emma", copies: 2, versions: [1] }]);
});

// Paper: D26.
test("for any edits, results and differences add up, and each difference names a version", async () => {
  const step = fc.record({ who: fc.nat(1), item: fc.constantFrom("emma", "faust", "walden"), copies: fc.nat(3) });
  await fc.assert(
    fc.property(fc.array(step, { maxLength: 6 }), fc.array(step, { maxLength: 8 }), (common, rest) => {
      const { ada, bob } = shoppers();
      const change = (cart: Cart, { who, item, copies }: { who: number; item: string; copies: number }) =>
        setCopies(cart, item, copies, who === 0 ? ada : bob, who === 0 ? "ada" : "bob");
      const base = common.reduce(change, EMPTY_CART);
      const carts = [0, 1].map((who) => rest.filter((s) => s.who === who).reduce(change, base));
      const { outcomes } = compareStrategies(carts);
      const reference = outcomes.find((candidate) => candidate.strategy === "observed-remove")!.quantities;
      for (const { quantities, broughtBack, lost } of outcomes) {
        const expected = new Map(reference);
        for (const { item, copies, versions } of broughtBack) {
          expect(versions.length).toBeGreaterThan(0);
          expected.set(item, (expected.get(item) ?? 0) + copies);
        }
        for (const { item, copies, versions } of lost) {
          expect(versions.length).toBeGreaterThan(0);
          expected.set(item, (expected.get(item) ?? 0) - copies);
        }
        for (const [item, copies] of expected) expect(quantities.get(item) ?? 0).toBe(copies);
      }
    }),
    { numRuns: sample(200) },
  );
});
