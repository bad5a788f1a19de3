/**
 * Brings requests to the leader: those of this node's callers, and those that peers pass on. A request tries the
 * leader, then the seats, then other members, which may reach what this node does not. Each try has a number of its
 * own, and the first answer counts. Operation ids make the tries of a write count once.
 *
 * A request fails early when all whom it can reach lack votes, and otherwise at the end of its time.
 * Limits: REQUESTS_MAX requests; HOPS_MAX nodes on the way of each.
 */

import type { Millis, NodeId, RequestId } from "../protocol/identifiers.ts";
import type { Election } from "./election.ts";
import { isBegunBy } from "./era.ts";
import type { Founding } from "./founding.ts";
import type { MessageOf } from "./group-message.ts";
import { read } from "./reading.ts";
import type { Recovery } from "./recovery.ts";
import type { Replica } from "./replica.ts";
import { protocolOf } from "./request-protocol.ts";
import { isEnough, votersOf, weakestCount } from "./seats.ts";
import type { Service } from "./serving.ts";
import type { TableAsk, TableFailure, TableResult, VoteCount } from "./table-request.ts";

const REQUESTS_MAX = 10_000;
/** From a light client to a member, to a seat, to the leader. */
const HOPS_MAX = 3;
const OTHERS_TRIED = 2;
/** After this long without an answer, the next node is tried as well. */
const TRY_MS = 1_500;
const AGAIN_MS = 300;
/** After this long, a leader that answers pings may be replaced. */
const INSIST_MS = 2_500;
/** No request fails early before links have had this time to come up, or in its first moments. */
const LINKING_MS = 3_000;
const EARLIEST_MS = 300;
const SEEN_MAX = 4_096;

type Caller =
  | { readonly kind: "client"; readonly request: RequestId }
  | { readonly kind: "peer"; readonly request: RequestId; readonly from: NodeId }
  | { readonly kind: "own" };
type NoMajority = Extract<TableFailure, { code: "no-majority" }>;

interface Request {
  readonly caller: Caller;
  readonly ask: TableAsk;
  readonly hops: number;
  readonly startedAt: Millis;
  readonly deadline: Millis;
  againAt: Millis;
  /** The tries without an answer, and whom they went to. */
  readonly open: Map<RequestId, NodeId>;
  /** Since it last began with the leader. */
  readonly tried: Set<NodeId>;
  mayTakeEffect: boolean;
  /** What another node has said of the votes. */
  refusal: NoMajority | undefined;
}

export interface RequestParts {
  readonly election: Election;
  readonly founding: Founding;
  readonly recovery: Recovery;
  /** Undefined unless this node leads. */
  service(): Service | undefined;
  /** A request of this node itself has ended. */
  ended(ask: TableAsk, result: TableResult): void;
}

const isWrite = ({ kind }: TableAsk): boolean => kind === "write" || kind === "define" || kind === "recover";
const failed = (failure: TableFailure): TableResult => ({ outcome: "failed", failure });

export class Requests {
  readonly #replica: Replica;
  readonly #parts: RequestParts;
  readonly #requests = new Set<Request>();
  readonly #byTry = new Map<RequestId, Request>();
  /** A try that came twice could succeed after it was refused. When the first set is full, it replaces the second. */
  #seen = [new Set<string>(), new Set<string>()] as const;
  readonly #linkedAt: Millis;
  /** The node that gave the last answer. Light clients know no other way. */
  #answerer: NodeId | undefined;
  /** No request is due before this. */
  #dueAt: Millis = Infinity;

  constructor(replica: Replica, parts: RequestParts) {
    this.#replica = replica;
    this.#parts = parts;
    this.#linkedAt = replica.host.now + LINKING_MS;
  }

  get wakeAt(): Millis {
    return this.#requests.size === 0 ? Infinity : this.#dueAt;
  }

