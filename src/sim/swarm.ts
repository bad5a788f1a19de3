/**
 * Runs one seed, from an empty cluster to the final checks. The phases are:
 * - bootstrap: one node creates the cluster; others join at random times, some of them under load
 * - faults: clients read and write while the fault plan runs (safety)
 * - core: only a healthy core stays up and connected (`healthy-core.ts`); it must serve and converge (liveness)
 * - healing: all nodes return; faults and requests end
 * - settling: the cluster must settle and converge within SETTLE_MS_MAX
 * - final checks: nothing is lost, every node serves reads and writes, and the idle cluster does almost no work
 *   (`settled-cluster.ts`)
 *
 * With the option `tables`, `table-run.ts` adds its own steps to each phase.
 *
 * The same seed and options give a byte-identical result on every platform.
 */

import { ringOf } from "../core/ring/ring.ts";
import { Prng } from "../base/prng.ts";
import { partitionOf, positionOf, recordAddress } from "../core/ring/address.ts";
import { type ClusterParameters, defaultConfig } from "../core/protocol/config.ts";
import type { Effect, Note } from "../core/protocol/effect.ts";
import type { NodeEvent } from "../core/protocol/event.ts";
import type { Key, Millis, NodeId } from "../core/protocol/identifiers.ts";
import { DynamoClient, DynamoNode } from "../core/dynamo-node.ts";
import { decodeMessage, encodeMessage } from "../wire/codec.ts";
import { decodeMeta, decodeRecord, encodeMeta, encodeRecord } from "../wire/record.ts";
import { effectsEndToEnd, eventEndToEnd } from "./checkers/end-to-end.ts";
import { InvariantViolation } from "./checkers/invariant.ts";
import { checkLimits } from "./checkers/limits-checker.ts";
import { Sometimes } from "./checkers/sometimes.ts";
import { BucketChanges } from "./clients/bucket-changes.ts";
import { History } from "./clients/client-history.ts";
import { LightClients } from "./clients/light-clients.ts";
import { RebalancingOperator } from "./clients/rebalancing-operator.ts";
import { Callers, isSessionKey } from "./clients/workload.ts";
import { FaultInjector } from "./faults/fault-injector.ts";
import { describeFault } from "./faults/fault-plan.ts";
import { HealthyCore } from "./faults/healthy-core.ts";
import { MixedVersions } from "./faults/mixed-versions.ts";
import { scheduleVisits } from "./faults/visitors.ts";
import { SeedCheckers } from "./seed-checkers.ts";
import { LOAD_SEED, type PlanOptions, type SeedPlan, sampleSeedPlan } from "./seed-plan.ts";
import { SeedTrace } from "./seed-trace.ts";
import { type Phase, SettledCluster } from "./settled-cluster.ts";
import type { TableRun } from "./tables/table-run.ts";
import { SimulationError } from "./world/host.ts";
import type { Observer, SimulatorOptions } from "./world/simulator-options.ts";
import { Simulator } from "./world/simulator.ts";
import { calmNetwork } from "./world/virtual-network.ts";
import type { StorageCodec } from "./world/virtual-storage.ts";

/**
 * The longest time allowed from healing to convergence. It is doubled if nodes have low rate limits for each other's
 * background work.
 */
const SETTLE_MS_MAX: Millis = 180_000;
/** The cluster must stay settled this long, because nodes still transfer tokens some seconds after a view change. */
const REST_MS: Millis = 10_000;
const LIMITS_MS: Millis = 5_000;
// Triggered faults and second clusters have their own random generators, so they do not affect the rest of a seed.
const AMBUSHES = 0x0a_3b_0537;
const FOUNDINGS = 0x0f_00_4d14;
/** The share of seeds in which joining nodes may bootstrap a second cluster. */
const FOUNDED_AGAIN = 1 / 6;
/** The invariant name reported if the simulator or a checker itself threw, which says nothing about the nodes. */
export const HARNESS = "harness";

export interface SeedOptions extends PlanOptions {
  /** Writes a line for every event and effect, which is slow. */
  readonly trace?: boolean;
  readonly onLine?: (line: string) => void;
  /** Called after the checkers. It must not change any state. */
  readonly observer?: Observer;
  /** Creates the nodes. If omitted, as in the lab, all nodes run the current build. */
  readonly makeNode?: SimulatorOptions["makeNode"];
}

