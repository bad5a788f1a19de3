/** The subject of consistent hashing: rings with their owners and keys, side by side. A node is its index. */

import { Prng } from "../../../src/base/prng.ts";
import type { Key } from "../../../src/core/dynamo/protocol/identifiers.ts";
import type { LabOptions } from "../model/worlds/options.ts";
import { standingView } from "../../../src/sim/world/preformed-view.ts";
import { hashOf, listsIn } from "../model/worlds/rings.ts";
import { nodeIdOf } from "../model/worlds/simulated-world.ts";
import type { LabWorld } from "../model/worlds/world.ts";
import type { Subject } from "./subject.ts";

export interface HashRing {
  readonly title: string;
  readonly result: string;
  /** The owner of each partition. Empty if keys are placed without a ring. */
  readonly owners: readonly number[];
  /** `at` is the key's hash, as a part of a full turn. */
  readonly keys?: readonly { readonly at: number; readonly owner: number; readonly hasMoved: boolean }[];
  /** Whether to mark the token at the end of each range. */
  readonly hasTokens?: boolean;
  /** For each node, its share relative to a fair one. */
  readonly shares: readonly number[];
}

export interface HashRings extends Subject {
  readonly rings: readonly HashRing[];
}

const KEYS = 120;

export const percent = (share: number): string => `${Math.round(share * 100)}%`;

/** The first owner of each partition, as the first node sees the ring. */
export function ownersIn(world: LabWorld): readonly number[] {
  const ids = world.nodes.map(({ id }) => id);
  return world.listsAt(ids[0]!).map(({ owners }) => ids.indexOf(owners[0]!));
}

const builtRings = new Map<LabOptions, readonly number[]>();

/** The first owner of each partition in a new cluster with these options. Each ring is built once. */
export function ownersWith(options: LabOptions): readonly number[] {
  if (!builtRings.has(options)) {
    const nodes = options.nodes.map(({ name, capacity, zone }) => ({ node: nodeIdOf(name), capacity, zone }));
    const view = standingView(options.parameters, nodes, Prng.fromNumber(options.seed));
    const firsts = listsIn(view).map(({ owners }) => owners[0]);
    builtRings.set(
      options,
      firsts.map((first) => nodes.findIndex(({ node }) => node === first)),
    );
  }
  return builtRings.get(options)!;
}

export function sharesOf(owners: readonly number[], nodes: number): readonly number[] {
  const countOf = (node: number): number => owners.filter((owner) => owner === node).length;
  return Array.from({ length: nodes }, (_, node) => (countOf(node) * nodes) / owners.length);
}

/** Places sample keys by their real hashes, which are from 0 to 1, before and after a change. */
export function keysUnder(before: (hash: number) => number, after: (hash: number) => number) {
  return Array.from({ length: KEYS }, (_, i) => {
    const at = hashOf(`carts/${i}` as Key);
    return { at, owner: after(at), hasMoved: before(at) !== after(at) };
  });
}

export function hashRings(...rings: HashRing[]): HashRings {
  return { of: "HashRings", says: rings.map(({ title, result }) => `${title}: ${result}.`).join(" "), rings };
}
