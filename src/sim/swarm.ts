/**
 * Runs one seed, from an empty cluster to the final checks, with any combination of workloads (`workload.ts`). The
 * phases are:
 * - faults: one node creates the cluster and others join, while the workloads and the fault plan run (safety)
 * - before healing: a workload may require a part of the cluster to serve on its own (liveness)
 * - healing: all nodes return; faults and requests end
 * - settling: the cluster must settle and converge within SETTLE_MS_MAX, with no acknowledged put lost
 * - final checks: an operator recovers the tables if necessary, and each workload checks its feature
 *
 * The same seed and options give a byte-identical result on every platform.
 */

import { Prng } from "../base/prng.ts";
import { DynamoClient, DynamoNode } from "../core/dynamo-node.ts";
import { type ClusterParameters, defaultConfig } from "../core/dynamo/protocol/config.ts";
import type { Effect } from "../core/protocol/effect.ts";
import type { NodeEvent } from "../core/protocol/event.ts";
import type { Millis, NodeId } from "../core/dynamo/protocol/identifiers.ts";
import { decodeMessage, encodeMessage } from "../host/wire/codec.ts";
import { decodeMeta, encodeMeta } from "../host/wire/node-meta.ts";
import { decodeRecord, encodeRecord } from "../host/wire/record.ts";
import { BucketWorkload } from "./bucket-workload.ts";
import { CostModels, type CostReports } from "./checkers/cost-models.ts";
import { stepOf } from "./checkers/end-to-end.ts";
import { HARNESS, InvariantViolation } from "./checkers/invariant.ts";
import { checkLimits } from "./checkers/limits-checker.ts";
import { Sometimes } from "./checkers/sometimes.ts";
import { LightClients } from "./clients/light-clients.ts";
import { FaultInjector } from "./faults/fault-injector.ts";
import { describeFault } from "./faults/fault-plan.ts";
import { scheduleVisits } from "./faults/visitors.ts";
import { type Phase, together } from "./phase.ts";
import { type PlanOptions, type SeedPlan, describePlan, sampleBucketSeed } from "./seed-plan.ts";
import { SeedTrace } from "./seed-trace.ts";
import type { Setup, Workload } from "./workload.ts";
import { SimulationError } from "./world/host.ts";
import type { Observer } from "./world/simulator-options.ts";
import { Simulator } from "./world/simulator.ts";
import { calmNetwork } from "./world/virtual-network.ts";
import { type StorageCodec, calmStorage } from "./world/virtual-storage.ts";
import { WriteLedger } from "./write-ledger.ts";

/**
 * The longest time allowed from healing to convergence. It is doubled if nodes have low rate limits for each other's
 * background work.
 */
const SETTLE_MS_MAX: Millis = 180_000;
const LIMITS_MS: Millis = 5_000;

export interface SeedOptions extends PlanOptions {
  /** Writes a line for every event and effect, which is slow. */
  readonly trace?: boolean;
  readonly onLine?: (line: string) => void;
  /** Called after the checkers. It must not change any state. */
  readonly observer?: Observer;
}

export interface SeedOutcome {
  readonly seed: number;
  /** Undefined if all invariants held. */
  readonly failure: { readonly invariant: string; readonly message: string } | undefined;
  /** The estimates that the seed has missed. A workload without cost models omits this. */
  readonly reports?: CostReports;
  readonly acknowledged: number;
  /** The number of lost acknowledged puts; the first one ends the run. */
  readonly lost: number;
  readonly nodes: number;
  readonly simulatedMs: Millis;
  /** The time from healing until the cluster settled; undefined if it never settled. */
  readonly settledMs: Millis | undefined;
  /** The highest latency of a table request that was required to succeed; undefined without tables. */
  readonly tablesServedMs: Millis | undefined;
  readonly events: number;
  readonly usedCodec: boolean;
  /** How often each rare event happened; see `sometimes.ts`. */
  readonly sometimes: Readonly<Record<string, number>>;
  /** The checksum over all lines; only with `trace`. */
  readonly transcriptHash: string | undefined;
  /**
   * The last faults, requests, replies and trace events before the failure; only with `trace`. If the failure concerns
   * one key, lines about other keys are omitted.
   */
  readonly timeline: readonly string[];
  /** The cluster and its faults in one line. */
  readonly shape: string;
  readonly faultClasses: readonly string[];
  /** The fault plan, with one line for each action. */
  readonly actions: readonly string[];
}

/** Runs a seed of the buckets alone. `any-seed.ts` runs every combination of workloads. */
export function runSeed(seed: number, options: SeedOptions = {}): SeedOutcome {
  return new SeedRun(seed, options).run();
}

