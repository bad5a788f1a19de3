/**
 * `npm run test:long`: the checks that take too long for every push. `.github/workflows/long.yml` runs each part daily.
 *
 * `npm run test:long -- seeds mutants` runs only the named parts. The steps run one after another, because most of them
 * use every core.
 *
 * `--minutes 30` runs `TIMED_STEPS` instead of `STEPS`, and shares that time among them. The mutants of files that have
 * changed run first; `--since REF` names the commit to compare with.
 */

import { randomInt } from "node:crypto";
import { fetchProxies, requireChromium, requireFirefox, requireWebKit } from "./install-browsers.mjs";
import { installPackages, root } from "./packages.mjs";
import {
  DAILY_SEED,
  TODAY,
  buildDemo,
  exitWithError,
  importTypeScript,
  parseCommandLine,
  playwright,
  program,
  programWithRows,
  runStep,
  runSteps,
  simulator,
  vitest,
} from "./test-steps.mjs";
import { printSummary } from "./test-summary.mjs";

const FRESH_SEEDS = 500;
const GUEST_SEEDS = 2_000;
const APPLICATION_SEEDS = 1_000;
const LINE_SEEDS = 500;
const SPLIT_SEEDS = 500;
const MIXED_SEEDS = 300;
/** The limit for steps that may take hours on two cores. It exists only to end a step that hangs. */
const HOURS = { minutes: 300 };
/** Runs tests at their full size (`e2e/support/full.ts` and `src/base/testing/sample.ts`). */
const FULL_SIZE = { env: { TABRING_FULL: "1" } };

/** More seeds than a timed step can run. */
const TIMED_SEEDS = 200_000;
/** The time that a chaos run needs to start its browsers and, after the faults, to check their data. */
const CHAOS_OVERHEAD_SECONDS = 40;
const BUDGET_MINUTES_MAX = 1_440;

let demo;

/** Returns a seed that differs in each run, and is above the fixed and the daily seeds. */
const randomSeed = () => randomInt(1_000_000_000, 4_000_000_000);

/** Runs Playwright tests. The demo is built once, for the first step that needs it. */
async function browserTests(args, options) {
  await requireChromium();
  if ((await (demo ??= buildDemo())).failed > 0) throw new Error("The demo could not be built.");
  return playwright(args, options);
}

async function seeds(first, count, ...flags) {
  await requireChromium();
  return simulator(first, count, [...flags, "--all"], HOURS);
}

async function unitTests() {
  await requireChromium();
  console.log(`To repeat a failure: TABRING_FULL=1 PROPERTY_SEED=${DAILY_SEED} npx vitest run FILE`);
  return vitest([], { env: { ...FULL_SIZE.env, PROPERTY_SEED: String(DAILY_SEED) }, minutes: 90 });
}

async function chaos(mode, minutes, seed) {
  await requireChromium();
  const args = ["e2e/chaos/run.ts", "--minutes", minutes.toFixed(2), mode, "--seed", String(seed)];
  return { ...(await program(args, { minutes: minutes + 35 })), note: `seed ${seed}` };
}

async function fuzz(seconds, seed) {
  const args = ["--max-old-space-size=256", "tool/fuzz/run-fuzz.ts", `--seconds=${seconds}`, `--seed=${seed}`];
  return { ...(await program(args, { minutes: seconds / 60 + 10 })), note: `seed ${seed}` };
}

function editsInTabs() {
  return browserTests(["--project=stores", "edits.e2e.ts"], { env: { TABRING_EDIT_SECONDS: "600" }, minutes: 50 });
}

function classroom() {
  // The excluded files have steps of their own.
  const args = ["--grep=@full|@long", "--grep-invert=(hidden|firefox|webkit)\\.full|three-servers", "--workers=1"];
  return browserTests(args, { ...FULL_SIZE, minutes: 120 });
}

/** Needs the starter that the step before it has installed. */
async function threeServers() {
  await fetchProxies();
  return browserTests(["--project=package", "three-servers"], { ...FULL_SIZE, minutes: 25 });
}

function hiddenTabs() {
  const env = { ...FULL_SIZE.env, TABRING_EDIT_SECONDS: "600" };
  return browserTests(["--project=full", "hidden.full.e2e.ts"], { env, minutes: 100 });
}

