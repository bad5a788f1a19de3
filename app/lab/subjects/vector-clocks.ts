/** The subject of causality: the versions of a key with their vector clocks, as in the paper's figure 3. */

import type { Key } from "../../../src/core/dynamo/protocol/identifiers.ts";
import { versionsIn } from "../model/views/version-graph.ts";
import { nodeLabel } from "../node-label.ts";
import type { Subject, SubjectOf } from "./subject.ts";

export interface ClockedVersion {
  readonly value: string;
  /** The letter of the node that handles the write. */
  readonly writer: string;
  /** One for each of the subject's letters. Undefined while the write is still to come. */
  readonly counters: readonly number[] | undefined;
  readonly isReplaced: boolean;
  /** The values that this version replaced. */
  readonly parents: readonly string[];
  readonly note: string;
}

export interface VectorClocks extends Subject {
  readonly letters: readonly string[];
  /** Each generation holds versions that replace those of the generation before it. */
  readonly generations: readonly (readonly ClockedVersion[])[];
}

/** `writes` has the value and node of each write, by generation, so that those to come already have their place. */
export function vectorClocks(writes: readonly Readonly<Record<string, string>>[], hasDots = false): SubjectOf {
  const names = [...new Set(writes.flatMap((generation) => Object.values(generation)))].sort();
  const letters = names.map(nodeLabel);
  return (world, { key }): VectorClocks => {
    const { versions, edges } = versionsIn(world, key as Key);
    const ids = names.map((name) => world.nodes.find((node) => node.name === name)!.id);
    const generations = writes.map((generation) =>
      Object.entries(generation).map(([value, name]): ClockedVersion => {
        const version = versions.find((each) => each.value === value);
        const counters =
          version && ids.map((id) => version.clock?.find(({ actor }) => actor.startsWith(id))?.counter ?? 0);
        const parents = versions
          .filter(({ operation }) => edges.some(({ from, to }) => from === operation && to === version?.operation))
          .map((parent) => parent.value ?? "");
        const writer = nodeLabel(name);
        const seen = parents.join(", ") || "nothing";
        const note = hasDots && version ? `dot ${writer}:${version.dots[0]!.counter}, had seen ${seen}` : "";
        return { value, writer, counters, isReplaced: version?.isSibling === false, parents, note };
      }),
    );
    const says = generations.flat().map(({ value, writer, counters, isReplaced, note }) => {
      if (counters === undefined) return `${value} will be written at ${writer}.`;
      const clock = counters.flatMap((counter, i) => (counter === 0 ? [] : [`${letters[i]}:${counter}`])).join(", ");
      return `${value} has ${note || `[${clock}]`}${isReplaced ? ", and is replaced" : ""}.`;
    });
    return { of: "VectorClocks", says: says.join(" "), letters, generations };
  };
}
