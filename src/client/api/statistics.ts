/** Types for the metrics of a cluster and of a canary. */

import type { NodeId } from "../../core/dynamo/protocol/identifiers.ts";
import type { Balance, StatisticsFigures } from "../../core/dynamo/statistics/statistics.ts";
import type { CanaryReport } from "../../host/driver/running-canary.ts";

/** The result of {@link Store.clusterStatistics}. */
export interface ClusterStatistics {
  /** The metrics of each member that replied, including this node, sorted by node id. */
  readonly members: readonly { readonly node: NodeId; readonly figures: StatisticsFigures }[];
  /** The members that did not reply in time. */
  readonly silent: readonly NodeId[];
  /** The combined metrics of all members that replied. */
  readonly merged: StatisticsFigures;
  /** Each node's load relative to its share. Beyond 15 percent a node is out of balance (Dynamo paper, section 6.2). */
  readonly balance: Balance;
}

export type { CanaryReport };

/** A running canary. See {@link Store.startCanary}. */
export interface Canary {
  /** The measurements so far. */
  readonly report: CanaryReport;
  /** Stops the canary. Its last value, one small key per node, stays in the store. Calling it again has no effect. */
  stop(): void;
}
