/** Seeds of the workloads "edits" and "edits,busy" that depend on a race of a few milliseconds. */

import { expect, test } from "vitest";
import { runOrder } from "./application-seed.ts";

test.each([
  ["a put spares a change from a slow clock that has overtaken its read", 7],
  ["the holders of one device order two updates while a fallback stores the first", 45],
  ["a page keeps showing newer edits while its own update is unanswered", 1167],
  ["a put of another tab does not erase an update that it has not shown", 30126],
  ["a holder whose link has just returned does not accept an update alone", 30158],
  ["a node that stops holding a key while an update waits does not accept it", 30231],
  ["a function that throws after an unanswered attempt does not claim that nothing was written", 5018],
  ["a put of a key that is shown as missing spares another tab's waiting update", 5067],
  ["calls wait on the device although one node refuses their read", 5026],
  ["a delete spares a change from a fast clock that repair has brought", 5142],
])("%s", { timeout: 60_000 }, async (_, seed) => {
  const { outcome } = await runOrder({ seed, options: { workloads: ["edits", "busy"] }, twice: false });
  expect(outcome.failure).toBeUndefined();
});

test("a holder without a copy of the update that it has passed on rejects a rival", { timeout: 60_000 }, async () => {
  const { outcome } = await runOrder({ seed: 490, options: { workloads: ["edits"] }, twice: false });
  expect(outcome.failure).toBeUndefined();
});

test.each([
  ["a second result under a new actor leaves no trace of the later calls", 117],
  ["a conflict between offline tabs ranks below another device's value", 168],
  ["the witness of an earlier call does not keep a later one from running again", 218],
  ["a fallback passes an update to a holder of its own device", 631],
  ["a key stays closed although the link of its update counts as down", 734],
  ["a second result does not pass for the later calls of its page", 910],
  ["a node that has lost all links does not accept the update of another device", 915],
  ["a put that spares another tab's unsent update spares its earlier steps too", 1157],
])("%s", { timeout: 60_000 }, async (_, seed) => {
  const { outcome } = await runOrder({ seed, options: { workloads: ["edits", "members", "busy"] }, twice: false });
  expect(outcome.failure).toBeUndefined();
});
