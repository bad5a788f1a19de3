/** The two exercises on merging carts: the paper's union, and a cart that also respects removals. */

import * as v from "valibot";
import type { Prng } from "../../../src/base/prng.ts";
import { listed } from "../../shared/words.ts";
import type { Exercise } from "./exercise.ts";
import { change, network, read } from "./histories.ts";
import type { Change, DataType } from "./replica-model.ts";
import { MERGE_RULES, judgeDataType } from "./replicated-type.ts";

/** One title begins with another, which a search within a string confuses. */
const BOOKS = (
  "Dune Emma Ulysses Walden Dunedin Beloved Candide Dracula Faust Hamlet Ivanhoe Kim Lolita Macbeth Nana Odyssey " +
  "Persuasion Rebecca Solaris Utopia Villette Watchmen Germinal Middlemarch Neuromancer Orlando Siddhartha Carrie"
).split(" ");
const TITLES = { schema: v.array(v.string()), words: 'an array of titles, such as ["Dune"]' };
const CART = { schema: v.unknown(), words: "a cart" };
const SHOWN_BOOKS_MAX = 8;

interface Edit {
  readonly is: "add" | "remove";
  readonly book: string;
}

const add = (node: string, book: string) => change<Edit>(node, { is: "add", book });
const remove = (node: string, book: string) => change<Edit>(node, { is: "remove", book });

/** With few books, changes meet on the same one. With many, carts grow long. */
function someBooks(random: Prng, length: number, counts: readonly number[]): string[] {
  const shelf = BOOKS.slice(0, length < 8 ? 4 : length < 17 ? 6 : undefined);
  return random.shuffled(shelf).slice(0, random.pick(counts));
}

/** The additions that no removal has seen. Their books belong in the cart. */
function standingAdditions(changes: readonly Change<Edit>[]): Change<Edit>[] {
  const removals = changes.filter(({ what }) => what.is === "remove");
  const isRemoved = (addition: Change<Edit>): boolean =>
    removals.some(({ what, seen }) => what.book === addition.what.book && seen.has(addition));
  return changes.filter((each) => each.what.is === "add" && !isRemoved(each));
}

function faultIn(books: readonly string[], changes: readonly Change<Edit>[]): string | undefined {
  const standing = standingAdditions(changes);
  const cart = (): string => {
    const more = books.length > SHOWN_BOOKS_MAX ? [`${books.length - SHOWN_BOOKS_MAX} more`] : [];
    if (books.length === 0) return "The cart is empty.";
    return `The cart has ${listed([...books.slice(0, SHOWN_BOOKS_MAX), ...more])}.`;
  };
  const lost = standing.find(({ what }) => !books.includes(what.book));
  if (lost !== undefined)
    return `${cart()} ${lost.what.book} is lost: ${lost.node} added it, and no removal has seen that addition.`;
  const extra = books.find((book) => !standing.some(({ what }) => what.book === book));
  if (extra === undefined) {
    const twice = books.find((book, i) => books.indexOf(book) !== i);
    return twice === undefined ? undefined : `${cart()} ${twice} is in it more than once.`;
  }
  const ofExtra = changes.filter(({ what }) => what.book === extra);
  const removals = ofExtra.filter(({ what, seen }) => what.is === "remove" && ofExtra.some((each) => seen.has(each)));
  if (!ofExtra.some(({ what }) => what.is === "add")) return `${cart()} Nobody added "${extra}".`;
  const removers = listed([...new Set(removals.map(({ node }) => node))]);
  return `${cart()} ${extra} must not be in it: ${removers} removed it, and nobody has added it since.`;
}

const CARTS = {
  key: "carts/ada",
  words({ what: { is, book }, seen }: Change<Edit>): string {
    const isInCart = standingAdditions([...seen]).some(({ what }) => what.book === book);
    if (is === "add") return `adds ${book}${isInCart ? " again" : ""}`;
    return `removes ${book}${isInCart ? "" : " (which is not in the cart)"}`;
  },
  fault: faultIn,
};

const unionCart: DataType<Edit, string[]> = {
  ...CARTS,
  functions: ["merge"],
  classic: (x, y, z) => [network(y, x + z), add(x, "Emma"), add(y, "Ulysses"), network(x + y + z), read(z)],
  changesFor: (random, length) => someBooks(random, length, [2, 4, 6, 28]).map((book) => ({ is: "add", book })),
  empty: () => [],
  apply: (_, cart, { what }) => [...new Set([...(cart as string[]), what.book])],
  merge: (code, carts) => code.call("merge", [carts], TITLES),
  meaning: (_, cart) => cart as string[],
};

export const mergeCarts: Exercise = {
  task: () => [
    'A cart is an array of titles, such as `["Dune", "Emma"]`. While the network is partitioned, shoppers add books ' +
      "on each side. Afterwards a read finds two or more versions of the cart.",
    "Write `merge(carts)`, which gets these versions and returns one cart. It must contain every book that anybody " +
      "added, exactly once. In this exercise nobody removes a book.",
    MERGE_RULES,
  ],
  starter: `function merge(carts) {
  return carts[0];
}
`,
  hint: "No single version is the right one, and there may be more than two. A Set drops duplicates.",
  lesson:
    "The usual solution is the union, with which Amazon merged carts. It never loses an addition, but it cannot tell " +
    "a removed book from one that was never added. The next exercise solves that.",
  judge: (judging) => judgeDataType(judging, unionCart),
};

const removalCart: DataType<Edit, string[]> = {
  ...CARTS,
  functions: ["empty", "add", "remove", "books", "merge"],
  classic: (x, y, z) => [
    add(x, "Dune"),
    network(y, x + z),
    remove(x, "Dune"),
    add(y, "Emma"),
    network(x + y + z),
    read(z),
  ],
  changesFor(random, length) {
    const kinds = random.pick([["remove"], ["remove"], ["remove", "add"]] as const)!;
    const books = someBooks(random, length, length < 17 ? [1, 1, 2, 2, 3] : [1, 2, 5, 28]);
    return books.flatMap((book) => (["add", ...kinds] as const).map((is) => ({ is, book })));
  },
  empty: (code) => code.call("empty", [], CART),
  apply: (code, cart, { what: { is, book } }, id) =>
    code.call(is, is === "add" ? [cart, book, id] : [cart, book], CART),
  merge: (code, carts) => code.call("merge", [carts], CART),
  meaning: (code, cart) => code.call("books", [cart], TITLES),
};

export const mergeRemovals: Exercise = {
  task: () => [
    "Now shoppers also remove books. Design the cart yourself: it can be any JSON value. `add` and `remove` return " +
      "the changed cart, `books` lists each title once, and `merge` combines two or more versions.",
    "A removal cancels the additions of that book that its shopper had seen, and no others. So a removed book must " +
      "not return, it can be added again, and an addition on the other side of a partition survives. `add` gets an " +
      "`id` that no other addition has. Adding a book that is in the cart counts as a new addition, and removing one " +
      "that is not changes nothing.",
    MERGE_RULES,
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
    "The usual solution is an observed-remove set, a conflict-free replicated data type (CRDT). Its price is that " +
    "the cart remembers its removals.",
  judge: (judging) => judgeDataType(judging, removalCart),
};
