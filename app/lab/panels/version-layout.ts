/** Lays out the version graph of a key. Time runs downwards, and concurrent versions are side by side. */

import type { Actor, OperationId } from "../../../src/core/dynamo/protocol/identifiers.ts";
import type { VersionGraph } from "../model/views/version-graph.ts";

export interface PlacedVersion {
  readonly operation: OperationId;
  readonly row: number;
  readonly column: number;
}

/** Puts each version a row below everything that it replaced, in the leftmost free column. */
export function layOut({ versions, edges }: VersionGraph): readonly PlacedVersion[] {
  const parents = new Map<OperationId, OperationId[]>();
  for (const { from, to } of edges) parents.set(to, [...(parents.get(to) ?? []), from]);
  const placed = new Map<OperationId, PlacedVersion>();
  const taken = new Set<string>();
  const visit = (operation: OperationId): PlacedVersion => {
    const known = placed.get(operation);
    if (known !== undefined) return known;
    const above = (parents.get(operation) ?? []).map(visit);
    const row = above.reduce((lowest, parent) => Math.max(lowest, parent.row + 1), 0);
    let column = above.reduce((left, parent) => Math.min(left, parent.column), above.length === 0 ? 0 : Infinity);
    while (taken.has(`${row} ${column}`)) column++;
    taken.add(`${row} ${column}`);
    const place = { operation, row, column };
    placed.set(operation, place);
    return place;
  };
  return versions.map(({ operation }) => visit(operation));
}

/**
 * Names each actor after its node, and adds a prime for each further actor of the same node, in the order in
 * which they appear.
 */
export function actorNames(actors: Iterable<Actor>, nodeName: (actor: Actor) => string): ReadonlyMap<Actor, string> {
  const names = new Map<Actor, string>();
  const met = new Map<string, number>();
  for (const actor of actors) {
    if (names.has(actor)) continue;
    const node = nodeName(actor);
    const before = met.get(node) ?? 0;
    met.set(node, before + 1);
    names.set(actor, node + "′".repeat(before));
  }
  return names;
}