async function otherBrowser(name, requireBrowser) {
  await requireBrowser();
  const env = { ...FULL_SIZE.env, TABRING_EDIT_SECONDS: "300" };
  return browserTests(["--project=full", `${name}.full.e2e.ts`], { env });
}

const STEPS = [
  // A run of 50 seeds or more must reach every `sometimes` point. Seeds 70 to 119 are known to do so.
  ["seeds", "simulator, 50 fixed seeds", () => seeds(70, 50)],
  ["seeds", `simulator, ${FRESH_SEEDS} fresh seeds of ${TODAY} (UTC)`, () => seeds(DAILY_SEED, FRESH_SEEDS)],
  ["tables", "simulator, 24 fixed seeds with tables", () => seeds(1, 24, "--tables")],
  ["tables", `simulator, ${FRESH_SEEDS} fresh seeds with tables`, () => seeds(DAILY_SEED, FRESH_SEEDS, "--tables")],
  ["tables", "simulator, 300 fresh seeds of three servers", () => seeds(DAILY_SEED, 300, "--workload=servers")],
  ["tables", "admission control under skewed loads", () => program(["src/sim/capacity/run-capacity.ts"], HOURS)],
  ["tables", "simulator, 10 fresh seeds with restores", () => seeds(DAILY_SEED, 10, "--workload=restores")],
  ["tables", "the same with splits", () => seeds(DAILY_SEED + 10, 10, "--workload=restores,splits")],
  ["guests", `simulator, ${GUEST_SEEDS} fresh seeds with guests`, () => seeds(DAILY_SEED, GUEST_SEEDS, "--guests")],
  [
    "application",
    `simulator, ${APPLICATION_SEEDS} fresh seeds of an application`,
    () => seeds(DAILY_SEED, APPLICATION_SEEDS, "--workload=application"),
  ],
  ["application", "the same, all with forgetting", () => seeds(DAILY_SEED, 200, "--workload=application,forgetting")],
  ["application", "the same, with only edits of lists", () => seeds(DAILY_SEED, FRESH_SEEDS, "--workload=edits")],
  ["copies", "simulator, members with copies", () => seeds(DAILY_SEED, 100, "--workload=buckets,copies")],
  ["copies", "simulator, devices that open and close over days", () => seeds(DAILY_SEED, 500, "--workload=days")],
  ["copies", "the same, with a mailbox that fails", () => seeds(DAILY_SEED, 300, "--workload=days,mailbox")],
  ["application", "three simulated years", () => program(["src/sim/stores/years/run-years.ts"], HOURS)],
  [
    "lines",
    `simulator, ${LINE_SEEDS} fresh seeds on slow lines`,
    () => seeds(DAILY_SEED, LINE_SEEDS, "--workload=lines"),
  ],
  ["lines", "simulator, an application on slow lines", () => seeds(DAILY_SEED, 200, "--workload=application,lines")],
  [
    "lines",
    "simulator, buckets, tables and guests on slow lines",
    () => seeds(DAILY_SEED, 100, "--workload=buckets,tables,guests,lines"),
  ],
  ["splits", `simulator, ${SPLIT_SEEDS} fresh seeds with splits`, () => seeds(DAILY_SEED, SPLIT_SEEDS, "--splits")],
  ["mixed", `simulator, ${MIXED_SEEDS} fresh mixed seeds`, () => seeds(DAILY_SEED, MIXED_SEEDS, "--workload", "mixed")],
  ["fuzz", "ten minutes of fuzzing the parsers", () => fuzz(600, DAILY_SEED)],
  ["unit", `all unit tests at full size, with property seed ${DAILY_SEED}`, unitTests],
  ["mutants", "all mutants of buckets, tables and guests", () => program(["src/sim/mutants/run-mutants.ts"], HOURS)],
  ["worlds", "all explored worlds", () => program(["src/sim/exhaustive/run-explore.ts"], HOURS)],
  ["world-mutants", "mutants of the worlds", () => program(["src/sim/exhaustive/run-explored-mutants.ts"], HOURS)],
  ["load", "tabs under load", () => browserTests(["--project=load"])],
  ["chaos", "ten minutes of chaos with visitors", () => chaos("--visitors", 10, DAILY_SEED)],
  ["chaos", "ten minutes of chaos with a splitting table", () => chaos("--bank", 10, DAILY_SEED)],
  ["chaos", "ten minutes each of edits by guests, by members, and by tabs alone", editsInTabs],
  ["full", "slow browser tests, and those at full size", classroom],
  ["package", "the package, also from git and with source maps", () => program(["e2e/package/run.ts"], FULL_SIZE)],
  ["package", "the starter behind nginx, with every fault on every server", threeServers],
  ["hidden", "the cart, an editor, and four runs of ten minutes of edits, in hidden tabs", hiddenTabs],
  [
    "firefox",
    "the cart, an editor and five minutes of edits, in Firefox with Chromium",
    () => otherBrowser("firefox", requireFirefox),
  ],
  ["webkit", "the shop in WebKit, alone and with Chromium", () => otherBrowser("webkit", requireWebKit)],
  ["terraform", "the manual's recipe for Terraform", () => program(["e2e/package/run-terraform.ts"])],
];

