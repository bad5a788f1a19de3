/**
 * Observes every step of the tables' group, and passes requests and results to the history checker. It checks:
 * - `one-leader`: each term of an era has one leader; a member that knows a group's founder bootstraps no other group
 * - `committed-stays`: a new leader has every entry that earlier leaders committed
 * - `durable-before-ack`: a vote is flushed before it is sent, and an entry is flushed by a quorum before it commits
 * - `seats-meet`: quorums intersect, so no node that lacks a committed entry could win, even after a power failure
 * - `expiry`: a single clock that is ahead deletes nothing, and no strong read shows an item expired by all clocks
 * - `once`: a retry of DynamoDB's write gets the first reply, unless its entry has been compacted
 * - `read-your-writes`: no replica serves a read that asks for a later log index than its own
 * - `recovery`: a new era loses no more than its plan announced
 *
 * Once a disk has been restored with older rows of an era, that era may branch, which no consensus protocol can
 * prevent. Only `branch-checker.ts` checks it from then on. Eras that begin later are checked in full again.
 */

import type { Note } from "../../core/dynamo/protocol/note.ts";
import type { Effect } from "../../core/protocol/effect.ts";
import type { NodeEvent } from "../../core/protocol/event.ts";
import type { Millis, NodeId } from "../../core/dynamo/protocol/identifiers.ts";
import { isGone } from "../../core/dynamo/membership/membership.ts";
import type { GroupMessage } from "../../core/tables/group-message.ts";
import { votersOf } from "../../core/tables/raft/quorum.ts";
import type { Replica } from "../../core/tables/raft/replica.ts";
import type { Rows } from "../../core/tables/rows/rows.ts";
import type { RecoveryPlan, TableRequest, TableResult } from "../../core/tables/table-request.ts";
import { InvariantViolation } from "../checkers/invariant.ts";
import type { Simulator } from "../world/simulator.ts";
import { Ballots, isMajority } from "./ballots.ts";
import { BranchChecker } from "./branch-checker.ts";
import { Bumps } from "./bumps.ts";
import { type Call, HistoryChecker, momentAt, placeOf } from "./history-judge.ts";
import { LogReplicaChecker } from "./log-replica-checker.ts";
import { LogTree, type Logged, contains, placeText } from "./log-tree.ts";
import { OtherTables } from "./other-tables.ts";
import { pointsOf } from "./reply-points.ts";
import { differenceOf, stateOf } from "./stored-state.ts";
import { type ModelItem, type ModelState, find, nameOfItem } from "./table-model.ts";
import type { Reply } from "./table-requests.ts";
import { formatAsk } from "./table-transcript.ts";
import { replyOf } from "./typed-replies.ts";
import { requestOf } from "./typed-requests.ts";
import { StreamChecker } from "./typed-stream-checker.ts";
import { isTyped } from "./typed-values.ts";

/** A tolerance, because a leader knows its voters' clocks only from their last replies. */
const CLOCK_SLACK_MS: Millis = 10_000;

const BEGINNINGS = ["founded", "recovered"];

/** The state of a replica after its last step. */
interface Seen {
  readonly era: string;
  readonly rows: Rows;
  readonly hasRows: boolean;
  readonly last: Logged;
  readonly committed: number;
}

