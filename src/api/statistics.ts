/** Types for the metrics of a cluster and of a canary. */

import type { NodeId } from "../core/protocol/identifiers.ts";
import type { Balance, LatencySummary, StatisticsFigures } from "../core/statistics/statistics.ts";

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

/** A canary's measurements since it was started. */
export interface CanaryReport {
  /** The number of finished rounds. Each round writes a small value and reads it back. */
  readonly rounds: number;
  /** The number of rounds in which both requests succeeded. */
  readonly succeeded: number;
  /** The number of successful rounds in which the read did not return the value just written. */
  readonly stale: number;
  /** `succeeded` divided by `rounds`, from 0 to 1. Undefined until the first round has finished. */
  readonly availability: number | undefined;
  /** The latencies of the canary's writes. */
  readonly put: LatencySummary;
  /** The latencies of the canary's reads. */
  readonly get: LatencySummary;
  /**
   * The last 60 rounds, newest first. For a failed round, `error` is the error's `code`, or "unexpected" if the error
   * has no code.
   */
  readonly recent: readonly { readonly atMs: number; readonly error: string | undefined; readonly stale: boolean }[];
}

/** A running canary. See {@link Store.startCanary}. */
export interface Canary {
  /** The measurements so far. */
  readonly report: CanaryReport;
  /** Stops the canary. Its last value, one small key per node, stays in the store. Calling it again has no effect. */
  stop(): void;
}
