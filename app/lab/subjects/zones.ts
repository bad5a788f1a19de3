/** The subject of zones: which nodes share a building, and where the copies of the key are. */

import { type Holder, holderOf, holderWords, lastAsked, quorumOf } from "./copies.ts";
import type { Subject, SubjectOf } from "./subject.ts";

export interface Zones extends Subject {
  readonly zones: readonly { readonly name: string; readonly nodes: readonly Holder[] }[];
  /** The letters of the nodes that have replied to the latest read. */
  readonly repliers: readonly string[];
}

export const zonesSubject: SubjectOf = (world, { key }): Zones => {
  const zones = [...new Set(world.nodes.map(({ zone }) => zone))].sort().map((zone, i) => ({
    name: `Zone ${i + 1}`,
    nodes: world.nodes.filter((node) => node.zone === zone).map((node) => holderOf(node, world, key)),
  }));
  const read = lastAsked(world, key, "get");
  const says = zones.map(({ name, nodes }) => `${name}: ${nodes.map(holderWords).join(", ")}.`).join(" ");
  return { of: "Zones", says, zones, repliers: read ? quorumOf(world, read).members : [] };
};