export class GroupChecker {
  readonly #history = new HistoryChecker();
  readonly #others: OtherTables;
  readonly #streams: StreamChecker;
  readonly tree: LogTree;
  readonly ballots: Ballots;
  /** The number of table messages and transactions so far. */
  activity = 0;
  /** The replies that a leader's greeting may still get, each as sender, receiver and topic. */
  readonly #greetingReplies = new Set<string>();
  /** When a page of a snapshot was last sent. */
  snapshotSentAt: Millis = -Infinity;
  readonly #simulator: Simulator;
  readonly #count: (what: string) => void;
  readonly #calls = new Map<string, Call & { readonly at: Millis; readonly sent: TableRequest }>();
  /** The requests of other workloads that have no answer yet. */
  readonly #callsOfOthers = new Set<string>();
  /** The first reply to each of DynamoDB's writes, by era, index and operation id. */
  readonly #replies = new Map<string, string>();
  /** The last index that any replica has compacted out of its log. */
  #compacted = 0;
  readonly #seen = new Map<NodeId, Seen>();
  readonly #leaders = new Map<string, NodeId>();
  /** The era that was bootstrapped last, keyed by the members that its founder knew. */
  readonly #bootstrapped = new Map<string, string>();
  /** For each bootstrapped era, the nodes that had joined by then in their own view, but not in the founder's. */
  readonly #joining = new Map<string, readonly NodeId[]>();
  readonly bumps = new Bumps();
  /** When each replica was last seen with a failing disk. */
  readonly #failingAt = new Map<NodeId, Millis>();
  /** The terms that a sole voter has won on a failing disk, since its last start. */
  #unstored: { readonly node: NodeId; readonly era: string; readonly term: number }[] = [];
  readonly #logReplicas: LogReplicaChecker;
  readonly #branches = new BranchChecker();
  /** The eras in which a disk was rolled back and lost rows. */
  readonly #restored = new Set<string>();
  /** The recovery plans that operators have committed. */
  readonly #plans: RecoveryPlan[] = [];
  readonly #commits = new Map<Logged, { readonly at: Millis; readonly term: number }>();
  /** The range of each wall clock's offset from virtual time so far. */
  readonly #skews = new Map<NodeId, { readonly least: Millis; readonly most: Millis }>();
  /** The number of events left in the current batch, and the effects of those already seen. */
  #batched = 0;
  #effects: Effect[] = [];
  readonly #events: NodeEvent[] = [];

