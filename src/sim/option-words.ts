/** Converts the options of a seed to words and back. */

import type { AnySeedOptions } from "./any-seed.ts";
import { WORKLOAD_FLAGS, parseWorkloads } from "./workloads.ts";

/** The options as written on the command line and in a scenario. */
export function describeOptions({
  without = [],
  dropActions: dropped = [],
  callersMax,
  workloads = ["buckets"],
  hasFastClocks,
}: AnySeedOptions): string {
  return [
    ...(String(workloads) === "buckets" ? [] : [`workload=${String(workloads)}`]),
    ...(hasFastClocks === true ? ["fast-clocks"] : []),
    ...(without.length > 0 ? [`without=${without.join(",")}`] : []),
    ...(dropped.length > 0 ? [`drop=${dropped.join(",")}`] : []),
    ...(callersMax === undefined ? [] : [`callers=${callersMax}`]),
  ].join(" ");
}

/** The reverse of `describeOptions`; undefined if a word is not an option. */
export function parseOptions(words: readonly string[]): AnySeedOptions | undefined {
  let options: AnySeedOptions = {};
  const workloads: string[] = [];
  for (const word of words) {
    const [name = "", text = ""] = word.split("=");
    const items = text.split(",").filter((item) => item !== "");
    const numbers = items.map(Number);
    if (name === "without") options = { ...options, without: items };
    else if (name === "drop" && numbers.every(Number.isInteger)) options = { ...options, dropActions: numbers };
    else if (name === "callers" && Number.isInteger(numbers[0])) options = { ...options, callersMax: numbers[0] };
    else if (name === "workload") workloads.push(...items);
    else if (Object.hasOwn(WORKLOAD_FLAGS, word)) workloads.push(...WORKLOAD_FLAGS[word]!);
    else if (word === "fast-clocks") options = { ...options, hasFastClocks: true };
    else return undefined;
  }
  return workloads.length === 0 ? options : { ...options, workloads: parseWorkloads(workloads) };
}
