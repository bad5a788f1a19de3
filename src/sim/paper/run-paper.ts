/**
 * `npm run paper -- [D22 …] [--json] [--check [--tabs]]`
 *
 * Shows, for every mechanism in the two papers, whether it is implemented and which tests prove it (`mechanisms.ts`).
 * Rows named on the command line are shown in full. `--json` prints the rows as one line of JSON.
 *
 * `--check` verifies that everything the rows refer to exists, and runs their tests. `--tabs` includes the tests that
 * need a browser. The check fails if a test is missing, skipped or failing. Rows with the verdict "missing" are listed,
 * but do not count as failures.
 */

import { spawnSync } from "node:child_process";
import { existsSync, mkdtempSync, readFileSync, rmSync } from "node:fs";
import { tmpdir } from "node:os";
import { join, relative, sep } from "node:path";
import { fileURLToPath } from "node:url";
import { mechanisms } from "./mechanisms.ts";
import {
  type NamedTest,
  type TestResult,
  ROW_IDS,
  type Row,
  entryOf,
  faultsOf,
  faultsOfRun,
  formatCounts,
  formatRow,
  formatTable,
  nameOf,
  needsBrowser,
  rowsOf,
  runsInTabs,
} from "./mechanism-table.ts";
import { CommandLine } from "../run-arguments.ts";
import { testFilesIn } from "./run-test-files.ts";
import { titlePattern } from "./test-titles.ts";

const USAGE = "npm run paper -- [D22 ...] [--json] [--check [--tabs]]";
const root = fileURLToPath(new URL("../../..", import.meta.url));
const MINUTE_MS = 60_000;

function read(path: string): string | undefined {
  return existsSync(join(root, path)) ? readFileSync(join(root, path), "utf8") : undefined;
}

const all = rowsOf(mechanisms, testFilesIn(root), read);

/** Runs a script from `node_modules` and returns its JSON report, or undefined if it wrote none. */
function report(tool: string, args: readonly string[], file: string, timeout: number, env = {}): unknown {
  const { error } = spawnSync(process.execPath, [join(root, "node_modules", tool), ...args], {
    cwd: root,
    env: { ...process.env, ...env },
    // Send the tests' output to stderr, so that stdout has only the result.
    stdio: ["ignore", 2, 2],
    timeout,
  });
  if (error !== undefined) process.stderr.write(`${tool}: ${error.message}\n`);
  return existsSync(file) ? JSON.parse(readFileSync(file, "utf8")) : undefined;
}

function fromRoot(path: string): string {
  return relative(root, path).split(sep).join("/");
}

/** Builds a regular expression that selects these tests. Both runners match it against titles joined by spaces. */
function grepOf(tests: readonly NamedTest[]): string {
  return tests.map(({ title }) => titlePattern(title).source.slice(1, -1).replaceAll(" > ", " ")).join("|");
}

interface VitestReport {
  readonly testResults: readonly {
    readonly name: string;
    readonly assertionResults: readonly {
      readonly ancestorTitles: readonly string[];
      readonly title: string;
      readonly status: string;
    }[];
  }[];
}

function runVitest(tests: readonly NamedTest[], folder: string): TestResult[] {
  const files = [...new Set(tests.map(({ file }) => file))];
  const projects = files.some(needsBrowser) ? [] : ["--project", "node"];
  const out = join(folder, "vitest.json");
  const args = ["run", ...projects, "--reporter=dot", "--reporter=json", `--outputFile.json=${out}`];
  const found = report("vitest/vitest.mjs", [...args, "-t", grepOf(tests), ...files], out, 20 * MINUTE_MS);
  return ((found as VitestReport | undefined)?.testResults ?? []).flatMap(({ name, assertionResults }) =>
    assertionResults.map(({ ancestorTitles, title, status }) => ({
      file: fromRoot(name),
      title: [...ancestorTitles, title].join(" > "),
      status: status === "passed" || status === "failed" ? status : "skipped",
    })),
  );
}

interface PlaywrightSuite {
  readonly title: string;
  readonly file: string;
  readonly suites?: readonly PlaywrightSuite[];
  readonly specs?: readonly {
    readonly title: string;
    readonly file: string;
    readonly ok: boolean;
    readonly tests: readonly { readonly status: string }[];
  }[];
}

