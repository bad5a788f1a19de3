/**
 * Samples everything that a seed determines before its run begins: the cluster, faults, light clients, builds and
 * requests.
 *
 * Optional features have their own random generators, so that adding one does not change the rest of each seed.
 * Likewise, `without` and the other options remove parts of a plan and leave the rest unchanged.
 */

import { Prng } from "../base/prng.ts";
import type { Millis } from "../core/protocol/identifiers.ts";
import { type LightPlan, sampleLights } from "./clients/light-clients.ts";
import { type Workload, sampleWorkload } from "./clients/workload.ts";
import { type ClusterPlan, sampleCluster } from "./faults/cluster-plan.ts";
import { type FaultPlan, sampleFaultPlan } from "./faults/fault-plan.ts";
import { type Ambush, type Distance, type Focus, sampleFocus } from "./faults/focused-faults.ts";
import { ONE_VERSION, type VersionPlan, sampleVersions } from "./faults/mixed-versions.ts";
import { type VisitorPlan, sampleVisitors } from "./faults/visitors.ts";
import {
  BUCKET_CALLERS_MAX,
  type TableMode,
  type TablePlan,
  sampleTablePlan,
  smallCluster,
} from "./tables/table-plan.ts";

/** The minimum share of deletes when reaping is enabled, so that there are tombstones to reap. */
const DELETES_WITH_REAPING = 0.4;
const BATCHES = 0xba_7c4e;
const CLOCKS = 0xc1_0c75;
const GRACE = 0x6a_ace1;
const KEEPERS = 0x4e_e9e5;
const LINKS = 0x11_a4c5;
export const LOAD_SEED = 0x10_ad0e;
const VERSIONS = 0x0b_51_0ae3;

export interface PlanOptions {
  /**
   * Fault classes to leave out, to see whether a failure needs them. Also "ambush", "batches", "chained-puts", "core",
   * "exports", "followers", "foundings", "grace", "keepers", "lights", "load", "older-versions", "reaping", "dormancy",
   * "visitors" and "link-limit"; with tables also "capacity", "large-items", "recoveries" and "scores".
   */
  readonly without?: readonly string[];
  /** Indexes of the actions in the fault plan to leave out. */
  readonly dropActions?: readonly number[];
  /** The maximum number of clients; undefined keeps the sampled number. */
  readonly callersMax?: number | undefined;
  /** Adds clients, faults and checkers for tables. */
  readonly tables?: TableMode | undefined;
}

export interface SeedPlan {
  readonly cluster: ClusterPlan;
  readonly faults: FaultPlan;
  readonly lights: LightPlan;
  readonly versions: VersionPlan;
  readonly workload: Workload;
  /** Undefined in a seed without dormancy. */
  readonly visitors: VisitorPlan | undefined;
  readonly ambush: Ambush | undefined;
  readonly founderAway: Distance | undefined;
  /** Set in one seed of four, in which nodes process several events in one step. */
  readonly batchMs: Millis | undefined;
  readonly simulatorSeed: number;
  readonly tables: TablePlan | undefined;
}

export function sampleSeedPlan(seed: number, prng: Prng, options: PlanOptions): SeedPlan {
  const { without = [], dropActions = [] } = options;
  const tables = options.tables && sampleTablePlan(seed, options.tables, without);
  const drawn = sampleCluster(prng.fork());
  const usual = tables === undefined ? drawn : smallCluster(seed, drawn);
  const focus = sampleFocus(seed, usual);
  const plan = focus?.plan ?? (without.includes("keepers") ? usual : withKeepers(seed, usual));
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
    ...(tables?.hasLease === false && { tableLeaseMs: 0 }),
    ...(tables?.tableVotes !== undefined && { tableVotes: tables.tableVotes }),
    ...(tables?.operationsMax !== undefined && { tableOperationsMax: tables.operationsMax }),
  };
  const drawnLights = sampleLights(Prng.fromNumber(seed + 0x11_0000_0000).fork(), faultsUntil);
  const lights = without.includes("lights") ? { ...drawnLights, opens: [], faults: [], share: 0 } : drawnLights;
  const nodes = 1 + plan.joins.length;
  const mixed = sampleVersions(Prng.fromNumber(seed ^ VERSIONS), nodes, 1_000, faultsUntil, lights.opens.length > 0);
  // Older builds need a link to every member.
  const versions = without.includes("older-versions") || isLimited ? ONE_VERSION : mixed;
  const cluster = { ...plan, config, usesCodec: plan.usesCodec || versions.isMixed };
  const batches = Prng.fromNumber(seed ^ BATCHES);
  return {
    cluster,
    faults: { ...faults, actions: faults.actions.filter((_, i) => !dropActions.includes(i)) },
    lights,
    versions,
    visitors: visitors && (without.includes("visitors") ? { ...visitors, visits: [] } : visitors),
    ambush: without.includes("ambush") ? undefined : focus?.ambush,
    founderAway: without.includes("ambush") ? undefined : focus?.founderAway,
    batchMs: batches.chance(1 / 4) && !without.includes("batches") ? batches.pick([1, 4, 16]) : undefined,
    simulatorSeed: prng.uint32(),
    workload: sampleRequests(prng.fork(), cluster, focus, options),
    tables,
  };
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

function sampleRequests(
  prng: Prng,
  { large, config }: ClusterPlan,
  focus: Focus | undefined,
  { without = [], callersMax = Infinity, tables }: PlanOptions,
): Workload {
  const usual = sampleWorkload(prng, large);
  const drawn = focus?.narrow(usual) ?? usual;
  const reaps = config.reapAfterMs < Number.POSITIVE_INFINITY;
  return {
    ...drawn,
    callers: Math.min(drawn.callers, callersMax, tables === undefined ? Infinity : BUCKET_CALLERS_MAX),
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