  get memory(): unknown {
    return [[...this.#requests], this.#seen, this.#linkedAt, this.#answerer, this.#dueAt];
  }

  get count(): VoteCount {
    const replica = this.#replica;
    if (replica.era === "") return this.#parts.founding.count;
    return weakestCount(replica.knownSeats, (node) => replica.canVote(node));
  }

  start(caller: Caller, ask: TableAsk, timeoutMs: Millis, hops = 0): void {
    const { host } = this.#replica;
    const { now } = host;
    const request: Request = {
      caller,
      ask,
      hops,
      startedAt: now,
      deadline: now + timeoutMs,
      againAt: now,
      open: new Map(),
      tried: new Set(caller.kind === "peer" ? [caller.from] : []),
      mayTakeEffect: false,
      refusal: undefined,
    };
    if (host.members().length === 0) return this.#end(request, failed({ code: "not-ready" }));
    if (this.#requests.size >= REQUESTS_MAX) return this.#end(request, failed({ code: "overloaded" }));
    this.#requests.add(request);
    this.#route(request);
  }

  onRequest(from: NodeId, { request, ask, ttlMs, hops }: MessageOf<"request">): void {
    const name = `${from} ${request}`;
    if (this.#seen.some((names) => names.has(name))) return;
    if (this.#seen[0].add(name).size >= SEEN_MAX) this.#seen = [new Set(), this.#seen[0]];
    this.start({ kind: "peer", from, request }, ask, ttlMs, Math.max(1, hops));
  }

  onResult(from: NodeId, number: RequestId, result: TableResult): void {
    const request = this.#byTry.get(number);
    if (request?.open.get(number) !== from) return;
    request.open.delete(number);
    this.#byTry.delete(number);
    const failure = result.outcome === "failed" ? result.failure : undefined;
    if (failure?.code === "forgotten") {
      const mayTakeEffect = failure.mayTakeEffect || this.#mayTakeEffect(request);
      return this.#end(request, failed({ ...failure, mayTakeEffect }));
    }
    if (failure?.code === "older-node") return this.#refuseAsOlder(request, failure.node);
    if (failure?.code !== "no-majority" && failure?.code !== "not-ready" && failure?.code !== "overloaded") {
      if ("report" in result && result.report.proof !== "copy") this.#answerer = result.report.by;
      return this.#end(request, result);
    }
    // "Overloaded" says that nothing was written, which an earlier try may yet refute.
    if (failure.code === "overloaded" && !this.#mayTakeEffect(request)) return this.#end(request, result);
    if (failure.code === "no-majority") {
      request.mayTakeEffect ||= failure.mayTakeEffect;
      if (from !== this.#replica.host.self) request.refusal = { ...failure, countedBy: failure.countedBy ?? from };
    }
    this.#wake(request, this.#replica.host.now);
  }

  /** This node has stopped leading while it served this try. */
  onAbandoned(number: RequestId, mayTakeEffect: boolean): void {
    this.onResult(this.#replica.host.self, number, this.#noMajority(mayTakeEffect));
  }

  onCallerGone(number: RequestId): void {
    for (const request of this.#requests)
      if (request.caller.kind === "client" && request.caller.request === number) this.#forget(request);
  }

  /** There is another leader, or this peer was lost: requests that depend on it try again. */
  reroute(lost?: NodeId): void {
    for (const request of this.#requests) {
      const open = [...request.open].filter(([, node]) => node === lost);
      if (lost !== undefined && open.length === 0) continue;
      for (const [number] of open) {
        request.open.delete(number);
        this.#byTry.delete(number);
        request.mayTakeEffect = true;
      }
      if (lost === undefined) request.tried.clear();
      this.#wake(request, this.#replica.host.now);
    }
  }

  advance(): void {
    const { now } = this.#replica.host;
    if (this.#requests.size === 0) this.#dueAt = Infinity;
    if (now < this.#dueAt) return;
    this.#dueAt = Infinity;
    for (const request of this.#requests)
      if (now >= request.deadline) this.#fail(request);
      else if (now >= request.againAt) this.#route(request);
      else this.#wake(request, request.againAt);
  }

  #route(request: Request): void {
    const replica = this.#replica;
    const { host, log } = replica;
    const { ask, hops, open } = request;
    const { election, founding } = this.#parts;
    if ([...open.values()].includes(host.self)) return this.#wake(request, Infinity);
    if (ask.kind === "plan-recovery" && !host.isLight)
      return this.#parts.recovery.survey(this.#try(request, host.self));
    if (ask.kind === "recover") return this.#recover(request, ask);
    // `Group` answers it for its own node, and no peer may ask for it.
    if (ask.kind === "resign") return this.#end(request, failed({ code: "not-ready" }));
    const isEventual = "isEventual" in ask && ask.isEventual;
    if (isEventual && log.hasRows && !replica.isDoubtful && !request.tried.has(host.self)) {
      request.tried.add(host.self);
      const result = read(ask, log, this.#copyReport(), host.wall + replica.clockOffsetMs);
      // This copy may only be older than the table.
      if (result.outcome !== "failed" || result.failure.code !== "no-table") return this.#end(request, result);
    }
    const service = this.#parts.service();
    if (service !== undefined && ask.kind !== "plan-recovery")
      return service.take(this.#try(request, host.self), ask, request.deadline - host.now);
    // It waits for changes at the leader, so silence means nothing.
    if (ask.kind === "changes" && [...open.values()].includes(replica.leader ?? this.#answerer!))
      return this.#wake(request, Infinity);
    const isReadable = (node: NodeId): boolean => protocolOf(ask) === 3 || !host.isOlder(node);
    const targets = this.#targets(hops, isReadable);
    if (replica.reachesLeader && !isReadable(replica.leader!)) return this.#refuseAsOlder(request, replica.leader!);
    const isFounder = replica.era === "" && !host.isLight && founding.founder === host.self;
    const mayBeServed = host.isLight || isEnough(this.count);
    const [older] = targets.length === 0 && mayBeServed && !replica.mayLead && !isFounder ? this.#targets(hops) : [];
    if (older !== undefined && host.now >= this.#linkedAt) return this.#refuseAsOlder(request, older);
    const waitedMs = host.now - request.startedAt;
    if (replica.era === "" && !host.isLight) founding.want();
    else election.want(waitedMs >= INSIST_MS && ask.kind !== "changes");
    // This node is about to found the group or to stand, so other nodes are not asked in the first moments.
    const canServe = replica.era === "" ? founding.wakeAt < Infinity : replica.mayLead && !replica.reachesLeader;
    const isAlone = hops > 0 || (waitedMs < AGAIN_MS && election.via === undefined) || replica.era === "";
    const target = canServe && isAlone ? undefined : targets.find((node) => !request.tried.has(node));
    if (target !== undefined) return this.#send(request, target);
    const isEarly = hops === 0 && (host.now < this.#linkedAt || waitedMs < EARLIEST_MS);
    const isHopeless = !canServe && open.size === 0 && (hops > 0 || !isEnough(request.refusal ?? this.count));
    // The node to which this one has conceded is about to lead.
    const awaitsWinner = replica.concededTo !== undefined && host.reachable(replica.concededTo);
    if (isHopeless && !isEarly && !awaitsWinner) return this.#fail(request);
    request.tried.clear();
    if (request.caller.kind === "peer") request.tried.add(request.caller.from);
    this.#wake(request, host.now + AGAIN_MS);
  }

  /** A node of protocol 3 would drop a part of the request and serve the rest, so it is never sent one. */
  #refuseAsOlder(request: Request, node: NodeId): void {
    // This failure says that nothing was written.
    if (this.#mayTakeEffect(request)) this.#wake(request, this.#replica.host.now + AGAIN_MS);
    else this.#end(request, failed({ code: "older-node", node }));
  }

  #targets(hops: number, suits = (_node: NodeId) => true): NodeId[] {
    const { host, leader, knownSeats, era } = this.#replica;
    if (hops >= HOPS_MAX) return [];
    const isOthers = (node: NodeId | undefined): node is NodeId =>
      node !== undefined && node !== host.self && host.reachable(node) && suits(node);
    const seats = votersOf(knownSeats);
    const first = era === "" && !host.isLight ? this.#parts.founding.founder : leader;
    if (hops > 1 || (hops === 1 && seats.includes(host.self))) return [first].filter(isOthers);
    const others = hops > 0 ? [] : host.members().filter(({ node }) => isOthers(node) && !seats.includes(node));
    const spare = others.sort((a, b) => Number(b.isServer) - Number(a.isServer)).slice(0, OTHERS_TRIED);
    const all = [first, this.#parts.election.via, this.#answerer, ...seats, ...spare.map(({ node }) => node)];
    return all.filter(isOthers);
  }

  #recover(request: Request, ask: Extract<TableAsk, { kind: "recover" }>): void {
    const replica = this.#replica;
    const { host, log } = replica;
    const { plan } = ask;
    const invalid = (fault: string): void => this.#end(request, failed({ code: "invalid", fault }));
    if (plan.source !== host.self) {
      const target = host.reachable(plan.source) || !host.isLight ? plan.source : this.#targets(0)[0];
      const mayGo = target !== undefined && host.reachable(target) && request.hops < HOPS_MAX;
      if (mayGo && !request.tried.has(target)) return this.#send(request, target);
      request.tried.clear();
      return this.#wake(request, host.now + AGAIN_MS);
    }
    // A plan that is committed twice recovers once.
    if (!isBegunBy(replica.era, plan.era, host.self)) {
      if (!plan.isNeeded || replica.reachesLeader) return invalid("The tables need no recovery");
      if (replica.era !== plan.era || (plan.lastIndex > 0 && (!log.hasRows || log.last.index < plan.lastIndex)))
        return invalid("The tables have changed since the plan was made");
      replica.beginEra();
      this.#parts.election.stand();
      request.mayTakeEffect = true;
    }
    const service = this.#parts.service();
    if (service !== undefined) return service.take(this.#try(request, host.self), ask, request.deadline - host.now);
    if (!replica.reachesLeader) return this.#wake(request, host.now + AGAIN_MS);
    this.#end(request, { outcome: "written", items: [], report: this.#copyReport() });
  }

  #copyReport() {
    const { host, era, term, log, heardAt, leads } = this.#replica;
    const heardAgoMs = leads ? 0 : heardAt === undefined ? undefined : host.now - heardAt;
    return { by: host.self, era, term, index: log.committed, proof: "copy", votes: [], heardAgoMs } as const;
  }

  #send(request: Request, to: NodeId): void {
    const { now } = this.#replica.host;
    const { ask, deadline, hops } = request;
    const number = this.#try(request, to);
    this.#replica.sendNow(to, { type: "request", request: number, ask, ttlMs: deadline - now, hops: hops + 1 });
    this.#wake(request, now + TRY_MS);
  }

  #try(request: Request, node: NodeId): RequestId {
    const number = this.#replica.host.nextRequest();
    request.open.set(number, node);
    request.tried.add(node);
    this.#byTry.set(number, request);
    this.#wake(request, Infinity);
    return number;
  }

  #wake(request: Request, at: Millis): void {
    request.againAt = at;
    this.#dueAt = Math.min(this.#dueAt, at, request.deadline);
  }

  #mayTakeEffect({ ask, mayTakeEffect, open }: Request): boolean {
    return isWrite(ask) && (mayTakeEffect || open.size > 0);
  }

  #noMajority(mayTakeEffect: boolean): TableResult {
    return failed({ code: "no-majority", mayTakeEffect, hasTables: this.#replica.era !== "", ...this.count });
  }

  #fail(request: Request): void {
    const mayTakeEffect = this.#mayTakeEffect(request);
    // A light client knows the seats only from members. And the count that explains the failure is the one that falls
    // short, which may be that of a seat with fewer links than this node.
    const { refusal } = request;
    const isBetter = refusal !== undefined && !isEnough(refusal) && isEnough(this.count);
    const told = this.#replica.host.isLight || isBetter ? refusal : undefined;
    this.#end(request, told === undefined ? this.#noMajority(mayTakeEffect) : failed({ ...told, mayTakeEffect }));
  }

  #end(request: Request, result: TableResult): void {
    const { caller } = request;
    this.#forget(request);
    if (caller.kind === "client") this.#replica.host.answer(caller.request, result);
    else if (caller.kind === "own") this.#parts.ended(request.ask, result);
    else this.#replica.sendNow(caller.from, { type: "reply", request: caller.request, result });
  }

  #forget(request: Request): void {
    this.#requests.delete(request);
    for (const number of request.open.keys()) {
      this.#byTry.delete(number);
      this.#parts.service()?.drop(number);
    }
  }
}
