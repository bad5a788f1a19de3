/**
 * Samples what the tables' workload adds to a seed, from a separate random stream. Such seeds have small clusters and
 * at most BUCKET_CALLERS_MAX bucket callers, so that most of their run time goes into tables.
 */

import { Prng } from "../../base/prng.ts";
import type { Millis } from "../../core/dynamo/protocol/identifiers.ts";
import type { TableVotes } from "../../core/tables/table-request.ts";
import { type ClusterPlan, sampleCluster } from "../faults/cluster-plan.ts";
import { faultClasses } from "../faults/fault-plan.ts";

export const BUCKET_CALLERS_MAX = 2;
const TABLES = 0x7a_b1e5;
const MORE_TABLES = 0x4e_5704;
const SCORES = 0x5c_03e5;
const SMALL_CLUSTERS = 0x5a_a115;
const LOG_REPLICAS = [undefined, undefined, "passing", "permanent", undefined] as const;
/** 20% slower and 20% faster, as exact binary fractions. Their ratio is just below the 1.5 that the lease tolerates. */
const TOLERATED_RATES = [103 / 128, 153 / 128];
/** The other clocks then run three times as fast, which is twice the ratio that the lease tolerates. */
const CRAWLING_RATE = 42 / 128;

/** In addition to those of `fault-plan.ts`. Most target the leader, which random faults hit too rarely. */
const tableFaultClasses = [
  "sleeping-leaders",
  "cut-off-leaders",
  "ended-leaders",
  "ended-seats",
  "damaged-table-rows",
  "table-ambushes",
  "wrong-clock-rates",
] as const;
/** Sampled less often, because an era with a restored disk gets weaker checks, and new nodes cost run time. */
const rareFaultClasses = ["restored-table-disks", "late-founders"] as const;
/** These concern only the tables of `scores-workload.ts`. */
const scoresFaultClasses = ["interrupted-drops", "slow-engines"] as const;
export type TableFaultClass = (typeof tableFaultClasses | typeof rareFaultClasses | typeof scoresFaultClasses)[number];

export interface TablePlan {
  readonly classes: ReadonlySet<TableFaultClass>;
  /** The classes of `fault-plan.ts` that this seed omits. With half of them active, few requests reach a quorum. */
  readonly spared: readonly string[];
  /** The mean time between two faults of a class. */
  readonly faultMs: Millis;
  /** Each computer has one of these rates, for both of its clocks. */
  readonly clockRates: readonly number[] | undefined;
  /** The rate of a leader's clocks while it is partitioned. */
  readonly cutOffRate: number | undefined;
  readonly callers: number;
  readonly thinkMsMax: Millis;
  /** The number of items per table. */
  readonly keys: number;
  /** The share of requests that go to the tables of `scores-workload.ts`. */
  readonly scoresShare: number;
  readonly readProbability: number;
  readonly retryProbability: number;
  /** Items are so large that logs get compacted and snapshots have several pages. */
  readonly hasLargeItems: boolean;
  /** Callers keep changing the capacity of the table "stock", to rates that they exceed. */
  readonly hasCapacity: boolean;
  /** The typed table has a stream, which two callers consume. */
  readonly hasStream: boolean;
  readonly hasLease: boolean;
  /** If undefined, the default for the kind of server applies. */
  readonly tableVotes: TableVotes | undefined;
  /** How many operations are remembered. With a small number, late retries find theirs forgotten. */
  readonly operationsMax: number | undefined;
  /**
   * "passing": however small the tables are, a new voter begins as a log replica, whose bound is a few entries.
   * "permanent": the cluster also has two servers and a log-only node.
   */
  readonly logReplicas: "passing" | "permanent" | undefined;
  /** An operator recovers whenever a plan recommends it, even during a network partition. */
  readonly hasRashOperator: boolean;
  /** The random seed for the callers and the faults. */
  readonly seed: number;
}

/** `isFast` violates the lease's only assumption, about clock rates, so that the checker has stale reads to find. */
export function sampleTablePlan(seed: number, isFast: boolean, without: readonly string[]): TablePlan {
  const prng = Prng.fromNumber(seed ^ TABLES);
  const drawn = tableFaultClasses.filter((name) => prng.chance(0.4) || (isFast && name === "cut-off-leaders"));
  const more = Prng.fromNumber(seed ^ MORE_TABLES);
  const rare = rareFaultClasses.filter(() => more.chance(0.25) && !isFast);
  const scores = Prng.fromNumber(seed ^ SCORES);
  const ofScores = scoresFaultClasses.filter(() => scores.chance(0.4) && !isFast);
  const classes = new Set([...drawn, ...rare, ...ofScores].filter((name) => !without.includes(name)));
  const sparedShare = prng.pick([0, 0.5, 0.8])!;
  const logReplicas = isFast || without.includes("log-replicas") ? undefined : LOG_REPLICAS[seed % LOG_REPLICAS.length];
  const tableVotes = more.pick([undefined, "servers", "shared"] as const);
  return {
    classes,
    spared: faultClasses.filter(() => prng.chance(sparedShare)),
    faultMs: prng.pick([6_000, 12_000, 24_000])!,
    clockRates: classes.has("wrong-clock-rates") ? TOLERATED_RATES : undefined,
    cutOffRate: isFast ? CRAWLING_RATE : undefined,
    callers: prng.between(2, 8),
    thinkMsMax: prng.pick([30, 100, 400])!,
    keys: prng.between(1, 6),
    scoresShare: isFast || without.includes("scores") ? 0 : scores.pick([0.4, 0.6, 0.8])!,
    readProbability: prng.between(30, 70) / 100,
    retryProbability: prng.between(20, 100) / 100,
    hasLargeItems: prng.chance(0.06) && !without.includes("large-items"),
    hasCapacity: seed % 4 === 3 && !isFast && !without.includes("capacity"),
    hasStream: seed % 4 === 0 && !isFast && !without.includes("streams") && !without.includes("scores"),
    hasLease: prng.chance(0.8) || isFast,
    // A log-only node votes only beside two servers, and voters change most often if they are tabs.
    tableVotes: logReplicas === undefined ? tableVotes : logReplicas === "permanent" ? "servers" : "shared",
    operationsMax: more.chance(0.3) ? 16 : undefined,
    logReplicas,
    hasRashOperator: prng.chance(0.25) && !without.includes("recoveries"),
    seed: prng.uint32(),
  };
}

/** Adds two servers, unless the founder is one already, and a log-only node. They join before the workload starts. */
export function withLogOnlyNode(plan: ClusterPlan): ClusterPlan {
  const server = { at: 0, capacity: 0, zone: "seed" };
  const servers =
    Number(plan.founderCapacity === 0) + plan.joins.filter(({ zone }) => zone.startsWith("keeper:")).length;
  const added = [server, server].slice(servers);
  return { ...plan, joins: [...plan.joins, ...added, { ...server, tableLogOnly: true }] };
}

export function smallCluster(seed: number, usual: ClusterPlan): ClusterPlan {
  const prng = Prng.fromNumber(seed ^ SMALL_CLUSTERS);
  let plan = usual;
  while (plan.large) plan = sampleCluster(prng.fork());
  return plan;
}
