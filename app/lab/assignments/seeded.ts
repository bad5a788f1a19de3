/** Builds an assignment whose cluster and key are drawn from a seed. */

import type { Key } from "../../../src/core/dynamo/protocol/identifiers.ts";
import type { LabOptions } from "../model/worlds/options.ts";
import type { LabWorld } from "../model/worlds/world.ts";
import { listed } from "../../shared/words.ts";
import { nodesNamed, optionsWith } from "../lessons/lesson.ts";
import { nodeLabel } from "../node-label.ts";
import { type Assignment, Draws, type Posed, played } from "./assignment.ts";

const SHOPPERS = ["ada", "ben", "chidi", "dora", "emil", "fatma", "goran", "hana", "ines", "jonas"] as const;

type Drawn = Pick<Posed, "options" | "key"> & { readonly draws: Draws; readonly names: readonly string[] };
type Question = Omit<Posed, "options" | "before" | "key"> & Partial<Posed>;

/** The cluster has 5 to `nodesMax` nodes. By default there are no setup moves. */
export function seeded(about: Omit<Assignment, "pose">, ask: (drawn: Drawn) => Question, nodesMax = 7): Assignment {
  const pose = (seed: number): Posed => {
    const draws = new Draws(about.id, seed);
    const count = 5 + draws.below(nodesMax - 4);
    const options = optionsWith({ seed: draws.below(1_000_000), nodes: nodesNamed(count) });
    const names = options.nodes.map(({ name }) => name);
    const key = `carts/${draws.one(SHOPPERS)}`;
    return { options, key, before: [], ...ask({ draws, options, names, key }) };
  };
  return { ...about, pose };
}

/** The names of the key's owners and fallbacks, in preference list order. Given options, it starts that cluster. */
export function walkOf(cluster: LabWorld | LabOptions, key: string): { owners: string[]; fallbacks: string[] } {
  const world = "seed" in cluster ? played(cluster, []) : cluster;
  const list = world.preferenceListAt(world.nodes[0]!.id, key as Key);
  const nameOf = (id: string): string => world.nodes.find((node) => node.id === id)?.name ?? id;
  return { owners: (list?.owners ?? []).map(nameOf), fallbacks: (list?.fallbacks ?? []).map(nameOf) };
}

/** Node names for a sentence: "A, B and C". */
export function labels(names: readonly string[]): string {
  return listed(names.map(nodeLabel));
}
