/**
 * `npm run sim -- [--workload NAME,...] [--seeds 200] [--first 1] [--seed N] [--jobs N] [--json] [--trace] [--all]`
 * `[--shrink] [--without FAULT,...] [--drop ACTION,...] [--callers N] [--mutant NAME] [--minutes N] [--budget SECONDS]`
 * `[--hashes] [--small] [--browser] [--fast-clocks] [--tables] [--guests] [--splits]`
 *
 * Runs seeds, `jobs` at a time, and stops at the first failure. It then prints the faults that the failure needs, the
 * events that led to it and a command to replay it, and exits with code 1. Every hundredth seed runs twice and must
 * produce the same transcript. The summary names the cost models whose estimates were missed (`cost-models.ts`).
 * - `--all` continues after failures. A seed whose process or checker crashed has no verdict, and never stops a run.
 * - `--shrink` saves the failure as a scenario file. `--mutant` runs with a deliberate bug (`mutants.ts`).
 * - `--hashes` adds the hash of each transcript, which must not change when code is only moved or renamed.
 * - `--small` skips large clusters, which are a quarter of the seeds and take most of the time.
 * - `--browser` runs the seeds in Chromium, with the same results.
 * - `--workload` chooses the workloads that run together (`workloads.ts`). `--guests` and `--splits` add the workload
 *   of that name, and `--tables` adds "buckets" and "tables".
 * - With `--fast-clocks`, the clocks around a partitioned leader run at twice the speed that its lease tolerates, so
 *   some seeds must fail with a stale read.
 * - `--minutes` limits each seed. `--budget` limits the run: no seed starts after that time.
 */

import { execFileSync } from "node:child_process";
import { writeFileSync } from "node:fs";
import { availableParallelism } from "node:os";
import { CommandLine } from "./run-arguments.ts";
import { SEED_MS_MAX, type Unanswered, runInPool } from "./run-pool.ts";
import type { SeedOrder, SeedReport } from "./seed-order.ts";
import { describeOptions } from "./option-words.ts";
import { HARNESS } from "./checkers/invariant.ts";
import { versionsReadPoints } from "./checkers/sometimes.ts";
import { clusterOfSeed } from "./faults/focused-faults.ts";
import { requiredPoints } from "./required-points.ts";
import { hasWholeStores, runAnyOrder } from "./run-order.ts";
import { linkOfSeed } from "./seed-link.ts";
import type { AnySeedOptions } from "./any-seed.ts";
import type { SeedOutcome } from "./swarm.ts";
import { WORKLOAD_FLAGS, type WorkloadChoice, parseWorkloads } from "./workloads.ts";

const SHRINK_SECONDS = 60;
const LINE_CHARACTERS = 220;
const MINUTES_MAX = 1_440;
const TYPING_COUNTS = ["characters shown", "characters reported unsaved", "characters missing", "pairs of pages"];
const EDIT_FATES = ["shown", "replaced", "announced as conflicts", "refused", "discarded by the user", "missing"];
const OTHER_TRANSCRIPT = "the second run wrote a different transcript";

const USAGE =
  "npm run sim -- [--workload NAME,...] [--seeds 200] [--first 1] [--seed N] [--jobs N] [--json] [--trace] [--all] " +
  "[--shrink] [--without FAULT,...] [--drop ACTION,...] [--callers N] [--mutant NAME] [--minutes N] " +
  "[--budget SECONDS] [--hashes] [--small] [--browser] [--fast-clocks] [--tables] [--guests] [--splits]";

/** Returns the current commit, with a note if there are uncommitted changes. */
function commit(): string {
  const git = (...args: string[]): string =>
    execFileSync("git", args, { encoding: "utf8", stdio: ["ignore", "pipe", "ignore"] }).trim();
  try {
    return `${git("rev-parse", "--short", "HEAD")}${git("status", "--porcelain") === "" ? "" : " with changes"}`;
  } catch {
    return "unknown";
  }
}

/** Formats the options as command-line flags. */
function asFlags(options: AnySeedOptions): string {
  return describeOptions(options)
    .split(" ")
    .filter((word) => word !== "")
    .map((word) => `--${word.replace("=", " ")}`)
    .join(" ");
}

function replayOf(seed: number, options: AnySeedOptions, ...flags: readonly string[]): string {
  const name = process.env["TABRING_MUTANT"] ?? "";
  const mutant = name === "" ? "" : `--mutant ${name}`;
  return ["npm run sim --", `--seed ${seed}`, mutant, asFlags(options), ...flags]
    .filter((word) => word !== "")
    .join(" ");
}

