/**
 * Formats the rows of `mechanisms.ts` as a table or as data, and validates them against the source and against test
 * results. The caller supplies file contents and results, so this module does no I/O.
 */

import { type Mechanism, type Verdict, verdicts } from "./mechanisms.ts";
import { type ReadText, testsIn, titlePattern } from "./test-titles.ts";

/** D1 to D51, E1 to E22. */
export const ROW_IDS: readonly string[] = [
  ...Array.from({ length: 51 }, (_, i) => `D${i + 1}`),
  ...Array.from({ length: 22 }, (_, i) => `E${i + 1}`),
];

const SCENARIO_TEST = "src/sim/scenarios/scenario.test.ts";
const SCENARIOS = "src/sim/scenarios/";
const TITLE_COLUMNS = 100;

export interface NamedTest {
  readonly file: string;
  /** As in the source: `describe > title`, with placeholders. */
  readonly title: string;
}

/** The result of one test from a test runner. */
export interface TestResult extends NamedTest {
  readonly status: "passed" | "failed" | "skipped";
}

/** A mechanism and the tests that claim to prove it. */
export type Row = Mechanism & { readonly tests: readonly NamedTest[] };

export function nameOf({ file, title }: NamedTest): string {
  return `${file} > ${title}`;
}

/** Returns every row with its tests and scenarios. `files` lists all test files. Throws on an unknown row id. */
export function rowsOf(mechanisms: readonly Mechanism[], files: readonly string[], read: ReadText): Row[] {
  const byRow = new Map<string, NamedTest[]>(mechanisms.map(({ id }) => [id, []]));
  for (const file of [...files].sort())
    for (const { title, rows } of testsIn(file, read))
      for (const id of rows) {
        const tests = byRow.get(id);
        if (tests === undefined) throw new Error(`${file} > ${title} refers to the unknown row ${id}`);
        tests.push({ file, title });
      }
  return mechanisms.map((mechanism) => {
    const scenarios = (mechanism.scenarios ?? []).map((name) => name.replaceAll("-", " "));
    const told = scenarios.map((name) => ({ file: SCENARIO_TEST, title: `scenario > ${name}` }));
    return { ...mechanism, tests: [...byRow.get(mechanism.id)!, ...told] };
  });
}

/** True for the files that Playwright runs in real tabs. */
export function runsInTabs(file: string): boolean {
  return file.endsWith(".e2e.ts");
}

export function needsBrowser(file: string): boolean {
  return runsInTabs(file) || file.endsWith(".browser.test.ts");
}

export function countVerdicts(rows: readonly Mechanism[]): Record<Verdict, number> {
  const counts = { works: 0, lesson: 0, out: 0, missing: 0 };
  for (const { verdict } of rows) counts[verdict]++;
  return counts;
}

/** Converts a row to plain data, with all its tests in one array. */
export function entryOf(row: Row): Readonly<Record<string, unknown>> {
  const { id, from, title, verdict, reason, scenarios = [], points = [], invariants = [], faults = [] } = row;
  const tests = row.tests.map(nameOf);
  const commands = (row.commands ?? []).map((command) => `npm run ${command}`);
  const { source = [], limits } = row;
  return { id, from, title, verdict, reason, tests, scenarios, points, invariants, faults, commands, source, limits };
}

export function formatTable(rows: readonly Row[]): string {
  const lines = rows.map((row) => {
    const { id, verdict, from, title, reason } = row;
    const tests = row.tests.length;
    const proof = tests === 0 ? "" : `${tests} ${tests === 1 ? "test" : "tests"}`;
    const [first = "", ...rest] = wrapped(title, TITLE_COLUMNS);
    return [
      `${id.padEnd(4)} ${verdict.padEnd(8)} ${proof.padStart(8)}  ${first}  [${from}]`,
      ...rest.map((line) => `${" ".repeat(24)}${line}`),
      ...(reason === undefined ? [] : wrapped(reason, TITLE_COLUMNS).map((line) => `${" ".repeat(26)}${line}`)),
    ].join("\n");
  });
  return [...lines, "", formatCounts(rows)].join("\n");
}

