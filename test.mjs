/**
 * `npm test`: the checks for every push. Installs missing packages and Chromium, runs the steps below, and ends with
 * the line `N passed, N failed`.
 *
 * `npm test -- check unit` runs only the named parts: check, unit, sim or e2e. `npm run test:long` runs the checks that
 * take too long for every push (`tool/long-checks.mjs`).
 */

import { rmSync } from "node:fs";
import { join } from "node:path";
import { fetchProxies, requireChromium } from "./tool/install-browsers.mjs";
import { runLongChecks } from "./tool/long-checks.mjs";
import { installPackages, requireNode, root } from "./tool/packages.mjs";
import {
  DAILY_SEED,
  TODAY,
  buildDemo,
  playwright,
  printSummary,
  program,
  runSteps,
  selectParts,
  simulator,
  tool,
  vitest,
} from "./tool/test-steps.mjs";

const BACKGROUND = { background: true };

/** Slow tests that rarely break. The long checks run them, in the parts `unit` and `full`. */
const WITHOUT_SLOW_UNIT_TESTS = { env: { TABRING_OMIT_SLOW: "1" } };
const WITHOUT_SLOW_BROWSER_TESTS = "--grep-invert=@long";

const check = (script, args, env = {}) => tool(script, args, { ...BACKGROUND, env });
const seeds = (first, count, ...flags) =>
  simulator(first, count, [...flags, "--browser", "--jobs", "1"], { ...BACKGROUND, minutes: 45 });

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

let installation;
/** Installs the package outside the repository and builds sample projects with it. Runs only once. */
const installPackage = () => (installation ??= program(["e2e/package/run.ts"], BACKGROUND));

async function boardTests() {
  await installPackage();
  return program(["e2e/package/run-board.ts"]);
}

async function browserTests() {
  await installPackage();
  const projects = ["shops", "lab", "stores", "package", "site"].map((name) => `--project=${name}`);
  const result = await playwright([...projects, WITHOUT_SLOW_BROWSER_TESTS]);
  await program(["e2e/package/run.ts", "--clean"]);
  return result;
}

const FOREGROUND_STEPS = [
  ["unit", "unit, property and contract tests", () => vitest([], WITHOUT_SLOW_UNIT_TESTS)],
  ["e2e", "build of the demo", buildDemo],
  ["e2e", "build of the documentation site", () => program(["tool/site/build.ts"])],
  ["e2e", "the board example's own tests, with the installed package", boardTests],
  ["e2e", "tests in real tabs", browserTests],
];

/** Tests often wait for timers. These steps only compute, so they run at low priority and use the idle time. */
const BACKGROUND_STEPS = [
  ["e2e", "the package installs and builds", installPackage],
  ["check", "lint and types", () => check("oxlint/bin/oxlint", ["--max-warnings", "0"])],
  ["check", "types of the core", () => check("@typescript/native/bin/tsc", ["-p", "src/core/tsconfig.json"])],
  ["check", "types of the Svelte components", checkComponentTypes],
  ["check", "lint of the Svelte components", lintComponents],
  ["check", "unused files and dependencies", () => check("knip/bin/knip.js", [])],
  ["check", "format", () => check("oxfmt/bin/oxfmt", ["--check"])],
  // The range includes seed 100, which runs twice to check that the simulator is deterministic.
  ["sim", "simulator, 16 fixed seeds", () => seeds(96, 16)],
  ["sim", "simulator, 8 fixed seeds with tables", () => seeds(1, 8, "--tables")],
  ["sim", "simulator, 6 fixed seeds with splits", () => seeds(1, 6, "--splits")],
  // The long checks use the first 500 seeds of the day.
  ["sim", `simulator, 4 fresh seeds of ${TODAY} (UTC)`, () => seeds(DAILY_SEED + 501, 4)],
];

async function runChecks(parts) {
  const isSelected = selectParts([...BACKGROUND_STEPS, ...FOREGROUND_STEPS], parts);
  await installPackages();
  if (parts.length === 0 || parts.some((part) => part !== "check"))
    await requireChromium().catch((error) => {
      console.error(error.message);
      process.exit(1);
    });
  if (parts.length === 0 || parts.includes("unit")) await fetchProxies();
  const queues = [FOREGROUND_STEPS, BACKGROUND_STEPS].map((steps) => runSteps(steps.filter(isSelected)));
  printSummary((await Promise.all(queues)).flat());
}

requireNode();
// Turn signals into a normal exit, so that the exit handlers stop the child processes.
for (const signal of ["SIGINT", "SIGTERM", "SIGHUP"]) process.once(signal, () => process.exit(1));
const args = process.argv.slice(2);
await (args[0] === "long" ? runLongChecks(args.slice(1)) : runChecks(args));
