/**
 * Runs one seed with guests. The phases are:
 * - faults: members, honest guests, a rogue guest and an operator act while the fault plan runs
 * - settling: the faults end, and records and access lists must converge within SETTLE_MS_MAX
 * - final service: the operator restores the widest roles, and honest guests must be served (`final-requests.ts`)
 *
 * The same seed and options give a byte-identical result on every platform. `without` also accepts "rogue".
 */

import { Prng } from "../../base/prng.ts";
import { isGuestId } from "../../core/access/person.ts";
import type { Effect } from "../../core/protocol/effect.ts";
import type { NodeEvent } from "../../core/protocol/event.ts";
import type { Key, Millis, NodeId } from "../../core/protocol/identifiers.ts";
import { decodeMessage, encodeMessage } from "../../wire/codec.ts";
import { ConvergenceChecker } from "../checkers/convergence-checker.ts";
import { DurabilityChecker } from "../checkers/durability-checker.ts";
import { effectsEndToEnd, eventEndToEnd } from "../checkers/end-to-end.ts";
import { InvariantViolation } from "../checkers/invariant.ts";
import { checkLimits } from "../checkers/limits-checker.ts";
import { RecordChecker } from "../checkers/record-checker.ts";
import { Sometimes } from "../checkers/sometimes.ts";
import { History } from "../clients/client-history.ts";
import { Budget } from "../faults/durability-budget.ts";
import { FaultInjector } from "../faults/fault-injector.ts";
import { describeFault } from "../faults/fault-plan.ts";
import { MixedVersions } from "../faults/mixed-versions.ts";
import { makeMixedNode } from "../older-builds/mixed-builds.ts";
import { SeedTrace } from "../seed-trace.ts";
import { type SeedOptions, type SeedOutcome, asBytes, failureFrom } from "../swarm.ts";
import { Simulator } from "../world/simulator.ts";
import { calmNetwork } from "../world/virtual-network.ts";
import { AccessCheckers } from "./access-checkers.ts";
import { AccessOperator } from "./access-operator.ts";
import { Classroom } from "./classroom.ts";
import { FinalRequests } from "./final-requests.ts";
import { checkNoForgeryTookEffect } from "./forged-messages.ts";
import { type GuestPlan, LATE_MS_MAX, describePlan, sampleGuestPlan } from "./guest-plan.ts";
import { GuestTabs } from "./guest-tabs.ts";
import { type GuestWorld, HonestCallers } from "./honest-callers.ts";
import { Rogue } from "./rogue.ts";

const SETTLE_MS_MAX: Millis = 180_000;
/** The cluster must stay settled this long, because nodes still transfer tokens a second after a view change. */
const REST_MS: Millis = 2_000;

export class GuestRun {
  readonly #seed: number;
  readonly #options: SeedOptions;
  readonly #prng: Prng;
  readonly #sometimes = new Sometimes();
  readonly #world: GuestWorld;
  readonly #trace: SeedTrace | undefined;
  readonly #access: AccessCheckers;
  readonly #convergence: ConvergenceChecker;
  readonly #versions: MixedVersions;
  readonly #callers: HonestCallers;
  readonly #operator: AccessOperator;
  readonly #rogue: Rogue;
  readonly #service: FinalRequests;
  readonly #founder: NodeId;
  readonly #faults: FaultInjector;
  #settledMs: Millis | undefined;

