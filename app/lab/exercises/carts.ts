/** The two exercises on merging carts: the paper's union, and a cart that also respects removals. */

import * as v from "valibot";
import { listed } from "../../shared/words.ts";
import type { Exercise } from "./exercise.ts";
import { change, cut, healAndRead } from "./histories.ts";
import { type Change, type HistoryRules, historyTrials } from "./history-trial.ts";
import { judgeTrials } from "./trials.ts";

const BOOKS = ["Dune", "Emma", "Ulysses", "Walden"] as const;
const TITLES = { schema: v.array(v.string()), words: 'an array of titles, such as ["Dune"]' };
const CART = { schema: v.unknown(), words: "a cart" };

interface Edit {
  readonly is: "add" | "remove";
  readonly book: string;
}

const add = (node: string, book: string) => change<Edit>(node, { is: "add", book });
const remove = (node: string, book: string) => change<Edit>(node, { is: "remove", book });

/** The additions that no removal has seen. Their books belong in the cart. */
function standingAdditions(changes: readonly Change<Edit>[]): Change<Edit>[] {
  const removals = changes.filter(({ what }) => what.is === "remove");
  const isRemoved = (addition: Change<Edit>): boolean =>
    removals.some(({ what, seen }) => what.book === addition.what.book && seen.includes(addition));
  return changes.filter((each) => each.what.is === "add" && !isRemoved(each));
}

/** A shopper can add only a book that is not in the cart, and remove only one that is. */
function isPossible({ what, seen }: Change<Edit>): boolean {
  return standingAdditions(seen).some((addition) => addition.what.book === what.book) === (what.is === "remove");
}

function faultIn(books: readonly string[], changes: readonly Change<Edit>[]): string | undefined {
  const standing = standingAdditions(changes);
  const cart = `The cart ${books.length === 0 ? "is empty" : `has ${listed(books.slice(0, 8))}`}.`;
  const lost = standing.find(({ what }) => !books.includes(what.book));
  if (lost !== undefined)
    return `${cart} ${lost.what.book} is lost: ${lost.node} added it, and no removal came after that addition.`;
  const extra = books.find((book) => !standing.some(({ what }) => what.book === book));
  if (extra === undefined) {
    const twice = books.find((book, i) => books.indexOf(book) !== i);
    return twice === undefined ? undefined : `${cart} ${twice} is in it more than once.`;
  }
  const removal = changes.findLast(({ what }) => what.is === "remove" && what.book === extra);
  if (removal === undefined) return `${cart} Nobody added "${extra}".`;
  return `${cart} ${extra} must not be in it: ${removal.node} removed it, and nobody has added it since.`;
}

const unionRules: HistoryRules<Edit> = {
  key: "carts/ada",
  changes: BOOKS.map((book) => ({ is: "add", book })),
  classics: (x, y, z) => [
    [add(x, "Dune"), cut(y), add(x, "Emma"), add(y, "Ulysses"), ...healAndRead(z)],
    [cut(x), cut(y), add(x, "Dune"), add(y, "Emma"), add(z, "Ulysses"), ...healAndRead(x)],
  ],
  take({ found, seen, change, solution }) {
    const carts = found.map(({ value }) => value as string[]);
    const merged = carts.length > 1 ? solution.call("merge", [carts], TITLES) : undefined;
    const failure = merged && faultIn(merged, seen);
    if (failure !== undefined || change === undefined || !isPossible(change)) return { value: merged, failure };
    return { value: [...(merged ?? carts[0] ?? []), change.what.book], did: `adds ${change.what.book}` };
  },
};

export const mergeCarts: Exercise = {
  task: () => [
    'A cart is an array of titles, such as `["Dune", "Emma"]`. While the network is partitioned, shoppers add books ' +
      "on each side. Afterwards a read finds two or more versions of the cart.",
    "Write `merge(carts)`, which gets these versions and returns one cart. It must contain every book that anybody " +
      "added, exactly once. In this exercise nobody removes a book.",
  ],
  starter: `function merge(carts) {
  return carts[0];
}
`,
  hint: "No single version is the right one, and there may be more than two. A Set drops duplicates.",
  lesson:
    "This is the union with which Amazon merged carts. It never loses an addition, but it cannot tell a removed book " +
    "from one that was never added. The next exercise solves that.",
  judge: (judging) => judgeTrials(judging, ["merge"], historyTrials(unionRules, judging.random)),
};

const removalRules: HistoryRules<Edit> = {
  key: "carts/ada",
  changes: BOOKS.slice(0, 2).flatMap((book): Edit[] => [
    { is: "add", book },
    { is: "remove", book },
  ]),
  classics: (x, y, z) => [
    [add(x, "Dune"), cut(y), remove(x, "Dune"), add(y, "Emma"), ...healAndRead(z)],
    [add(x, "Dune"), remove(y, "Dune"), add(z, "Dune")],
    [cut(y), add(y, "Dune"), add(x, "Dune"), remove(x, "Dune"), ...healAndRead(z)],
    [cut(y), add(x, "Dune"), add(y, "Dune"), ...healAndRead(z), remove(z, "Dune")],
    [add(x, "Dune"), remove(x, "Dune"), cut(y), add(x, "Dune"), add(y, "Emma"), ...healAndRead(z)],
    [cut(x), cut(y), add(x, "Dune"), add(y, "Emma"), add(z, "Ulysses"), ...healAndRead(x)],
  ],
  take({ found, seen, change, name, solution }) {
    const faultOf = (cart: unknown, changes: readonly Change<Edit>[]) =>
      faultIn(solution.call("books", [cart], TITLES), changes);
    const carts = found.map(({ value }) => value);
    const merged = carts.length > 1 ? solution.call("merge", [carts], CART) : undefined;
    const failure = merged === undefined ? undefined : faultOf(merged, seen);
    if (failure !== undefined || change === undefined || !isPossible(change)) return { value: merged, failure };
    const cart = merged ?? carts[0] ?? solution.call("empty", [], CART);
    const { is, book } = change.what;
    const value = solution.call(is, is === "add" ? [cart, book, name] : [cart, book], CART);
    return { value, did: `${is}s ${book}`, failure: faultOf(value, [...seen, change]) };
  },
};

export const mergeRemovals: Exercise = {
  task: () => [
    "Now shoppers also remove books. Design the cart yourself: it can be any JSON value. `add` and `remove` return " +
      "the changed cart, `books` lists its titles, and `merge` combines two or more versions.",
    "A removal cancels the additions of that book that its shopper had seen, and no others. So a removed book must " +
      "not return, it can be added again, and an addition on the other side of a partition survives. `add` gets an " +
      "`id` that no other addition has.",
  ],
  starter: `function empty() {
  return [];
}

function add(cart, book, id) {
  return [...cart, book];
}

function remove(cart, book) {
  return cart.filter((each) => each !== book);
}

function books(cart) {
  return cart;
}

function merge(carts) {
  return [...new Set(carts.flat())];
}
`,
  hint: "A removal must leave a trace that a merge can see. Let that trace name additions by their ids, not books.",
  lesson:
    "You have built an observed-remove set, a conflict-free replicated data type (CRDT). Its price is that the cart " +
    "remembers its removals.",
  judge: (judging) =>
    judgeTrials(judging, ["empty", "add", "remove", "books", "merge"], historyTrials(removalRules, judging.random)),
};
