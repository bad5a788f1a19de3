import { execFile } from "node:child_process";
import { fileURLToPath } from "node:url";
import { expect, test } from "vitest";
import { SEED_MS_MAX, type Unanswered, runInPool } from "./run-pool.ts";
import type { SeedReport } from "./seed-order.ts";
import { runSeed } from "./swarm.ts";

/** Seeds that finish quickly. */
const SEEDS = [113, 117, 173];

function outcomeOf(report: SeedReport | Unanswered): SeedReport["outcome"] {
  if ("why" in report) throw new Error(`seed ${report.seed}: ${report.why}`);
  return report.outcome;
}

test("seeds have the same outcome in separate processes as in this one", async () => {
  const outcomes = new Map<number, unknown>();
  const orders = SEEDS.map((seed) => ({ seed, options: {}, twice: seed === 113 }));
  await runInPool(orders, { processes: 2, seedMsMax: SEED_MS_MAX }, (report) => {
    const outcome = outcomeOf(report);
    outcomes.set(outcome.seed, { ...outcome, transcriptHash: undefined });
    return "same" in report && report.same;
  });
  expect(new Set(outcomes.keys())).toEqual(new Set(SEEDS));
  expect(outcomes.get(113)).toEqual({ ...runSeed(113, { trace: true }), transcriptHash: undefined });
  expect(outcomes.get(117)).toEqual(runSeed(117));
});

test("a seed has the same outcome and transcript in Chromium as in Node", async () => {
  const options = { trace: true };
  const orders = [...SEEDS, 111, 141, 180, 205, 207].map((seed) => ({ seed, options, twice: false }));
  const outcomes: unknown[] = [];
  const pool = { processes: 1, seedMsMax: SEED_MS_MAX, inBrowser: true };
  await runInPool(orders, pool, (report) => outcomes.push(outcomeOf(report)) > 0);
  expect(outcomes).toEqual(orders.map(({ seed }) => runSeed(seed, options)));
});

test("no further seed starts after a report returns false", async () => {
  const seen: number[] = [];
  const orders = Array.from({ length: 50 }, () => ({ seed: 117, options: {}, twice: false }));
  await runInPool(orders, { processes: 2, seedMsMax: SEED_MS_MAX }, (report) => {
    seen.push(outcomeOf(report).seed);
    return false;
  });
  expect(seen.length).toBeLessThanOrEqual(2);
});

test("a seed whose process crashes is reported, and the next one runs in another process", async () => {
  const reports: (SeedReport | Unanswered)[] = [];
  const crash = { seed: 7, options: { without: null as unknown as string[] }, twice: false };
  const orders = [crash, { seed: 117, options: {}, twice: false }];
  await runInPool(orders, { processes: 1, seedMsMax: SEED_MS_MAX }, (report) => reports.push(report) > 0);
  expect(reports).toEqual([
    { seed: 7, why: "its process ended with exit code 1" },
    { outcome: runSeed(117), same: true },
  ]);
});

test("the command lists each seed that took too long, with its replay command, and continues", async () => {
  const script = fileURLToPath(new URL("run.ts", import.meta.url));
  const words = ["--first", "7000", "--seeds", "2", "--jobs", "1", "--minutes", "0", "--without", "loss", "--json"];
  const { code, output, errors } = await new Promise<{ code: unknown; output: string; errors: string }>((resolve) => {
    execFile(process.execPath, ["--import", "tsx", script, ...words], (error, output, errors) =>
      resolve({ code: error?.code, output, errors }),
    );
  });
  const replays = [7000, 7001].map((seed) => `npm run sim -- --seed ${seed} --without loss`);
  const failures = replays.map((replay, i) => ({
    seed: 7000 + i,
    message: "it did not end within 0 minutes",
    replay,
  }));
  expect(JSON.parse(output)).toMatchObject({ seeds: 2, failed: 2, failures });
  for (const replay of replays) expect(errors).toContain(`replay: ${replay}\n`);
  expect(code).toBe(1);
});
