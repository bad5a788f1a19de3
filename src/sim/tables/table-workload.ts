/**
 * The workload of ordinary tables, which checks every entry of their Raft group against a model. The phases are:
 * - faults: callers send requests, leaders fail, and in some seeds an operator recovers prematurely
 * - core: if the healthy core has a quorum, it must serve requests by itself
 * - settling: an operator recovers if the quorum is permanently lost
 * - review: callers use the tables with indexes without faults; then every replica's indexes are read in full, before
 *   and after those tables are dropped and created again
 * - rest: all nodes are in one era, all voters have all items, streams have all changes, and the group is idle
 * - failover: the leader fails once more, and if the others have a quorum they must serve within SERVED_MS
 */

import { leftItemsOf } from "./branch-checker.ts";
import { Prng } from "../../base/prng.ts";
import type { Millis, NodeId } from "../../core/dynamo/protocol/identifiers.ts";
import { isDropMarker } from "../../core/tables/plain/drop.ts";
import { votersOf } from "../../core/tables/raft/quorum.ts";
import type { CostModels } from "../checkers/cost-models.ts";
import type { Step } from "../checkers/end-to-end.ts";
import { InvariantViolation } from "../checkers/invariant.ts";
import { type Phase, expectQuiet } from "../phase.ts";
import type { Testbed, Workload } from "../workload.ts";
import type { Simulator } from "../world/simulator.ts";
import { EngineLoader } from "./engine-loader.ts";
import { GroupChecker } from "./group-checker.ts";
import { placeOf } from "./history-judge.ts";
import { SCORE_TABLES } from "./scores-workload.ts";
import { SETTINGS, TableCallers } from "./table-callers.ts";
import { TableFaults, leaderIn } from "./table-faults.ts";
import type { TablePlan } from "./table-plan.ts";
import { type Reply, type Request, tablesOf } from "./table-requests.ts";
import { formatAsk, formatTableResult, outcomeOf } from "./table-transcript.ts";

/** The time allowed from the first attempt to a successful reply, including all retries. */
const SERVED_MS: Millis = 10_000;
const RETRY_MS: Millis = 100;
const REST_MS_MAX: Millis = 60_000;
/** After the faults, the callers send this many more requests, unless that takes too long. */
const BUSY_REQUESTS = 200;
const BUSY_MS_MAX: Millis = 6_000;
const QUIET_MS: Millis = 5_000;
/** A snapshot has been transferred and stored if no page of it was sent for this long. */
const SNAPSHOT_PAUSE_MS: Millis = 2_000;
/** After this long without a fault, an operator's plan must be right about whether a recovery is needed. */
const CALM_MS: Millis = 20_000;

export class TableWorkload implements Workload {
  /** The highest latency among the requests that had to be served. */
  servedMsMax: Millis = 0;
  readonly #testbed: Testbed;
  readonly #simulator: Simulator;
  readonly #costs: CostModels;
  readonly #plan: TablePlan;
  readonly #prng: Prng;
  readonly #count: (what: string) => void;
  readonly #checker: GroupChecker;
  readonly #callers: TableCallers;
  readonly #faults: TableFaults;
  readonly #loader: EngineLoader;
  readonly #isShared: boolean;
  readonly #started = new Set<NodeId>();
  /** When the faults ended; Infinity until then. */
  #healedAt: Millis = Infinity;
  #isOperating = false;
  /** The number of requests that must be served and are still waiting. */
  #owed = 0;

