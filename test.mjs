/**
 * The test commands. Each installs missing packages and Chromium, runs its steps, and ends with the line
 * `N passed, N failed`.
 *
 * - `npm test` runs the suite "quick": the static checks, the tests of the library and the server, seeds of every
 *   workload, and the smoke tests in real tabs.
 * - `npm run test:rest` runs the suite "rest": the other checks for every push.
 * - `npm run test:all` runs both suites.
 * - `npm run test:long` runs the checks that take too long for every push (`tool/long-checks.mjs`).
 *
 * `npm test -- check unit` runs only the named parts: check, unit, sim or e2e. `tool/suites/unit-suites.ts` divides the
 * unit tests between the suites, and the tag `@smoke` divides the tests in real tabs.
 */

import { rmSync } from "node:fs";
import { join } from "node:path";
import { isDemoStale } from "./tool/demo-build.mjs";
import { fetchProxies, requireChromium } from "./tool/install-browsers.mjs";
import { runLongChecks } from "./tool/long-checks.mjs";
import { installPackages, requireNode, root } from "./tool/packages.mjs";
import {
  DAILY_SEED,
  TODAY,
  buildDemo,
  exitWithError,
  parseCommandLine,
  playwright,
  printSummary,
  program,
  runSteps,
  simulator,
  tool,
  vitest,
} from "./tool/test-steps.mjs";

let endForeground;
/**
 * A background step gets almost no CPU time while the foreground steps keep every core busy, so its time limit starts
 * when they have ended.
 */
const BACKGROUND = { background: true, timedFrom: new Promise((resolve) => (endForeground = resolve)) };

/** Two background steps run at a time, so that both cores of a small machine stay busy to the end. */
const BACKGROUND_LANES = 2;

/** The tests tagged `@long` run in the long checks, in the part `full`. */
const BROWSER_FILTERS = {
  quick: ["--grep=@smoke", "--grep-invert=@long"],
  rest: ["--grep-invert=@smoke|@long"],
  all: ["--grep-invert=@long"],
};

const REMARKS = {
  quick: [
    "This is the quick suite. `npm run test:rest` runs the slower tests, more seeds, and the demo, package and site.",
  ],
  rest: ["This suite leaves out the checks of `npm test`. `npm run test:all` runs both."],
  all: [],
};

const check = (script, args, env = {}) => tool(script, args, { ...BACKGROUND, env });
const seeds = (first, count, ...flags) => simulator(first, count, [...flags, "--jobs", "1"], BACKGROUND);

function checkComponentTypes() {
  // The cache would still contain components that have been deleted.
  rmSync(join(root, "app", ".svelte-check"), { recursive: true, force: true });
  const args = ["--workspace=app", "--tsconfig=./tsconfig.json", "--tsgo", "--fail-on-warnings"];
  return check("svelte-check/bin/svelte-check", args);
}

function lintComponents() {
  // Without this variable, ESLint rebuilds the type information for each component and takes twice as long.
  const env = { SVELTE_ESLINT_PARSER_EXPERIMENTAL_TS_SYS_HOOK: "1" };
  return check("eslint/bin/eslint.js", ["--max-warnings", "0", "."], env);
}

async function unitTests(command) {
  if (command !== "quick") await fetchProxies();
  // With TABRING_OMIT_SLOW, some tests check only a sample of their seeds.
  return vitest([], {
    env: { TABRING_SUITE: command, TABRING_OMIT_SLOW: "1" },
    report: `unit-${command}`,
    minutes: 60,
  });
}

/** `npm run test:rest` usually follows `npm test`, which has built the demo. */
function demo(command) {
  return command === "rest" && !isDemoStale() ? { passed: 1, failed: 0, note: "already up to date" } : buildDemo();
}

async function browserTests(command) {
  const projects = ["shops", "lab", "stores", "package", "site"].map((name) => `--project=${name}`);
  const result = await playwright([...projects, ...BROWSER_FILTERS[command]]);
  if (command !== "quick") await program(["e2e/package/run.ts", "--clean"]);
  return result;
}

/** Each row is a suite followed by a step. A step of "both" runs the share of the tests that its command selects. */
const FOREGROUND_STEPS = [
  ["both", "unit", "unit, property and contract tests", unitTests],
  ["both", "e2e", "build of the demo", demo],
  ["rest", "e2e", "build of the documentation site", () => program(["tool/site/build.ts"])],
  // The next two steps use the projects that this step builds outside the repository.
  ["rest", "e2e", "the package installs and builds", () => program(["e2e/package/run.ts"])],
  ["rest", "e2e", "the starter's own tests, with the installed package", () => program(["e2e/package/run-starter.ts"])],
  ["both", "e2e", "tests in real tabs", browserTests],
];

