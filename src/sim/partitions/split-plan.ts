/** Samples the cluster, the bank and the faults of a seed with partitioned tables. */

import type { Prng } from "../../base/prng.ts";
import { defaultConfig, parametersFrom } from "../../core/protocol/config.ts";
import type { Millis } from "../../core/protocol/identifiers.ts";
import type { PartitionSettings } from "../../core/tables/partitions/partition-request.ts";
import type { TableVotes } from "../../core/tables/table-request.ts";
import type { ClusterPlan } from "../faults/cluster-plan.ts";
import { type FaultClass, type FaultPlan, faultClasses, sampleFaultPlan } from "../faults/fault-plan.ts";
import type { PlanOptions } from "../seed-plan.ts";
import { MOMENTS, type Moment } from "./split-points.ts";

const WORKLOAD_FROM: Millis = 2_000;
const LATE_MS_MAX: Millis = 4_000;
/** These concern only buckets, take too long, or lose disks, which here only `recovery` does. */
const SPARED: readonly FaultClass[] = [
  "lost-records",
  "flipped-bits",
  "suspends",
  "wiped-disks",
  "old-disks",
  "removals",
];

const AMBUSH_KINDS = ["crash", "cut-off", "freeze", "power-cut", "crash of others"] as const;

/** A fault at the leader that reaches `moment`, after `skipped` such moments have passed. */
export interface SplitAmbush {
  readonly moment: Moment;
  readonly skipped: number;
  readonly kind: (typeof AMBUSH_KINDS)[number];
  readonly afterMs: Millis;
  readonly durationMs: Millis;
}

export interface SplitPlan {
  readonly cluster: ClusterPlan;
  readonly faults: FaultPlan;
  readonly ambushes: readonly SplitAmbush[];
  readonly servers: number;
  readonly tabs: number;
  /** Further tabs that run the recorded build of protocol 3 until the faults end. */
  readonly olderTabs: number;
  readonly lights: number;
  readonly tableVotes: TableVotes;
  readonly batchMs: Millis | undefined;
  /** The partitioned tables that are never dropped. */
  readonly tables: readonly string[];
  readonly partitions: PartitionSettings;
  readonly hasDrops: boolean;
  /** The partition keys of each table. */
  readonly owners: number;
  /** Large items make the groups compact their logs. */
  readonly paddingBytes: number;
  readonly callers: number;
  readonly thinkMsMax: Millis;
  /** Half of the members lose their disks or are cut off, and an operator recovers without them. */
  readonly recovery: { readonly at: Millis; readonly kind: "wiped" | "cut-off" } | undefined;
}

export function sampleSplitPlan(prng: Prng, { without = [], dropActions = [], callersMax }: PlanOptions): SplitPlan {
  const has = (name: string, probability: number): boolean => prng.chance(probability) && !without.includes(name);
  const servers = prng.pick([0, 0, 0, 1, 2, 3])!;
  const tabs = servers === 0 ? prng.pick([2, 3, 3, 4, 5])! : prng.between(0, 4 - servers);
  const isByLoad = prng.chance(0.15);
  const faultsUntil = WORKLOAD_FROM + prng.between(10_000, 16_000) + (isByLoad ? 8_000 : 0);
  const share = prng.pick([0, 0.08, 0.15, 0.3])!;
  const classes = new Set(faultClasses.filter(() => prng.chance(share)));
  const faults = sampleFaultPlan(prng.fork(), WORKLOAD_FROM, faultsUntil, [...without, ...SPARED], {
    classes,
    hurry: 1,
  });
  const olderTabs = has("older-versions", 0.15) ? 1 : 0;
  const paddingBytes = has("large-items", 0.02) ? 30_000 : 0;
  const ambushes = Array.from({ length: prng.below(5) }, () => sampleAmbush(prng));
  const recovery = { at: prng.between(4_000, faultsUntil - 4_000), kind: prng.pick(["wiped", "cut-off"] as const)! };
  const config = {
    ...defaultConfig,
    // The build of protocol 3 drops `since`, so no leader can tell that a retry through it is too old.
    ...(has("small-memory", 0.25) && olderTabs === 0 && { tableOperationsMax: 16 }),
    ...(prng.chance(0.2) && { tableLeaseMs: 0 }),
  };
  const parameters = parametersFrom({ n: 3, r: 2, w: 2, partitions: 8 });
  const timing = { workloadFrom: WORKLOAD_FROM, faultsUntil };
  // A commit across groups takes many round trips, so slow links and disks would leave a short run with few of them.
  const network = { ...faults.network, latencyMs: { min: 1, max: prng.pick([2, 10, 30])! }, lateMsMax: LATE_MS_MAX };
  const storage = { ...faults.storage, commitMs: { min: 0.25, max: prng.pick([2, 10, 30])! } };
  const splitAtBytes = prng.pick([700, 1_500, 2_500])! + 6 * paddingBytes;
  return {
    cluster: { ...timing, parameters, founderCapacity: 1, joins: [], config, usesCodec: olderTabs > 0, large: false },
    faults: { ...faults, network, storage, actions: faults.actions.filter((_, i) => !dropActions.includes(i)) },
    ambushes: without.includes("ambush") ? [] : ambushes,
    servers,
    tabs,
    olderTabs,
    lights: prng.below(3),
    tableVotes: prng.pick(["servers", "shared"] as const)!,
    batchMs: has("batches", 0.25) ? 4 : undefined,
    // The table that is dropped sorts between these two, so its groups are both participants and homes.
    tables: ["accounts", "vaults"].slice(0, prng.between(1, 2)),
    partitions: { ...(isByLoad ? { splitAtWrites: 1 } : { splitAtBytes }), max: prng.between(2, 5) },
    hasDrops: has("drops", 0.3),
    owners: prng.pick([4, 6, 10])!,
    paddingBytes,
    callers: Math.min(callersMax ?? Infinity, prng.between(3, 6)),
    thinkMsMax: prng.pick([200, 500, 900])!,
    recovery: has("recoveries", 0.15) && servers + tabs > 1 ? recovery : undefined,
  };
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

export function describeSplitPlan(plan: SplitPlan): string {
  const features = Object.entries({
    "older-versions": plan.olderTabs > 0,
    "small-memory": plan.cluster.config.tableOperationsMax < defaultConfig.tableOperationsMax,
    "large-items": plan.paddingBytes > 0,
    batches: plan.batchMs !== undefined,
    drops: plan.hasDrops,
    ambush: plan.ambushes.length > 0,
    [`recoveries (${plan.recovery?.kind})`]: plan.recovery !== undefined,
  }).flatMap(([name, isOn]) => (isOn ? name : []));
  const nodes = `${plan.servers} servers ${plan.tabs} tabs ${plan.lights} light clients votes=${plan.tableVotes}`;
  return `${nodes}; faults: ${[...features, ...plan.faults.classes].join(" ")}`;
}
