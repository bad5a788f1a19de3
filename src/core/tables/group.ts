/**
 * One node's part in a group: connects the replica, the election, the leader and the requests. The host tells it what
 * happens, calls `settle` at the end of each such step, and again at `wakeAt`.
 */

import type { Millis, NodeId, RequestId, Ticket } from "../protocol/identifiers.ts";
import { fitting } from "../protocol/shapes.ts";
import { Divergence } from "./divergence.ts";
import { Election } from "./election.ts";
import { sharedUpTo } from "./era.ts";
import { Founding } from "./founding.ts";
import type { GroupHost } from "./group-host.ts";
import { type GroupMessage, ask as askShape } from "./group-message.ts";
import { Leader } from "./leader.ts";
import { OwnRequests } from "./own-requests.ts";
import { Recovery } from "./recovery.ts";
import { Replica, type SavedTables } from "./replica.ts";
import { Requests } from "./requests.ts";
import { Reseating } from "./reseating.ts";
import { votersOf } from "./seats.ts";
import { Resignation } from "./resignation.ts";
import { Service } from "./serving.ts";
import type { TableAsk, TablesView } from "./table-request.ts";
import { ruleIn } from "./vote-rule.ts";

/** A copy that is read and has heard of no leader for this long makes sure that it is still kept up to date. */
const UNHEARD_MS = 10_000;
const TERMS_SHOWN = 32;

/** What exists while this node leads. */
interface Office {
  readonly leader: Leader;
  readonly reseating: Reseating;
  readonly service: Service;
}

export class Group {
  readonly replica: Replica;
  readonly #host: GroupHost;
  readonly #election: Election;
  readonly #founding: Founding;
  readonly #recovery: Recovery;
  readonly #requests: Requests;
  readonly #own: OwnRequests;
  readonly #divergence: Divergence;
  readonly #resignation: Resignation;
  #office: Office | undefined;
  /** The peers that have been sent this node's news. */
  readonly #greeted = new Set<NodeId>();
  #isGreeting = true;
  #remindedAt: Millis;
  /** As the last step left them. */
  #was: { readonly era: string; readonly leader: NodeId | undefined; readonly seatsIndex: number };
  /** What the last greetings said of this node's doubt and of the rule. */
  #announced = "";
  #isClosing = false;

