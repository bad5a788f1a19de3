/**
 * `npm run sim:mutants -- [--json] [--only NAME,...] [--first 1] [--seeds-max 2000] [--jobs N] [--control 10]`
 * `[--tables] [--guests] [--splits] [--archive] [--application] [--pinned] [--budget SECONDS] [--changed-since REF]`
 *
 * Tests the checks: runs `jobs` mutants at a time (by default one for each core), each in its own process. The exit
 * code is 1 if a mutant is not caught. A mutant runs with the scenario, test or seed that it names. The others run with
 * all seeds from `first`, or with those of their theme (`focused-faults.ts`), until one fails. `seeds-max` limits the
 * number of seeds for each; quick ones come first (`quick-first.ts`). `--tables`, `--guests`, `--splits`, `--archive`
 * and `--application` run only that topic's mutants, and `--pinned` only those that name a seed.
 *
 * A change to the core changes the course of a seed, so a named seed may stop catching its mutant. The seed is then
 * stale, and the mutant counts as missed until it gets a scenario or a test.
 *
 * `--budget` stops after that time, and gives no mutant more than a tenth of it or a minute, whichever is longer. A
 * mutant whose time runs out is reported as unsettled, which is not a failure. `--changed-since` runs the mutants of
 * changed files first.
 *
 * The unchanged source runs first, with `control` seeds, and later with every seed that caught a mutant. If
 * such a seed fails anyway, it proves nothing: the search continues after it, and the exit code is 1.
 */

import { availableParallelism } from "node:os";
import { type ThemeName, seedsOfTheme } from "../faults/focused-faults.ts";
import { applicationMutants } from "./application-mutants.ts";
import { archiveMutants } from "./archive-mutants.ts";
import { backupMutants } from "./backup-mutants.ts";
import { guestMutants } from "./guest-mutants.ts";
import { historyMutants } from "./history-mutants.ts";
import { logReplicaMutants } from "./log-replica-mutants.ts";
import { serverMutants } from "./server-mutants.ts";
import { capacityMutants } from "./capacity-mutants.ts";
import { indexMutants } from "./index-mutants.ts";
import { streamMutants } from "./stream-mutants.ts";
import { itemMutants } from "./item-mutants.ts";
import type { Mutant } from "./mutants.ts";
import { quickFirst } from "./quick-first.ts";
import { CommandLine } from "../run-arguments.ts";
import { changedFirst } from "./run-changed-first.ts";
import { OverdueError, mutantNamed, mutants, runSeeds, runTest } from "./run-mutated.ts";
import type { FailedSeed, SeedsReport } from "./run-to-failure.ts";
import { splitMutants } from "./split-mutants.ts";
import { tableMutants } from "./table-mutants.ts";

interface Finding extends Pick<Mutant, "name" | "trap"> {
  /** It ran only with the focused seeds of this theme, or only with this scenario or test. */
  readonly theme: ThemeName | undefined;
  readonly scenario: string | undefined;
  readonly test: Mutant["test"];
  readonly caught: boolean;
  /** The budget ended the search. */
  readonly isUnsettled?: boolean;
  /** The seed that the mutant names, if it no longer catches the mutant. */
  readonly staleSeed?: number | undefined;
  /** The first seed that failed. */
  readonly seed: number | undefined;
  /** The number of seeds that ran. */
  readonly seeds: number;
  readonly invariant: string | undefined;
  readonly message: string | undefined;
  readonly seconds: number;
}

/** The flags that select a group of mutants. */
const GROUP_FLAGS = ["tables", "guests", "splits", "archive", "application", "pinned"];

const line = new CommandLine(
  "npm run sim:mutants -- [--json] [--only NAME,...] [--first 1] [--seeds-max 2000] [--jobs N] [--control 10] " +
    "[--tables] [--guests] [--splits] [--archive] [--application] [--pinned] [--budget SECONDS] [--changed-since REF]",
  process.argv.slice(2),
  {
    flags: ["json", ...GROUP_FLAGS],
    values: ["first", "seeds-max", "jobs", "control", "only", "budget", "changed-since"],
  },
);
const isJson = line.has("json");
const firstSeed = line.number("first", 1) ?? 1;
const seedsMax = line.number("seeds-max", 1) ?? 2_000;
const jobs = line.number("jobs", 1) ?? availableParallelism();
const controlSeeds = line.number("control", 1) ?? 10;
const budgetMs = 1_000 * (line.number("budget", 1) ?? Infinity);
const changedSince = line.list("changed-since").at(-1);
const chosen = line.list("only").map((name) => {
  try {
    return mutantNamed(name);
  } catch (error) {
    return line.fail((error as Error).message);
  }
});
for (const flag of GROUP_FLAGS)
  if (chosen.length > 0 && line.has(flag)) line.fail(`--only and --${flag} both select mutants. Give one of them.`);

