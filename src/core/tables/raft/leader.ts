/**
 * The leader of one term. It replicates entries and snapshots, advances the commit index, and tracks whether it still
 * has a quorum. Each follower has at most one message in flight, so waiting entries are sent as one batch. When there
 * is nothing to send, no timer is set and the group is idle.
 *
 * Messages are numbered in **rounds**, which serve as heartbeats. The **lease** (Raft thesis, 6.4.1) rests on the last
 * round that a quorum has acknowledged, and lasts `leaseMs` from when that round was sent. It is measured on both the
 * monotonic clock and the wall clock, because the monotonic clock may stand still while the computer sleeps.
 *
 * A leader whose disk fails steps down, unless it is the only voter. Nobody could replace that one, so it goes on
 * serving reads from the entries that its disk has.
 *
 * A log replica leads only to pass on its entries. It never serves, and hands over as soon as a full voter has them.
 *
 * Limits: one follower for each voter and learner; BATCH_WEIGHT per message, or one heavier entry.
 */

import { assert } from "../../../base/assert.ts";
import type { Millis, NodeId } from "../../dynamo/protocol/identifiers.ts";
import { BULK_ABOVE_BYTES } from "../../dynamo/protocol/link-progress.ts";
import { checkpointIn } from "./checkpoint.ts";
import { eliderOf } from "./elided-entries.ts";
import { type Entry, entryWeight } from "../rows/entry.ts";
import type { MessageOf } from "../group-message.ts";
import { LogReplicaFeed, type Transfer } from "./log-replica-feed.ts";
import { isQuorum, votersOf } from "./quorum.ts";
import type { Replica } from "./replica.ts";
import { isOutvoted } from "./row-comparison.ts";
import { QUEUED_MS, REQUEST_LANES, linksOf } from "./slow-links.ts";

const BATCH_WEIGHT = 256 * 1_024;
const RETRY_MS = 400;
const RETRY_MS_MAX = 1_000;
/**
 * One entry can have many megabytes. Resending it while it is still on its way would overflow the link's queue, so the
 * weight above the first figure gets the time that it needs at 2 Mbit/s.
 */
const PROMPT_WEIGHT_MAX = 1_048_576;
const WEIGHT_PER_MS = 250;
/** A slow link may first report progress after RETRY_MS. A message above this weight waits for that report. */
const HEAVY_WEIGHT = 64 * 1_024;
/**
 * A follower is unresponsive once a message has been sent more often than this without a reply. Count retries, not
 * elapsed time, because the leader itself may have been suspended.
 */
const UNRESPONSIVE_AFTER = 5;
/** How long a new commit index waits to piggyback on an entry before it is sent alone. */
const COMMIT_NOTICE_MS = 50;
/** The heartbeat interval of a new leader that is waiting for the old lease to expire. */
const WAITING_ROUND_MS = 500;
/** A learner may be promoted to voter when it is at most this many entries behind (Raft thesis, 4.2.1). */
const LAG_MAX = 64;

interface Round {
  readonly number: number;
  readonly at: Millis;
  readonly wall: Millis;
}

interface Progress {
  nextIndex: number;
  /** The follower's flushed log matches the leader's up to this index. Undefined until the follower has replied. */
  matchIndex: number | undefined;
  inFlight: { readonly round: Round; attempts: number; retryAt: Millis } | undefined;
  /** The latest round that the follower has acknowledged. */
  ackedRound: Round | undefined;
  /** The commit index that the follower was last sent. -1 forces another message. */
  sentCommitIndex: number;
  transfer: Transfer | undefined;
  /** Whether the follower has replied that it has no rows at all. */
  isEmpty: boolean;
  /** Defined if the follower is a log replica, or is to become one. */
  feed: LogReplicaFeed | undefined;
  isUntrusted: boolean;
  /** How its rows differ from the leader's, as last reported on this link; see `row-comparison.ts`. */
  difference: number | undefined;
  isOutvoted: boolean;
  /**
   * Whether the follower has accepted the leader's term history on this link. "disputed" means that the follower's
   * status contradicts that history.
   */
  history: "unchecked" | "disputed" | "accepted";
  mayLead: boolean;
  /** The follower's wall clock minus the leader's monotonic clock. */
  wallOffsetMs: Millis;
}

