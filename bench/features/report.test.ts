import { expect, test } from "vitest";
import { type Outcome, type Row, tableOf } from "./report.ts";

const took = (ms: number, bytes = 0): Outcome => ({ ms, bytes });
const rowOf = (title: string, ours: Row["ours"], isFixed = false): Row => ({
  of: { title, role: "member", size: 100, isFixed, baseline: { name: "peer" } },
  ours,
  theirs: [took(10), took(100)],
});

test("rows are sorted by their larger gap, after those that did not finish", () => {
  const rows = [
    rowOf("fixed", [took(20), took(40)], true),
    rowOf("quadratic", [took(10, 2e6), took(1_000, 40e6)]),
    rowOf("slow", [took(10), "not in 60 s"]),
  ];
  expect(tableOf(rows).split("\n").slice(2)).toEqual([
    "| slow | member | 100 / 1,000 | 10 / not in 60 s | peer | 10 / 100 | 1.0 / – | – | 1.0 | 0.00 / – | – |",
    "| quadratic | member | 100 / 1,000 | 10 / 1,000 | peer | 10 / 100 | 1.0 / 10 | 10 | 1.0 | 2.0 / 40 | 2.0 |",
    "| fixed | member | 100 / 1,000 | 20 / 40 | peer | 10 / 100 | 2.0 / 0.40 | 2.0 | 10 | 0.00 / 0.00 | 0.10 |",
  ]);
});
