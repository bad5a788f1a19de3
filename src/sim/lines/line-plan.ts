/**
 * Samples a seed of the workload "lines" when it runs alone: a small cluster with the default settings, which some
 * members join when it already holds large values. Most seeds have no fault at all, because only then must every
 * request succeed and every link stay up.
 */

import type { Prng } from "../../base/prng.ts";
import { defaultConfig, parametersFrom } from "../../core/dynamo/protocol/config.ts";
import type { Millis } from "../../core/dynamo/protocol/identifiers.ts";
import { NO_LIGHTS } from "../clients/light-clients.ts";
import { type FaultClass, sampleFaultPlan } from "../faults/fault-plan.ts";
import type { PlanOptions, SeedPlan } from "../seed-plan.ts";

const WORKLOAD_FROM: Millis = 6_000;
/** The faults that interrupt a transfer. */
const FAULTS: readonly FaultClass[] = ["broken-links", "closed-tabs", "crashes", "partitions", "freezes"];

/** The situations that a run of many seeds must reach. */
export const linePoints = [
  "line changed its rate",
  "line carried a put for 10 s",
  "line carried a get for 10 s",
  "line carried a table write for 10 s",
  "line carried a table read for 10 s",
  "line carried an export for 10 s",
  "line carried a small put beside a backlog",
  "line carried a large value to a follower",
  "line carried a large value to a joining member",
] as const;

export function sampleLineSeed(outer: Prng, { without = [], dropActions = [] }: PlanOptions): SeedPlan {
  const prng = outer.fork();
  const members = prng.pick([1, 2, 3, 3, 3, 4, 5])!;
  const faultsUntil = WORKLOAD_FROM + prng.between(15_000, 40_000);
  const hasFaults = prng.chance(0.3);
  const classes = new Set(FAULTS.filter(() => prng.chance(0.4) && hasFaults));
  const faults = sampleFaultPlan(prng.fork(), WORKLOAD_FROM, faultsUntil, without, { classes, hurry: 2 });
  const latencyMs = prng.pick([5, 30, 150])!;
  return {
    cluster: {
      parameters: parametersFrom({ n: 3, r: 2, w: 2, partitions: 16 }),
      founderCapacity: 1,
      joins: Array.from({ length: members - 1 }, (_, i) => ({
        at: prng.chance(0.3) ? prng.between(WORKLOAD_FROM, faultsUntil - 1) : prng.below(500),
        capacity: 1,
        zone: `zone-${i + 1}`,
      })),
      config: defaultConfig,
      workloadFrom: WORKLOAD_FROM,
      faultsUntil,
      usesCodec: false,
      large: false,
    },
    founderZone: prng.chance(0.5) ? "keeper:0" : "zone-0",
    lights: NO_LIGHTS,
    faults: {
      ...faults,
      network: { ...faults.network, latencyMs: { min: latencyMs / 2, max: latencyMs } },
      storage: { ...faults.storage, commitMs: { min: 1, max: 10 } },
      actions: faults.actions.filter((_, i) => !dropActions.includes(i)),
    },
    startsCalm: true,
    batchMs: undefined,
    restMs: 2_000,
    simulatorSeed: outer.uint32(),
  };
}
