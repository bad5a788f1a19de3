/**
 * What a seed determines before its run begins: the cluster, faults, light clients and builds. This file samples the
 * plan of the seeds of buckets and tables. Guests and splits need short runs of small clusters, and have their own
 * samplers.
 *
 * Optional features have their own random generators, so that adding one does not change the rest of each seed.
 * Likewise, `without` and the other options remove parts of a plan and leave the rest unchanged.
 */

import { Prng } from "../base/prng.ts";
import { defaultConfig } from "../core/dynamo/protocol/config.ts";
import type { Millis } from "../core/dynamo/protocol/identifiers.ts";
import { type LightPlan, NO_LIGHTS, sampleLights } from "./clients/light-clients.ts";
import { type RequestMix, sampleRequestMix } from "./clients/bucket-callers.ts";
import { type ClusterPlan, sampleCluster } from "./faults/cluster-plan.ts";
import { type FaultPlan, sampleFaultPlan } from "./faults/fault-plan.ts";
import { type Ambush, type Distance, type Focus, sampleFocus } from "./faults/focused-faults.ts";
import { type VisitorPlan, sampleVisitors } from "./faults/visitors.ts";
import { BUCKET_CALLERS_MAX, type TablePlan, smallCluster, withLogOnlyNode } from "./tables/table-plan.ts";

/** The minimum share of deletes when reaping is enabled, so that there are tombstones to reap. */
const DELETES_WITH_REAPING = 0.4;
const BATCHES = 0xba_7c4e;
const CLOCKS = 0xc1_0c75;
const EAGERNESS = 0xea_6e2;
const FOUNDINGS = 0x0f_00_4d14;
/** The share of seeds in which joining nodes may bootstrap a second cluster. */
const FOUNDED_AGAIN = 1 / 6;
/** Nodes still transfer tokens some seconds after a view change. */
export const REST_MS: Millis = 10_000;
const GRACE = 0x6a_ace1;
const KEEPERS = 0x4e_e9e5;
const LINKS = 0x11_a4c5;
export const LOAD_SEED = 0x10_ad0e;
const READS = 0x2e_ad5;

export interface PlanOptions {
  /**
   * Fault classes to leave out, to see whether a failure needs them. Also "ambush", "batches", "chained-puts", "core",
   * "exports", "followers", "foundings", "grace", "keepers", "lights", "load", "reaping", "dormancy",
   * "eager", "partial-reads", "visitors" and "link-limit"; with tables also "capacity", "large-items", "recoveries",
   * "scores" and "streams"; with guests "rogue"; with splits "capacity", "codec", "drops", "large-items", "recoveries",
   * "restored-disks" and "small-memory".
   */
  readonly without?: readonly string[];
  /** Indexes of the actions in the fault plan to leave out. */
  readonly dropActions?: readonly number[];
  /** The maximum number of clients; undefined keeps the sampled number. */
  readonly callersMax?: number | undefined;
}

/** The part of a seed that all of its workloads share. */
export interface SeedPlan {
  readonly cluster: ClusterPlan;
  readonly founderZone: string;
  /** In the order of their arrival, whether joining nodes bootstrap their own cluster. Undefined if none may. */
  readonly foundsAgain?: readonly boolean[] | undefined;
  readonly faults: FaultPlan;
  /** Whether the network and the disks work without faults until the workloads begin. */
  readonly startsCalm?: boolean;
  /** Whether restoring a disk also rolls back its tables. */
  readonly restoresTables?: boolean;
  /** If set, each computer has one of these rates, for both of its clocks. */
  readonly clockRates?: readonly number[] | undefined;
  readonly lights: LightPlan;
  readonly visitors?: VisitorPlan | undefined;
  /** Set in one seed of four, in which nodes process several events in one step. */
  readonly batchMs: Millis | undefined;
  /** How long the cluster must stay settled after the faults. */
  readonly restMs: Millis;
  readonly simulatorSeed: number;
}

export interface BucketPlan {
  readonly requests: RequestMix;
  readonly ambush?: Ambush | undefined;
  readonly founderAway?: Distance | undefined;
}

