/**
 * The test commands. Each installs missing packages and Chromium, runs its steps, and ends with the line
 * `N passed, N failed`.
 *
 * - `npm test` runs the suite "quick": lint and types, the protocol, the path that an application's data takes, a few
 *   seeds, and the smoke tests in real tabs.
 * - `npm run test:rest` runs the suite "rest": the other checks for every push.
 * - `npm run test:all` runs both suites.
 * - `npm run test:long` runs the checks that take too long for every push (`tool/long-checks.mjs`).
 *
 * `npm test -- check unit` runs only the named parts. `tool/suites/unit-suites.ts` divides the unit tests between the
 * suites, and the tag `@smoke` divides the tests in real tabs. A step prints its output only if it fails.
 */

import { readFileSync, readdirSync, rmSync } from "node:fs";
import { join } from "node:path";
import { isDemoStale } from "./tool/demo-build.mjs";
import { fetchProxies, requireChromium } from "./tool/install-browsers.mjs";
import { runLongChecks } from "./tool/long-checks.mjs";
import { installPackages, requireNode, root } from "./tool/packages.mjs";
import {
  buildDemo,
  exitWithError,
  importTypeScript,
  parseCommandLine,
  playwright,
  program,
  runSteps,
  simulator,
  tool,
  vitest,
} from "./tool/test-steps.mjs";
import { printSummary } from "./tool/test-summary.mjs";

const QUIET = { quiet: true };

let endForeground;
/**
 * A background step gets almost no CPU time while the foreground steps keep every core busy, so its time limit starts
 * when they have ended.
 */
const BACKGROUND = { ...QUIET, background: true, timedFrom: new Promise((resolve) => (endForeground = resolve)) };

/** Two background steps run at a time, so that both cores of a small machine stay busy to the end. */
const BACKGROUND_LANES = 2;

/** The tests tagged `@long` run in the long checks, in the part `full`. */
const BROWSER_FILTERS = {
  quick: ["--grep=@smoke", "--grep-invert=@long"],
  rest: ["--grep-invert=@smoke|@long"],
  all: ["--grep-invert=@long"],
};

const REMARKS = {
  quick: ["This is the quick suite. `npm run test:rest` runs the other checks that CI requires."],
  rest: ["This suite leaves out the checks of `npm test`. `npm run test:all` runs both."],
  all: [],
};

const check = (script, args, env = {}) => tool(script, args, { ...BACKGROUND, env });
const seeds = (first, count, ...flags) => simulator(first, count, [...flags, "--jobs", "1"], BACKGROUND);

function checkComponentTypes() {
  // The cache would still contain components that have been deleted.
  rmSync(join(root, "app", ".svelte-check"), { recursive: true, force: true });
  const project = ["--workspace=app", "--tsconfig=./tsconfig.components.json", "--config=./svelte.config.js"];
  const args = [...project, "--tsgo", "--fail-on-warnings"];
  return check("svelte-check/bin/svelte-check", args);
}

function lintComponents() {
  // Without this variable, ESLint rebuilds the type information for each component and takes twice as long.
  const env = { SVELTE_ESLINT_PARSER_EXPERIMENTAL_TS_SYS_HOOK: "1" };
  return check("eslint/bin/eslint.js", ["--max-warnings", "0", "."], env);
}

async function unitTests(command, args = []) {
  if (command !== "quick") await fetchProxies();
  const env = { TABRING_SUITE: command };
  return vitest(args, { ...QUIET, env, without: "@long", report: `unit-${command}`, minutes: 60 });
}

const serverTests = (command) =>
  unitTests(command, ["--project=node", "signaling/", "src/server/", "cli/", "e2e/node/", "src/client/node/"]);

/** The Playwright projects of each part. */
const PROJECTS = { e2e: ["shops", "lab", "stores"], package: ["package"], site: ["site"] };

/** With the tag alone, Playwright would compile every test file and its imports. */
function smokeFiles() {
  const pathsIn = (folder) => readdirSync(join(root, folder)).map((name) => `${folder}/${name}`);
  const paths = PROJECTS.e2e.flatMap((project) => pathsIn(`e2e/${project}`));
  return paths.filter((path) => path.endsWith(".e2e.ts") && readFileSync(join(root, path), "utf8").includes("@smoke"));
}

/** The parts share one run of Playwright, which builds its pages once and keeps both of its workers busy. */
async function browserTests(command, parts) {
  const projects = parts.flatMap((part) => PROJECTS[part]).map((name) => `--project=${name}`);
  const files = command === "quick" ? smokeFiles() : [];
  const options = { ...QUIET, env: { TABRING_SUITE: command } };
  const result = await playwright([...files, ...projects, ...BROWSER_FILTERS[command]], options);
  if (parts.includes("package")) await program(["e2e/package/run.ts", "--clean"], QUIET);
  return result;
}

/** Each row is a suite followed by a step. A step of "both" runs the share of the tests that its command selects. */
const FOREGROUND_STEPS = [
  ["both", "unit", "unit, property and contract tests", unitTests],
  ["both", "server", "tests of the server and the command line", serverTests],
  // At low priority on a busy machine, TypeScript gives up on its content mapper.
  ["rest", "check", "types of the Svelte components", checkComponentTypes],
  ["rest", "site", "build of the documentation site", () => program(["tool/site/build.ts"], QUIET)],
  // The next step and the tests in real tabs use the projects that this step builds outside the repository.
  ["rest", "package", "the package installs and builds", () => program(["e2e/package/run.ts"], QUIET)],
  ["rest", "package", "the starter's own tests", () => program(["e2e/package/run-starter.ts"], QUIET)],
];

