/** Example solutions of the exercise "counter". */

import { counter } from "../../counter.ts";
import { type SolutionSet, edited } from "../solution-set.ts";

const TWO_TOTALS = `const empty = () => ({ up: {}, down: {} });
function add(counter, node, amount) {
  const side = amount < 0 ? counter.down : counter.up;
  side[node] = (side[node] ?? 0) + Math.abs(amount);
  return counter;
}
const sum = (side) => Object.values(side).reduce((x, y) => x + y, 0);
const value = ({ up, down }) => sum(up) - sum(down);
function largest(sides) {
  const merged = {};
  for (const [node, total] of sides.flatMap(Object.entries))
    merged[node] = Math.max(merged[node] ?? 0, total);
  return merged;
}
const merge = (counters) => ({
  up: largest(counters.map(({ up }) => up)),
  down: largest(counters.map(({ down }) => down)),
});`;

const VERSIONED = `const empty = () => ({});
function add(counter, node, amount) {
  const { version, total } = counter[node] ?? { version: 0, total: 0 };
  return { ...counter, [node]: { version: version + 1, total: total + amount } };
}
function value(counter) {
  let sum = 0;
  for (const node in counter) sum += counter[node].total;
  return sum;
}
function merge(counters) {
  const merged = {};
  for (const counter of counters)
    for (const [node, entry] of Object.entries(counter))
      if (!(node in merged) || entry.version > merged[node].version) merged[node] = entry;
  return merged;
}`;

const LOG = `const empty = () => [];
function add(log, node, amount) {
  const id = node + log.filter((change) => change.node === node).length;
  return [...log, { id, node, amount }];
}
const value = (log) => log.reduce((sum, change) => sum + change.amount, 0);
function merge(logs) {
  const byId = new Map(logs.flat().map((change) => [change.id, change]));
  return [...byId.values()];
}`;

const totals = (piece: string, replacement: string): string => edited(TWO_TOTALS, piece, replacement);
const versioned = (piece: string, replacement: string): string => edited(VERSIONED, piece, replacement);
const log = (piece: string, replacement: string): string => edited(LOG, piece, replacement);
const LARGER = "Math.max(merged[node] ?? 0, total)";
const NEWER = "entry.version > merged[node].version";

/** Each merge starts a new period, in which only the changes since then have entries. */
const FOLDING = `const empty = () => ({ base: 0, up: {}, down: {} });
${TWO_TOTALS.slice(TWO_TOTALS.indexOf("function add"), TWO_TOTALS.indexOf("const merge ="))}
function merge(counters) {
  const [up, down] = ["up", "down"].map((side) => largest(counters.map((counter) => counter[side])));
  return { ...empty(), base: value({ base: counters[0].base, up, down }) };
}`.replace("({ up, down }) => sum(up)", "({ base, up, down }) => base + sum(up)");

export const counterSolutions: SolutionSet = {
  styles: { "two totals": TWO_TOTALS, versioned: VERSIONED, log: LOG },
  wrong: {
    "takes the largest total": [counter.starter, /add up to/],
    "adds the versions": [totals(LARGER, "(merged[node] ?? 0) + total"), /add up to.*not idempotent/],
    "keeps one entry for each node": [versioned(NEWER, "entry.total > merged[node].total"), /−1 at/],
    "lets the last version's entries win": [totals(LARGER, "total"), /add up to.*not commutative/],
    "folds all entries into one number in a merge": [FOLDING, /add up to/],
  },
  subtle: {
    "takes the entry that is further from zero": versioned(
      NEWER,
      "Math.abs(entry.total) > Math.abs(merged[node].total)",
    ),
    "compares versions as text": versioned(NEWER, "`${entry.version}` > `${merged[node].version}`"),
    "compares totals as text": totals(LARGER, "[merged[node] ?? 0, total].sort()[1]"),
    "drops an entry whose total is zero": versioned(
      "  return merged;",
      "  for (const node in merged) if (merged[node].total === 0) delete merged[node];\n  return merged;",
    ),
    "raises the versions in a merge": versioned(
      "  return merged;",
      "  for (const node in merged) merged[node].version++;\n  return merged;",
    ),
    "counts versions in a top-level variable": `let clock = 0;\n${versioned("version + 1", "++clock")}`,
    "lets versions wrap around at 16": versioned("version + 1", "(version + 1) % 16"),
    "never goes below zero": totals("sum(up) - sum(down)", "Math.max(0, sum(up) - sum(down))"),
    "takes an amount of zero for one": totals("Math.abs(amount)", "Math.abs(amount || 1)"),
    "knows three nodes": totals(
      "sides.flatMap(Object.entries)",
      'sides.flatMap(Object.entries).filter(([n]) => n < "D")',
    ),
    "returns the first of counters with the same value": versioned(
      "  const merged",
      "  if (new Set(counters.map(value)).size === 1 && counters.length > 2) return counters[0];\n  const merged",
    ),
    "identifies a change by its node and the running total": log(
      "log.filter((change) => change.node === node).length",
      "value(log) + '/' + amount",
    ),
    "identifies a change by its position and amount": log(
      "node + log.filter((change) => change.node === node).length",
      "log.length + '/' + amount",
    ),
    "keeps thirty changes": log("[...byId.values()]", "[...byId.values()].slice(-30)"),
  },
  survivors: {
    "two totals": [
      {
        why: "Only an amount of 0 changes sides, and it adds nothing to either.",
        mutants: ["add: t side = amount [< → <=] 0 ? counter.dow", "add: side = amount < [0 → (1)] ? counter.down"],
      },
      {
        why: "Both sums are off by the same number, which cancels in their difference.",
        mutants: ["sum: x, y) => x + y, [0 → (1)]);", "sum: x, y) => x + y, [0 → (-1)]);"],
      },
      {
        why: "The maximum is symmetric, and no total is below 0.",
        mutants: [
          "largest: ode] = Math.max([merged[node] ?? 0, total → total, merged[node] ?? 0]);",
          "largest: merged[node] ?? [0 → (-1)], total);",
        ],
      },
    ],
    versioned: [
      {
        why: "Versions only have to grow, from any start and by any step.",
        mutants: [
          "add: ] ?? { version: [0 → (1)], total: 0 };",
          "add: ] ?? { version: [0 → (-1)], total: 0 };",
          "add: sion: version + [1 → (2)], total: total +",
        ],
      },
      {
        why: "Two entries of one node with the same version are equal.",
        mutants: ["merge: | entry.version [> → >=] merged[node].ve"],
      },
    ],
    log: [
      {
        why: "A node's whole log grows with each of its changes too, so the ids stay unique.",
        mutants: ["add: id = node + log[.filter((ch…de === node) → ].length;"],
      },
    ],
  },
};
