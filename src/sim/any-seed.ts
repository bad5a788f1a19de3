/**
 * Runs a seed with any combination of the simulator's workloads. The lab imports `swarm.ts` directly, and so loads
 * neither the guests' code, the tables' checkers nor the DynamoDB engine.
 */

import { assert } from "../base/assert.ts";
import { Prng } from "../base/prng.ts";
import { BucketWorkload } from "./bucket-workload.ts";
import { TABLES as GUEST_TABLES } from "./guests/classroom.ts";
import { sampleGuestSeed } from "./guests/guest-plan.ts";
import { type GuestPlan, GuestWorkload } from "./guests/guest-workload.ts";
import { sampleLineSeed } from "./lines/line-plan.ts";
import { LineWorkload } from "./lines/line-workload.ts";
import { BANK_TABLES } from "./partitions/bank.ts";
import { type SplitPlan, sampleSplitSeed } from "./partitions/split-plan.ts";
import { SplitWorkload } from "./partitions/split-workload.ts";
import { type BucketPlan, REST_MS, type SeedPlan, sampleBucketSeed, sampleRequests, withTables } from "./seed-plan.ts";
import { ServerSeed } from "./servers/server-seed.ts";
import { type SeedOptions, type SeedOutcome, SeedRun } from "./swarm.ts";
import { type TablePlan, sampleTablePlan } from "./tables/table-plan.ts";
import { TableWorkload } from "./tables/table-workload.ts";
import type { Setup } from "./workload.ts";
import { type WorkloadChoice, type WorkloadName, workloadsOf } from "./workloads.ts";

export interface AnySeedOptions extends SeedOptions {
  /** The buckets alone if omitted. */
  readonly workloads?: WorkloadChoice;
  /** With tables: the clocks around a partitioned leader run faster than its lease tolerates. */
  readonly hasFastClocks?: boolean;
}

/** The shared plan, and the plans of the workloads that run. */
const BUDGETS = 0xc0_91e5;

interface Plans {
  readonly plan: SeedPlan;
  readonly buckets?: BucketPlan | undefined;
  readonly tables?: TablePlan | undefined;
  readonly guests?: GuestPlan | undefined;
  readonly splits?: SplitPlan | undefined;
}

/** The guests' tables hold three small items, so they split as soon as they hold two. */
const GUEST_PARTITIONS = { splitAtBytes: 300, max: 2 };

export function runAnySeed(seed: number, options: AnySeedOptions = {}): SeedOutcome {
  const names = workloadsOf(seed, options.workloads);
  assert(!names.includes("restores") && !names.includes("application"), "the simulator cannot host whole stores");
  if (names.includes("servers")) return new ServerSeed(seed, options).run();
  const setup: Setup = (_, prng) => {
    const { plan, buckets, tables, guests, splits } = samplePlans(seed, prng, names, options);
    const otherTables = [...(guests ? GUEST_TABLES : []), ...(splits ? BANK_TABLES : [])];
    return {
      plan,
      // The guests close their tabs before the buckets must be idle, and the tables end by stopping their leader.
      workloads: (testbed) => [
        ...(names.includes("lines") ? [new LineWorkload(testbed, names.length === 1)] : []),
        ...(guests ? [new GuestWorkload(testbed, guests)] : []),
        ...(buckets ? [new BucketWorkload(testbed, buckets)] : []),
        ...(splits ? [new SplitWorkload(testbed, splits)] : []),
        ...(tables ? [new TableWorkload(testbed, tables, otherTables, splits?.recovery !== undefined)] : []),
      ],
    };
  };
  return new SeedRun(seed, options, setup).run();
}

/** The workload with the most particular needs chooses the cluster and its faults, and the others run in it. */
function samplePlans(seed: number, prng: Prng, names: readonly WorkloadName[], options: AnySeedOptions): Plans {
  const has = (name: WorkloadName): boolean => names.includes(name);
  if (has("copies")) {
    const others = names.filter((name) => name !== "copies");
    const without = [...(options.without ?? []), "reaping"];
    return withCopies(seed, samplePlans(seed, prng, others, { ...options, without }));
  }
  if (names.join() === "lines") return { plan: sampleLineSeed(prng, options) };
  const { without = [], hasFastClocks = false } = options;
  // The bank has no model of two groups that were each bootstrapped as the first.
  const spared = has("splits") ? [...without, "late-founders"] : without;
  const tables = has("tables") ? sampleTablePlan(seed, hasFastClocks, spared) : undefined;
  let own: Plans;
  if (has("splits")) {
    own = sampleSplitSeed(seed, prng, options, names, tables);
    const partitions = { orders: GUEST_PARTITIONS, books: seed % 2 === 0 ? GUEST_PARTITIONS : undefined };
    if (has("guests")) own = { ...own, guests: { hasTables: true, partitions } };
  } else if (has("guests") || has("lines")) {
    const { plan, hasTables } = sampleGuestSeed(prng, options, has("tables"));
    own = { plan: withTables(plan, tables), guests: has("guests") ? { hasTables } : undefined };
  } else {
    const { plan, buckets } = sampleBucketSeed(seed, prng, options, tables);
    return { plan, buckets: has("buckets") ? buckets : undefined, tables };
  }
  if (!has("buckets")) return { ...own, tables };
  const requests = sampleRequests(prng.fork(), own.plan.cluster, options, true);
  return { ...own, plan: { ...own.plan, restMs: REST_MS }, buckets: { requests }, tables };
}

/** Some budgets are so small that the data outgrows them during the run. */
function withCopies(seed: number, plans: Plans): Plans {
  const { cluster } = plans.plan;
  const copyBytesMax = Prng.fromNumber(seed ^ BUDGETS).pick([2_000, 8_000, 2 ** 26, 2 ** 26])!;
  return { ...plans, plan: { ...plans.plan, cluster: { ...cluster, config: { ...cluster.config, copyBytesMax } } } };
}
