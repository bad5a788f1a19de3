/** Parses the flags of `npm run e2e:chaos`, and formats its result as readable text. */

import { parseArgs } from "node:util";
import type { ChaosResult } from "./chaos.ts";

export const USAGE = `Usage: npm run e2e:chaos -- [--minutes M] [--seed N] [--visitors] [--json]
  --minutes M  how long to inject faults: a positive number, 1 by default
  --seed N     determines the order of the faults: a non-negative integer, by default taken from the clock
  --visitors   adds visitors who never return, and lets the tabs of one browser become dormant within seconds
  --json       prints only the result, as one object`;

export interface Settings {
  readonly minutes: number;
  readonly seed: number;
  readonly json: boolean;
  readonly visitors?: true;
}

/** Returns the settings, or an error message if the flags are invalid. */
export function settingsOf(args: readonly string[]): Settings | string {
  try {
    const [text, flag] = [{ type: "string" }, { type: "boolean" }] as const;
    const options = { minutes: text, seed: text, visitors: flag, json: flag };
    const { values } = parseArgs({ args: [...args], options });
    const minutes = Number(values.minutes ?? 1);
    const seed = Number(values.seed ?? Date.now() % 1_000_000);
    if (!/^\d+(\.\d+)?$/.test(values.minutes ?? "1") || minutes <= 0)
      return `--minutes must be a positive number, but is "${values.minutes}".`;
    if (!/^\d+$/.test(values.seed ?? "0") || !Number.isSafeInteger(seed))
      return `--seed must be a non-negative safe integer, but is "${values.seed}".`;
    return { minutes, seed, json: values.json ?? false, ...(values.visitors === true && { visitors: true }) };
  } catch (error) {
    return (error as Error).message;
  }
}

export function summary(result: ChaosResult): string {
  const { acknowledged, failed, unknown, lost, resurrected, fabricated, keys, faults, violations, log } = result;
  const lines = [
    `${acknowledged} writes to ${keys} keys were acknowledged, ${failed} failed, ${unknown} have an unknown outcome.`,
    `Faults: ${Object.entries(faults)
      .map(([fault, count]) => `${fault} ${count}`)
      .join(", ")}.`,
    ...violations.map(({ kind, key, operation }) => `${kind}: ${key}, operation ${operation}`),
    `${lost} lost, ${resurrected} resurrected, ${fabricated} fabricated.`,
  ];
  return [...lines, ...(log === undefined ? [] : [`The log is ${log}`])].join("\n");
}
