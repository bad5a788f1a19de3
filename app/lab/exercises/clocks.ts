/** The exercise on vector clocks. A pair of clocks that the code compares wrongly is then produced on real nodes. */

import * as v from "valibot";
import type { Prng } from "../../../src/base/prng.ts";
import { count, listed } from "../../shared/words.ts";
import { nodeLabel } from "../node-label.ts";
import type { Counterexample, Exercise } from "./exercise.ts";
import { NODE_NAMES, Recording, clusterOf } from "./recording.ts";
import { quote } from "./sandbox/solution.ts";
import { search } from "./search.ts";

const ORDERS = ["before", "after", "equal", "concurrent"] as const;
const ORDER = { schema: v.picklist(ORDERS), words: '"before", "after", "equal" or "concurrent"' };
const NODES = NODE_NAMES.map(nodeLabel);
const RANDOM_PAIRS = 3_000;
/** Each is followed by a number that has one more digit or bit. */
const COUNTS = [0, 0, 1, 1, 2, 3, 9, 9, 99, 255, 999, 65_535, 2 ** 31 - 1, 2 ** 32 - 1];
/** A longer run of writes at one node is played as a single write. */
const PLAYED_WRITES_MAX = 12;

type Clock = Readonly<Record<string, number>>;
type Pair = readonly [a: Clock, b: Clock];
type Order = (typeof ORDERS)[number];

const nodesOf = ([a, b]: Pair): string[] => Object.keys({ ...a, ...b }).sort();
const aheadOf = (a: Clock, b: Clock): string[] => Object.keys(a).filter((node) => a[node]! > (b[node] ?? 0));

function orderOf([a, b]: Pair): Order {
  const [isAhead, isBehind] = [aheadOf(a, b).length > 0, aheadOf(b, a).length > 0];
  return isAhead ? (isBehind ? "concurrent" : "after") : isBehind ? "before" : "equal";
}

/** All clocks of three nodes whose entries are missing or among these counts. */
function smallClocks(counts: readonly number[]): Clock[] {
  const extended = (clocks: Clock[], node: string): Clock[] =>
    clocks.flatMap((clock) => [clock, ...counts.map((each) => ({ ...clock, [node]: each }))]);
  return NODES.slice(0, 3).reduce(extended, [{}]);
}

/** Two clocks that differ in few entries, so that every entry can decide the result. */
function randomPair(random: Prng): Pair {
  const shared = random.shuffled(NODES).slice(0, random.between(1, NODES.length));
  const entries = shared.map((node) => [node, random.pick(COUNTS)!] as const);
  const variant = (): Clock => {
    const raised = random.shuffled(shared).slice(0, random.pick([0, 1, 1, 2, shared.length]));
    const step = (): number => (random.chance(0.8) ? 1 : 1 + random.pick(COUNTS)!);
    const own = entries.map(([node, each]) => [node, each + (raised.includes(node) ? step() : 0)] as const);
    const kept = own.filter(([, each]) => each > 0 || random.chance(0.3));
    return Object.fromEntries(random.chance(0.5) ? kept : random.shuffled(kept));
  };
  return [variant(), variant()];
}

function* pairs(random: Prng): Generator<Pair> {
  // The ordinary cases come first, so that a mistake is shown with one of them if possible.
  const ordinary = smallClocks([1, 2]).slice(1);
  const reversed = ordinary.map((clock) => Object.fromEntries(Object.entries(clock).reverse()));
  const all = smallClocks([0, 1, 2]);
  const size = (pair: Pair): number => pair.flatMap(Object.values<number>).reduce((sum, each) => sum + each + 1, 0);
  for (const [firsts, seconds] of [
    [ordinary, reversed],
    [all, all],
  ] as const)
    yield* firsts.flatMap((a) => seconds.map((b): Pair => [a, b])).sort((x, y) => size(x) - size(y));
  for (let i = 0; i < RANDOM_PAIRS; i++) yield randomPair(random);
}

function* simplerPairs(pair: Pair): Generator<Pair> {
  type Edit = (count: number) => readonly [node: string, count: number] | undefined;
  const nodes = nodesOf(pair);
  const free = NODES.find((node) => !nodes.includes(node)) ?? "Z";
  for (const node of nodes) {
    const edited = (clock: Clock, edit: Edit): Clock =>
      Object.fromEntries(
        Object.entries(clock)
          .map((entry) => (entry[0] === node ? edit(entry[1]) : entry))
          .filter((entry) => entry !== undefined),
      );
    const [a, b] = pair;
    const counts = [a[node] ?? 0, b[node] ?? 0];
    const lowered =
      (by: number): Edit =>
      (each) => [node, each > by ? each - by : each];
    const amounts = [Math.min(...counts), Math.max(...counts)].flatMap((each) => [each - 1, each - 9, each >>> 1, 1]);
    for (const edit of [() => undefined, ...amounts.filter((by) => by > 0).map(lowered)])
      yield* [
        [edited(a, edit), edited(b, edit)],
        [edited(a, edit), b],
        [a, edited(b, edit)],
      ] as const;
    const renamed: Edit = (each) => [free, each];
    if (free < node) yield [edited(a, renamed), edited(b, renamed)];
  }
}

