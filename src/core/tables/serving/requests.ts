/**
 * Routes requests to the leader, both from this node's callers and from peers that forward them. A request tries the
 * leader, then the voters, then other members, which may have a route that this node lacks. Each attempt has its own
 * request id, and the first reply wins. Operation ids ensure that a write is applied once however often it is sent.
 *
 * A request fails early if the nodes that it can reach have no quorum, and otherwise at its deadline. While it
 * waits for a slow link that is making progress, it is not sent again, and its deadline moves up to its limit.
 *
 * Limits: REQUESTS_MAX requests, and HOPS_MAX hops for each.
 */

import { isGuestId } from "../../dynamo/protocol/person.ts";
import { BACKLOG_MS_MAX } from "../../dynamo/load/silence.ts";
import type { Millis, NodeId, RequestId } from "../../dynamo/protocol/identifiers.ts";
import type { Bootstrap } from "../recovery/bootstrap.ts";
import { type Admission, DRAW_POLL_MS } from "../capacity/admission.ts";
import type { Meter } from "../capacity/meter.ts";
import { withTags } from "../recovery/cursor-tags.ts";
import type { Election } from "../raft/election.ts";
import { isBegunBy } from "../raft/era.ts";
import type { MessageOf } from "../group-message.ts";
import type { MemberParts } from "../member-parts.ts";
import { withEffect } from "../partitions/two-phase-commit.ts";
import { archiveServers } from "../point-in-time/history-setting.ts";
import { isEnough, votersOf, weakestCount } from "../raft/quorum.ts";
import type { Recovery } from "../recovery/recovery.ts";
import type { Replica } from "../raft/replica.ts";
import { SLICE_PAUSE_MS } from "../rows/rows.ts";
import { type Service, mayNeedNoEntry } from "./serving.ts";
import { QUEUED_MS, REQUEST_LANES, SILENCE_MS, linksOf } from "../raft/slow-links.ts";
import { has, isDynamoDbCall, isEventual, isPage, isPoll, isWrite, mayBeInDoubt } from "../request-kinds.ts";
import type { RequestOf, TableFailure, TableRequest, TableResult, VoteCount } from "../table-request.ts";

const REQUESTS_MAX = 10_000;
/** The longest route: from a light client to a member, then to a voter, then to the leader. */
const HOPS_MAX = 3;
const OTHERS_TRIED = 2;
/** After this long without a reply, the next node is tried as well. */
const ATTEMPT_MS = 1_500;
const RETRY_MS = 300;
/** After a request has waited this long, even a leader that answers pings may be replaced. */
const INSIST_MS = 2_500;
/** A request does not fail early while links are still coming up (LINKING_MS) or just after it began (EARLIEST_MS). */
const LINKING_MS = 3_000;
const EARLIEST_MS = 300;
const SEEN_MAX = 4_096;
const EXPIRED_MAX = 1_000;

type Caller =
  | { readonly kind: "client"; readonly request: RequestId; readonly limitMs: Millis }
  | { readonly kind: "peer"; readonly request: RequestId; readonly from: NodeId }
  | {
      readonly kind: "guest" | "call";
      readonly reply: (result: TableResult) => void;
      readonly from?: NodeId | undefined;
    }
  | { readonly kind: "own" };
type NoMajority = Extract<TableFailure, { code: "no-majority" }>;

/** A request that has not been answered yet. */
interface Pending {
  readonly caller: Caller;
  readonly request: TableRequest;
  readonly hops: number;
  readonly startedAt: Millis;
  deadline: Millis;
  /** Progress does not move the deadline beyond this time. */
  readonly limit: Millis;
  retryAt: Millis;
  /** The attempts in flight, and the node that each was sent to. */
  readonly open: Map<RequestId, NodeId>;
  /** The nodes tried since the request last started over with the leader. */
  readonly tried: Set<NodeId>;
  mayTakeEffect: boolean;
  /** The last "no-majority" failure from another node, with that node's vote count. */
  refusal: NoMajority | undefined;
  /** A voter that has replied that it cannot write. */
  failedDisk?: NoMajority["failedDisk"];
}

