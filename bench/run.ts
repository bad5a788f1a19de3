/**
 * `npm run bench`: compares Tabring with a hand-written baseline (baseline.ts) and with other libraries (compare/).
 * plan.ts defines the flags, parts/ has the measurements, and README.md explains the method.
 *
 * Each measurement has its own browser, so a failure does not affect the others, but the exit code is then 1. A slow
 * result is not a failure. Progress goes to stderr. The results are saved after each measurement.
 */

import { mkdirSync, readFileSync, writeFileSync } from "node:fs";
import { availableParallelism, cpus, loadavg, type } from "node:os";
import { PEERS } from "./compare/peers.ts";
import { defaultParameters } from "../src/core/dynamo/protocol/config.ts";
import { sectionsOf, writeDocs } from "./docs-page.ts";
import { processorTimes, stolenShare } from "./host.ts";
import { VALUE_BYTES } from "./items.ts";
import { type Measurement, type Row, fromFile, rowsOf, toFile, toJson } from "./measurements.ts";
import { closed, keys, uncached } from "./parts/closed.ts";
import { converged } from "./parts/converged.ts";
import { everyday } from "./parts/everyday.ts";
import { forming } from "./parts/forming.ts";
import { join } from "./parts/join.ts";
import { lists } from "./parts/lists.ts";
import { live } from "./parts/live.ts";
import { open } from "./parts/open.ts";
import { peers } from "./parts/peers.ts";
import { reopen } from "./parts/reopen.ts";
import { rings } from "./parts/rings.ts";
import { scale } from "./parts/scale.ts";
import { tables } from "./parts/tables.ts";
import { HELP, type PartName, type Plan, UsageError, planOf } from "./plan.ts";
import type { Job } from "./rounds.ts";
import { Scope } from "./scope.ts";
import { buildPage } from "./site.ts";
import { type Subject, TABS } from "./systems.ts";
import { Tabs } from "./tabs.ts";

const SAVED = "test-results/bench.json";
/** A measurement is aborted if it makes no progress for this long, in addition to the time of its rounds. */
const STALLED_MS = 240_000;
const HEARTBEAT_MS = 15_000;

const RUN: Readonly<Record<PartName, (job: Job) => AsyncIterable<Row>>> = {
  everyday,
  closed,
  open,
  live,
  converged,
  peers,
  keys,
  uncached,
  reopen,
  lists,
  rings,
  scale,
  join,
  forming,
  tables,
  // These parts are imported lazily, because loading the SDK or the simulator takes seconds.
  async *dynamodb(job) {
    yield* (await import("./parts/dynamodb.ts")).dynamodb(job);
  },
  async *counts(job) {
    yield* (await import("./parts/counts.ts")).counts(job);
  },
  async *crowds(job) {
    yield* (await import("./parts/crowds.ts")).crowds(job);
  },
  async *busiest(job) {
    yield* (await import("./parts/busiest.ts")).busiest(job);
  },
  async *simulated(job) {
    yield* (await import("./parts/simulated.ts")).simulated(job);
  },
};

function subjectsOf(part: PartName, { systems }: Plan): readonly Subject[] {
  // One measurement covers both systems, so that they take turns.
  if (part === "everyday")
    return systems.filter((subject) => subject === "tabring" || subject === "y-webrtc").slice(0, 1);
  if (part === "open" || part === "live" || part === "converged") return systems;
  return systems.filter((subject) => (subject === "tabring") !== (part === "peers"));
}

function report(text: string): void {
  const line = `${new Date(performance.now()).toISOString().slice(11, 19)} ${text}`;
  process.stderr.write(`${line}\n`);
}

let installed: Promise<void> | undefined;

/** Installs the other libraries at the first call. */
async function versionOf(subject: Subject): Promise<string | undefined> {
  if (subject === "tabring") return undefined;
  const libraries = await import("./compare/libraries.ts");
  await (installed ??= Promise.resolve().then(libraries.installLibraries));
  return libraries.versionOf(PEERS[subject]);
}

