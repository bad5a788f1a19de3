/**
 * Leader election on demand. Unlike in standard Raft there are no periodic heartbeats and no election timeout: a voter
 * campaigns when the failure detector reports its leader lost, or when a request needs a leader. Elections start with a
 * pre-vote (Raft thesis, 9.6), so a node that cannot win does not disrupt the leader.
 *
 * Voters make no promises about leases, because such a promise would have to survive a crash. Instead each reports how
 * long ago it last acknowledged a leader, and the winner waits until any old lease must have expired.
 *
 * Limits: ATTEMPTS_MAX pre-votes for each call of `schedule`.
 */

import { assert } from "../../../base/assert.ts";
import type { Millis, NodeId } from "../../dynamo/protocol/identifiers.ts";
import { isNewer } from "../rows/entry.ts";
import type { MessageOf } from "../group-message.ts";
import { isOnlyVoter } from "./leader.ts";
import { isQuorum, votersOf } from "./quorum.ts";
import type { Replica } from "./replica.ts";
import { QUEUED_MS, linksOf } from "./slow-links.ts";

/** The winner waits this many lease durations, which tolerates one clock running 50% faster than another. */
const LEASES_WAITED = 1.5;
const LONG_AGO_MS = 3_600_000;
/** A leader that leaves a request unanswered and has sent nothing for this long may be replaced. */
const LEADER_SILENCE_MS = 1_500;
const JITTER_MS = 150;
const HEAD_START_MS = 200;
/** A log replica could only pass leadership on, so it gives the full voters this long to win without it. */
const RELAY_DELAY_MS = 1_000;
const RETRY_MS = 400;
const ATTEMPTS_MAX = 6;

export class Election {
  readonly #replica: Replica;
  /** The voters that granted their vote, with the latest local time at which each may have acknowledged a leader. */
  readonly #votes = new Map<NodeId, Millis>();
  readonly #preVotes = new Set<NodeId>();
  /** The term in which this node has asked for `#votes`, until it wins or gives up. */
  #candidateTerm: number | undefined;
  /**
   * `#attempts` counts the pre-votes since the last call of `schedule`. `#failures` counts those since there last was a
   * leader or no need for one, and sets the backoff.
   */
  #attempts = 0;
  #failures = 0;
  #insists = false;
  #isTransfer = false;
  /** The last pre-vote that this server has granted to another server. */
  #granted: { readonly term: number; readonly at: Millis } | undefined;
  wakeAt: Millis = Infinity;
  /** A voter that has reported that it still reaches a leader. Requests can be routed through it. */
  via: NodeId | undefined;
  /** Set on winning: the time by which the lease of every earlier leader has expired. */
  oldLeaseEndsAt: Millis = 0;

  constructor(replica: Replica) {
    this.#replica = replica;
  }

  get memory(): unknown {
    return [
      this.#votes,
      this.#preVotes,
      this.#candidateTerm,
      this.#attempts,
      this.#failures,
      this.#insists,
      this.#isTransfer,
      this.#granted,
      this.wakeAt,
      this.via,
      this.oldLeaseEndsAt,
    ];
  }

  /**
   * Whether a server is about to ask for this node's vote. Acknowledging an old leader that returns now would
   * not stop the election, but would make its winner wait out a whole new lease.
   */
  get expectsCandidate(): boolean {
    const { host, term } = this.#replica;
    return this.#granted?.term === term && host.now < this.#granted.at + RETRY_MS / 2;
  }

