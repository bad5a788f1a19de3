/** Parses the flags of `npm run e2e:chaos`, and formats its result as readable text. */

import { parseArgs } from "node:util";
import type { BankResult } from "./bank/bank.ts";
import type { ChaosResult } from "./chaos.ts";

export const USAGE = `Usage: npm run e2e:chaos -- [--minutes M] [--seed N] [--visitors | --bank] [--json]
  --minutes M  how long to inject faults: a positive number, 1 by default
  --seed N     determines the order of the faults: a non-negative integer, by default taken from the clock
  --visitors   adds visitors who never return, and lets the tabs of one browser become dormant within seconds
  --bank       transfers money across the partitions of a splitting table, instead of writing to a bucket
  --json       prints only the result, as one object`;

export interface Settings {
  readonly minutes: number;
  readonly seed: number;
  readonly json: boolean;
  readonly visitors?: true;
  readonly bank?: true;
}

/** Returns the settings, or an error message if the flags are invalid. */
export function settingsOf(args: readonly string[]): Settings | string {
  try {
    const [text, flag] = [{ type: "string" }, { type: "boolean" }] as const;
    const options = { minutes: text, seed: text, visitors: flag, bank: flag, json: flag };
    const { values } = parseArgs({ args: [...args], options });
    const minutes = Number(values.minutes ?? 1);
    const seed = Number(values.seed ?? Date.now() % 1_000_000);
    if (!/^\d+(\.\d+)?$/.test(values.minutes ?? "1") || minutes <= 0)
      return `--minutes must be a positive number, but is "${values.minutes}".`;
    if (!/^\d+$/.test(values.seed ?? "0") || !Number.isSafeInteger(seed))
      return `--seed must be a non-negative safe integer, but is "${values.seed}".`;
    if (values.bank === true && values.visitors === true)
      return "--bank cannot be combined with --visitors, who could leave with a majority of a partition's votes.";
    return {
      minutes,
      seed,
      json: values.json ?? false,
      ...(values.visitors === true && { visitors: true }),
      ...(values.bank === true && { bank: true }),
    };
  } catch (error) {
    return (error as Error).message;
  }
}

function bucketLines(result: ChaosResult): string[] {
  const { acknowledged, failed, unknown, lost, resurrected, fabricated, keys, violations } = result;
  return [
    `${acknowledged} writes to ${keys} keys were acknowledged, ${failed} failed, ${unknown} have an unknown outcome.`,
    ...violations.map(({ kind, key, operation }) => `${kind}: ${key}, operation ${operation}`),
    `${lost} lost, ${resurrected} resurrected, ${fabricated} fabricated.`,
  ];
}

function bankLines(result: BankResult): string[] {
  const { acknowledged, acrossGroups, retried, refused, unknown, splits, reads, sums, violations } = result;
  return [
    `${acknowledged} transfers were acknowledged, at least ${acrossGroups} across groups and ${retried} after a retry.`,
    `${refused} were refused, and ${unknown} have an unknown outcome.`,
    `The table split ${splits} times. ${reads} strong reads and ${sums} sums were checked.`,
    ...violations.map(({ kind, detail }) => `${kind}: ${detail}`),
    `${violations.length} violations.`,
  ];
}

export function summary(result: ChaosResult | BankResult): string {
  const { faults, log } = result;
  const counts = Object.entries(faults).map(([fault, count]) => `${fault} ${count}`);
  const lines = [`Faults: ${counts.join(", ")}.`, ...("splits" in result ? bankLines(result) : bucketLines(result))];
  return [...lines, ...(log === undefined ? [] : [`The log is ${log}`])].join("\n");
}
