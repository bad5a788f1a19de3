/** The exercise on vector clocks. The right answer comes from which versions the nodes replaced and which they kept. */

import * as v from "valibot";
import type { Exercise } from "./exercise.ts";
import { change, cut, healAndRead } from "./histories.ts";
import { type Change, type HistoryRules, historyTrials } from "./history-trial.ts";
import { quote } from "./sandbox/solution.ts";
import { judgeTrials } from "./trials.ts";

const ORDERS = ["before", "after", "equal", "concurrent"] as const;
const ORDER = { schema: v.picklist(ORDERS), words: '"before", "after", "equal" or "concurrent"' };

type Clock = Record<string, number>;
type Comparison = [a: unknown, b: unknown, right: (typeof ORDERS)[number], why: string];

function clockOf(changes: readonly Change<"write">[]): Clock {
  const clock: Clock = {};
  for (const { node } of changes) clock[node] = (clock[node] ?? 0) + 1;
  return clock;
}

const write = (node: string) => change(node, "write" as const);

const rules: HistoryRules<"write"> = {
  key: "notes/today",
  changes: ["write"],
  classics: (x, y, z) => [
    [write(x), write(y), write(x), ...healAndRead(z)],
    [write(x), cut(y), write(x), write(y), ...healAndRead(z)],
    [cut(y), write(x), write(x), write(y), ...healAndRead(z)],
    [write(x), write(y), cut(y), write(x), write(y), ...healAndRead(z)],
  ],
  take({ found, seen, change, name, solution }) {
    const value = change && clockOf([...seen, change]);
    const comparisons = found.flatMap((one): Comparison[] => {
      const reordered = Object.fromEntries(Object.entries(one.value as Clock).reverse());
      const replaced = `${name} replaced ${one.name}, because its writer had read ${one.name}`;
      const siblings = found.filter((other) => other !== one);
      const kept = (other: string): string =>
        `the nodes keep both ${one.name} and ${other}: neither had seen the other`;
      const descent: Comparison[] = [
        [one.value, value, "before", replaced],
        [value, one.value, "after", replaced],
      ];
      return [
        ...siblings.map((other): Comparison => [one.value, other.value, "concurrent", kept(other.name)]),
        ...(value === undefined ? [] : descent),
        [one.value, reordered, "equal", `both are the clock of ${one.name}, as two replicas may list it`],
      ];
    });
    const result = value === undefined ? {} : { value, did: "changes the note" };
    for (const [a, b, right, why] of comparisons) {
      const given = solution.call("compare", [a, b], ORDER);
      if (given === right) continue;
      const failure = `compare(${quote(a)}, ${quote(b)}) returned "${given}". It must be "${right}", since ${why}.`;
      return { ...result, failure };
    }
    return result;
  },
};

export const compareClocks: Exercise = {
  task: () => [
    "Every version of a value has a vector clock, which counts the writes of each node that the version includes. " +
      "`{ A: 2, B: 1 }` includes two writes at A and one at B. A node without writes is left out.",
    'Write `compare(a, b)`. Return `"before"` if `b` includes every write in `a` and more, `"after"` in the opposite ' +
      'case, `"equal"` if they include the same writes, and `"concurrent"` otherwise.',
  ],
  starter: `function compare(a, b) {
  const total = (clock) =>
    Object.values(clock).reduce((x, y) => x + y, 0);
  if (total(a) < total(b)) return "before";
  if (total(a) > total(b)) return "after";
  return "equal";
}
`,
  hint: "Go through the nodes of both clocks, and count a missing entry as 0. Is a ahead anywhere? Is b?",
  lesson:
    "Clocks are only partially ordered. A node can drop a version that comes before another, and must keep " +
    "concurrent versions side by side.",
  judge: (judging) => judgeTrials(judging, ["compare"], historyTrials(rules, judging.random)),
};
