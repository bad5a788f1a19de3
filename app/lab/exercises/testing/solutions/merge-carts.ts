/** Example solutions of the exercise "merge-carts". */

import type { SolutionSet } from "../solution-set.ts";

const merge = (body: string): string => `function merge(carts) {\n  return ${body};\n}`;

const LOOPS = `function merge(carts) {
  const merged = [];
  for (let i = 0; i < carts.length; i++) {
    for (const book of carts[i]) {
      if (merged.indexOf(book) === -1) merged.push(book);
    }
  }
  return merged;
}`;

const SORTED = `function merge(carts) {
  const all = [].concat(...carts).sort();
  return all.filter((book, i) => book !== all[i + 1]);
}`;

export const mergeCartsSolutions: SolutionSet = {
  styles: { set: merge("[...new Set(carts.flat())]"), loops: LOOPS, sorted: SORTED },
  wrong: {
    "takes the first": [merge("carts[0]"), /is lost/],
    "takes the longest": [merge("carts.sort((a, b) => b.length - a.length)[0]"), /is lost/],
    concatenates: [merge("carts.flat()"), /more than once.*not idempotent/],
    "merges only two": [merge("[...new Set([...carts[0], ...carts[1]])]"), /is lost.*not (commutative|associative)/],
    "drops duplicates only against the first cart": [
      merge("[...carts[0], ...carts.slice(1).flat().filter((book) => !carts[0].includes(book))]"),
      /more than once/,
    ],
  },
  subtle: {
    "merges only three": merge("[...new Set(carts.slice(0, 3).flat())]"),
    "merges only four": merge("[...new Set(carts.slice(0, 4).flat())]"),
    "keeps twelve books": merge("[...new Set(carts.flat())].slice(0, 12)"),
    "looks for a title within the others": merge(
      "carts.flat().reduce((all, book) => (all.join().includes(book) ? all : [...all, book]), [])",
    ),
    "stops at an empty cart": merge("carts.some((cart) => cart.length === 0) ? carts[0] : [...new Set(carts.flat())]"),
    "takes carts with the same length and ends for equal": merge(
      "new Set(carts.map((cart) => [cart.length, cart[0], cart.at(-1)].join())).size === 1 ? carts[0] : " +
        "[...new Set(carts.flat())]",
    ),
    "drops duplicates only against the previous cart": merge(
      "carts.flatMap((cart, i) => cart.filter((book) => !carts[i - 1]?.includes(book)))",
    ),
  },
  survivors: {
    loops: [
      {
        why: "Only whether the book is found matters, not where.",
        mutants: ["merge: if (merged.[indexOf → lastIndexOf](book) === -1) m"],
      },
      { why: "The order of the books is free.", mutants: ["merge: === -1) merged.[push → unshift](book);"] },
    ],
    sorted: [
      {
        why: "It keeps the first of equal neighbours instead of the last.",
        mutants: ["merge: book !== all[i [+ → -] 1]);"],
      },
    ],
  },
};
