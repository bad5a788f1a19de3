import { expect, test } from "vitest";
import { STATE_FORMAT, savedState } from "./saved-state.ts";

const seats = { now: [{ node: "a".repeat(32), votes: 1 }], index: 1 };
const counts = { snapshot: 0, pages: 0, committed: 4, lastIndex: 5 };
const log = { base: { index: 3, term: 1 }, seats, hasRows: false, isLogOnly: true, ...counts };
const state = { format: STATE_FORMAT, era: "", term: 2, served: 0, rumour: seats, left: 0, log };

test.each([
  [{ isDoubtful: true, isSoundLog: true }, false],
  [{ isDoubtful: true, isSoundLog: false }, true],
  [{ isDoubtful: true }, true],
  [{ isDoubtful: false }, false],
])("a log replica's state that was stored with %j loads with isDoubtful %s", (flags, isDoubtful) => {
  expect(savedState({ ...state, ...flags }, [])).toEqual({ ...state, isDoubtful });
});
