/** The exercise on choosing N, R and W. Each line of the budget is measured on five real nodes with those settings. */

import * as v from "valibot";
import { count, listed } from "../../shared/words.ts";
import { nodeLabel } from "../node-label.ts";
import type { Counterexample, Exercise } from "./exercise.ts";
import { NODE_NAMES, Recording, SPREAD_MS, clusterOf } from "./recording.ts";

const NODES = NODE_NAMES.slice(0, 5);
const LATE_MS = 900;
/** Long enough for all nodes to notice a crash. */
const NOTICE_MS = 15_000;

export interface Budget {
  /** The share of read quorums that may miss the latest acknowledged write. */
  readonly stalePercent: number;
  /** How many nodes may be down while writes, or reads, must still work. */
  readonly downForWrites: number;
  readonly downForReads: number;
}

export const BUDGETS: readonly Budget[] = [
  { stalePercent: 20, downForWrites: 3, downForReads: 3 },
  { stalePercent: 0, downForWrites: 2, downForReads: 3 },
  { stalePercent: 0, downForWrites: 4, downForReads: 2 },
  { stalePercent: 50, downForWrites: 4, downForReads: 3 },
  { stalePercent: 20, downForWrites: 1, downForReads: 4 },
];

export const budgetOf = (seed: number): Budget => BUDGETS[seed % BUDGETS.length]!;

const size = v.pipe(v.number(), v.integer(), v.minValue(1), v.maxValue(NODES.length));
const QUORUM = {
  schema: v.pipe(
    v.strictObject({ n: size, r: size, w: size }),
    v.check(({ n, r, w }) => r <= n && w <= n),
  ),
  words: `{ n, r, w } with whole numbers from 1 to ${NODES.length}, where neither r nor w exceeds n`,
};
type Quorum = v.InferOutput<typeof QUORUM.schema>;

const names = (nodes: readonly string[]): string => listed(nodes.map(nodeLabel));

/** A cluster in which all owners hold the first version. */
function start(quorum: Quorum, seed: number): Recording {
  const recording = new Recording(clusterOf(seed, [1, 1, 1, 1, 1], quorum), "prices/dune");
  const { owners } = recording;
  recording.put(owners[0]!, "V1", "none");
  recording.wait(SPREAD_MS);
  recording.note(`With N = ${quorum.n}, R = ${quorum.r} and W = ${quorum.w}, V1 is written to ${names(owners)}.`);
  return recording;
}

/** Crashes nodes, the owners first because that is the worst case. Returns a node that is still running. */
function crash(recording: Recording, down: number): string {
  const order = [...new Set([...recording.owners, ...NODES])];
  for (const node of order.slice(0, down)) recording.timeline.act({ do: "crash", node });
  recording.wait(NOTICE_MS);
  recording.note(`${names(order.slice(0, down))} ${down === 1 ? "crashes" : "crash"}.`);
  return order[down]!;
}

function writeDuringOutage(quorum: Quorum, { downForWrites }: Budget, seed: number): Counterexample | undefined {
  const recording = start(quorum, seed);
  const node = crash(recording, downForWrites);
  if (recording.put(node, "V2", "none").isOk) return undefined;
  recording.note(`${nodeLabel(node)} tries to write V2.`);
  const running = count(NODES.length - downForWrites, "node");
  return recording.failed(`The write failed: it needs W = ${quorum.w} acknowledgements, and has only ${running}.`);
}

function readDuringOutage(quorum: Quorum, { downForReads }: Budget, seed: number): Counterexample | undefined {
  const recording = start(quorum, seed);
  const node = crash(recording, downForReads);
  if (recording.get(node).values.includes("V1")) return undefined;
  recording.note(`${nodeLabel(node)} tries to read.`);
  const running = count(NODES.length - downForReads, "node");
  return recording.failed(
    quorum.n <= downForReads
      ? `The read did not return V1: with N = ${quorum.n}, every copy is on a node that is down.`
      : `The read failed: it needs R = ${quorum.r} replies, and has only ${running}.`,
  );
}

