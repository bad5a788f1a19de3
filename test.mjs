/**
 * `npm test`: installs missing packages and a browser, runs every check, and ends with one line for everything: `N
 * passed, N failed`. If a part fails, the others still run. A part that ran nothing has failed.
 *
 * `npm test -- check` (or unit, sim, e2e, or several of them) runs only that part.
 */

import { existsSync, mkdirSync, readFileSync, rmSync } from "node:fs";
import { join } from "node:path";
import { installPackages, requireNode, root, run, runTool } from "./tool/packages.mjs";

const REPORTS = join(root, "test-results");
/**
 * These take a minute or two. With fifty or more, every `sometimes` point must be reached. Seed 100 is one of them;
 * it runs twice, and both runs are compared.
 */
const SIMULATOR_SEEDS = 50;
const FIRST_SEED = 70;
/**
 * In addition, seeds that nobody has run before: new ones each day, and the same for everyone. Those of 2026-12-18
 * are 202612180 to 202612189, far from all fixed ones.
 */
const FRESH_SEEDS = 10;
const TODAY = new Date().toISOString().slice(0, 10);
const FIRST_FRESH_SEED = Number(TODAY.replaceAll("-", "")) * FRESH_SEEDS;
/** Seeds with tables, from the first. About half a minute. */
const TABLE_SEEDS = 24;
/** A seed that takes longer has failed. The others still run. */
const SEED_MINUTES = 10;
const MINUTE_MS = 60_000;

/** The result of a part. */
const count = (passed, failed) => ({ passed, failed });

/** One command that passes or fails as a whole. */
async function check(script, args, { patient = true, env = {} } = {}) {
  const { code } = await runTool(script, args, { patient, env, timeoutMs: 30 * MINUTE_MS });
  return code === 0 ? count(1, 0) : count(0, 1);
}

/** The report that a runner wrote, or undefined if it did not get that far. */
function readReport(name) {
  const path = join(REPORTS, name);
  return existsSync(path) ? JSON.parse(readFileSync(path, "utf8")) : undefined;
}

/**
 * If a runner failed without a failed test (a file that does not load, an error outside all tests), count one
 * failure.
 */
function withExitCode({ passed, failed }, code) {
  return count(passed, failed === 0 && (code !== 0 || passed === 0) ? 1 : failed);
}

/** Skipped tests count as failed: there is no reason to have one. */
async function vitest() {
  const report = "unit.json";
  rmSync(join(REPORTS, report), { force: true });
  const { code } = await runTool(
    "vitest/vitest.mjs",
    ["run", "--reporter=default", "--reporter=json", `--outputFile.json=${join(REPORTS, report)}`],
    { env: { TABRING_PURE_IN_BROWSER: "1" }, timeoutMs: 20 * MINUTE_MS },
  );
  const result = readReport(report);
  if (result === undefined) return count(0, 1);
  const unloaded = result.testResults.filter((file) => file.status === "failed" && file.assertionResults.length === 0);
  return withExitCode(
    count(result.numPassedTests, result.numTotalTests - result.numPassedTests + unloaded.length),
    code,
  );
}

async function simulator(first, seeds, ...flags) {
  const range = ["--first", String(first), "--seeds", String(seeds)];
  const { code, output } = await runTool(
    "tsx/dist/cli.mjs",
    ["src/sim/run.ts", ...range, ...flags, "--browser", "--minutes", String(SEED_MINUTES), "--json"],
    { patient: true, timeoutMs: 45 * MINUTE_MS },
  );
  console.log(`The same seeds again: npm run sim -- ${[...range, ...flags].join(" ")}`);
  const line = output
    .trim()
    .split("\n")
    .findLast((text) => text.startsWith("{"));
  if (line === undefined) return count(0, 1);
  const { seeds: run, failed, acknowledged, lost, tables } = JSON.parse(line);
  // If no write was ever acknowledged, the seeds have shown nothing.
  const sound = acknowledged > 0 && lost === 0 && tables?.written !== 0;
  return withExitCode(count(run - failed, sound ? failed : Math.max(1, failed)), code);
}

