/** Judges a replicated data type: searches histories in the model, and plays the shrunk failure on real nodes. */

import { VALUE_LENGTH_MAX } from "../model/worlds/actions.ts";
import { listed } from "../../shared/words.ts";
import { nodeLabel } from "../node-label.ts";
import type { Finding, Judging } from "./exercise.ts";
import { type History, randomHistories, simplerHistories } from "./histories.ts";
import { brokenLaw } from "./merge-laws.ts";
import { NODE_NAMES, Recording, clusterOf } from "./recording.ts";
import { type DataType, type Turn, runModel } from "./replica-model.ts";
import { search } from "./search.ts";

/** The last paragraph of each such task. */
export const MERGE_RULES =
  "`merge` gets the versions in any order. They may be equal, empty or results of earlier merges. Nodes share no " +
  "memory, so top-level variables start afresh at every call.";

export function judgeDataType<What, Meaning>(judging: Judging, type: DataType<What, Meaning>): Finding {
  const { random } = judging;
  function* histories(): Generator<History<What>> {
    const nodes = NODE_NAMES.slice(0, 3);
    const [x, y, z] = random.shuffled(nodes) as [string, string, string];
    yield { nodes: nodes.join(""), steps: type.classic(x, y, z) };
    yield* randomHistories(random, type.changesFor);
  }
  return search(judging, {
    functions: type.functions,
    noun: "histories",
    cases: histories(),
    test: (history, code) => runModel(type, history, code),
    simpler: simplerHistories,
    play({ nodes }, { turns, wrong, fault }, code) {
      const law = brokenLaw(type, wrong, code);
      return play(type, nodes, turns, random.uint32()).failed(law === undefined ? fault : `${fault} ${law}`);
    },
  });
}

/** The lab stores short values only. The version's name comes first, and identifies it. */
function abridged(value: unknown): string {
  const [text, lengthMax] = [JSON.stringify(value), VALUE_LENGTH_MAX - 10];
  return text.length <= lengthMax ? text : `${text.slice(0, lengthMax).replace(/[\uD800-\uDBFF]$/, "")}…`;
}

/** Writes the values that the model got from the code, and checks that each read finds what it found in the model. */
function play<What, Meaning>(
  type: DataType<What, Meaning>,
  nodes: string,
  turns: readonly Turn<What>[],
  seed: number,
): Recording {
  const capacities = nodes.split("").map(() => 1);
  const recording = new Recording(clusterOf(seed, capacities, { n: nodes.length, r: 1, w: 1 }), type.key);
  for (const { step, found, wrote } of turns) {
    if (step.do === "network") {
      recording.partition(step.groups);
      continue;
    }
    const names = found.map(({ name }) => name);
    const stored = recording.get(step.node).values.map((text) => text.split(" ")[0]!);
    if (stored.sort().join() !== [...names].sort().join())
      throw new Error("The nodes disagree with the checker's model.");
    const deeds = [`reads ${listed(names) || "nothing"}`];
    const text = wrote && abridged(wrote.value);
    if (wrote !== undefined) {
      recording.put(step.node, `${wrote.name} ${text}`, "seen");
      const unchanged = ["the empty value", "it unchanged"][names.length] ?? "their merge";
      if (wrote.change === undefined) deeds.push(`writes ${unchanged} as ${wrote.name}`);
      else deeds.push(...(names.length > 1 ? ["merges them"] : []), type.words(wrote.change), `writes ${wrote.name}`);
    }
    recording.settle();
    recording.note(`${nodeLabel(step.node)} ${listed(deeds)}.`, text);
  }
  return recording;
}
