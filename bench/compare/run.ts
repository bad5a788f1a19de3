/** `npm run compare`: measures Tabring and five other libraries, and writes the table of docs/comparison.md. */

import { execSync } from "node:child_process";
import { mkdtempSync, readFileSync, rmSync, writeFileSync } from "node:fs";
import { availableParallelism, cpus, loadavg, tmpdir, type } from "node:os";
import { join } from "node:path";
import { parseArgs } from "node:util";
import type { BrowserContext } from "@playwright/test";
import { openDevice } from "./devices.ts";
import { LIBRARIES, type Library, ROOT, installLibraries, linesOf, typesOf, versionOf } from "./libraries.ts";
import { type Measured, measure } from "./measure.ts";

const PAGE = join(ROOT, "docs/comparison.md");
const TABLE = /(?<=<!-- measured -->\n)[^]*(?=<!-- end -->)/;
const COLUMNS = [
  "library",
  "version",
  "lines",
  "kB gzipped",
  "latency, median",
  "latency, 90%",
  "types",
  "remains on the device",
  "remains for a new device",
];

const row = (cells: readonly (string | number)[]): string => `| ${cells.join(" | ")} |`;

function rowOf(library: Library, { bytes, latenciesMs, withoutServer, onNewDevice }: Measured): string {
  return row([
    library.title,
    versionOf(library),
    linesOf(library),
    Math.round(bytes / 1_000),
    ...[0.5, 0.9].map((share) => `${Math.round(latenciesMs[Math.ceil(latenciesMs.length * share) - 1]!)} ms`),
    typesOf(library),
    ...[withoutServer, onNewDevice].map((remains) => (remains ? "yes" : "no")),
  ]);
}

// Reject any command-line arguments.
parseArgs({});
const load = loadavg()[0]!.toFixed(1);
installLibraries();
execSync("npm run prepare", { cwd: ROOT, stdio: "inherit" });

const folder = mkdtempSync(join(tmpdir(), "tabring-compare-"));
const opened: BrowserContext[] = [];
const device = async (name: string): Promise<BrowserContext> => {
  opened.push(await openDevice(join(folder, name)));
  return opened.at(-1)!;
};
try {
  const devices = { writer: await device("writer"), reader: await device("reader"), newcomer: await device("new") };
  const rows = [row(COLUMNS), row(COLUMNS.map(() => "---"))];
  console.log(rows.join("\n"));
  for (const library of LIBRARIES) {
    rows.push(rowOf(library, await measure(library, devices, mkdtempSync(join(folder, "server-")))));
    console.log(rows.at(-1));
  }
  const machine =
    `Measured on ${new Date().toISOString().slice(0, 10)} with Chromium ${devices.writer.browser()?.version()} and ` +
    `Node ${process.versions.node} on ${type()},\n${availableParallelism()} cores of ${cpus()[0]?.model}. ` +
    `The load average before the run was ${load}.`;
  writeFileSync(PAGE, readFileSync(PAGE, "utf8").replace(TABLE, `\n${rows.join("\n")}\n\n${machine}\n\n`));
} finally {
  await Promise.allSettled(opened.map((browser) => browser.close()));
  rmSync(folder, { recursive: true, force: true });
}