export interface RequestParts {
  readonly election: Election;
  readonly bootstrap: Bootstrap;
  /** These two are undefined on a light client. */
  readonly member: MemberParts | undefined;
  readonly recovery: Recovery | undefined;
  /** Undefined unless this node is the leader. */
  service(): Service | undefined;
  /** Called when one of this node's internal requests has ended. */
  ended(request: TableRequest, result: TableResult): void;
}

const failed = (failure: TableFailure): TableResult => ({ outcome: "failed", failure });

export class Requests {
  readonly admission: Admission | undefined;
  readonly #replica: Replica;
  readonly #parts: RequestParts;
  readonly #requests = new Set<Pending>();
  /** The requests that were passed to the router, which bounds their number. */
  readonly #routed = new Set<Pending>();
  readonly #byAttempt = new Map<RequestId, Pending>();
  /**
   * The attempts already received. Duplicates are dropped, because one could succeed after the original was rejected.
   * When the first set is full, it replaces the second.
   */
  #seen = [new Set<string>(), new Set<string>()] as const;
  readonly #linkedAt: Millis;
  /** The node that served the last request. Light clients have no other way to find the leader. */
  #lastResponder: NodeId | undefined;
  /** No request needs attention before this time. */
  #dueAt: Millis = Infinity;

  constructor(replica: Replica, parts: RequestParts) {
    this.#replica = replica;
    this.#parts = parts;
    this.admission =
      parts.member &&
      new parts.member.Admission(replica, (request, timeoutMs, reply) =>
        this.start({ kind: "call", reply }, request, timeoutMs),
      );
    this.#linkedAt = replica.host.now + LINKING_MS;
  }