function runTabs(tests: readonly NamedTest[], folder: string): TestResult[] {
  const files = [...new Set(tests.map(({ file }) => file))];
  const out = join(folder, "tabs.json");
  const args = ["test", "-c", "e2e", "--reporter=dot,json", "--grep", grepOf(tests)];
  const found = report("@playwright/test/cli.js", [...args, ...files], out, 20 * MINUTE_MS, {
    PLAYWRIGHT_JSON_OUTPUT_NAME: out,
  });
  const suites = (found as { readonly suites?: readonly PlaywrightSuite[] } | undefined)?.suites ?? [];
  const walk = (suite: PlaywrightSuite, trail: readonly string[]): TestResult[] => [
    ...(suite.specs ?? []).map(({ title, file, ok, tests: runs }): TestResult => {
      const skipped = runs.some(({ status }) => status === "skipped");
      const status = skipped ? "skipped" : ok ? "passed" : "failed";
      return { file: `e2e/${file}`, title: [...trail, title].join(" > "), status };
    }),
    ...(suite.suites ?? []).flatMap((inner) => walk(inner, [...trail, inner.title])),
  ];
  return suites.flatMap((suite) => walk(suite, []));
}

/** Returns one line per problem, and reports through `say` how many tests were run. */
function check(rows: readonly Row[], tabs: boolean, say: (line: string) => void): string[] {
  const { scripts } = JSON.parse(read("package.json") ?? "{}") as { scripts: Readonly<Record<string, string>> };
  const faults = faultsOf(all, read, Object.keys(scripts));
  const byName = new Map(rows.flatMap(({ tests }) => tests).map((test) => [nameOf(test), test]));
  const named = [...byName.values()];
  const inTabs = named.filter(({ file }) => runsInTabs(file));
  const unit = named.filter(({ file }) => !(tabs ? runsInTabs(file) : needsBrowser(file)));
  const folder = mkdtempSync(join(tmpdir(), "tabring-paper-"));
  try {
    if (unit.length > 0) faults.push(...faultsOfRun(unit, runVitest(unit, folder)));
    if (tabs && inTabs.length > 0) faults.push(...faultsOfRun(inTabs, runTabs(inTabs, folder)));
  } finally {
    rmSync(folder, { recursive: true, force: true });
  }
  const run = unit.length + (tabs ? inTabs.length : 0);
  say(`${run} named tests were run.`);
  if (run < named.length)
    say(`${named.length - run} tests need a browser and were not run. Run npm run build, then add --tabs.`);
  return faults;
}

const line = new CommandLine(USAGE, process.argv.slice(2), { flags: ["json", "check", "tabs"], words: true });
const json = line.has("json");
const tabs = line.has("tabs");
const ids = line.words.map((word) => word.toUpperCase());
const unknown = ids.find((id) => !ROW_IDS.includes(id));
if (unknown !== undefined) line.fail(`there is no row ${unknown}: rows are D1 to D51 and E1 to E22`);
if (tabs && !line.has("check")) line.fail("--tabs works only together with --check");

const rows = ids.length === 0 ? all : all.filter(({ id }) => ids.includes(id));
const say = (text: string): void => void process.stdout.write(`${text}\n`);
if (!line.has("check")) {
  if (json) say(JSON.stringify(rows.map(entryOf)));
  else say(ids.length === 0 ? formatTable(rows) : rows.map(formatRow).join("\n\n"));
} else {
  const told: string[] = [];
  const faults = check(rows, tabs, (text) => void told.push(text));
  if (json) say(JSON.stringify({ rows: rows.map(entryOf), faults }));
  else {
    for (const text of told) say(text);
    for (const row of rows) if (row.verdict === "missing") say(`missing: ${row.id} ${row.title}`);
    say(formatCounts(rows));
    for (const fault of faults) say(fault);
    say(faults.length === 0 ? "All claims hold." : `${faults.length} claims do not hold.`);
  }
  process.exitCode = faults.length === 0 ? 0 : 1;
}