  /** The model ignores `otherTables`, which other workloads use. Set `othersRecover` if they plan a recovery. */
  constructor(testbed: Testbed, plan: TablePlan, otherTables: readonly string[], othersRecover: boolean) {
    const { simulator, injector, count } = testbed;
    const prng = Prng.fromNumber(plan.seed);
    this.#testbed = testbed;
    this.#isShared = otherTables.length > 0;
    this.#simulator = simulator;
    this.#costs = testbed.costs;
    this.#plan = plan;
    this.#prng = prng;
    this.#count = count;
    this.#checker = new GroupChecker(simulator, count, otherTables);
    // Other workloads would export and restore a stream.
    const hasStream = plan.hasStream && !this.#isShared;
    const callers = (this.#callers = new TableCallers(simulator, { ...plan, hasStream }, prng.fork(), count));
    callers.mayReuseIds = !plan.hasRashOperator && !othersRecover && testbed.plan.restoresTables !== true;
    this.#faults = new TableFaults({ simulator, injector, callers, plan, prng: prng.fork(), count });
    this.#loader = new EngineLoader(simulator, this.#faults.loading);
  }

  get shape(): readonly string[] {
    return [this.#plan.hasLease ? "tables" : "tables without leases"];
  }

  get faultClasses(): readonly string[] {
    return [...this.#plan.classes];
  }

  onTablesRestored(node: NodeId): void {
    this.#checker.onRestored(node);
  }

  onBatch(events: number): void {
    this.#checker.onBatch(events);
  }

  onStep({ node, event, effects }: Step): void {
    this.#checker.onStep(node, event, effects);
    this.#loader.onStep(node);
    if (this.#checker.unfinishedDropsAt(node).length > 0) this.#faults.onPartOfDrop();
    if (!this.#started.has(node)) {
      this.#started.add(node);
      if (this.#checker.tree.committed.size > 0 && !this.#simulator.isLight(node))
        this.#count("table joined after the tables");
    }
    for (const effect of effects)
      if (effect.kind === "note" && effect.note.what === "table") this.#faults.onChange(node, effect.note.change);
  }

  start(): void {
    this.#callers.start();
    this.#faults.start();
  }

  *runFaults(): Phase {
    const { injector, plan } = this.#testbed;
    for (let at = 1_000; at < plan.faults.endsAt; at += 1_000) {
      yield at;
      if (at > injector.asleepUntil && this.#plan.hasRashOperator && this.#prng.chance(0.3)) this.#operate();
    }
  }

  endFaults(): void {
    this.#faults.end();
    this.#callers.stop();
  }

  onCore(core: readonly NodeId[]): void {
    const nodes = this.#callers.members.filter((node) => core.includes(node));
    // Replicas of two branches may turn out to have no quorum once they compare their histories.
    if (!this.#checker.mayBranch() && this.#hasMajority(nodes)) this.#assertService(nodes, "in the healthy core");
  }

  /** Recovers the tables if necessary, because a voter cannot leave the cluster until there is a leader. */
  repair(): void {
    const { now } = this.#simulator;
    this.#healedAt = Math.min(this.#healedAt, now);
    if (now - this.#healedAt < CALM_MS || this.#hasMajority(this.#callers.members)) return;
    if (this.#checker.tree.committed.size > 0) this.#operate();
  }

  /** Describes the work that keeps the cluster from being idle. A large snapshot can outlast the buckets' repairs. */
  get outstanding(): string | undefined {
    const isSending = this.#simulator.now - this.#checker.snapshotSentAt < SNAPSHOT_PAUSE_MS;
    return isSending ? "a snapshot of the tables is still being sent" : undefined;
  }

  *recover(): Phase {
    if (this.#isShared) yield* this.#awaitMajority();
  }

  *check(): Phase {
    const simulator = this.#simulator;
    if (this.#callers.members.length === 0) return;
    yield* this.#awaitMajority();
    if (this.#plan.scoresShare > 0) yield* this.#review();
    const node = this.#prng.pick(this.#callers.members)!;
    for (const table of Object.keys(SETTINGS)) this.#assertServed(node, this.#callers.define(table), "at rest");
    yield* this.#awaitService();
    yield* this.#checkStreams();
    yield* this.#checkRest();
    const checker = this.#checker;
    yield* expectQuiet(this.#costs, "idle-tables", function* () {
      const { activity } = checker;
      yield simulator.now + QUIET_MS;
      return checker.activity > activity ? "the table group sends messages or writes without a request" : undefined;
    });
    yield* this.#checkFailover();
  }

  // The operator

  #operate(): void {
    if (this.#isOperating) return;
    this.#isOperating = true;
    const callers = this.#callers;
    const node = this.#prng.pick(callers.members);
    callers.ask(node, { kind: "plan-recovery" }, 5_000, (result) => {
      if (result?.outcome !== "plan" || !result.plan.isNeeded) return void (this.#isOperating = false);
      callers.ask(node, { kind: "recover", plan: result.plan }, 5_000, () => (this.#isOperating = false));
    });
  }

  /** Whether these nodes could elect one of themselves, in the latest era that any of them knows. */
  #hasMajority(nodes: readonly NodeId[]): boolean {
    const { ballots } = this.#checker;
    const all = new Map(nodes.map((node) => [node, ballots.inMemory(node)]));
    const era = [...all.values()].reduce((latest, ballot) => (ballot.era > latest ? ballot.era : latest), "");
    return this.#checker.mayBranch(era) ? ballots.canElect(era, nodes) : ballots.electable(era, all).length > 0;
  }

  /**
   * Waits for a quorum, recovering if necessary. If there is no era yet, the first request bootstraps one, unless that
   * needs a lost member.
   */
  *#awaitMajority(): Phase {
    const simulator = this.#simulator;
    const until = simulator.now + REST_MS_MAX;
    // Only a leader compares branches, and only a request triggers an election.
    for (let rounds = this.#checker.mayBranch() ? 2 : 0; rounds-- > 0 || !this.#hasMajority(this.#callers.members);) {
      if (simulator.now > until)
        throw new InvariantViolation("recovery", "recovery did not restore a majority in time");
      this.#callers.ask(this.#prng.pick(this.#callers.members), this.#callers.get(), 2_000, () => this.#operate());
      yield simulator.now + 5_000;
    }
  }

  // Service

  #assertService(nodes: readonly NodeId[], where: string): void {
    const { scores } = this.#callers;
    const typed = this.#plan.scoresShare > 0 ? scores.scans("+scores", false).slice(-1) : [];
    for (const ask of [this.#callers.add(), this.#callers.get(), ...typed])
      this.#assertServed(this.#prng.pick(nodes)!, ask, where);
  }

  #assertServed(node: NodeId, ask: Request, where: string): void {
    const simulator = this.#simulator;
    const from = simulator.now;
    let last: Reply | undefined;
    let isServed = false;
    const attempt = (): void =>
      this.#callers.ask(node, ask, SERVED_MS, (result) => {
        // A member that was leaving may have departed by now.
        isServed = isAnswer(ask, result) || simulator.stateOf(node) === "wiped";
        last = result;
        // The write's `since` is too old. A new write uses the index from this reply.
        if (result?.outcome === "failed" && result.failure.code === "forgotten" && "since" in ask)
          ask = { ...ask, operation: this.#callers.operation(), since: result.failure.index } as Request;
        if (!isServed) return simulator.after(RETRY_MS, attempt);
        this.#owed--;
        this.servedMsMax = Math.max(this.servedMsMax, simulator.now - from);
        this.#count(`table served ${where}`);
      });
    this.#owed++;
    attempt();
    simulator.after(SERVED_MS, () => {
      if (isServed) return;
      const told = formatTableResult(last, (each) => simulator.nameOf(each));
      const what = `${formatAsk(ask)} at ${simulator.nameOf(node)}`;
      throw new InvariantViolation("served", `${what} was not served within ${SERVED_MS} ms ${where}: ${told}`);
    });
  }

  *#awaitService(): Phase {
    while (this.#owed > 0) yield this.#simulator.now + RETRY_MS;
  }

  *#checkFailover(): Phase {
    const simulator = this.#simulator;
    const leader = leaderIn(simulator)!;
    const others = this.#callers.members.filter((node) => node !== leader);
    if (!this.#hasMajority(others)) return;
    // Renew the lease first, so that the next leader has to wait as long as possible.
    this.#assertServed(leader, this.#callers.get(), "at rest");
    yield* this.#awaitService();
    this.#prng.pick([
      () => simulator.crash(leader),
      () => simulator.closeInOrder(leader),
      () => simulator.partition([[leader]]),
      () => simulator.sleep(leader, 2 * SERVED_MS),
    ])!();
    this.#assertService(others, "after the leader's end");
    yield* this.#awaitService();
  }

  /** Callers rarely reach a quorum in some seeds, and never read every replica's indexes in full. */
  *#review(): Phase {
    const simulator = this.#simulator;
    const { scores, members } = this.#callers;
    const node = this.#prng.pick(members)!;
    // The first request may have to wait for an election.
    this.#assertServed(node, this.#callers.get(), "at rest");
    yield* this.#awaitService();
    this.#callers.resume();
    const [enough, until] = [this.#callers.sent + BUSY_REQUESTS, simulator.now + BUSY_MS_MAX];
    while (this.#callers.sent < enough && simulator.now < until) yield simulator.now + RETRY_MS;
    this.#callers.stop();
    while (this.#callers.unfinished > 0) yield simulator.now + RETRY_MS;
    const scanAll = (table: string): void => {
      for (const member of members.filter((each) => simulator.tablesOf(each)?.group?.replica.log.hasRows === true))
        for (const scan of scores.scans(table, true)) this.#assertServed(member, scan, "at rest");
    };
    const steps = [
      (table: string) => this.#assertServed(node, scores.define(table, false), "at rest"),
      (table: string) => this.#assertServed(node, scores.fill(table), "at rest"),
      scanAll,
      (table: string) => this.#assertServed(node, scores.drop(table), "at rest"),
    ];
    for (const step of [...steps, ...steps.slice(0, -1)]) {
      SCORE_TABLES.forEach((table) => step(table));
      yield* this.#awaitService();
    }
  }

  // Rest

  *#checkStreams(): Phase {
    const simulator = this.#simulator;
    const callers = this.#callers;
    const until = simulator.now + REST_MS_MAX;
    for (const table of [...callers.cursors.keys()]) {
      const { era, log } = simulator.tablesOf(this.#prng.pick(callers.members)!)!.group!.replica;
      const committed = log.commitIndex;
      const isAtEnd = (cursor = ""): boolean => placeOf(cursor).era === era && placeOf(cursor).index > committed;
      while (!isAtEnd(callers.cursors.get(table))) {
        if (simulator.now > until) throw new InvariantViolation("changes", `the changes of ${table} do not arrive`);
        let isAnswered = false;
        callers.askForChanges(this.#prng.pick(callers.members), table, () => (isAnswered = true));
        while (!isAnswered) yield simulator.now + RETRY_MS;
      }
    }
  }

  *#checkRest(): Phase {
    const simulator = this.#simulator;
    const until = simulator.now + REST_MS_MAX;
    // A replica whose `dismiss` was lost notices that when it serves a read.
    for (const node of this.#callers.members) this.#callers.ask(node, this.#callers.get(true), SERVED_MS, () => {});
    // Require two quiet checks in a row, because a message may be in flight to an idle group.
    for (let activity = -1; ; yield simulator.now + 1_000) {
      const missing = this.#unrest() ?? (activity === this.#checker.activity ? undefined : "the group is busy");
      if (missing === undefined) break;
      if (simulator.now > until) throw new InvariantViolation("convergence", `after ${REST_MS_MAX} ms ${missing}`);
      activity = this.#checker.activity;
    }
    for (const node of this.#callers.members) {
      const { replica } = simulator.tablesOf(node)!.group!;
      if (!replica.log.hasRows) continue;
      if (replica.log.rows.all().some(isDropMarker))
        throw new InvariantViolation("dropped", `${simulator.nameOf(node)} is idle, but has not finished a drop`);
      const leaders = simulator.tablesOf(leaderIn(simulator)!)!.group!.replica.log.rows.all();
      if (!this.#checker.mayBranch(replica.era)) this.#checker.checkRows(node, replica);
      else if (JSON.stringify(replica.log.rows.all()) !== JSON.stringify(leaders))
        throw new InvariantViolation("convergence", `the rows of ${simulator.nameOf(node)} differ from the leader's`);
    }
  }

  /** Describes why the group has not converged yet; undefined if it has. */
  #unrest(): string | undefined {
    const simulator = this.#simulator;
    const leader = leaderIn(simulator);
    if (leader === undefined) return "the tables have no leader";
    const { era, log } = simulator.tablesOf(leader)!.group!.replica;
    if (!log.hasRows) return "the leader is a log replica";
    const { members } = this.#callers;
    const gone = votersOf(log.config).find((seat) => !members.includes(seat));
    if (gone !== undefined) return `${simulator.nameOf(gone)} is gone but is still a voter`;
    for (const node of members) {
      const name = simulator.nameOf(node);
      const group = simulator.tablesOf(node)?.group;
      if (group?.replica.era !== era) return `${name} is not in the leader's era`;
      const { replica, view } = group;
      if (replica.isDoubtful) return `the disk of ${name} is still untrusted`;
      if (leftItemsOf(replica).length > 0) return `${name} has not submitted its left-behind items`;
      if (replica.log.isLogOnly && replica.host.isLogOnly !== true) return `${name} is still a log replica`;
      if (view?.isAsleep !== true) return `the group is not idle at ${name}`;
      if ((replica.log.hasRows || votersOf(log.config).includes(node)) && replica.log.commitIndex !== log.last.index)
        return `${name} has committed ${replica.log.commitIndex} of ${log.last.index} entries`;
    }
    return undefined;
  }
}

/** Whether a leader or replica has evaluated the request. */
function isAnswer(ask: Request, reply: Reply | undefined): boolean {
  const outcome = outcomeOf(reply);
  if (["written", "read", "no-table", "bare"].includes(outcome)) return true;
  return tablesOf(ask).some((table) => SCORE_TABLES.includes(table)) && outcome === "invalid";
}
