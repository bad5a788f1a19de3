import * as fc from "fast-check";
import { expect, test } from "vitest";
import { type Answer, allAnswers, answersCodec, latestNow, nowCodec } from "./class-record.ts";

const on = fc.constantFrom({ place: "#/lab/lesson/cart", title: "Carts" }, { place: "#/lab", title: "The lab" });
const now = fc.oneof(
  fc.record({ n: fc.nat(5), frozen: fc.boolean() }),
  fc.record({ n: fc.nat(5), frozen: fc.boolean(), on }),
);
const answer: fc.Arbitrary<Answer> = fc.record({
  pupil: fc.constantFrom("ada", "ben"),
  assignment: fc.constantFrom("owners", "hint-keeper"),
  seed: fc.nat(2),
  answer: fc.subarray(["a", "b", "c"]),
  n: fc.nat(3),
});

test("a class state survives encoding, and an invalid one is refused", async () => {
  await fc.assert(
    fc.property(now, (one) => {
      expect(nowCodec.decode(nowCodec.encode(one))).toEqual(one);
    }),
  );
  for (const bad of [
    {},
    { n: -1, frozen: false },
    { n: 1, frozen: "yes" },
    { n: 1, frozen: false, on: { place: "https://example.org", title: "x" } },
    { n: 1, frozen: false, on: { place: "javascript:alert(1)", title: "x" } },
    { n: 1, frozen: false, more: 1 },
  ])
    expect(() => nowCodec.decode(new TextEncoder().encode(JSON.stringify(bad)))).toThrow("cannot be read");
});

test("of concurrent class states, the one with the highest number wins in any order", async () => {
  await fc.assert(
    fc.property(fc.array(now, { minLength: 1, maxLength: 4 }), (siblings) => {
      const latest = latestNow(siblings);
      expect(latest.n).toBe(Math.max(...siblings.map(({ n }) => n)));
      expect(latestNow([...siblings].reverse())).toEqual(latest);
      expect(latestNow([...siblings, latest])).toEqual(latest);
    }),
  );
});

test("merging answer lists in any order keeps each student's latest answer to each assignment", async () => {
  await fc.assert(
    fc.property(fc.array(fc.array(answer, { maxLength: 4 }), { minLength: 1, maxLength: 3 }), (lists) => {
      const all = allAnswers(lists);
      const keys = (answers: readonly Answer[]) =>
        new Set(answers.map(({ pupil, assignment, seed }) => `${pupil} ${assignment} ${seed}`));
      expect(keys(all)).toEqual(keys(lists.flat()));
      expect(all).toHaveLength(keys(all).size);
      for (const one of all)
        for (const other of lists.flat())
          if (keys([one]).has([...keys([other])][0]!)) expect(one.n).toBeGreaterThanOrEqual(other.n);
      expect(allAnswers([...lists].reverse())).toEqual(all);
      expect(allAnswers([all, ...lists])).toEqual(all);
      expect(answersCodec.decode(answersCodec.encode([...all]))).toEqual(all);
    }),
  );
});
