import * as fc from "fast-check";
import { expect, test } from "vitest";
import type { NodeId } from "../protocol/identifiers.ts";
import { type ClusterState, mergeState, stateDigest } from "./cluster-state.ts";

const small = fc.integer({ min: 1, max: 3 });
const node = fc.constantFrom("a", "b").map((digit) => digit.repeat(32) as NodeId);
const versioned = { version: small, setBy: node };
const unbounded = fc.constantFrom(1, Infinity);
const state = fc
  .record(
    {
      merge: fc.record(versioned),
      restart: fc.record({ ...versioned, restored: small, rolledBack: small }),
      soleServer: fc.record({ ...versioned, isAlone: fc.boolean(), historyFrom: unbounded }),
      forgetting: fc.record({ ...versioned, afterMs: unbounded }),
      horizon: fc.record({ begun: small, generation: small, floor: small }),
      purge: fc.record({
        asked: small,
        unpurged: fc.option(fc.record({ server: node, count: fc.nat(1) }), { nil: undefined }),
      }),
    },
    { requiredKeys: [] },
  )
  .map((parts: ClusterState) => mergeState(undefined, parts));

test("merging is commutative, associative and idempotent, and only equal states have equal digests", async () => {
  await fc.assert(
    fc.property(state, state, state, (a, b, c) => {
      const ab = mergeState(a, b);
      expect(mergeState(b, a)).toEqual(ab);
      expect(mergeState(ab, c)).toEqual(mergeState(a, mergeState(b, c)));
      expect(mergeState(ab, b)).toBe(ab);
      expect(stateDigest(mergeState(b, a))).toBe(stateDigest(ab));
      expect(stateDigest(ab) === stateDigest(a)).toBe(ab === a);
    }),
  );
});

test("each number of the horizon only rises", () => {
  const [ours, theirs] = [
    { begun: 9, generation: 5, floor: 1 },
    { begun: 7, generation: 7, floor: 3 },
  ];
  expect(mergeState({ horizon: ours }, { horizon: theirs })).toEqual({
    horizon: { begun: 9, generation: 7, floor: 3 },
  });
  expect(mergeState({ horizon: theirs }, { horizon: ours })).toEqual({
    horizon: { begun: 9, generation: 7, floor: 3 },
  });
});

test("a server's report is kept until the next purge is asked for", () => {
  const reported = { purge: { asked: 5, unpurged: { server: "a".repeat(32) as NodeId, count: 0 } } };
  expect(mergeState(reported, { purge: { asked: 5, unpurged: undefined } })).toBe(reported);
  expect(mergeState(reported, { purge: { asked: 6, unpurged: undefined } })?.purge?.unpurged).toBeUndefined();
});
