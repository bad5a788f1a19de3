/**
 * Shrinks a failing seed. It removes whole fault classes, the healthy-core phase, clients, and then single actions, as
 * long as the run still breaks the same invariant. The result is only roughly minimal, because removing one element
 * also changes the random choices of the others.
 *
 * Limit: each attempt is a complete run, and `mayGoOn` is called before each one.
 */

import { type AnySeedOptions, runAnySeed } from "./any-seed.ts";
import type { SeedOutcome } from "./swarm.ts";
import { WORKLOAD_FLAGS, parseWorkloads } from "./workloads.ts";

export interface Shrunk {
  readonly options: AnySeedOptions;
  readonly outcome: SeedOutcome;
  readonly runs: number;
}

/** `run` is `runAnySeed`, unless a test replaces it. */
export function shrink(seed: number, options: AnySeedOptions, mayGoOn: () => boolean, run = runAnySeed): Shrunk {
  let best: Shrunk = { options, outcome: run(seed, options), runs: 1 };
  const invariant = best.outcome.failure?.invariant;
  if (invariant === undefined) return best;

  /** Whether the run still fails in the same way after this change. If so, the change is kept. */
  const fails = (change: AnySeedOptions): boolean => {
    if (!mayGoOn()) return false;
    const smaller = { ...best.options, ...change };
    const outcome = run(seed, smaller);
    const runs = best.runs + 1;
    const same = outcome.failure?.invariant === invariant;
    best = same ? { options: smaller, outcome, runs } : { ...best, runs };
    return same;
  };

  const without = (): readonly string[] => best.options.without ?? [];
  let before: number;
  do {
    before = without().length;
    for (const name of ["core", "ambush", "chained-puts", "older-versions", ...best.outcome.faultClasses])
      if (!without().includes(name)) fails({ without: [...without(), name] });
  } while (without().length > before);
  // These workloads have no number of callers, and the command line would reject the option in the replay.
  if (!["guests", "lines"].includes(String(options.workloads)))
    for (const callersMax of [1, 2, 3]) if (fails({ callersMax })) break;
  dropActions(() => best, fails);
  return best;
}

/** Tries to drop halves of the actions first, then quarters, down to single actions. */
function dropActions(best: () => Shrunk, fails: (change: AnySeedOptions) => boolean): void {
  const all = best().outcome.actions.map((_, i) => i);
  for (let size = Math.ceil(all.length / 2); size >= 1; size = size === 1 ? 0 : Math.ceil(size / 2)) {
    for (let from = 0; from < all.length; from += size) {
      const dropped = best().options.dropActions ?? [];
      const chunk = all.slice(from, from + size).filter((i) => !dropped.includes(i));
      if (chunk.length > 0) fails({ dropActions: [...dropped, ...chunk] });
    }
  }
}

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
