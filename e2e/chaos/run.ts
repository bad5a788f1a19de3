/**
 * Injects faults into real tabs and checks the data that they keep; see chaos.ts and bank/bank.ts.
 *
 *   npm run e2e:chaos -- [--minutes M] [--seed N] [--visitors | --bank] [--json]
 *
 * Exit code 0: no violations. 1: violations, or the run did not finish. 2: invalid flags.
 */

import { fileURLToPath } from "node:url";
import { runBank } from "./bank/bank.ts";
import { runChaos } from "./chaos.ts";
import { USAGE, settingsOf, summary } from "./command-line.ts";

async function main(): Promise<number> {
  const settings = settingsOf(process.argv.slice(2));
  if (typeof settings === "string") {
    process.stderr.write(`${settings} Nothing was started.\n${USAGE}\n`);
    return 2;
  }
  const { minutes, seed, json, visitors, bank } = settings;
  const stop = new AbortController();
  for (const signal of ["SIGINT", "SIGTERM"] as const) process.on(signal, () => stop.abort());
  const say = (text: string): void => void (json || process.stdout.write(`${text}\n`));
  say(`Seed ${seed}, ${minutes} minutes.`);
  const logPath = fileURLToPath(
    new URL(`../../test-results/chaos-${bank ? "bank-" : ""}${seed}.jsonl`, import.meta.url),
  );
  try {
    const result = await (bank ? runBank : runChaos)({ minutes, seed, visitors, logPath, say, signal: stop.signal });
    process.stdout.write(`${json ? JSON.stringify(result) : summary(result)}\n`);
    return result.violations.length === 0 ? 0 : 1;
  } catch (error) {
    const why = error instanceof Error && !stop.signal.aborted ? error.stack : error;
    process.stderr.write(`${String(why)}\nThe log is ${logPath}\n`);
    return 1;
  }
}

process.exit(await main());
