/**
 * The options of a simulated world: its seed, its first nodes, the parameters of the cluster, and its
 * network. Plain data, so that links can contain them.
 */

import { type ClusterParameters, parametersFault, storeDefaults } from "../../../../src/core/dynamo/protocol/config.ts";
import type { Millis } from "../../../../src/core/dynamo/protocol/identifiers.ts";
import { CAPACITY_MAX, ZONE_LENGTH_MAX, isNodeName, validateText } from "./actions.ts";

export interface StartingNode {
  readonly name: string;
  /** 0 to CAPACITY_MAX; a node with 0 stores no data and acts as the server. */
  readonly capacity: number;
  readonly zone: string;
}

export interface LabOptions {
  /** A 32-bit number. */
  readonly seed: number;
  /** The starting nodes, in join order. The first node bootstraps the cluster. */
  readonly nodes: readonly StartingNode[];
  readonly parameters: ClusterParameters;
  /**
   * The latency of each direction between two nodes is sampled once; each message adds a random delay up to `jitterMs`.
   */
  readonly latencyMs: { readonly min: Millis; readonly max: Millis };
  readonly jitterMs: Millis;
  /** A node that has been silent for this long is removed. Undefined disables automatic removal. */
  readonly removeAfterMs: Millis | undefined;
  /** Tombstones are garbage-collected after this long. Undefined keeps them forever. */
  readonly reapAfterMs: Millis | undefined;
  /** Up to this size of the data, every node keeps extra copies of all of it. The paper's nodes keep none. */
  readonly copyBytesMax?: number | undefined;
}

/** The budget for copies that real tabs have. */
export const COPY_BYTES_DEFAULT = storeDefaults.copyBytesMax;
export const STARTING_NODES_MAX = 128;
export const LATENCY_MS_MAX: Millis = 60_000;
export const SEED_MAX = 2 ** 32 - 1;

export const defaultLabOptions: LabOptions = {
  seed: 1,
  nodes: ["a", "b", "c", "d", "e"].map((name) => ({ name, capacity: 1, zone: name })),
  parameters: { n: 3, r: 2, w: 2, partitions: 16, placement: 3, tokensPerNode: 0 },
  latencyMs: { min: 20, max: 60 },
  jitterMs: 10,
  removeAfterMs: undefined,
  reapAfterMs: undefined,
};

/** Returns an error message if the options are invalid, otherwise undefined. */
export function validateOptions(options: LabOptions): string | undefined {
  const { seed, nodes, parameters, latencyMs, jitterMs, removeAfterMs, reapAfterMs } = options;
  const isWhole = (number: number, max: number): boolean => Number.isInteger(number) && number >= 0 && number <= max;
  if (!isWhole(seed, SEED_MAX)) return `the seed is ${seed}, but must be a whole number from 0 to ${SEED_MAX}`;
  if (nodes.length < 1 || nodes.length > STARTING_NODES_MAX)
    return `there are ${nodes.length} nodes, but there must be 1 to ${STARTING_NODES_MAX}`;
  const names = new Set<string>();
  for (const { name, capacity, zone } of nodes) {
    if (!isNodeName(name)) return `${name} is not a valid node name`;
    if (names.has(name)) return `there are two nodes named ${name}`;
    names.add(name);
    if (!isWhole(capacity, CAPACITY_MAX))
      return `the capacity of ${name} is ${capacity}, but must be 0 to ${CAPACITY_MAX}`;
    const zoneFault = validateText(`the zone of ${name}`, zone, 1, ZONE_LENGTH_MAX);
    if (zoneFault !== undefined) return zoneFault;
  }
  if (nodes.every(({ capacity }) => capacity === 0)) return "no node has capacity";
  const { min, max } = latencyMs;
  if (!isWhole(min, LATENCY_MS_MAX) || !isWhole(max, LATENCY_MS_MAX) || max < min || !isWhole(jitterMs, LATENCY_MS_MAX))
    return `latency and jitter must be whole milliseconds up to ${LATENCY_MS_MAX}`;
  for (const afterMs of [removeAfterMs, reapAfterMs])
    if (afterMs !== undefined && (!isWhole(afterMs, 10 ** 9) || afterMs < 5_000))
      return "removeAfterMs and reapAfterMs must be whole numbers from 5000 to 10^9";
  if (removeAfterMs !== undefined && reapAfterMs !== undefined)
    return "a cluster that removes silent nodes cannot reap tombstones";
  const { copyBytesMax = 1 } = options;
  if (copyBytesMax < 1 || !isWhole(copyBytesMax, 10 ** 9)) return "copyBytesMax must be a whole number from 1 to 10^9";
  return parametersFault(parameters);
}