/** Makes the writes that both clocks include, and then those of each clock, on two sides if they are concurrent. */
function play(pair: Pair, given: Order, seed: number): Counterexample {
  const [a, b] = pair;
  const right = orderOf(pair);
  const nodes = NODE_NAMES.slice(0, Math.max(3, NODES.indexOf(nodesOf(pair).at(-1) ?? "A") + 1));
  const options = clusterOf(
    seed,
    Array.from(nodes, () => 1),
    { n: nodes.length, r: 1, w: 1 },
  );
  const recording = new Recording(options, "notes/today");
  let versions = 0;

  function advance(from: Clock, to: Clock): void {
    const clock = { ...from };
    for (const label of aheadOf(to, from)) {
      const [node, writes] = [label.toLowerCase(), to[label]! - (from[label] ?? 0)];
      const played = writes > PLAYED_WRITES_MAX ? 1 : writes;
      for (let left = played - 1; left >= 0; left--) {
        clock[label] = to[label]! - left;
        recording.get(node);
        recording.put(node, `V${++versions} ${JSON.stringify(clock)}`, "seen");
        recording.settle();
      }
      const times = writes === 1 ? "" : ` ${count(writes, "time")}${played < writes ? " (played as one write)" : ""}`;
      recording.note(`${label} changes the note${times} and writes V${versions}.`, JSON.stringify(clock));
    }
  }

  const shared = nodesOf(pair).map((node) => [node, Math.min(a[node] ?? 0, b[node] ?? 0)] as const);
  const common = Object.fromEntries(shared.filter(([, each]) => each > 0));
  const side = aheadOf(a, b).map((label) => label.toLowerCase());
  advance({}, common);
  if (right === "concurrent")
    recording.partition([side.join(""), nodes.filter((each) => !side.includes(each)).join("")]);
  advance(common, a);
  advance(common, b);
  if (right === "concurrent") recording.partition([nodes.join("")]);
  const found = recording.get("a").values.map((text) => text.split(" ")[0]!);
  recording.note(`A reads ${listed(found.sort((x, y) => x.length - y.length || x.localeCompare(y))) || "nothing"}.`);
  const more = (one: Clock, other: Clock): string => `more writes of ${listed(aheadOf(one, other))}`;
  const why = {
    before: `b includes every write in a, and ${more(b, a)}`,
    after: `a includes every write in b, and ${more(a, b)}`,
    equal: "both include the same writes",
    concurrent: `a includes ${more(a, b)}, and b ${more(b, a)}. The nodes keep both versions as siblings`,
  }[right];
  return recording.failed(`compare(${quote(a)}, ${quote(b)}) returned "${given}". It must be "${right}": ${why}.`);
}

export const compareClocks: Exercise = {
  task: () => [
    "Every version of a value has a vector clock, which counts the writes of each node that the version includes. " +
      "`{ A: 2, B: 1 }` includes two writes at A and one at B. A node without writes has 0 or is left out.",
    'Write `compare(a, b)`. Return `"before"` if `b` includes every write in `a` and more, `"after"` in the opposite ' +
      'case, `"equal"` if they include the same writes, and `"concurrent"` otherwise.',
  ],
  starter: `function compare(a, b) {
  const total = (clock) =>
    Object.values(clock).reduce((x, y) => x + y, 0);
  if (total(a) < total(b)) return "before";
  if (total(a) > total(b)) return "after";
  return "equal";
}
`,
  hint: "Go through the nodes of both clocks, and count a missing entry as 0. Is a ahead anywhere? Is b?",
  lesson:
    "Clocks are only partially ordered. A node can drop a version that comes before another, and must keep " +
    "concurrent versions as siblings.",
  judge: (judging) =>
    search(judging, {
      functions: ["compare"],
      noun: "pairs of clocks",
      cases: pairs(judging.random),
      test(pair, code) {
        const [given, right] = [code.call("compare", pair, ORDER), orderOf(pair)];
        return given === right ? undefined : { given, right };
      },
      simpler: simplerPairs,
      isSameMistake: (one, other) => one.right === other.right,
      play: (pair, { given }) => play(pair, given, judging.random.uint32()),
    }),
};
