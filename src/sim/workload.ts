/**
 * The contract between a seeded run (`swarm.ts`) and its workloads. The run owns the cluster, the faults that concern
 * every node, and the order of the phases. A workload adds callers, faults of its own and checkers for one feature, and
 * must tolerate the other workloads in the same cluster.
 */

import type { Prng } from "../base/prng.ts";
import type { RecordStore, StoredRecord } from "../core/dynamo/protocol/effect.ts";
import type { Millis, NodeId } from "../core/dynamo/protocol/identifiers.ts";
import type { CostModels } from "./checkers/cost-models.ts";
import type { Step } from "./checkers/end-to-end.ts";
import type { Sometimes } from "./checkers/sometimes.ts";
import type { FaultInjector } from "./faults/fault-injector.ts";
import type { Phase } from "./phase.ts";
import type { PlanOptions, SeedPlan } from "./seed-plan.ts";
import type { Simulator } from "./world/simulator.ts";
import type { WriteLedger } from "./write-ledger.ts";

/** What all workloads of a run share. */
export interface Testbed {
  readonly seed: number;
  readonly plan: SeedPlan;
  readonly simulator: Simulator;
  readonly prng: Prng;
  readonly injector: FaultInjector;
  readonly ledger: WriteLedger;
  readonly costs: CostModels;
  readonly sometimes: Sometimes;
  /** Counts an occurrence of a situation in `sometimes`. */
  readonly count: (what: string) => void;
  /** Whether the option `without` names this part. */
  readonly leavesOut: (part: string) => boolean;
  /** Calls `onCore` of every workload. */
  readonly announceCore: (core: readonly NodeId[]) => void;
}

export interface Workload {
  // The phases, in the order in which they run

  /** Called at `plan.cluster.workloadFrom`, when the cluster has had time to form. */
  start?(): void;
  /** Schedules callers and faults. It runs beside the other workloads' phases, and must end by `plan.faults.endsAt`. */
  runFaults(): Phase;
  /** Stops the workload's own faults. */
  endFaults?(): void;
  /** Runs after the last fault has begun, but before the cluster is healed. */
  beforeHealing?(): Phase;
  onHealed?(): void;
  /** Called at the start and at the end of each second in which the cluster settles. */
  repair?(): void;
  onSettling?(): void;
  /** Describes the work that keeps the cluster from being settled; undefined if there is none. */
  readonly outstanding?: string | undefined;
  /** Repairs what only an operator can repair, because the final checks of other workloads may depend on it. */
  recover?(): Phase;
  /** The final checks. */
  check(): Phase;

  // Observing

  onStep(step: Step): void;
  /** Announces that the next events share one step of their node. */
  onBatch?(events: number): void;
  /** Called when a record on a disk changes; null means that there is no record. */
  onApplied?(
    node: NodeId,
    store: RecordStore,
    address: string,
    before: StoredRecord | null,
    after: StoredRecord | null,
  ): void;
  /** Called when the ring may change for a reason that no trace event shows. */
  onMembersRemoved?(): void;
  /** Called when a disk's records, view and access list have been rolled back. */
  onOldDisk?(): void;
  /** With `plan.restoresTables`: called when a disk is backed up, and when its tables have been rolled back. */
  onTablesBackedUp?(): void;
  onTablesRestored?(node: NodeId): void;
  /** Called when these nodes are healthy and reach each other, but no other nodes. */
  onCore?(core: readonly NodeId[]): void;

  // The outcome

  /** Counts the situations that are known only at the end. */
  onOver?(): void;
  /** The acknowledged writes that are not in the ledger. */
  readonly acknowledged?: number;
  /** The highest latency among the table requests that had to be served. */
  readonly servedMsMax?: Millis;
  /** Words for the description of the seed. */
  readonly shape?: readonly string[];
  /** The workload's own faults and features, by the names that `without` accepts. */
  readonly faultClasses?: readonly string[];
}

/** Samples the plan of a seed, and returns its workloads in the order of their final checks. */
export type Setup = (
  seed: number,
  prng: Prng,
  options: PlanOptions,
) => { readonly plan: SeedPlan; readonly workloads: (testbed: Testbed) => readonly Workload[] };
