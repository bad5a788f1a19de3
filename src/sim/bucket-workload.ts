/**
 * The workload of buckets: clients that get and put, followers, exports, and changes of buckets and of the load
 * balance. After the faults, a healthy core must serve them on its own (`healthy-core.ts`), and the settled cluster
 * must pass the checks of `settled-cluster.ts`.
 */

import { Prng } from "../base/prng.ts";
import type { Note } from "../core/dynamo/protocol/note.ts";
import type { Key, Millis, NodeId } from "../core/dynamo/protocol/identifiers.ts";
import { partitionOf, positionOf, recordAddress } from "../core/dynamo/ring/address.ts";
import { ringOf } from "../core/dynamo/ring/ring.ts";
import type { Step } from "./checkers/end-to-end.ts";
import { Callers } from "./clients/bucket-callers.ts";
import { BucketChanges } from "./clients/bucket-changes.ts";
import { RebalancingOperator } from "./clients/rebalancing-operator.ts";
import { HealthyCore } from "./faults/healthy-core.ts";
import { type Phase, waitFor } from "./phase.ts";
import { SeedCheckers } from "./seed-checkers.ts";
import { type BucketPlan, LOAD_SEED } from "./seed-plan.ts";
import { SettledCluster } from "./settled-cluster.ts";
import type { Testbed, Workload } from "./workload.ts";

/** Triggered faults have their own random generator, so they do not affect the rest of a seed. */
const AMBUSHES = 0x0a_3b_0537;
const TABLES_IDLE_MS: Millis = 3_000;
const TABLES_BUSY_MS_MAX: Millis = 60_000;

export class BucketWorkload implements Workload {
  readonly #testbed: Testbed;
  readonly #plan: BucketPlan;
  readonly #checkers: SeedCheckers;
  readonly #ambushes: Prng;
  readonly #callers: Callers;
  /** Undefined if buckets are not changed. */
  readonly #buckets: BucketChanges | undefined;
  /** Undefined in a seed without load balancing. */
  readonly #loadOperator: RebalancingOperator | undefined;
  readonly #core: HealthyCore;
  #tablesStoredAt: Millis = -Infinity;

