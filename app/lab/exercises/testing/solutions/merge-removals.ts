/** Example solutions of the exercise "merge-removals". */

import { mergeRemovals } from "../../carts.ts";
import { type SolutionSet, edited } from "../solution-set.ts";

const TOMBSTONES = `const empty = () => ({ added: {}, removed: [] });
const add = (cart, book, id) => ({ ...cart, added: { ...cart.added, [id]: book } });
function remove(cart, book) {
  const ids = Object.keys(cart.added).filter((id) => cart.added[id] === book);
  return { ...cart, removed: [...new Set([...cart.removed, ...ids])] };
}
function books({ added, removed }) {
  const standing = Object.keys(added).filter((id) => !removed.includes(id));
  return [...new Set(standing.map((id) => added[id]))];
}
function merge(carts) {
  const added = Object.assign({}, ...carts.map((cart) => cart.added));
  const removed = [...new Set(carts.flatMap((cart) => cart.removed))];
  return { added, removed };
}`;

const FLAGS = `function empty() {
  return [];
}
function add(cart, book, id) {
  cart.push({ id, book, gone: false });
  return cart;
}
function remove(cart, book) {
  for (const entry of cart) if (entry.book === book) entry.gone = true;
  return cart;
}
function books(cart) {
  const titles = [];
  for (const { book, gone } of cart) if (!gone && !titles.includes(book)) titles.push(book);
  return titles;
}
function merge(carts) {
  const merged = [];
  for (const entry of carts.flat()) {
    const known = merged.find((each) => each.id === entry.id);
    if (known === undefined) merged.push(entry);
    else known.gone = known.gone || entry.gone;
  }
  return merged;
}`;

/** An addition stands if every cart that has seen it still has it. */
const SEEN = `const empty = () => ({ live: [], seen: [] });
function add({ live, seen }, book, id) {
  return { live: [...live, [id, book]], seen: [...seen, id] };
}
function remove({ live, seen }, book) {
  return { live: live.filter((pair) => pair[1] !== book), seen };
}
const books = ({ live }) => [...new Set(live.map((pair) => pair[1]))];
function join(x, y) {
  const kept = x.live.filter(([id]) => !y.seen.includes(id) || new Map(y.live).has(id));
  const fresh = y.live.filter(([id]) => !x.seen.includes(id));
  return { live: kept.concat(fresh), seen: [...new Set(x.seen.concat(y.seen))] };
}
const merge = (carts) => carts.reduce(join);`;

type Edit = readonly [piece: string, replacement: string];
const cart = (...edits: Edit[]): string => edits.reduce((source, edit) => edited(source, ...edit), TOMBSTONES);
const RESULT = "return { added, removed };";
const ADDED = "{ ...cart, added: {";
const REMOVED = "[...new Set([...cart.removed, ...ids])]";
const BY_TITLE: Edit[] = [
  ["...ids]", "book]"],
  ["removed.includes(id)", "removed.includes(added[id])"],
];
const PRUNE = "for (const id of removed) delete added[id];";