/** Runs one measurement. Never rejects: an error is returned as `failure`. */
async function attempt(
  part: PartName,
  job: Omit<Job, "progress">,
  label: string,
): Promise<Pick<Measurement, "version" | "failure" | "rows">> {
  const rows: Row[] = [];
  let version: string | undefined;
  let watchdog: NodeJS.Timeout | undefined;
  let silentMs = 0;
  const progress = (text: string): void => {
    silentMs = 0;
    watchdog?.refresh();
    report(`${label}: ${text}`);
  };
  const collect = async (): Promise<void> => {
    for await (const row of RUN[part]({ ...job, progress })) rows.push(row);
  };
  try {
    progress(`starting ${job.subject}`);
    version = await versionOf(job.subject);
    await new Promise<void>((resolve, reject) => {
      watchdog = setInterval(() => {
        silentMs += HEARTBEAT_MS;
        if (silentMs < STALLED_MS + (10 + job.plan.rounds) * job.plan.roundMs) report(`${label}: still running`);
        else reject(new Error(`No progress for ${silentMs / 1_000} s.`));
      }, HEARTBEAT_MS);
      collect().then(resolve, reject);
    });
    return { version, rows };
  } catch (error) {
    report(`${label}: FAILED. ${String(error)}`);
    return {
      version,
      failure: String(error)
        .split("\n")[0]!
        .replace(/^(Error: |page\.\w+: )+/, ""),
      rows: [...rows],
    };
  } finally {
    clearInterval(watchdog);
    watchdog = undefined;
    await job.tabs.scope.close();
  }
}

async function measure(plan: Plan): Promise<Measurement[]> {
  const jobs = plan.parts.flatMap((part) => subjectsOf(part, plan).map((subject) => ({ part, subject })));
  if (jobs.length === 0) throw new UsageError("None of the selected parts measures any of the selected systems.");
  const conditions = {
    machine: `${cpus()[0]?.model}, ${type()}, Node ${process.versions.node}`,
    processors: availableParallelism(),
    load: loadavg()[0]!,
    date: new Date().toISOString().slice(0, 10),
    rounds: plan.rounds,
    roundMs: plan.roundMs,
  };
  const all: Measurement[] = [];
  const scope = new Scope();
  let isStopped = false;
  // Closing the browser ends the current measurement. What was measured until then is still printed.
  for (const signal of ["SIGINT", "SIGTERM"] as const)
    process.on(signal, () => {
      isStopped = true;
      process.exitCode = 1;
      void scope.close();
    });
  try {
    const builtFolder = await scope.folder("page");
    if (jobs.some(({ part }) => part !== "everyday")) await buildPage(builtFolder);
    for (const [i, { part, subject }] of jobs.entries()) {
      if (isStopped) break;
      const startedAt = performance.now();
      const times = processorTimes();
      const tabs = new Tabs(new Scope(), builtFolder);
      tabs.usesSqlite = plan.sqlite;
      scope.defer(() => tabs.scope.close());
      const outcome = await attempt(part, { plan, subject, tabs }, `[${i + 1}/${jobs.length}] ${part}`);
      if (outcome.failure !== undefined) process.exitCode = 1;
      all.push({
        part,
        subject,
        ...conditions,
        browser: tabs.browserVersion,
        seconds: (performance.now() - startedAt) / 1_000,
        stolen: stolenShare(times, processorTimes()),
        ...outcome,
      });
      mkdirSync("test-results", { recursive: true });
      writeFileSync(SAVED, toFile(all));
    }
  } finally {
    await scope.close();
  }
  report(`The results are in ${SAVED}.`);
  // Rounded as in the file, so that the tables are the same whenever they are written.
  return fromFile(toFile(all));
}

function saved(path: string): Measurement[] {
  try {
    return fromFile(readFileSync(path, "utf8"));
  } catch (error) {
    throw new UsageError(`${path} cannot be used (${(error as Error).message}).`);
  }
}

function jsonOf(measurements: readonly Measurement[]): string {
  const results = rowsOf(measurements, "closed");
  const { browser, processors, rounds, roundMs } = measurements[0] ?? {};
  const { n, r, w } = defaultParameters;
  return toJson({
    benchmark: ["ycsb", ...new Set(results.map(({ workload }) => workload))].join("-"),
    tabs: TABS,
    browser,
    processors,
    n,
    r,
    w,
    keys: results[0]?.keys,
    keyDistribution: "uniform",
    valueBytes: VALUE_BYTES,
    rounds,
    roundMs,
    results,
    measurements,
  });
}

async function main(plan: Plan): Promise<void> {
  if (plan.help) return console.log(HELP);
  const all = plan.from === undefined ? await measure(plan) : saved(plan.from);
  if (plan.json) console.log(jsonOf(all));
  else for (const [title, text] of sectionsOf(all)) console.log(`\n${title}\n\n${text}`);
  if (plan.write) writeDocs(all);
}

try {
  await main(planOf(process.argv.slice(2)));
} catch (error) {
  if (!(error instanceof UsageError)) throw error;
  console.error(`${error.message} Nothing was measured. --help lists the flags.`);
  process.exitCode = 2;
}
