/**
 * Runs one seed of bank transfers on tables that split. The phases are:
 * - faults: callers transfer, read and drop. In some seeds an operator recovers without half of the members
 * - service: the faults end, and every account must be writable. After a recovery, a second bank is judged in full
 * - rest: no lock or unlisted group remains, and all groups are idle
 * - verdict: everything is read once more, and `bank-judge.ts` judges the history
 */

import { Prng } from "../../base/prng.ts";
import { DynamoClient, DynamoNode } from "../../core/dynamo-node.ts";
import type { Effect } from "../../core/protocol/effect.ts";
import type { Millis, NodeId } from "../../core/protocol/identifiers.ts";
import { decodeMessage, encodeMessage } from "../../wire/codec.ts";
import { DurabilityChecker } from "../checkers/durability-checker.ts";
import { type Invariant, InvariantViolation } from "../checkers/invariant.ts";
import { Sometimes } from "../checkers/sometimes.ts";
import { History } from "../clients/client-history.ts";
import { Budget } from "../faults/durability-budget.ts";
import { FaultInjector } from "../faults/fault-injector.ts";
import { describeFault } from "../faults/fault-plan.ts";
import * as recorded from "../older-builds/version-3.js";
import { SeedTrace } from "../seed-trace.ts";
import { type SeedOptions, type SeedOutcome, failureFrom } from "../swarm.ts";
import { Simulator } from "../world/simulator.ts";
import { calmNetwork } from "../world/virtual-network.ts";
import { calmStorage } from "../world/virtual-storage.ts";
import { judgeBank } from "./bank-judge.ts";
import { FeedReader, exportAll, get, query, scan } from "./bank-reads.ts";
import { checkUnrecoveredGroups, loseHalf, recoverIfNeeded } from "./bank-recovery.ts";
import { dropAndCreate, payByCheque, touchAll, transfer } from "./bank-writes.ts";
import { Bank, CASH, type Caller } from "./bank.ts";
import { catalogOf, leadersIn, unrestIn } from "./groups-at-rest.ts";
import { SplitAmbushes } from "./split-ambushes.ts";
import { type SplitPlan, describeSplitPlan, sampleSplitPlan } from "./split-plan.ts";

const SERVED_MS: Millis = 45_000;
/** A leader keeps the snapshot of an abandoned export for 30 s. */
const REST_MS_MAX: Millis = 60_000;
const QUIET_MS: Millis = 3_000;
const SECOND_BANK_MS: Millis = 2_000;
const REQUESTS = [...Array.from({ length: 9 }, () => transfer), payByCheque, get, get, get, get, query, scan];

export class SplitRun {
  readonly #seed: number;
  readonly #plan: SplitPlan;
  readonly #simulator: Simulator;
  readonly #sometimes = new Sometimes();
  readonly #trace: SeedTrace | undefined;
  readonly #bank: Bank;
  readonly #ambushes: SplitAmbushes;
  #feeds: FeedReader[] = [];
  /** When a node last sent a message about tables. */
  #activeAt: Millis = 0;
  #settledMs: Millis | undefined;

