/**
 * What a node knows of its group, and what it does as a follower. Every member has one; most have no rows. Its roles:
 *
 *   following  takes the leader's entries. Without a leader it waits, and has no timer
 *   asking     "would you vote for me?" No term is counted up and nothing is written (`election.ts`)
 *   standing   asks for votes in the next term, once its own is flushed
 *   waiting    is elected, and waits for its first entry and for the end of the old lease (`leader.ts`)
 *   leading    answers requests (`serving.ts`)
 *
 * Limits: one copy that is being received.
 */

import type { Millis, NodeId } from "../protocol/identifiers.ts";
import type { Shape } from "../protocol/shapes.ts";
import { type LogPlace, type Page, runsOf } from "./entry.ts";
import { eraAfter, sharedUpTo } from "./era.ts";
import type { GroupHost } from "./group-host.ts";
import type { Body, GroupMessage, KnownSeats, MessageOf } from "./group-message.ts";
import * as shapes from "./group-message.ts";
import { type History, NO_HISTORY, TERMS_MAX, agreedUpTo, hasDiverged, lastTerms } from "./history.ts";
import { changedAfter } from "./left-behind.ts";
import { Log, NO_SEATS, START } from "./log.ts";
import { PAGE_WEIGHT } from "./rows.ts";
import { STATE_FORMAT, type SavedState, savedState } from "./saved-state.ts";
import { isQuorum, votersOf } from "./seats.ts";
import { DISK_PREFIX, TableDisk } from "./table-disk.ts";
import type { GroupChange, LeftItem, TableVotes } from "./table-request.ts";
import { defaultRule, ruleIn, ruleRow } from "./vote-rule.ts";

/** A new era counts on from far above, so that a version of the old one does not come again. */
const ERA_GAP = 2 ** 20;
/** A greeting has the last committed term, and perhaps one that is not committed yet. */
const GREETING_TERMS = 2;

export type Role = "following" | "asking" | "standing" | "waiting" | "leading";
/** The rows of a group on a disk, by key; undefined where one is damaged. */
export type SavedTables = ReadonlyMap<string, string | undefined>;

export class Replica {
  readonly host: GroupHost;
  readonly disk: TableDisk;
  readonly log: Log;
  /** Messages to this node itself. Its own vote and its own acknowledgement wait for the disk like any other. */
  readonly inbox: GroupMessage[] = [];
  /** Pages of items that an earlier era has left here. */
  readonly left: (readonly LeftItem[])[] = [];
  /** The nodes whose last message has said that they want no seat. At most all members. */
  readonly spares = new Set<NodeId>();
  /** The nodes whose last message has said that they are doubtful. At most all members. */
  readonly suspended = new Set<NodeId>();
  /** The node to whose branch this one has yielded in this era; see `divergence.ts`. */
  concededTo: NodeId | undefined;
  era = "";
  term = 0;
  vote: NodeId | undefined;
  served = 0;
  promised: NodeId | undefined;
  /** Its disk has lost something that it may have promised, so it neither votes nor acknowledges. */
  isDoubtful = false;
  role: Role = "following";
  /** As that node has said itself, in this term. */
  leader: NodeId | undefined;
  /** When this node last answered a leader, whose lease may rest on that. After a start it is not known. */
  answeredAt: Millis;
  heardAt: Millis | undefined;
  /** The leader's clock for expiry, minus this node's wall clock. */
  clockOffsetMs: Millis = 0;
  /** The newest committed seats that others have told of. They only show requests the way. */
  #rumour = NO_SEATS;
  /** The last term whose leader has told its seats and its rule, and that rule. */
  #told: { readonly term: number; readonly rule: TableVotes } | undefined;
  /** The history of the previous era that this era continues; undefined if this node has not been told. */
  #origin: History | undefined;
  #copy: { readonly at: LogPlace; readonly term: number; readonly pages: Page[] } | undefined;

  constructor(host: GroupHost, saved: SavedTables) {
    this.host = host;
    this.disk = new TableDisk(host);
    this.log = new Log(this.disk, host.operationsMax);
    this.answeredAt = host.now;
    if (host.isSpare === true) this.spares.add(host.self);
    if (saved.size > 0) this.#restore(saved);
  }