export interface SeedOutcome {
  readonly seed: number;
  /** Undefined if all invariants held. */
  readonly failure: { readonly invariant: string; readonly message: string } | undefined;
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

/** Runs a seed without tables. `any-seed.ts` runs every kind. */
export function runSeed(seed: number, options: Omit<SeedOptions, "tables"> = {}): SeedOutcome {
  return new SeedRun(seed, options).run();
}

/** A running seed. It can be paused, inspected and resumed at any time without changing its outcome. */
export class SeedRun {
  readonly seed: number;
  readonly #options: SeedOptions;
  readonly #prng: Prng;
  readonly #plan: SeedPlan;
  readonly #history = new History(isSessionKey);
  readonly #sometimes = new Sometimes();
  readonly simulator: Simulator;
  readonly #checkers: SeedCheckers;
  /** Undefined if nothing is traced. */
  readonly #trace: SeedTrace | undefined;
  readonly #bootstrapNode: NodeId;
  readonly #faultInjector: FaultInjector;
  readonly #ambushes: Prng;
  readonly #bootstrapPrng: Prng;
  /** The probability that a joining node bootstraps its own cluster instead of looking for the existing one. */
  readonly #bootstrapAgainProbability: number;
  readonly #versions: MixedVersions;
  readonly #callers: Callers;
  readonly #lightClients: LightClients;
  /** Undefined if buckets are not changed. */
  readonly #buckets: BucketChanges | undefined;
  /** Undefined in a seed without load balancing. */
  readonly #loadOperator: RebalancingOperator | undefined;
  readonly #core: HealthyCore;
  /** Undefined in a seed without tables. */
  readonly #tables: TableRun | undefined;
  readonly #phases: Phase = this.#runPhases();
  /** The time at which the current phase resumes; -1 before the first phase, and Infinity after the run has ended. */
  #stop: Millis = -1;
  #failure: SeedOutcome["failure"];
  #settledMs: Millis | undefined;