/**
 * Tests often wait for timers. These steps only compute, so they run at low priority and use the idle time. The longest
 * steps come first. A step does not belong here if another step needs its result, or if it has timeouts of its own.
 */
const BACKGROUND_STEPS = [
  ["rest", "check", "lint of the Svelte components", lintComponents],
  ["quick", "check", "lint and types", () => check("oxlint/bin/oxlint", ["--max-warnings", "0"])],
  // Seed 100 runs twice, to check that the simulator is deterministic.
  ["quick", "sim", "buckets", () => seeds(100, 1)],
  ["quick", "sim", "an application", () => seeds(1, 2, "--workload=application")],
  ["rest", "sim", "an application", () => seeds(3, 4, "--workload=application")],
  ["quick", "sim", "edits of shared lists and text", () => seeds(1, 2, "--workload=edits")],
  ["quick", "sim", "devices that open and close over days", () => seeds(20, 3, "--workload=days")],
  ["rest", "sim", "edits of shared lists", () => seeds(9, 12, "--workload=edits", "--without=typing")],
  ["rest", "sim", "edits by member tabs", () => seeds(1, 6, "--workload=edits,members", "--without=typing")],
  ["rest", "sim", "mixed workloads", () => seeds(99, 3, "--workload=mixed")],
  ["rest", "sim", "restores and splits", () => seeds(1, 1, "--workload=restores,splits")],
  ["rest", "sim", "splits", () => seeds(1, 8, "--splits")],
  ["rest", "sim", "tables", () => seeds(6, 3, "--tables")],
  ["rest", "sim", "three servers", () => seeds(1, 12, "--workload=servers")],
  ["rest", "sim", "guests", () => seeds(1, 16, "--guests")],
  ["rest", "sim", "slow lines", () => seeds(1, 8, "--workload=lines")],
  ["rest", "sim", "an application on slow lines", () => seeds(1, 1, "--workload=application,lines")],
  ["rest", "sim", "buckets", () => seeds(96, 2)],
  ["rest", "check", "unused files and dependencies", () => check("knip/bin/knip.js", [])],
  ["quick", "check", "types of the core", () => check("@typescript/native/bin/tsc", ["-p", "src/core/tsconfig.json"])],
  ["quick", "check", "format", () => check("oxfmt/bin/oxfmt", ["--check"])],
];

/** The steps that a command runs. `command` is "quick", "rest" or "all". */
function stepsOf(rows, command) {
  return rows
    .filter(([suite]) => command === "all" || suite === "both" || suite === command)
    .map(([, part, title, run]) => [part, title, () => run(command)]);
}

/** Puts the demo's build before `steps` and the tests in real tabs after them, if any of `parts` has such tests. */
function withBrowserTests(steps, command, parts) {
  const inTabs = parts.filter((part) => part in PROJECTS);
  if (inTabs.length === 0) return steps;
  // Like `npm start`, the quick suite omits the check for older browsers, so the other suites always build again.
  const env = command === "quick" ? { TABRING_OMIT_BROWSER_CHECK: "1" } : {};
  return [
    ...(command !== "quick" || isDemoStale() ? [["e2e", "build of the demo", () => buildDemo({ ...QUIET, env })]] : []),
    ...steps,
    [inTabs.join(", "), "tests in real tabs", () => browserTests(command, inTabs)],
  ];
}

async function runChecks(command, args) {
  const [foreground, background] = [stepsOf(FOREGROUND_STEPS, command), stepsOf(BACKGROUND_STEPS, command)];
  const { parts } = parseCommandLine(args, [...foreground, ["e2e"], ...background]);
  // The part "unit" includes the tests of the part "server".
  const isSelected = ([part]) => parts.includes(part) && !(part === "server" && parts.includes("unit"));
  await installPackages();
  if (parts.some((part) => part !== "check")) await requireChromium().catch((error) => exitWithError(error.message));
  console.log("Running the checks. Each step prints a line when it ends.");
  const queues = [
    runSteps(withBrowserTests(foreground.filter(isSelected), command, parts)).finally(endForeground),
    runSteps(background.filter(isSelected), BACKGROUND_LANES),
  ];
  const results = (await Promise.all(queues)).flat();
  const { budgetMsOf } = await importTypeScript("./suites/file-budgets.ts");
  for (const file of results.flatMap(({ files = [] }) => files)) file.budgetMs = budgetMsOf(file.path);
  printSummary(results, REMARKS[command]);
}

requireNode();
// Turn signals into a normal exit, so that the exit handlers stop the child processes.
for (const signal of ["SIGINT", "SIGTERM", "SIGHUP"]) process.once(signal, () => process.exit(1));
const args = process.argv.slice(2);
const command = ["rest", "all", "long"].includes(args[0]) ? args.shift() : "quick";
await (command === "long" ? runLongChecks(args) : runChecks(command, args));