/** Whether no other node can be elected, or overwrite an entry that this node's disk has. */
export function isOnlyVoter({ log, host }: Replica): boolean {
  const voters = [...votersOf(log.config), ...votersOf(log.committedConfig)];
  return log.hasRows && voters.length > 0 && voters.every((node) => node === host.self);
}

export class Leader {
  readonly term: number;
  /** When a follower last acknowledged a page of a snapshot. */
  pageTakenAt: Millis = -Infinity;
  readonly #replica: Replica;
  readonly #followers = new Map<NodeId, Progress>();
  readonly #noOpIndex: number;
  readonly #oldLeaseEndsAt: Millis;
  #round = 0;
  #requestedRound = 0;
  /** The last index for which the leader has requested a flush of its own disk, and the last that is flushed. */
  #ownFlushIndex = 0;
  #ownMatchIndex = 0;
  #noticeAt: Millis = Infinity;
  #waitingRoundAt: Millis = 0;

  constructor(replica: Replica, oldLeaseEndsAt: Millis) {
    assert(replica.role === "standing", "only a candidate may become the leader");
    this.#replica = replica;
    this.term = replica.term;
    this.#oldLeaseEndsAt = oldLeaseEndsAt;
    replica.lead();
    replica.stranded.clear();
    for (const node of votersOf(replica.log.config)) this.add(node);
    // Append a no-op: entries of earlier terms can be committed only through an entry of this term (Raft thesis,
    // 3.6.2).
    this.#noOpIndex = this.append({ rows: replica.log.hasRows ? replica.application.firstRows(replica) : [] });
  }

