/** Writes docs/performance.md, its chart and its figures. Tables stand between `<!-- title -->` and `<!-- end -->`. */

import { existsSync, readFileSync, writeFileSync } from "node:fs";
import { chartOf } from "./chart.ts";
import { type Measurement, fromFile, merged, toFile } from "./measurements.ts";
import { conditionsOf, summaryOf } from "./summary.ts";
import { tablesOf } from "./tables.ts";

export const docsFile = (kind: "md" | "svg" | "json"): URL => new URL(`../docs/performance.${kind}`, import.meta.url);

export function sectionsOf(all: readonly Measurement[]): [title: string, text: string][] {
  return Object.entries({ ...tablesOf(all), Summary: summaryOf(all), Conditions: conditionsOf(all) });
}

export function filled(page: string, all: readonly Measurement[]): string {
  for (const [title, text] of sectionsOf(all)) {
    const mark = `<!-- ${title} -->`;
    const start = page.indexOf(mark);
    const end = page.indexOf("<!--", start + 1);
    if (start < 0 || !page.startsWith("<!-- end -->", end))
      throw new Error(`docs/performance.md lacks ${mark} or its end. It was not changed. Put the mark back.`);
    page = `${page.slice(0, start)}${mark}\n\n${text || "Not measured."}\n\n${page.slice(end)}`;
  }
  return page;
}

/** Parts that were not measured keep their figures. */
export function writeDocs(newer: readonly Measurement[]): void {
  const older = existsSync(docsFile("json")) ? fromFile(readFileSync(docsFile("json"), "utf8")) : [];
  const all = merged(older, newer);
  writeFileSync(docsFile("md"), filled(readFileSync(docsFile("md"), "utf8"), all));
  writeFileSync(docsFile("svg"), chartOf(all));
  writeFileSync(docsFile("json"), toFile(all));
}