  #restore(saved: SavedTables): void {
    const read = <T>(shape: Shape<T>, key: string): T | undefined => shapes.parsed(shape, saved.get(DISK_PREFIX + key));
    const state = read(savedState, "state");
    if (state === undefined) return this.doubt();
    ({ era: this.era, term: this.term, vote: this.vote, served: this.served, promised: this.promised } = state);
    ({ isDoubtful: this.isDoubtful, rumour: this.#rumour } = state);
    for (let i = 0; i < state.left; i++) this.left.push(read(shapes.leftItems, `left/${i}`) ?? []);
    const origin = read(shapes.origin, "origin");
    if (origin?.era === this.era) this.#origin = origin.history;
    if (!this.log.restore(state.log, read)) this.doubt();
    // It has waited out all other leases, and has answered no leader since.
    if (this.term > 0 && this.served === this.term) this.answeredAt = -Infinity;
  }

  get saved(): SavedState {
    const { era, term, vote, served, promised, isDoubtful } = this;
    const [rumour, left, log] = [this.#rumour, this.left.length, this.log.saved];
    return { format: STATE_FORMAT, era, term, vote, served, promised, isDoubtful, rumour, left, log };
  }

  get memory(): unknown {
    const { role, leader, answeredAt, heardAt, clockOffsetMs, left } = this;
    const parts = [
      this.#copy,
      this.spares,
      this.suspended,
      this.concededTo,
      this.#told,
      this.#origin,
      this.log.memory,
      this.disk.memory,
    ];
    return [this.saved, role, leader, answeredAt, heardAt, clockOffsetMs, left, parts];
  }

  get leads(): boolean {
    return this.role === "waiting" || this.role === "leading";
  }

  get knownSeats(): KnownSeats {
    const { seats } = this.log;
    return this.#rumour.index > seats.index || seats.now.length === 0 ? this.#rumour : seats;
  }

  /** Undefined if this node has no copy and has not heard it from a leader. */
  get rule(): TableVotes | undefined {
    return this.#told?.rule ?? (this.log.hasRows ? (ruleIn(this.log.rows) ?? "shared") : undefined);
  }

  /** A node whose removal is not committed still has to stand: it may be the only one with that entry. */
  get hasSeat(): boolean {
    const { hasRows, seats, committed } = this.log;
    return hasRows && (seats.index > committed || votersOf(seats).includes(this.host.self));
  }

  get mayLead(): boolean {
    const isSound = !this.isDoubtful && !this.disk.isFailing;
    return isSound && this.hasSeat && isQuorum(this.log.seats, (node) => this.host.reachable(node));
  }

  get reachesLeader(): boolean {
    return this.leader !== undefined && this.host.reachable(this.leader);
  }

  /** Whether the node can be reached and its vote counts. */
  canVote(node: NodeId): boolean {
    return node === this.host.self ? !this.isDoubtful : this.host.reachable(node) && !this.suspended.has(node);
  }

  /** Whether this node's log cannot be followed by that of a leader with this history. */
  contradicts(leaders: History | undefined): boolean {
    return leaders !== undefined && hasDiverged(this.log.history, this.log.committed, leaders);
  }

  note(change: GroupChange): void {
    this.host.note(change, this.era, this.term);
  }

  /** Sends it when all that this node has promised so far is flushed. */
  send(to: NodeId, body: Body): void {
    const message = this.#enveloped(to, body);
    if (!this.disk.holds(to, message)) this.deliver(to, message);
  }

  /** For what promises nothing of this node's disk. */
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
      group: 0,
      era: this.era,
      term: this.term,
      incarnation,
      ...(this.spares.has(this.host.self) && { isSpare: true }),
      ...(this.isDoubtful && { isSuspended: true }),
    };
  }

