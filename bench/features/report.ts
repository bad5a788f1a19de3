/** Turns the samples of `npm run bench:features` into a table. */

import { type Case, SCALE } from "./cases.ts";
import type { Sample } from "./trial.ts";

/** A sample, or why there is none. */
export type Outcome = Sample | string;
/** At the usual size, and at the large one. */
export type Outcomes = readonly [Outcome, Outcome];

export interface Row {
  readonly of: Pick<Case, "title" | "role" | "size" | "isFixed"> & { readonly baseline: { readonly name: string } };
  readonly ours: Outcomes;
  readonly theirs: Outcomes;
}

const HEAD = ["case", "role", "N", "ms", "baseline", "its ms", "gap", "growth", "its growth", "MB", "MB growth"];
/** Below this, a heap's growth is mostly compiled code, and a ratio of two would be noise. */
const BYTES_MIN = 1e6;

const figureOf = (outcome: Outcome, name: keyof Sample): number =>
  typeof outcome === "string" ? Number.NaN : outcome[name];

function shown(figure: number): string {
  if (Number.isNaN(figure)) return "–";
  const digits = Math.abs(figure) >= 10 ? 0 : Math.abs(figure) >= 1 ? 1 : 2;
  return figure.toLocaleString("en", { minimumFractionDigits: digits, maximumFractionDigits: digits });
}

const gapsOf = ({ ours, theirs }: Row): number[] =>
  ours.map((own, i) => figureOf(own, "ms") / figureOf(theirs[i]!, "ms"));

/** A case that has failed ranks first. */
const rankOf = (row: Row): number =>
  Math.max(...gapsOf(row).map((gap) => (Number.isNaN(gap) ? Number.MAX_VALUE : gap)));

function cellsOf(row: Row): string[] {
  const { of, ours, theirs } = row;
  const timesOf = (both: Outcomes) => both.map((one) => (typeof one === "string" ? one : shown(one.ms))).join(" / ");
  const growthOf = ([usual, large]: Outcomes, name: keyof Sample, least = 0): number =>
    Math.max(figureOf(large, name), least) / Math.max(figureOf(usual, name), least);
  const jobGrowth = of.isFixed ? 1 : SCALE;
  return [
    of.title,
    of.role,
    [of.size, SCALE * of.size].map((size) => size.toLocaleString("en")).join(" / "),
    timesOf(ours),
    of.baseline.name,
    timesOf(theirs),
    gapsOf(row).map(shown).join(" / "),
    shown(growthOf(ours, "ms") / jobGrowth),
    shown(growthOf(theirs, "ms") / jobGrowth),
    ours.map((one) => shown(figureOf(one, "bytes") / 1e6)).join(" / "),
    shown(growthOf(ours, "bytes", BYTES_MIN) / SCALE),
  ];
}

/** The rows are sorted by the larger of their two gaps. */
export function tableOf(rows: readonly Row[]): string {
  const sorted = rows.toSorted((a, b) => rankOf(b) - rankOf(a));
  return [HEAD, HEAD.map(() => "---"), ...sorted.map(cellsOf)].map((cells) => `| ${cells.join(" | ")} |`).join("\n");
}