/** Seeds that ran with the unchanged source, and whether they passed. */
const controls = new Map<string, Promise<boolean>>();
/** The same for scenarios and tests. */
const fixedControls = new Map<string, Promise<SeedsReport>>();

function passesAnyway(seed: number, flags: readonly string[]): Promise<boolean> {
  const words = [String(seed), ...flags];
  let passes = controls.get(words.join());
  if (passes === undefined) {
    passes = runSeeds(undefined, words).then(({ failed: [failed] }) => {
      if (failed !== undefined) noteUnfit(seed, failed.message);
      return failed === undefined;
    });
    controls.set(words.join(), passes);
  }
  return passes;
}

/** The workloads that the mutant needs and the seed that is known to catch it; undefined for the buckets alone. */
function pinOf({ name, tableSeed, guestSeed, combination }: Mutant): Mutant["combination"] {
  const archiveSeed = archiveMutants.find((mutant) => mutant.name === name)?.archiveSeed;
  if (tableSeed !== undefined) return { workloads: "buckets,tables", seed: tableSeed };
  if (guestSeed !== undefined) return { workloads: "guests", seed: guestSeed };
  return archiveSeed === undefined ? combination : { workloads: "restores", seed: archiveSeed };
}

async function hunt(mutant: Mutant): Promise<Finding> {
  const { name, trap, theme, scenario, test } = mutant;
  const { first, step } = theme === undefined ? { first: firstSeed, step: 1 } : seedsOfTheme(theme, firstSeed);
  const startedAt = performance.now();
  const until = Math.min(budgetMs, startedAt + Math.max(budgetMs / 10, 60_000));
  const finding = (seeds: number, failed: FailedSeed | undefined, message: string | undefined): Finding => ({
    name,
    trap,
    theme,
    scenario,
    test,
    caught: failed !== undefined,
    seed: failed?.seed,
    seeds,
    invariant: failed?.invariant,
    message,
    seconds: Math.round((performance.now() - startedAt) / 100) / 10,
  });
  let seeds = 0;
  try {
    if (scenario !== undefined || test !== undefined) {
      const run = (patch?: Mutant, msMax?: number): Promise<SeedsReport> =>
        test === undefined ? runSeeds(patch, ["--scenario", scenario!], msMax) : runTest(patch, test, msMax);
      const key = JSON.stringify(test ?? scenario);
      const control = fixedControls.get(key) ?? run();
      fixedControls.set(key, control);
      const [unfit] = (await control).failed;
      if (unfit !== undefined)
        return finding(0, undefined, `the unchanged source fails it too: ${firstLine(unfit.message)}`);
      const [failed] = (await run(mutant, until - performance.now())).failed;
      return finding(0, failed, failed ? firstLine(failed.message) : `its ${test ? "test" : "scenario"} passes`);
    }
    const pin = pinOf(mutant);
    const flags = pin === undefined ? [] : [`--workload=${pin.workloads}`];
    const order = pin === undefined ? quickFirst(first, seedsMax, step) : [pin.seed];
    while (seeds < order.length) {
      const report = await runSeeds(mutant, [...order.slice(seeds).map(String), ...flags], until - performance.now());
      seeds += report.seeds;
      const [failed] = report.failed;
      if (failed !== undefined && (await passesAnyway(failed.seed, flags)))
        return finding(seeds, failed, firstLine(failed.message));
    }
    const advice = pin && `its seed ${pin.seed} is stale. Write a scenario or a test that catches this mutant.`;
    return { ...finding(seeds, undefined, advice), staleSeed: pin?.seed };
  } catch (error) {
    const isUnsettled = error instanceof OverdueError && budgetMs < Infinity;
    return { ...finding(seeds, undefined, error instanceof Error ? error.message : String(error)), isUnsettled };
  }
}

