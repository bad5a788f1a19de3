/** The exercise on preference lists. The right answer is where the real nodes put a key. */

import * as v from "valibot";
import { count, listed } from "../../shared/words.ts";
import { tokenOf } from "../../state/hash.ts";
import { nodeLabel } from "../node-label.ts";
import type { Counterexample, Exercise } from "./exercise.ts";
import { Recording, SPREAD_MS, clusterOf } from "./recording.ts";
import { type Solution, quote } from "./sandbox/solution.ts";
import { type Trial, judgeTrials } from "./trials.ts";

const NAMES = { schema: v.array(v.string()), words: 'an array of node names, such as ["A", "B"]' };

/** Unequal capacities give a node neighbouring partitions, which a walk must skip. */
const CLUSTERS: readonly (readonly [capacities: readonly number[], n: number])[] = [
  [[1, 1, 1, 1], 3],
  [[3, 1, 1, 2], 3],
  [[1, 3, 1, 1, 1], 2],
  [[2, 1, 3, 1, 1], 4],
  [[4, 1, 1], 3],
  [[1, 1], 3],
];

function keyIn(partition: number, partitions: number): string {
  for (let i = 1; ; i++) if (tokenOf(`carts/${i}`, partitions) === partition) return `carts/${i}`;
}

function play(capacities: readonly number[], n: number, seed: number, solution: Solution): Counterexample | undefined {
  const recording = new Recording(clusterOf(seed, capacities, { n, r: 1, w: 1 }), "");
  const { world } = recording.timeline;
  const ring = world.listsAt(world.nodes[0]!.id).map(({ owners }) => nodeLabel(recording.nameOf(owners[0]!)));
  for (const start of ring.keys()) {
    recording.key = keyIn(start, ring.length);
    const given = solution.call("preferenceList", [ring, start, n], NAMES);
    const right = recording.owners.map(nodeLabel);
    if (quote(given) === quote(right)) continue;
    recording.note(`${count(capacities.length, "node")} share the ring ${ring.join(" ")}, with N = ${n}.`);
    recording.put(recording.owners[0]!, "one book", "none");
    recording.wait(SPREAD_MS);
    recording.note(`A client writes ${recording.key}, which falls into partition ${start}.`);
    return recording.failed(
      `preferenceList(ring, ${start}, ${n}) returned ${quote(given)}. The nodes store the key at ${listed(right)}` +
        `${right.length > 1 ? ", in this order" : ""}.`,
    );
  }
  return undefined;
}

function trial(capacities: readonly number[], n: number, seed: number): Trial {
  return {
    run: (solution) => play(capacities, n, seed, solution),
    // Keep at least N nodes, so that shrinking does not turn one mistake into another.
    simpler: () => (capacities.length > Math.max(3, n) ? [trial(capacities.slice(0, -1), n, seed)] : []),
  };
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
    judgeTrials(
      judging,
      ["preferenceList"],
      CLUSTERS.map(([capacities, n]) => trial(capacities, n, judging.random.uint32())),
    ),
};
