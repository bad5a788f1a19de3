/**
 * Samples the cluster of one seed: its bootstrap node (the founder), when other nodes join, and their parameters,
 * capacities, zones and limits. Most clusters are small and short-lived, because small clusters reach most edge cases
 * soonest. Three in ten are large (at least LARGE_NODES_MIN nodes) and run long (at least LONG_MS), to find problems
 * that need many nodes and much time.
 */

import type { Prng } from "../../base/prng.ts";
import {
  type ClusterParameters,
  type Config,
  defaultConfig,
  parametersFrom,
} from "../../core/dynamo/protocol/config.ts";
import type { Millis } from "../../core/dynamo/protocol/identifiers.ts";

export const LARGE_NODES_MIN = 12;
export const LONG_MS: Millis = 600_000;
/** The share of large seeds. */
const LARGE = 0.3;
/**
 * The share of seeds with random tokens: half of them use placement strategy 1, half strategy 2 (paper, section 6.2).
 */
const RANDOM_TOKENS = 0.2;

export interface Joining {
  readonly at: Millis;
  readonly capacity: number;
  readonly zone: string;
  readonly tableLogOnly?: boolean;
}

export interface ClusterPlan {
  readonly parameters: ClusterParameters;
  readonly founderCapacity: number;
  /** When each further node joins. */
  readonly joins: readonly Joining[];
  readonly config: Config;
  readonly workloadFrom: Millis;
  /** Faults and requests end at this time. */
  readonly faultsUntil: Millis;
  /** Whether messages and records pass through their real encoder and decoder. */
  readonly usesCodec: boolean;
  readonly large: boolean;
}

export function sampleCluster(prng: Prng): ClusterPlan {
  const large = prng.chance(LARGE);
  const count = large ? prng.between(LARGE_NODES_MIN, 18) : prng.between(1, 11);
  const founderCapacity = prng.chance(0.25) ? 0 : 1;
  const usual = prng.chance(0.5);
  const n = usual ? 3 : prng.between(1, 5);
  const asked = {
    n,
    r: usual ? 2 : prng.between(1, n),
    w: usual ? 2 : prng.between(1, n),
    // With fewer partitions than nodes, some nodes would get no token.
    partitions: prng.pick(large ? [32, 64] : [16, 32, 64, 128])!,
  };
  const workloadFrom = prng.pick([2_000, 6_000, 15_000])!;
  const faultsUntil = workloadFrom + (large ? LONG_MS + prng.between(0, 60_000) : prng.between(10_000, 45_000));
  const late = prng.chance(0.5);
  const zones = prng.chance(0.3) ? prng.between(1, 3) : undefined;
  const joins = Array.from({ length: Math.max(founderCapacity === 0 ? 1 : 0, count - 1) }, (_, i) => ({
    at: late && prng.chance(0.5) ? prng.below(faultsUntil) : prng.below(2_000),
    capacity: prng.chance(0.85) ? 1 : prng.between(0, 4),
    zone: zones === undefined ? `zone-${i + 1}` : `zone-${prng.below(zones)}`,
  }));
  if (founderCapacity === 0 && joins.every((join) => join.capacity === 0))
    joins[0] = { ...joins[0]!, at: 0, capacity: 1 };
  const config: Config = {
    ...defaultConfig,
    cachedRecordsMax: prng.pick([1, 8, 4_096])!,
    transferPageBytesMax: prng.pick([1_000, 65_536])!,
    transfersInFlightMax: prng.pick([1, 8])!,
    hintsMax: prng.chance(0.15) ? prng.between(1, 20) : defaultConfig.hintsMax,
    hintsInFlightMax: prng.pick([1, 16])!,
    rebalanceAfterMs: prng.pick([1_000, 5_000])!,
    antiEntropyMs: prng.pick([2_000, 10_000])!,
    scrubMs: prng.pick([2_000, 10_000])!,
  };
  const usesCodec = prng.chance(0.12);
  const parameters = prng.chance(RANDOM_TOKENS)
    ? parametersFrom({ ...asked, placement: prng.pick([1, 2] as const)!, tokensPerNode: prng.pick([1, 4, 8, 16])! })
    : parametersFrom(asked);
  const limited = {
    ...config,
    ...sampleLimits(prng),
    ...sampleAdmission(prng),
    ...sampleLog(prng),
    ...sampleViewLimits(prng),
    ...sampleHistory(prng),
  };
  return { parameters, founderCapacity, joins, config: limited, workloadFrom, faultsUntil, usesCodec, large };
}

/**
 * Samples how much background work yields to client requests: hardly ever in some clusters, always in others. The
 * minimum rate must still be enough to finish the work.
 */
function sampleAdmission(prng: Prng): Partial<Config> {
  return {
    foregroundTargetMs: prng.pick([2, 20, 50, 500])!,
    backgroundPerSecond: prng.pick([40, 1_000])!,
    backgroundPerSecondMin: prng.pick([4, 20])!,
  };
}

/**
 * In one cluster of six, nodes accept only a few requests from each other. Background work must still finish in time.
 */
function sampleLimits(prng: Prng): Partial<Config> {
  if (!prng.chance(1 / 6)) return {};
  return {
    peerRequestsPerSecond: prng.between(1, 10),
    peerRequestsBurst: prng.between(1, 10),
    peerBackgroundPerSecond: prng.between(5, 30),
    peerBackgroundBurst: prng.between(1, 20),
  };
}

/**
 * Samples the size of the recent-writes log: none, so small that it soon overflows, or (mostly) large enough for every
 * write. A small log often comes with a small hint limit, so that nodes actually need the log.
 */
function sampleLog(prng: Prng): Partial<Config> {
  const recentWritesMax = prng.pick([0, 16, 65_536, 65_536])!;
  const fewHints = recentWritesMax === 16 && prng.chance(0.6);
  return { recentWritesMax, ...(fewHints ? { hintsMax: prng.between(1, 5) } : {}) };
}

/** In four clusters of ten, members answer only a few view requests of light clients. */
function sampleViewLimits(prng: Prng): Partial<Config> {
  if (!prng.chance(0.4)) return {};
  return {
    peerViewsPerSecond: prng.between(1, 2),
    peerViewsBurst: prng.between(2, 4),
    viewsPerSecond: prng.between(1, 2),
    viewsBurst: prng.between(2, 4),
  };
}

/**
 * Half of the clusters keep the history of the bucket `carts`, some only for seconds and some with very little space.
 */
function sampleHistory(prng: Prng): Partial<Config> {
  if (!prng.chance(0.5)) return {};
  return {
    history: { carts: { keepMs: prng.pick([5_000, 60_000, 3_600_000])! } },
    historyBytesMax: prng.pick([20_000, 64 * 1_048_576, 64 * 1_048_576])!,
    historyWalkMs: prng.pick([2_000, 10_000])!,
  };
}
