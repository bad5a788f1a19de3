/** Right solutions that strain the checker: random ids, values that grow without bound, slow code and caches. */

import type { ExerciseId } from "../titles.ts";
import { edited } from "./solution-set.ts";
import { SOLUTIONS } from "./solutions.ts";

const cart = SOLUTIONS["merge-removals"].right(1);

export const UNUSUAL_SOLUTIONS: readonly (readonly [name: string, id: ExerciseId, source: string])[] = [
  [
    "a cart that names additions with crypto.randomUUID",
    "merge-removals",
    edited(cart, "[id]:", "[crypto.randomUUID()]:"),
  ],
  [
    "a cart that never drops a duplicate",
    "merge-removals",
    `const empty = () => [];
    const add = (log, book, id) => [...log, { book, id }];
    const remove = (log, book) => [...log, { ids: log.filter((each) => each.book === book).map(({ id }) => id) }];
    function books(log) {
      const gone = new Set(log.flatMap(({ ids = [] }) => ids));
      return [...new Set(log.filter(({ id }) => id && !gone.has(id)).map(({ book }) => book))];
    }
    const merge = (logs) => logs.flat();`,
  ],
  [
    "a cart in a string",
    "merge-removals",
    `const empty = () => "";
    const parts = (cart) => cart.split(" ").filter(Boolean);
    const add = (cart, book, id) => cart + " +" + book + ":" + id;
    const remove = (cart, book) =>
      merge([cart, ...parts(cart).filter((part) => part.startsWith("+" + book + ":")).map((part) => "-" + part)]);
    const isLive = (part, i, all) => part[0] === "+" && !all.includes("-" + part);
    const books = (cart) => [...new Set(parts(cart).filter(isLive).map((part) => part.slice(1).split(":")[0]))];
    const merge = (carts) => [...new Set(carts.flatMap(parts))].join(" ");`,
  ],
  [
    "a counter that is the tree of its whole past",
    "counter",
    `const empty = () => ({ parents: [] });
    const add = (parent, node, amount) => ({ id: Math.random(), amount, parents: [parent] });
    const merge = (parents) => ({ parents });
    function value(root) {
      const amounts = new Map();
      const visit = ({ id, amount = 0, parents }) => (amounts.set(id, amount), parents.forEach(visit));
      visit(root);
      return [...amounts.values()].reduce((x, y) => x + y);
    }`,
  ],
  [
    "a counter whose ids are a random prefix and a top-level count",
    "counter",
    `const session = Math.random();
    let count = 0;
    const empty = () => ({});
    const add = (counter, node, amount) => ({ ...counter, [session + "/" + count++]: amount });
    const value = (counter) => Object.values(counter).reduce((x, y) => x + y, 0);
    const merge = (counters) => Object.assign({}, ...counters);`,
  ],
  [
    "a merge with a cache and a long self-test",
    "merge-carts",
    `const cache = {};
    const merge = (carts) => (cache[JSON.stringify(carts)] ??= [...new Set(carts.flat())]);
    for (let i = 0; i < 300; i++) console.assert(merge([["Dune"], ["Dune"]]).length === 1);`,
  ],
];