  sendNews(to: NodeId): void {
    const isHolding = this.log.hasRows || this.isDoubtful;
    // Seats that are not committed may be replaced, and a rumour of them would outrank the true ones.
    const { committedSeats } = this.log;
    const seats =
      this.#rumour.index > committedSeats.index || committedSeats === NO_SEATS ? this.#rumour : committedSeats;
    const { leads, log } = this;
    this.send(to, {
      type: "news",
      leads,
      isHolding,
      seats,
      ...(log.hasRows && !leads && { history: lastTerms(log.history, GREETING_TERMS), committed: log.committed }),
      ...(leads && { seatsIndex: log.seats.index, rule: this.rule }),
      ...(this.#origin && { origin: this.#origin }),
      ...(this.concededTo === to && { concedes: true }),
    });
  }

  /** This node has won the election. Its log has all committed seats, so a later rumour is of another branch. */
  lead(): void {
    this.role = "waiting";
    this.leader = this.host.self;
    this.#rumour = NO_SEATS;
    this.#told = undefined;
    this.note("elected");
  }

  follow(leader?: NodeId): void {
    if (this.leads) this.note("stepped-down");
    this.role = "following";
    this.leader = leader;
  }

  enterTerm(term: number): void {
    this.follow();
    this.term = term;
    this.vote = undefined;
    this.disk.changed("strict");
  }

  doubt(): void {
    if (this.isDoubtful) return;
    this.follow();
    this.isDoubtful = true;
    this.disk.changed("strict");
    this.note("doubtful");
  }

  // Eras

  /** Another node has a greater era. What this one has beyond their common past is kept to be handed in. */
  enterEra(era: string, origin: History | undefined): void {
    const { log } = this;
    // The era may continue another branch than this node's, with other entries at the same indexes.
    const agreed = origin === undefined ? Infinity : agreedUpTo(log.history, log.last.index, origin);
    const surplus = this.surplus(Math.min(agreed, sharedUpTo(this.era, era)));
    for (const items of runsOf(surplus, (item) => JSON.stringify(item).length, PAGE_WEIGHT))
      this.disk.set(`left/${this.left.push(items) - 1}`, JSON.stringify(items));
    if (surplus.length > 0) this.note("left-behind");
    // A doubt stays: a disk that went back to before this era may have lost promises of it.
    this.#setEra(era, origin);
    this.log.clear(START, NO_SEATS, NO_HISTORY);
  }

  /** Founds the group, or recovers it, with all that this node has and a single seat. */
  beginEra(): void {
    const { log, host } = this;
    const isFirst = this.era === "";
    const isSound = log.hasRows && !this.isDoubtful;
    const era = eraAfter(this.era, isSound ? log.committed : 0, host.self, host.wall);
    const index = isFirst ? 0 : Math.max(log.last.index, this.#rumour.index) + ERA_GAP;
    log.commit(log.last.index);
    const seats = { now: [{ node: host.self, votes: 1 }], index };
    const rule = ruleRow(host.tableVotes ?? defaultRule(host.members()), 0);
    const pages = log.hasRows ? log.rows.pages() : [{ rows: [rule], outcomes: [], entries: [] }];
    this.#setEra(era, isSound ? lastTerms(log.history, TERMS_MAX) : undefined);
    log.install({ base: { index, term: 0 }, seats, pages }, NO_HISTORY);
    this.isDoubtful = false;
    this.answeredAt = -Infinity;
    this.note(isFirst ? "founded" : "recovered");
  }

  #setEra(era: string, origin: History | undefined): void {
    this.enterTerm(0);
    this.era = era;
    this.served = 0;
    this.#rumour = NO_SEATS;
    this.#copy = this.promised = this.concededTo = this.#told = this.#origin = undefined;
    this.#keepOrigin(origin);
  }

  #keepOrigin(history: History | undefined): void {
    if (history === undefined || this.#origin !== undefined) return;
    this.#origin = history;
    this.disk.set("origin", JSON.stringify({ era: this.era, history }));
  }

  /** The items that this node would lose if its entries after this index were dropped. */
  surplus(after: number): LeftItem[] {
    return changedAfter(this.log, this.era, after);
  }

  /** The leader has the last page of `left`. */
  onHandedIn(items: readonly LeftItem[]): void {
    if (this.left.at(-1) !== items) return;
    this.left.pop();
    this.disk.set(`left/${this.left.length}`, null);
  }

  // Following

  onNews(from: NodeId, news: MessageOf<"news">): void {
    const { term, leads, seats } = news;
    this.#keepOrigin(news.origin);
    this.#hearSeats(from, news);
    if (this.#hasLostSeat()) this.doubt();
    if (term !== this.term || this.leads) return;
    if (leads) this.follow(from);
    else if (this.leader === from) this.leader = undefined;
    // The leader may not know that there is something to dismiss.
    const isSpare = this.log.hasRows && !votersOf(seats).includes(this.host.self);
    if (leads && (isSpare || this.isDoubtful)) this.sendNews(from);
  }

  /** Seats from a branch that has lost can have any index, so the present leader's word outranks all rumours. */
  #hearSeats(from: NodeId, { term, leads, seats, seatsIndex, rule }: MessageOf<"news">): void {
    const wasTold = this.#told?.term === this.term;
    if (this.leads || (wasTold && this.reachesLeader && from !== this.leader)) return;
    if (leads && term === this.term && seatsIndex !== undefined && rule !== undefined) {
      if (!wasTold && this.#rumour.index >= seatsIndex) this.#rumour = NO_SEATS;
      this.#told = { term, rule };
    }
    if (seats.index > this.knownSeats.index || this.knownSeats.now.length === 0) {
      this.#rumour = seats;
      this.disk.changed("lazy");
    }
  }

  /**
   * Whether committed seats prove that this node's disk once had more: a node gets a seat only after it has flushed a
   * copy, and no entry is committed without a vote that the majority needs.
   */
  #hasLostSeat(): boolean {
    const { log, host } = this;
    const seats = this.#rumour;
    if (!seats.now.some(({ node }) => node === host.self)) return false;
    if (log.seats.now.length === 0) return true;
    // A node that can lead alone compares histories with the other copies instead.
    if (seats.index <= log.last.index || isQuorum(log.seats, (node) => node === host.self)) return false;
    return !log.hasRows || !isQuorum(seats, (node) => node !== host.self);
  }

  onAppend(from: NodeId, message: MessageOf<"append">): void {
    const { log } = this;
    const { before, entries } = message;
    if (!this.#takes(from, message)) return;
    this.clockOffsetMs = message.clock - this.host.wall;
    if (!log.hasRows) return this.#reply(from, message, "empty", 0);
    if (before.index > log.committed && log.termAt(before.index) !== before.term)
      return this.#reply(from, message, "differs", log.committed);
    for (const [i, entry] of entries.entries()) {
      const index = before.index + 1 + i;
      if (index <= log.committed || log.termAt(index) === entry.term) continue;
      if (index <= log.last.index) log.cut(index);
      log.append(entry);
    }
    const upTo = before.index + entries.length;
    log.commit(Math.min(message.committed, upTo));
    this.#reply(from, message, "has", upTo);
  }

  onCopy(from: NodeId, message: MessageOf<"copy">): void {
    const { log } = this;
    const { at, term, number } = message;
    if (!this.#takes(from, message)) return;
    // To install it would drop later entries, which this node may have acknowledged.
    if (log.hasRows && (at.index <= log.committed || log.termAt(at.index) === at.term))
      return this.#reply(from, message, "has", at.index);
    if (at.index < log.committed) return this.#reply(from, message, "differs", 0);
    if (this.#copy?.term !== term || this.#copy.at.index !== at.index) this.#copy = { at, term, pages: [] };
    const { pages } = this.#copy;
    if (number === pages.length) pages.push(message.page);
    if (pages.length < message.count) return this.#reply(from, message, "empty", pages.length);
    this.#copy = undefined;
    log.install({ ...message, pages }, message.history);
    this.#reply(from, message, "has", log.committed);
  }

  onDismiss(from: NodeId, { term, at, lastIndex, seats, history }: MessageOf<"dismiss">): void {
    const { last, committed } = this.log;
    // The leader has sent more since, unless those entries are of another branch.
    const isLate = committed > at.index || (last.term === term && last.index > lastIndex);
    if (term < this.term || (isLate && !this.contradicts(history))) return;
    const { isDoubtful } = this;
    this.follow(from);
    if (this.contradicts(history)) this.#rumour = NO_SEATS;
    this.log.clear(at, seats, history);
    this.#copy = this.concededTo = undefined;
    this.isDoubtful = false;
    if (isDoubtful) this.sendNews(from);
  }

  /** Whether to look at a leader's message. If not, it is answered here, or not at all. */
  #takes(from: NodeId, message: MessageOf<"append" | "copy">): boolean {
    if (message.term < this.term) {
      // The news has the newer term.
      this.sendNews(from);
      return false;
    }
    this.follow(from);
    this.answeredAt = this.heardAt = this.host.now;
    if (this.isDoubtful) this.#reply(from, message, "doubtful", 0);
    return !this.isDoubtful && !this.disk.isFailing;
  }

  #reply(to: NodeId, { round }: { round: number }, state: MessageOf<"append-reply">["state"], upTo: number): void {
    this.send(to, { type: "append-reply", round, state, upTo, mayLead: this.mayLead, wall: this.host.wall });
  }
}
