/** Samples the cluster, the bank and the faults of a seed with partitioned tables. */

import type { Prng } from "../../base/prng.ts";
import { defaultConfig, parametersFrom } from "../../core/dynamo/protocol/config.ts";
import type { Millis } from "../../core/dynamo/protocol/identifiers.ts";
import type { PartitionSettings } from "../../core/tables/partitions/partition-request.ts";
import type { TableSettings } from "../../core/tables/table-request.ts";
import { NO_LIGHTS, sampleLights } from "../clients/light-clients.ts";
import type { ClusterPlan } from "../faults/cluster-plan.ts";
import { type FaultClass, faultClasses, sampleFaultPlan } from "../faults/fault-plan.ts";
import { sampleVisitors } from "../faults/visitors.ts";
import { type PlanOptions, type SeedPlan, withTables } from "../seed-plan.ts";
import type { TablePlan } from "../tables/table-plan.ts";
import type { WorkloadName } from "../workloads.ts";
import { MOMENTS, type Moment } from "./split-points.ts";

const WORKLOAD_FROM: Millis = 2_000;
const LATE_MS_MAX: Millis = 4_000;
const REST_MS: Millis = 2_000;
/** These take too long, or lose and roll back disks, which here `recovery` and the ambushes do. */
const SPARED: readonly FaultClass[] = ["suspends", "wiped-disks", "old-disks", "removals"];

const AMBUSH_KINDS = ["crash", "cut-off", "freeze", "power-cut", "crash of others"] as const;
const RESTORE_KINDS = ["restore", "isolated restore", "restore of all"] as const;

/**
 * A fault at the leader that reaches `moment`, after `skipped` such moments have passed. The restores take a
 * backup at that moment, and return to it after `durationMs`.
 */
export interface SplitAmbush {
  readonly moment: Moment;
  readonly skipped: number;
  readonly kind: (typeof AMBUSH_KINDS | typeof RESTORE_KINDS)[number];
  readonly afterMs: Millis;
  readonly durationMs: Millis;
}

export interface SplitPlan {
  readonly ambushes: readonly SplitAmbush[];
  readonly servers: number;
  /** The partitioned tables that are never dropped. */
  readonly tables: readonly string[];
  readonly partitions: PartitionSettings;
  /** The callers exceed it. */
  readonly capacity: TableSettings["capacity"];
  readonly hasDrops: boolean;
  /** Whether a guest sends some of the requests. */
  readonly hasTeller: boolean;
  /** Whether another workload corrupts the tables on disks, so that a group may need a recovery. */
  readonly mayLoseVotes: boolean;
  /** The partition keys of each table. */
  readonly owners: number;
  /** Large items make the groups compact their logs. */
  readonly paddingBytes: number;
  readonly callers: number;
  readonly thinkMsMax: Millis;
  /** Whether another workload's operator recovers even during a network partition. */
  readonly hasRashOperator: boolean;
  /** Half of the members lose their disks or are cut off, and an operator recovers without them. */
  readonly recovery: { readonly at: Millis; readonly kind: "wiped" | "cut-off" } | undefined;
}