/** Returns a function that delays each message of this kind to one of these nodes, once. */
function delaying({ timeline, nameOf }: Recording, kind: string, nodes: readonly string[]): () => void {
  const delayed = new Set<number>();
  return () => {
    for (const { id, kind: its, to } of timeline.world.flightsUnderWay) {
      if (its !== kind || !nodes.includes(nameOf(to)) || delayed.has(id)) continue;
      delayed.add(id);
      timeline.act({ do: "delay", flight: id, byMs: LATE_MS });
    }
  };
}

/** Writes so that only W owners have the value in time, then reads so that `asked` reply first. */
function isStale(recording: Recording, w: number, asked: readonly string[], value: string): boolean {
  const { owners } = recording;
  const [writer, reader, late] = [owners[0]!, asked[0]!, owners.slice(w)];
  const unheard = owners.filter((owner) => !asked.includes(owner));
  recording.put(writer, value, "own", delaying(recording, "replica-put", late));
  recording.note(`${value} is acknowledged by ${names(owners.slice(0, w))}, and still on its way to ${names(late)}.`);
  const { values } = recording.get(reader, delaying(recording, "replica-get", unheard));
  recording.note(`${nodeLabel(reader)} reads, hears first from ${names(asked)}, and finds ${listed(values)}.`);
  return !values.includes(value);
}

function subsets(items: readonly string[], size: number): string[][] {
  if (size === 0) return [[]];
  return items.flatMap((item, i) => subsets(items.slice(i + 1), size - 1).map((rest) => [item, ...rest]));
}

function readAfterWrite(quorum: Quorum, { stalePercent }: Budget, seed: number): Counterexample | undefined {
  const survey = start(quorum, seed);
  const quorums = subsets(survey.owners, quorum.r);
  const stale = quorums.filter((asked, i) => {
    survey.wait(2 * LATE_MS);
    return isStale(survey, quorum.w, asked, `V${i + 2}`);
  });
  const percent = Math.round((100 * stale.length) / quorums.length);
  if (percent <= stalePercent) return undefined;
  const recording = start(quorum, seed);
  isStale(recording, quorum.w, stale[0]!, "V2");
  return recording.failed(
    `The read is stale: it missed the acknowledged V2. That happened with ${stale.length} of the ${quorums.length} ` +
      `possible read quorums (${percent}%), and the budget is ${stalePercent}%.`,
  );
}

export const chooseQuorum: Exercise = {
  task(seed) {
    const { stalePercent, downForWrites, downForReads } = budgetOf(seed);
    const allowed = stalePercent === 0 ? "None" : `At most ${stalePercent}%`;
    return [
      "A shop keeps prices on five nodes. Each key has N copies, a write waits for W acknowledgements, and a read " +
        "waits for R replies. Fallback nodes replace owners that are down. Let `choose()` return settings that " +
        "meet this budget:",
      `1. Writes must succeed with any ${count(downForWrites, "node")} down.`,
      `2. Reads must return an earlier write with any ${count(downForReads, "node")} down.`,
      "3. With all nodes up, a write may be acknowledged while only W copies have it. A read then asks any R of " +
        `the N copies. ${allowed} of these read quorums may miss the write.`,
    ];
  },
  starter: `function choose() {
  return { n: 3, r: 1, w: 1 };
}
`,
  hint: "The two outages limit W and R from above, and N from below. Then count the read quorums that miss the write.",
  lesson:
    "Smaller quorums keep working through larger outages, and miss more writes. Overlapping quorums (R + W > N) " +
    "prevent stale reads only while no fallback replaces an owner.",
  judge(judging) {
    const solution = judging.compile();
    solution.start(["choose"]);
    // One answer must meet the whole budget, so the code is asked only once.
    const quorum = solution.call("choose", [], QUORUM);
    const { printed } = solution;
    const clusterSeed = judging.random.uint32();
    const trials = [writeDuringOutage, readDuringOutage, readAfterWrite];
    for (const [i, play] of trials.entries()) {
      judging.onProgress(`Playing history ${i + 1} of ${trials.length}…`);
      const counterexample = play(quorum, budgetOf(judging.seed), clusterSeed);
      if (counterexample) return { outcome: "failed", summary: counterexample.failure, counterexample, printed };
    }
    return { outcome: "passed", summary: `No counterexample in ${trials.length} histories.`, printed };
  },
};
