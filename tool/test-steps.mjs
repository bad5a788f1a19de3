/**
 * The building blocks of the test commands (`test.mjs` and `long-checks.mjs`).
 *
 * A step is `[part, title, run]`. `part` is the name that selects the step on the command line, and `run` resolves with
 * `{ passed, failed }`. The result may also have a `note` for the summary, `failures`, which names the failed tests,
 * and `files`, which lists the time of each test file. A failed step does not stop the others. A step that ran no tests
 * counts as failed, unless it ran out of a time budget, in which case it counts as not run.
 */

import { existsSync, mkdirSync, readFileSync, rmSync } from "node:fs";
import { join, relative } from "node:path";
import { parseArgs, stripVTControlCharacters } from "node:util";
import { ENGINE_FLAGS } from "../src/sim/engine-flags.mjs";
import { root, run } from "./packages.mjs";

const REPORTS = join(root, "test-results");
const MINUTE_MS = 60_000;
const DAY_MS = 24 * 60 * MINUTE_MS;
/** A seed that runs longer than this has failed. The remaining seeds still run. */
const SEED_MINUTES = 10;
/** A seed at low priority may wait for a core for any length of time, so only its step's limit should end it. */
const BACKGROUND_SEED_MINUTES = DAY_MS / MINUTE_MS;
const FEW_SEEDS = 10;

const now = new Date();
export const TODAY = now.toISOString().slice(0, 10);
/**
 * The first of a thousand seeds that belong to the current day (UTC). They are the same on every machine, and overlap
 * neither with the seeds of another day nor with the fixed seeds.
 */
export const DAILY_SEED = 300_000_000 + Math.floor(now.getTime() / DAY_MS) * 1_000;

const count = (passed, failed) => ({ passed, failed });
const countExit = ({ code }) => (code === 0 ? count(1, 0) : count(0, 1));

/** Converts a step's options to those of `run`. `minutes` is the time limit. */
const limited = ({ minutes = 30, ...options } = {}) => ({ ...options, timeoutMs: minutes * MINUTE_MS });

const runNode = (args, options) => run(process.execPath, [...ENGINE_FLAGS, ...args], limited(options));
const runTypeScript = (args, options) => runNode(["--import", "tsx", ...args], options);
const runScript = (script, args, options) => runNode([join(root, "node_modules", script), ...args], options);

/** Runs a script from `node_modules` that passes or fails as a whole. */
export const tool = async (script, args, options) => countExit(await runScript(script, args, options));

/** Runs one of the repository's TypeScript programs, which passes or fails as a whole. */
export const program = async (args, options) => countExit(await runTypeScript(args, options));

/**
 * Runs a program that prints one line for each thing that it has checked, and then a summary. The patterns `passed` and
 * `failed` match those lines.
 */
export async function programWithRows(args, { passed, failed }, options) {
  const { code, output } = await runTypeScript(args, { ...options, capture: true });
  const lines = output.trim().split("\n");
  const rows = (pattern) => lines.slice(0, -1).filter((line) => pattern.test(line)).length;
  return { ...count(rows(passed), Math.max(rows(failed), code === 0 ? 0 : 1)), note: lines.at(-1) };
}

export const buildDemo = (options) => tool("vite/bin/vite.js", ["build", "app", "--logLevel", "warn"], options);

/** Runs a test runner that writes a JSON report to `path`. The report is undefined if the runner crashed first. */
async function runWithReport(path, script, args, options) {
  mkdirSync(REPORTS, { recursive: true });
  rmSync(path, { force: true });
  const { code } = await runScript(script, args, options);
  return { code, report: existsSync(path) ? JSON.parse(readFileSync(path, "utf8")) : undefined };
}

/** Counts one failure if a runner ran no tests, or failed outside of any test, as when a file does not load. */
function withExitCode({ passed, failed }, code) {
  return count(passed, failed === 0 && (code !== 0 || passed === 0) ? 1 : failed);
}