  constructor(seed: number, options: SeedOptions) {
    this.#seed = seed;
    this.#options = options;
    const prng = (this.#prng = Prng.fromNumber(seed).fork());
    const plan = sampleGuestPlan(prng.fork(), options);
    const { config, parameters, founderCapacity } = plan.cluster;
    const simulator = this.#makeSimulator(plan);
    const classroom = new Classroom(prng.fork());
    const count = (what: string): void => {
      this.#sometimes.count(what);
      if (what === "fault old-disk") this.#access.lists.hasOldDisks = true;
    };
    // The rogue may replace versions that it has not seen, so the history treats its keys like last-write-wins keys.
    const isContested = (key: Key): boolean => classroom.isContested(key);
    const history = new History(isContested);
    for (const key of classroom.keys) history.of(key);
    const records = new RecordChecker(simulator, history, isContested);
    const durability = new DurabilityChecker(simulator, history);
    const tabs = new GuestTabs(simulator, classroom, config, prng.fork());
    this.#world = { simulator, plan, classroom, tabs, history, records, durability, count };
    this.#trace = options.trace === true ? new SeedTrace(simulator, options.onLine) : undefined;
    this.#access = new AccessCheckers(simulator, count);
    this.#convergence = new ConvergenceChecker(simulator, history);
    this.#versions = new MixedVersions(simulator, plan.versions, {
      newer: config,
      sometimes: this.#sometimes,
      mayChange: (node) => this.#faults.mayStart(node),
      whenAwake: (run) => this.#faults.whenAwake(run),
    });
    this.#callers = new HonestCallers(this.#world, prng.fork());
    this.#operator = new AccessOperator(this.#world, prng.fork());
    this.#rogue = new Rogue(this.#world, prng.fork());
    this.#service = new FinalRequests(this.#world, this.#callers, prng.fork());
    const own = { ...config, capacity: founderCapacity, zone: founderCapacity === 0 ? "seed" : "zone-0" };
    this.#founder = simulator.add({
      name: "n0",
      config: this.#versions.configOf(0, own),
      found: parameters,
      seeds: [],
    });
    const budget = new Budget(simulator, history, durability);
    this.#faults = new FaultInjector({ simulator, budget, plan: plan.cluster, founder: this.#founder, count });
  }

  run(): SeedOutcome {
    try {
      this.#runFaults();
      this.#settle();
      this.#serve();
      return this.#outcome(undefined);
    } catch (error) {
      const failure = failureFrom(error);
      this.#trace?.fail(failure.message);
      return this.#outcome(failure);
    }
  }

  #makeSimulator({ cluster, faults, batchMs }: GuestPlan): Simulator {
    return new Simulator(this.#prng.uint32(), {
      ...faults,
      ...(cluster.usesCodec && { codec: { encode: encodeMessage, decode: decodeMessage }, storageCodec: asBytes }),
      batchMs,
      makeNode: makeMixedNode,
      observer: {
        batched: (events) => {
          this.#world.durability.onBatch(events);
          this.#access.onBatch(events);
        },
        stepped: (node, event, effects) => this.#onStep(node, event, effects),
        unread: (node, from, kind) => this.#versions.onUnread(from, node, kind),
        applied: (...change) => this.#world.durability.onApplied(...change),
        ended: (node, buffered) => this.#world.durability.onEnded(node, buffered),
        told: (what) => this.#trace?.log(what),
      },
    });
  }

  #onStep(node: NodeId, received: NodeEvent, made: readonly Effect[]): void {
    const { records, durability, tabs, count } = this.#world;
    this.#trace?.onStep(node, received, made);
    // A routed message from a guest is a forgery, so the checkers must not believe its sender.
    const isFromGuest = received.kind === "message-received" && isGuestId(received.from);
    const event = isFromGuest ? received : eventEndToEnd(node, received);
    const effects = effectsEndToEnd(made);
    this.#access.onStep(node, event, effects);
    records.onStep(node, effects);
    durability.onStep(node, event, effects);
    this.#versions.onStep(node, effects);
    this.#service.onStep(node, effects);
    this.#rogue.onStep(node, event, made);
    for (const effect of effects) {
      const note = effect.kind === "note" ? effect.note : undefined;
      if (note?.what === "guest" && note.verdict === "admitted" && isGuestId(node)) tabs.onAdmitted(node);
      else if (note?.what === "peer-limited" && isGuestId(note.peer)) count("guest over its rate");
    }
  }

  #runFaults(): void {
    const { simulator, plan, classroom, tabs } = this.#world;
    const { joins, config, workloadFrom } = plan.cluster;
    const prng = this.#prng;
    joins.forEach(({ at, capacity, zone }, i) => {
      const own = this.#versions.configOf(i + 1, { ...config, capacity, zone });
      const join = () => simulator.add({ name: `n${i + 1}`, config: own, seeds: [this.#founder] });
      simulator.after(at, () => this.#faults.whenAwake(join));
    });
    this.#faults.schedule(plan.faults.actions);
    this.#versions.schedule();
    simulator.runUntil(workloadFrom / 2);
    this.#operator.widenRoles(this.#founder);
    if (plan.hasTables) this.#operator.defineTables(this.#founder);
    // The last honest guest arrives later or never, perhaps after its link has been closed.
    for (const who of classroom.honest.slice(0, -1)) this.#callers.follow(tabs.open(who), who);
    tabs.open(classroom.rogue);
    simulator.runUntil(workloadFrom);

    const callAt = (node: NodeId | undefined) => node && this.#callers.call(node);
    this.#repeat(500, () => callAt(prng.pick(simulator.running)));
    this.#repeat(200, () => callAt(prng.pick(classroom.honest.flatMap((who) => tabs.of(who)))));
    this.#repeat(1_500, () => this.#operator.act());
    this.#repeat(2_500, () => tabs.disturb(prng.pick([...classroom.honest, classroom.rogue])!));
    this.#repeat(2_000, () => this.#check());
    this.#rogue.isActive = this.#options.without?.includes("rogue") !== true;
    if (this.#rogue.isActive) this.#repeat(70, () => this.#rogue.act());
    simulator.runUntil(plan.faults.endsAt);
    this.#rogue.isActive = false;
    this.#faults.end();
    this.#versions.end();
  }

  /** Calls `act` at random intervals until the faults end, except while the computer sleeps. */
  #repeat(meanMs: Millis, act: () => void): void {
    const { simulator, plan } = this.#world;
    simulator.after(this.#prng.between(1, 2 * meanMs), () =>
      this.#faults.whenAwake(() => {
        if (simulator.now >= plan.faults.endsAt) return;
        act();
        this.#repeat(meanMs, act);
      }),
    );
  }

  #check(): void {
    checkNoForgeryTookEffect(this.#world.simulator);
    checkLimits(this.#world.simulator);
  }

  #settle(): void {
    const { simulator, plan, tabs, classroom } = this.#world;
    simulator.heal();
    simulator.network.profile = { ...calmNetwork, latencyMs: plan.faults.network.latencyMs };
    simulator.setStorageProfile((profile) => ({ ...profile, commitFailureProbability: 0, readFailureProbability: 0 }));
    for (const node of [...simulator.nodes, ...simulator.lights]) simulator.recover(node);
    this.#versions.upgradeAll();
    // A person that is not revoked can get a new grant. Its tabs must then recover without a reload.
    for (const who of classroom.honest) tabs.logIn(who);
    simulator.runUntil(simulator.now + LATE_MS_MAX - REST_MS);
    this.#waitFor(() => {
      this.#faults.removeLost();
      const { sinceMs, missing } = this.#convergence.rest();
      const restless = sinceMs < REST_MS ? "the ring keeps changing" : undefined;
      return missing ?? this.#versions.outstanding ?? this.#access.lists.unsettled() ?? restless;
    });
    this.#settledMs = simulator.now - plan.faults.endsAt;
    this.#convergence.checkNothingLost();
  }

  #serve(): void {
    const { simulator, plan, tabs, classroom } = this.#world;
    this.#operator.widenRoles(this.#founder);
    this.#waitFor(() => (this.#operator.isWidening ? "a role could not be changed" : this.#access.lists.unsettled()));
    const { persons: revoked } = simulator.accessListOf(this.#founder)!;
    this.#service.check(classroom.honest.flatMap((who) => (revoked.includes(who.person) ? [] : tabs.of(who))));
    this.#waitFor(() => this.#convergence.unsettled());
    this.#convergence.checkNothingLost();
    this.#callers.checkOutbox();
    this.#access.admissions.checkLinksClosed(plan.faults.endsAt);
    this.#check();
  }

  /** Runs until `missing` returns undefined. */
  #waitFor(missing: () => string | undefined): void {
    const { simulator } = this.#world;
    const deadline = simulator.now + SETTLE_MS_MAX;
    for (let why = missing(); why !== undefined; why = missing()) {
      if (simulator.now >= deadline) throw new InvariantViolation("convergence", `after ${SETTLE_MS_MAX} ms, ${why}`);
      simulator.runUntil(simulator.now + 1_000);
    }
  }

  #outcome(failure: SeedOutcome["failure"]): SeedOutcome {
    const { simulator, history, plan } = this.#world;
    return {
      seed: this.#seed,
      failure,
      acknowledged: history.acknowledged,
      lost: failure?.invariant === "no-lost-write" ? 1 : 0,
      nodes: simulator.nodes.length,
      simulatedMs: simulator.now,
      settledMs: this.#settledMs,
      tablesServedMs: undefined,
      events: simulator.steps,
      usedCodec: plan.cluster.usesCodec,
      sometimes: this.#sometimes.counts,
      transcriptHash: this.#trace?.hash,
      timeline: failure === undefined ? [] : (this.#trace?.timelineOf(failure.message) ?? []),
      shape: `${simulator.nodes.length} nodes ${simulator.lightsEver} guests ${describePlan(plan)}`,
      faultClasses: [...plan.faults.classes],
      actions: plan.faults.actions.map(describeFault),
    };
  }
}