  /** A scenario replaces parts of the sampled plan with `fixed`. */
  constructor(seed: number, options: SeedOptions, fixed: Partial<SplitPlan> = {}) {
    const prng = Prng.fromNumber(seed).fork();
    const plan = (this.#plan = { ...sampleSplitPlan(prng.fork(), options), ...fixed });
    this.#seed = seed;
    this.#simulator = new Simulator(prng.uint32(), {
      ...plan.faults,
      // Nodes that have not met yet may each create the tables, which seeds with `--tables` cover.
      network: { ...calmNetwork, latencyMs: plan.faults.network.latencyMs },
      storage: calmStorage,
      ...(plan.cluster.usesCodec && { codec: { encode: encodeMessage, decode: decodeMessage } }),
      batchMs: plan.batchMs,
      makeNode: (own, light) =>
        new (light ? DynamoClient : own.config.protocolMax < 4 ? recorded.DynamoNode : DynamoNode)(own),
      observer: {
        stepped: (node, event, effects) => {
          this.#trace?.onStep(node, event, effects);
          this.#onStep(node, effects);
        },
        told: (what) => this.#trace?.log(what),
      },
    });
    this.#trace = options.trace === true ? new SeedTrace(this.#simulator, options.onLine) : undefined;
    this.#bank = new Bank(this.#simulator, plan, prng.fork(), (what) => this.#sometimes.count(what), "a");
    this.#ambushes = new SplitAmbushes(this.#bank);
  }

  run(): SeedOutcome {
    try {
      this.#runFaults();
      this.#heal();
      const bank = this.#bank.isJudged ? this.#bank : this.#recover();
      this.#serve(bank);
      this.#serve(
        bank,
        bank.insist(() => touchAll(bank)),
      );
      this.#settledMs = this.#simulator.now - this.#plan.faults.endsAt;
      this.#rest();
      const scans = bank.tables.map((table) => bank.insist(() => scan(bank, table)));
      this.#serve(
        bank,
        bank.insist(() => exportAll(bank)),
        ...scans,
        ...this.#feeds.map((feed) => feed.finish()),
      );
      judgeBank(bank.history, true);
      if (bank !== this.#bank) checkUnrecoveredGroups(this.#bank);
      return this.#outcome(undefined);
    } catch (error) {
      const failure = failureFrom(error);
      this.#trace?.fail(failure.message);
      return this.#outcome(failure);
    }
  }

  #onStep(node: NodeId, effects: readonly Effect[]): void {
    this.#ambushes.onStep(node);
    if (effects.some((effect) => effect.kind === "send" && effect.message.kind === "table-message"))
      this.#activeAt = this.#simulator.now;
  }

  #addNodes(): void {
    const simulator = this.#simulator;
    const { servers, tabs, olderTabs, lights, tableVotes, cluster } = this.#plan;
    for (let i = 0; i < servers + tabs + olderTabs; i++) {
      const role = i < servers ? { capacity: 0, zone: "seed", tableVotes } : { zone: `zone-${i}` };
      const config = { ...cluster.config, ...role, ...(i >= servers + tabs && { protocolMax: 3 }) };
      simulator.add({ name: `n${i}`, config, found: i === 0 ? cluster.parameters : undefined, seeds: simulator.nodes });
    }
    for (let i = 0; i < lights; i++)
      simulator.add({ name: `light${i}`, config: cluster.config, seeds: simulator.nodes, light: true });
  }

  #runFaults(): void {
    const bank = this.#bank;
    const { simulator, plan, count } = bank;
    this.#addNodes();
    const buckets = new History(() => false);
    const budget = new Budget(simulator, buckets, new DurabilityChecker(simulator, buckets));
    const faults = new FaultInjector({ simulator, budget, plan: plan.cluster, founder: simulator.nodes[0]!, count });
    faults.schedule(plan.faults.actions);
    simulator.runUntil(plan.cluster.workloadFrom - 500);
    bank.start(bank.insist(() => bank.define(CASH)));
    simulator.runUntil(plan.cluster.workloadFrom);
    simulator.network.profile = plan.faults.network;
    simulator.setStorageProfile(() => plan.faults.storage);
    this.#startCallers(bank, plan.faults.endsAt);
    if (plan.recovery !== undefined) {
      simulator.runUntil(plan.recovery.at);
      judgeBank(bank.history, false);
      loseHalf(bank);
      this.#repeat(bank, plan.faults.endsAt, 2_000, () => recoverIfNeeded(bank));
    }
    simulator.runUntil(plan.faults.endsAt);
    faults.end();
  }

  #startCallers(bank: Bank, until: Millis): void {
    const { plan, prng } = bank;
    for (const table of bank.tables) bank.start(bank.insist(() => bank.define(table)));
    for (let i = 0; i < plan.callers; i++) this.#repeat(bank, until, plan.thinkMsMax, () => prng.pick(REQUESTS)!(bank));
    if (prng.chance(0.5)) this.#repeat(bank, until, 3_000, () => exportAll(bank));
    if (plan.hasDrops) this.#repeat(bank, until, 6_000, () => dropAndCreate(bank));
    // The slow reader's cursor is often several splits old.
    this.#feeds = [400, 5_000].map((pauseMsMax) => {
      const feed = new FeedReader(bank);
      this.#repeat(bank, until, pauseMsMax, () => feed.read());
      return feed;
    });
  }

  #repeat(bank: Bank, until: Millis, pauseMsMax: Millis, act: () => Caller<unknown>): void {
    function* caller(): Caller {
      for (yield* bank.pause(pauseMsMax); bank.simulator.now < until; yield* bank.pause(pauseMsMax)) yield* act();
    }
    bank.start(caller());
  }

  #heal(): void {
    const simulator = this.#simulator;
    const { faults, cluster } = this.#plan;
    this.#bank.hasFaults = false;
    simulator.heal();
    simulator.network.profile = { ...calmNetwork, latencyMs: faults.network.latencyMs };
    simulator.setStorageProfile(() => calmStorage);
    for (const node of simulator.nodes.filter((each) => this.#bank.isOlder(each))) {
      simulator.close(node);
      simulator.reconfigure(node, { ...simulator.configOf(node), protocolMax: cluster.config.protocolMax });
    }
    for (const node of simulator.hosts) simulator.recover(node);
  }

  /** Recovers until no group needs it, and returns a new bank on the same tables. */
  #recover(): Bank {
    const { simulator, plan, prng, count } = this.#bank;
    const bank = new Bank(simulator, plan, prng.fork(), count, "b");
    bank.hasFaults = false;
    // A recovered group can reveal another that the catalog had lost, and that needs a recovery too.
    for (let round = 0; round < 3; round++) {
      simulator.runUntil(simulator.now + 5_000);
      this.#serve(
        bank,
        bank.insist(() => recoverIfNeeded(bank)),
      );
    }
    this.#serve(this.#bank);
    this.#startCallers(bank, simulator.now + SECOND_BANK_MS);
    return bank;
  }

  /** Waits until these callers and all earlier ones have ended. */
  #serve(bank: Bank, ...callers: Caller[]): void {
    for (const caller of callers) bank.start(caller);
    this.#waitFor("served", SERVED_MS, () =>
      bank.callers > 0 ? `callers still wait: ${bank.lastFailure}` : undefined,
    );
  }

  #rest(): void {
    const simulator = this.#simulator;
    this.#waitFor("convergence", REST_MS_MAX, () => unrestIn(simulator));
    const isQuiet = (): boolean => simulator.now - this.#activeAt >= QUIET_MS;
    this.#waitFor("quiet", REST_MS_MAX, () => (isQuiet() ? unrestIn(simulator) : "the groups still send messages"));
    if (!this.#plan.hasDrops && catalogOf(leadersIn(simulator).get(0)!).retired.length > 0)
      this.#sometimes.count("split abandoned");
  }

  #waitFor(invariant: Invariant, msMax: Millis, missing: () => string | undefined): void {
    const simulator = this.#simulator;
    const deadline = simulator.now + msMax;
    for (let why = missing(); why !== undefined; why = missing()) {
      if (simulator.now >= deadline) throw new InvariantViolation(invariant, `after ${msMax} ms, ${why}`);
      simulator.runUntil(simulator.now + 1_000);
    }
  }

  #outcome(failure: SeedOutcome["failure"]): SeedOutcome {
    const { simulator, history, plan } = this.#bank;
    return {
      seed: this.#seed,
      failure,
      acknowledged: [...history.transfers.values()].filter(({ applied }) => applied?.includes(true)).length,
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
      shape: describeSplitPlan(plan),
      faultClasses: [...plan.faults.classes],
      actions: plan.faults.actions.map(describeFault),
    };
  }
}
