/**
 * A node's Raft state, and its behaviour as a follower. Every member has a `Replica`, but only voters and learners hold
 * rows, and a log replica holds only entries. The role names are public, so they differ from Raft's:
 *
 *   following  follower. Accepts the leader's entries. Without a leader it waits, and sets no timer
 *   asking     pre-candidate. Runs a pre-vote, without incrementing the term or writing to disk (`election.ts`)
 *   standing   candidate. Requests votes in the next term, once its own vote is flushed
 *   waiting    leader, but not serving until its no-op is committed and the old lease has expired (`leader.ts`)
 *   leading    leader that serves requests (`serving.ts`)
 */

import { assert } from "../../../base/assert.ts";
import type { Millis, NodeId } from "../../dynamo/protocol/identifiers.ts";
import type { Shape } from "../../dynamo/protocol/shapes.ts";
import { ERA_GAP, eraAfter, sharedUpTo } from "./era.ts";
import type { GroupHost, GroupSeed } from "../group-host.ts";
import type { Body, GroupMessage, IndexedConfiguration, LogOrders, MessageOf } from "../group-message.ts";
import * as shapes from "../group-message.ts";
import { type History, NO_HISTORY, TERMS_MAX, agreedUpTo, hasDiverged, lastTerms } from "./term-history.ts";
import type { Application } from "./application.ts";
import { Log, NO_CONFIG, START } from "./log.ts";
import { isQuorum, votersOf, weakestCount } from "./quorum.ts";
import { digestDifference } from "../rows/rows.ts";
import { STATE_FORMAT, type SavedState, savedState } from "./saved-state.ts";
import { TableDisk, diskPrefix } from "./table-disk.ts";
import {
  GROUP_BYTES_MAX,
  SERVERS_BYTES_MAX,
  type GroupChange,
  type TableVotes,
  type VoteCount,
} from "./public-terms.ts";
import { defaultRule, ruleIn, ruleRow } from "./vote-rule.ts";

/** A status message carries two terms: the last committed one, and possibly an uncommitted one. */
const STATUS_TERMS = 2;

export type Role = "following" | "asking" | "standing" | "waiting" | "leading";
/** The group's stored values by key. A corrupt value is undefined. */
export type SavedTables = ReadonlyMap<string, string | undefined>;

export class Replica {
  readonly host: GroupHost;
  readonly application: Application;
  readonly group: number;
  readonly disk: TableDisk;
  readonly log: Log;
  /** Messages from this node to itself. Its own vote and acknowledgement wait for the flush like anyone else's. */
  readonly inbox: GroupMessage[] = [];
  /** What earlier eras have left behind, in pages that are to be handed in to the leader. A corrupt page is empty. */
  readonly left: string[] = [];
  /** The nodes whose last message asked not to be made a voter. Bounded by the number of members. */
  readonly spares = new Set<NodeId>();
  /** The spares whose last message offered to vote as a log replica. Bounded by the number of members. */
  readonly logOnlyNodes = new Set<NodeId>();
  /** The voters that this log replica, as the leader, could not hand over to. Bounded by the number of members. */
  readonly stranded = new Set<NodeId>();
  /** The nodes whose last message said that they do not trust their disk. Bounded by the number of members. */
  readonly suspended = new Set<NodeId>();
  /** The node in favour of whose branch this node has given up its own in this era; see `divergence.ts`. */
  concededTo: NodeId | undefined;
  era = "";
  term = 0;
  /** The candidate that this node has voted for in the current term. */
  vote: NodeId | undefined;
  served = 0;
  promised: NodeId | undefined;
  /** The disk is untrusted: it may have lost a vote or an entry, so this node neither votes nor acknowledges. */
  isDoubtful = false;
  /** This server is about to stop and keeps its vote, so leadership must not be transferred to it. */
  isStopping = false;
  role: Role = "following";
  /** The leader of the current term, known only from that leader's own messages. */
  leader: NodeId | undefined;
  /** When this node last acknowledged a leader, whose lease may depend on it. A restart assumes "just now". */
  ackedAt: Millis;
  heardAt: Millis | undefined;
  /** On the leader of group 0, the version of the catalog of partitions, which its status announces. */
  catalog: number | undefined;
  /** The voters that are log replicas, according to the last leader. */
  logReplicas: readonly NodeId[] = [];
  /** The voting servers that take no entries, as with a failing disk, according to the last leader. */
  stalled: readonly NodeId[] = [];
  /** The leader's expiry clock minus this node's wall clock. */
  clockOffsetMs: Millis = 0;
  /** At a split's founder, the nodes that should follow it as voters while the configuration has the index `at`. */
  firstVoters: { readonly at: number; readonly nodes: readonly NodeId[] } | undefined;
  /** The newest committed configuration that peers have reported. Never used for elections or commits. */
  #reportedConfig = NO_CONFIG;
  /** The size limit in the latest status of each peer. */
  readonly #peerLimits = new Map<NodeId, number>();
  /** The last term whose leader has announced its configuration and `tableVotes`, and that setting. */
  #announcement: { readonly term: number; readonly rule: TableVotes } | undefined;
  /** The history of the previous era that this era continues; undefined if this node has not learned it. */
  #origin: History | undefined;
  #differs = false;

