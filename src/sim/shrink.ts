/**
 * Shrinks a failing seed. It removes whole fault classes, the healthy-core phase, clients, and then single actions, as
 * long as the run still breaks the same invariant. The result is only roughly minimal, because removing one element
 * also changes the random choices of the others.
 *
 * Limit: each attempt is a complete run, and `mayGoOn` is called before each one.
 */

import { type AnySeedOptions, runAnySeed } from "./any-seed.ts";
import type { SeedOutcome } from "./swarm.ts";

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
    for (const name of ["core", "ambush", "chained-puts", ...best.outcome.faultClasses])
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