function noteUnfit(seed: number, message: string): void {
  process.stderr.write(`the unchanged source fails at seed ${seed}: ${firstLine(message)}\n`);
}

function firstLine(text: string): string {
  return text.split("\n")[0] ?? "";
}

function row(finding: Finding): string {
  const { name, scenario, test, caught, isUnsettled, seeds, seed, invariant, message, seconds } = finding;
  const by = test ? `test ${test.file}` : scenario === undefined ? `seed ${seed}` : `scenario ${scenario}`;
  const what = caught ? `${by}: ${message}` : (message ?? "no invariant failed");
  const unexpected =
    invariant === undefined || (mutantNamed(name).caughtBy as readonly string[]).includes(invariant)
      ? ""
      : " (unexpected)";
  // A process that is stopped does not report how many seeds it has run.
  const count = isUnsettled ? "?" : String(seeds);
  return (
    `${caught ? "caught" : isUnsettled ? "open  " : "MISSED"}  ${name.padEnd(40)} ${count.padStart(5)} seeds ` +
    `${String(seconds).padStart(6)} s  ${what.slice(0, 150)}${unexpected}\n`
  );
}

const ofTopics = [
  ...(line.has("tables")
    ? [
        ...tableMutants,
        ...itemMutants,
        ...indexMutants,
        ...streamMutants,
        ...capacityMutants,
        ...historyMutants,
        ...backupMutants,
      ]
    : []),
  ...(line.has("tables") ? [...logReplicaMutants, ...serverMutants] : []),
  ...(line.has("guests") ? guestMutants : []),
  ...(line.has("splits") ? splitMutants : []),
  ...(line.has("archive") ? archiveMutants : []),
  ...(line.has("application") ? applicationMutants : []),
  ...(line.has("pinned")
    ? mutants.filter((mutant) => (mutant.scenario ?? mutant.test) === undefined && pinOf(mutant) !== undefined)
    : []),
];
// Each seed that catches a mutant is run on the unchanged source anyway, so a short run saves the time of these.
const control = ofTopics.length > 0 || budgetMs < Infinity ? [] : quickFirst(firstSeed, controlSeeds);
const unfit = (await runSeeds(undefined, ["--each", ...control.map(String)])).failed;
for (const { seed, message } of unfit) noteUnfit(seed, message);
if (unfit.length > 0) process.exit(1);
const selected = chosen.length > 0 ? chosen : ofTopics.length > 0 ? [...new Set(ofTopics)] : mutants;
const hunted = changedSince === undefined ? selected : changedFirst(selected, changedSince, line);
const findings: Finding[] = [];
// All workers take the next mutant from one queue.
const queue = hunted.entries();
const work = async (): Promise<void> => {
  for (const [i, mutant] of queue) {
    if (performance.now() > budgetMs) return;
    const finding = await hunt(mutant);
    findings[i] = finding;
    if (!isJson) process.stdout.write(row(finding));
  }
};
await Promise.all(Array.from({ length: Math.min(jobs, hunted.length) }, work));
const sound = (await Promise.all(controls.values())).every((passed) => passed);
const found = findings.filter((finding) => finding.caught);
const caught = found.length;
const unsettled = findings.filter((finding) => finding.isUnsettled === true).length;
const missed = findings.length - caught - unsettled;
const unreached = hunted.length - findings.length;
const counts = found.flatMap(({ seeds }) => (seeds > 0 ? [seeds] : [])).sort((a, b) => a - b);
const medianSeeds = counts[(counts.length - 1) >> 1] ?? 0;
const maxSeeds = counts.at(-1) ?? 0;
process.stdout.write(
  isJson
    ? `${JSON.stringify({ mutants: findings, caught, missed, unsettled, unreached, medianSeeds, maxSeeds })}\n`
    : `${caught} of ${findings.length} mutants caught, ${caught - counts.length} by their scenario or test, ` +
        `the others within ${medianSeeds} seeds (median), ${maxSeeds} at most` +
        `${budgetMs < Infinity ? `; out of time for ${unsettled} that had begun and ${unreached} others` : ""}\n`,
);
process.exitCode = missed > 0 || !sound ? 1 : 0;