  constructor(host: GroupHost, saved: SavedTables, application: Application) {
    this.host = host;
    this.application = application;
    this.group = host.groupNumber ?? 0;
    this.disk = new TableDisk(host);
    this.log = new Log(this.disk, host.operationsMax, application.observerFrom);
    this.ackedAt = host.now;
    if (host.isSpare === true || host.isLogOnly === true) this.spares.add(host.self);
    if (saved.size > 0) this.#restore(saved);
  }

  #restore(saved: SavedTables): void {
    const read = <T>(shape: Shape<T>, key: string): T | undefined =>
      shapes.parsed(shape, saved.get(diskPrefix(this.group) + key));
    const state = read(savedState, "state");
    if (state === undefined) return this.distrustDisk();
    ({ era: this.era, term: this.term, vote: this.vote, served: this.served, promised: this.promised } = state);
    this.isDoubtful = state.isDoubtful;
    this.#reportedConfig = state.rumour;
    for (let i = 0; i < state.left; i++) this.left.push(saved.get(`${diskPrefix(this.group)}left/${i}`) ?? "");
    const origin = read(shapes.origin, "origin");
    if (origin?.era === this.era) this.#origin = origin.history;
    if (!this.log.restore(state.log, read)) this.distrustDisk();
    // Delete the pages of a snapshot that was still arriving.
    const pagePrefix = `${diskPrefix(this.group)}page/`;
    for (const key of saved.keys()) {
      const slot = key.startsWith(pagePrefix) ? Number(key.slice(pagePrefix.length)) : -1;
      if (slot >= state.log.pages) this.disk.set(`page/${slot}`, null);
    }
    // A node that served in its current term has waited out all other leases and acknowledged no leader since.
    if (this.term > 0 && this.served === this.term) this.ackedAt = -Infinity;
  }

  get saved(): SavedState {
    const { era, term, vote, served, promised, isDoubtful } = this;
    const [rumour, left, log] = [this.#reportedConfig, this.left.length, this.log.saved];
    return { format: STATE_FORMAT, era, term, vote, served, promised, isDoubtful, rumour, left, log };
  }

  get memory(): unknown {
    const { role, leader, ackedAt, heardAt, clockOffsetMs, left } = this;
    const parts = [
      this.spares,
      this.logOnlyNodes,
      this.stranded,
      this.logReplicas,
      this.stalled,
      this.suspended,
      this.isStopping,
      this.concededTo,
      this.#announcement,
      this.#origin,
      this.#differs,
      this.log.memory,
      this.disk.memory,
    ];
    return [this.saved, role, leader, ackedAt, heardAt, clockOffsetMs, left, parts];
  }

  get leads(): boolean {
    return this.role === "waiting" || this.role === "leading";
  }

  /** The newest configuration that this node knows of, from its own log or from peers. */
  get knownSeats(): IndexedConfiguration {
    const { config } = this.log;
    return this.#reportedConfig.index > config.index || config.now.length === 0 ? this.#reportedConfig : config;
  }

  /** The `tableVotes` in effect. Undefined if this node has no rows and no leader has announced the setting. */
  get rule(): TableVotes | undefined {
    if (this.isForServersOnly) return "servers";
    return this.#announcement?.rule ?? (this.log.hasRows ? (ruleIn(this.log.rows) ?? "shared") : undefined);
  }

  /**
   * The size beyond which this node, as the leader, rejects writes that add data. A follower never rejects an entry for
   * its size, so the leader keeps to the lowest limit that a server has announced.
   */
  get bytesMax(): number {
    const { host } = this;
    if (!this.#isServer) return host.bytesMax ?? GROUP_BYTES_MAX;
    const limits = host.members().map(({ node, isServer }) => (isServer && this.#peerLimits.get(node)) || Infinity);
    if (ruleIn(this.log.rows) !== "servers") limits.push(GROUP_BYTES_MAX);
    return Math.min(host.bytesMax ?? SERVERS_BYTES_MAX, ...limits);
  }

  /** Whether the rows are too large for tabs, which then get neither a vote nor a copy. */
  get isForServersOnly(): boolean {
    return this.log.rows.isLarge && this.#isServer;
  }

  get #isServer(): boolean {
    return this.host.members().some(({ node, isServer }) => isServer && node === this.host.self);
  }

  /**
   * Whether this node may campaign. It may also do so while its removal is uncommitted, because it may be the only node
   * that has that entry (Raft thesis, 4.2.2).
   */
  get isVoter(): boolean {
    const { takesEntries, config, commitIndex } = this.log;
    return takesEntries && (config.index > commitIndex || votersOf(config).includes(this.host.self));
  }

  get mayLead(): boolean {
    return this.log.hasRows && this.#couldWin;
  }

  /** Whether this log replica may campaign, to pass its entries to a full voter and then hand over to it. */
  get mayRelay(): boolean {
    const { host, log, stranded } = this;
    const mayTakeOver = (node: NodeId): boolean => node !== host.self && this.canVote(node) && !stranded.has(node);
    return log.isLogOnly && this.#couldWin && votersOf(log.config).some(mayTakeOver);
  }

  get #couldWin(): boolean {
    const isSound = !this.isDoubtful && !this.disk.isFailing;
    return isSound && this.isVoter && isQuorum(this.log.config, (node) => this.host.reachable(node));
  }

  get reachesLeader(): boolean {
    return this.leader !== undefined && this.host.reachable(this.leader);
  }

  /** Whether the node is reachable and its vote counts. */
  canVote(node: NodeId): boolean {
    return node === this.host.self ? !this.isDoubtful : this.host.reachable(node) && !this.suspended.has(node);
  }

  /** The votes, of which those of stalled servers count as missing. */
  get workingVotes(): VoteCount {
    return weakestCount(this.knownSeats, (node) => this.canVote(node) && !this.stalled.includes(node));
  }

  /** Whether this node's log has diverged from that of a leader with this history. */
  contradicts(leaders: History | undefined): boolean {
    return leaders !== undefined && hasDiverged(this.log.history, this.log.commitIndex, leaders);
  }

  /** See `Rows.unlessBuilding`. A hidden tab builds an index at once, because its timers fire only once a second. */
  unlessBuilding<Result>(read: () => Result): Result | "building" {
    const { host, log } = this;
    const isHidden = host.members().some((member) => member.node === host.self && member.isHidden);
    return isHidden ? read() : log.rows.unlessBuilding(host.now, read);
  }

  note(change: GroupChange): void {
    this.host.note(change, this.era, this.term, this.group);
  }

  /** Sends the message once everything that this node has promised so far is flushed (Raft thesis, 3.8). */
  send(to: NodeId, body: Body): void {
    const message = this.#enveloped(to, body);
    if (!this.disk.holds(to, message)) this.deliver(to, message);
  }

  /** Sends without waiting for a flush. Only for messages that promise nothing about this node's disk. */
  sendNow(to: NodeId, body: Body): void {
    this.deliver(to, this.#enveloped(to, body));
  }

  deliver(to: NodeId, message: GroupMessage): void {
    if (to === this.host.self) this.inbox.push(message);
    else if (this.host.reachable(to)) this.host.send(to, message);
  }

  #enveloped(to: NodeId, body: Body): GroupMessage {
    const incarnation = to === this.host.self ? 0 : this.host.incarnationOf(to);
    return {
      ...body,
      group: this.group,
      era: this.era,
      term: this.term,
      incarnation,
      ...(this.spares.has(this.host.self) && { isSpare: true }),
      ...(this.host.isLogOnly === true && !this.log.hasRows && { isLogOnly: true }),
      ...(this.isDoubtful && { isSuspended: true }),
    };
  }

  sendStatus(to: NodeId): void {
    const isHolding = this.log.takesEntries || this.isDoubtful;
    // Report only a committed configuration. An uncommitted one may be replaced, but its higher index would still
    // outrank the true one at the peers.
    const { committedConfig } = this.log;
    const seats =
      this.#reportedConfig.index > committedConfig.index || committedConfig === NO_CONFIG
        ? this.#reportedConfig
        : committedConfig;
    const { leads, log } = this;
    this.send(to, {
      type: "news",
      leads,
      isHolding,
      seats,
      ...(this.host.bytesMax !== undefined && { bytesMax: this.host.isLogOnly === true ? 0 : this.host.bytesMax }),
      ...(log.takesEntries && !leads && { history: lastTerms(log.history, STATUS_TERMS), committed: log.commitIndex }),
      ...(leads && { seatsIndex: log.config.index, rule: this.rule, catalog: this.catalog }),
      ...(leads && this.logReplicas.length > 0 && { logReplicas: this.logReplicas }),
      ...(leads && this.stalled.length > 0 && { stalled: this.stalled }),
      ...(this.#origin && { origin: this.#origin }),
      ...(this.concededTo === to && { concedes: true }),
    });
  }

  /**
   * Makes this node the leader after it has won. Its log has every committed configuration, so a later one that peers
   * have reported must be from another branch.
   */
  lead(): void {
    this.role = "waiting";
    this.leader = this.host.self;
    this.#reportedConfig = NO_CONFIG;
    this.#announcement = undefined;
    this.note("elected");
  }

  follow(leader?: NodeId): void {
    if (this.leads) this.note("stepped-down");
    this.role = "following";
    this.log.neededFrom = Infinity;
    this.leader = leader;
  }

  /** Terms only grow within an era. A new era starts again at term 0. */
  enterTerm(term: number): void {
    assert(term >= this.term || term === 0, "the term must not decrease");
    this.follow();
    this.term = term;
    this.vote = undefined;
    this.disk.changed("strict");
  }

  /** Stops voting and acknowledging until the leader dismisses this replica or a recovery begins here. */
  distrustDisk(): void {
    if (this.isDoubtful) return;
    this.follow();
    this.isDoubtful = true;
    this.disk.changed("strict");
    this.note("doubtful");
  }

  // Eras

  /** Adopts a peer's greater era. Items written after the eras' common past are kept, to be handed in. */
  enterEra(era: string, origin: History | undefined): void {
    const { log } = this;
    // The era may continue a different branch from this node's, with different entries at the same indexes.
    const agreed = origin === undefined ? Infinity : agreedUpTo(log.history, log.last.index, origin);
    const surplus = this.application.leftBehind(log, this.era, Math.min(agreed, sharedUpTo(this.era, era)));
    for (const page of surplus) this.disk.set(`left/${this.left.push(page) - 1}`, page);
    // An untrusted disk stays untrusted: if it was rolled back to before this era, it may have lost votes in it.
    this.#setEra(era, origin);
    this.log.clear(START, NO_CONFIG, NO_HISTORY);
  }

  /** Bootstraps or recovers the group, with everything in this node's log and with this node as the only voter. */
  beginEra(): void {
    const { log, host } = this;
    const isFirst = this.era === "";
    const isSound = log.hasRows && !this.isDoubtful;
    const era = eraAfter(this.era, isSound ? log.commitIndex : 0, host.self, host.wall, host.keepsSince);
    const index = isFirst ? 0 : Math.max(log.last.index, this.#reportedConfig.index) + ERA_GAP;
    log.commit(log.last.index);
    const seats = { now: [{ node: host.self, votes: 1 }], index };
    const rule = ruleRow(host.tableVotes ?? defaultRule(host.members()), 0);
    const pages = log.hasRows ? log.rows.pages() : [{ rows: [rule], outcomes: [], entries: [] }];
    this.#setEra(era, isSound ? lastTerms(log.history, TERMS_MAX) : undefined);
    log.install({ base: { index, term: 0 }, seats, pages }, NO_HISTORY);
    this.isDoubtful = false;
    this.ackedAt = -Infinity;
    this.note(isFirst ? "founded" : "recovered");
  }

  /** Begins the group of a partition, with this node as its only voter. */
  found(seed: GroupSeed): void {
    this.#setEra(seed.era, undefined);
    this.#install(seed);
    this.enterTerm(this.log.last.term);
    this.ackedAt = -Infinity;
  }

  #install({ founder, base, pages, history }: GroupSeed): void {
    const index = pages.reduce((last, { entries }) => last + entries.length, base.index);
    this.log.install({ base, seats: { now: [{ node: founder, votes: 1 }], index }, pages }, history);
  }

  /**
   * Installs this node's own copy of the group's first state, as if the leader had sent it. Every log of the group's
   * first era begins with that state. A node that has been dismissed must not go back to it.
   */
  #installsOwnSeed(): boolean {
    if (this.log.takesEntries || this.log.commitIndex > 0 || this.host.isLogOnly === true) return false;
    const seed = this.host.partitions?.seedOf(this.group);
    if (seed?.era !== this.era) return false;
    this.#install(seed);
    return true;
  }

  #setEra(era: string, origin: History | undefined): void {
    this.enterTerm(0);
    this.era = era;
    this.served = 0;
    this.#reportedConfig = NO_CONFIG;
    this.logReplicas = this.stalled = [];
    this.promised = this.concededTo = this.#announcement = this.#origin = undefined;
    this.#keepOrigin(origin);
  }

  #keepOrigin(history: History | undefined): void {
    if (history === undefined || this.#origin !== undefined) return;
    this.#origin = history;
    this.disk.set("origin", JSON.stringify({ era: this.era, history }));
  }

  /** The leader has stored the last page of `left`, so it can be deleted here. */
  onHandedIn(page: string): void {
    if (this.left.at(-1) !== page) return;
    this.left.pop();
    this.disk.set(`left/${this.left.length}`, null);
    // The warning points to `leftBehind()`, so it waits until that lists the items.
    if (this.left.length === 0) this.note("left-behind");
  }

  // As a follower

  /** Keeps the limits of members only, and of the sender, whom this node may not know as a member yet. */
  #noteLimit(from: NodeId, bytesMax = SERVERS_BYTES_MAX): void {
    const members = new Set(this.host.members().map(({ node }) => node));
    for (const node of this.#peerLimits.keys()) if (!members.has(node)) this.#peerLimits.delete(node);
    this.#peerLimits.set(from, bytesMax);
  }

  onStatus(from: NodeId, news: MessageOf<"news">): void {
    if (this.host.bytesMax !== undefined) this.#noteLimit(from, news.bytesMax);
    const { term, leads, seats } = news;
    this.#keepOrigin(news.origin);
    this.#learnConfig(from, news);
    if (this.#hasLostVoterState()) this.distrustDisk();
    if (term !== this.term || this.leads) return;
    if (leads) this.follow(from);
    else if (this.leader === from) this.leader = undefined;
    if (leads) this.logReplicas = news.logReplicas ?? [];
    if (leads) this.stalled = news.stalled ?? [];
    // Reply, because the leader may not know that this node has a replica to dismiss, or offers to be a log replica.
    const isSpare =
      (this.log.takesEntries || this.host.isLogOnly === true) && !votersOf(seats).includes(this.host.self);
    if (leads && (isSpare || this.isDoubtful)) this.sendStatus(from);
  }

  /**
   * Adopts a reported configuration. One from a losing branch can have any index, so the current leader's report
   * outranks all others.
   */
  #learnConfig(from: NodeId, { term, leads, seats, seatsIndex, rule }: MessageOf<"news">): void {
    const isAnnounced = this.#announcement?.term === this.term;
    if (this.leads || (isAnnounced && this.reachesLeader && from !== this.leader)) return;
    if (leads && term === this.term && seatsIndex !== undefined && rule !== undefined) {
      if (!isAnnounced && this.#reportedConfig.index >= seatsIndex) this.#reportedConfig = NO_CONFIG;
      this.#announcement = { term, rule };
    }
    if (seats.index > this.knownSeats.index || this.knownSeats.now.length === 0) {
      this.#reportedConfig = seats;
      this.disk.changed("lazy");
    }
  }

  /**
   * Whether a committed configuration proves that this node's disk has lost data. A node becomes a voter only after it
   * has flushed a snapshot, and no entry is committed without a voter that every quorum needs.
   */
  #hasLostVoterState(): boolean {
    const { log, host } = this;
    const seats = this.#reportedConfig;
    if (!seats.now.some(({ node }) => node === host.self) || seats.reserved?.includes(host.self)) return false;
    if (log.config.now.length === 0) return true;
    // A node that is a quorum by itself compares histories with the other replicas instead.
    if (seats.index <= log.last.index || isQuorum(log.config, (node) => node === host.self)) return false;
    return !log.takesEntries || !isQuorum(seats, (node) => node !== host.self);
  }

  onAppend(from: NodeId, message: MessageOf<"append">): void {
    const { log } = this;
    const { before, orders } = message;
    if (!this.#accepts(from, message)) return;
    this.clockOffsetMs = message.clock - this.host.wall;
    if (!log.hasRows && !this.#installsOwnSeed() && !this.#keepsLog(message))
      return this.#reply(from, message, "empty", 0);
    if (before.index > log.commitIndex && log.termAt(before.index) !== before.term)
      return this.#reply(from, message, "differs", log.commitIndex);
    if (log.isLogOnly) this.#trimLog(Math.min(message.committed, before.index), orders);
    const entries = this.#isLogFull && orders?.isUrgent !== true ? [] : message.entries;
    for (const [i, entry] of entries.entries()) {
      const index = before.index + 1 + i;
      if (index <= log.commitIndex || log.termAt(index) === entry.term) continue;
      if (index <= log.last.index) log.truncate(index);
      log.append(entry);
    }
    const upTo = before.index + entries.length;
    log.commit(Math.min(message.committed, upTo));
    if (log.isLogOnly) this.#trimLog(log.commitIndex, orders);
    const difference = this.#compareRows(message);
    if (this.isDoubtful) this.#reply(from, message, "doubtful", 0);
    else this.#reply(from, message, "has", upTo, difference);
  }

  /** An outvoted replica is repaired like one with a corrupt disk: it is dismissed, and gets a new snapshot. */
  #compareRows({ digest, committed, isOutvoted }: MessageOf<"append">): number | undefined {
    const { log } = this;
    if (digest === undefined || !log.hasRows || log.commitIndex !== committed) return undefined;
    const difference = digestDifference(log.rows.digest, digest);
    this.onCompared(difference !== 0);
    if (difference !== 0 && isOutvoted === true) this.distrustDisk();
    return difference;
  }

  /** Reports a difference between this node's rows and another replica's, once for as long as it lasts. */
  onCompared(differs: boolean): void {
    if (differs && !this.#differs) this.note("copies-differ");
    this.#differs = differs;
  }

  /** Whether this node, which has no rows, takes the message as a log replica. It begins a log if it is told to. */
  #keepsLog({ before, orders, history }: MessageOf<"append">): boolean {
    const { log } = this;
    if (orders?.seats !== undefined && !(log.isLogOnly && log.contains(before)))
      log.beginWithoutRows(before, orders.seats, history);
    return log.isLogOnly;
  }

  #trimLog(committed: number, orders: LogOrders | undefined): void {
    this.log.commit(committed);
    this.log.dropUpTo(orders?.floor ?? 0);
  }

  get #isLogFull(): boolean {
    return this.log.isLogOnly && this.log.weight >= this.host.logReplicaBytesMax;
  }

  onSnapshot(from: NodeId, message: MessageOf<"copy">): void {
    const { log } = this;
    const { at } = message;
    if (!this.#accepts(from, message)) return;
    if (message.isBackfill === true) return this.#onBackfill(from, message);
    if (this.#installsOwnSeed()) return this.#reply(from, message, "has", log.commitIndex);
    // The log already has this position. Installing would drop later entries, which may have been acknowledged.
    if (log.hasRows && (at.index <= log.commitIndex || log.termAt(at.index) === at.term))
      return this.#reply(from, message, "has", at.index);
    if (at.index < (log.isLogOnly ? log.base.index : log.commitIndex)) return this.#reply(from, message, "differs", 0);
    const received = log.receive(message);
    if (received < message.count) return this.#reply(from, message, "empty", received);
    this.#reply(from, message, "has", log.commitIndex);
  }

  #onBackfill(from: NodeId, message: MessageOf<"copy">): void {
    const { log } = this;
    // The log must have every entry after the snapshot.
    const isUseful = log.isLogOnly && message.at.index >= log.base.index;
    this.#reply(from, message, "copying", isUseful ? log.receive(message) : message.count);
  }

  onDismiss(from: NodeId, { term, at, lastIndex, seats, history }: MessageOf<"dismiss">): void {
    const { last, commitIndex } = this.log;
    // The message is stale if the leader has sent more entries since, unless those are from another branch.
    const isLate = commitIndex > at.index || (last.term === term && last.index > lastIndex);
    if (term < this.term || (isLate && !this.contradicts(history))) return;
    const { isDoubtful } = this;
    // Only now can a log-only node offer to be a log replica.
    const hadRows = this.log.hasRows && this.host.isLogOnly === true;
    this.follow(from);
    if (this.contradicts(history)) this.#reportedConfig = NO_CONFIG;
    this.log.clear(at, seats, history);
    this.concededTo = undefined;
    this.isDoubtful = false;
    if (isDoubtful || hadRows) this.sendStatus(from);
  }

  /** Whether to process a leader's message. If not, this method has sent any reply that is due. */
  #accepts(from: NodeId, message: MessageOf<"append" | "copy">): boolean {
    if (message.term < this.term) {
      // The status tells the stale leader about the newer term.
      this.sendStatus(from);
      return false;
    }
    assert(message.term === this.term && !this.leads, "only a follower of this term may accept entries");
    this.follow(from);
    this.stranded.clear();
    this.ackedAt = this.heardAt = this.host.now;
    if (this.isDoubtful) this.#reply(from, message, "doubtful", 0);
    return !this.isDoubtful && !this.disk.isFailing;
  }

  #reply(
    to: NodeId,
    { round }: { round: number },
    state: MessageOf<"append-reply">["state"],
    upTo: number,
    difference?: number,
  ): void {
    const logOnly = this.log.isLogOnly && { logOnly: { base: this.log.base.index, isFull: this.#isLogFull } };
    this.send(to, {
      type: "append-reply",
      round,
      state,
      upTo,
      mayLead: this.mayLead && !this.isStopping,
      wall: this.host.wall,
      ...logOnly,
      ...(difference !== undefined && { difference }),
    });
  }
}