/** The limit that ends a timed step if it hangs. */
const limitFor = (seconds) => ({ minutes: HOURS.minutes + seconds / 60 });

const timedSeeds = (workload) => async (seconds) => {
  await requireChromium();
  const flags = ["--workload", workload, "--all"];
  return simulator(randomSeed(), TIMED_SEEDS, flags, { ...limitFor(seconds), seconds });
};

const timedMutants = (script, rows) => (seconds, base) => {
  const order = base === undefined ? [] : ["--changed-since", base];
  return programWithRows([script, "--budget", String(seconds), ...order], rows, limitFor(seconds));
};

const MUTANT_ROWS = { passed: /^caught /, failed: /^MISSED / };

function timedWorlds(seconds) {
  const rows = { passed: / complete$/, failed: / (VIOLATED|OVERFLOWED)$/ };
  return programWithRows(["src/sim/exhaustive/run-explore.ts", "--budget", String(seconds)], rows, limitFor(seconds));
}

const timedChaos = (mode) => (seconds) => chaos(mode, (seconds - CHAOS_OVERHEAD_SECONDS) / 60, randomSeed());

/**
 * Each row is `[part, title, run, share, secondsMin]`; `suites/time-budget.ts` explains the two numbers. Random seeds
 * come first, because they fail most often. Fuzzing comes last, because it stops on time and other steps may overrun.
 */
const TIMED_STEPS = [
  ["mixed", "simulator, mixed workloads", timedSeeds("mixed"), 4, 10],
  ["seeds", "simulator, buckets", timedSeeds("buckets"), 3, 10],
  ["tables", "simulator, buckets and tables", timedSeeds("buckets,tables"), 2, 10],
  ["tables", "simulator, three servers", timedSeeds("servers"), 1, 10],
  ["splits", "simulator, splits", timedSeeds("splits"), 2, 10],
  ["guests", "simulator, guests", timedSeeds("guests"), 1, 10],
  ["application", "simulator, an application", timedSeeds("application"), 1, 10],
  ["application", "simulator, edits of shared lists", timedSeeds("edits"), 1, 10],
  ["application", "simulator, edits by member tabs", timedSeeds("edits,members"), 1, 10],
  ["copies", "simulator, devices that open and close over days", timedSeeds("days"), 1, 10],
  ["copies", "simulator, the same with a mailbox that fails", timedSeeds("days,mailbox"), 1, 10],
  ["application", "simulator, frequent edits and lost replies", timedSeeds("edits,busy"), 1, 10],
  ["copies", "simulator, members with copies", timedSeeds("buckets,copies"), 1, 10],
  ["lines", "simulator, slow lines", timedSeeds("lines"), 1, 10],
  ["lines", "simulator, an application on slow lines", timedSeeds("application,lines"), 1, 10],
  ["tables", "simulator, restores and splits", timedSeeds("restores,splits"), 1, 10],
  ["mutants", "mutants", timedMutants("src/sim/mutants/run-mutants.ts", MUTANT_ROWS), 6, 30],
  ["worlds", "explored worlds", timedWorlds, 2, 10],
  ["world-mutants", "world mutants", timedMutants("src/sim/exhaustive/run-explored-mutants.ts", MUTANT_ROWS), 1, 10],
  ["chaos", "chaos with visitors", timedChaos("--visitors"), 2, CHAOS_OVERHEAD_SECONDS + 60],
  ["chaos", "chaos with a splitting table", timedChaos("--bank"), 2, CHAOS_OVERHEAD_SECONDS + 60],
  ["fuzz", "fuzzing the parsers", (seconds) => fuzz(seconds, randomSeed()), 1, 5],
];