  /** Schedules a campaign if a leader is needed. `insists` means that the current leader left a request unanswered. */
  schedule(insists = false): void {
    const { host } = this.#replica;
    this.#insists ||= insists;
    if (!this.#shouldCampaign()) return void (this.#insists = false);
    this.#attempts = 0;
    if (this.wakeAt < Infinity) return;
    const isAlone = isQuorum(this.#replica.log.config, (node) => node === host.self);
    this.wakeAt = host.now + (isAlone || this.#isServer(host.self) ? 0 : 1 + host.random(JITTER_MS));
    // Partitions transfer leadership between equal nodes, and the others must not outrun the target.
    if (this.#replica.group !== 0 && !isAlone) this.wakeAt += HEAD_START_MS;
    if (this.#replica.log.isLogOnly) this.wakeAt += RELAY_DELAY_MS;
  }

  /** Starts or repeats the pre-vote when it is due. Gives up when a leader appears or the attempts are used up. */
  advance(): void {
    const replica = this.#replica;
    const isSettled = replica.leads || (replica.role === "following" && !this.#shouldCampaign());
    if (!isSettled && replica.host.now < this.wakeAt) return;
    if (this.#shouldCampaign() && !isSettled && this.#attempts++ < ATTEMPTS_MAX) return this.#campaign("asking");
    if (replica.role === "asking" || replica.role === "standing") replica.role = "following";
    this.wakeAt = Infinity;
    this.#closeBallot();
    this.#failures = 0;
    this.#insists = false;
  }

  /**
   * Starts an election in the next term. `isTransfer` marks a leadership transfer: the previous leader had waited out
   * all earlier leases and has given up its own, so the winner need not wait.
   */
  becomeCandidate(isTransfer = false): void {
    const replica = this.#replica;
    assert(replica.log.takesEntries && !replica.isDoubtful, "a candidate must have a trusted replica");
    replica.enterTerm(replica.term + 1);
    replica.vote = replica.host.self;
    this.#isTransfer = isTransfer;
    this.#closeBallot();
    this.#candidateTerm = replica.term;
    this.#campaign("standing");
  }

  /**
   * Returns true if this node has won although its disk cannot store its vote. The only voter has no rival to whom it
   * could give that vote after a crash. It serves only reads, and tells no follower of the term, until the disk works.
   */
  winsUnflushed(): boolean {
    const replica = this.#replica;
    const { disk, leads, isDoubtful } = replica;
    if (!disk.isFailing || leads || isDoubtful || !disk.lacksOnlyState || !isOnlyVoter(replica)) return false;
    this.becomeCandidate();
    this.#closeBallot();
    this.oldLeaseEndsAt = replica.ackedAt + LEASES_WAITED * replica.host.leaseMs;
    return true;
  }

  onVote(from: NodeId, { term, last, isTrial: isPreVote, insists }: MessageOf<"vote">): void {
    const replica = this.#replica;
    const { host, log } = replica;
    const isOwn = from === host.self;
    const isBehind = isNewer(log.last, last);
    const hasLeader = isPreVote && !isOwn && (replica.leads || this.#trustsLeader(insists));
    const isRival = !isOwn && replica.role === "asking" && !isNewer(last, log.last) && this.#hasPriorityOver(from);
    const isFree = isPreVote ? !hasLeader && !isRival : (replica.vote ?? from) === from;
    const isGranted = isFree && term === replica.term && !isBehind && !replica.isDoubtful;
    if (isGranted && !isPreVote && !isOwn) {
      replica.vote = from;
      replica.disk.changed("strict");
    }
    if (isGranted && !isOwn) {
      const hasLostLeader = isPreVote && replica.leader !== undefined;
      if (hasLostLeader && this.#isServer(from) && this.#isServer(host.self)) this.#granted = { term, at: host.now };
      // Give the candidate time to win, and campaign afterwards if it has not.
      if (replica.role === "asking") replica.role = "following";
      this.wakeAt = host.now + RETRY_MS + host.random(RETRY_MS);
    }
    const quietMs = Math.min(LONG_AGO_MS, host.now - replica.ackedAt);
    replica.send(from, { type: "vote-reply", isTrial: isPreVote, isGranted, hasLeader, quietMs });
    // The rival may have refused this server before it lost the leader too. Without a new request, both would back off.
    if (isPreVote && isRival && this.#isServer(from) && !this.#preVotes.has(from))
      replica.send(from, { type: "vote", last: log.last, isTrial: true, insists: this.#insists });
    // The candidate's log is behind ours, so it may be unable to win. Campaign in its place.
    if (isBehind && !hasLeader) this.schedule(insists);
    if (isBehind && !hasLeader && replica.mayRelay && replica.role === "following") this.wakeAt = host.now;
  }

  /** Counts a vote or pre-vote. Returns true if this node has now won the election. */
  onReply(from: NodeId, { term, isTrial: isPreVote, isGranted, hasLeader, quietMs }: MessageOf<"vote-reply">): boolean {
    const replica = this.#replica;
    const { host } = replica;
    if (hasLeader) this.via = from;
    if (!isGranted || term !== replica.term) return false;
    if (isPreVote) {
      if (replica.role !== "asking") return false;
      this.#preVotes.add(from);
      if (isQuorum(replica.log.config, (node) => this.#preVotes.has(node))) this.becomeCandidate();
      return false;
    }
    // A vote still counts after the next pre-vote has begun, because that leaves the term as it is. Otherwise voters
    // whose flushes take longer than the retry delay would go through several terms without a leader.
    const isStillCandidate = replica.role === "asking" && term === this.#candidateTerm;
    if (replica.role !== "standing" && !isStillCandidate) return false;
    this.#votes.set(from, host.now - quietMs);
    if (!isQuorum(replica.log.config, (node) => this.#votes.has(node))) return false;
    const ackedAt = this.#isTransfer ? -Infinity : Math.max(...this.#votes.values());
    this.oldLeaseEndsAt = ackedAt + LEASES_WAITED * host.leaseMs;
    this.#closeBallot();
    replica.role = "standing";
    return true;
  }

  #closeBallot(): void {
    this.#votes.clear();
    this.#preVotes.clear();
    this.#candidateTerm = undefined;
  }

  #campaign(role: "asking" | "standing"): void {
    const replica = this.#replica;
    const { host, log } = replica;
    replica.role = role;
    this.#preVotes.clear();
    // Back off after each failure, because slow links and disks need more time.
    if (role === "asking") this.#failures = Math.min(ATTEMPTS_MAX, this.#failures + 1);
    this.wakeAt = host.now + RETRY_MS * Math.max(1, this.#failures) + host.random(RETRY_MS);
    for (const node of votersOf(log.config))
      replica.send(node, { type: "vote", last: log.last, isTrial: role === "asking", insists: this.#insists });
  }

  #shouldCampaign(): boolean {
    const replica = this.#replica;
    return !replica.leads && !this.#trustsLeader(this.#insists) && (replica.mayLead || replica.mayRelay);
  }

  #trustsLeader(insists: boolean): boolean {
    const { reachesLeader, heardAt = -Infinity, host, leader } = this.#replica;
    // The leader is not silent while one of its messages, or one to it, is crossing a slow link.
    if (reachesLeader && host.now - linksOf(host).progressAt(leader!, []) < QUEUED_MS) return true;
    return reachesLeader && !(insists && host.now - heardAt >= LEADER_SILENCE_MS);
  }

  /** Breaks the tie between two pre-candidates with equal logs: a server goes first, then the lower id. */
  #hasPriorityOver(rival: NodeId): boolean {
    const { self } = this.#replica.host;
    if (this.#replica.log.isLogOnly) return false;
    return this.#isServer(self) === this.#isServer(rival) ? self < rival : this.#isServer(self);
  }

  #isServer(node: NodeId): boolean {
    return this.#replica.host.members().some((member) => member.node === node && member.isServer);
  }
}
