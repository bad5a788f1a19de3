/**
 * One node's part in the Raft group. It connects the replica, the election, the leader and the request router. The host
 * reports each event to it, calls `settle` at the end of each step, and calls `settle` again at `wakeAt`.
 */

import type { Millis, NodeId, RequestId, Ticket } from "../dynamo/protocol/identifiers.ts";
import { fitting } from "../dynamo/protocol/shapes.ts";
import type { MemberParts } from "./member-parts.ts";
import { NO_APPLICATION } from "./raft/application.ts";
import { Bootstrap } from "./recovery/bootstrap.ts";
import type { Divergence } from "./recovery/divergence.ts";
import { Election } from "./raft/election.ts";
import { continuesParent } from "./raft/era.ts";
import type { GroupHost, GroupSeed } from "./group-host.ts";
import { type GroupMessage, type MessageOf, tableRequest } from "./group-message.ts";
import { InternalRequests } from "./serving/internal-requests.ts";
import type { Leader } from "./raft/leader.ts";
import { catalogVersion } from "./partitions/routes.ts";
import { countOf, votersOf } from "./raft/quorum.ts";
import type { Reconfiguration } from "./raft/reconfiguration.ts";
import type { Recovery } from "./recovery/recovery.ts";
import { Replica, type SavedTables } from "./raft/replica.ts";
import { Requests } from "./serving/requests.ts";
import { Resignation } from "./serving/resignation.ts";
import { viewOf } from "./rows/row-view.ts";
import type { Service } from "./serving/serving.ts";
import { isEventual } from "./request-kinds.ts";
import type { TableRequest, TableResult, TablesView, VoteCount } from "./table-request.ts";
import { ruleIn } from "./raft/vote-rule.ts";
import { serversAmong } from "./raft/voter-selection.ts";

/** A replica that serves eventual reads checks that it still gets updates after this long without a leader. */
const UNHEARD_MS = 10_000;
const TERMS_SHOWN = 32;
/** By this time after a leader has stepped down, its status has normally reached the voters. */
const STEP_DOWN_KNOWN_MS = 1_500;

/** The components that exist only while this node is the leader. */
interface Leadership {
  readonly leader: Leader;
  readonly reconfiguration: Reconfiguration;
  readonly service: Service;
}

export class Group {
  readonly replica: Replica;
  readonly #host: GroupHost;
  readonly #election: Election;
  readonly #bootstrap: Bootstrap;
  readonly #requests: Requests;
  readonly #internal: InternalRequests;
  readonly #resignation: Resignation;
  /** These three are undefined on a light client, which handles only replies and never leads. */
  readonly #member: MemberParts | undefined;
  readonly #recovery: Recovery | undefined;
  readonly #divergence: Divergence | undefined;
  #leadership: Leadership | undefined;
  /** The peers that have been sent this node's current status (a `news` message). */
  readonly #statusSentTo = new Set<NodeId>();
  #isStatusDue = true;
  #checkedAt: Millis;
  /** The values at the end of the previous step, for detecting changes. */
  #previous: { readonly era: string; readonly leader: NodeId | undefined; readonly seatsIndex: number };
  /** What the last status said about this node's disk and about `tableVotes`. */
  #announced = "";
  #isClosing = false;
  #ledUntil: Millis = -Infinity;
  /** The commit index at which this leader last looked for changes of the catalog. */
  #catalogIndex = 0;

