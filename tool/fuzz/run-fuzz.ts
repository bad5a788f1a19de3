/**
 * Fuzzes the parsers that a stranger, a guest or a DynamoDB client can reach, and gives each the same time.
 * `npm run fuzz` starts this with a heap of 256 MiB. It exits with an error at the first failure.
 *
 *     npm run fuzz -- [--seconds 600] [--seed 1] [--target NAME] [--case NUMBER]
 */

import { parseArgs } from "node:util";
import { Prng } from "../../src/base/prng.ts";
import { DYNAMODB_TARGETS } from "./dynamodb-targets.ts";
import { fuzz } from "./fuzzer.ts";
import { LINK_TARGETS } from "./link-targets.ts";
import { TEXT_TARGETS } from "./text-targets.ts";

const BATCH_CASES = 200;
const RESIDENT_MIB_MAX = 768;

const text = { type: "string" } as const;
const { values } = parseArgs({ options: { seconds: text, seed: text, target: text, case: text } });

function integerOption(name: "seconds" | "seed" | "case", fallback: number): number {
  if (!/^\d{1,15}$/.test(values[name] ?? "0")) throw new Error(`--${name} must be a whole number.`);
  return Number(values[name] ?? fallback);
}

const all = { ...LINK_TARGETS, ...TEXT_TARGETS, ...DYNAMODB_TARGETS };
const targets = Object.entries(all).filter(([name]) => name === (values.target ?? name));
if (targets.length === 0) throw new Error(`--target must be one of ${Object.keys(all).join(", ")}.`);
const isReplay = values.case !== undefined;
const first = integerOption("case", Prng.fromNumber(integerOption("seed", 1)).below(2 ** 31));
const [batch, durationMs] = isReplay ? [1, 0] : [BATCH_CASES, (1_000 * integerOption("seconds", 600)) / targets.length];
const residentMib = (): number => Math.round(process.resourceUsage().maxRSS / 1_024);

for (const [name, target] of targets) {
  // Print the name first, because a process that runs out of heap cannot report anything.
  process.stdout.write(name.padEnd(16));
  const until = performance.now() + durationMs;
  let [cases, accepted] = [0, 0];
  do {
    accepted += fuzz(name, target, first + cases, batch);
    cases += batch;
    if (residentMib() > RESIDENT_MIB_MAX) throw new Error(`${residentMib()} MiB in use by case ${first + cases}.`);
    await new Promise(setImmediate);
  } while (performance.now() < until);
  console.log(`${cases} inputs, ${Math.round((100 * accepted) / cases)}% accepted`);
}
console.log(`No failure from case ${first} on. Peak resident memory: ${residentMib()} MiB.`);