export function sampleBucketSeed(
  seed: number,
  prng: Prng,
  options: PlanOptions,
  tables?: TablePlan,
): { readonly plan: SeedPlan; readonly buckets: BucketPlan } {
  const { without = [], dropActions = [] } = options;
  const drawn = sampleCluster(prng.fork());
  const usual = tables === undefined ? drawn : smallCluster(seed, drawn);
  const focus = sampleFocus(seed, usual);
  const chosen = focus?.plan ?? (without.includes("keepers") ? usual : withKeepers(seed, usual));
  const hasLogOnlyNode = tables?.logReplicas === "permanent";
  const plan = hasLogOnlyNode ? withLogOnlyNode(chosen) : chosen;
  const { workloadFrom, faultsUntil } = plan;
  const faults = sampleFaultPlan(
    prng.fork(),
    workloadFrom,
    faultsUntil,
    [...without, ...(tables?.spared ?? [])],
    focus,
  );
  const removeAfterMs = sampleAutoRemoval(seed, plan, without, focus);
  const linksMax = sampleLinkLimit(seed, plan, without, focus);
  const isLimited = linksMax < plan.config.linksMax;
  // A focused seed aims at one narrow race, which a changing ring would make rarer.
  const visitors = without.includes("dormancy") || focus !== undefined ? undefined : sampleVisitors(seed, plan);
  const config = {
    ...plan.config,
    ...visitors?.config,
    linksMax,
    removeAfterMs,
    // A ring that exceeds its link limit does not reap tombstones.
    reapAfterMs: removeAfterMs < Infinity || isLimited ? Infinity : sampleReaping(seed, faults, without, focus),
    // Low limits, so that clocks are shortened in many seeds.
    spareClockEntriesMax: Prng.fromNumber(seed ^ CLOCKS).pick([0, 2, 16])!,
    loadFromPerSecond: sampleLoad(seed, plan, without),
    isEager: !without.includes("eager") && Prng.fromNumber(seed ^ EAGERNESS).chance(2 / 3),
    fullReadsPerSecond: without.includes("partial-reads")
      ? Infinity
      : Prng.fromNumber(seed ^ READS).pick([0, 0.25, Infinity])!,
  };
  const drawnLights = sampleLights(Prng.fromNumber(seed + 0x11_0000_0000).fork(), faultsUntil);
  const lights = without.includes("lights") ? NO_LIGHTS : drawnLights;
  const cluster = { ...plan, config };
  const batches = Prng.fromNumber(seed ^ BATCHES);
  const foundings = Prng.fromNumber(seed ^ FOUNDINGS);
  const mayFoundAgain = foundings.chance(FOUNDED_AGAIN) && !without.includes("foundings");
  // Tables and dormancy recognize a server by the zone "seed".
  const isServer = (tables ?? visitors) !== undefined && cluster.founderCapacity === 0;
  const shared: SeedPlan = {
    cluster,
    founderZone: isServer ? "seed" : "zone-0",
    foundsAgain: mayFoundAgain ? plan.joins.map(() => foundings.chance(0.5)) : undefined,
    faults: { ...faults, actions: faults.actions.filter((_, i) => !dropActions.includes(i)) },
    lights,
    visitors: visitors && (without.includes("visitors") ? { ...visitors, visits: [] } : visitors),
    batchMs: batches.chance(1 / 4) && !without.includes("batches") ? batches.pick([1, 4, 16]) : undefined,
    restMs: REST_MS,
    simulatorSeed: prng.uint32(),
  };
  const requests = sampleRequests(prng.fork(), cluster, options, tables !== undefined, focus);
  const { ambush, founderAway } = (without.includes("ambush") ? undefined : focus) ?? {};
  return { plan: withTables(shared, tables), buckets: { requests, ambush, founderAway } };
}

/** Applies the settings of the tables' workload that concern all nodes. */
export function withTables(plan: SeedPlan, tables: TablePlan | undefined): SeedPlan {
  if (tables === undefined) return plan;
  const { hasLease, tableVotes, operationsMax, clockRates, classes, logReplicas } = tables;
  const config = {
    ...plan.cluster.config,
    ...(!hasLease && { tableLeaseMs: 0 }),
    ...(tableVotes !== undefined && { tableVotes }),
    ...(operationsMax !== undefined && { tableOperationsMax: operationsMax }),
    ...(logReplicas !== undefined && { logReplicaAboveBytes: 0, logReplicaBytesMax: 4_096 }),
  };
  const restoresTables = plan.restoresTables === true || classes.has("restored-table-disks");
  return { ...plan, cluster: { ...plan.cluster, config }, clockRates, restoresTables };
}