  /** The option `tables` needs `TablePart`. It is not imported here, so that the lab does not load it. */
  constructor(seed: number, options: SeedOptions = {}, TablePart?: typeof TableRun) {
    this.seed = seed;
    this.#options = options;
    const prng = Prng.fromNumber(seed).fork();
    this.#prng = prng;
    this.#plan = sampleSeedPlan(seed, prng, options);
    const { cluster, faults, lights, versions, workload, tables } = this.#plan;
    const { config, parameters } = cluster;
    const { timerLatenessMs } = faults;
    const count = (what: string): void => this.#sometimes.count(what);

    const simulator = this.#makeSimulator();
    this.simulator = simulator;
    this.#trace = options.trace === true ? new SeedTrace(simulator, options.onLine) : undefined;
    this.#checkers = new SeedCheckers(simulator, this.#history, seed, config, this.#sometimes);
    this.#versions = new MixedVersions(simulator, versions, {
      newer: config,
      sometimes: this.#sometimes,
      mayChange: (node) => this.#faultInjector.mayStart(node),
      whenAwake: (run) => this.#faultInjector.whenAwake(run),
    });
    this.#ambushes = Prng.fromNumber(seed ^ AMBUSHES);
    this.#bootstrapPrng = Prng.fromNumber(seed ^ FOUNDINGS);
    const foundedApart = this.#bootstrapPrng.chance(FOUNDED_AGAIN) && !this.#leavesOut("foundings");
    this.#bootstrapAgainProbability = foundedApart ? 0.5 : 0;
    if (config.loadFromPerSecond < Infinity)
      this.#loadOperator = new RebalancingOperator(simulator, Prng.fromNumber(seed ^ LOAD_SEED).fork(), count);
    const keptBuckets = Object.keys(config.history);
    this.#callers = new Callers(simulator, this.#history, this.#checkers, prng.fork(), workload, {
      parameters,
      timerLatenessMs,
      lightShare: lights.share,
      keptBuckets,
      foundedApart,
      wholeSince: () => this.#checkers.dormancy.wholeSince,
    });
    // Tables and dormancy recognize a server by the zone "seed".
    const isServer = (tables ?? this.#plan.visitors) !== undefined && cluster.founderCapacity === 0;
    const zone = isServer ? "seed" : "zone-0";
    this.#bootstrapNode = simulator.add({
      name: "n0",
      config: this.#versions.configOf(0, { ...config, capacity: cluster.founderCapacity, zone }),
      found: parameters,
      seeds: [],
    });
    this.#lightClients = new LightClients(simulator, lights, {
      config: { ...config, capacity: 0 },
      seeds: [this.#bootstrapNode],
      count,
      asleepUntil: () => this.#faultInjector.asleepUntil,
    });
    this.#faultInjector = new FaultInjector({
      simulator,
      budget: this.#checkers.budget,
      plan: cluster,
      founder: this.#bootstrapNode,
      count: (what) => {
        count(what);
        if (what !== "fault old-disk") return;
        this.#checkers.placement.forgetPeace();
        this.#buckets?.forgetPromises();
      },
    });
    this.#tables = tables && new TablePart!(simulator, tables, this.#faultInjector, this.#sometimes);
    this.#core = new HealthyCore({
      simulator,
      history: this.#history,
      callers: this.#callers,
      plan: cluster,
      latencyMs: faults.network.latencyMs,
      prng: prng.fork(),
      checkPlacement: () => {
        this.#checkers.throttling.check();
        this.#checkers.placement.check();
      },
      onServing: (core) => this.#tables?.onCore(core),
      unhealthy: this.#plan.visitors && ((core) => this.#checkers.dormancy.unhealthy(core)),
    });
    const buckets = prng.fork();
    if (workload.leavesPolicyToBuckets) this.#buckets = new BucketChanges(simulator, buckets, parameters);
  }

  #leavesOut(part: string): boolean {
    return this.#options.without?.includes(part) === true;
  }

  #makeSimulator(): Simulator {
    const { simulatorSeed, cluster, faults } = this.#plan;
    const { network, storage, timerLatenessMs, skewedClocks, driftingClocks } = faults;
    const { observer, makeNode } = this.#options;
    return new Simulator(simulatorSeed, {
      makeNode: makeNode ?? ((own, light) => (light ? new DynamoClient(own) : new DynamoNode(own))),
      network,
      storage,
      codec: cluster.usesCodec ? { encode: encodeMessage, decode: decodeMessage } : undefined,
      storageCodec: cluster.usesCodec ? asBytes : undefined,
      timerLatenessMs,
      skewedClocks,
      driftingClocks,
      clockRates: this.#plan.tables?.clockRates,
      batchMs: this.#plan.batchMs,
      observer: {
        batched: (events) => {
          this.#sometimes.reached("events shared a step");
          this.#checkers.durability.onBatch(events);
          this.#tables?.onBatch(events);
        },
        stepped: (node, event, effects) => {
          this.#onStep(node, event, effects);
          observer?.stepped?.(node, event, effects);
        },
        unread: (node, from, kind) => this.#versions.onUnread(from, node, kind),
        applied: (node, store, address, before, after) => {
          this.#checkers.onApplied(node, store, address, before, after);
          observer?.applied?.(node, store, address, before, after);
        },
        ended: (node, buffered) => {
          if (buffered.length > 0) this.#sometimes.reached("buffer lost in a crash");
          this.#checkers.onEnded(node, buffered);
          observer?.ended?.(node, buffered);
        },
        told: (what) => {
          this.#trace?.log(what);
          observer?.told?.(what);
        },
      },
    });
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
    yield* this.#runFaults();
    if (!this.#leavesOut("core") && (yield* this.#core.run())) {
      this.#sometimes.reached("core served alone");
      if (this.#checkers.dormancy.wholeSince === Infinity) this.#sometimes.reached("went on without the absent");
    }
    this.#heal();
    yield* this.#settle();
    yield* this.#checkSettled();
    if (this.#tables !== undefined) yield* this.#tables.check();
  }

  *#runFaults(): Phase {
    const simulator = this.simulator;
    const { cluster, faults, founderAway } = this.#plan;
    const { workloadFrom, joins, config } = cluster;
    joins.forEach(({ at, capacity, zone }, i) => {
      const join = (): void => {
        this.#sometimes.count("fault join");
        const own = this.#versions.configOf(i + 1, { ...config, capacity, zone });
        const found = this.#bootstrapPrng.chance(this.#bootstrapAgainProbability) ? cluster.parameters : undefined;
        if (found !== undefined) this.#sometimes.count("fault founded again");
        simulator.add({ name: `n${i + 1}`, config: own, found, seeds: [this.#bootstrapNode] });
      };
      simulator.after(at, () => this.#faultInjector.whenAwake(join));
    });
    simulator.after(workloadFrom, () => {
      this.#callers.start();
      this.#tables?.start();
    });
    this.#buckets?.schedule(workloadFrom, faults.endsAt);
    this.#loadOperator?.schedule(workloadFrom, faults.endsAt);
    this.#faultInjector.schedule(faults.actions);
    if (founderAway !== undefined) this.#faultInjector.moveFounderAway(founderAway);
    scheduleVisits(this.#plan.visitors?.visits ?? [], {
      simulator,
      faultInjector: this.#faultInjector,
      config,
      seed: this.#bootstrapNode,
      until: faults.endsAt,
      count: (what) => this.#sometimes.count(what),
    });
    this.#lightClients.schedule();
    this.#versions.schedule();
    if (!this.#leavesOut("exports")) this.#checkers.backups.schedule(workloadFrom, faults.endsAt);
    if (!this.#leavesOut("followers")) this.#checkers.followers.schedule(workloadFrom, faults.endsAt);
    for (let at = 1_000; at < faults.endsAt; at += 1_000) {
      yield at;
      this.#checkers.check();
      if (at > this.#faultInjector.asleepUntil) this.#tables?.onSecond();
      if (at % LIMITS_MS === 0) checkLimits(simulator);
    }
    yield faults.endsAt;
    this.#faultInjector.end();
    this.#lightClients.end();
    this.#versions.end();
    this.#tables?.endFaults();
  }

  #heal(): void {
    const simulator = this.simulator;
    this.#checkers.statistics.check();
    this.#callers.stop();
    simulator.heal();
    simulator.network.profile = { ...calmNetwork, latencyMs: this.#plan.faults.network.latencyMs };
    simulator.setStorageProfile((profile) => ({ ...profile, commitFailureProbability: 0, readFailureProbability: 0 }));
    for (const node of simulator.nodes) simulator.recover(node);
    this.#versions.upgradeAll();
  }

  *#settle(): Phase {
    const simulator = this.simulator;
    const { network } = this.#plan.faults;
    const isLimited = this.#plan.cluster.config.peerBackgroundPerSecond < defaultConfig.peerBackgroundPerSecond;
    const allowedMs = isLimited ? 2 * SETTLE_MS_MAX : SETTLE_MS_MAX;
    const from = simulator.now;
    let waitsFor: string | undefined;
    for (;;) {
      if (this.#faultInjector.removeLost()) this.#checkers.placement.forgetPeace();
      this.#tables?.repair();
      yield simulator.now + 1_000;
      this.#checkers.check();
      checkLimits(simulator);
      const rest = this.#checkers.convergence.rest();
      const { sinceMs } = rest;
      const missing =
        rest.missing ?? this.#checkers.copies.astray() ?? this.#versions.outstanding ?? this.#tables?.outstanding;
      if (missing !== waitsFor) this.#trace?.log(`no rest yet: ${missing ?? "it must last"}`);
      waitsFor = missing;
      const noneOnItsWay = simulator.now - from >= (network.lateProbability > 0 ? network.lateMsMax : 0);
      if (sinceMs >= REST_MS && missing === undefined && noneOnItsWay && this.#callers.unfinished === 0) {
        this.#settledMs = simulator.now - sinceMs - from;
        return;
      }
      if (simulator.now - from > allowedMs)
        throw new InvariantViolation(
          "convergence",
          `${allowedMs} ms after the last fault, ${missing ?? "the cluster has not settled"}`,
        );
    }
  }

  *#checkSettled(): Phase {
    const { cluster, faults } = this.#plan;
    yield* new SettledCluster({
      simulator: this.simulator,
      history: this.#history,
      checkers: this.#checkers,
      faultInjector: this.#faultInjector,
      callers: this.#callers,
      buckets: this.#buckets,
      plan: cluster,
      timerLatenessMs: faults.timerLatenessMs,
      prng: this.#prng,
      sometimes: this.#sometimes,
      exports: !this.#leavesOut("exports"),
    }).check();
  }

  // Observing

  #onStep(node: NodeId, event: NodeEvent, effects: readonly Effect[]): void {
    this.#trace?.onStep(node, event, effects);
    this.#sometimes.onStep(event, effects);
    for (const effect of effects) {
      if (effect.kind === "note") this.#onNote(node, effect.note);
      else if (effect.kind === "answer" && effect.what.kind === "reply" && effect.what.result.outcome !== "failed")
        if (this.simulator.isLight(node)) this.#sometimes.reached("light client answered");
    }
    this.#checkers.onStep(node, event, effects);
    this.#loadOperator?.onStep(node, effects);
    this.#versions.onStep(node, effects);
    this.#tables?.onStep(node, eventEndToEnd(node, event), effectsEndToEnd(effects));
  }

  /** Starts the faults triggered by this trace event, and counts rare events that only a global view can detect. */
  #onNote(node: NodeId, note: Note): void {
    const { ambush, cluster } = this.#plan;
    const { placement } = cluster.parameters;
    if (note.what === ambush?.what && this.#ambushes.chance(ambush.chance))
      this.#faultInjector.ambush(node, ambush, this.#ambushes);
    if (note.what === "minted" && note.fresh) this.#onFreshActor(node, note.key);
    else if (note.what === "hint-delivered") this.#onHintDelivered(node, note.key, note.target);
    else if (note.what === "partition-dropped" && placement !== 3)
      this.#sometimes.reached(`partition dropped in placement ${placement}`);
  }

  #onFreshActor(node: NodeId, key: Key): void {
    if (this.simulator.diskOf(node).get("records", recordAddress(key, positionOf(key))) !== undefined)
      this.#sometimes.reached("actor renewed");
  }

  #onHintDelivered(node: NodeId, key: Key, target: NodeId): void {
    const view = this.simulator.inspect(node)?.view;
    if (view === undefined) return;
    const partition = partitionOf(positionOf(key), view.claims.length);
    if (!ringOf(view).owns(target, partition)) this.#sometimes.reached("hint re-routed");
  }

  // The outcome

  #outcome(): SeedOutcome {
    const failure = this.#failure;
    const { cluster, faults } = this.#plan;
    const { counts } = this.#callers;
    for (const [name, count] of Object.entries(counts)) this.#sometimes.count(`calls ${name}`, count);
    if (this.#checkers.throttling.waits > 0) this.#sometimes.reached("background work waited");
    this.#sometimes.count("put failed", counts.putsFailed);
    this.#sometimes.count("get failed", counts.getsFailed);
    this.#sometimes.count("retry after a failure", counts.retries);
    this.#sometimes.count("call abandoned", counts.abandoned);
    this.#sometimes.count("stale read", counts.staleReads);
    return {
      seed: this.seed,
      failure,
      acknowledged: this.#history.acknowledged,
      lost: failure?.invariant === "no-lost-write" ? 1 : 0,
      nodes: this.simulator.nodes.length,
      simulatedMs: this.simulator.now,
      settledMs: this.#settledMs,
      tablesServedMs: this.#tables?.servedMsMax,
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
    const { faults, tables } = this.#plan;
    return [...faults.classes, ...(tables?.classes ?? [])];
  }

  /** The cluster and its faults in one line. */
  get shape(): string {
    const { cluster, lights, versions, tables } = this.#plan;
    const { n, r, w, partitions, placement, tokensPerNode } = cluster.parameters;
    return [
      `${this.simulator.nodes.length} nodes n=${n} r=${r} w=${w} partitions=${partitions}`,
      ...(placement === 3 ? [] : [` placement=${placement} tokens=${tokensPerNode}`]),
      ...(cluster.founderCapacity === 0 ? [" capacity-0 founder"] : []),
      ...(cluster.config.linksMax < defaultConfig.linksMax ? [` ${cluster.config.linksMax} links`] : []),
      ...(cluster.usesCodec ? [" bytes"] : []),
      ...(this.#faultInjector.wiped ? [" wiped"] : []),
      ...(lights.opens.length > 0 ? [` ${lights.opens.length} light clients`] : []),
      ...(this.#plan.batchMs === undefined ? [] : [" batches"]),
      ...(this.#plan.visitors === undefined ? [] : [` dormancy=${cluster.config.dormantAfterMs}`]),
      ...(versions.isMixed ? [" mixed versions"] : []),
      ...(tables === undefined ? [] : [tables.hasLease ? " tables" : " tables without leases"]),
      `; faults: ${this.#faultClasses.join(" ")}`,
    ].join("");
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

export const asBytes: StorageCodec = {
  roundTrip: (record) => decodeRecord(encodeRecord(record)),
  roundTripMeta: (meta) => decodeMeta(encodeMeta(meta)),
};