async function playwright(...projects) {
  const report = "e2e.json";
  rmSync(join(REPORTS, report), { force: true });
  const { code } = await runTool(
    "@playwright/test/cli.js",
    ["test", "-c", "e2e", ...projects.map((name) => `--project=${name}`)],
    { timeoutMs: 46 * MINUTE_MS },
  );
  const result = readReport(report);
  if (result === undefined) return count(0, 1);
  const { expected, unexpected, flaky, skipped } = result.stats;
  return withExitCode(count(expected, unexpected + flaky + skipped), code);
}

function typesOfPages() {
  // Its cache would keep components that were deleted.
  rmSync(join(root, "app", ".svelte-check"), { recursive: true, force: true });
  const args = ["--workspace=app", "--tsconfig=./tsconfig.json", "--tsgo", "--fail-on-warnings"];
  return check("svelte-check/bin/svelte-check", args);
}

let installing;
/** Installs the package outside the repository, and builds projects with it. */
const installPackage = () => (installing ??= check("tsx/dist/cli.mjs", ["e2e/package/run.ts"]));

async function testsInTabs() {
  await installPackage();
  const result = await playwright("shops", "lab", "stores", "package");
  await runTool("tsx/dist/cli.mjs", ["e2e/package/run.ts", "--clean"]);
  return result;
}

/** Otherwise ESLint builds the types again for each component, and takes twice as long. */
const ONE_PROGRAM = { env: { SVELTE_ESLINT_PARSER_EXPERIMENTAL_TS_SYS_HOOK: "1" } };

/**
 * Tests in tabs mostly wait for timers and for each other. So what only computes runs beside the other parts, at low
 * priority and without counting on any time: first the package, then the checks and the simulator side by side.
 */
const PACKAGE = [["e2e", "the package installs and builds", installPackage]];
const CHECKS = [
  ["check", "rules and types", () => check("oxlint/bin/oxlint", ["--max-warnings", "0"])],
  ["check", "types of the pages", typesOfPages],
  [
    "check",
    "types below the driver: no DOM, no Node",
    () => check("@typescript/native/bin/tsc", ["-p", "src/core/tsconfig.json"]),
  ],
  ["check", "rules of the components", () => check("eslint/bin/eslint.js", ["--max-warnings", "0", "."], ONE_PROGRAM)],
  ["check", "format", () => check("oxfmt/bin/oxfmt", ["--check"])],
  [
    "sim",
    `simulator, ${FRESH_SEEDS} fresh seeds of ${TODAY} (UTC)`,
    () => simulator(FIRST_FRESH_SEED, FRESH_SEEDS, "--jobs", "1"),
  ],
];
const SEEDS = [
  ["sim", `simulator, ${SIMULATOR_SEEDS} seeds`, () => simulator(FIRST_SEED, SIMULATOR_SEEDS)],
  ["sim", `simulator, ${TABLE_SEEDS} seeds with tables`, () => simulator(1, TABLE_SEEDS, "--tables")],
];
const AT_ONCE = { patient: false };
const PARTS = [
  ["unit", "unit, property, contract and fence tests", vitest],
  ["e2e", "build of the demo", () => check("vite/bin/vite.js", ["build", "app", "--logLevel", "warn"], AT_ONCE)],
  ["e2e", "tabs under load", () => playwright("load")],
  ["e2e", "tests in real tabs", testsInTabs],
];