/** `workloads` are all those of the seed, and `tables` is the plan of the tables' workload if it is among them. */
export function sampleSplitSeed(
  seed: number,
  prng: Prng,
  { without = [], dropActions = [], callersMax }: PlanOptions,
  workloads: readonly WorkloadName[],
  tables: TablePlan | undefined,
): { readonly plan: SeedPlan; readonly splits: SplitPlan } {
  const has = (name: string, probability: number): boolean => prng.chance(probability) && !without.includes(name);
  const hasRecords = workloads.includes("buckets") || workloads.includes("guests");
  const servers = prng.pick([0, 0, 0, 1, 1, 2, 3])!;
  const tabs = servers === 0 ? prng.pick([2, 3, 3, 4, 5])! : prng.between(0, 4 - servers);
  // Records need an owner.
  const serversKeep = prng.chance(0.4) || (hasRecords && tabs === 0);
  const isByLoad = prng.chance(0.15);
  const faultsUntil = WORKLOAD_FROM + prng.between(10_000, 16_000) + (isByLoad ? 8_000 : 0);
  const share = prng.pick([0, 0.08, 0.15, 0.3])!;
  const classes = new Set(faultClasses.filter(() => prng.chance(share)));
  const spared = [...without, ...SPARED];
  const faults = sampleFaultPlan(prng.fork(), WORKLOAD_FROM, faultsUntil, spared, { classes, hurry: 1 });
  const usesCodec = has("codec", 0.15);
  const paddingBytes = has("large-items", 0.02) ? 30_000 : 0;
  const ambushes = Array.from({ length: prng.below(5) }, () => sampleAmbush(prng));
  const restore = sampleRestore(prng);
  const restoresTables = has("restored-disks", 0.25);
  // Wiping half of the disks would also lose acknowledged puts.
  const kind = prng.chance(0.5) || hasRecords ? "cut-off" : "wiped";
  const recovery = { at: prng.between(4_000, faultsUntil - 4_000), kind } as const;
  const [founder, ...joins] = Array.from({ length: servers + tabs }, (_, i) => {
    if (i >= servers) return { at: 0, capacity: 1, zone: `zone-${i}` };
    return serversKeep ? { at: 0, capacity: 1, zone: `keeper:${i}` } : { at: 0, capacity: 0, zone: "seed" };
  });
  const config = {
    ...defaultConfig,
    tableVotes: prng.pick(["servers", "shared"] as const)!,
    ...(has("small-memory", 0.25) && { tableOperationsMax: 16 }),
    ...(prng.chance(0.2) && { tableLeaseMs: 0 }),
  };
  const cluster: ClusterPlan = {
    parameters: parametersFrom({ n: 3, r: 2, w: 2, partitions: 8 }),
    founderCapacity: founder!.capacity,
    joins,
    config,
    workloadFrom: WORKLOAD_FROM,
    faultsUntil,
    usesCodec,
    large: false,
  };
  const visitors = without.includes("dormancy") ? undefined : sampleVisitors(seed, cluster, 0.35);
  // A commit across groups takes many round trips, so slow links and disks would leave a short run with few of them.
  const network = { ...faults.network, latencyMs: { min: 1, max: prng.pick([2, 10, 30])! }, lateMsMax: LATE_MS_MAX };
  const storage = { ...faults.storage, commitMs: { min: 0.25, max: prng.pick([2, 10, 30])! } };
  const lights = sampleLights(prng.fork(), faultsUntil);
  const plan: SeedPlan = {
    cluster: { ...cluster, config: { ...config, ...visitors?.config } },
    founderZone: founder!.zone,
    faults: { ...faults, network, storage, actions: faults.actions.filter((_, i) => !dropActions.includes(i)) },
    // Nodes that have not met yet may each create the tables, which seeds without splits cover.
    startsCalm: true,
    restoresTables,
    lights: without.includes("lights") ? NO_LIGHTS : lights,
    visitors: visitors && { ...visitors, visits: without.includes("visitors") ? [] : visitors.visits.slice(0, 3) },
    batchMs: has("batches", 0.25) ? 4 : undefined,
    restMs: REST_MS,
    simulatorSeed: prng.uint32(),
  };
  const splitAtBytes = prng.pick([700, 1_500, 2_500])! + 6 * paddingBytes;
  const capacity = sampleCapacity(prng);
  const splits: SplitPlan = {
    ambushes: [...(without.includes("ambush") ? [] : ambushes), ...(restoresTables ? [restore] : [])],
    servers,
    // The table that is dropped sorts between these two, so its groups are both participants and homes.
    tables: ["accounts", "vaults"].slice(0, prng.between(1, 2)),
    partitions: { ...(isByLoad ? { splitAtWrites: 1 } : { splitAtBytes }), max: prng.between(2, 5) },
    capacity: has("capacity", 0.3) && paddingBytes === 0 ? capacity : undefined,
    hasDrops: has("drops", 0.3),
    // A transfer of large items exceeds what a guest may send.
    hasTeller: workloads.includes("guests") && paddingBytes === 0,
    mayLoseVotes: tables?.classes.has("damaged-table-rows") === true,
    hasRashOperator: tables?.hasRashOperator === true,
    owners: prng.pick([4, 6, 10])!,
    paddingBytes,
    callers: Math.min(callersMax ?? Infinity, prng.between(3, 6)),
    thinkMsMax: prng.pick([200, 500, 900])!,
    recovery: has("recoveries", 0.15) && servers + tabs > 1 ? recovery : undefined,
  };
  return { plan: withTables(plan, tables), splits };
}

function sampleAmbush(prng: Prng): SplitAmbush {
  const moment = prng.pick(MOMENTS)!;
  return {
    moment,
    skipped: prng.below(moment.startsWith("transaction") ? 40 : 3),
    kind: prng.pick(AMBUSH_KINDS)!,
    afterMs: prng.pick([0, 2, 10, 40])!,
    durationMs: prng.pick([100, 1_000, 2_500, 4_000])!,
  };
}

function sampleRestore(prng: Prng): SplitAmbush {
  const { moment, skipped, afterMs } = sampleAmbush(prng);
  const kind = prng.pick(RESTORE_KINDS)!;
  return { moment, skipped: skipped >> 1, kind, afterMs, durationMs: prng.between(200, 5_000) };
}

function sampleCapacity(prng: Prng): TableSettings["capacity"] {
  const units = { reads: prng.pick([10, 40])!, writes: prng.pick([10, 20, 40])!, burstSeconds: 1 };
  return prng.pick<TableSettings["capacity"]>([
    units,
    { ...units, allocation: "per-partition" },
    { ...units, mode: "on-demand", growthSeconds: 2 },
  ]);
}

/** The optional parts that this seed has, by the names that `without` accepts. */
export function featuresOf(splits: SplitPlan, { cluster, restoresTables, visitors }: SeedPlan): string[] {
  return Object.entries({
    "small-memory": cluster.config.tableOperationsMax < defaultConfig.tableOperationsMax,
    "large-items": splits.paddingBytes > 0,
    capacity: splits.capacity !== undefined,
    dormancy: visitors !== undefined,
    visitors: (visitors?.visits.length ?? 0) > 0,
    "restored-disks": restoresTables === true,
    drops: splits.hasDrops,
    recoveries: splits.recovery !== undefined,
  }).flatMap(([name, isOn]) => (isOn ? name : []));
}
