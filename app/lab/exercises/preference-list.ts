/** The exercise on preference lists. A walk that the code gets wrong is then played on real nodes. */

import * as v from "valibot";
import type { Prng } from "../../../src/base/prng.ts";
import type { TokenSwap } from "../../../src/core/dynamo/load/load-plan.ts";
import { listed } from "../../shared/words.ts";
import { tokenOf } from "../../state/hash.ts";
import { nodeLabel } from "../node-label.ts";
import type { Counterexample, Exercise } from "./exercise.ts";
import { NODE_NAMES, Recording, SPREAD_MS, clusterOf } from "./recording.ts";
import { quote } from "./sandbox/solution.ts";
import { search, shorterLists } from "./search.ts";

const NAMES = { schema: v.array(v.string()), words: 'an array of node names, such as ["A", "B"]' };
const NODES = NODE_NAMES.map(nodeLabel);
const PARTITIONS = 64;
/** The rings of each round have at most this many partitions and nodes. */
const ROUNDS = [
  { rings: 60, partitions: 8, nodes: 4 },
  { rings: 50, partitions: 20, nodes: 8 },
  { rings: 40, partitions: PARTITIONS, nodes: NODES.length },
] as const;

type Walk = readonly [ring: readonly string[], start: number, n: number];

const ownersOf = ([ring, start, n]: Walk): string[] => [...new Set([...ring.slice(start), ...ring])].slice(0, n);
const isShort = ([ring, , n]: Walk): boolean => new Set(ring).size < n;

/** Renames the nodes to the first letters, in the same order, as a cluster of the lab names them. */
function renamed(ring: readonly string[]): string[] {
  const nodes = [...new Set(ring)].sort();
  return ring.map((node) => NODES[nodes.indexOf(node)]!);
}

/** Every start on each ring. Some rings have long runs of one owner, or owners with a single partition. */
function* walks(random: Prng): Generator<Walk> {
  for (const { rings, partitions, nodes } of ROUNDS)
    for (let i = 0; i < rings; i++) {
      const length = i % 4 === 0 ? partitions : random.between(1, partitions);
      const rare = NODES.slice(0, Math.min(length, random.between(2, nodes)));
      const common = random.shuffled(rare).slice(0, random.pick([1, 2, nodes, nodes]));
      const ring = random.shuffled(Array.from({ length }, (_, at) => rare[at] ?? random.pick(common)!));
      const sizes = new Set([random.between(1, rare.length), rare.length, rare.length + random.between(1, 3)]);
      for (const n of sizes) for (const start of ring.keys()) yield [ring, start, n];
    }
}

function* simplerWalks([ring, start, n]: Walk): Generator<Walk> {
  for (const kept of shorterLists([...ring.keys()])) {
    const shorter = renamed(kept.map((at) => ring[at]!));
    const from = Math.max(
      0,
      kept.findIndex((at) => at >= start),
    );
    yield [shorter, from, n];
    if (n > 1) yield [shorter, from, n - 1];
  }
  if (n > 1) yield [ring, start, n - 1];
}

function keyIn(partition: number): string {
  for (let i = 1; ; i++) if (tokenOf(`carts/${i}`, PARTITIONS) === partition) return `carts/${i}`;
}

/**
 * Real nodes even out their shares, so they cannot form every ring. Swapping partitions gives them a ring on which the
 * walk meets the same nodes in the same order.
 */
function clusterFor(walk: Walk, seed: number): Recording {
  const [ring, start, n] = walk;
  const capacities = Array.from(new Set(ring), () => 1);
  const recording = new Recording(clusterOf(seed, capacities, { n, r: 1, w: 1, partitions: PARTITIONS }), keyIn(start));
  const { world } = recording.timeline;
  const ringAt = ({ id } = world.nodes[0]!): string[] =>
    world.listsAt(id).map(({ owners }) => nodeLabel(recording.nameOf(owners[0]!)));
  const real = ringAt();
  const swaps = ownersOf(walk).map((node, i): TokenSwap => {
    const [from, to] = [real.indexOf(node), (start + i) % PARTITIONS];
    [real[from], real[to]] = [real[to]!, node];
    return [from, to];
  });
  const { planned } = world.planAt(world.nodes[0]!.id, { kind: "move", swaps })!;
  recording.timeline.act({ do: "move", node: "a", swaps, planned });
  recording.wait(SPREAD_MS);
  recording.waitUntil(() => world.nodes.every((node) => ringAt(node).join() === real.join()), SPREAD_MS);
  return recording;
}

function play(walk: Walk, given: readonly string[], seed: number): Counterexample {
  const [ring, start, n] = walk;
  const recording = clusterFor(walk, seed);
  recording.note(`The ring is ${ring.join(" ")}, with N = ${n}. The replay uses a larger ring with the same walk.`);
  const owners = recording.owners.map(nodeLabel);
  if (owners.join() !== ownersOf(walk).join()) throw new Error("The nodes disagree with the checker's model.");
  recording.put(recording.owners[0]!, "one book", "none");
  recording.wait(SPREAD_MS);
  recording.note(`A client writes ${recording.key}, which falls into partition ${start}.`);
  return recording.failed(
    `preferenceList(ring, ${start}, ${n}) returned ${quote(given)}. The nodes store the key at ${listed(owners)}` +
      `${owners.length > 1 ? ", in this order" : ""}.`,
  );
}

export const preferenceList: Exercise = {
  task: () => [
    'The ring is divided into partitions. `ring` names the first owner of each, clockwise: `["A", "C", "C", …]`. ' +
      "A key's hash falls into the partition with the index `start`.",
    "Write `preferenceList(ring, start, n)`. It returns the `n` different nodes that store the key, in the order in " +
      "which a clockwise walk from that partition meets them. If the ring has fewer nodes, it returns all of them.",
  ],
  starter: `function preferenceList(ring, start, n) {
  return ring.slice(start, start + n);
}
`,
  hint: "A ring has no end, and a second copy on the same node protects nothing. One full lap is always enough.",
  lesson: "Every node computes this list from the same ring, so any of them can find a key without asking a directory.",
  judge: (judging) =>
    search(judging, {
      functions: ["preferenceList"],
      noun: "walks",
      cases: walks(judging.random),
      test(walk, code) {
        const given = code.call("preferenceList", walk, NAMES);
        return JSON.stringify(given) === JSON.stringify(ownersOf(walk)) ? undefined : { given, isShort: isShort(walk) };
      },
      simpler: simplerWalks,
      // A ring with fewer than N nodes is a special case, which shrinking must not introduce.
      isSameMistake: (one, simpler) => one.isShort || !simpler.isShort,
      play: (walk, { given }) => play(walk, given, judging.random.uint32()),
    }),
};