  constructor(host: GroupHost, member: MemberParts | undefined, saved: SavedTables = new Map()) {
    const replica = (this.replica = new Replica(host, saved, member?.application ?? NO_APPLICATION));
    this.#host = host;
    this.#member = member;
    this.#checkedAt = host.now;
    this.#election = new Election(replica);
    this.#bootstrap = new Bootstrap(replica);
    this.#recovery = member && new member.Recovery(replica, this.#bootstrap);
    this.#requests = new Requests(replica, {
      member,
      election: this.#election,
      bootstrap: this.#bootstrap,
      recovery: this.#recovery,
      service: () => this.#leadership?.service,
      ended: (request, result) => this.#internal.onEnded(request, result),
    });
    this.#internal = new InternalRequests(replica, this.#requests);
    this.#divergence = member && new member.Divergence(replica);
    this.#resignation = new Resignation(replica);
    this.#previous = { era: replica.era, leader: undefined, seatsIndex: replica.log.config.index };
  }

  /** When `settle` must be called next; Infinity while the group is idle. */
  get wakeAt(): Millis {
    const parts = [
      this.replica.disk,
      this.#election,
      this.#bootstrap,
      this.#recovery,
      this.#divergence,
      this.#requests,
      // Nothing advances the other parts during a pause, so a time of theirs that has passed would stay due.
      ...(this.#isPaused ? [this.#leadership!.leader] : this.#leaderParts),
    ];
    return Math.min(this.#resignation.wakeAt, ...parts.map((part) => part?.wakeAt ?? Infinity));
  }

  get #leaderParts(): (Leader | Reconfiguration | Service)[] {
    const leadership = this.#leadership;
    return leadership === undefined ? [] : [leadership.leader, leadership.reconfiguration, leadership.service];
  }

  /** Whether this node is the leader, but must not serve or reconfigure until it knows that its history is right. */
  get #isPaused(): boolean {
    if (this.#leadership === undefined) return false;
    const { leader } = this.#leadership;
    return leader.isDisputed || this.#divergence!.isPausing;
  }

  /** Defined while this node leads and may append entries. */
  get activeLeader(): Leader | undefined {
    const isActive = this.replica.role === "leading" && !this.#isPaused && !this.replica.disk.isFailing;
    return isActive && this.#leadership?.reconfiguration.isTransferring === false ? this.#leadership.leader : undefined;
  }

  get memory(): unknown {
    const parts = [this.replica, this.#election, this.#bootstrap, this.#recovery, this.#requests, ...this.#leaderParts];
    const own = [this.#statusSentTo, this.#isStatusDue, this.#previous, this.#announced, this.#isClosing];
    const others = [this.#internal, this.#divergence, this.#resignation];
    return [own, this.#checkedAt, [...parts, ...others].map((part) => part?.memory)];
  }

  /** The votes as the status shows them. A server that would vote if it could is missing with 0 votes. */
  get count(): VoteCount {
    const { replica } = this;
    if (replica.era === "") return this.#requests.count;
    const count = replica.workingVotes;
    const [servers, voters] = [serversAmong(this.#host.members()), votersOf(replica.knownSeats)];
    if (servers.length < 3) return count;
    // A sole voter is still needed until another node has the entry that ends joint consensus.
    const old = replica.knownSeats.old ?? (replica.leads ? replica.log.committedConfig.old : undefined);
    if (old?.length === 1 && count.missing.length === 0) return countOf(old, (node) => replica.canVote(node));
    if (voters.length >= 3) return count;
    const absent = servers.filter(({ node }) => !voters.includes(node) && !replica.canVote(node));
    return { ...count, missing: [...count.missing, ...absent.map(({ node }) => ({ node, votes: 0 }))] };
  }

  /** A summary for diagnostics. Undefined until this node knows that tables exist. */
  get view(): TablesView | undefined {
    const { era, term, role, leader, log, isDoubtful, knownSeats, disk } = this.replica;
    if (era === "") return undefined;
    const lastIndex = log.last.index;
    const shown = Math.min(TERMS_SHOWN, lastIndex - log.base.index);
    return {
      ...this.count,
      era,
      term,
      role: log.takesEntries ? role : "away",
      logReplicas: this.#logReplicas,
      leader,
      oldSeats: knownSeats.old,
      committed: log.commitIndex,
      lastIndex,
      terms: Array.from({ length: shown }, (_, i) => log.termAt(lastIndex - shown + 1 + i)!),
      tableVotes: this.replica.rule,
      hasLease: role === "leading" && this.#leadership?.leader.votesOfLease() !== undefined,
      isAsleep: this.wakeAt === Infinity && disk.isIdle,
      isDoubtful,
      items: log.rows.size - Number(ruleIn(log.rows) !== undefined),
      bytes: log.rows.bytes,
    };
  }

  get #logReplicas(): NodeId[] {
    const { logReplicas, log, knownSeats } = this.replica;
    return votersOf(knownSeats).filter((node) =>
      node === this.#host.self ? log.isLogOnly : logReplicas.includes(node),
    );
  }

  /**
   * Whether the group would lose a vote or items along with this node's disk. If so, the node sends its status again,
   * so that the leader can replace it.
   */
  isNeeded(): boolean {
    const { isVoter, left } = this.replica;
    if (!isVoter && left.length === 0) return false;
    this.#statusSentTo.clear();
    this.onMembers();
    return true;
  }

  onClient(id: RequestId, given: TableRequest, timeoutMs: Millis, limitMs = timeoutMs): void {
    // Validate here, because peers would drop a malformed request without replying.
    const request = fitting(tableRequest, given);
    const failure = { code: "invalid", fault: "The request exceeds a size or nesting limit for tables" } as const;
    if (request === undefined) this.#host.answer(id, { outcome: "failed", failure });
    else if (request.kind === "resign") this.resign(timeoutMs, (result) => this.#host.answer(id, result));
    else this.#requests.start({ kind: "client", request: id, limitMs }, request, timeoutMs);
    if (request !== undefined && isEventual(request)) this.#checkStillReplicated();
  }

  resign(timeoutMs: Millis, reply: (result: TableResult) => void): void {
    const leadership = this.replica.disk.isFailing ? undefined : this.#leadership;
    this.#resignation.begin(reply, timeoutMs, leadership?.reconfiguration);
  }

  /** A request from this node's router or from another of its groups. */
  onCall(request: TableRequest, timeoutMs: Millis, reply: (result: TableResult) => void): void {
    this.#requests.start({ kind: "call", reply }, request, timeoutMs);
    if (isEventual(request)) this.#checkStillReplicated();
  }

  found(seed: GroupSeed): void {
    const { self, incarnation } = this.#host;
    if (this.#host.incarnationOf(self) > incarnation) this.#divergence!.ignoreRollback();
    this.replica.found(seed);
    // A single voter needs no copy, and is replaced without holding up the split.
    if (seed.holders.length > 1) this.replica.firstVoters = { at: this.replica.log.config.index, nodes: seed.holders };
    this.#election.becomeCandidate();
    this.#scheduleStatus();
  }

  /** Whether a group that was founded at this index has the voters that `voter-selection.ts` wants. */
  isEstablished(bornAt: number): boolean {
    const { index, old } = this.replica.log.committedConfig;
    return (index > bornAt && old === undefined) || this.#leadership?.reconfiguration.isSettled === true;
  }

  onRetired(): void {
    this.#requests.redirectAll();
    this.#resignation.advance(undefined);
  }

  /** Routes a guest's request, which `guest-requests.ts` has checked, like the request of a light client. */
  onGuest(request: TableRequest, timeoutMs: Millis, reply: (result: TableResult) => void, from?: NodeId): void {
    this.#requests.start({ kind: "guest", reply, from }, request, timeoutMs, 1);
  }

  /**
   * Sends this node's status if no leader has been heard from for a while. A lost `dismiss` is never resent and an idle
   * leader is silent, so a replica could otherwise stay out of date forever.
   */
  #checkStillReplicated(): void {
    const { leads, log, heardAt = -Infinity } = this.replica;
    const { now } = this.#host;
    if (leads || !log.hasRows || now - Math.max(heardAt, this.#checkedAt) < UNHEARD_MS) return;
    this.#checkedAt = now;
    this.#scheduleStatus();
  }

  /** A slow link to a member has moved data. */
  onProgress(): void {
    const replicatedAt = this.#leadership?.leader.movedAt(votersOf(this.replica.log.config)) ?? -Infinity;
    this.#requests.onProgress(Math.max(replicatedAt, this.copiedAt));
  }

  /** See `Splitter.copiedAt`. */
  get copiedAt(): Millis {
    return this.#leadership?.service.copiedAt ?? -Infinity;
  }

  /** See `PartitionsHost.replicatedAt`. */
  get replicatedAt(): Millis {
    const leader = this.#leadership?.leader;
    // Small pages cause no reports of progress, but each takes a round trip.
    return leader === undefined ? -Infinity : Math.max(leader.movedAt(leader.followers), leader.pageTakenAt);
  }

  onAbandoned(request: RequestId): void {
    this.#requests.onCallerGone(request);
  }

  /** Returns false if the ticket does not belong to this group. */
  onStored(ticket: Ticket, isStored: boolean): boolean {
    const { disk } = this.replica;
    const wasFailing = disk.isFailing;
    const held = disk.onStored(ticket, isStored);
    for (const [to, message] of held ?? []) this.replica.deliver(to, message);
    if (wasFailing && !disk.isFailing) {
      this.#election.schedule();
      this.#leadership?.leader.onDiskRecovered();
    } else if (held !== undefined && disk.isFailing) this.#requests.onDiskFailed();
    return held !== undefined;
  }

  /** The peer has become reachable or unreachable. */
  onPeer(node: NodeId): void {
    this.#statusSentTo.delete(node);
    this.replica.stranded.delete(node);
    this.#bootstrap.onLinkChanged(node);
    this.#leadership?.leader.onLinkChanged(node);
    this.#leadership?.reconfiguration.onChange(node);
    if (this.#election.via === node) this.#election.via = undefined;
    if (!this.#host.reachable(node)) {
      this.#requests.reroute(node);
      this.#divergence?.onPeerLost(node);
    }
    this.onMembers();
  }

  onMembers(): void {
    this.#isStatusDue = true;
    this.#bootstrap.onMembers();
    this.#internal.retry();
    this.#leadership?.reconfiguration.onChange();
    this.#onIncarnation(this.#host.incarnationOf(this.#host.self));
    if (!this.#isClosing) this.#election.schedule();
  }

  onClosing(): void {
    this.#isClosing = true;
    this.#leadership?.reconfiguration.onClosing();
  }

  onMessage(from: NodeId, message: GroupMessage): void {
    const { replica } = this;
    if (message.type === "reply") return this.#requests.onResult(from, message.request, message.result);
    if (this.#host.isLight) return;
    // Requests and replies are sent without waiting for a flush, so their era and term may not survive a crash and must
    // not be adopted.
    if (message.type === "request") return this.#onRequest(from, message);
    if (replica.spares.has(from) !== (message.isSpare === true)) {
      if (!replica.spares.delete(from)) replica.spares.add(from);
      this.#leadership?.reconfiguration.onChange();
    }
    if (replica.logOnlyNodes.has(from) !== (message.isLogOnly === true)) {
      if (!replica.logOnlyNodes.delete(from)) replica.logOnlyNodes.add(from);
      this.#leadership?.reconfiguration.onChange();
    }
    if (message.isSuspended === true) replica.suspended.add(from);
    else replica.suspended.delete(from);
    if (message.era > replica.era) {
      // Only a status message says which branch the new era continues. Sending our status from the earlier era makes
      // the peer reply with its own. A node without a log also needs the origin, to pass it on with the era.
      if (continuesParent(message.era) && message.type !== "news") return replica.sendStatus(from);
      replica.enterEra(message.era, message.type === "news" ? message.origin : undefined);
    }
    this.#onIncarnation(message.incarnation);
    if (message.era === replica.era && message.term > replica.term) replica.enterTerm(message.term);
    // A term has two leaders only if one was restored from a backup. The one with the higher id steps down, so that the
    // two compare histories.
    const isRival = message.type === "news" && message.leads && message.era === replica.era && from < this.#host.self;
    if (isRival && replica.leads && message.term === replica.term) replica.follow(from);
    this.#dropLeadershipIfLost();
    // Tell the peers who leads: a node that still believes in a former leader would refuse the recovery.
    if (message.type === "survey" && votersOf(replica.knownSeats).includes(this.#host.self)) this.#scheduleStatus();
    // A node that knows nothing of a partition may have led it before its disk was restored.
    if (message.type === "survey" && replica.group !== 0 && replica.knownSeats.now.length === 0) this.#scheduleStatus();
    if (message.type === "survey") return this.#recovery!.onSurvey(from, message.request);
    if (message.type === "survey-reply") this.#recovery!.onReply(from, message);
    if (message.era < replica.era) return from === this.#host.self ? undefined : replica.sendStatus(from);
    this.#dispatch(from, message);
    this.#dropLeadershipIfLost();
  }

  #onRequest(from: NodeId, message: MessageOf<"request">): void {
    const { replica } = this;
    // A delayed message from this node's time as the leader can make a voter follow it again. That voter would forward
    // its peers' requests here, and never campaign.
    const isFormerLeader = replica.leader === undefined && this.#ledUntil > -Infinity && message.term === replica.term;
    const isOverdue = isFormerLeader && this.#host.now - this.#ledUntil >= STEP_DOWN_KNOWN_MS;
    if (isOverdue && votersOf(replica.knownSeats).includes(from)) replica.sendStatus(from);
    this.#requests.onRequest(from, message);
  }

  #dispatch(from: NodeId, message: GroupMessage): void {
    const { replica } = this;
    const isCurrent = message.term === replica.term;
    const leadership = this.#leadership;
    if (message.type === "found" && replica.era === "") this.#bootstrap.onRequest(from);
    else if (message.type === "found-reply") this.#bootstrap.onReply(from, message.promised);
    else if (replica.era === "") return;
    else if (message.type === "append" || message.type === "copy" || message.type === "dismiss") {
      if (isCurrent && (replica.leads || this.#divergence!.refuses(from, message))) return;
      if (isCurrent && message.type === "append" && this.#election.expectsCandidate) return;
      if (message.type === "append") replica.onAppend(from, message);
      else if (message.type === "copy") replica.onSnapshot(from, message);
      else replica.onDismiss(from, message);
    } else if (message.type === "stand" && isCurrent && !replica.leads && replica.mayLead)
      this.#election.becomeCandidate(true);
    else if (message.type === "append-reply" && message.state === "diverged") {
      const { branch } = message;
      if (isCurrent && replica.leads && branch !== undefined && this.#divergence!.onReport(from, branch))
        this.#beginEra();
    } else if (message.type === "append-reply" && isCurrent) {
      leadership?.leader.onReply(from, message);
      leadership?.reconfiguration.onHeard(from);
    } else if (message.type === "vote") {
      if (from !== this.#host.self) this.#divergence!.advance(true);
      this.#election.onVote(from, message);
      // Send a heartbeat round, so that the voters learn that there is a leader.
      leadership?.leader.requestRound();
      // The sender may have missed its `dismiss` and still believe that it is a voter.
      if (leadership?.leader.followers.includes(from) === false) leadership.reconfiguration.onChange(from, true);
    } else if (message.type === "vote-reply" && this.#election.onReply(from, message)) this.#lead();
    else if (message.type === "news") {
      if (this.#divergence!.onStatus(from, message)) return this.#beginEra();
      replica.onStatus(from, message);
      leadership?.reconfiguration.onChange(from, message.isHolding);
      // Former members get no status broadcasts, but need to find the leader to hand in their left-behind items. One
      // that still holds a replica is sent `dismiss` instead.
      if (leadership !== undefined && !message.isHolding && this.#host.hasDeparted(from)) replica.sendStatus(from);
      if (!this.#isClosing) this.#election.schedule();
    }
  }

  #lead(): void {
    const { replica } = this;
    const member = this.#member!;
    const leader = new member.Leader(replica, this.#election.oldLeaseEndsAt);
    const service = new member.Service(replica, leader, this.#requests.admission!, (request, result) =>
      this.#requests.onResult(this.#host.self, request, result),
    );
    const reconfiguration = new member.Reconfiguration(replica, leader, this.#ledUntil);
    this.#leadership = { leader, service, reconfiguration };
  }

  #beginEra(): void {
    this.replica.beginEra();
    this.#election.becomeCandidate();
    this.#scheduleStatus();
  }

  /** Does all the work that follows from the events of this step, then starts a disk transaction if one is due. */
  settle(): void {
    const { replica } = this;
    do {
      for (const message of replica.inbox.splice(0)) this.onMessage(this.#host.self, message);
      if (this.#bootstrap.advance()) this.#beginEra();
      for (const [request, plan] of this.#recovery?.advance() ?? [])
        this.#requests.onResult(this.#host.self, request, { outcome: "plan", plan });
      this.#divergence?.advance();
      // Step down first: `evaluate` must not return a leader to service that has just stopped trusting its disk.
      this.#dropLeadershipIfLost();
      if (this.#election.winsUnflushed()) this.#lead();
      this.#leadership?.leader.evaluate();
      this.#dropLeadershipIfLost();
      this.#reactToChanges();
      // A restored leader must see this node's history before it serves any of this node's requests.
      if (this.#isStatusDue && replica.log.takesEntries && !replica.leads) this.#broadcastStatus();
      this.#requests.advance();
      this.#serve();
      this.#dropLeadershipIfLost();
      this.#resignation.advance(this.#leadership?.reconfiguration);
      this.#leadership?.leader.send();
      this.#election.advance();
    } while (
      replica.inbox.length > 0 ||
      this.#previous.leader !== replica.leader ||
      this.#previous.era !== replica.era
    );
    if (this.#isStatusDue) this.#broadcastStatus();
    replica.disk.flush(() => JSON.stringify(replica.saved));
  }

  #serve(): void {
    if (this.#leadership === undefined) return;
    const { leader, service, reconfiguration } = this.#leadership;
    this.#divergence!.compareStatuses(leader);
    if (this.#isPaused) return;
    const { awaitsVoters } = reconfiguration;
    service.advance(reconfiguration.isTransferring || awaitsVoters);
    // New voters could not be committed, and the leader would have to step down.
    if (!this.replica.disk.isFailing || reconfiguration.isTransferring) reconfiguration.advance();
    if (awaitsVoters && !reconfiguration.awaitsVoters) service.advance(reconfiguration.isTransferring);
  }

  #dropLeadershipIfLost(): void {
    const leadership = this.#leadership;
    if (leadership === undefined || this.replica.leads) return;
    this.#leadership = undefined;
    this.#ledUntil = this.#host.now;
    this.#scheduleStatus();
    for (const [request, mayTakeEffect] of leadership.service.abandon())
      this.#requests.onAbandoned(request, mayTakeEffect);
  }

  #reactToChanges(): void {
    const { era, leader, log, leads, isDoubtful, rule } = this.replica;
    const was = this.#previous;
    const isConfigStable = log.config.old === undefined && log.config.index <= log.commitIndex;
    const seatsIndex = isConfigStable ? log.config.index : was.seatsIndex;
    const hasLeaderChanged = era !== was.era || leader !== was.leader;
    if (hasLeaderChanged || seatsIndex !== was.seatsIndex) {
      this.#previous = { era, leader, seatsIndex };
      if (leads && !hasLeaderChanged) this.replica.note("seats");
      // A node that has lost its state may have been the leader, and its peers must learn that it no longer is.
      if (leads || this.replica.isDoubtful) this.#scheduleStatus();
    }
    if (hasLeaderChanged) {
      this.#election.via = undefined;
      this.#requests.reroute();
      this.#internal.retry();
    }
    const state = isDoubtful ? "doubtful" : leads && rule === "servers" ? rule : "";
    if (state !== this.#announced) {
      this.#announced = state;
      this.#scheduleStatus();
    }
    if (leads && log.hasRows && log.commitIndex !== this.#catalogIndex) this.#announceCatalog();
    if (this.#leadership !== undefined) this.#announceLogReplicas(this.#leadership.leader);
    if (this.#leadership !== undefined) this.#announceStalled(this.#leadership.leader);
    this.#internal.advance();
  }

  /** A stalled tab loses its vote. A server keeps it, so the members must be told that it does not count. */
  #announceStalled(leader: Leader): void {
    const { replica } = this;
    const isServer = (node: NodeId): boolean => serversAmong(this.#host.members()).some((each) => each.node === node);
    const stalled = votersOf(replica.log.config).filter(
      (node) => leader.isStalled(node) && replica.canVote(node) && isServer(node),
    );
    if (stalled.join() === replica.stalled.join()) return;
    replica.stalled = stalled;
    this.#scheduleStatus();
  }

  #announceLogReplicas(leader: Leader): void {
    const { replica } = this;
    // A new leader knows nothing of a voter until that has replied.
    const isLogReplica = (node: NodeId): boolean =>
      leader.isLogReplica(node) || (!leader.has(node, 0) && replica.logReplicas.includes(node));
    const logReplicas = votersOf(replica.log.config).filter(isLogReplica);
    if (logReplicas.join() === replica.logReplicas.join()) return;
    replica.logReplicas = logReplicas;
    this.#scheduleStatus();
  }

  #announceCatalog(): void {
    const { log, catalog } = this.replica;
    this.#catalogIndex = log.commitIndex;
    this.replica.catalog = catalogVersion(viewOf(log.rows));
    if (this.replica.catalog !== catalog) this.#scheduleStatus();
  }

  #scheduleStatus(): void {
    this.#statusSentTo.clear();
    this.#isStatusDue = true;
  }

  /** Sends the status to members only, because a light client would have to load the tables code to read it. */
  #broadcastStatus(): void {
    const host = this.#host;
    this.#isStatusDue = false;
    // A node that has lost its state has no era either. Its peers reply to an earlier era with their own status.
    if (this.replica.era === "" && !this.replica.isDoubtful) return;
    for (const node of [...host.members().map((member) => member.node), ...votersOf(this.replica.knownSeats)]) {
      if (node === host.self || this.#statusSentTo.has(node) || !host.reachable(node)) continue;
      this.#statusSentTo.add(node);
      this.replica.sendStatus(node);
    }
  }

  #onIncarnation(known: number): void {
    if (known > this.#host.incarnation && this.replica.era !== "") this.#divergence!.onRollback();
  }
}
