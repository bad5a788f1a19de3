/** Describes the three strategies that merge versions of a cart, and the effect of each on given versions. */

import type { Comparison, Difference, Outcome } from "../../src/reconcile/cart-comparison.ts";
import type { Quantities } from "../../src/reconcile/quantities.ts";
import type { CartStrategy } from "../../src/reconcile/cart-names.ts";
import { listed, count } from "../shared/words.ts";

export const STRATEGY_NAMES: Readonly<Record<CartStrategy, string>> = {
  union: "union of all versions",
  "observed-remove": "observed-remove",
  yjs: "Yjs",
};

export const STRATEGY_IDEAS: Readonly<Record<CartStrategy, string>> = {
  union: "The paper’s way: every book of every version, in the largest number that any version has.",
  "observed-remove": "Every copy has a tag of its own. A removal deletes only the tags that it saw.",
  yjs: "Yjs is a software package for shared documents. The number of copies is one field; the last to set it wins.",
};

/**
 * Describes one outcome in at least one sentence, such as "Brings back Walden (removed in version 2)."
 * @param nameOf names a readable sibling by its index
 */
export function outcomeWords(
  outcome: Omit<Outcome, "strategy">,
  comparison: Comparison,
  titleOf: (item: string) => string,
  nameOf: (index: number) => string,
): readonly string[] {
  const faithful = comparison.outcomes.find((one) => one.strategy === "observed-remove")?.quantities;
  const who = (difference: Difference): string => listed(difference.versions.map(nameOf));
  /** Names just the book if all its copies are added or removed, and otherwise includes the quantity. */
  const told = ({ item, copies }: Difference, rest: Quantities | undefined): string =>
    rest?.has(item) === true ? `${count(copies, "copy", "copies")} of ${titleOf(item)}` : titleOf(item);
  const sentences = [
    ...outcome.broughtBack.map((back) => `Brings back ${told(back, faithful)} (removed in ${who(back)}).`),
    ...outcome.lost.map((lost) => `Loses ${told(lost, outcome.quantities)} (added in ${who(lost)}).`),
  ];
  const respected = comparison.removed.filter((one) => !outcome.broughtBack.some((back) => back.item === one.item));
  for (const one of respected) sentences.push(`Leaves out ${told(one, outcome.quantities)}, as ${who(one)} did.`);
  if (outcome.broughtBack.length === 0 && outcome.lost.length === 0)
    sentences.push(respected.length === 0 ? "Loses nothing." : "Loses nothing that was added.");
  return sentences;
}

/** Whether a sentence of `outcomeWords` reports harm. */
export const isHarm = (sentence: string): boolean => /^(Brings back|Loses (?!nothing))/.test(sentence);

/** Returns a function that names a readable sibling by its index, such as "version 2". */
export function namedAmong(readable: readonly number[]): (index: number) => string {
  return (index) => `version ${(readable[index] ?? index) + 1}`;
}
