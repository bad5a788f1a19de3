/**
 * Publishes measurements: `bench/results.json` and `bench/results.md` get all of them, and `docs/performance.md` gets
 * a chart and a few tables, each between `<!-- title -->` and `<!-- end -->`.
 */

import { existsSync, readFileSync, writeFileSync } from "node:fs";
import { chartOf } from "./chart.ts";
import { manualTablesOf } from "./manual-tables.ts";
import { type Measurement, fromFile, merged, toFile } from "./measurements.ts";
import { PARTS } from "./plan.ts";
import { conditionsOf, summaryOf } from "./summary.ts";
import { tablesOf } from "./tables.ts";

export const FILES = {
  data: new URL("results.json", import.meta.url),
  results: new URL("results.md", import.meta.url),
  manual: new URL("../docs/performance.md", import.meta.url),
  chart: new URL("../docs/performance.svg", import.meta.url),
};

/** Returns the non-empty tables with their titles. */
export function sectionsOf(all: readonly Measurement[]): [title: string, text: string][] {
  const sections = { ...tablesOf(all), Summary: summaryOf(all), Conditions: conditionsOf(all) };
  return Object.entries(sections).filter(([, text]) => text !== "");
}

export function resultsPage(all: readonly Measurement[]): string {
  const missing = PARTS.filter((name) => !all.some(({ part }) => part === name));
  return `${[
    "# Benchmark results",
    "`npm run bench -- --write` generates this page from `results.json`. [The method](README.md) explains each part.",
    ...(missing.length === 0 ? [] : [`Parts without a published measurement: ${missing.join(", ")}.`]),
    ...sectionsOf(all).flatMap(([title, text]) => [`## ${title}`, text]),
  ].join("\n\n")}\n`;
}

/** Replaces what is between `<!-- title -->` and the next `<!-- end -->`. */
export function withSection(page: string, title: string, text: string): string {
  const mark = `<!-- ${title} -->`;
  const start = page.indexOf(mark);
  const end = page.indexOf("<!--", start + 1);
  if (start < 0 || !page.startsWith("<!-- end -->", end))
    throw new Error(`docs/performance.md lacks ${mark} or its end marker. Nothing was written. Restore the marker.`);
  return `${page.slice(0, start)}${mark}\n\n${text || "Not measured."}\n\n${page.slice(end)}`;
}

export function filled(page: string, all: readonly Measurement[]): string {
  return Object.entries(manualTablesOf(all)).reduce((text, section) => withSection(text, ...section), page);
}

/** Parts that were not measured again keep their published results. */
export function writeDocs(newer: readonly Measurement[]): void {
  const older = existsSync(FILES.data) ? fromFile(readFileSync(FILES.data, "utf8")) : [];
  const all = merged(older, newer);
  writeFileSync(FILES.manual, filled(readFileSync(FILES.manual, "utf8"), all));
  writeFileSync(FILES.results, resultsPage(all));
  writeFileSync(FILES.chart, chartOf(all));
  writeFileSync(FILES.data, toFile(all));
}
