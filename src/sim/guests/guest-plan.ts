/**
 * Samples the cluster and faults of a seed with guests. Each member enforces access on its own, so many short
 * runs of small clusters find more than a few large ones.
 */

import type { Prng } from "../../base/prng.ts";
import { defaultConfig, parametersFrom } from "../../core/dynamo/protocol/config.ts";
import type { Millis } from "../../core/dynamo/protocol/identifiers.ts";
import { NO_LIGHTS } from "../clients/light-clients.ts";
import type { ClusterPlan } from "../faults/cluster-plan.ts";
import { type FaultClass, faultClasses, sampleFaultPlan } from "../faults/fault-plan.ts";
import type { PlanOptions, SeedPlan } from "../seed-plan.ts";

const WORKLOAD_FROM: Millis = 3_000;
/** A run must wait for its last late frame, so frames are less late than in other seeds. */
const LATE_MS_MAX: Millis = 4_000;
/** Nodes still transfer tokens a second after a view change. */
const REST_MS: Millis = 2_000;
/** After these faults, the tables may need an operator's recovery, which only the tables' workload simulates. */
const NEED_RECOVERY: readonly FaultClass[] = ["wiped-disks", "old-disks", "removals", "leaves"];

/** With `hasTableWorkload`, an operator recovers the tables when necessary, and every seed has tables. */
export function sampleGuestSeed(
  outer: Prng,
  { without = [], dropActions = [] }: PlanOptions,
  hasTableWorkload: boolean,
): { readonly plan: SeedPlan; readonly hasTables: boolean } {
  const prng = outer.fork();
  // Such a ring exceeds its link limit, so access lists and guests' requests are routed.
  const isSparse = prng.chance(1 / 40);
  const members = isSparse ? 9 : prng.pick([1, 2, 3, 3, 3, 4, 4, 5])!;
  const faultsUntil = WORKLOAD_FROM + prng.between(8_000, 16_000);
  // One draw could give the same share, but would change the course of the seeds that mutants name.
  const encoding = prng.fork();
  const isEncoded = prng.chance(0.6) && encoding.chance(0.4);
  const hasTables = prng.chance(0.4) || hasTableWorkload;
  const share = prng.pick([0.1, 0.25, 0.5])!;
  const classes = new Set(faultClasses.filter(() => prng.chance(share)));
  const spared = [...without, ...(hasTables && !hasTableWorkload ? NEED_RECOVERY : [])];
  const faults = sampleFaultPlan(prng.fork(), WORKLOAD_FROM, faultsUntil, spared, { classes, hurry: 0.7 });
  // Reaping relies on disks that never go back in time, and is off in sparse rings; see `seed-plan.ts`.
  const reaps = prng.chance(0.3) && !classes.has("old-disks") && !classes.has("removals") && !isSparse;
  const quorums = prng.chance(0.75) ? { n: 3, r: 2, w: 2 } : { n: prng.between(1, 3), r: 1, w: 1 };
  const cluster: ClusterPlan = {
    parameters: parametersFrom({ ...quorums, partitions: isSparse ? 16 : 8 }),
    founderCapacity: members > 1 && prng.chance(0.3) ? 0 : 1,
    joins: Array.from({ length: members - 1 }, (_, i) => ({
      at: prng.below(i > 0 && prng.chance(0.25) ? faultsUntil : 500),
      capacity: 1,
      zone: `zone-${i + 1}`,
    })),
    config: {
      ...defaultConfig,
      linksMax: isSparse ? 8 : defaultConfig.linksMax,
      cachedRecordsMax: prng.pick([1, 4_096, 4_096])!,
      antiEntropyMs: 4_000,
      reapAfterMs: reaps ? 500 : Infinity,
      spareClockEntriesMax: 2,
      dormantAfterMs: prng.chance(0.2) ? prng.between(2_000, 8_000) : undefined,
    },
    workloadFrom: WORKLOAD_FROM,
    faultsUntil,
    usesCodec: prng.chance(0.25) || isEncoded,
    large: false,
  };
  const plan: SeedPlan = {
    cluster,
    founderZone: cluster.founderCapacity === 0 ? "seed" : "zone-0",
    lights: NO_LIGHTS,
    faults: {
      ...faults,
      network: { ...faults.network, lateMsMax: LATE_MS_MAX },
      actions: faults.actions.filter((_, i) => !dropActions.includes(i)),
    },
    batchMs: prng.chance(0.25) && !without.includes("batches") ? 4 : undefined,
    restMs: REST_MS,
    simulatorSeed: outer.uint32(),
  };
  return { plan, hasTables };
}
