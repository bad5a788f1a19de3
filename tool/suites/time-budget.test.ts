import * as fc from "fast-check";
import { expect, test } from "vitest";
import { type Claim, secondsForNext } from "./time-budget.ts";

const claim = (share: number, secondsMin = 1): Claim => ({ share, secondsMin });

/** Returns the seconds that each step is given. `used` says how long a step really takes. */
function allotments(claims: readonly Claim[], budget: number, used = (given: number, _at: number) => given): number[] {
  let left = budget;
  return claims.map((_, at) => {
    const given = secondsForNext(claims.slice(at), left);
    left -= used(given, at);
    return given;
  });
}

test("steps that use all of their time get it in proportion to their shares", () => {
  expect(allotments([claim(1), claim(3), claim(2)], 600)).toEqual([100, 300, 200]);
});

test("the time that a step does not use goes to the later steps", () => {
  const used = (given: number, at: number): number => (at === 0 ? 40 : given);
  expect(allotments([claim(2), claim(1), claim(1)], 400, used)).toEqual([200, 180, 180]);
});

test("an overrun shortens the later steps, and leaves them out when no time is left", () => {
  const claims = [claim(1), claim(1), claim(1)];
  expect(allotments(claims, 300, (given, at) => (at === 0 ? 200 : given))).toEqual([100, 50, 50]);
  expect(allotments(claims, 300, (given, at) => (at === 0 ? 350 : given))).toEqual([100, 0, 0]);
});

test("a step whose share is below its minimum is left out, and the earlier steps also get part of its time", () => {
  expect(allotments([claim(1), claim(1, 200), claim(1)], 300)).toEqual([150, 0, 150]);
});

test("a budget that is too small for all steps goes to the first ones", () => {
  expect(allotments([claim(1, 10), claim(1, 10), claim(1, 10)], 24)).toEqual([12, 12, 0]);
});

test("no step gets less than its minimum, and the steps never get more than the budget", async () => {
  const anyClaim = fc.record({ share: fc.integer({ min: 1, max: 9 }), secondsMin: fc.integer({ min: 1, max: 200 }) });
  await fc.assert(
    fc.property(fc.array(anyClaim, { maxLength: 12 }), fc.nat(3_000), (claims, budget) => {
      const given = allotments(claims, budget);
      expect(given.filter((seconds, at) => seconds !== 0 && seconds < claims[at]!.secondsMin)).toEqual([]);
      expect(given.reduce((sum, seconds) => sum + seconds, 0)).toBeLessThanOrEqual(budget);
    }),
  );
});
