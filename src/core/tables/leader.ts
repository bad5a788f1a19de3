/**
 * The leader of one term: sends entries and copies, commits, and knows whether it still leads. Each follower has one
 * message in flight, so entries that wait travel together. With nothing to send, there is no timer: the group sleeps.
 *
 * **The lease** is the last round that enough votes have answered. It lasts `leaseMs` from when the round was sent, by
 * whichever clock has gone farther, because the monotonic one may stand still while the computer sleeps.
 *
 * Limits: a follower for each seat and for the spare copy; BATCH_WEIGHT in a message.
 */

import type { Millis, NodeId } from "../protocol/identifiers.ts";
import type { Entry } from "./entry.ts";
import type { MessageOf } from "./group-message.ts";
import type { Snapshot } from "./log.ts";
import type { Replica } from "./replica.ts";
import { isQuorum, votersOf } from "./seats.ts";

const BATCH_WEIGHT = 256 * 1_024;
const AGAIN_MS = 400;
const AGAIN_MS_MAX = 1_000;
/** A follower that has left a message unanswered this often is silent. It is not a time: the leader may have slept. */
const SILENT_AFTER = 5;
/** How long news of a commit waits for an entry to travel with. */
const NOTICE_MS = 50;
/** While it waits out a lease, the leader shows this often that it is there. */
const WAITING_ROUND_MS = 500;
/** A newcomer may take a seat when it is at most this far behind. */
const LAG_MAX = 64;

interface Round {
  readonly number: number;
  readonly at: Millis;
  readonly wall: Millis;
}

interface Follower {
  next: number;
  /** Its disk agrees with the log up to here; undefined until it has said so. */
  match: number | undefined;
  flight: { readonly round: Round; tries: number; againAt: Millis } | undefined;
  answered: Round | undefined;
  toldCommitted: number;
  copy: { readonly snapshot: Snapshot; page: number } | undefined;
  isDoubtful: boolean;
  /** Whether it has accepted the leader's history on this link. "disputed": its greeting contradicts that history. */
  history: "unchecked" | "disputed" | "accepted";
  mayLead: boolean;
  /** Its wall clock minus the leader's monotonic one. */
  wallOffsetMs: Millis;
}

export class Leader {
  readonly term: number;
  readonly #replica: Replica;
  readonly #followers = new Map<NodeId, Follower>();
  readonly #firstIndex: number;
  readonly #leaseOverAt: Millis;
  #round = 0;
  #wantedRound = 0;
  /** Up to where this node's own disk has been asked, and has answered. */
  #ownAsked = 0;
  #ownMatch = 0;
  #noticeAt: Millis = Infinity;
  #waitingRoundAt: Millis = 0;

  constructor(replica: Replica, leaseOverAt: Millis) {
    this.#replica = replica;
    this.term = replica.term;
    this.#leaseOverAt = leaseOverAt;
    replica.lead();
    for (const node of votersOf(replica.log.seats)) this.add(node);
    // Entries of earlier terms count as committed only through one of its own.
    this.#firstIndex = this.append({ rows: [] });
  }

