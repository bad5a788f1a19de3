/**
 * Plays a history on three real nodes with R = W = 1, so that every node keeps working when it is cut off. Each step at
 * a node reads the key, lets the exercise compute a new value, and writes that value back.
 *
 * The checker does not predict what a read finds. It numbers the versions, and takes from the nodes' answers which
 * changes each writer had seen. The exercise derives the correct result from those changes alone.
 */

import type { Prng } from "../../../src/base/prng.ts";
import { VALUE_LENGTH_MAX } from "../../../src/lab/worlds/actions.ts";
import { listed } from "../../shared/words.ts";
import { nodeLabel } from "../node-label.ts";
import type { Counterexample } from "./exercise.ts";
import { NODES, type Step, randomHistories, shorterHistories } from "./histories.ts";
import { Recording, SPREAD_MS, clusterOf } from "./recording.ts";
import type { Solution } from "./sandbox/solution.ts";
import { SolutionError } from "./sandbox/source.ts";
import type { Trial } from "./trials.ts";

/** The nodes need a moment to reopen their links after a heal. */
const RECONNECT_MS = 2_000;

export interface Change<What> {
  readonly what: What;
  /** As the student sees it, with a capital. */
  readonly node: string;
  /** The earlier changes that its writer had seen. */
  readonly seen: readonly Change<What>[];
}

export interface Version<What> {
  /** "V1", "V2" and so on. */
  readonly name: string;
  readonly value: unknown;
  /** All changes that this version must reflect. */
  readonly changes: readonly Change<What>[];
}

/** One read at a node, and the change that follows it, if any. */
export interface Turn<What> {
  readonly found: readonly Version<What>[];
  /** The changes in all versions found. */
  readonly seen: readonly Change<What>[];
  readonly change: Change<What> | undefined;
  /** The name that the new version will have. */
  readonly name: string;
  readonly solution: Solution;
}

export interface TurnResult {
  /** The value to write, if any. */
  readonly value?: unknown;
  /** What the node did after reading, such as "adds Dune". Present if the change was made. */
  readonly did?: string;
  readonly failure?: string | undefined;
}

export interface HistoryRules<What> {
  readonly key: string;
  /** The changes that random histories choose from. */
  readonly changes: readonly What[];
  /** The classic cases, which are played first. The arguments are the three nodes in a random order. */
  classics(x: string, y: string, z: string): Step<What>[][];
  take(turn: Turn<What>): TurnResult;
}

export function historyTrials<What>(rules: HistoryRules<What>, random: Prng): Trial[] {
  const [x, y, z] = random.shuffled<string>(NODES) as [string, string, string];
  const trial = (steps: readonly Step<What>[], seed: number): Trial => ({
    run: (solution) => play(rules, steps, seed, solution),
    simpler: () => shorterHistories(steps).map((shorter) => trial(shorter, seed)),
  });
  return [...rules.classics(x, y, z), ...randomHistories(random, rules.changes)].map((steps) =>
    trial(steps, random.uint32()),
  );
}

function play<What>(
  rules: HistoryRules<What>,
  steps: readonly Step<What>[],
  seed: number,
  solution: Solution,
): Counterexample | undefined {
  const recording = new Recording(clusterOf(seed, [1, 1, 1], { n: 3, r: 1, w: 1 }), rules.key);
  /** By their stored text, which starts with the version's name and is therefore unique. */
  const versions = new Map<string, Version<What>>();
  for (const step of steps) {
    if (step.do === "heal") heal(recording);
    else if (step.do === "cut") cutOff(recording, step.node);
    else {
      const found = succeeded(recording.get(step.node)).values.map((text) => versions.get(text)!);
      const seen = [...new Set(found.flatMap(({ changes }) => changes))];
      const node = nodeLabel(step.node);
      const change = step.do === "change" ? { what: step.what, node, seen } : undefined;
      const name = `V${versions.size + 1}`;
      const { value, did, failure } = rules.take({ found, seen, change, name, solution });
      const deeds = [`reads ${listed(found.map((version) => version.name)) || "nothing"}`, did];
      if (value !== undefined) {
        const text = storedText(name, value);
        versions.set(text, { name, value, changes: change && did !== undefined ? [...seen, change] : seen });
        succeeded(recording.put(step.node, text, "seen"));
        deeds.push(`writes ${found.length > 1 && did === undefined ? "their merge as " : ""}${name}`);
      }
      recording.wait(SPREAD_MS);
      recording.note(`${node} ${listed(deeds.filter((deed) => deed !== undefined))}.`, JSON.stringify(value));
      if (failure !== undefined) return recording.failed(failure);
    }
  }
  return undefined;
}

function cutOff(recording: Recording, node: string): void {
  recording.timeline.act({ do: "cut", side: [node], other: NODES.filter((other) => other !== node) });
  recording.wait(SPREAD_MS);
  recording.note(`${nodeLabel(node)} is cut off from the other nodes.`);
}

function heal(recording: Recording): void {
  recording.timeline.act({ do: "heal" });
  recording.wait(RECONNECT_MS);
  const clocks = () => NODES.map((node) => JSON.stringify(recording.recordAt(node)?.clock));
  recording.waitUntil(() => new Set(clocks()).size === 1, SPREAD_MS);
  recording.note("The network heals, and the nodes exchange their versions.");
}

function storedText(name: string, value: unknown): string {
  const text = `${name} ${JSON.stringify(value)}`;
  if (text.length <= VALUE_LENGTH_MAX) return text;
  throw new SolutionError(
    `A value has grown to ${text.length} characters, and the lab stores at most ${VALUE_LENGTH_MAX}. Check that ` +
      "merging does not duplicate entries, and use short property names.",
  );
}

function succeeded<Answer extends { readonly isOk: boolean }>(answer: Answer): Answer {
  if (!answer.isOk) throw new Error("A request with a quorum of one failed. This is a fault of the checker.");
  return answer;
}
