/**
 * The building blocks of `npm test` and `npm run test:long`.
 *
 * A step is `[part, title, run]`. `part` is the name that selects the step on the command line, and `run` resolves with
 * `{ passed, failed }`. A failed step does not stop the others, and a step that ran no tests counts as failed.
 */

import { existsSync, mkdirSync, readFileSync, rmSync } from "node:fs";
import { join } from "node:path";
import { root, run, runTool } from "./packages.mjs";

const REPORTS = join(root, "test-results");
const MINUTE_MS = 60_000;
const DAY_MS = 24 * 60 * MINUTE_MS;
/** A seed that runs longer than this has failed. The remaining seeds still run. */
const SEED_MINUTES = 10;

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

const runTypeScript = (args, options) => run(process.execPath, ["--import", "tsx", ...args], limited(options));

/** Runs a script from `node_modules` that passes or fails as a whole. */
export const tool = async (script, args, options) => countExit(await runTool(script, args, limited(options)));

/** Runs one of the repository's TypeScript programs, which passes or fails as a whole. */
export const program = async (args, options) => countExit(await runTypeScript(args, options));

export const buildDemo = () => tool("vite/bin/vite.js", ["build", "app", "--logLevel", "warn"]);

/** Runs a test runner that writes a JSON report to `path`. The report is undefined if the runner crashed first. */
async function runWithReport(path, script, args, options) {
  mkdirSync(REPORTS, { recursive: true });
  rmSync(path, { force: true });
  const { code } = await runTool(script, args, limited(options));
  return { code, report: existsSync(path) ? JSON.parse(readFileSync(path, "utf8")) : undefined };
}

/** Counts one failure if a runner ran no tests, or failed outside of any test, as when a file does not load. */
function withExitCode({ passed, failed }, code) {
  return count(passed, failed === 0 && (code !== 0 || passed === 0) ? 1 : failed);
}

/** Runs Vitest. A skipped test counts as failed. */
export async function vitest(args, options) {
  const path = join(REPORTS, "unit.json");
  const reporters = ["--reporter=default", "--reporter=json", `--outputFile.json=${path}`];
  const { code, report } = await runWithReport(path, "vitest/vitest.mjs", ["run", ...reporters, ...args], options);
  if (report === undefined) return count(0, 1);
  const { testResults, numPassedTests, numTotalTests } = report;
  const unloaded = testResults.filter((file) => file.status === "failed" && file.assertionResults.length === 0);
  return withExitCode(count(numPassedTests, numTotalTests - numPassedTests + unloaded.length), code);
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
  return withExitCode(count(expected, unexpected + flaky + skipped), code);
}

/** Runs `seeds` seeds of the simulator, starting at `first`. Each seed counts as one test. */
export async function simulator(first, seeds, flags, options) {
  const args = ["--first", String(first), "--seeds", String(seeds), ...flags];
  console.log(`To repeat these seeds: npm run sim -- ${args.join(" ")}`);
  const command = ["src/sim/run.ts", ...args, "--minutes", String(SEED_MINUTES), "--json"];
  const { code, output } = await runTypeScript(command, { ...options, capture: true });
  const line = output.split("\n").findLast((text) => text.startsWith("{"));
  if (line === undefined) return count(0, 1);
  const { seeds: ran, failed, acknowledged, lost, tables } = JSON.parse(line);
  // Seeds in which no write was ever acknowledged have shown nothing.
  const isSound = acknowledged > 0 && lost === 0 && tables?.written !== 0;
  return withExitCode(count(ran - failed, isSound ? failed : Math.max(1, failed)), code);
}

/** Returns a filter for the steps of the named parts, or of all parts if none is named. Exits on an unknown name. */
export function selectParts(steps, names) {
  const parts = [...new Set(steps.map(([part]) => part))];
  const unknown = names.filter((name) => !parts.includes(name));
  if (unknown.length > 0) {
    console.error(`Unknown part: ${unknown.join(", ")}. Choose from ${parts.join(", ")}, or name none to run all.`);
    process.exit(1);
  }
  return ([part]) => names.length === 0 || names.includes(part);
}

/** Runs steps one after another, and returns their results. */
export async function runSteps(steps) {
  const results = [];
  for (const [part, title, runStep] of steps) {
    console.log(`── ${part}: ${title}`);
    const startedMs = performance.now();
    let [result, reason] = [count(0, 1), ""];
    try {
      result = await runStep();
    } catch (error) {
      console.error(error);
      reason = `: ${error.message}`;
    }
    const seconds = ((performance.now() - startedMs) / 1000).toFixed(1);
    const { passed, failed } = result;
    const verdict = failed === 0 ? "ok    " : "FAILED";
    const line = `${verdict} ${part}: ${title} (${passed} passed, ${failed} failed, ${seconds} s)${reason}`;
    results.push({ passed, failed, line });
    console.log(line);
  }
  return results;
}

/** Prints one line per step, then `N passed, N failed`, and sets the exit code. */
export function printSummary(results) {
  console.log(`\n${results.map(({ line }) => line).join("\n")}`);
  const passed = results.reduce((sum, result) => sum + result.passed, 0);
  const failed = results.reduce((sum, result) => sum + result.failed, 0);
  process.exitCode = failed === 0 ? 0 : 1;
  console.log(`${passed} passed, ${failed} failed`);
}
