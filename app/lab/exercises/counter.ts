/** The exercise on a counter that goes up and down on both sides of a network partition. */

import * as v from "valibot";
import type { Exercise } from "./exercise.ts";
import { change, network, read } from "./histories.ts";
import type { DataType } from "./replica-model.ts";
import { MERGE_RULES, judgeDataType } from "./replicated-type.ts";

const NUMBER = { schema: v.number(), words: "a number" };
const COUNTER = { schema: v.unknown(), words: "a counter" };
/** Equal amounts look like duplicates, opposite ones cancel, and sums above 9 sort wrongly as text. */
const AMOUNTS = [
  [1],
  [-1],
  [1, -1],
  [1, -1],
  [1, 2, -1, -2],
  [5, -3, 2, -5],
  [9, 1, -9, -1],
  [2, 0, -2],
  [100, 7, -30],
];

const countingType: DataType<number, number> = {
  key: "stock/dune",
  functions: ["empty", "add", "value", "merge"],
  classic: (x, y, z) => [change(x, 5), network(y, x + z), change(x, -1), change(y, 2), network(x + y + z), read(z)],
  changesFor: (random) => random.pick(AMOUNTS)!,
  words: ({ what }) => `${what < 0 ? "subtracts" : "adds"} ${Math.abs(what)}`,
  empty: (code) => code.call("empty", [], COUNTER),
  apply: (code, counter, { node, what }) => code.call("add", [counter, node, what], COUNTER),
  merge: (code, counters) => code.call("merge", [counters], COUNTER),
  meaning: (code, counter) => code.call("value", [counter], NUMBER),
  fault(given, changes) {
    const right = changes.reduce((sum, { what }) => sum + what, 0);
    if (given === right) return undefined;
    if (changes.length === 0) return `The counter says ${given}, but nothing has been counted yet.`;
    const terms = changes.map(({ what, node }) => `${what < 0 ? "−" : "+"}${Math.abs(what)} at ${node}`).join(", ");
    return `The counter says ${given}, but its changes (${terms}) add up to ${right}.`;
  },
};

export const counter: Exercise = {
  task: () => [
    "Several nodes count the copies of a book in stock, and keep counting while they are cut off from each other. " +
      "Design the counter yourself: it can be any JSON value.",
    '`add(counter, node, amount)` returns the counter after a change at a node such as `"A"`. The amount is any ' +
      "whole number, also a negative one. `merge` combines two or more versions, and `value` must then count " +
      "every change exactly once.",
    MERGE_RULES,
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
    "The usual solution is a PN-counter. Its merge gives the same result in any order and however often a version " +
    "is included, so the nodes need no coordination.",
  judge: (judging) => judgeDataType(judging, countingType),
};