/** Finds a browser, or installs one. Ends the process if neither works. */
async function installBrowser() {
  const { tsImport } = await import("tsx/esm/api");
  const { findChromium } = await tsImport("./e2e/support/browser.ts", import.meta.url);
  let found;
  try {
    found = findChromium();
  } catch (error) {
    console.error(error.message);
    process.exit(1);
  }
  const rootOnDebian = process.platform === "linux" && process.getuid() === 0 && existsSync("/etc/debian_version");
  if (found === undefined && rootOnDebian) {
    console.log("No Chromium was found. Installing Debian's package (apt-get install chromium) …");
    const env = { DEBIAN_FRONTEND: "noninteractive" };
    await run("apt-get", ["update", "-q"], { env });
    await run("apt-get", ["install", "-y", "-q", "chromium"], { env });
    // Older releases have no such package. The tests are then slower.
    await run("apt-get", ["install", "-y", "-q", "chromium-headless-shell"], { env });
    found = findChromium();
  }
  if (found === undefined) {
    const libraries = rootOnDebian ? ", and the system libraries that it needs, by apt-get (--with-deps)" : "";
    console.log(`No Chromium was found. Downloading Playwright's (playwright install chromium)${libraries} …`);
    await runTool("@playwright/test/cli.js", ["install", ...(rootOnDebian ? ["--with-deps"] : []), "chromium"]);
    found = findChromium();
  }
  if (found === undefined) {
    console.error("There is no Chromium for the tests in real tabs, and none could be installed. One of these helps:");
    console.error(
      "  - install Chromium, Chrome or Edge where the system keeps its programs (Debian: apt-get install chromium);",
    );
    console.error("  - npx playwright install chromium;");
    console.error("  - set CHROMIUM_PATH to the program file of one.");
    process.exit(1);
  }
  console.log(`Chromium, ${found.source}`);
}

requireNode();
// An end by a signal is an exit like others, and stops what runs beside.
for (const signal of ["SIGINT", "SIGTERM", "SIGHUP"]) process.once(signal, () => process.exit(1));
const chosen = process.argv.slice(2);
const names = [...new Set([...CHECKS, ...PARTS].map(([part]) => part))];
const unknown = chosen.filter((name) => !names.includes(name));
if (unknown.length > 0) {
  console.error(`There is no part ${unknown.join(", ")}. Parts: ${names.join(", ")}; without any, all run.`);
  process.exit(1);
}
await installPackages();
const isChosen = ([part]) => chosen.length === 0 || chosen.includes(part);
const parts = PARTS.filter(isChosen);
if (parts.length > 0 || SEEDS.some(isChosen)) await installBrowser();
mkdirSync(REPORTS, { recursive: true });

const summary = [];

async function runParts(some) {
  for (const [part, title, go] of some) {
    console.log(`── ${part}: ${title}`);
    const startedMs = performance.now();
    let result;
    try {
      result = await go();
    } catch (error) {
      console.error(error);
      result = count(0, 1);
    }
    const seconds = ((performance.now() - startedMs) / 1000).toFixed(1);
    const { passed, failed } = result;
    const verdict = failed === 0 ? "ok    " : "FAILED";
    const line = `${verdict} ${part}: ${title} (${passed} passed, ${failed} failed, ${seconds} s)`;
    summary.push({ ...result, line });
    console.log(line);
  }
}

async function runBeside() {
  await runParts(PACKAGE.filter(isChosen));
  await Promise.all([CHECKS, SEEDS].map((some) => runParts(some.filter(isChosen))));
}

const tuning = `--max-semi-space-size=64 --import=${new URL("./tool/tune-v8.js", import.meta.url).href}`;
process.env.NODE_OPTIONS = `${tuning} ${process.env.NODE_OPTIONS ?? ""}`;
await Promise.all([runParts(parts), runBeside()]);

console.log(`\n${summary.map(({ line }) => line).join("\n")}`);
const passed = summary.reduce((sum, result) => sum + result.passed, 0);
const failed = summary.reduce((sum, result) => sum + result.failed, 0);
process.exitCode = failed === 0 ? 0 : 1;
console.log(`${passed} passed, ${failed} failed`);