/** Shrinks a failing seed and prints what remains. Returns the options of the shrunken run. */
async function explainFailure(
  seed: number,
  options: AnySeedOptions,
  write: (text: string) => void,
): Promise<AnySeedOptions> {
  // The workers run the seeds, so this process loads the simulator only if one has failed.
  const [{ shrink }, { runAnySeed }] = await Promise.all([import("./shrink.ts"), import("./any-seed.ts")]);
  const until = performance.now() + SHRINK_SECONDS * 1_000;
  const shrunk = shrink(seed, options, () => performance.now() < until);
  const replay = runAnySeed(seed, { ...shrunk.options, trace: true });
  const { failure, shape, actions } = replay;
  write(`seed ${seed} failed after ${(replay.simulatedMs / 1_000).toFixed(1)} s, at commit ${commit()}\n  ${shape}\n`);
  write(`faults needed to reproduce the failure, found in ${shrunk.runs} runs:\n`);
  const dropped = new Set(shrunk.options.dropActions);
  if (replay.faultClasses.length === 0) write("  none\n");
  else write(`  ${replay.faultClasses.join(" ")}\n`);
  for (const action of actions) write(`  ${action}\n`);
  write(`events before the failure (${dropped.size} actions omitted):\n`);
  for (const line of replay.timeline)
    write(`  ${line.length > LINE_CHARACTERS ? `${line.slice(0, LINE_CHARACTERS - 3)}...` : line}\n`);
  write(`failed: ${failure?.message ?? OTHER_TRANSCRIPT}\n`);
  write(`replay: ${replayOf(seed, shrunk.options, "--trace")}\n`);
  const { without = [], dropActions = [], callersMax } = shrunk.options;
  // The lab supports no mutants and only the buckets' workload, so a link would replay a different run.
  if ((process.env["TABRING_MUTANT"] ?? "") === "" && String(options.workloads) === "buckets")
    write(
      `in the lab: ${linkOfSeed({ seed, variant: { without, dropActions, callersMax }, at: replay.simulatedMs })}\n`,
    );
  return shrunk.options;
}

const given = process.argv.slice(2);
const mutantAt = given.indexOf("--mutant");
if (mutantAt >= 0) {
  const { runMutated } = await import("./mutants/run-mutated.ts");
  process.exit(await runMutated(given[mutantAt + 1] ?? "", given.toSpliced(mutantAt, 2)));
}
const line = new CommandLine(USAGE, given, {
  flags: ["json", "trace", "all", "shrink", "hashes", "small", "browser", "tables", "fast-clocks", "guests", "splits"],
  values: ["seeds", "first", "seed", "jobs", "minutes", "budget", "without", "drop", "callers", "workload"],
});

function chooseWorkloads(): WorkloadChoice {
  const flags = Object.keys(WORKLOAD_FLAGS).filter((flag) => line.has(flag));
  const names = [...line.list("workload"), ...flags.flatMap((flag) => WORKLOAD_FLAGS[flag]!)];
  if (names.length === 0 && line.has("fast-clocks")) return WORKLOAD_FLAGS["tables"]!;
  try {
    return parseWorkloads(names);
  } catch (error) {
    return line.fail((error as Error).message);
  }
}

const workloads = chooseWorkloads();
const isWholeStores = hasWholeStores({ workloads });
const hasEdits = workloads.includes("application") || workloads.includes("edits");
/** The other workloads choose their own clusters, which are all small. */
const hasBucketClusters = workloads !== "mixed" && workloads.every((name) => name === "buckets" || name === "tables");
const isGiven = (option: string): boolean => line.has(option) || line.list(option).length > 0;
for (const [option, applies] of Object.entries({
  small: hasBucketClusters,
  "fast-clocks": hasBucketClusters && workloads.includes("tables"),
  callers: !isWholeStores && !["guests", "lines"].includes(String(workloads)),
  without: !isWholeStores || hasEdits || workloads.includes("days"),
  drop: !isWholeStores,
  shrink: !isWholeStores,
  browser: !isWholeStores,
}))
  if (isGiven(option) && !applies) line.fail(`--${option} does not apply to the workload ${String(workloads)}`);
const budgetMs = 1_000 * (line.number("budget", 1) ?? Infinity);
const onlySeed = line.number("seed");
const settings = {
  first: onlySeed ?? line.number("first") ?? 1,
  seeds: onlySeed === undefined ? (line.number("seeds") ?? 200) : 1,
  jobs: Math.max(1, line.number("jobs") ?? availableParallelism()),
  json: line.has("json"),
  all: line.has("all"),
  hashes: line.has("hashes"),
  small: line.has("small"),
  options: {
    without: line.list("without"),
    dropActions: line.list("drop").map((text) => line.wholeNumber("drop", text)),
    callersMax: line.number("callers"),
    workloads,
    hasFastClocks: line.has("fast-clocks"),
  } satisfies AnySeedOptions,
};
const out = (text: string): boolean => process.stdout.write(text);
const err = (text: string): boolean => process.stderr.write(text);
const totals = { seeds: 0, failed: 0, acknowledged: 0, lost: 0, simulatedMs: 0, events: 0, large: 0, asBytes: 0 };
const sometimes: Record<string, number> = {};
/** For each cost model, the number of seeds that missed its estimate, and one of them. */
const reports: Record<string, number> = {};
const examples: Record<string, string> = {};
/** The seed that took longest to settle after its last fault. */
let slowest = { seed: 0, ms: 0 };
let tablesServedMsMax = 0;
const startedAt = performance.now();

