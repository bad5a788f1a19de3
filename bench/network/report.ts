/** Turns the figures of `npm run bench:network` into a table, and publishes it in bench/results.md. */

import { existsSync, readFileSync, writeFileSync } from "node:fs";
import { FILES, withSection } from "../docs-page.ts";
import { CASES, type Figures } from "./cases.ts";
import { WAIT_MS_MAX } from "./device.ts";

export type Outcome = Figures | "unfinished" | "failed";

/** The outcomes of one version of Tabring by the name of their case, and how they were measured. */
export interface Run {
  readonly conditions: string;
  /** The versions of the other libraries by their names. */
  readonly libraries?: Readonly<Record<string, string>>;
  readonly outcomes: Readonly<Record<string, Outcome>>;
}

const RESULTS = new URL("results.json", import.meta.url);
const row = (cells: readonly string[]): string => `| ${cells.join(" | ")} |`;

/** Has a column for each version, newest first. The other libraries' figures are from the newest version's run. */
export function tableOf(runs: Readonly<Record<string, Run>>): string {
  const versions = Object.keys(runs).sort((a, b) => b.localeCompare(a, "en", { numeric: true }));
  const cellOf = (title: string, version: string, isOther: boolean): string => {
    const found = CASES.find(({ cells, library }) => title in cells && isOther === (library !== undefined));
    const outcome = found && runs[version]!.outcomes[found.name];
    if (found === undefined || outcome === undefined) return "";
    if (outcome === "unfinished") return `not in ${WAIT_MS_MAX / 1_000} s`;
    return `${isOther ? `${found.library}: ` : ""}${outcome === "failed" ? outcome : found.cells[title]!(outcome)}`;
  };
  const lines = [...new Set(CASES.flatMap(({ cells }) => Object.keys(cells)))]
    .map((title) => [title, ...versions.map((of) => cellOf(title, of, false)), cellOf(title, versions[0]!, true)])
    .filter(([, ...cells]) => cells.some((cell) => cell !== ""));
  const head = ["", ...versions.map((version) => `Tabring ${version}`), "other library"];
  const conditions = versions.map((version) => {
    const { conditions, libraries = {} } = runs[version]!;
    return [`- ${version}: ${conditions}`, ...Object.entries(libraries).map((library) => library.join(" "))].join(", ");
  });
  return [row(head), row(head.map(() => "---")), ...lines.map(row), "", ...conditions].join("\n");
}

/** Cases that were not measured again keep their results, and their libraries keep their versions. */
export function merged(earlier: Run | undefined, run: Run): Run {
  return {
    conditions: run.conditions,
    libraries: { ...earlier?.libraries, ...run.libraries },
    outcomes: { ...earlier?.outcomes, ...run.outcomes },
  };
}

/** Other versions of Tabring keep their published results. */
export function publish(version: string, run: Run): void {
  const runs = existsSync(RESULTS) ? (JSON.parse(readFileSync(RESULTS, "utf8")) as Record<string, Run>) : {};
  runs[version] = merged(runs[version], run);
  writeFileSync(FILES.results, withSection(readFileSync(FILES.results, "utf8"), "Network", tableOf(runs)));
  writeFileSync(RESULTS, `${JSON.stringify(runs, undefined, 2)}\n`);
}
