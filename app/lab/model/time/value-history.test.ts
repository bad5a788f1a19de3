import * as fc from "fast-check";
import { expect, test } from "vitest";
import { type Moment, countUpTo, forgetBefore, momentAt } from "./value-history.ts";

const moments = fc
  .array(fc.nat(50))
  .map((times) => times.sort((a, b) => a - b).map((at, what): Moment<number> => ({ at, what })));

test("the value at a time is the last one that began by then", async () => {
  await fc.assert(
    fc.property(moments, fc.integer({ min: -5, max: 60 }), (list, at) => {
      const until = list.filter((moment) => moment.at <= at);
      expect(momentAt(list, at)).toBe(until[until.length - 1]?.what);
      expect(countUpTo(list, at)).toBe(until.length);
    }),
  );
});

test("forgetting the past does not change later values", async () => {
  await fc.assert(
    fc.property(moments, fc.nat(50), fc.nat(50), (list, at, laterMs) => {
      const kept = [...list];
      forgetBefore(kept, at);
      expect(momentAt(kept, at + laterMs)).toBe(momentAt(list, at + laterMs));
      expect(kept.filter((moment) => moment.at < at).length).toBeLessThanOrEqual(
        1 + list.filter(({ at: t }) => t === (kept[0]?.at ?? -1)).length,
      );
    }),
  );
});
