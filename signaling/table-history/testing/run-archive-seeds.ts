/**
 * `tsx run-archive-seeds.ts [--trace] SEED...`: runs seeds of `archive-seed.ts` until one fails, and then exits with 1.
 * Its last line is the report that the runner of mutants reads.
 */

import { InvariantViolation } from "../../../src/sim/checkers/invariant.ts";
import type { FailedSeed, SeedsReport } from "../../../src/sim/mutants/run-to-failure.ts";
import { runArchiveSeed } from "./archive-seed.ts";

const words = process.argv.slice(2).filter((word) => word !== "--trace");
if (words.length === 0 || !words.every((word) => /^\d+$/.test(word)))
  throw new Error("usage: tsx run-archive-seeds.ts [--trace] SEED...");
const print = (line: string): void => void process.stdout.write(`${line}\n`);
const failed: FailedSeed[] = [];
let seeds = 0;
while (seeds < words.length && failed.length === 0) {
  const seed = Number(words[seeds++]);
  await runArchiveSeed(seed, process.argv.includes("--trace") ? print : () => {}).catch((error: Error) => {
    const invariant = error instanceof InvariantViolation ? error.invariant : "harness";
    failed.push({ seed, invariant, message: error.message });
  });
}
print(JSON.stringify({ seeds, failed } satisfies SeedsReport));
process.exitCode = failed.length;
