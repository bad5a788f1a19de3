import { expect, test } from "vitest";
import { knownSeats, parseMessage, parsed } from "./group-message.ts";

test("a failure may name a missing server that has no vote yet, but a configuration may not", () => {
  const header = { type: "reply", group: 0, era: "", term: 1, incarnation: 1, request: 7 };
  const seat = { node: "a".repeat(32), votes: 0 };
  const counts = { needed: 1, reached: [], missing: [seat] };
  const failure = { code: "no-majority", mayTakeEffect: false, hasTables: true, ...counts };
  const reply = { ...header, result: { outcome: "failed", failure } };
  expect(parseMessage(JSON.stringify(reply))).toEqual(reply);
  expect(parsed(knownSeats, JSON.stringify({ now: [{ ...seat, votes: 1 }], index: 1 }))).toBeDefined();
  expect(parsed(knownSeats, JSON.stringify({ now: [seat], index: 1 }))).toBeUndefined();
});