const partsOf = (steps) => [...new Set(steps.map(([part]) => part))];
const PARTS = partsOf(STEPS);
const UNTIMED_PARTS = PARTS.filter((part) => !partsOf(TIMED_STEPS).includes(part));

/** Runs the steps until `minutes` after the start of this process. */
async function runTimedSteps(steps, minutes, base) {
  const { secondsForNext } = await importTypeScript("./suites/time-budget.ts");
  const claims = steps.map(([, , , share, secondsMin]) => ({ share, secondsMin }));
  const results = [];
  for (const [at, [part, title, run, , secondsMin]] of steps.entries()) {
    const seconds = secondsForNext(claims.slice(at), minutes * 60 - process.uptime());
    const leftOut = { passed: 0, failed: 0, note: `its share of the time is below the ${secondsMin} s that it needs` };
    const step = seconds === 0 ? [title, () => leftOut] : [`${title}, for ${seconds} s`, () => run(seconds, base)];
    results.push(await runStep([part, ...step]));
  }
  return results;
}

/** Runs the steps in full, and records each part that has passed, unless the tree has uncommitted changes. */
async function runFullSteps(steps, history) {
  const commit = history.cleanCommit();
  const results = [];
  for (const part of partsOf(steps)) {
    const ofPart = await runSteps(steps.filter(([name]) => name === part));
    const isUnchanged = commit !== undefined && commit === history.cleanCommit();
    if (isUnchanged && ofPart.every(({ failed }) => failed === 0)) history.recordPass(part, commit);
    results.push(...ofPart);
  }
  return results;
}

/** The steps print a lot, so the summary also repeats the results of those that did not fail. */
const linesOf = (results) => results.filter(({ failed }) => failed === 0).map(({ line }) => line);

function outOfDate(history) {
  const [passed, commit] = [history.lastPassed(), history.cleanCommit()];
  const parts = PARTS.filter((part) => commit === undefined || passed[part] !== commit);
  const described = parts.map((part) => (part in passed ? `${part} (last at ${passed[part].slice(0, 8)})` : part));
  return parts.length === 0 ? [] : [`Not yet passed in full on this code, in this clone: ${described.join(", ")}.`];
}

function requireValidOptions(names, { minutes, since }) {
  if (minutes === undefined) {
    if (since !== undefined) exitWithError("--since needs --minutes, because a run without a budget runs all mutants.");
    return;
  }
  if (!/^\d+(\.\d+)?$/.test(minutes) || Number(minutes) <= 0 || Number(minutes) > BUDGET_MINUTES_MAX)
    exitWithError(`--minutes must be a positive number of at most ${BUDGET_MINUTES_MAX}, but is "${minutes}".`);
  const untimed = names.filter((name) => UNTIMED_PARTS.includes(name));
  if (untimed.length > 0) exitWithError(`--minutes cannot limit ${untimed.join(", ")}. Run such parts without it.`);
}

export async function runLongChecks(args) {
  const { names, parts, values } = parseCommandLine(args, STEPS, ["minutes", "since"]);
  const isSelected = ([part]) => parts.includes(part);
  requireValidOptions(names, values);
  await installPackages();
  const { CommitHistory } = await importTypeScript("./suites/commit-history.ts");
  const history = new CommitHistory(root);
  if (values.minutes === undefined) {
    const results = await runFullSteps(STEPS.filter(isSelected), history);
    return printSummary(results, [...linesOf(results), ...outOfDate(history)]);
  }
  const base = values.since === undefined ? history.baseOfChanges() : history.commitOf(values.since);
  if (values.since !== undefined && base === undefined) exitWithError(`--since names no commit: ${values.since}`);
  const steps = TIMED_STEPS.filter(isSelected);
  const results = await runTimedSteps(steps, Number(values.minutes), base);
  const hasOrder = base !== undefined && steps.some(([part]) => part.endsWith("mutants"));
  printSummary(results, [
    ...linesOf(results),
    ...(hasOrder ? [`The mutants of files that have changed since ${base.slice(0, 8)} came first.`] : []),
    `A run with --minutes leaves out the fixed seeds, admission control, and the parts ${UNTIMED_PARTS.join(", ")}.`,
    ...outOfDate(history),
  ]);
}