  /** `otherTables` are those of other workloads. */
  constructor(simulator: Simulator, count: (what: string) => void, otherTables: readonly string[] = []) {
    this.#others = new OtherTables(otherTables);
    this.tree = new LogTree(this.#history, this.#others);
    this.#streams = new StreamChecker(this.tree, count);
    this.#simulator = simulator;
    this.#count = count;
    this.ballots = new Ballots(simulator, this.tree);
    this.#logReplicas = new LogReplicaChecker(simulator, this.ballots, count);
  }

  /** Whether the era may have several histories. Without an argument, whether any era may. */
  mayBranch(era?: string): boolean {
    return era === undefined ? this.#restored.size > 0 : this.#restored.has(era);
  }

  /** Call this when the node's disk, including its table rows, has been replaced by an older one. */
  onRestored(node: NodeId): void {
    const { era: since } = this.ballots.flushed(node);
    for (const era of this.tree.committed.keys()) if (era >= since) this.#restored.add(era);
    // The node may also have forgotten the promise that it gave for the bootstrap.
    if (since === "") this.#restored.add("");
  }

  onBatch(events: number): void {
    this.#batched = events - 1;
  }

  onStep(node: NodeId, event: NodeEvent, made: readonly Effect[]): void {
    const simulator = this.#simulator;
    const own = this.#others.exist ? made.filter((effect) => !isNoteOfPartition(effect)) : made;
    if (event.kind === "client-table" && this.#others.isAskedBy(event.ask))
      this.#callsOfOthers.add(`${node} ${event.request}`);
    else if (event.kind === "client-table") {
      const { ask, request } = event;
      const asked = requestOf(this.bumps.inAsk(ask));
      const call = this.#history.begin(asked, `#${request} (${formatAsk(asked)}) at ${simulator.nameOf(node)}`);
      this.#calls.set(`${node} ${request}`, { ...call, at: simulator.now, sent: ask });
      if (ask.kind === "recover")
        this.#plans.push(...(ask.plan.groups?.filter(({ group }) => group === 0) ?? [ask.plan]));
    }
    this.#events.push(event);
    // The node's memory already reflects the whole batch, so check only after the batch's last event.
    if (this.#batched-- > 0) return void this.#effects.push(...own);
    const effects = this.#effects.length === 0 ? own : [...this.#effects.splice(0), ...own];
    const events = this.#events.splice(0);
    this.#logReplicas.onStep(node, events, effects, this.mayBranch());
    if (event.kind === "started") this.#forgetUnstored(node);
    const replica = simulator.tablesOf(node)?.group?.replica;
    if (replica !== undefined) {
      this.#noteClock(node);
      if (replica.disk.isFailing) this.#failingAt.set(node, simulator.now);
      this.#compacted = Math.max(this.#compacted, replica.log.base.index);
      for (const effect of effects) if (effect.kind === "note") this.#onEra(node, replica, effect.note);
      if (effects.some((effect) => effect.kind === "note" && effect.note.what === "table"))
        this.bumps.read(replica.log);
      this.#readLog(node, replica);
      const hasBegunEra = effects.some(
        (effect) => effect.kind === "note" && effect.note.what === "table" && BEGINNINGS.includes(effect.note.change),
      );
      this.#branches.onStep(node, this.#name(node), replica, hasBegunEra, () => events.flatMap(eraOfMain));
    }
    for (const effect of effects)
      if (effect.kind === "note" && effect.note.what === "table") this.#onNote(node, replica!, effect.note);
      else if (effect.kind === "store" && effect.writes[0]?.store === "table") this.activity++;
      else if (effect.kind === "answer" && effect.what.kind === "table-result")
        this.#onAnswer(node, effect.request, this.bumps.inResult(effect.what.result));
      else if (effect.kind === "send" && effect.message.kind === "table-message") {
        const { topic, text } = effect.message;
        if (!this.#isGreeting(node, effect.to, topic, effects)) this.activity++;
        if (topic === "copy") this.snapshotSentAt = simulator.now;
        if (topic === "vote" || topic === "vote-reply") this.#onVote(node, effect.to, JSON.parse(text) as GroupMessage);
      }
  }

  /**
   * A large ring opens and closes links even while it is idle, and the two ends then greet each other again. They send
   * their status, and a leader checks its follower's log once.
   */
  #isGreeting(node: NodeId, peer: NodeId, topic: string, effects: readonly Effect[]): boolean {
    if ((topic !== "news" && topic !== "append") || !this.#hasNewPath(node, peer, effects))
      return this.#greetingReplies.delete(`${node} ${peer} ${topic}`);
    if (topic === "append") this.#greetingReplies.add(`${peer} ${node} append-reply`).add(`${peer} ${node} news`);
    return true;
  }

  #hasNewPath(node: NodeId, peer: NodeId, effects: readonly Effect[]): boolean {
    const isOfLink = (note: Note): boolean =>
      (note.what === "peer-up" || note.what === "peer-down") && note.peer === peer;
    if (!effects.some((effect) => effect.kind === "note" && isOfLink(effect.note))) return false;
    return (this.#simulator.inspect(node)?.sizes["liveness"] ?? 0) > 0;
  }

  /** The tables whose drop has begun in the node's log, but not ended. */
  unfinishedDropsAt(node: NodeId): string[] {
    return [...(this.#seen.get(node)?.last.drops.keys() ?? [])];
  }

  /** Compares all rows of this replica with the model. */
  checkRows(node: NodeId, { era, log }: Replica): void {
    const { state } = momentAt(this.tree.committed.get(era), log.commitIndex)!;
    const difference = differenceOf(this.#others.hideIn(log.rows.all()), state);
    if (difference !== undefined)
      throw new InvariantViolation("same-log", `after entry ${log.commitIndex}, ${this.#name(node)} has ${difference}`);
  }

  /** A term that never reached its leader's disk may be used again, provided that no other node has heard of it. */
  #forgetUnstored(started: NodeId): void {
    for (const { node, era, term } of this.#unstored) {
      const stored = this.ballots.flushed(node);
      if (node !== started || stored.isVoid || stored.era !== era || stored.term >= term) continue;
      const hasEntry = (other: NodeId): boolean => {
        const ballot = this.ballots.inMemory(other);
        return other !== node && ballot.era === era && ballot.last.term >= term;
      };
      if (this.#simulator.nodes.some(hasEntry)) continue;
      this.#leaders.delete(`${era} ${term}`);
      this.tree.forgetTerm(era, term);
    }
    this.#unstored = this.#unstored.filter(({ node }) => node !== started);
  }

  #readLog(node: NodeId, replica: Replica): void {
    const { era, log } = replica;
    if (!log.takesEntries || replica.isDoubtful || this.mayBranch(era)) return void this.#seen.delete(node);
    const seen = this.#seen.get(node);
    const { rows, commitIndex: committed, last: place } = log;
    const isSame = seen?.rows === rows && seen.last.index === place.index && seen.last.term === place.term;
    if (isSame && seen.committed === committed) return;
    const { now } = this.#simulator;
    for (const made of this.tree.read(replica, this.#name(node), now))
      if (made.operation === undefined) for (const change of made.changes) this.#checkExpiry(node, made, change);
    const last = this.tree.at(era, place)!;
    this.#seen.set(node, { era, rows, hasRows: log.hasRows, last, committed });
    const fresh = this.tree.commit(era, momentAt(last, committed)!, this.#name(node));
    for (const entry of fresh) this.#commits.set(entry, { at: now, term: replica.term });
    if (fresh.length > 0) this.#checkCommit(node, era, fresh, last);
    if (seen?.rows === rows) {
      if (!contains(last, seen.last)) this.#count("table entries replaced");
      return;
    }
    if (!log.hasRows) return;
    this.checkRows(node, replica);
    if (log.base.term > 0) this.#count("table began from a snapshot");
  }

  #checkCommit(node: NodeId, era: string, fresh: readonly Logged[], last: Logged): void {
    const entry = fresh.at(-1)!;
    const ballots = new Map(this.#simulator.nodes.map((each) => [each, this.ballots.flushed(each)]));
    // A disk that is lost or has entered a later era may have acknowledged the entry earlier.
    const holds = (seat: NodeId, held = entry): boolean => {
      const { isVoid, era: its, last: end } = ballots.get(seat)!;
      return isVoid || its > era || (its === era && contains(this.tree.at(era, end), held));
    };
    // A later configuration applies as soon as it is appended, but a configuration entry always needs its own quorum.
    // One step can commit a joint configuration, append the final one, and commit further entries under that.
    const configuration = fresh.find(({ index }) => index === entry.seats.index);
    const mayUseLater = configuration === undefined || isMajority(entry.seats, (seat) => holds(seat, configuration));
    if (!isMajority(entry.seats, holds) && !(mayUseLater && isMajority(last.seats, holds)))
      throw new InvariantViolation(
        "durable-before-ack",
        `${this.#name(node)} commits ${placeText(entry)}, which is flushed only at ` +
          ([...ballots.keys()].flatMap((each) => (holds(each) ? this.#name(each) : [])).join(" ") || "no node"),
      );
    for (const [rival, end] of this.ballots.electable(era, ballots))
      if (!contains(end, entry))
        throw new InvariantViolation(
          "seats-meet",
          `${this.#name(node)} commits ${placeText(entry)}, but ${this.#name(rival)} could be elected without it`,
        );
  }

  #onVote(node: NodeId, to: NodeId, message: GroupMessage): void {
    if (!("isTrial" in message) || message.isTrial || (message.type === "vote-reply" && !message.isGranted)) return;
    if (message.group !== 0 || this.mayBranch(message.era)) return;
    const { era, term, vote, isVoid } = this.ballots.flushed(node);
    const isLater = era > message.era || (era === message.era && term > message.term);
    const isKept = era === message.era && term === message.term && vote === (message.type === "vote" ? node : to);
    if (!isLater && !isKept && !isVoid)
      throw new InvariantViolation(
        "durable-before-ack",
        `${this.#name(node)} votes in term ${message.term} before the vote is flushed`,
      );
  }

  #onNote(node: NodeId, replica: Replica, { change, era, term }: Note & { what: "table" }): void {
    this.#count(`table ${change}`);
    if (this.mayBranch(era)) return;
    if (change === "diverged")
      throw new InvariantViolation("same-log", `${this.#name(node)} detects diverged logs, but no disk was restored`);
    if (change !== "elected") return;
    const other = this.#leaders.get(`${era} ${term}`);
    if (other !== undefined)
      throw new InvariantViolation(
        "one-leader",
        `${this.#name(other)} and ${this.#name(node)} are both leaders of term ${term}`,
      );
    this.#leaders.set(`${era} ${term}`, node);
    if (replica.disk.isFailing) this.#unstored.push({ node, era, term });
    const committed = this.tree.committed.get(era)!;
    const seen = this.#seen.get(node);
    if (this.unfinishedDropsAt(node).length > 0) this.#count("table leader changed during a drop");
    if (replica.era === era && seen !== undefined && committed.term < term && !contains(seen.last, committed))
      throw new InvariantViolation("committed-stays", `${this.#name(node)} is elected without ${placeText(committed)}`);
  }

  #onAnswer(node: NodeId, request: number, result: TableResult): void {
    if (this.#callsOfOthers.delete(`${node} ${request}`)) return;
    const call = this.#calls.get(`${node} ${request}`);
    if (call === undefined) throw new InvariantViolation("answered", `${this.#name(node)} answered #${request} twice`);
    this.#calls.delete(`${node} ${request}`);
    const reply = this.#others.hideInList(replyOf(call.ask, result));
    if (this.#mayBeOfBranch(result)) return this.#checkPageOfBranch(node, call, reply);
    // A leader whose disk fails hides the items that it cannot delete.
    const by = "report" in result ? result.report.by : node;
    const wasFailing = (this.#failingAt.get(by) ?? -1) >= call.at;
    const clock = this.#simulator.now + (this.#skews.get(by)?.most ?? 0) + 1;
    const mayBeHidden = (state: ModelState, found: ModelItem) =>
      !isTyped(found.table) && expiryOf(state, found) <= clock;
    this.#history.end(wasFailing ? { ...call, mayBeHidden } : call, reply);
    if (result.outcome === "dynamodb") this.#checkTyped(call.name, call.sent, result);
    if (result.outcome === "dynamodb" && call.sent.kind === "dynamodb-read")
      this.#streams.check(call.name, call.sent, result);
    this.#countPoints(call, reply);
    if (result.outcome !== "read" || call.ask.kind !== "get" || result.report.proof === "copy") return;
    const { state } = momentAt(this.tree.committed.get(result.report.era), result.report.index)!;
    const slowest = call.at + Math.min(...[...this.#skews.values()].map(({ least }) => least));
    for (const [i, { table, key }] of call.ask.keys.entries())
      if (result.items[i]!.text !== undefined && expiryOf(state, find(state, table, key)) < slowest - CLOCK_SLACK_MS)
        throw new InvariantViolation("expiry", `${call.name} returned an item that has expired on every clock`);
  }

  /** A branch has no model. But a page that the node has just read from its own replica must match that replica. */
  #checkPageOfBranch(node: NodeId, call: Call, reply: Reply): void {
    const replica = this.#simulator.tablesOf(node)?.group?.replica;
    if (!("limit" in call.ask) || reply.outcome !== "read" || reply.report.by !== node) return;
    if (replica?.era !== reply.report.era || replica.log.commitIndex !== reply.report.index) return;
    if (this.#history.checkReadIn(stateOf(this.#others.hideIn(replica.log.rows.all())), call, reply))
      this.#countPoints(call, reply);
  }

  #countPoints({ ask }: Call, reply: Reply): void {
    for (const point of pointsOf(ask, reply)) this.#count(`table ${point}`);
  }

  #checkTyped(name: string, ask: TableRequest, { report, body }: TableResult & { outcome: "dynamodb" }): void {
    const { era, index, proof } = report;
    if (ask.kind === "dynamodb-read" && proof === "copy" && index < ask.atLeast)
      throw new InvariantViolation("read-your-writes", `${name} was served at entry ${index}, before ${ask.atLeast}`);
    if (ask.kind !== "dynamodb-write") return;
    const key = `${era} ${index} ${ask.operation}`;
    const first = this.#replies.get(key);
    if (body === undefined ? index > this.#compacted : body !== (first ?? body))
      throw new InvariantViolation("once", `${name} got the reply ${body}, not that of entry ${index}`);
    if (first !== undefined) this.#count("table typed reply repeated");
    if (body !== undefined) this.#replies.set(key, body);
  }

  #mayBeOfBranch(result: TableResult): boolean {
    if (result.outcome === "changes") return this.mayBranch(placeOf(result.cursor).era);
    if (!("report" in result)) return this.mayBranch();
    // A later era remembers the operations of the era that it continues.
    const { era, index } = result.report;
    return this.mayBranch(era) || (this.mayBranch() && momentAt(this.tree.committed.get(era), index)?.index !== index);
  }

  // Clocks

  #noteClock(node: NodeId): void {
    const skew = this.#simulator.wallAt(node) - Math.floor(this.#simulator.now);
    const { least, most } = this.#skews.get(node) ?? { least: Infinity, most: -Infinity };
    if (skew < least || skew > most)
      this.#skews.set(node, { least: Math.min(least, skew), most: Math.max(most, skew) });
  }

  #checkExpiry(leader: NodeId, made: Logged, { table, key }: ModelItem): void {
    const { state } = made.before!;
    // A recovery from corrupt rows may have lost the table's settings.
    if (!state.tables.has(table)) return;
    const expiry = expiryOf(state, state.items.get(nameOfItem(table, key)));
    for (const node of this.#skews.keys()) this.#noteClock(node);
    const clocks = [...this.#skews.values()].filter(({ most }) => made.madeAt + most + CLOCK_SLACK_MS >= expiry);
    // The request may have read the clock before the configuration changed.
    let isAlone = false;
    for (let at: Logged | undefined = made; at?.term === made.term; at = at.before)
      // A leader that has given up its vote goes by the voters' clocks, of which there may be only one.
      isAlone ||= isMajority(at.seats, (seat) => seat === leader) || votersOf(at.seats).length === 1;
    this.#count(isTyped(table) ? "table typed item expired" : "table item expired");
    if (clocks.length < (isAlone ? 1 : 2))
      throw new InvariantViolation(
        "expiry",
        `${this.#name(leader)} deletes ${nameOfItem(table, key)}, which has expired on only ${clocks.length} clocks`,
      );
  }

  // Eras

  #onEra(node: NodeId, replica: Replica, note: Note): void {
    if (note.what !== "table" || note.era !== replica.era) return;
    const { now } = this.#simulator;
    if (note.change === "founded") {
      const members = replica.host.members().map((member) => this.#name(member.node));
      const isPlanned = this.mayBranch("") || this.#plans.some(({ era, source }) => era === "" && source === node);
      if (!isPlanned) this.#checkBootstrap(node, replica);
      this.#joining.set(note.era, this.#joiningUnknownTo(node));
      // If a crash kept a bootstrap from reaching the disk, it elects no leader, and any node may bootstrap again.
      if (this.#leaders.has(`${this.#bootstrapped.get(members.join())} 1`) && !isPlanned)
        throw new InvariantViolation("one-leader", `${members.join(" ")} have bootstrapped two groups`);
      if (!isPlanned) this.#bootstrapped.set(members.join(), note.era);
      this.tree.beginEra(replica, undefined, now);
    } else if (note.change === "recovered") {
      // The winner of two branches begins an era without a plan, and a plan promises nothing about a branch.
      const seen = this.#seen.get(node)?.hasRows === true ? this.#seen.get(node) : undefined;
      if (seen === undefined ? this.mayBranch() : this.mayBranch(seen.era))
        return this.tree.beginEra(replica, undefined, now);
      const plans = this.#plans.filter(({ source, era }) => source === node && era === (seen?.era ?? era));
      const faults = plans.map((plan) => this.#violationOf(plan, replica, seen));
      if (!faults.includes(undefined))
        throw new InvariantViolation("recovery", `${this.#name(node)} has recovered ${faults[0] ?? "without a plan"}`);
      this.tree.beginEra(replica, seen?.last, now);
    }
  }

  /**
   * Checks that no second group is bootstrapped. Exempt are clusters that removed members or were created twice,
   * because either gives up the tables that the other side may have.
   */
  #checkBootstrap(node: NodeId, replica: Replica): void {
    const { members, state } = this.#simulator.viewOf(node)!;
    // An operator who recovers before any tables are known accepts that other nodes may be creating some.
    if (this.#plans.some(({ era }) => era === "")) return;
    if (members.some(isGone) || state?.merge !== undefined) return;
    // A recovered era starts at a positive index, even if a crash erases it before it has elected a leader.
    const hadLeader = (era: string): boolean => [...this.#leaders.keys()].some((key) => key.startsWith(`${era} `));
    for (const [era, { index }] of this.tree.committed)
      if (
        index > 0 &&
        hadLeader(era) &&
        members.some((member) => era.includes(member.node)) &&
        !this.#wasCutOff(replica, era)
      )
        throw new InvariantViolation("one-leader", `${this.#name(node)} bootstraps a second group`);
  }

  #joiningUnknownTo(founder: NodeId): NodeId[] {
    const simulator = this.#simulator;
    const knows = (node: NodeId, other: NodeId): boolean =>
      simulator.viewOf(node)?.members.some((member) => member.node === other) === true;
    // A node without a view is joining too: the view that it gets may already be on its way.
    const isJoining = (node: NodeId): boolean => knows(node, founder) || simulator.viewOf(node) === undefined;
    return simulator.running.filter((node) => isJoining(node) && !knows(founder, node));
  }

  /**
   * Whether this is the gap that `recovery/bootstrap.ts` describes: the node is a server that was joining when the
   * era was bootstrapped, has not heard of tables since, and reaches no member that could tell it.
   */
  #wasCutOff({ host }: Replica, era: string): boolean {
    if (this.#joining.get(era)?.includes(host.self) !== true) return false;
    return host.members().every(({ node, isServer, acquaintance }) => {
      if (node === host.self) return isServer;
      const couldTell = host.reachable(node) && this.#simulator.tablesOf(node)?.isKnown === true;
      return acquaintance !== "knows-tables" && !couldTell;
    });
  }

  /**
   * Describes how the new era violates this plan, if it does. `seen` is the source's state before the recovery, or
   * undefined if it had no trusted rows.
   */
  #violationOf(plan: RecoveryPlan, { log }: Replica, seen: Seen | undefined): string | undefined {
    if (plan.lastIndex === 0 || plan.isDoubtful) return undefined;
    if (seen === undefined) return "from untrusted rows, and the plan did not report that";
    const difference = differenceOf(this.#others.hideIn(log.rows.all()), seen.last.state);
    if (difference !== undefined) return `with ${difference}`;
    let named: Logged | undefined = seen.last;
    while (named !== undefined && named.entry?.wall !== plan.lastWallMs) named = named.before;
    for (let at = this.tree.committed.get(seen.era)!; !contains(seen.last, at); at = at.before!) {
      if (at.operation === undefined) continue;
      const commit = this.#commits.get(at)!;
      if (commit.at < (named?.madeAt ?? (plan.lastWallMs > 0 ? Infinity : 0)))
        return `without ${placeText(at)}, which was committed before the time that the plan named`;
      // A successor may commit an entry that the leader had sent but not stored. The plan warns of such later writes.
      if (plan.isLastLeader && commit.term <= seen.last.term) return `as the last leader without ${placeText(at)}`;
      this.#count("table write lost by a recovery");
    }
    return undefined;
  }

  #name(node: NodeId): string {
    return this.#simulator.nameOf(node);
  }
}

const isNoteOfPartition = (effect: Effect): boolean =>
  effect.kind === "note" && effect.note.what === "table" && effect.note.group !== undefined;

/** The item's expiry time; Infinity if it does not expire. */
function expiryOf(state: ModelState, found: ModelItem | undefined): Millis {
  const at = found?.item?.[state.tables.get(found.table)?.expires ?? ""];
  return typeof at === "number" ? at * (isTyped(found!.table) ? 1_000 : 1) : Infinity;
}

/** The era of a message of group 0, if the event is one. */
function eraOfMain(event: NodeEvent): string[] {
  if (event.kind !== "message-received" || event.message.kind !== "table-message") return [];
  const { group, era } = JSON.parse(event.message.text) as GroupMessage;
  return group === 0 ? [era] : [];
}