/** Words that describe the cluster. */
export function describePlan({ cluster, lights, batchMs }: SeedPlan): string[] {
  const { n, r, w, partitions, placement, tokensPerNode } = cluster.parameters;
  const { linksMax, dormantAfterMs } = cluster.config;
  const features = Object.entries({
    [`n=${n} r=${r} w=${w} partitions=${partitions}`]: true,
    [`placement=${placement} tokens=${tokensPerNode}`]: placement !== 3,
    "capacity-0 founder": cluster.founderCapacity === 0,
    [`${linksMax} links`]: linksMax < defaultConfig.linksMax,
    bytes: cluster.usesCodec,
    [`${lights.opens.length} light clients`]: lights.opens.length > 0,
    eager: cluster.config.isEager,
    "partial reads": cluster.config.fullReadsPerSecond < Infinity,
    [`copies=${cluster.config.copyBytesMax}`]: cluster.config.copyBytesMax > 0,
    batches: batchMs !== undefined,
    [`dormancy=${dormantAfterMs}`]: dormantAfterMs !== undefined,
  });
  return features.flatMap(([words, isOn]) => (isOn ? words : []));
}

/** In one seed of five, one or two of the nodes that join are servers that keep every key. */
function withKeepers(seed: number, plan: ClusterPlan): ClusterPlan {
  const prng = Prng.fromNumber(seed ^ KEEPERS);
  const keepers = prng.chance(1 / 5) ? prng.between(1, 2) : 0;
  return { ...plan, joins: plan.joins.map((join, i) => (i < keepers ? { ...join, zone: `keeper:${i}` } : join)) };
}

/** In one of four seeds with at least eight nodes, a node cannot have a link to every other. */
function sampleLinkLimit(
  seed: number,
  { joins, config }: ClusterPlan,
  without: readonly string[],
  focus?: Focus,
): number {
  const prng = Prng.fromNumber(seed ^ LINKS);
  const isLimited = prng.chance(1 / 4) && joins.length >= 7 && focus === undefined && !without.includes("link-limit");
  return isLimited ? prng.between(8, Math.min(12, joins.length + 1)) : config.linksMax;
}

/** With `isShared`, other workloads run too, and get most of the run time. */
export function sampleRequests(
  prng: Prng,
  { large, config }: ClusterPlan,
  { without = [], callersMax = Infinity }: PlanOptions,
  isShared: boolean,
  focus?: Focus,
): RequestMix {
  const usual = sampleRequestMix(prng, large);
  const drawn = focus?.narrow(usual) ?? usual;
  const reaps = config.reapAfterMs < Number.POSITIVE_INFINITY;
  return {
    ...drawn,
    callers: Math.min(drawn.callers, callersMax, isShared ? BUCKET_CALLERS_MAX : Infinity),
    chainProbability: without.includes("chained-puts") ? 0 : drawn.chainProbability,
    deleteProbability: reaps ? Math.max(drawn.deleteProbability, DELETES_WITH_REAPING) : drawn.deleteProbability,
  };
}

/**
 * Tombstones are reaped in three of four seeds, with two exceptions. Seeds that restore old disks are excluded because
 * reaping relies on disks never going back in time. Seeds in which removed nodes return with their data are excluded
 * because reaping makes the cluster reject that data.
 */
function sampleReaping(
  seed: number,
  { classes }: FaultPlan,
  without: readonly string[],
  focus: Focus | undefined,
): Millis {
  const usual = Prng.fromNumber(seed ^ 0x7ea9).pick([0, 500, 4_000, Number.POSITIVE_INFINITY])!;
  return classes.has("old-disks") || classes.has("removals") || without.includes("reaping")
    ? Number.POSITIVE_INFINITY
    : (focus?.reapAfterMs ?? usual);
}

/**
 * In one seed of six, members that are silent for some seconds are removed. This is disabled if W is 1, because the
 * removed disk might hold the only copy.
 */
function sampleAutoRemoval(
  seed: number,
  { parameters }: ClusterPlan,
  without: readonly string[],
  focus: Focus | undefined,
): Millis {
  if (without.includes("grace") || parameters.w < 2 || focus?.reapAfterMs !== undefined)
    return Number.POSITIVE_INFINITY;
  // If the bootstrap node is alone for a long time, puts have only one copy regardless of W.
  if (focus?.theme.crowd !== undefined) return Number.POSITIVE_INFINITY;
  if (focus?.removeAfterMs !== undefined) return focus.removeAfterMs;
  const prng = Prng.fromNumber(seed ^ GRACE);
  return prng.chance(1 / 6) ? prng.between(5_000, 20_000) : Number.POSITIVE_INFINITY;
}

/** In one seed of five with placement strategy 3, nodes report their load and an operator balances it. */
function sampleLoad(seed: number, { parameters }: ClusterPlan, without: readonly string[]): number {
  const evens =
    Prng.fromNumber(seed ^ LOAD_SEED).chance(1 / 5) && parameters.placement === 3 && !without.includes("load");
  return evens ? 0.1 : Number.POSITIVE_INFINITY;
}