  constructor(host: GroupHost, saved: SavedTables = new Map()) {
    const replica = (this.replica = new Replica(host, saved));
    this.#host = host;
    this.#remindedAt = host.now;
    this.#election = new Election(replica);
    this.#founding = new Founding(replica);
    this.#recovery = new Recovery(replica, this.#founding);
    this.#requests = new Requests(replica, {
      election: this.#election,
      founding: this.#founding,
      recovery: this.#recovery,
      service: () => this.#office?.service,
      ended: (ask, result) => this.#own.onEnded(ask, result),
    });
    this.#own = new OwnRequests(replica, this.#requests);
    this.#divergence = new Divergence(replica);
    this.#resignation = new Resignation(replica);
    this.#was = { era: replica.era, leader: undefined, seatsIndex: replica.log.seats.index };
  }

  /** Infinity while the group sleeps. */
  get wakeAt(): Millis {
    const parts = [this.replica.disk, this.#election, this.#founding, this.#recovery, this.#requests, ...this.#offices];
    return Math.min(this.#resignation.wakeAt, this.#divergence.wakeAt, ...parts.map(({ wakeAt }) => wakeAt));
  }

  get #offices(): (Leader | Reseating | Service)[] {
    const office = this.#office;
    return office === undefined ? [] : [office.leader, office.reseating, office.service];
  }

  get memory(): unknown {
    const parts = [this.replica, this.#election, this.#founding, this.#recovery, this.#requests, ...this.#offices];
    const own = [this.#greeted, this.#isGreeting, this.#was, this.#announced, this.#isClosing];
    const others = [this.#own, this.#divergence, this.#resignation];
    return [own, this.#remindedAt, [...parts, ...others].map(({ memory }) => memory)];
  }

  /** Undefined until this node knows of tables. */
  get view(): TablesView | undefined {
    const { era, term, role, leader, log, isDoubtful, knownSeats, disk } = this.replica;
    if (era === "") return undefined;
    const lastIndex = log.last.index;
    const shown = Math.min(TERMS_SHOWN, lastIndex - log.base.index);
    return {
      ...this.#requests.count,
      era,
      term,
      role: log.hasRows ? role : "away",
      leader,
      oldSeats: knownSeats.old,
      committed: log.committed,
      lastIndex,
      terms: Array.from({ length: shown }, (_, i) => log.termAt(lastIndex - shown + 1 + i)!),
      tableVotes: this.replica.rule,
      hasLease: role === "leading" && this.#office?.leader.votesOfLease() !== undefined,
      isAsleep: this.wakeAt === Infinity && disk.isIdle,
      isDoubtful,
      items: log.rows.size - Number(ruleIn(log.rows) !== undefined),
      bytes: log.rows.bytes,
    };
  }

  /** Whether the group would lose a vote or items with this node's disk. If so, it asks again to be relieved. */
  isNeeded(): boolean {
    const { hasSeat, left } = this.replica;
    if (!hasSeat && left.length === 0) return false;
    this.#greeted.clear();
    this.onMembers();
    return true;
  }

  onClient(request: RequestId, given: TableAsk, timeoutMs: Millis): void {
    // Peers would drop it without an answer.
    const ask = fitting(askShape, given);
    const failure = { code: "invalid", fault: "The request exceeds a limit of tables" } as const;
    if (ask === undefined) this.#host.answer(request, { outcome: "failed", failure });
    else if (ask.kind === "resign") this.#resignation.begin(request, timeoutMs, this.#office?.reseating);
    else this.#requests.start({ kind: "client", request }, ask, timeoutMs);
    if (ask !== undefined && "isEventual" in ask && ask.isEventual) this.#remind();
  }

  /** Nothing repeats a dismissal that was lost, and silence is normal. So a copy could fall behind for ever. */
  #remind(): void {
    const { leads, log, heardAt = -Infinity } = this.replica;
    const { now } = this.#host;
    if (leads || !log.hasRows || now - Math.max(heardAt, this.#remindedAt) < UNHEARD_MS) return;
    this.#remindedAt = now;
    this.#announce();
  }

  onAbandoned(request: RequestId): void {
    this.#requests.onCallerGone(request);
  }

  /** False if the ticket is not the group's. */
  onStored(ticket: Ticket, isStored: boolean): boolean {
    const { disk } = this.replica;
    const wasFailing = disk.isFailing;
    const held = disk.onStored(ticket, isStored);
    for (const [to, message] of held ?? []) this.replica.deliver(to, message);
    if (wasFailing && !disk.isFailing) this.#election.want();
    return held !== undefined;
  }

  /** The peer can be reached now, or no longer. */
  onPeer(node: NodeId): void {
    this.#greeted.delete(node);
    this.#office?.leader.onLinkChanged(node);
    this.#office?.reseating.onChange(node);
    if (this.#election.via === node) this.#election.via = undefined;
    if (!this.#host.reachable(node)) {
      this.#requests.reroute(node);
      this.#divergence.onPeerLost(node);
    }
    this.onMembers();
  }

  onMembers(): void {
    this.#isGreeting = true;
    this.#own.retry();
    this.#office?.reseating.onChange();
    this.#onIncarnation(this.#host.incarnationOf(this.#host.self));
    if (!this.#isClosing) this.#election.want();
  }

  onClosing(): void {
    this.#isClosing = true;
    this.#office?.reseating.onClosing();
  }

  onMessage(from: NodeId, message: GroupMessage): void {
    const { replica } = this;
    if (message.type === "reply") return this.#requests.onResult(from, message.request, message.result);
    if (this.#host.isLight) return;
    // Requests and replies leave without waiting for the disk, so their era and term may not last.
    if (message.type === "request") return this.#requests.onRequest(from, message);
    if (replica.spares.has(from) !== (message.isSpare === true)) {
      if (!replica.spares.delete(from)) replica.spares.add(from);
      this.#office?.reseating.onChange();
    }
    if (message.isSuspended === true) replica.suspended.add(from);
    else replica.suspended.delete(from);
    if (message.era > replica.era) {
      // Only a greeting says which branch the era continues. The sender answers news of an earlier era with one.
      const needsOrigin = replica.log.hasRows && sharedUpTo(replica.era, message.era) > 0 && !this.#host.isOlder(from);
      if (needsOrigin && message.type !== "news") return replica.sendNews(from);
      replica.enterEra(message.era, message.type === "news" ? message.origin : undefined);
    }
    this.#onIncarnation(message.incarnation);
    if (message.era === replica.era && message.term > replica.term) replica.enterTerm(message.term);
    // A term has two leaders only if one was restored from a backup. One has to follow, so that they compare histories.
    const isRival = message.type === "news" && message.leads && message.era === replica.era && from < this.#host.self;
    if (isRival && replica.leads && message.term === replica.term) replica.follow(from);
    this.#leaveOffice();
    // A node that has missed the end of its leader would refuse the recovery.
    if (message.type === "survey" && votersOf(replica.knownSeats).includes(this.#host.self)) this.#announce();
    if (message.type === "survey") return this.#recovery.onSurvey(from, message.request);
    if (message.type === "survey-reply") this.#recovery.onReply(from, message);
    if (message.era < replica.era) return from === this.#host.self ? undefined : replica.sendNews(from);
    this.#onPassed(from, message);
    this.#leaveOffice();
  }

  #onPassed(from: NodeId, message: GroupMessage): void {
    const { replica } = this;
    const isCurrent = message.term === replica.term;
    const office = this.#office;
    if (message.type === "found" && replica.era === "") this.#founding.onAsked(from);
    else if (message.type === "found-reply") this.#founding.onReply(from, message.promised);
    else if (replica.era === "") return;
    else if (message.type === "append" || message.type === "copy" || message.type === "dismiss") {
      if (isCurrent && (replica.leads || this.#divergence.refuses(from, message))) return;
      if (message.type === "append") replica.onAppend(from, message);
      else if (message.type === "copy") replica.onCopy(from, message);
      else replica.onDismiss(from, message);
    } else if (message.type === "stand" && isCurrent && !replica.leads && replica.mayLead) this.#election.stand(true);
    else if (message.type === "append-reply" && message.state === "diverged") {
      const { branch } = message;
      if (isCurrent && replica.leads && branch !== undefined && this.#divergence.onReport(from, branch))
        this.#beginEra();
    } else if (message.type === "append-reply" && isCurrent) {
      office?.leader.onReply(from, message);
      office?.reseating.onHeard(from);
    } else if (message.type === "vote") {
      if (from !== this.#host.self) this.#divergence.advance(true);
      this.#election.onVote(from, message);
      // The seats are to hear that there is a leader.
      office?.leader.wantRound();
      // It may have missed its dismissal, and still believe that it has a seat.
      if (office?.leader.followers.includes(from) === false) office.reseating.onChange(from, true);
    } else if (message.type === "vote-reply" && this.#election.onReply(from, message)) {
      const leader = new Leader(replica, this.#election.leaseOverAt);
      const service = new Service(replica, leader, (request, result) =>
        this.#requests.onResult(this.#host.self, request, result),
      );
      this.#office = { leader, service, reseating: new Reseating(replica, leader) };
    } else if (message.type === "news") {
      if (this.#divergence.onNews(from, message)) return this.#beginEra();
      replica.onNews(from, message);
      office?.reseating.onChange(from, message.isHolding);
      // A former member is not greeted, but needs the leader to hand in its items. A holder is dismissed instead.
      if (office !== undefined && !message.isHolding && this.#host.hasDeparted(from)) replica.sendNews(from);
      if (!this.#isClosing) this.#election.want();
    }
  }

  #beginEra(): void {
    this.replica.beginEra();
    this.#election.stand();
    this.#announce();
  }

  /** Does all that follows from the events of this step. */
  settle(): void {
    const { replica } = this;
    do {
      for (const message of replica.inbox.splice(0)) this.onMessage(this.#host.self, message);
      if (this.#founding.advance()) this.#beginEra();
      for (const [request, plan] of this.#recovery.advance())
        this.#requests.onResult(this.#host.self, request, { outcome: "plan", plan });
      this.#divergence.advance();
      // A leader that has just become doubtful must not judge itself to be leading again.
      this.#leaveOffice();
      this.#office?.leader.judge();
      this.#leaveOffice();
      this.#followChanges();
      // A restored leader has to see this node's history before it serves one of this node's requests.
      if (this.#isGreeting && replica.log.hasRows && !replica.leads) this.#greet();
      this.#requests.advance();
      this.#serve();
      this.#leaveOffice();
      this.#resignation.advance(this.#office?.reseating);
      this.#office?.leader.send();
      this.#election.advance();
    } while (replica.inbox.length > 0 || this.#was.leader !== replica.leader || this.#was.era !== replica.era);
    if (this.#isGreeting) this.#greet();
    replica.disk.flush(() => JSON.stringify(replica.saved));
  }

  #serve(): void {
    if (this.#office === undefined) return;
    const { leader, service, reseating } = this.#office;
    this.#divergence.compareGreetings(leader);
    if (leader.isDisputed || this.#divergence.isPausing) return;
    service.advance(reseating.isHandingOver);
    reseating.advance();
  }

  #leaveOffice(): void {
    const office = this.#office;
    if (office === undefined || this.replica.leads) return;
    this.#office = undefined;
    this.#announce();
    for (const [request, mayTakeEffect] of office.service.abandon()) this.#requests.onAbandoned(request, mayTakeEffect);
  }

  #followChanges(): void {
    const { era, leader, log, leads, isDoubtful, rule } = this.replica;
    const was = this.#was;
    const isSeated = log.seats.old === undefined && log.seats.index <= log.committed;
    const seatsIndex = isSeated ? log.seats.index : was.seatsIndex;
    const hasLeaderChanged = era !== was.era || leader !== was.leader;
    if (hasLeaderChanged || seatsIndex !== was.seatsIndex) {
      this.#was = { era, leader, seatsIndex };
      if (leads && !hasLeaderChanged) this.replica.note("seats");
      // One that has lost its state may have been the leader.
      if (leads || this.replica.isDoubtful) this.#announce();
    }
    if (hasLeaderChanged) {
      this.#election.via = undefined;
      this.#requests.reroute();
      this.#own.retry();
    }
    const state = isDoubtful ? "doubtful" : leads && rule === "servers" ? rule : "";
    if (state !== this.#announced) {
      this.#announced = state;
      this.#announce();
    }
    this.#own.advance();
  }

  #announce(): void {
    this.#greeted.clear();
    this.#isGreeting = true;
  }

  /** Only members: a light client would have to load the code of tables. */
  #greet(): void {
    const host = this.#host;
    this.#isGreeting = false;
    if (this.replica.era === "") return;
    for (const node of [...host.members().map((member) => member.node), ...votersOf(this.replica.knownSeats)]) {
      if (node === host.self || this.#greeted.has(node) || !host.reachable(node)) continue;
      this.#greeted.add(node);
      this.replica.sendNews(node);
    }
  }

  #onIncarnation(known: number): void {
    if (known > this.#host.incarnation && this.replica.era !== "") this.#divergence.onGoneBack();
  }
}
