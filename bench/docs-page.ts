/**
 * Publishes measurements: `bench/results.json` and `bench/results.md` get all of them, and `docs/performance.md` gets
 * charts and some tables. Generated text is between `<!-- title -->` and `<!-- end -->`; the rest of a page is kept.
 */

import { existsSync, readFileSync, writeFileSync } from "node:fs";
import { busiestChartOf } from "./busiest-chart.ts";
import { chartOf } from "./chart.ts";
import { librariesOf } from "./manual-tables.ts";
import { type Measurement, fromFile, merged, toFile } from "./measurements.ts";
import { PARTS } from "./plan.ts";
import { conditionsOf, summaryOf } from "./summary.ts";
import { everydayOf, serviceLevelsOf, tablesOf } from "./tables.ts";

export const FILES = {
  data: new URL("results.json", import.meta.url),
  results: new URL("results.md", import.meta.url),
  manual: new URL("../docs/performance.md", import.meta.url),
  chart: new URL("../docs/performance.svg", import.meta.url),
  busiestChart: new URL("../docs/busiest-node.svg", import.meta.url),
};

/** Returns the non-empty tables with their titles. */
export function sectionsOf(all: readonly Measurement[]): [title: string, text: string][] {
  const sections = { ...tablesOf(all), Summary: summaryOf(all), Conditions: conditionsOf(all) };
  return Object.entries(sections).filter(([, text]) => text !== "");
}

export function filledResults(page: string, all: readonly Measurement[]): string {
  const missing = PARTS.filter((name) => !all.some(({ part }) => part === name));
  const blocks = [
    ...(missing.length === 0 ? [] : [`Parts without a published measurement: ${missing.join(", ")}.`]),
    ...sectionsOf(all).flatMap(([title, text]) => [`## ${title}`, text]),
  ];
  return withSection(page, "Results", blocks.join("\n\n"));
}

/** Replaces what is between `<!-- title -->` and the next `<!-- end -->`. */
export function withSection(page: string, title: string, text: string): string {
  const mark = `<!-- ${title} -->`;
  const start = page.indexOf(mark);
  const end = page.indexOf("<!--", start + 1);
  if (start < 0 || !page.startsWith("<!-- end -->", end))
    throw new Error(`The page lacks ${mark} or its end marker. Nothing was written. Restore the marker.`);
  return `${page.slice(0, start)}${mark}\n\n${text || "Not measured."}\n\n${page.slice(end)}`;
}

export function filledManual(page: string, all: readonly Measurement[]): string {
  const sections = {
    "One browser": everydayOf(all, "browser"),
    "Three devices": everydayOf(all, "devices"),
    Libraries: librariesOf(all),
    "Service level": serviceLevelsOf(all),
  };
  return Object.entries(sections).reduce((filled, [title, text]) => withSection(filled, title, text), page);
}

/** Parts that were not measured again keep their published results. */
export function writeDocs(newer: readonly Measurement[]): void {
  const older = existsSync(FILES.data) ? fromFile(readFileSync(FILES.data, "utf8")) : [];
  const all = merged(older, newer);
  // Both pages are filled before either is written, because filling throws if a marker is missing.
  const manual = filledManual(readFileSync(FILES.manual, "utf8"), all);
  const results = filledResults(readFileSync(FILES.results, "utf8"), all);
  writeFileSync(FILES.manual, manual);
  writeFileSync(FILES.results, results);
  writeFileSync(FILES.chart, chartOf(all));
  writeFileSync(FILES.busiestChart, busiestChartOf(all));
  writeFileSync(FILES.data, toFile(all));
}