  get wakeAt(): Millis {
    let at = this.#requests.size === 0 ? Infinity : this.#dueAt;
    for (const { limit } of this.#overrun(this.#replica.host.now)) at = Math.min(at, limit);
    return at;
  }

  get memory(): unknown {
    return [[...this.#requests], this.#seen, this.#linkedAt, this.#lastResponder, this.#dueAt, this.admission?.memory];
  }

  get count(): VoteCount {
    const replica = this.#replica;
    if (replica.era === "") return this.#parts.bootstrap.count;
    return weakestCount(replica.knownSeats, (node) => replica.canVote(node));
  }

  start(caller: Caller, request: TableRequest, timeoutMs: Millis, hops = 0): void {
    const { host } = this.#replica;
    const { now } = host;
    const pending: Pending = {
      caller,
      request,
      hops,
      startedAt: now,
      deadline: now + timeoutMs,
      limit: now + Math.max(timeoutMs, caller.kind === "client" ? caller.limitMs : BACKLOG_MS_MAX),
      retryAt: now,
      open: new Map(),
      tried: new Set(caller.kind === "peer" ? [caller.from] : []),
      mayTakeEffect: false,
      refusal: undefined,
    };
    if (host.members().length === 0) return this.#end(pending, failed({ code: "not-ready" }));
    if (this.#requests.size >= REQUESTS_MAX) return this.#end(pending, failed({ code: "overloaded" }));
    this.#requests.add(pending);
    this.#route(pending);
  }

  onRequest(from: NodeId, { request: number, ask, ttlMs, hops }: MessageOf<"request">): void {
    const name = `${from} ${number}`;
    if (this.#seen.some((names) => names.has(name))) return;
    if (this.#seen[0].add(name).size >= SEEN_MAX) this.#seen = [new Set(), this.#seen[0]];
    this.start({ kind: "peer", from, request: number }, ask, ttlMs, Math.max(1, hops));
  }

  onResult(from: NodeId, number: RequestId, result: TableResult): void {
    const pending = this.#byAttempt.get(number);
    if (pending?.open.get(number) !== from) return;
    pending.open.delete(number);
    this.#byAttempt.delete(number);
    const failure = result.outcome === "failed" ? result.failure : undefined;
    if (failure?.code === "elsewhere" && this.#mayHandOver(pending)) return this.#handOver(pending);
    if (failure !== undefined && "mayTakeEffect" in failure && failure.code !== "no-majority") {
      const mayTakeEffect = failure.mayTakeEffect || this.#mayTakeEffect(pending);
      return this.#end(pending, failed({ ...failure, mayTakeEffect }));
    }
    if (failure?.code !== "no-majority" && failure?.code !== "not-ready" && failure?.code !== "overloaded") {
      if ("report" in result && result.report.proof !== "copy") this.#lastResponder = result.report.by;
      return this.#end(pending, result);
    }
    // "overloaded" promises that nothing was written, so report it only if no earlier attempt can take effect.
    if (failure.code === "overloaded" && !this.#mayTakeEffect(pending)) return this.#end(pending, result);
    if (failure.code === "no-majority") {
      pending.mayTakeEffect ||= failure.mayTakeEffect;
      if (from !== this.#replica.host.self) pending.refusal = { ...failure, countedBy: failure.countedBy ?? from };
      pending.failedDisk = failure.failedDisk ?? pending.failedDisk;
      // No other node can take a write that the only voter has no room for.
      const isOnlyVoter = failure.missing.length === 0 && failure.reached.length === 1;
      if (failure.failedDisk?.isFull === true && isOnlyVoter && isWrite(pending.request)) return this.#fail(pending);
    }
    this.#wake(pending, this.#replica.host.now);
  }

  /** This node stepped down while it was serving this attempt. */
  onAbandoned(number: RequestId, mayTakeEffect: boolean): void {
    this.onResult(this.#replica.host.self, number, this.#noMajority(mayTakeEffect));
  }

  /** A slow link has made progress. `replicatedAt` is the leader's latest progress with its voters. */
  onProgress(replicatedAt: Millis): void {
    const { host } = this.#replica;
    const links = linksOf(host);
    for (const pending of [...this.#requests, ...this.#routed]) {
      const { caller, open, limit, deadline } = pending;
      // A long poll waits for changes, and not for the followers.
      const isReplicating = [...open.values()].includes(host.self) && !isPoll(pending.request);
      const ownAt = this.#routed.has(pending) ? links.movedAt : isReplicating ? replicatedAt : -Infinity;
      if (Math.max(ownAt, this.#movedAt(pending)) < host.now) continue;
      pending.deadline = Math.min(limit, Math.max(deadline, host.now + SILENCE_MS));
      if ("from" in caller && caller.from !== undefined) links.keepWaiting(caller.from);
    }
  }

  /** When the link of one of the request's open attempts last made progress. */
  #movedAt({ open }: Pending): Millis {
    const links = linksOf(this.#replica.host);
    return Math.max(...[...open.values()].map((node) => links.progressAt(node, REQUEST_LANES)));
  }

  /** The routed requests that the router would keep beyond their limit, because slow links extend its deadlines. */
  #overrun(now: Millis): Pending[] {
    const extendedTo = linksOf(this.#replica.host).movedAt + SILENCE_MS;
    return extendedTo <= now ? [] : [...this.#routed].filter(({ limit }) => limit < extendedTo);
  }

  /** Some deadlines are earlier now; see `#deadlineOf`. */
  onDiskFailed(): void {
    this.#dueAt = this.#replica.host.now;
  }

  /** The group is retired, so its routers must read the catalog again. */
  redirectAll(): void {
    for (const pending of this.#requests)
      this.#end(pending, failed({ code: "elsewhere", mayTakeEffect: this.#mayTakeEffect(pending) }));
  }

  onCallerGone(number: RequestId): void {
    for (const pending of this.#requests)
      if (pending.caller.kind === "client" && pending.caller.request === number) this.#forget(pending);
  }

  /** Retries the requests that depend on the peer `lost`. Without one, the leader has changed and all are retried. */
  reroute(lost?: NodeId): void {
    for (const pending of this.#requests) {
      const open = [...pending.open].filter(([, node]) => node === lost);
      if (lost !== undefined && open.length === 0) continue;
      for (const [number] of open) {
        pending.open.delete(number);
        this.#byAttempt.delete(number);
        pending.mayTakeEffect = true;
      }
      if (lost === undefined) pending.tried.clear();
      this.#wake(pending, this.#replica.host.now);
    }
  }

  advance(): void {
    const { now } = this.#replica.host;
    for (const pending of this.#overrun(now))
      if (now >= pending.limit && this.#routed.delete(pending))
        this.#end(pending, this.#noMajority(isWrite(pending.request)));
    if (this.#requests.size === 0) this.#dueAt = Infinity;
    if (now < this.#dueAt) return;
    this.#dueAt = Infinity;
    for (const pending of this.#requests)
      if (now >= this.#deadlineOf(pending)) this.#fail(pending);
      else if (now >= pending.retryAt) this.#route(pending);
      else this.#wake(pending, pending.retryAt);
  }

  #route(pending: Pending): void {
    const replica = this.#replica;
    const { host, log } = replica;
    const { request, hops, open } = pending;
    const { election, bootstrap } = this.#parts;
    if ([...open.values()].includes(host.self)) return this.#wake(pending, Infinity);
    if (host.partitions?.claims(request) === true && this.#mayHandOver(pending)) return this.#handOver(pending);
    if (request.kind === "plan-recovery" && !host.isLight)
      return this.#parts.recovery!.survey(this.#attempt(pending, host.self));
    if (request.kind === "recover") return this.#recover(pending, request);
    if (request.kind === "archive") return this.#routeToArchive(pending, request);
    // `Group` handles "resign" for its own node. Peers may not request it.
    if (request.kind === "resign") return this.#end(pending, failed({ code: "not-ready" }));
    const readsAllTables = request.kind === "export" || request.kind === "catalog";
    // A backup or a look at the list of tables must not leave a group behind in a cluster that uses none.
    if (readsAllTables && replica.group === 0 && bootstrap.knowsOfNoGroup)
      return this.#end(pending, failed({ code: "no-table", table: "-" }));
    if (request.kind === "tables" && request.isEventual && bootstrap.knowsOfNoGroup)
      return this.#end(pending, { outcome: "tables", tables: [], report: this.#copyReport() });
    if (isEventual(request) && log.hasRows && !replica.isDoubtful && !pending.tried.has(host.self)) {
      const result = this.admission!.read(request, (meter) => this.#readCopy(request, meter));
      if (result === "waiting") return this.#wake(pending, host.now + DRAW_POLL_MS);
      if (result === "building") return this.#wake(pending, host.now + SLICE_PAUSE_MS);
      pending.tried.add(host.self);
      if (result !== undefined) return this.#end(pending, result);
    }
    const service = this.#parts.service();
    // A leader that does not serve yet may not have applied the latest settings.
    if (service !== undefined && request.kind === "draw")
      return replica.role === "leading"
        ? this.#end(pending, { outcome: "granted", ...service.buckets.grant(request) })
        : this.#wake(pending, host.now + RETRY_MS);
    // A write that the leader has not taken is certain not to take effect.
    if (service !== undefined && replica.disk.isFailing && isWrite(request) && !mayNeedNoEntry(request))
      return this.#wake(pending, host.now + RETRY_MS);
    if (service !== undefined && !has(request, "effect", "control"))
      return service.take(this.#attempt(pending, host.self), request, pending.deadline - host.now);
    // A long poll is already waiting at the leader, so the lack of a reply is no reason to retry.
    if (isPoll(request) && [...open.values()].includes(replica.leader ?? this.#lastResponder!))
      return this.#wake(pending, Infinity);
    // Repeating a long poll would use up a guest's limits, and its member retries on its behalf anyway.
    if (isPoll(request) && open.size > 0 && isGuestId(host.self)) return this.#wake(pending, Infinity);
    const queuedUntil = this.#movedAt(pending) + QUEUED_MS;
    if (host.now < queuedUntil) return this.#wake(pending, queuedUntil);
    const waitedMs = host.now - pending.startedAt;
    if (replica.era === "" && !host.isLight) bootstrap.begin();
    else election.schedule(waitedMs >= INSIST_MS && !isPoll(request));
    // If this node is about to bootstrap the group or to campaign, do not ask other nodes at first.
    const canServe = replica.era === "" ? bootstrap.wakeAt < Infinity : replica.mayLead && !replica.reachesLeader;
    const isAlone = hops > 0 || (waitedMs < RETRY_MS && election.via === undefined) || replica.era === "";
    const target = canServe && isAlone ? undefined : this.#targets(hops).find((node) => !pending.tried.has(node));
    if (target !== undefined) return this.#send(pending, target);
    const isEarly = hops === 0 && (host.now < this.#linkedAt || waitedMs < EARLIEST_MS);
    const isHopeless = !canServe && open.size === 0 && (hops > 0 || !isEnough(pending.refusal ?? this.count));
    // The node to which this node has conceded is about to become the leader.
    const awaitsWinner = replica.concededTo !== undefined && host.reachable(replica.concededTo);
    if (isHopeless && !isEarly && !awaitsWinner) return this.#fail(pending);
    pending.tried.clear();
    if (pending.caller.kind === "peer") pending.tried.add(pending.caller.from);
    this.#wake(pending, host.now + RETRY_MS);
  }

  #mayHandOver({ request }: Pending): boolean {
    // A light client has no router. Its member routes for it, and so never replies "elsewhere".
    return !this.#replica.host.isLight && this.#replica.group === 0 && request.route === undefined;
  }

  /** Passes a request for a partitioned table to this node's router. */
  #handOver(pending: Pending): void {
    const { caller, request, deadline } = pending;
    const isInDoubt = this.#mayTakeEffect(pending);
    this.#forget(pending);
    this.#routed.add(pending);
    this.#replica.host.partitions!.route(request, deadline, caller.kind !== "client", (result) => {
      if (!this.#routed.delete(pending)) return;
      this.#end(pending, isInDoubt && result.outcome === "failed" ? withEffect(result, true) : result);
    });
  }

  /** Serves an eventual read from this node's replica. Returns undefined if the leader has to be asked instead. */
  #readCopy(request: Extract<TableRequest, { isEventual: boolean }>, meter?: Meter): TableResult | undefined {
    const { host, log, clockOffsetMs } = this.#replica;
    const { mayReadCopy, read } = this.#parts.member!;
    if (!mayReadCopy(request, this.#replica)) return undefined;
    const [report, wall] = [this.#copyReport(), host.wall + clockOffsetMs];
    // Every page would have to skip the expired items, and the leader deletes them only when it serves a request.
    if (isPage(request) && this.#replica.reachesLeader && log.rows.expiredAt(wall, EXPIRED_MAX).length === EXPIRED_MAX)
      return undefined;
    // An error may only mean that this replica does not have the table or the index yet.
    if (!isDynamoDbCall(request)) {
      const result = withTags(request, log, read(request, log, report, wall));
      const usesIndex = isPage(request) && request.index !== undefined;
      return result.outcome === "failed" && (usesIndex || result.failure.code === "no-table") ? undefined : result;
    }
    const engine = host.dynamoDb?.();
    if (engine === undefined || log.commitIndex < request.atLeast) return undefined;
    // The leader deletes expired items only when it serves a request.
    if (this.#replica.reachesLeader && engine.expired(log.rows, wall, 1).length > 0) return undefined;
    const reply = engine.read(request, { rows: log.rows, wall, meter });
    return reply.isError ? undefined : { outcome: "dynamodb", ...reply, report };
  }

  #targets(hops: number): NodeId[] {
    const { host, leader, knownSeats, era } = this.#replica;
    if (hops >= HOPS_MAX) return [];
    const isOthers = (node: NodeId | undefined): node is NodeId =>
      node !== undefined && node !== host.self && host.reachable(node);
    const voters = votersOf(knownSeats);
    const first = era === "" && !host.isLight ? this.#parts.bootstrap.founder : leader;
    if (hops > 1 || (hops === 1 && voters.includes(host.self))) return [first].filter(isOthers);
    const others = hops > 0 ? [] : host.members().filter(({ node }) => isOthers(node) && !voters.includes(node));
    const spare = others.sort((a, b) => Number(b.isServer) - Number(a.isServer)).slice(0, OTHERS_TRIED);
    const all = [first, this.#parts.election.via, this.#lastResponder, ...voters, ...spare.map(({ node }) => node)];
    return all.filter(isOthers);
  }

  #recover(pending: Pending, request: RequestOf<"recover">): void {
    const replica = this.#replica;
    const { host, log } = replica;
    const { plan } = request;
    const invalid = (fault: string): void => this.#end(pending, failed({ code: "invalid", fault }));
    if (plan.source !== host.self) {
      const target = host.reachable(plan.source) || !host.isLight ? plan.source : this.#targets(0)[0];
      const mayGo = target !== undefined && host.reachable(target) && pending.hops < HOPS_MAX;
      if (mayGo && !pending.tried.has(target)) return this.#send(pending, target);
      pending.tried.clear();
      return this.#wake(pending, host.now + RETRY_MS);
    }
    // Committing the same plan twice must recover only once.
    if (!isBegunBy(replica.era, plan.era, host.self)) {
      if (!plan.isNeeded || replica.reachesLeader) return invalid("The tables need no recovery");
      if (replica.era !== plan.era || (plan.lastIndex > 0 && (!log.hasRows || log.last.index < plan.lastIndex)))
        return invalid("The tables have changed since the plan was made");
      if (host.isOutdated?.() === true)
        return invalid("The node with the newest copy is outdated, and must be reloaded or upgraded first");
      replica.beginEra();
      this.#parts.election.becomeCandidate();
      pending.mayTakeEffect = true;
    }
    const service = this.#parts.service();
    if (service !== undefined)
      return service.take(this.#attempt(pending, host.self), request, pending.deadline - host.now);
    if (!replica.reachesLeader) return this.#wake(pending, host.now + RETRY_MS);
    this.#end(pending, { outcome: "written", items: [], report: this.#copyReport() });
  }

  /** An archive belongs to one server, which need not be the leader. */
  #routeToArchive(pending: Pending, { server, id, job }: RequestOf<"archive">): void {
    const { host } = this.#replica;
    if (server === undefined)
      return this.#end(pending, { outcome: "archive", body: JSON.stringify(archiveServers(host)) });
    if (server === host.self && host.archive !== undefined)
      return this.#end(pending, { outcome: "archive", body: host.archive.poll(id, job) });
    const suits = (node: NodeId): boolean => node !== host.self && host.reachable(node) && !pending.tried.has(node);
    const target = [server, ...(pending.hops === 0 ? this.#targets(0) : [])].find(suits);
    if (target !== undefined) return this.#send(pending, target);
    if (pending.open.size === 0 && host.now >= this.#linkedAt) return this.#end(pending, failed({ code: "not-ready" }));
    pending.tried.clear();
    this.#wake(pending, host.now + RETRY_MS);
  }

  #copyReport() {
    const { host, era, term, log, heardAt, leads, group } = this.#replica;
    const heardAgoMs = leads ? 0 : heardAt === undefined ? undefined : host.now - heardAt;
    const source = { by: host.self, ...(group !== 0 && { group }), era, term };
    return { ...source, index: log.commitIndex, proof: "copy", votes: [], heardAgoMs } as const;
  }

  #send(pending: Pending, to: NodeId): void {
    const { now } = this.#replica.host;
    const { request, deadline, hops } = pending;
    const number = this.#attempt(pending, to);
    this.#replica.sendNow(to, {
      type: "request",
      request: number,
      ask: request,
      ttlMs: deadline - now,
      hops: hops + 1,
    });
    this.#wake(pending, now + ATTEMPT_MS);
  }

  #attempt(pending: Pending, node: NodeId): RequestId {
    const number = this.#replica.host.nextRequest();
    pending.open.set(number, node);
    pending.tried.add(node);
    this.#byAttempt.set(number, pending);
    this.#wake(pending, Infinity);
    return number;
  }

  #wake(pending: Pending, at: Millis): void {
    pending.retryAt = at;
    this.#dueAt = Math.min(this.#dueAt, at, this.#deadlineOf(pending));
  }

  /** A leader whose disk fails gives up early: on writes if the disk is full, and in time to tell a peer the cause. */
  #deadlineOf({ request, caller, startedAt, deadline }: Pending): Millis {
    const { disk, leads, host } = this.#replica;
    if (!disk.isFailing || !leads) return deadline;
    const earliest = Math.min(deadline, startedAt + EARLIEST_MS);
    if (isWrite(request) && host.isDiskFull?.() === true) return earliest;
    return caller.kind === "peer" && !isPoll(request) ? Math.max(earliest, deadline - RETRY_MS) : deadline;
  }

  #mayTakeEffect({ request, mayTakeEffect, open }: Pending): boolean {
    return mayBeInDoubt(request) && (mayTakeEffect || open.size > 0);
  }

  #noMajority(mayTakeEffect: boolean, reported?: NoMajority["failedDisk"]): TableResult {
    const { disk, era, isVoter, host } = this.#replica;
    const isOwn = disk.isFailing && (isVoter || era === "");
    const failedDisk = isOwn ? { node: host.self, isFull: host.isDiskFull?.() === true } : reported;
    const count = this.#replica.leads ? this.#replica.workingVotes : this.count;
    const facts = { mayTakeEffect, hasTables: era !== "", ...count, ...(failedDisk && { failedDisk }) };
    return failed({ code: "no-majority", ...facts });
  }

  #fail(pending: Pending): void {
    const mayTakeEffect = this.#mayTakeEffect(pending);
    // A light client knows the voters only through members. Also prefer a peer's count if it lacks a quorum and ours
    // does not: a voter with fewer links than this node explains the failure.
    const { refusal, failedDisk } = pending;
    const isBetter = refusal !== undefined && !isEnough(refusal) && isEnough(this.count);
    const told = this.#replica.host.isLight || isBetter ? refusal : undefined;
    if (told === undefined) this.#end(pending, this.#noMajority(mayTakeEffect, failedDisk));
    else this.#end(pending, failed({ ...told, mayTakeEffect, ...(failedDisk && { failedDisk }) }));
  }

  #end(pending: Pending, result: TableResult): void {
    const { caller } = pending;
    this.#forget(pending);
    if (caller.kind === "client") this.#replica.host.answer(caller.request, result);
    else if ("reply" in caller) caller.reply(result);
    else if (caller.kind === "own") this.#parts.ended(pending.request, result);
    else this.#replica.sendNow(caller.from, { type: "reply", request: caller.request, result });
  }

  #forget(pending: Pending): void {
    this.#requests.delete(pending);
    for (const number of pending.open.keys()) {
      this.#byAttempt.delete(number);
      this.#parts.service()?.drop(number);
    }
  }
}