  constructor(testbed: Testbed, plan: BucketPlan) {
    const { seed, simulator, prng, ledger, count } = testbed;
    const { cluster, faults, lights, foundsAgain } = testbed.plan;
    const { config, parameters } = cluster;
    const checkers = new SeedCheckers(testbed);
    this.#testbed = testbed;
    this.#plan = plan;
    this.#checkers = checkers;
    this.#ambushes = Prng.fromNumber(seed ^ AMBUSHES);
    if (config.loadFromPerSecond < Infinity)
      this.#loadOperator = new RebalancingOperator(simulator, Prng.fromNumber(seed ^ LOAD_SEED).fork(), count);
    this.#callers = new Callers(simulator, ledger.history, ledger, prng.fork(), plan.requests, {
      parameters,
      timerLatenessMs: faults.timerLatenessMs,
      lightShare: lights.share,
      keptBuckets: Object.keys(config.history),
      foundedApart: foundsAgain !== undefined,
      wholeSince: () => checkers.dormancy.wholeSince,
    });
    this.#core = new HealthyCore({
      simulator,
      history: ledger.history,
      callers: this.#callers,
      plan: cluster,
      latencyMs: faults.network.latencyMs,
      prng: prng.fork(),
      checkPlacement: () => {
        checkers.throttling.check();
        checkers.placement.check();
      },
      onServing: testbed.announceCore,
      unhealthy: config.dormantAfterMs === undefined ? undefined : (core) => checkers.dormancy.unhealthy(core),
    });
    const buckets = prng.fork();
    if (plan.requests.leavesPolicyToBuckets) this.#buckets = new BucketChanges(simulator, buckets, parameters);
  }

  start(): void {
    this.#callers.start();
  }

  *runFaults(): Phase {
    const { injector, plan, leavesOut } = this.#testbed;
    const [{ workloadFrom }, { endsAt }] = [plan.cluster, plan.faults];
    this.#buckets?.schedule(workloadFrom, endsAt);
    this.#loadOperator?.schedule(workloadFrom, endsAt);
    if (this.#plan.founderAway !== undefined) injector.moveFounderAway(this.#plan.founderAway);
    if (!leavesOut("exports")) this.#checkers.backups.schedule(workloadFrom, endsAt);
    if (!leavesOut("followers")) this.#checkers.followers.schedule(workloadFrom, endsAt);
    for (let at = 1_000; at < endsAt; at += 1_000) {
      yield at;
      this.#checkers.check();
    }
  }

  *beforeHealing(): Phase {
    const { sometimes, leavesOut } = this.#testbed;
    if (!leavesOut("core") && (yield* this.#core.run())) {
      sometimes.reached("core served alone");
      if (this.#checkers.dormancy.wholeSince === Infinity) sometimes.reached("went on without the absent");
    }
    this.#checkers.statistics.check();
    this.#callers.stop();
  }

  onSettling(): void {
    this.#checkers.check();
  }

  get outstanding(): string | undefined {
    return this.#checkers.copies.astray() ?? (this.#callers.unfinished > 0 ? "requests are unfinished" : undefined);
  }

  *check(): Phase {
    const { simulator, ledger, injector, plan, prng, sometimes, leavesOut } = this.#testbed;
    // The cluster is about to be checked for idleness, and another workload may just have used tables.
    yield* waitFor(simulator, "quiet", TABLES_BUSY_MS_MAX, () =>
      simulator.now - this.#tablesStoredAt < TABLES_IDLE_MS ? "the tables still write to disk" : undefined,
    );
    yield* new SettledCluster({
      simulator,
      ledger,
      checkers: this.#checkers,
      faultInjector: injector,
      callers: this.#callers,
      buckets: this.#buckets,
      plan: plan.cluster,
      timerLatenessMs: plan.faults.timerLatenessMs,
      prng,
      sometimes,
      exports: !leavesOut("exports"),
    }).check();
  }

  onStep(step: Step): void {
    const { simulator, sometimes } = this.#testbed;
    const { node, made } = step;
    for (const effect of made) {
      if (effect.kind === "note") this.#onNote(node, effect.note);
      else if (effect.kind === "store" && effect.writes[0]?.store === "table") this.#tablesStoredAt = simulator.now;
      else if (effect.kind === "answer" && effect.what.kind === "reply" && effect.what.result.outcome !== "failed")
        if (simulator.isLight(node)) sometimes.reached("light client answered");
    }
    this.#checkers.onStep(step);
    this.#loadOperator?.onStep(node, made);
  }

  onApplied(...change: Parameters<SeedCheckers["onApplied"]>): void {
    this.#checkers.onApplied(...change);
  }

  onMembersRemoved(): void {
    this.#checkers.placement.forgetPeace();
  }

  onOldDisk(): void {
    this.#checkers.placement.forgetPeace();
    this.#buckets?.forgetPromises();
    this.#callers.onOldDisk();
  }

  onOver(): void {
    const { sometimes } = this.#testbed;
    const { counts } = this.#callers;
    for (const [name, count] of Object.entries(counts)) sometimes.count(`calls ${name}`, count);
    if (this.#checkers.throttling.waits > 0) sometimes.reached("background work waited");
    sometimes.count("put failed", counts.putsFailed);
    sometimes.count("get failed", counts.getsFailed);
    sometimes.count("retry after a failure", counts.retries);
    sometimes.count("call abandoned", counts.abandoned);
    sometimes.count("stale read", counts.staleReads);
  }

  /** Starts the faults triggered by this trace event, and counts rare events that only a global view can detect. */
  #onNote(node: NodeId, note: Note): void {
    const { injector, plan, sometimes } = this.#testbed;
    const { ambush } = this.#plan;
    const { placement } = plan.cluster.parameters;
    if (note.what === ambush?.what && this.#ambushes.chance(ambush.chance))
      injector.ambush(node, ambush, this.#ambushes);
    if (note.what === "minted" && note.fresh) this.#onFreshActor(node, note.key);
    else if (note.what === "hint-delivered") this.#onHintDelivered(node, note.key, note.target);
    else if (note.what === "partition-dropped" && placement !== 3)
      sometimes.reached(`partition dropped in placement ${placement}`);
  }

  #onFreshActor(node: NodeId, key: Key): void {
    const { simulator, sometimes } = this.#testbed;
    if (simulator.diskOf(node).get("records", recordAddress(key, positionOf(key))) !== undefined)
      sometimes.reached("actor renewed");
  }

  #onHintDelivered(node: NodeId, key: Key, target: NodeId): void {
    const { simulator, sometimes } = this.#testbed;
    const view = simulator.inspect(node)?.view;
    if (view === undefined) return;
    const partition = partitionOf(positionOf(key), view.claims.length);
    if (!ringOf(view).owns(target, partition)) sometimes.reached("hint re-routed");
  }
}
