/** Generates histories of changes and network partitions among three nodes that all hold one key. */

import type { Prng } from "../../../src/base/prng.ts";

export const NODES = ["a", "b", "c"] as const;
const RANDOM_HISTORIES = 24;

/** `what` is the exercise's own description of a change, such as a book to add. */
export type Step<What> =
  | { readonly do: "change"; readonly node: string; readonly what: What }
  | { readonly do: "read" | "cut"; readonly node: string }
  | { readonly do: "heal" };

export const change = <What>(node: string, what: What): Step<What> => ({ do: "change", node, what });
export const cut = (node: string): Step<never> => ({ do: "cut", node });
export const healAndRead = (node: string): Step<never>[] => [{ do: "heal" }, { do: "read", node }];

/** Histories of 4 to 12 steps, the shorter ones first. Each has a cut, and ends with a heal and a read. */
export function randomHistories<What>(random: Prng, changes: readonly What[]): Step<What>[][] {
  const anyNode = (): string => random.pick(NODES)!;
  const anyChange = (): Step<What> => change(anyNode(), random.pick(changes)!);
  const anyStep = (): Step<What> => {
    if (random.chance(0.7)) return anyChange();
    return random.pick<Step<What>>([cut(anyNode()), cut(anyNode()), ...healAndRead(anyNode())])!;
  };
  return Array.from({ length: RANDOM_HISTORIES }, (_, i) => [
    ...Array.from({ length: random.below(3) }, anyChange),
    cut(anyNode()),
    anyChange(),
    ...Array.from({ length: 1 + Math.floor((6 * i) / RANDOM_HISTORIES) }, anyStep),
    ...healAndRead(anyNode()),
  ]);
}

/** The history without its second half, and then without each single step. */
export function shorterHistories<What>(steps: readonly Step<What>[]): Step<What>[][] {
  if (steps.length < 2) return [];
  const withoutOne = steps.map((_, omitted) => steps.filter((_, i) => i !== omitted));
  return [steps.slice(0, Math.floor(steps.length / 2)), ...withoutOne.reverse()];
}
