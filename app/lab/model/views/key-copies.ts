/** Questions about one key that need the core's rules: where its walk begins, and which of its versions remain. */

import type { Key, NodeId } from "../../../../src/core/dynamo/protocol/identifiers.ts";
import { type Clock, type Dot, type DvvSet, EMPTY, covers, sync } from "../../../../src/core/dynamo/replica/dvvset.ts";
import { partitionOfKey } from "../../../../src/core/dynamo/ring/address.ts";
import { TOKEN_PLACES } from "../../../../src/core/dynamo/ring/placement.ts";
import type { LabWorld, RecordsOfKey } from "../worlds/world.ts";

/**
 * The clockwise distance to a token from the end of the key's partition, where the walk begins in placement 2. A node
 * without a token comes last.
 */
export function walkDistance(key: Key, partitions: number, token: number | undefined): number {
  const start = ((partitionOfKey(key, partitions) + 1) * TOKEN_PLACES) / partitions;
  return token === undefined ? TOKEN_PLACES : (token - start + TOKEN_PLACES) % TOKEN_PLACES;
}

/** The record that results once the records and hints on these disks have all met. */
export function mergedCopies(disks: readonly RecordsOfKey[]): DvvSet {
  return disks.flatMap(({ record = EMPTY, hints }) => [record, ...hints.map(({ set }) => set)]).reduce(sync, EMPTY);
}

/**
 * Whether the node's record of the key would be an extra copy, which counts in no quorum. A node that is down is judged
 * by the view of one that runs.
 */
export function keepsExtraCopy(world: LabWorld, node: NodeId, key: Key): boolean {
  const seer = [node, ...world.nodes.map(({ id }) => id)].find((id) => world.viewOf(id)?.copies !== undefined);
  if (seer === undefined || !world.viewOf(seer)!.copies!.isWhole) return false;
  return world.preferenceListAt(seer, key)?.fallbacks.includes(node) === true;
}

/** Whether a writer with this context had seen the version that has these dots. */
export function hasSeen(context: Clock, dots: readonly Dot[]): boolean {
  return dots.some((dot) => covers(context, dot));
}