const onlyBuckets: Setup = (seed, prng, options) => {
  const { plan, buckets } = sampleBucketSeed(seed, prng, options);
  return { plan, workloads: (testbed) => [new BucketWorkload(testbed, buckets)] };
};

/** A running seed. It can be paused, inspected and resumed at any time without changing its outcome. */
export class SeedRun {
  readonly seed: number;
  readonly simulator: Simulator;
  readonly #plan: SeedPlan;
  readonly #sometimes = new Sometimes();
  readonly #costs = new CostModels("report");
  readonly #ledger: WriteLedger;
  /** Undefined if nothing is traced. */
  readonly #trace: SeedTrace | undefined;
  readonly #injector: FaultInjector;
  readonly #lightClients: LightClients;
  readonly #workloads: readonly Workload[];
  readonly #phases: Phase = this.#runPhases();
  /** The time at which the current phase resumes; -1 before the first phase, and Infinity after the run has ended. */
  #stop: Millis = -1;
  #failure: SeedOutcome["failure"];
  #settledMs: Millis | undefined;

  /** The other workloads come with `setup`, so that the lab does not load them. */
  constructor(seed: number, options: SeedOptions = {}, setup = onlyBuckets) {
    const prng = Prng.fromNumber(seed).fork();
    const { plan, workloads } = setup(seed, prng, options);
    const { cluster } = plan;
    const { config } = cluster;
    const sometimes = this.#sometimes;
    const count = (what: string): void => sometimes.count(what);
    this.seed = seed;
    this.#plan = plan;
    const simulator = (this.simulator = this.#makeSimulator(options));
    const ledger = (this.#ledger = new WriteLedger(simulator));
    this.#trace = options.trace === true ? new SeedTrace(simulator, options.onLine) : undefined;
    this.#lightClients = new LightClients(simulator, plan.lights, {
      config: { ...config, capacity: 0 },
      count,
      asleepUntil: () => this.#injector.asleepUntil,
    });
    this.#injector = new FaultInjector({
      simulator,
      budget: ledger.budget,
      plan: cluster,
      count: (what) => {
        count(what);
        if (what === "fault old-disk") for (const workload of this.#workloads) workload.onOldDisk?.();
      },
      tableBackups: plan.restoresTables
        ? {
            onTaken: () => this.#workloads.forEach((workload) => workload.onTablesBackedUp?.()),
            onRestored: (node) => this.#workloads.forEach((workload) => workload.onTablesRestored?.(node)),
          }
        : undefined,
    });
    this.#workloads = workloads({
      seed,
      plan,
      simulator,
      prng,
      injector: this.#injector,
      ledger,
      costs: this.#costs,
      sometimes,
      count,
      leavesOut: (part) => options.without?.includes(part) === true,
      announceCore: (core) => this.#workloads.forEach((workload) => workload.onCore?.(core)),
    });
    // A node takes its first step as soon as it is added, so all checkers must exist by now.
    simulator.add({
      name: "n0",
      config: { ...config, capacity: cluster.founderCapacity, zone: plan.founderZone },
      found: cluster.parameters,
      seeds: [],
    });
  }

  #makeSimulator({ observer }: SeedOptions): Simulator {
    const { simulatorSeed, cluster, faults, startsCalm, clockRates, batchMs } = this.#plan;
    const { network, storage, timerLatenessMs, skewedClocks, driftingClocks } = faults;
    return new Simulator(simulatorSeed, {
      makeNode: (own, light) => (light ? new DynamoClient(own) : new DynamoNode(own)),
      network: startsCalm ? { ...calmNetwork, latencyMs: network.latencyMs } : network,
      storage: startsCalm ? calmStorage : storage,
      codec: cluster.usesCodec ? { encode: encodeMessage, decode: decodeMessage } : undefined,
      storageCodec: cluster.usesCodec ? asBytes : undefined,
      timerLatenessMs,
      skewedClocks,
      driftingClocks,
      clockRates,
      batchMs,
      observer: {
        batched: (events) => {
          this.#sometimes.reached("events shared a step");
          this.#ledger.durability.onBatch(events);
          for (const workload of this.#workloads) workload.onBatch?.(events);
        },
        stepped: (node, event, effects) => {
          this.#onStep(node, event, effects);
          observer?.stepped?.(node, event, effects);
        },
        applied: (node, store, address, before, after) => {
          this.#ledger.durability.onApplied(node, store, address, before, after);
          for (const workload of this.#workloads) workload.onApplied?.(node, store, address, before, after);
          observer?.applied?.(node, store, address, before, after);
        },
        ended: (node, buffered) => {
          if (buffered.length > 0) this.#sometimes.reached("buffer lost in a crash");
          this.#ledger.durability.onEnded(node, buffered);
          observer?.ended?.(node, buffered);
        },
        told: (what) => {
          this.#trace?.log(what);
          observer?.told?.(what);
        },
      },
    });
  }

  #onStep(node: NodeId, received: NodeEvent, made: readonly Effect[]): void {
    this.#trace?.onStep(node, received, made);
    this.#sometimes.onStep(received, made);
    const step = stepOf(node, received, made);
    this.#ledger.onStep(step);
    for (const workload of this.#workloads) workload.onStep(step);
  }

  get parameters(): ClusterParameters {
    return this.#plan.cluster.parameters;
  }

  /** The failure, or undefined as long as all invariants hold. */
  get failure(): SeedOutcome["failure"] {
    return this.#failure;
  }

  /** Whether the run has ended. Virtual time then no longer advances. */
  get isOver(): boolean {
    return this.#stop === Infinity;
  }

  run(): SeedOutcome {
    this.runUntil(Infinity);
    return this.#outcome();
  }

  /** Runs up to and including this time, or until the run ends if that comes first. */
  runUntil(at: Millis): void {
    while (!this.isOver && this.#stop <= at) this.#guard(() => this.#continuePhase());
    if (!this.isOver && this.simulator.now < at) this.#guard(() => this.simulator.runUntil(at));
  }

  /** Processes the next event. False if the run is over. */
  step(): boolean {
    while (!this.isOver && (this.simulator.nextTime ?? Infinity) > this.#stop) this.#guard(() => this.#continuePhase());
    if (this.isOver) return false;
    this.#guard(() => this.simulator.step());
    return true;
  }

  /** Advances the simulation to the time that the current phase yielded, and resumes the phase. */
  #continuePhase(): void {
    this.simulator.runUntil(this.#stop);
    const { done, value } = this.#phases.next();
    this.#stop = done === true ? Infinity : value;
  }

  /** Any exception ends the run and becomes its failure. */
  #guard(pass: () => void): void {
    try {
      pass();
    } catch (error) {
      this.#failure = failureFrom(error);
      this.#stop = Infinity;
      this.#trace?.fail(this.#failure.message);
    }
  }

  // Phases

  *#runPhases(): Phase {
    const workloads = this.#workloads;
    this.#scheduleCluster();
    yield* together([...workloads.map((workload) => workload.runFaults()), this.#watchLimits()]);
    this.#injector.end();
    this.#lightClients.end();
    for (const workload of workloads) workload.endFaults?.();
    for (const workload of workloads) yield* workload.beforeHealing?.() ?? [];
    this.#heal();
    yield* this.#settle();
    this.#ledger.convergence.checkNothingLost();
    for (const workload of workloads) yield* workload.recover?.() ?? [];
    for (const workload of workloads) yield* workload.check();
  }

  #scheduleCluster(): void {
    const [simulator, injector, count] = [
      this.simulator,
      this.#injector,
      (what: string) => this.#sometimes.count(what),
    ];
    const { cluster, faults, visitors, foundsAgain, startsCalm } = this.#plan;
    const { joins, config } = cluster;
    const { founder } = simulator;
    let joined = 0;
    joins.forEach(({ at, capacity, zone, tableLogOnly = false }, i) => {
      const join = (): void => {
        count("fault join");
        const own = { ...config, capacity, zone, tableLogOnly };
        const found = foundsAgain?.[joined++] === true ? cluster.parameters : undefined;
        if (found !== undefined) count("fault founded again");
        simulator.add({ name: `n${i + 1}`, config: own, found, seeds: [founder] });
      };
      simulator.after(at, () => injector.whenAwake(join));
    });
    simulator.after(cluster.workloadFrom, () => {
      if (startsCalm) {
        simulator.network.profile = faults.network;
        simulator.setStorageProfile(() => faults.storage);
      }
      for (const workload of this.#workloads) workload.start?.();
    });
    injector.schedule(faults.actions);
    const until = faults.endsAt;
    scheduleVisits(visitors?.visits ?? [], { simulator, faultInjector: injector, config, seed: founder, until, count });
    this.#lightClients.schedule();
  }

  *#watchLimits(): Phase {
    const { endsAt } = this.#plan.faults;
    for (let at = LIMITS_MS; at < endsAt; at += LIMITS_MS) {
      yield at;
      checkLimits(this.simulator);
    }
    yield endsAt;
  }

  #heal(): void {
    const simulator = this.simulator;
    simulator.heal();
    simulator.network.profile = { ...calmNetwork, latencyMs: this.#plan.faults.network.latencyMs };
    simulator.setStorageProfile((profile) => ({ ...profile, commitFailureProbability: 0, readFailureProbability: 0 }));
    for (const node of simulator.nodes) simulator.recover(node);
    for (const workload of this.#workloads) workload.onHealed?.();
  }

  *#settle(): Phase {
    const [simulator, workloads] = [this.simulator, this.#workloads];
    const { cluster, faults, restMs } = this.#plan;
    const isLimited = cluster.config.peerBackgroundPerSecond < defaultConfig.peerBackgroundPerSecond;
    const allowedMs = isLimited ? 2 * SETTLE_MS_MAX : SETTLE_MS_MAX;
    const lateMsMax = faults.network.lateProbability > 0 ? faults.network.lateMsMax : 0;
    const from = simulator.now;
    let waitsFor: string | undefined;
    let extraMs: Millis | undefined;
    for (;;) {
      if (this.#injector.removeLost()) for (const workload of workloads) workload.onMembersRemoved?.();
      for (const workload of workloads) workload.repair?.();
      yield simulator.now + 1_000;
      for (const workload of workloads) workload.onSettling?.();
      checkLimits(simulator);
      const rest = this.#ledger.convergence.rest();
      let missing = rest.missing;
      for (const workload of workloads) missing ??= workload.outstanding;
      if (missing !== waitsFor) this.#trace?.log(`no rest yet: ${missing ?? "it must last"}`);
      waitsFor = missing;
      if (rest.sinceMs >= restMs && missing === undefined && simulator.now - from >= lateMsMax) {
        this.#settledMs = simulator.now - rest.sinceMs - from;
        return;
      }
      if (simulator.now - from >= allowedMs) extraMs ??= this.#lostViewMs(missing);
      if (simulator.now - from > allowedMs + (extraMs ?? 0))
        throw new InvariantViolation(
          "convergence",
          `${allowedMs} ms after the last fault, ${missing ?? "the cluster has not settled"}`,
        );
    }
  }

  /** A light client drops entries that the members have lost only after a poll of each member (`view-refresh.ts`). */
  #lostViewMs(missing: string | undefined): Millis {
    const { simulator } = this;
    const light = simulator.lights.find((each) => missing?.startsWith(`${simulator.nameOf(each)}, a light client`));
    return light === undefined ? 0 : simulator.running.length * simulator.configOf(light).viewRefreshMs;
  }

  // The outcome

  #outcome(): SeedOutcome {
    const [failure, workloads] = [this.#failure, this.#workloads];
    const { cluster, faults } = this.#plan;
    for (const workload of workloads) workload.onOver?.();
    return {
      seed: this.seed,
      failure,
      reports: this.#costs.reports,
      acknowledged: workloads.reduce((sum, each) => sum + (each.acknowledged ?? 0), this.#ledger.history.acknowledged),
      lost: failure?.invariant === "no-lost-write" ? 1 : 0,
      nodes: this.simulator.nodes.length,
      simulatedMs: this.simulator.now,
      settledMs: this.#settledMs,
      tablesServedMs: workloads.find(({ servedMsMax }) => servedMsMax !== undefined)?.servedMsMax,
      events: this.simulator.steps,
      usedCodec: cluster.usesCodec,
      sometimes: this.#sometimes.counts,
      transcriptHash: this.#trace?.hash,
      timeline: failure === undefined ? [] : (this.#trace?.timelineOf(failure.message) ?? []),
      shape: this.shape,
      faultClasses: this.#faultClasses,
      actions: faults.actions.map(describeFault),
    };
  }

  get #faultClasses(): string[] {
    return [...this.#plan.faults.classes, ...this.#workloads.flatMap(({ faultClasses = [] }) => faultClasses)];
  }

  /** The cluster and its faults in one line. */
  get shape(): string {
    const words = [
      `${this.simulator.nodes.length} nodes`,
      ...describePlan(this.#plan),
      ...(this.#injector.wiped ? ["wiped"] : []),
      ...this.#workloads.flatMap(({ shape = [] }) => shape),
    ];
    return `${words.join(" ")}; faults: ${this.#faultClasses.join(" ")}`;
  }
}

/** Converts the exception that ended a run into its failure. */
export function failureFrom(error: unknown): NonNullable<SeedOutcome["failure"]> {
  if (error instanceof InvariantViolation) return { invariant: error.invariant, message: error.message };
  if (error instanceof SimulationError) return { invariant: "step", message: error.message };
  // A checker or the simulator itself has a bug or has reached its limits. This says nothing about the nodes, but it
  // must not stop other seeds.
  return { invariant: HARNESS, message: error instanceof Error ? (error.stack ?? error.message) : String(error) };
}

const asBytes: StorageCodec = {
  roundTrip: (record) => decodeRecord(encodeRecord(record)),
  roundTripMeta: (meta) => decodeMeta(encodeMeta(meta)),
};