function add(outcome: SeedOutcome): void {
  totals.seeds++;
  totals.acknowledged += outcome.acknowledged;
  totals.lost += outcome.lost;
  totals.simulatedMs += outcome.simulatedMs;
  totals.events += outcome.events;
  if (outcome.nodes >= 12 && outcome.simulatedMs >= 600_000) totals.large++;
  if (outcome.usedCodec) totals.asBytes++;
  tablesServedMsMax = Math.max(tablesServedMsMax, outcome.tablesServedMs ?? 0);
  const { seed, settledMs: ms = 0 } = outcome;
  if (ms > slowest.ms) slowest = { seed, ms };
  for (const [model, message] of Object.entries(outcome.reports ?? {})) {
    reports[model] = (reports[model] ?? 0) + 1;
    examples[model] ??= `seed ${seed}: ${message.slice(0, LINE_CHARACTERS)}`;
  }
  for (const [name, count] of Object.entries(outcome.sometimes)) sometimes[name] = (sometimes[name] ?? 0) + count;
}

/** Seeds in which an invariant failed. */
const verdicts = new Map<number, SeedOutcome>();
const hashes: Record<number, string> = {};
const failures: { readonly seed: number; readonly message: string; readonly replay: string }[] = [];

/** Returns whether to continue. */
function onReport(report: SeedReport | Unanswered): boolean {
  if ("why" in report) {
    totals.seeds++;
    return onFailure(report.seed, report.why, "", true);
  }
  const { outcome, same } = report;
  const { seed, failure, shape } = outcome;
  add(outcome);
  if (outcome.transcriptHash !== undefined) hashes[seed] = outcome.transcriptHash;
  if (failure === undefined && same) return true;
  const hasVerdict = failure?.invariant !== HARNESS;
  if (hasVerdict) verdicts.set(seed, outcome);
  if (isWholeStores && !settings.all && !line.has("trace")) for (const text of outcome.timeline) err(`  ${text}\n`);
  return onFailure(seed, failure?.message ?? OTHER_TRANSCRIPT, `  [${shape}]`, !hasVerdict);
}

/** Returns whether to continue. With `isListed`, the failure is printed and the run continues even without `--all`. */
function onFailure(seed: number, message: string, shape: string, isListed: boolean): boolean {
  totals.failed++;
  const replay = replayOf(seed, settings.options);
  failures.push({ seed, message, replay });
  // Seeds of whole stores are not shrunk, so nothing is left to explain later.
  if (settings.all || isListed || isWholeStores) err(`seed ${seed}: ${message}${shape}\n  replay: ${replay}\n`);
  return settings.all || isListed;
}

function* ordersInTime(): Generator<SeedOrder> {
  const options = settings.hashes ? { ...settings.options, trace: true } : settings.options;
  for (let seed = settings.first; seed < settings.first + settings.seeds; seed++) {
    if (performance.now() - startedAt > budgetMs) return;
    if (!settings.small || !clusterOfSeed(seed).large) yield { seed, options, twice: seed % 100 === 0 };
  }
}

if (line.has("trace")) {
  const onLine = (text: string): void => void out(`${text}\n`);
  for (const { seed, options } of ordersInTime())
    if (!onReport(await runAnyOrder({ seed, options: { ...options, trace: true, onLine }, twice: false }))) break;
} else {
  const processes = Math.min(settings.jobs, settings.seeds);
  const minutes = line.number("minutes");
  const seedMsMax = minutes === undefined ? SEED_MS_MAX : Math.min(MINUTES_MAX, minutes) * 60_000;
  await runInPool(ordersInTime(), { processes, seedMsMax, inBrowser: line.has("browser") }, onReport);
}

const failed = settings.all || isWholeStores ? undefined : verdicts.get(Math.min(...verdicts.keys()));
if (failed !== undefined) {
  const { seed } = failed;
  const needed = await explainFailure(seed, settings.options, err);
  if (line.has("shrink")) {
    const path = `src/sim/scenarios/seed-${seed}.txt`;
    writeFileSync(path, `# Seed ${seed}: ${failed.failure?.message ?? ""}\nseed ${seed} ${describeOptions(needed)}\n`);
    err(`scenario: ${path}; to add its transcript, run UPDATE=1 npx vitest run src/sim/scenarios/scenario.test.ts\n`);
  }
}

