/** The exercise on a counter that goes up and down on both sides of a network partition. */

import * as v from "valibot";
import type { Exercise } from "./exercise.ts";
import { change, cut, healAndRead } from "./histories.ts";
import { type Change, type HistoryRules, historyTrials } from "./history-trial.ts";
import { judgeTrials } from "./trials.ts";

const NUMBER = { schema: v.number(), words: "a number" };
const COUNTER = { schema: v.unknown(), words: "a counter" };

const rules: HistoryRules<number> = {
  key: "stock/dune",
  changes: [1, 1, 2, 5, -1, -3],
  classics: (x, y, z) => [
    [change(x, 5), cut(y), change(x, 1), change(y, 2), ...healAndRead(z)],
    [change(x, 5), cut(y), change(x, -1), change(y, 2), ...healAndRead(z)],
    [cut(x), cut(y), change(x, 1), change(y, 1), change(z, 1), ...healAndRead(x)],
    [change(x, -1), cut(y), change(x, -3), change(y, 1), ...healAndRead(z)],
  ],
  take({ found, seen, change, solution }) {
    function faultOf(counter: unknown, changes: readonly Change<number>[]): string | undefined {
      const given = solution.call("value", [counter], NUMBER);
      const right = changes.reduce((sum, { what }) => sum + what, 0);
      const terms = changes.map(({ what, node }) => `${what > 0 ? "+" : "−"}${Math.abs(what)} at ${node}`).join(", ");
      return given === right ? undefined : `The counter says ${given}, but its changes (${terms}) add up to ${right}.`;
    }
    const counters = found.map(({ value }) => value);
    const merged = counters.length > 1 ? solution.call("merge", [counters], COUNTER) : undefined;
    const failure = merged === undefined ? undefined : faultOf(merged, seen);
    if (failure !== undefined || change === undefined) return { value: merged, failure };
    const counter = merged ?? counters[0] ?? solution.call("empty", [], COUNTER);
    const value = solution.call("add", [counter, change.node, change.what], COUNTER);
    const did = `${change.what > 0 ? "adds" : "subtracts"} ${Math.abs(change.what)}`;
    return { value, did, failure: faultOf(value, [...seen, change]) };
  },
};

export const counter: Exercise = {
  task: () => [
    "Three nodes count the copies of a book in stock, and keep counting while they are cut off from each other. " +
      "Design the counter yourself: it can be any JSON value.",
    '`add(counter, node, amount)` returns the counter after a change at a node such as `"A"`. The amount may be ' +
      "negative. `merge` combines two or more versions, and `value` must then count every change exactly once.",
  ],
  starter: `function empty() {
  return 0;
}

function add(counter, node, amount) {
  return counter + amount;
}

function value(counter) {
  return counter;
}

function merge(counters) {
  return Math.max(...counters);
}
`,
  hint: "Let each node change only its own entries. The larger entry is the newer one only if entries never shrink.",
  lesson:
    "This is a PN-counter. Its merge gives the same result in any order and however often a version is included, so " +
    "the nodes need no coordination.",
  judge: (judging) => judgeTrials(judging, ["empty", "add", "value", "merge"], historyTrials(rules, judging.random)),
};