  get memory(): unknown {
    const own = [this.#ownFlushIndex, this.#ownMatchIndex, this.#noticeAt, this.#waitingRoundAt];
    const followers = [...this.#followers].map(([node, each]) => [node, { ...each, feed: each.feed?.memory }] as const);
    return [new Map(followers), this.#noOpIndex, this.#oldLeaseEndsAt, this.#round, this.#requestedRound, own];
  }

  get wakeAt(): Millis {
    const { role, host } = this.#replica;
    const retries = [...this.#followers.values()].map(({ inFlight, feed }) =>
      Math.min(inFlight?.retryAt ?? Infinity, feed?.pageInFlight?.retryAt ?? Infinity),
    );
    const isWaiting = role === "waiting" && host.now < this.#oldLeaseEndsAt;
    return Math.min(this.#noticeAt, ...retries, ...(isWaiting ? [this.#oldLeaseEndsAt, this.#waitingRoundAt] : []));
  }

  get followers(): NodeId[] {
    return [...this.#followers.keys()];
  }

  /** Whether another replica may have writes that this leader lacks. No request is served until it has replied. */
  get isDisputed(): boolean {
    for (const [node, { history }] of this.#followers)
      if (history === "disputed" && this.#replica.host.reachable(node) && !this.isUnresponsive(node)) return true;
    return false;
  }

  dispute(node: NodeId): void {
    this.add(node);
    Object.assign(this.#followers.get(node)!, { history: "disputed", isUntrusted: false, sentCommitIndex: -1 });
    this.#askAgain(this.#followers.get(node)!);
  }

  /** Appends an entry in this term and returns its index. */
  append(entry: Omit<Entry, "term" | "wall">): number {
    this.#assertLeads();
    const { log, host } = this.#replica;
    log.append({ ...entry, term: this.term, wall: Math.max(1, host.wall) });
    return log.last.index;
  }

  add(node: NodeId): void {
    if (node === this.#replica.host.self || this.#followers.has(node)) return;
    this.#followers.set(node, {
      nextIndex: this.#replica.log.last.index + 1,
      matchIndex: undefined,
      inFlight: undefined,
      ackedRound: undefined,
      sentCommitIndex: 0,
      transfer: undefined,
      isEmpty: false,
      feed: undefined,
      isUntrusted: false,
      difference: undefined,
      isOutvoted: false,
      history: "unchecked",
      mayLead: false,
      wallOffsetMs: 0,
    });
  }

  remove(node: NodeId): void {
    this.#followers.delete(node);
  }

  /** The peer may have restarted, so resend immediately. Its last acknowledgement still counts for the lease. */
  onLinkChanged(node: NodeId): void {
    const follower = this.#followers.get(node);
    if (follower === undefined) return;
    follower.inFlight = follower.transfer = undefined;
    follower.difference = undefined;
    if (follower.history === "accepted") follower.history = "unchecked";
    follower.sentCommitIndex = -1;
    this.#askAgain(follower);
  }

  /** Forgets where a log replica's log ends, so that the next message finds that out. */
  #askAgain(follower: Progress): void {
    if (follower.feed === undefined) return;
    follower.nextIndex = this.#replica.log.last.index + 1;
    follower.feed.isBegun = true;
    follower.feed.isFull = false;
    follower.feed.dropBackfill();
  }

  /** The leader's own acknowledgement may have been dropped while it waited for the disk, so it is repeated. */
  onDiskRecovered(): void {
    this.#ownFlushIndex = this.#ownMatchIndex;
  }

  // Follower progress

  /** Whether the follower fails to acknowledge entries, although it may be reachable. */
  isUnresponsive(node: NodeId): boolean {
    const follower = this.#followers.get(node);
    const attempts = Math.max(follower?.inFlight?.attempts ?? 0, follower?.feed?.pageInFlight?.attempts ?? 0);
    return follower !== undefined && (follower.isUntrusted || attempts > UNRESPONSIVE_AFTER);
  }

  /** Whether the follower takes no entries: it does not answer, or is a log replica at its bound. */
  isStalled(node: NodeId): boolean {
    return this.isUnresponsive(node) || this.#followers.get(node)?.feed?.isFull === true;
  }

  isCopyingTo(node: NodeId): boolean {
    return this.#followers.get(node)?.transfer !== undefined;
  }

  isLogReplica(node: NodeId): boolean {
    return node === this.#replica.host.self
      ? this.#replica.log.isLogOnly
      : this.#followers.get(node)?.feed !== undefined;
  }

  /** Sends a learner without rows the new entries at once, and its snapshot only alongside them. */
  makeLogReplica(node: NodeId): void {
    const follower = this.#followers.get(node);
    if (follower?.isEmpty !== true || follower.feed !== undefined) return;
    follower.feed = new LogReplicaFeed(follower.transfer);
    follower.transfer = undefined;
  }

  /** Whether this log replica could bring the full replica up to date without a snapshot. */
  canRelay(logReplica: NodeId, to: NodeId): boolean {
    return this.has(to, this.#followers.get(logReplica)!.feed!.base);
  }

  /** The committed index up to which each of these nodes has flushed the log, not counting log replicas. */
  #floorOf(nodes: readonly NodeId[]): number {
    const { host, log } = this.#replica;
    const full = nodes.filter((node) => node !== host.self && !this.isLogReplica(node));
    return Math.min(log.commitIndex, ...full.map((node) => this.#followers.get(node)?.matchIndex ?? 0));
  }

  /**
   * The index up to which log replicas may drop entries. If a log replica and one full voter are the only voters, the
   * log replica drops nothing, because its log is the only second copy of those entries.
   */
  get #floor(): number {
    const voters = votersOf(this.#replica.log.config);
    return voters.length === 2 && voters.some((node) => this.isLogReplica(node)) ? 0 : this.#floorOf(this.#heirs);
  }

  /** The voters, and the learners that may become voters at any moment. */
  get #heirs(): NodeId[] {
    const ready = this.followers.filter((node) => this.#answers(node) && this.hasCaughtUp(node));
    return [...votersOf(this.#replica.log.config), ...ready];
  }

  #answers(node: NodeId): boolean {
    return this.#replica.host.reachable(node) && !this.isUnresponsive(node);
  }

  has(node: NodeId, index: number): boolean {
    return (
      (node === this.#replica.host.self ? this.#ownMatchIndex : (this.#followers.get(node)?.matchIndex ?? -1)) >= index
    );
  }

  /**
   * Whether a committed entry would outlive a restore of this node's disk. A leader that is a quorum by itself needs
   * the other servers to have it, or else one tab. It does not wait for absent or empty followers.
   */
  isCopied(index: number): boolean {
    const { host, log } = this.#replica;
    if (!isQuorum(log.config, (node) => node === host.self)) return true;
    const copies = host.members().filter(({ node }) => {
      return this.#followers.get(node)?.matchIndex !== undefined && this.#answers(node) && !this.isLogReplica(node);
    });
    const servers = copies.filter(({ isServer }) => isServer);
    const hasIt = ({ node }: { readonly node: NodeId }): boolean => this.has(node, index);
    return servers.length > 0 || copies.length === 0 ? servers.every(hasIt) : copies.some(hasIt);
  }

  /** When a slow link last made progress while a message to one of these followers was in flight. */
  movedAt(nodes: readonly NodeId[]): Millis {
    const links = linksOf(this.#replica.host);
    let at = -Infinity;
    for (const node of nodes) {
      const follower = this.#followers.get(node);
      if (follower?.inFlight === undefined) continue;
      at = Math.max(at, links.progressAt(node, follower.transfer === undefined ? REQUEST_LANES : ["background"]));
    }
    return at;
  }

  /** Whether every follower that takes entries has been sent this commit index. */
  hasAnnounced(index: number): boolean {
    return [...this.#followers].every(([node, { matchIndex, sentCommitIndex }]) => {
      const isAbsent = matchIndex === undefined || !this.#replica.host.reachable(node) || this.isUnresponsive(node);
      return isAbsent || this.isLogReplica(node) || sentCommitIndex >= index;
    });
  }

  hasCaughtUp(node: NodeId): boolean {
    return this.has(node, Math.max(this.#noOpIndex, this.#replica.log.commitIndex - LAG_MAX));
  }

  canTakeOver(node: NodeId): boolean {
    return (
      this.#replica.host.reachable(node) && !this.isUnresponsive(node) && this.#followers.get(node)?.mayLead === true
    );
  }

  /** The number of the first round that starts after this moment. */
  get nextRound(): number {
    return this.#round + 1;
  }

  requestRound(number = this.nextRound): void {
    this.#requestedRound = Math.max(this.#requestedRound, number);
  }

  /** The voters that have acknowledged this round or a later one; undefined if they are not a quorum. */
  votesOfRound(number: number): NodeId[] | undefined {
    return this.#votes((round) => round.number >= number);
  }

  /** The voters on which the lease rests; undefined unless more than `share` of the lease is left. */
  votesOfLease(share = 0): NodeId[] | undefined {
    const { now, wall, leaseMs } = this.#replica.host;
    const lastsMs = leaseMs * (1 - share);
    return this.#votes((round) => Math.max(now - round.at, Math.abs(wall - round.wall)) < lastsMs);
  }

  #votes(counts: (round: Round) => boolean): NodeId[] | undefined {
    const { host, log } = this.#replica;
    const votes = votersOf(log.config).filter((node) => {
      const ackedRound = this.#followers.get(node)?.ackedRound;
      return node === host.self || (ackedRound !== undefined && counts(ackedRound));
    });
    return isQuorum(log.config, (node) => votes.includes(node)) ? votes : undefined;
  }

  /**
   * The median of these voters' wall clocks, or the lower of the middle two. A single clock that is ahead therefore
   * cannot expire items.
   */
  clockOf(votes: readonly NodeId[]): Millis {
    const { now, wall } = this.#replica.host;
    const walls = votes.map((node) => now + (this.#followers.get(node)?.wallOffsetMs ?? wall - now));
    return walls.sort((a, b) => a - b)[(walls.length - 1) >> 1] ?? wall;
  }

  onReply(from: NodeId, { round, state, upTo, mayLead, wall, logOnly, difference }: MessageOf<"append-reply">): void {
    const { host, log, logOnlyNodes } = this.#replica;
    if (from === host.self) return void (this.#ownMatchIndex = upTo);
    const follower = this.#followers.get(from);
    if (state === "copying") return follower && this.#onPageTaken(follower, round, upTo, logOnly === undefined);
    const inFlight = follower?.inFlight;
    if (follower === undefined || inFlight === undefined || round < inFlight.round.number) return;
    follower.inFlight = undefined;
    follower.isUntrusted = state === "doubtful";
    follower.history = state === "doubtful" ? "unchecked" : "accepted";
    follower.mayLead = mayLead;
    follower.difference = state === "has" ? (difference ?? follower.difference) : undefined;
    if (state === "doubtful") follower.feed?.dropBackfill();
    if (state === "doubtful") return void (follower.matchIndex = follower.ackedRound = undefined);
    follower.ackedRound = inFlight.round;
    follower.wallOffsetMs = wall - host.now;
    follower.isEmpty = state === "empty" && (follower.isEmpty || follower.transfer === undefined);
    if (logOnly !== undefined) (follower.feed ??= new LogReplicaFeed()).onReport(logOnly);
    else if (state !== "empty") follower.feed = undefined;
    else if (logOnlyNodes.has(from)) follower.feed ??= new LogReplicaFeed();
    if (follower.feed !== undefined) follower.feed.isBegun = state !== "empty";
    const lacksBase = state === "empty" || (state === "differs" && follower.nextIndex <= log.base.index + 1);
    if (log.isLogOnly && lacksBase) return this.#offerCheckpoint(from, follower);
    if (state === "empty") {
      follower.matchIndex = undefined;
      if (follower.feed !== undefined) return void (follower.transfer = undefined);
      follower.transfer ??= { snapshot: log.snapshot(), page: 0 };
      if (upTo > follower.transfer.page) this.pageTakenAt = host.now;
      follower.transfer.page = Math.min(upTo, follower.transfer.snapshot.pages.length - 1);
      return;
    }
    follower.transfer = undefined;
    follower.nextIndex = Math.min(upTo, log.last.index) + 1;
    if (state === "has") follower.matchIndex = follower.nextIndex - 1;
    else follower.sentCommitIndex = -1;
    // A follower reports its commit index, and may have more entries than that.
    if (log.isLogOnly) follower.nextIndex = Math.max(follower.nextIndex, log.base.index + 1);
  }

  /** A log replica has no other snapshot for a follower that lacks the beginning of its log, so it tries only once. */
  #offerCheckpoint(node: NodeId, follower: Progress): void {
    const { log, stranded } = this.#replica;
    const snapshot = follower.transfer === undefined && follower.feed === undefined ? checkpointIn(log) : undefined;
    follower.transfer = snapshot && { snapshot, page: 0 };
    if (snapshot === undefined) stranded.add(node);
  }

  #onPageTaken(follower: Progress, round: number, received: number, mayHaveRows: boolean): void {
    if (follower.feed?.onPageTaken(round, received) !== true) return;
    this.pageTakenAt = this.#replica.host.now;
    if (!mayHaveRows) return;
    // The reply to one more message confirms that it is a full replica now, and tells whether it can lead.
    follower.feed = undefined;
    follower.sentCommitIndex = -1;
  }

  // Called in each step

  /**
   * Advances the commit index, and starts serving once the no-op is committed and the old lease has expired. Steps down
   * if no quorum is responsive, so that the others can elect a new leader (Raft thesis, 6.2).
   */
  evaluate(): void {
    this.#assertLeads();
    const replica = this.#replica;
    const { host, log } = replica;
    const answers = (node: NodeId): boolean => this.#answers(node);
    // Unlike Raft, require the leader's own disk in every quorum, so the last leader has every acknowledged write.
    const indexes = [this.#ownMatchIndex, ...[...this.#followers.values()].map(({ matchIndex = 0 }) => matchIndex)];
    const isCommitted = (index: number): boolean =>
      index >= this.#noOpIndex && index <= this.#ownMatchIndex && isQuorum(log.config, (node) => this.has(node, index));
    const index = Math.max(...indexes.filter((each) => each > log.commitIndex && isCommitted(each)));
    if (index > log.commitIndex) {
      // Otherwise the log could move on during every transfer of a large snapshot, and the follower never catch up.
      log.neededFrom = Infinity;
      for (const [node, { transfer, nextIndex }] of this.#followers)
        if (answers(node))
          log.neededFrom = Math.min(log.neededFrom, transfer ? transfer.snapshot.at.index + 1 : nextIndex);
      log.commit(index);
      if (this.#followers.size > 0) this.#noticeAt = Math.min(this.#noticeAt, host.now + COMMIT_NOTICE_MS);
    }
    const { isFailing } = replica.disk;
    if ((isFailing && !isOnlyVoter(replica)) || !isQuorum(log.config, answers)) return replica.follow();
    if (log.isLogOnly) return this.#handOver();
    if (this.#compareRows()) return replica.distrustDisk();
    // The entries before the no-op were flushed before the election, and may have been acknowledged.
    if (isFailing) log.commit(this.#noOpIndex - 1);
    else if (log.commitIndex < this.#noOpIndex) return;
    if (replica.role === "leading" || host.now < this.#oldLeaseEndsAt) return;
    replica.role = "leading";
    replica.served = this.term;
    replica.ackedAt = -Infinity;
    replica.disk.changed("lazy");
    replica.note("leading");
  }

  /** Marks the followers whose rows a majority contradicts. Returns true if it contradicts the leader's own. */
  #compareRows(): boolean {
    const { host, log } = this.#replica;
    const differences = new Map([[host.self, 0]]);
    for (const [node, { difference }] of this.#followers)
      if (difference !== undefined && this.#answers(node)) differences.set(node, difference);
    const differs = [...differences.values()].some((difference) => difference !== 0);
    this.#replica.onCompared(differs);
    const wrong = differs ? host.members().filter((member) => isOutvoted(member, differences, log.config)) : [];
    for (const [node, follower] of this.#followers) {
      const isWrong = wrong.some((member) => member.node === node);
      if (isWrong && !follower.isOutvoted) follower.sentCommitIndex = -1;
      follower.isOutvoted = isWrong;
    }
    return wrong.some(({ node }) => node === host.self);
  }

  /** The target of `stand` does not wait for old leases, so this log replica waits them out first. */
  #handOver(): void {
    const replica = this.#replica;
    const { host, log, stranded } = replica;
    const others = votersOf(log.config).filter((node) => node !== host.self && this.#answers(node));
    const hasAll = (node: NodeId): boolean => this.has(node, log.last.index);
    if (others.every((node) => stranded.has(node))) return replica.follow();
    if (host.now < this.#oldLeaseEndsAt) return;
    const target = others.find((node) => hasAll(node) && this.canTakeOver(node));
    if (target === undefined && others.some((node) => !hasAll(node) && !stranded.has(node))) return;
    replica.follow();
    if (target !== undefined) replica.sendNow(target, { type: "stand" });
    // These have every entry now, and will campaign themselves once they can.
    else for (const node of others) stranded.add(node);
  }

  /** Sends to each follower that is behind and has nothing in flight, or whose reply is overdue. */
  send(): void {
    this.#assertLeads();
    const replica = this.#replica;
    const { host, log } = replica;
    const { now, wall } = host;
    const lastIndex = log.last.index;
    if (lastIndex > this.#ownFlushIndex) {
      this.#ownFlushIndex = lastIndex;
      replica.send(host.self, { type: "append-reply", round: 0, state: "has", upTo: lastIndex, mayLead: true, wall });
    }
    if (replica.role === "waiting" && now >= this.#waitingRoundAt) {
      this.#waitingRoundAt = now + WAITING_ROUND_MS;
      this.requestRound();
    }
    const isNoticeDue = now >= this.#noticeAt;
    if (isNoticeDue) this.#noticeAt = Infinity;
    // The term may not be on disk, so no follower may adopt it; see `Election.winsUnflushed`.
    if (replica.disk.isFailing && this.#ownMatchIndex < this.#noOpIndex) {
      for (const follower of this.#followers.values()) follower.inFlight = undefined;
      return;
    }
    const round = { number: this.nextRound, at: now, wall };
    for (const [node, follower] of this.#followers) {
      const { inFlight, nextIndex, matchIndex, transfer, ackedRound, sentCommitIndex, feed } = follower;
      if (!host.reachable(node)) follower.inFlight = undefined;
      if (!host.reachable(node)) feed?.dropBackfill();
      if (!host.reachable(node) || follower.isUntrusted || replica.stranded.has(node)) continue;
      const lastToSend = this.#lastToSend(follower);
      const committed = Math.min(log.commitIndex, lastToSend);
      // The message may still be queued. A retry would follow it, and count towards UNRESPONSIVE_AFTER.
      if (inFlight !== undefined && now >= inFlight.retryAt)
        inFlight.retryAt = Math.max(inFlight.retryAt, this.movedAt([node]) + QUEUED_MS);
      const lacks =
        nextIndex <= lastToSend || matchIndex === undefined || transfer !== undefined || sentCommitIndex < 0;
      const hasRoom = feed?.awaits(this.#floor) === true;
      const isStale =
        (ackedRound?.number ?? 0) < this.#requestedRound || (isNoticeDue && sentCommitIndex < committed) || hasRoom;
      if (inFlight === undefined ? lacks || isStale : now >= inFlight.retryAt) this.#sendTo(node, follower, round);
      else if (inFlight === undefined && sentCommitIndex < committed)
        this.#noticeAt = Math.min(this.#noticeAt, now + COMMIT_NOTICE_MS);
      if (feed?.isBegun === true) this.#backfill(node, feed, round);
    }
  }

  /**
   * A leader that is a quorum by itself sends only committed entries. A follower then never holds an acknowledged write
   * as uncommitted, which it would let this leader overwrite after a restore from a backup (`divergence.ts`).
   */
  #lastToSend({ feed, nextIndex }: Progress): number {
    const { host, log } = this.#replica;
    if (feed?.isFull === true && !this.#isUrgent) return nextIndex - 1;
    return isQuorum(log.config, (node) => node === host.self) ? log.commitIndex : log.last.index;
  }

  /** Whether a change of voters or of the leader is unfinished. A log replica's bound must not hold up either. */
  get #isUrgent(): boolean {
    const { config, commitIndex } = this.#replica.log;
    return commitIndex < Math.max(config.index, this.#noOpIndex);
  }

  #assertLeads(): void {
    assert(this.#replica.leads && this.#replica.term === this.term, "a leader must not act after stepping down");
  }

  #sendTo(node: NodeId, follower: Progress, round: Round): void {
    const replica = this.#replica;
    const { log } = replica;
    const { feed } = follower;
    const begins = feed !== undefined && (!feed.isBegun || log.termAt(follower.nextIndex - 1) === undefined);
    if (begins && !this.#choosesBeginning(follower, feed)) return void (follower.inFlight = undefined);
    this.#round = round.number;
    // The lease counts from the first attempt, because a reply may belong to that attempt.
    const inFlight = (follower.inFlight ??= { round, attempts: 0, retryAt: 0 });
    inFlight.retryAt = round.at + Math.min(RETRY_MS_MAX, RETRY_MS * ++inFlight.attempts);
    const index = follower.nextIndex - 1;
    const term = log.termAt(index);
    if (term === undefined) follower.transfer ??= { snapshot: log.snapshot(), page: 0 };
    if (follower.transfer !== undefined) {
      follower.sentCommitIndex = -1;
      return void (inFlight.retryAt += this.#sendPage(node, follower.transfer, round));
    }
    const entries = log.entriesFrom(follower.nextIndex, BATCH_WEIGHT, this.#lastToSend(follower));
    inFlight.retryAt += transferMs(entries, this.#isSlow(node));
    const committed = log.commitIndex;
    const clock = this.clockOf(this.votesOfLease() ?? []);
    follower.sentCommitIndex = Math.min(committed, index + entries.length);
    const before = { index, term: term! };
    const unchecked = (follower.history !== "accepted" || begins) && { history: log.history };
    const orders = feed?.ordersFor(this.#floor, this.#isUrgent);
    const optional = {
      ...unchecked,
      ...(log.hasRows && { digest: log.rows.digest }),
      ...(follower.isOutvoted && { isOutvoted: true }),
      ...(orders && { orders: begins ? { ...orders, seats: log.committedConfig } : orders }),
    };
    replica.sendNow(node, { type: "append", round: round.number, before, entries, committed, clock, ...optional });
  }

  /**
   * Chooses where a log replica's log begins: at a position that every responsive full voter has, so that it can bring
   * them up to date. Returns false while one of them is too far behind for that.
   */
  #choosesBeginning(follower: Progress, feed: LogReplicaFeed): boolean {
    const { log } = this.#replica;
    const earliest = Math.max(log.base.index, log.committedConfig.index);
    const floor = this.#floorOf(this.#heirs.filter((node) => this.#answers(node)));
    feed.isBegun = feed.isFull = false;
    feed.pageInFlight = undefined;
    if (floor < earliest) return false;
    if (feed.limited(floor) < earliest) feed.dropBackfill();
    follower.nextIndex = feed.limited(floor) + 1;
    feed.base = Math.max(feed.base, follower.nextIndex - 1);
    return true;
  }

  /** Sends a log replica the next page of its snapshot, unless it is to stay a log replica. */
  #backfill(node: NodeId, feed: LogReplicaFeed, round: Round): void {
    const { host, log, logOnlyNodes } = this.#replica;
    if (logOnlyNodes.has(node) || !log.hasRows || log.commitIndex < feed.base) return feed.dropBackfill();
    const sent = feed.pageInFlight;
    if (sent !== undefined && round.at >= sent.retryAt)
      sent.retryAt = Math.max(sent.retryAt, linksOf(host).progressAt(node, ["background"]) + QUEUED_MS);
    if (sent !== undefined && round.at < sent.retryAt) return;
    this.#round = round.number;
    const inFlight = (feed.pageInFlight ??= { round: round.number, attempts: 0, retryAt: 0 });
    inFlight.retryAt = round.at + Math.min(RETRY_MS_MAX, RETRY_MS * ++inFlight.attempts);
    inFlight.retryAt += this.#sendPage(node, (feed.backfill ??= { snapshot: log.snapshot(), page: 0 }), round, true);
  }

  /** Returns how much longer than a small message the page may take. */
  #sendPage(node: NodeId, transfer: Transfer, round: Round, isBackfill = false): Millis {
    const replica = this.#replica;
    const { snapshot, page: number } = transfer;
    const { pages, ...whole } = snapshot;
    const isSlow = this.#isSlow(node);
    const elide = isSlow ? (transfer.elide ??= eliderOf(pages)) : undefined;
    const page = { page: elide?.(pages[number]!) ?? pages[number]!, number, count: pages.length };
    const optional = { history: replica.log.history, ...(isBackfill && { isBackfill }) };
    replica.sendNow(node, { type: "copy", round: round.number, ...whole, ...page, ...optional });
    return transferMs([page.page, ...page.page.entries], isSlow);
  }

  #isSlow(node: NodeId): boolean {
    return linksOf(this.#replica.host).progressAt(node, []) > -Infinity;
  }
}

function transferMs(entries: readonly Pick<Entry, "rows">[], isSlow: boolean): Millis {
  const weight = entries.reduce((sum, entry) => sum + entryWeight(entry), 0);
  const reportMs = weight > (isSlow ? BULK_ABOVE_BYTES : HEAVY_WEIGHT) ? RETRY_MS_MAX : 0;
  return Math.max(reportMs, Math.ceil((weight - PROMPT_WEIGHT_MAX) / WEIGHT_PER_MS));
}