const seconds = (performance.now() - startedAt) / 1_000;
const countOf = (what: string): number => sometimes[what] ?? 0;
const ofBothKinds = (what: string): number => countOf(`table ${what}`) + countOf(`table typed ${what}`);
const isStandard = !settings.small && budgetMs === Infinity;
const neverReached = isStandard ? requiredPoints(workloads, totals.seeds).filter((point) => countOf(point) === 0) : [];
const hasTables = workloads === "mixed" ? countOf("table elected") > 0 : workloads.includes("tables");
const tables = !hasTables
  ? undefined
  : {
      written: countOf("table answer written"),
      conditionsFailed: countOf("table answer refused"),
      transactions: countOf("table transaction"),
      readsByLease: countOf("table read by lease"),
      readsByRound: countOf("table read by round"),
      eventualReads: countOf("table read by copy"),
      indexPages: ofBothKinds("index page checked"),
      scanPages: ofBothKinds("scan page checked"),
      drops: ofBothKinds("drop checked"),
      dropsAcrossLeaders: countOf("table leader changed during a drop"),
      noMajority: countOf("table answer no-majority"),
      elections: countOf("table elected"),
      seatChanges: countOf("table seats"),
      recoveries: countOf("table recovered"),
      staleReads: failures.filter(({ message }) => message.includes("a stale read")).length,
      servedMsMax: tablesServedMsMax,
    };
const versionsRead = versionsReadPoints.map((point) => sometimes[point] ?? 0);
const reads = Math.max(
  1,
  versionsRead.reduce((sum, count) => sum + count, 0),
);
const summary = {
  seeds: totals.seeds,
  failed: totals.failed,
  failures: failures.toSorted((a, b) => a.seed - b.seed),
  reports,
  acknowledged: totals.acknowledged,
  lost: totals.lost,
  ...(tables && { tables }),
  simulatedHours: Number((totals.simulatedMs / 3_600_000).toFixed(3)),
  largeSeeds: totals.large,
  seedsAsBytes: totals.asBytes,
  settledMsMax: slowest.ms,
  settledMsMaxSeed: slowest.seed,
  processes: Math.min(settings.jobs, settings.seeds),
  events: totals.events,
  eventsPerSecond: Math.round(totals.events / seconds),
  neverReached,
  /** The shares of gets that returned 0, 1, 2, 3, and 4 or more versions. */
  divergence: versionsRead.map((count) => Number((count / reads).toFixed(6))),
  sometimes: Object.fromEntries(Object.entries(sometimes).sort(([a], [b]) => (a < b ? -1 : 1))),
  ...(settings.hashes ? { hashes } : {}),
};
if (settings.json) out(`${JSON.stringify(summary)}\n`);
else {
  const settled = `settled within ${summary.settledMsMax} ms (seed ${summary.settledMsMaxSeed})`;
  const speed = `, ${summary.eventsPerSecond} events a second; ${settled}`;
  out(
    `${summary.seeds} seeds, ${summary.failed} failed; ${summary.acknowledged} puts acknowledged, ` +
      `${summary.lost} lost; ` +
      `${summary.simulatedHours} simulated hours in ${seconds.toFixed(1)} s${isWholeStores ? "" : speed}\n`,
  );
  const counts = (names: string[]) => names.map((name) => `${countOf(`edits ${name}`)} ${name}`).join(", ");
  if (hasEdits) out(`edits: ${counts(EDIT_FATES)}\n`);
  if (countOf("edits pairs of pages") > 0) out(`text and presence: ${counts(TYPING_COUNTS)}\n`);
  if (tables !== undefined)
    out(
      `tables: ${tables.written} writes, ${tables.readsByLease + tables.readsByRound} strong reads, ` +
        `${tables.staleReads} stale; ${tables.elections} elections; served within ${tables.servedMsMax} ms\n` +
        `checked against the model: ${tables.indexPages} index pages, ${tables.scanPages} pages of scans, ` +
        `${tables.drops} drops (${tables.dropsAcrossLeaders} elections in the middle of one)\n`,
    );
  for (const [name, count] of Object.entries(summary.sometimes)) out(`  ${name}: ${count}\n`);
  for (const [model, seeds] of Object.entries(reports))
    out(`report: ${seeds} of ${summary.seeds} seeds missed the estimate of ${model}, such as ${examples[model]}\n`);
  if (neverReached.length > 0) out(`  never reached: ${neverReached.join(", ")}\n`);
}
process.exitCode = totals.failed > 0 || neverReached.length > 0 ? 1 : 0;