export function formatCounts(rows: readonly Row[]): string {
  const counts = countVerdicts(rows);
  const tests = new Set(rows.flatMap((row) => row.tests.map(nameOf)));
  return (
    `${rows.length} rows: ${verdicts.map((verdict) => `${counts[verdict]} ${verdict}`).join(", ")}; ` +
    `${tests.size} tests`
  );
}

/** Formats every detail of one row. */
export function formatRow(row: Row): string {
  const list = (head: string, items: readonly string[]): string[] =>
    items.length === 0 ? [] : [`  ${head}`, ...items.map((item) => `    ${item}`)];
  return [
    `${row.id}  ${row.verdict}  ${row.title}  [${row.from}]`,
    ...(row.reason === undefined ? [] : wrapped(row.reason, TITLE_COLUMNS).map((line) => `  ${line}`)),
    ...(row.limits === undefined ? [] : wrapped(`Limits: ${row.limits}`, TITLE_COLUMNS).map((line) => `  ${line}`)),
    ...list("where", row.source ?? []),
    ...list("tests", row.tests.map(nameOf)),
    ...list("the simulator checks", row.invariants ?? []),
    ...list("the simulator must reach", row.points ?? []),
    ...list("the simulator injects", row.faults ?? []),
    ...list(
      "commands",
      (row.commands ?? []).map((command) => `npm run ${command}`),
    ),
  ].join("\n");
}

function wrapped(text: string, columns: number): string[] {
  const lines: string[] = [];
  for (const word of text.split(" ")) {
    const last = lines.at(-1);
    if (last !== undefined && last.length + 1 + word.length <= columns) lines[lines.length - 1] = `${last} ${word}`;
    else lines.push(word);
  }
  return lines;
}

/**
 * Validates the rows. Reports missing or duplicate rows, references to things that do not exist, and verdicts without a
 * reason or a test.
 */
export function faultsOf(rows: readonly Row[], read: ReadText, scripts: readonly string[]): string[] {
  const faults: string[] = [];
  for (const id of ROW_IDS) {
    const times = rows.filter((row) => row.id === id).length;
    if (times !== 1) faults.push(`${id} occurs ${times} times`);
  }
  for (const row of rows) {
    const fault = (what: string): void => void faults.push(`${row.id}: ${what}`);
    if (!ROW_IDS.includes(row.id)) fault("there is no such row");
    if (!verdicts.includes(row.verdict)) fault(`${String(row.verdict)} is not a verdict`);
    if (row.title === "" || row.from === "") fault("has no title or no `from`");
    if (row.verdict !== "works" && (row.reason ?? "") === "") fault(`is "${row.verdict}" but gives no reason`);
    if (row.verdict === "works" && row.tests.length === 0) fault("is marked as working but has no test");
    if (row.verdict === "works" && (row.source ?? []).length === 0)
      fault("is marked as working but names no source file");
    for (const file of row.source ?? []) if (read(file) === undefined) fault(`there is no file ${file}`);
    for (const name of row.scenarios ?? [])
      if (read(`${SCENARIOS}${name}.txt`) === undefined) fault(`there is no scenario ${name}`);
    for (const command of row.commands ?? []) if (!scripts.includes(command)) fault(`there is no npm run ${command}`);
  }
  return faults;
}

/**
 * Validates a test run. Returns one line for each named test that failed, was skipped or was not found. A title with
 * placeholders covers every title that matches it.
 */
export function faultsOfRun(named: readonly NamedTest[], results: readonly TestResult[]): string[] {
  const byFile = new Map<string, TestResult[]>();
  for (const result of results) byFile.set(result.file, [...(byFile.get(result.file) ?? []), result]);
  return named.flatMap((test) => {
    const pattern = titlePattern(test.title);
    const there = byFile.get(test.file) ?? [];
    const exact = there.filter(({ title }) => title === test.title);
    const found = exact.length > 0 ? exact : there.filter(({ title }) => pattern.test(title));
    if (found.length === 0) return [`not found: ${nameOf(test)}`];
    return found.filter(({ status }) => status !== "passed").map((result) => `${result.status}: ${nameOf(result)}`);
  });
}
