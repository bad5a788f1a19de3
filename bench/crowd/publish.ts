/** Turns the figures of the crowd benchmark into tables, for the terminal, `bench/results.md` and the manual. */

import { existsSync, readFileSync, writeFileSync } from "node:fs";
import { FILES, withSection } from "../docs-page.ts";
import { table } from "../tables.ts";
import type { Figures } from "./job.ts";

const DATA = new URL("results.json", import.meta.url);
const IN_MANUAL = { table: "2,000 guests", rows: /^CPU ms per (join|write|idle)|^seconds/ };

/** By table and row. */
export type Results = Record<string, { conditions: string; rows: Record<string, Figures["cells"]> }>;

export function addFigures(results: Results, { table, row, cells }: Figures, conditions: string): void {
  const rows = results[table]?.rows ?? {};
  results[table] = { conditions, rows: { ...rows, [row]: { ...rows[row], ...cells } } };
}

function tableOf(title: string, rows: [string, Figures["cells"]][]): string {
  const heads = rows.flatMap(([, cells]) => Object.keys(cells));
  const columns = heads.map((head) => [head, ([, cells]: (typeof rows)[number]) => cells[head] ?? ""] as const);
  return table(rows, { [title]: ([row]) => row, ...Object.fromEntries(columns) });
}

export function textOf(results: Results): string {
  const all = Object.entries(results);
  return [...new Set(all.map(([, { conditions }]) => conditions))]
    .flatMap((conditions) => [
      conditions,
      ...all.flatMap(([title, each]) =>
        each.conditions === conditions ? tableOf(title, Object.entries(each.rows)) : [],
      ),
    ])
    .join("\n\n");
}

/** Figures that were not measured again keep their published values. */
export function publish(figures: readonly Figures[], conditions: string): void {
  const results = existsSync(DATA) ? (JSON.parse(readFileSync(DATA, "utf8")) as Results) : {};
  for (const each of figures) addFigures(results, each, conditions);
  const rows = Object.entries(results[IN_MANUAL.table]?.rows ?? {}).filter(([row]) => IN_MANUAL.rows.test(row));
  const manual = withSection(readFileSync(FILES.manual, "utf8"), "Guests", tableOf(IN_MANUAL.table, rows));
  writeFileSync(FILES.results, withSection(readFileSync(FILES.results, "utf8"), "Guests", textOf(results)));
  writeFileSync(FILES.manual, manual);
  writeFileSync(DATA, `${JSON.stringify(results, undefined, 2)}\n`);
}