/**
 * Tests often wait for timers. These steps only compute, so they run at low priority and use the idle time. The longest
 * steps come first. Each workload has a few seeds in "quick", and the neighbouring seeds in "rest". A step does not
 * belong here if another step needs its result, or if it has timeouts of its own.
 */
const BACKGROUND_STEPS = [
  ["quick", "check", "lint of the Svelte components", lintComponents],
  ["quick", "sim", "simulator, 8 fixed seeds with splits", () => seeds(1, 8, "--splits")],
  // The range includes seed 100, which runs twice to check that the simulator is deterministic.
  ["quick", "sim", "simulator, 5 fixed seeds", () => seeds(96, 5)],
  ["quick", "sim", "simulator, 4 fixed seeds with mixed workloads", () => seeds(99, 4, "--workload", "mixed")],
  ["quick", "sim", "simulator, 3 fixed seeds with tables", () => seeds(6, 3, "--tables")],
  ["quick", "sim", "simulator, 16 fixed seeds with guests", () => seeds(1, 16, "--guests")],
  ["quick", "check", "lint and types", () => check("oxlint/bin/oxlint", ["--max-warnings", "0"])],
  ["quick", "sim", "simulator, a seed with restores and splits", () => seeds(1, 1, "--workload=restores,splits")],
  ["quick", "sim", "simulator, 8 fixed seeds of an application", () => seeds(1, 8, "--workload=application")],
  ["quick", "sim", "simulator, 16 fixed seeds on slow lines", () => seeds(1, 16, "--workload=lines")],
  ["quick", "check", "types of the Svelte components", checkComponentTypes],
  ["quick", "check", "unused files and dependencies", () => check("knip/bin/knip.js", [])],
  ["quick", "check", "types of the core", () => check("@typescript/native/bin/tsc", ["-p", "src/core/tsconfig.json"])],
  ["quick", "check", "format", () => check("oxfmt/bin/oxfmt", ["--check"])],
  ["rest", "sim", "simulator, 32 more seeds with splits", () => seeds(9, 32, "--splits")],
  ["rest", "sim", "simulator, 2 fixed seeds with restores", () => seeds(1, 2, "--workload=restores")],
  ["rest", "sim", "simulator, 76 more seeds of an application", () => seeds(9, 76, "--workload=application")],
  ["rest", "sim", "simulator, 11 more fixed seeds", () => seeds(101, 11)],
  ["rest", "sim", "simulator, 5 more seeds with tables", () => seeds(1, 5, "--tables")],
  ["rest", "sim", "simulator, 4 more seeds with mixed workloads", () => seeds(95, 4, "--workload", "mixed")],
  ["rest", "sim", "simulator, 24 more seeds with guests", () => seeds(17, 24, "--guests")],
  [
    "rest",
    "sim",
    "simulator, 6 seeds of an application on slow lines",
    () => seeds(1, 6, "--workload=application,lines"),
  ],
  [
    "rest",
    "sim",
    "simulator, 2 seeds of three workloads on slow lines",
    () => seeds(1, 2, "--workload=buckets,tables,guests,lines"),
  ],
  // The long checks use the first 500 seeds of the day.
  ["rest", "sim", `simulator, 4 fresh seeds of ${TODAY} (UTC)`, () => seeds(DAILY_SEED + 501, 4)],
];

/** The steps that a command runs. `command` is "quick", "rest" or "all". */
function stepsOf(rows, command) {
  return rows
    .filter(([suite]) => command === "all" || suite === "both" || suite === command)
    .map(([, part, title, run]) => [part, title, () => run(command)]);
}

async function runChecks(command, args) {
  const [foreground, background] = [stepsOf(FOREGROUND_STEPS, command), stepsOf(BACKGROUND_STEPS, command)];
  const { names, isSelected } = parseCommandLine(args, [...foreground, ...background]);
  await installPackages();
  if (names.length === 0 || names.some((part) => part !== "check"))
    await requireChromium().catch((error) => exitWithError(error.message));
  const queues = [
    runSteps(foreground.filter(isSelected)).finally(endForeground),
    runSteps(background.filter(isSelected), BACKGROUND_LANES),
  ];
  const isOnlyStatic = names.length > 0 && names.every((part) => part === "check");
  printSummary((await Promise.all(queues)).flat(), isOnlyStatic ? [] : REMARKS[command]);
}

requireNode();
// Turn signals into a normal exit, so that the exit handlers stop the child processes.
for (const signal of ["SIGINT", "SIGTERM", "SIGHUP"]) process.once(signal, () => process.exit(1));
const args = process.argv.slice(2);
const command = ["rest", "all", "long"].includes(args[0]) ? args.shift() : "quick";
await (command === "long" ? runLongChecks(args) : runChecks(command, args));
