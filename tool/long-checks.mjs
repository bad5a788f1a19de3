/**
 * `npm run test:long`: the checks that take too long for every push. `.github/workflows/long.yml` runs each part daily.
 *
 * `npm run test:long -- seeds mutants` runs only the named parts. The steps run one after another, because most of them
 * use every core.
 */

import { requireChromium, requireFirefox, requireWebKit } from "./install-browsers.mjs";
import { installPackages } from "./packages.mjs";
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
  vitest,
} from "./test-steps.mjs";

const FRESH_SEEDS = 500;
const GUEST_SEEDS = 2_000;
const SPLIT_SEEDS = 500;
/** The limit for steps that may take hours on two cores. It exists only to end a step that hangs. */
const HOURS = { minutes: 300 };
/** Runs the tests that are tagged `@full` at their full size (`e2e/support/full.ts`). */
const FULL_SIZE = { env: { TABRING_FULL: "1" } };

let demo;

/** Runs Playwright tests. The demo is built once, for the first step that needs it. */
async function browserTests(args, options) {
  await requireChromium();
  if ((await (demo ??= buildDemo())).failed > 0) throw new Error("The demo could not be built.");
  return playwright(args, options);
}

async function seeds(first, count, ...flags) {
  await requireChromium();
  return simulator(first, count, [...flags, "--all", "--browser"], HOURS);
}

async function unitTests() {
  await requireChromium();
  console.log(`To repeat a failure: PROPERTY_SEED=${DAILY_SEED} npx vitest run FILE`);
  return vitest([], { env: { PROPERTY_SEED: String(DAILY_SEED) } });
}

async function chaos(mode) {
  await requireChromium();
  return program(["e2e/chaos/run.ts", "--minutes", "10", mode, "--seed", String(DAILY_SEED)], { minutes: 45 });
}

function fuzz() {
  return program(["--max-old-space-size=256", "tool/fuzz/run-fuzz.ts", "--seed", String(DAILY_SEED)], { minutes: 20 });
}

function classroom() {
  const args = ["--grep=@full|@long", "--grep-invert=(firefox|webkit)\\.full", "--workers=1"];
  return browserTests(args, { ...FULL_SIZE, minutes: 120 });
}

async function otherBrowser(name, requireBrowser) {
  await requireBrowser();
  return browserTests(["--project=full", `${name}.full.e2e.ts`], FULL_SIZE);
}

function archiveSeeds(first, count) {
  const numbers = Array.from({ length: count }, (_, i) => String(first + i));
  return program(["signaling/table-history/testing/run-archive-seeds.ts", ...numbers], HOURS);
}

const STEPS = [
  // A run of 50 seeds or more must reach every `sometimes` point. Seeds 70 to 119 are known to do so.
  ["seeds", "simulator, 50 fixed seeds", () => seeds(70, 50)],
  ["seeds", `simulator, ${FRESH_SEEDS} fresh seeds of ${TODAY} (UTC)`, () => seeds(DAILY_SEED, FRESH_SEEDS)],
  ["tables", "simulator, 24 fixed seeds with tables", () => seeds(1, 24, "--tables")],
  ["tables", `simulator, ${FRESH_SEEDS} fresh seeds with tables`, () => seeds(DAILY_SEED, FRESH_SEEDS, "--tables")],
  ["tables", "admission control under skewed loads", () => program(["src/sim/capacity/run-capacity.ts"], HOURS)],
  ["tables", "point-in-time restores under faults, 20 fresh seeds", () => archiveSeeds(DAILY_SEED, 20)],
  ["guests", `simulator, ${GUEST_SEEDS} fresh seeds with guests`, () => seeds(DAILY_SEED, GUEST_SEEDS, "--guests")],
  ["splits", `simulator, ${SPLIT_SEEDS} fresh seeds with splits`, () => seeds(DAILY_SEED, SPLIT_SEEDS, "--splits")],
  ["fuzz", "ten minutes of fuzzing the parsers", fuzz],
  ["unit", `all unit tests, with property seed ${DAILY_SEED}`, unitTests],
  ["mutants", "all mutants of buckets, tables and guests", () => program(["src/sim/mutants/run-mutants.ts"], HOURS)],
  ["worlds", "all explored worlds", () => program(["src/sim/exhaustive/run-explore.ts"], HOURS)],
  ["world-mutants", "mutants of the worlds", () => program(["src/sim/exhaustive/run-explored-mutants.ts"], HOURS)],
  ["load", "tabs under load", () => browserTests(["--project=load"])],
  ["chaos", "ten minutes of chaos with visitors", () => chaos("--visitors")],
  ["chaos", "ten minutes of chaos with a splitting table", () => chaos("--bank")],
  ["full", "slow browser tests, and those at full size", classroom],
  ["full", "server tests at full size", () => vitest(["e2e/node/servers"], FULL_SIZE)],
  ["firefox", "Firefox in a cluster with Chromium", () => otherBrowser("firefox", requireFirefox)],
  ["webkit", "WebKit in a cluster with Chromium", () => otherBrowser("webkit", requireWebKit)],
];

export async function runLongChecks(parts) {
  const isSelected = selectParts(STEPS, parts);
  await installPackages();
  printSummary(await runSteps(STEPS.filter(isSelected)));
}
