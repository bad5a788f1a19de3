/** Helpers for the simulator's tests: a cluster without faults, and a way to find which invariant a check breaks. */

import {
  type ClusterParameters,
  type Config,
  defaultConfig,
  parametersFrom,
} from "../../core/dynamo/protocol/config.ts";
import type { NodeId } from "../../core/dynamo/protocol/identifiers.ts";
import { DynamoClient, DynamoNode } from "../../core/dynamo-node.ts";
import { InvariantViolation } from "../checkers/invariant.ts";
import type { Observer } from "../world/simulator-options.ts";
import { Simulator } from "../world/simulator.ts";
import { calmNetwork } from "../world/virtual-network.ts";
import { calmStorage } from "../world/virtual-storage.ts";

/**
 * Starts one node for each name, each in its own zone. The first node bootstraps the cluster, with n=3, r=2, w=2 and 16
 * partitions unless `parameters` overrides them. The others join once virtual time advances.
 */
export function calmCluster(
  names: readonly string[],
  options: {
    readonly parameters?: Partial<ClusterParameters>;
    readonly config?: Partial<Config>;
    readonly observer?: Observer;
  } = {},
): { readonly simulator: Simulator; readonly nodes: readonly NodeId[] } {
  const { parameters, config, observer } = options;
  const simulator = new Simulator(1, {
    makeNode: (own, light) => (light ? new DynamoClient(own) : new DynamoNode(own)),
    network: calmNetwork,
    storage: calmStorage,
    ...(observer === undefined ? {} : { observer }),
  });
  const nodes: NodeId[] = [];
  for (const name of names)
    nodes.push(
      simulator.add({
        name,
        config: { ...defaultConfig, ...config, zone: name },
        found: nodes.length === 0 ? parametersFrom({ n: 3, r: 2, w: 2, partitions: 16, ...parameters }) : undefined,
        seeds: nodes.slice(0, 1),
      }),
    );
  return { simulator, nodes };
}

/** The name of the invariant that this check finds broken; undefined if it passes. */
export function violationOf(check: () => void): string | undefined {
  try {
    check();
    return undefined;
  } catch (error) {
    if (error instanceof InvariantViolation) return error.invariant;
    throw error;
  }
}
