/**
 * `npm run sim:years -- [--days 1095] [--script-minutes 120] [--month-days 30] [--seed 1] [--never-forget] [--trace]`
 *
 * Runs `years.ts`, prints the sizes, and exits with code 1 if one has grown, a write is lost or a deleted one returns.
 */

import { parseArgs } from "node:util";
import { BOUNDED, type Sizes } from "./sizes.ts";
import { runYears } from "./years.ts";

const { values } = parseArgs({
  options: {
    days: { type: "string", default: "1095" },
    "script-minutes": { type: "string", default: "120" },
    "month-days": { type: "string" },
    trace: { type: "boolean", default: false },
    seed: { type: "string", default: "1" },
    "never-forget": { type: "boolean", default: false },
  },
});

function numberOf(flag: "days" | "script-minutes" | "month-days" | "seed", min: number): number {
  const number = Number(values[flag]);
  if (!Number.isInteger(number) || number < min) throw new Error(`--${flag} must be a whole number from ${min}`);
  return number;
}

const print = (line: string): void => void process.stdout.write(`${line}\n`);
const cpuSeconds = (): string => ((process.cpuUsage().user + process.cpuUsage().system) / 1e6).toFixed(0);
const monthDays = values["month-days"] === undefined ? undefined : numberOf("month-days", 1);

function onMonth(day: number, month: Sizes): void {
  print(`day ${day}: ${BOUNDED.map((name) => `${name} ${month.mean(name).toFixed(0)}`).join(", ")}; ${cpuSeconds()} s`);
}

const { sizes, grown, counts } = await runYears({
  days: numberOf("days", 4 * (monthDays ?? 30)),
  scriptPeriodMs: 60_000 * numberOf("script-minutes", 1),
  seed: numberOf("seed", 0),
  monthDays,
  forgets: !values["never-forget"],
  onMonth,
  onLine: values.trace ? print : undefined,
});
const row = (name: string, ...cells: string[]): void =>
  print(name.padEnd(32) + cells.map((cell) => cell.padStart(13)).join(""));
row("\nbytes, or entries of a clock", "month three", "last third", "ratio");
for (const { name, early, late } of sizes) row(name, early.toFixed(0), late.toFixed(0), (late / early).toFixed(2));
for (const [what, count] of Object.entries(counts)) print(`${what}: ${count}`);
print(grown.length === 0 ? "passed" : `FAILED: ${grown.join(", ")} grew with the history`);
process.exitCode = grown.length === 0 ? 0 : 1;