export const mergeRemovalsSolutions: SolutionSet = {
  styles: { tombstones: TOMBSTONES, flags: FLAGS, seen: SEEN },
  wrong: {
    "takes the union": [mergeRemovals.starter, /Dune must not be in it/],
    "bans a removed book for ever": [cart(...BY_TITLE), /is lost/],
    "lifts the ban when the book is added again": [
      cart(...BY_TITLE, [ADDED, "{ removed: cart.removed.filter((each) => each !== book), added: {"]),
      /is lost/,
    ],
    "merges only two": [cart(["  const added", "  carts.length = 2;\n  const added"]), /is lost|must not be in it/],
    "drops the tombstones in a merge": [cart([RESULT, `${PRUNE} return { added, removed: [] };`]), /must not be in it/],
    "drops earlier tombstones in a removal": [
      cart([
        `{ ...cart, removed: ${REMOVED} }`,
        "(ids.forEach((id) => delete cart.added[id]), { ...cart, removed: ids })",
      ]),
      /must not be in it/,
    ],
    "drops the tombstones in an addition": [
      cart(
        [ADDED, "{ removed: [], added: {"],
        ["  return { ...cart, removed", "  for (const id of ids) delete cart.added[id];\n  return { ...cart, removed"],
        [RESULT, `${PRUNE} ${RESULT}`],
      ),
      /must not be in it/,
    ],
  },
  subtle: {
    "keeps its tombstones in a top-level variable": cart(
      ["const empty", "const gone = new Set();\nconst empty"],
      ["[id]: book", "[crypto.randomUUID()]: book"],
      [REMOVED, "(ids.forEach((id) => gone.add(id)), [])"],
      ["removed.includes(id)", "gone.has(id)"],
    ),
    "numbers additions with a top-level variable": cart(
      ["const empty", "let next = 0;\nconst empty"],
      ["[id]:", "[next++]:"],
    ),
    "numbers additions by the size of the cart": cart(["[id]:", "[book + Object.keys(cart.added).length]:"]),
    "looks for an id within the others": cart(["removed.includes(id)", "removed.join().includes(id)"]),
    "reads one digit of an id": cart(["[id]:", "[book + id[1]]:"]),
    "keeps ten tombstones": cart([RESULT, `${PRUNE} return { added, removed: removed.slice(-10) };`]),
    "drops a tombstone that all merged carts have": cart([
      RESULT,
      `${PRUNE} return { added, removed: removed.filter((id) => carts.some((cart) => !cart.removed.includes(id))) };`,
    ]),
    "drops a tombstone whose addition no merged cart has": cart([
      RESULT,
      `const needed = removed.filter((id) => id in added); ${PRUNE} return { added, removed: needed };`,
    ]),
    "keeps one addition of each book in a merge": cart([
      RESULT,
      `${PRUNE} const ids = new Map(Object.keys(added).map((id) => [added[id], id])); ` +
        "return { added: Object.fromEntries([...ids].map(([book, id]) => [id, book])), removed };",
    ]),
    "removes only two additions of a book": cart([
      "...ids]",
      "...ids.filter((id) => !cart.removed.includes(id)).slice(0, 2)]",
    ]),
    "ignores the addition of a book that is in the cart": cart([
      "id) => ({",
      "id) => books(cart).includes(book) ? cart : ({",
    ]),
    "takes the tombstones of the first three carts": cart(["carts.flatMap", "carts.slice(0, 3).flatMap"]),
    "takes the longest list of tombstones": cart([
      "[...new Set(carts.flatMap((cart) => cart.removed))]",
      "carts.map((cart) => cart.removed).sort((x, y) => y.length - x.length)[0]",
    ]),
    "skips carts that look empty": cart([
      "  const added",
      "  if (carts.every((cart) => books(cart).length === 0)) return carts[0];\n  const added",
    ]),
    "returns the first of three carts with the same books": cart([
      "  const added",
      "  if (carts.length > 2 && new Set(carts.map((cart) => books(cart).join())).size === 1) return carts[0];\n" +
        "  const added",
    ]),
    "lets a removal cancel all additions with lower ids": cart([
      "removed.includes(id)",
      "removed.some((other) => added[other] === added[id] && +other.slice(1) >= +id.slice(1))",
    ]),
    "toggles a flag when both sides have removed": edited(
      FLAGS,
      "known.gone || entry.gone",
      "known.gone !== entry.gone",
    ),
  },
  survivors: {
    tombstones: [
      {
        why: "A repeated tombstone takes space, but changes no book.",
        mutants: [
          "remove: t, removed: [...[new Set([..…ed, ...ids]) → [...cart.re…ved, ...ids]]] };",
          "merge: t removed = [...[new Set(car…rt.removed)) → carts.flatM…art.removed)]];",
        ],
      },
      {
        why: "It merges into the first cart, which is the function's own copy.",
        mutants: ["merge: = Object.assign([{}, ...cart… cart.added) → ...carts.ma…t.added), {}]);"],
      },
    ],
    flags: [
      {
        why: "The order of entries and books is free.",
        mutants: [
          "add: cart.[push → unshift]({ id, book, gon",
          "books: s(book)) titles.[push → unshift](book);",
          "merge: defined) merged.[push → unshift](entry);",
        ],
      },
      { why: "At most one entry has the id.", mutants: ["merge: known = merged.[find → findLast]((each) => each."] },
    ],
    seen: [
      {
        why: "A repeated id takes space, but changes no book.",
        mutants: ["join: esh), seen: [...[new Set(x.s…cat(y.seen)) → x.seen.concat(y.seen)]] };"],
      },
    ],
  },
};
