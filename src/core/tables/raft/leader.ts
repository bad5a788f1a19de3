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
 * Limits: one follower for each voter and learner; BATCH_WEIGHT per message, or one heavier entry.
 */

import { assert } from "../../../base/assert.ts";
import type { Millis, NodeId } from "../../protocol/identifiers.ts";
import { BULK_ABOVE_BYTES } from "../../protocol/link-progress.ts";
import { eliderOf } from "./elided-entries.ts";
import { type Entry, type Page, entryWeight } from "../rows/entry.ts";
import type { MessageOf } from "../group-message.ts";
import type { Snapshot } from "./log.ts";
import { isQuorum, votersOf } from "./quorum.ts";
import type { Replica } from "./replica.ts";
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
  /** The snapshot that is being sent, and its next page. */
  transfer: { readonly snapshot: Snapshot; page: number; elide?: (page: Page) => Page } | undefined;
  isUntrusted: boolean;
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
    for (const node of votersOf(replica.log.config)) this.add(node);
    // Append a no-op: entries of earlier terms can be committed only through an entry of this term (Raft thesis,
    // 3.6.2).
    this.#noOpIndex = this.append({ rows: replica.application.firstRows(replica) });
  }

  get memory(): unknown {
    const own = [this.#ownFlushIndex, this.#ownMatchIndex, this.#noticeAt, this.#waitingRoundAt];
    return [this.#followers, this.#noOpIndex, this.#oldLeaseEndsAt, this.#round, this.#requestedRound, own];
  }

  get wakeAt(): Millis {
    const { role, host } = this.#replica;
    const retries = [...this.#followers.values()].map(({ inFlight }) => inFlight?.retryAt ?? Infinity);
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
      isUntrusted: false,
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
    if (follower.history === "accepted") follower.history = "unchecked";
    follower.sentCommitIndex = -1;
  }

  /** The leader's own acknowledgement may have been dropped while it waited for the disk, so it is repeated. */
  onDiskRecovered(): void {
    this.#ownFlushIndex = this.#ownMatchIndex;
  }

  // Follower progress

  /** Whether the follower fails to acknowledge entries, although it may be reachable. */
  isUnresponsive(node: NodeId): boolean {
    const follower = this.#followers.get(node);
    return follower !== undefined && (follower.isUntrusted || (follower.inFlight?.attempts ?? 0) > UNRESPONSIVE_AFTER);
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
      return this.#followers.get(node)?.matchIndex !== undefined && host.reachable(node) && !this.isUnresponsive(node);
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
      return isAbsent || sentCommitIndex >= index;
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

  onReply(from: NodeId, { round, state, upTo, mayLead, wall }: MessageOf<"append-reply">): void {
    const { host, log } = this.#replica;
    if (from === host.self) return void (this.#ownMatchIndex = upTo);
    const follower = this.#followers.get(from);
    const inFlight = follower?.inFlight;
    if (follower === undefined || inFlight === undefined || round < inFlight.round.number) return;
    follower.inFlight = undefined;
    follower.isUntrusted = state === "doubtful";
    follower.history = state === "doubtful" ? "unchecked" : "accepted";
    follower.mayLead = mayLead;
    if (state === "doubtful") return void (follower.matchIndex = follower.ackedRound = undefined);
    follower.ackedRound = inFlight.round;
    follower.wallOffsetMs = wall - host.now;
    if (state === "empty") {
      follower.matchIndex = undefined;
      follower.transfer ??= { snapshot: log.snapshot(), page: 0 };
      if (upTo > follower.transfer.page) this.pageTakenAt = host.now;
      follower.transfer.page = Math.min(upTo, follower.transfer.snapshot.pages.length - 1);
      return;
    }
    follower.transfer = undefined;
    follower.nextIndex = Math.min(upTo, log.last.index) + 1;
    if (state === "has") follower.matchIndex = follower.nextIndex - 1;
    else follower.sentCommitIndex = -1;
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
    const answers = (node: NodeId): boolean => host.reachable(node) && !this.isUnresponsive(node);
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
    const lastToSend = this.#lastToSend;
    for (const [node, follower] of this.#followers) {
      const { inFlight, nextIndex, matchIndex, transfer, ackedRound, sentCommitIndex } = follower;
      if (!host.reachable(node)) follower.inFlight = undefined;
      if (!host.reachable(node) || follower.isUntrusted) continue;
      // The message may still be queued. A retry would follow it, and count towards UNRESPONSIVE_AFTER.
      if (inFlight !== undefined && now >= inFlight.retryAt)
        inFlight.retryAt = Math.max(inFlight.retryAt, this.movedAt([node]) + QUEUED_MS);
      const lacks =
        nextIndex <= lastToSend || matchIndex === undefined || transfer !== undefined || sentCommitIndex < 0;
      const isStale =
        (ackedRound?.number ?? 0) < this.#requestedRound || (isNoticeDue && sentCommitIndex < log.commitIndex);
      if (inFlight === undefined ? lacks || isStale : now >= inFlight.retryAt) this.#sendTo(node, follower, round);
      else if (inFlight === undefined && sentCommitIndex < log.commitIndex)
        this.#noticeAt = Math.min(this.#noticeAt, now + COMMIT_NOTICE_MS);
    }
  }

  /**
   * A leader that is a quorum by itself sends only committed entries. A follower then never holds an acknowledged write
   * as uncommitted, which it would let this leader overwrite after a restore from a backup (`divergence.ts`).
   */
  get #lastToSend(): number {
    const { host, log } = this.#replica;
    return isQuorum(log.config, (node) => node === host.self) ? log.commitIndex : log.last.index;
  }

  #assertLeads(): void {
    assert(this.#replica.leads && this.#replica.term === this.term, "a leader must not act after stepping down");
  }

  #sendTo(node: NodeId, follower: Progress, round: Round): void {
    const replica = this.#replica;
    const { log } = replica;
    this.#round = round.number;
    // The lease counts from the first attempt, because a reply may belong to that attempt.
    const inFlight = (follower.inFlight ??= { round, attempts: 0, retryAt: 0 });
    inFlight.retryAt = round.at + Math.min(RETRY_MS_MAX, RETRY_MS * ++inFlight.attempts);
    const isSlow = linksOf(replica.host).progressAt(node, []) > -Infinity;
    const index = follower.nextIndex - 1;
    const term = log.termAt(index);
    if (term === undefined) follower.transfer ??= { snapshot: log.snapshot(), page: 0 };
    if (follower.transfer !== undefined) {
      const { snapshot, page: number } = follower.transfer;
      const { pages, ...whole } = snapshot;
      const mayElide = isSlow && replica.host.readsElided?.(node) === true;
      const elide = mayElide ? (follower.transfer.elide ??= eliderOf(pages)) : undefined;
      const page = { page: elide?.(pages[number]!) ?? pages[number]!, number, count: pages.length };
      follower.sentCommitIndex = -1;
      inFlight.retryAt += transferMs([page.page, ...page.page.entries], isSlow);
      return replica.sendNow(node, { type: "copy", round: round.number, ...whole, ...page, history: log.history });
    }
    const entries = log.entriesFrom(follower.nextIndex, BATCH_WEIGHT, this.#lastToSend);
    inFlight.retryAt += transferMs(entries, isSlow);
    const committed = log.commitIndex;
    const clock = this.clockOf(this.votesOfLease() ?? []);
    follower.sentCommitIndex = Math.min(committed, index + entries.length);
    const before = { index, term: term! };
    const unchecked = follower.history !== "accepted" && { history: log.history };
    replica.sendNow(node, { type: "append", round: round.number, before, entries, committed, clock, ...unchecked });
  }
}

function transferMs(entries: readonly Pick<Entry, "rows">[], isSlow: boolean): Millis {
  const weight = entries.reduce((sum, entry) => sum + entryWeight(entry), 0);
  const reportMs = weight > (isSlow ? BULK_ABOVE_BYTES : HEAVY_WEIGHT) ? RETRY_MS_MAX : 0;
  return Math.max(reportMs, Math.ceil((weight - PROMPT_WEIGHT_MAX) / WEIGHT_PER_MS));
}