/** Runs Vitest, without the tests whose titles contain the tag `without`. Any other skipped test counts as failed. */
export async function vitest(args, { report: name = "unit", without, ...options } = {}) {
  const path = join(REPORTS, `${name}.json`);
  const reporters = ["--silent=passed-only", "--reporter=default", "--reporter=json", `--outputFile.json=${path}`];
  const filter = without === undefined ? [] : [`--testNamePattern=^(?![^]*${without})`];
  const command = ["run", ...reporters, ...filter, ...args];
  const { code, report } = await runWithReport(path, "vitest/vitest.mjs", command, options);
  if (report === undefined) return count(0, 1);
  const { testResults, numPassedTests } = report;
  const files = testResults.map((file) => ({ path: pathOf(file), ms: file.endTime - file.startTime }));
  const failures = testResults.flatMap((file) => {
    const titles = file.assertionResults
      .filter(({ status, fullName }) => status !== "passed" && (without === undefined || !fullName.includes(without)))
      .map(({ fullName }) => fullName);
    if (file.status === "failed" && titles.length === 0) titles.push("failed outside of its tests");
    return titles.map((title) => `${pathOf(file)}: ${title}`);
  });
  return { ...withExitCode(count(numPassedTests, failures.length), code), files, failures };
}

const pathOf = (file) => relative(root, file.name).replaceAll("\\", "/");

/** The tests in a suite of Playwright's report, including those of its nested suites. */
function testsOf({ specs = [], suites = [] }) {
  const own = specs.flatMap(({ file, title, tests }) => tests.map((test) => ({ ...test, file, title })));
  return [...own, ...suites.flatMap(testsOf)];
}

function durationMs(suite) {
  const results = testsOf(suite).flatMap((test) => test.results);
  return results.reduce((sum, { duration }) => sum + duration, 0);
}

/** The start of a test's error. A rare failure cannot be traced without it, if CI keeps only the end of its log. */
function errorOf(results) {
  const message = stripVTControlCharacters(results.at(-1)?.error?.message ?? "");
  return message && `: ${message.replace(/\s+/g, " ").slice(0, 600)}`;
}

/** Runs Playwright. A skipped or flaky test counts as failed. */
export async function playwright(args, { minutes = 45, ...options } = {}) {
  // Playwright enforces the limit itself, so that it can still close its browsers and write its report.
  const command = ["test", "-c", "e2e", `--global-timeout=${minutes * MINUTE_MS}`, ...args];
  const path = join(REPORTS, "e2e.json");
  const limit = { ...options, minutes: minutes + 1 };
  const { code, report } = await runWithReport(path, "@playwright/test/cli.js", command, limit);
  if (report === undefined) return count(0, 1);
  const { expected, unexpected, flaky, skipped } = report.stats;
  const files = report.suites.map((suite) => ({ path: `e2e/${suite.file}`, ms: durationMs(suite) }));
  const failures = testsOf(report)
    .filter(({ status }) => status !== "expected")
    .map(({ file, title, results }) => `e2e/${file}: ${title}${errorOf(results)}`);
  return { ...withExitCode(count(expected, unexpected + flaky + skipped), code), files, failures };
}

/**
 * Runs `seeds` seeds of the simulator, starting at `first`. Each seed counts as one test. With the option `seconds`, no
 * seed starts after that time.
 */
