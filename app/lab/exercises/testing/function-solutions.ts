/** A correct solution and typical wrong ones for each exercise. The demo's build does not contain them. */

import { EXERCISES } from "../index.ts";
import { BUDGETS } from "../quorum.ts";
import type { SolutionSet } from "./solution-set.ts";


const compare = (nodes: string, concurrent = '"concurrent"'): string => `function compare(a, b) {
  const nodes = ${nodes};
  const ahead = nodes.some((node) => (a[node] ?? 0) > (b[node] ?? 0));
  const behind = nodes.some((node) => (a[node] ?? 0) < (b[node] ?? 0));
  return ahead && behind ? ${concurrent} : ahead ? "after" : behind ? "before" : "equal";
}`;
const ALL_NODES = "Object.keys({ ...a, ...b })";

const walk = (list: string): string => `function preferenceList(ring, start, n) {
  const lap = [...ring.slice(start), ...ring.slice(0, start)];
  return ${list}.slice(0, n);
}`;

const merge = (body: string): string => `function merge(carts) { return ${body}; }`;

const cart = (add: string, remove: string, isRemoved: string, from = "carts"): string => `
const empty = () => ({ added: {}, removed: [] });
const add = (cart, book, id) => ({ added: { ...cart.added, [id]: book }, removed: ${add} });
const remove = (cart, book) => ({ ...cart, removed: [...cart.removed, ${remove}] });
const books = ({ added, removed }) =>
  [...new Set(Object.keys(added).filter((id) => !${isRemoved}).map((id) => added[id]))];
const merge = (carts) => ({
  added: Object.assign({}, ...${from}.map((cart) => cart.added)),
  removed: [...new Set(${from}.flatMap((cart) => cart.removed))],
});`;
const SEEN_IDS = "...Object.keys(cart.added).filter((id) => cart.added[id] === book)";

const counter = (entry: string, combine: string): string => `
const empty = () => ({});
function add(counter, node, amount) {
  const entry = ${entry};
  return { ...counter, [entry]: (counter[entry] ?? 0) + amount };
}
const value = (counter) => Object.values(counter).reduce((x, y) => x + y, 0);
function merge(counters) {
  const merged = {};
  for (const [entry, x] of counters.flatMap(Object.entries)) {
    const y = merged[entry] ?? 0;
    merged[entry] = ${combine};
  }
  return merged;
}`;
const SIGNED_ENTRY = 'node + (amount < 0 ? "-" : "+")';

const choose = (n: number, r: number, w: number): string => `const choose = () => ({ n: ${n}, r: ${r}, w: ${w} });`;
const WITHIN_BUDGET = [choose(4, 2, 2), choose(4, 2, 3), choose(3, 3, 1), choose(4, 2, 1), choose(5, 1, 4)];

export const FUNCTION_SOLUTIONS = {
  "compare-clocks": {
    styles: { usual: compare(ALL_NODES) },
    survivors: {},
    wrong: {
      "compares the totals": [EXERCISES["compare-clocks"].starter, /must be "concurrent"/],
      "looks only at the first clock's nodes": [compare("Object.keys(a)"), /must be "before"/],
      "never says concurrent": [compare(ALL_NODES, '"after"'), /must be "concurrent"/],
      "depends on the order of entries": [
        compare(ALL_NODES).replace('"equal"', 'JSON.stringify(a) === JSON.stringify(b) ? "equal" : "concurrent"'),
        /must be "equal"/,
      ],
    },
  },
  "preference-list": {
    styles: { usual: walk("[...new Set(lap)]") },
    survivors: {},
    wrong: {
      "does not wrap around": [walk("[...new Set(ring.slice(start))]"), /store the key at/],
      "repeats a node": [walk("lap"), /store the key at/],
      "starts one partition late": [walk("[...new Set(lap.slice(1))]"), /store the key at/],
      "skips only direct repetitions": [walk("lap.filter((node, i) => node !== lap[i - 1])"), /store the key at/],
    },
  },
  "merge-carts": {
    styles: { usual: merge("[...new Set(carts.flat())]") },
    survivors: {},
    wrong: {
      "takes the first": [merge("carts[0]"), /is lost/],
      "takes the longest": [merge("carts.sort((a, b) => b.length - a.length)[0]"), /is lost/],
      concatenates: [merge("carts.flat()"), /more than once/],
      "merges only two": [merge("[...new Set([...carts[0], ...carts[1]])]"), /is lost/],
    },
  },
  "merge-removals": {
    styles: { usual: cart("cart.removed", SEEN_IDS, "removed.includes(id)") },
    survivors: {},
    wrong: {
      "takes the union": [EXERCISES["merge-removals"].starter, /Dune must not be in it/],
      "bans a removed book for ever": [cart("cart.removed", "book", "removed.includes(added[id])"), /is lost/],
      "lifts the ban when the book is added again": [
        cart("cart.removed.filter((each) => each !== book)", "book", "removed.includes(added[id])"),
        /is lost/,
      ],
      "merges only two": [cart("cart.removed", SEEN_IDS, "removed.includes(id)", "carts.slice(0, 2)"), /is lost/],
    },
  },
  counter: {
    styles: { usual: counter(SIGNED_ENTRY, "Math.abs(x) > Math.abs(y) ? x : y") },
    survivors: {},
    wrong: {
      "takes the largest total": [EXERCISES.counter.starter, /add up to/],
      "adds the versions": [counter("node", "x + y"), /add up to/],
      "keeps one entry for each node": [counter("node", "Math.max(x, y)"), /−1 at/],
      "takes the maximum of negative entries": [counter(SIGNED_ENTRY, "Math.max(x, y)"), /−\d at/],
    },
  },
  "choose-quorum": {
    styles: { usual: (seed) => WITHIN_BUDGET[seed % BUDGETS.length]! },
    survivors: {},
    wrong: {
      "writes to all": [choose(5, 1, 5), /write failed/],
      "reads from all": [choose(5, 5, 1), /read failed/],
      "waits for one": [choose(5, 1, 1), /read is stale/],
      "keeps one copy": [choose(1, 1, 1), /every copy is on a node that is down/],
    },
  },
} satisfies Record<string, SolutionSet>;
