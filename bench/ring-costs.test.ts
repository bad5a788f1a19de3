/** Upper bounds for the messages and flushes that a ring needs, counted in virtual time. */

import { expect, test } from "vitest";
import { formingCost, loadCost } from "./ring-costs.ts";

test("an empty ring forms with few messages and flushes, however many partitions it has", () => {
  const [three, twelve] = [formingCost(3), formingCost(12)];
  // A request for each of the 256 partitions would be 512 messages for each tab.
  expect(three.messages).toBeLessThan(150);
  expect(twelve.messages).toBeLessThan(4_000);
  expect(twelve.flushes).toBeLessThan(650);
  expect(twelve.joinMs).toBeLessThan(1_000);
});

test("twelve overloaded tabs do not multiply their messages by retrying @long", () => {
  const overloaded = loadCost(256);
  // A request that involves all three replicas takes 5.65 messages on average. The bound is fixed, because a lightly
  // loaded ring needs fewer than that: its gets ask only two replicas.
  expect(overloaded.messages).toBeLessThan(1.3 * 5.65);
  expect(overloaded.failed).toBe(0);
});
