/**
 * Names the law that a wrong merge breaks: a CRDT's merge is commutative, associative and idempotent (Shapiro et al.
 * 2011). The histories test the laws, since nodes merge in any order, also merged values and copies of one value.
 *
 * A law is named only with two merges that it requires to mean the same, of which one is right and the other is wrong.
 */

import type { PureFunctions } from "./pure-functions.ts";
import type { DataType, Version } from "./replica-model.ts";
import { SolutionError } from "./sandbox/source.ts";

/** A version, or the merge of several terms. */
type Term<What> = Version<What> | Term<What>[];

const isMerge = <What>({ parents, change }: Version<What>): boolean => parents.length > 1 && change === undefined;

function wordsOf<What>(term: Term<What>): string {
  return Array.isArray(term) ? `merge([${term.map(wordsOf).join(", ")}])` : term.name;
}

function permutations<Item>(items: readonly Item[]): Item[][] {
  if (items.length < 2) return [[...items]];
  return items.flatMap((item, i) => permutations(items.filter((_, j) => j !== i)).map((rest) => [item, ...rest]));
}

/** Returns a sentence about the wrong version, or undefined if no law explains it. */
export function brokenLaw<What, Meaning>(
  type: DataType<What, Meaning>,
  wrong: Version<What>,
  code: PureFunctions,
): string | undefined {
  if (!isMerge(wrong)) return undefined;
  const valueOf = (term: Term<What>): unknown =>
    Array.isArray(term) ? type.merge(code, term.map(valueOf)) : term.value;
  /** Undefined if the code throws, which must not hide the counterexample that was already found. */
  const isRight = (term: Term<What>, { changes } = wrong): boolean | undefined => {
    try {
      return type.fault(type.meaning(code, valueOf(term)), [...changes]) === undefined;
    } catch (error) {
      if (error instanceof SolutionError) return undefined;
      throw error;
    }
  };
  const parents = [...wrong.parents];
  const sentence = (law: string, right: Term<What>, other: Term<What>): string =>
    `Your merge is not ${law}: ${wordsOf(right)} is right, but ${wordsOf(other)} is not.`;

  const reordered = permutations(parents).find((term) => isRight(term));
  if (reordered !== undefined) return sentence("commutative", reordered, parents);

  const doubled = parents.find((parent) => isRight([parent, parent], parent) === false);
  if (doubled !== undefined) return sentence("idempotent", doubled, [doubled, doubled]);

  const nested = parents.map((parent): Term<What> => (isMerge(parent) ? [...parent.parents] : parent));
  const flat = parents.flatMap((parent) => (isMerge(parent) ? parent.parents : [parent]));
  if (flat.length > parents.length && isRight(flat)) return sentence("associative", flat, nested);
  const inPairs = parents.slice(1).reduce<Term<What>>((merged, parent) => [merged, parent], parents[0]!);
  return parents.length > 2 && isRight(inPairs) ? sentence("associative", inPairs, parents) : undefined;
}