export async function simulator(first, seeds, flags, { seconds, ...options }) {
  // Most nodes are tabs, so seeds run in Chromium. Whole stores run only in Node.
  const engine = flags.some((flag) => /restores|application|edits|days/.test(flag)) ? [] : ["--browser"];
  const argsFor = (length) => ["--first", String(first), "--seeds", String(length), ...flags, ...engine];
  const budget = seconds === undefined ? [] : ["--budget", String(seconds)];
  const minutes = options.background ? BACKGROUND_SEED_MINUTES : SEED_MINUTES;
  const command = ["src/sim/run.ts", ...argsFor(seeds), ...budget, "--minutes", String(minutes), "--json"];
  const { code, output } = await runTypeScript(command, { ...options, capture: true });
  const line = output.split("\n").findLast((text) => text.startsWith("{"));
  const failuresOf = (length) => [`to repeat: npm run sim -- ${argsFor(length).join(" ")}`];
  if (line === undefined) return { ...count(0, 1), failures: failuresOf(seeds) };
  const { seeds: ran, failed, acknowledged, lost, tables, reports = {} } = JSON.parse(line);
  // Seeds in which no write was ever acknowledged have shown nothing.
  const hasWrites = acknowledged > 0 && tables?.written !== 0;
  const result = withExitCode(count(ran - failed, hasWrites && lost === 0 ? failed : Math.max(1, failed)), code);
  // A short budget may reach only a seed or two, and some seeds acknowledge nothing.
  if (seconds !== undefined && code === 0 && lost === 0 && !hasWrites && ran <= FEW_SEEDS)
    return { ...count(0, 0), note: "time ran out before any seed acknowledged a write" };
  const estimates = Object.entries(reports).map(([name, times]) => `; ${times} missed the estimate of ${name}`);
  return { ...result, failures: failuresOf(ran), note: `seeds ${first} to ${first + ran - 1}${estimates.join("")}` };
}

/** Loads a module of this folder lazily, because TypeScript needs packages that may not be installed yet. */
export const importTypeScript = async (path) => (await import("tsx/esm/api")).tsImport(path, import.meta.url);

export function exitWithError(message) {
  console.error(message);
  process.exit(1);
}

/**
 * Parses a command line of part names and of the options in `optionNames`, each of which takes a value. `parts` lists
 * the named parts, or all parts if none is named. Exits on an unknown argument.
 */
export function parseCommandLine(args, steps, optionNames = []) {
  const options = Object.fromEntries(optionNames.map((name) => [name, { type: "string" }]));
  const { values, positionals: names, tokens } = parseArgs({ args, options, strict: false, tokens: true });
  for (const { name, rawName, value } of tokens.filter(({ kind }) => kind === "option")) {
    const known = optionNames.map((each) => `--${each}`).join(" and ") || "no options";
    if (!optionNames.includes(name)) exitWithError(`Unknown option: ${rawName}. This command takes ${known}.`);
    if (value === undefined) exitWithError(`${rawName} needs a value.`);
  }
  const parts = [...new Set(steps.map(([part]) => part))];
  const unknown = names.filter((name) => !parts.includes(name));
  if (unknown.length > 0)
    exitWithError(`Unknown part: ${unknown.join(", ")}. Choose from ${parts.join(", ")}, or name none to run all.`);
  return { names, values, parts: names.length === 0 ? parts : names };
}

/** Runs one step. Returns its result, with its part and its line for the summary. */
export async function runStep([part, title, go]) {
  const startedMs = performance.now();
  let result;
  try {
    result = await go();
  } catch (error) {
    console.error(error);
    result = { ...count(0, 1), note: error.message };
  }
  const seconds = ((performance.now() - startedMs) / 1000).toFixed(1);
  const { passed, failed, note } = result;
  const verdict = (failed > 0 ? "FAILED" : passed > 0 ? "ok" : "NOT RUN").padEnd(7);
  const counts = `${passed} passed, ${failed} failed, ${seconds} s`;
  const line = `${verdict} ${part}: ${title} (${counts})${note ? `: ${note}` : ""}`;
  console.log(line);
  return { ...result, part, line };
}

/** Starts the steps in order, `lanes` at a time, and returns their results. */
export async function runSteps(steps, lanes = 1) {
  const results = [];
  const queue = steps.entries();
  const work = async () => {
    for (const [at, step] of queue) results[at] = await runStep(step);
  };
  await Promise.all(Array.from({ length: lanes }, work));
  return results;
}