  get memory(): unknown {
    const own = [this.#ownAsked, this.#ownMatch, this.#noticeAt, this.#waitingRoundAt];
    return [this.#followers, this.#firstIndex, this.#leaseOverAt, this.#round, this.#wantedRound, own];
  }

  get wakeAt(): Millis {
    const { role, host } = this.#replica;
    const flights = [...this.#followers.values()].map(({ flight }) => flight?.againAt ?? Infinity);
    const isWaiting = role === "waiting" && host.now < this.#leaseOverAt;
    return Math.min(this.#noticeAt, ...flights, ...(isWaiting ? [this.#leaseOverAt, this.#waitingRoundAt] : []));
  }

  get followers(): NodeId[] {
    return [...this.#followers.keys()];
  }

  /** Another copy may have writes that this leader lacks, so no request is served until that copy has answered. */
  get isDisputed(): boolean {
    for (const [node, { history }] of this.#followers)
      if (history === "disputed" && this.#replica.host.reachable(node) && !this.isUseless(node)) return true;
    return false;
  }

  dispute(node: NodeId): void {
    this.add(node);
    Object.assign(this.#followers.get(node)!, { history: "disputed", isDoubtful: false, toldCommitted: -1 });
  }

  /** Returns its index. */
  append(entry: Omit<Entry, "term" | "wall">): number {
    const { log, host } = this.#replica;
    log.append({ ...entry, term: this.term, wall: Math.max(1, host.wall) });
    return log.last.index;
  }

  add(node: NodeId): void {
    if (node === this.#replica.host.self || this.#followers.has(node)) return;
    this.#followers.set(node, {
      next: this.#replica.log.last.index + 1,
      match: undefined,
      flight: undefined,
      answered: undefined,
      toldCommitted: 0,
      copy: undefined,
      isDoubtful: false,
      history: "unchecked",
      mayLead: false,
      wallOffsetMs: 0,
    });
  }

  remove(node: NodeId): void {
    this.#followers.delete(node);
  }

  /** The peer may have restarted, and be asked again at once. Its last answer still supports the lease. */
  onLinkChanged(node: NodeId): void {
    const follower = this.#followers.get(node);
    if (follower === undefined) return;
    follower.flight = follower.copy = undefined;
    if (follower.history === "accepted") follower.history = "unchecked";
    follower.toldCommitted = -1;
  }

  // What followers have answered

  /** It can be reached, but does not acknowledge. */
  isUseless(node: NodeId): boolean {
    const follower = this.#followers.get(node);
    return follower !== undefined && (follower.isDoubtful || (follower.flight?.tries ?? 0) > SILENT_AFTER);
  }

  has(node: NodeId, index: number): boolean {
    return (node === this.#replica.host.self ? this.#ownMatch : (this.#followers.get(node)?.match ?? -1)) >= index;
  }

  hasCaughtUp(node: NodeId): boolean {
    return this.has(node, Math.max(this.#firstIndex, this.#replica.log.committed - LAG_MAX));
  }

  mayInherit(node: NodeId): boolean {
    return this.#replica.host.reachable(node) && !this.isUseless(node) && this.#followers.get(node)?.mayLead === true;
  }

  /** The number of a round that begins after this moment. */
  get nextRound(): number {
    return this.#round + 1;
  }

  wantRound(number = this.nextRound): void {
    this.#wantedRound = Math.max(this.#wantedRound, number);
  }

  /** The seats that have answered this round or a later one; undefined if they are too few. */
  votesOfRound(number: number): NodeId[] | undefined {
    return this.#votes((round) => round.number >= number);
  }

  /** The same for the lease, if more than this share of it is left. */
  votesOfLease(share = 0): NodeId[] | undefined {
    const { now, wall, leaseMs } = this.#replica.host;
    const lastsMs = leaseMs * (1 - share);
    return this.#votes((round) => Math.max(now - round.at, Math.abs(wall - round.wall)) < lastsMs);
  }

  #votes(counts: (round: Round) => boolean): NodeId[] | undefined {
    const { host, log } = this.#replica;
    const votes = votersOf(log.seats).filter((node) => {
      const answered = this.#followers.get(node)?.answered;
      return node === host.self || (answered !== undefined && counts(answered));
    });
    return isQuorum(log.seats, (node) => votes.includes(node)) ? votes : undefined;
  }

  /** The median of these seats' wall clocks, and the lower of two: one clock that is ahead expires nothing. */
  clockOf(votes: readonly NodeId[]): Millis {
    const { now, wall } = this.#replica.host;
    const walls = votes.map((node) => now + (this.#followers.get(node)?.wallOffsetMs ?? wall - now));
    return walls.sort((a, b) => a - b)[(walls.length - 1) >> 1] ?? wall;
  }

  onReply(from: NodeId, { round, state, upTo, mayLead, wall }: MessageOf<"append-reply">): void {
    const { host, log } = this.#replica;
    if (from === host.self) return void (this.#ownMatch = upTo);
    const follower = this.#followers.get(from);
    const flight = follower?.flight;
    if (follower === undefined || flight === undefined || round < flight.round.number) return;
    follower.flight = undefined;
    follower.isDoubtful = state === "doubtful";
    follower.history = state === "doubtful" ? "unchecked" : "accepted";
    follower.mayLead = mayLead;
    if (state === "doubtful") return void (follower.match = follower.answered = undefined);
    follower.answered = flight.round;
    follower.wallOffsetMs = wall - host.now;
    if (state === "empty") {
      follower.match = undefined;
      follower.copy ??= { snapshot: log.snapshot(), page: 0 };
      follower.copy.page = Math.min(upTo, follower.copy.snapshot.pages.length - 1);
      return;
    }
    follower.copy = undefined;
    follower.next = Math.min(upTo, log.last.index) + 1;
    if (state === "has") follower.match = follower.next - 1;
    else follower.toldCommitted = -1;
  }

  // Each step

  /** Commits what enough disks have. Steps down if too few can answer, so that they may elect another. */
  judge(): void {
    const replica = this.#replica;
    const { host, log } = replica;
    const answers = (node: NodeId): boolean => host.reachable(node) && !this.isUseless(node);
    // Its own disk is always among them, so the last leader has all that was answered.
    const indexes = [this.#ownMatch, ...[...this.#followers.values()].map(({ match = 0 }) => match)];
    const isCommitted = (index: number): boolean =>
      index >= this.#firstIndex && index <= this.#ownMatch && isQuorum(log.seats, (node) => this.has(node, index));
    const index = Math.max(...indexes.filter((each) => each > log.committed && isCommitted(each)));
    if (index > log.committed) {
      log.commit(index);
      if (this.#followers.size > 0) this.#noticeAt = Math.min(this.#noticeAt, host.now + NOTICE_MS);
    }
    if (replica.disk.isFailing || !isQuorum(log.seats, answers)) return replica.follow();
    if (replica.role === "leading" || log.committed < this.#firstIndex || host.now < this.#leaseOverAt) return;
    replica.role = "leading";
    replica.served = this.term;
    replica.answeredAt = -Infinity;
    replica.disk.changed("lazy");
    replica.note("leading");
  }

  /** Sends to each follower that lacks something and has nothing in flight, or whose answer is overdue. */
  send(): void {
    const replica = this.#replica;
    const { host, log } = replica;
    const { now, wall } = host;
    const lastIndex = log.last.index;
    if (lastIndex > this.#ownAsked) {
      this.#ownAsked = lastIndex;
      replica.send(host.self, { type: "append-reply", round: 0, state: "has", upTo: lastIndex, mayLead: true, wall });
    }
    if (replica.role === "waiting" && now >= this.#waitingRoundAt) {
      this.#waitingRoundAt = now + WAITING_ROUND_MS;
      this.wantRound();
    }
    const isNoticeDue = now >= this.#noticeAt;
    if (isNoticeDue) this.#noticeAt = Infinity;
    const round = { number: this.nextRound, at: now, wall };
    for (const [node, follower] of this.#followers) {
      const { flight, next, match, copy, answered, toldCommitted } = follower;
      if (!host.reachable(node)) follower.flight = undefined;
      if (!host.reachable(node) || follower.isDoubtful) continue;
      const lacks = next <= lastIndex || match === undefined || copy !== undefined || toldCommitted < 0;
      const isStale = (answered?.number ?? 0) < this.#wantedRound || (isNoticeDue && toldCommitted < log.committed);
      if (flight === undefined ? lacks || isStale : now >= flight.againAt) this.#sendTo(node, follower, round);
      else if (flight === undefined && toldCommitted < log.committed)
        this.#noticeAt = Math.min(this.#noticeAt, now + NOTICE_MS);
    }
  }

  #sendTo(node: NodeId, follower: Follower, round: Round): void {
    const replica = this.#replica;
    const { log } = replica;
    this.#round = round.number;
    // The lease counts from the first try, because the answer may be to that one.
    const flight = (follower.flight ??= { round, tries: 0, againAt: 0 });
    flight.againAt = round.at + Math.min(AGAIN_MS_MAX, AGAIN_MS * ++flight.tries);
    const index = follower.next - 1;
    const term = log.termAt(index);
    if (term === undefined) follower.copy ??= { snapshot: log.snapshot(), page: 0 };
    if (follower.copy !== undefined) {
      const { snapshot, page: number } = follower.copy;
      const { pages, ...whole } = snapshot;
      const page = { page: pages[number]!, number, count: pages.length };
      follower.toldCommitted = -1;
      return replica.sendNow(node, { type: "copy", round: round.number, ...whole, ...page, history: log.history });
    }
    const entries = log.entriesFrom(follower.next, BATCH_WEIGHT);
    const { committed } = log;
    const clock = this.clockOf(this.votesOfLease() ?? []);
    follower.toldCommitted = Math.min(committed, index + entries.length);
    const before = { index, term: term! };
    const unchecked = follower.history !== "accepted" && { history: log.history };
    replica.sendNow(node, { type: "append", round: round.number, before, entries, committed, clock, ...unchecked });
  }
}
