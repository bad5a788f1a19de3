/**
 * Directs requests for partitioned tables to their groups, by a cached copy of the catalog. A group that disagrees with
 * that copy replies "elsewhere", and the router reads the catalog again. Every member has a router, and routes for the
 * light clients and guests that ask it.
 *
 * Limits: REQUESTS_MAX requests, and one read of the catalog at a time.
 */

import type { Millis } from "../../dynamo/protocol/identifiers.ts";
import type { GroupHost } from "../group-host.ts";
import { settingsAddress } from "../plain/item.ts";
import {
  type WritesRequest,
  isPage,
  mayBeInDoubt,
  operationIdOf,
  sinceOf,
  touchedBy,
  writesItems,
} from "../request-kinds.ts";
import type { RequestOf, TableRequest, TableResult } from "../table-request.ts";
import { listed } from "./catalog.ts";
import { MergedChanges } from "./merged-changes.ts";
import { readPage } from "./merged-pages.ts";
import { withStoredKeys } from "./routed-spellings.ts";
import { MAIN, Routes, probeOf, routed } from "./routes.ts";
import { checksOf, readSnapshot } from "./snapshot-read.ts";
import {
  ELSEWHERE,
  type Failed,
  type Task,
  Tasks,
  allOrFailure,
  call,
  callAll,
  extended,
  failed,
  isFailed,
  randomId,
  waitFor,
} from "./tasks.ts";
import { mayTakeEffect, transact, withEffect } from "./two-phase-commit.ts";
import { directTo, planRecovery, recover, restoreItems, takeSnapshots } from "./whole-tables.ts";

const REQUESTS_MAX = 10_000;
const RETRY_MS = 20;
const RETRY_MS_MAX = 250;
const REREAD_MS = 1_000;

export interface RouterParts {
  /** Called after each read of the catalog. */
  onRoutes(isCurrent: boolean): void;
  /** Whether a leader of group 0 that can serve the catalog is reachable. */
  reachesLeader(): boolean;
  /** The groups that a recovery must consider. */
  groups(): readonly number[];
  /** The failure of a request that has run out of time while the routes were changing. */
  timedOut(): Failed;
}

export class Router {
  readonly tasks = new Tasks();
  routes = new Routes([]);
  readonly #host: GroupHost;
  readonly #parts: RouterParts;
  readonly #changes: MergedChanges;
  /** An index that group 0 is known to have committed. */
  #committed = 0;
  /** The numbers of the last read of the catalog that was wanted, begun and ended. */
  readonly #reads = { wanted: 0, begun: 0, ended: 0 };
  #readFailure: Failed | undefined;
  #hasRoutes = false;

  constructor(host: GroupHost, parts: RouterParts) {
    this.#host = host;
    this.#parts = parts;
    this.#changes = new MergedChanges(host);
    this.tasks.start(this.#readCatalog());
  }

  get committed(): number {
    return this.#committed;
  }

  /** Asks for a read of the catalog that begins after this call, and returns its number. */
  refresh(): number {
    return (this.#reads.wanted = this.#reads.begun + 1);
  }

  route(request: TableRequest, deadline: Millis, isForwarded: boolean, reply: (result: TableResult) => void): void {
    if (this.tasks.size >= REQUESTS_MAX) return reply(failed({ code: "overloaded" }));
    const task = this.#serve(request, deadline, isForwarded);
    this.tasks.start(
      (function* () {
        reply(yield* task);
      })(),
    );
  }

  *#readCatalog(): Task {
    const reads = this.#reads;
    for (;;) {
      const isWanted = (): boolean => reads.wanted > reads.begun;
      if (this.#readFailure !== undefined) yield { at: this.#host.now + REREAD_MS, until: isWanted };
      yield { until: () => isWanted() || (this.#readFailure !== undefined && this.#parts.reachesLeader()) };
      reads.begun++;
      const isFirst = !this.#hasRoutes;
      // Any copy will do at first, so that partitions work while group 0 has no majority. They check every route.
      if (isFirst) yield* this.#load(true);
      this.#readFailure = yield* this.#load(false);
      reads.ended++;
    }
  }

  *#load(isEventual: boolean): Task<Failed | undefined> {
    const read = yield* call<"rows">(this.#host, 0, { kind: "catalog", isEventual });
    if (isFailed(read)) return read;
    [this.routes, this.#committed, this.#hasRoutes] = [new Routes(read.rows), read.report.index, true];
    this.#parts.onRoutes(!isEventual);
    return undefined;
  }

  *#refreshed(deadline: Millis): Task<Failed | undefined> {
    const number = this.refresh();
    yield* waitFor(this.#host, () => this.#reads.ended >= number, deadline);
    return this.#reads.ended >= number ? this.#readFailure : this.#parts.timedOut();
  }

  *#serve(request: TableRequest, deadline: Millis, isForwarded: boolean): Task<TableResult> {
    const host = this.#host;
    if (!this.#hasRoutes && touchedBy(request).length > 0) {
      const number = this.refresh();
      yield* waitFor(host, () => this.#hasRoutes || this.#reads.ended >= number, deadline);
    }
    // A guest's stamp from the future would make a partition take all later writes for forgotten ones.
    const isAhead = (): boolean => isForwarded && writesItems(request) && (request.since ?? 0) > this.#committed;
    const unverified = isAhead() ? yield* this.#refreshed(deadline) : undefined;
    if (isAhead()) return unverified ?? failed({ code: "forgotten", mayTakeEffect: false, index: this.#committed });
    let isInDoubt = false;
    for (let attempt = 0; ; attempt++) {
      const result = yield* this.#attempt(request, deadline, attempt > 0);
      if (!isFailed(result)) return result;
      isInDoubt ||= mayTakeEffect(result) && mayBeInDoubt(request);
      const { code } = result.failure;
      let failure: Failed | undefined = result;
      if (code === "forgotten") {
        const isBehind = (sinceOf(request) ?? Infinity) < this.#committed;
        failure = isBehind ? undefined : yield* this.#tick(deadline);
        if (operationIdOf(request) !== undefined)
          failure ??= failed({ code, mayTakeEffect: false, index: this.#committed });
      } else if (code === "elsewhere") {
        yield { at: Math.min(extended(host, deadline), host.now + Math.min(RETRY_MS_MAX, attempt * RETRY_MS)) };
        failure = yield* this.#refreshed(deadline);
      }
      if (host.now >= extended(host, deadline)) failure ??= this.#parts.timedOut();
      if (failure !== undefined) return withEffect(failure, isInDoubt);
    }
  }

  /** Advances the log of group 0, so that the caller's next write has a stamp that no partition has seen. */
  *#tick(deadline: Millis): Task<Failed | undefined> {
    const request = { kind: "partition", step: { type: "tick" }, operation: randomId(this.#host) } as const;
    const result = yield* call<"written">(this.#host, 0, request, deadline);
    if (isFailed(result)) return result;
    this.#committed = result.report.index;
    return undefined;
  }

  *#attempt(request: TableRequest, deadline: Millis, isFresh: boolean): Task<TableResult> {
    const [host, { routes }] = [this.#host, this];
    if (request.kind === "plan-recovery") return yield* planRecovery(host, this.#parts.groups(), deadline);
    if (request.kind === "recover") return yield* recover(host, request.plan, deadline);
    if (request.kind === "define" || request.kind === "drop" || request.kind === "restore-tables")
      return yield* this.#changeSettings(request, deadline);
    if (request.kind === "export" && request.group !== undefined)
      return yield* call(host, ...directTo(request.group, request), deadline);
    if (request.kind === "export") return yield* takeSnapshots(host, request, routes, deadline);
    // An empty read makes every group elect a leader; see `client/store/tables/spare-seats.ts`.
    if (request.kind === "get" && request.keys.length === 0)
      return (yield* callAll(host, [MAIN, ...routes.all].map(probeOf), deadline))[0]!;
    const tables = touchedBy(request).flatMap(({ table }) => listed(routes.catalog, table) ?? []);
    // A recovery from a corrupt copy may have lost a table's settings, but not its place in the catalog.
    const lost = tables.find(({ name }) => routes.view.at(settingsAddress(name)) === undefined);
    if (lost !== undefined) return isFresh ? failed({ code: "no-table", table: lost.name }) : ELSEWHERE;
    if (tables.some(({ partitions, isDropped }) => isDropped || partitions.length === 0)) return ELSEWHERE;
    if (tables.length > 0) {
      const spelled = yield* withStoredKeys(host, request, routes, deadline);
      if ("outcome" in spelled) return spelled;
      request = spelled;
      if (writesItems(request)) return yield* this.#write(request, deadline);
      if (request.kind === "get") return yield* this.#get(request, deadline);
      if (request.kind === "changes")
        return yield* this.#changes.read(request, routes.of(request.table), deadline, isFresh);
      if (isPage(request)) return yield* readPage(host, request, routes, deadline);
      if (request.kind === "restore-items" && request.items.length > 0)
        return yield* restoreItems(host, request, routes, deadline);
    }
    return yield* call(host, ...routed(tables[0] ? routes.of(tables[0].name)[0]! : MAIN, request), deadline);
  }

  #write(request: WritesRequest, deadline: Millis): Task<TableResult> {
    const division = this.routes.divide(request.writes);
    // The home group relies on `since` to refuse a commit whose abort it has forgotten.
    if (division.length > 1)
      return transact(
        this.#host,
        { ...request, since: request.since ?? this.#committed },
        division,
        deadline,
        this.routes.view,
      );
    return call(this.#host, ...routed(division[0]![0], request), deadline);
  }

  #get(request: RequestOf<"get">, deadline: Millis): Task<TableResult> {
    const division = this.routes.divide(checksOf(request));
    if (division.length === 1) return call(this.#host, ...routed(division[0]![0], request), deadline);
    return readSnapshot(this.#host, request, division, this.#committed, deadline);
  }

  /** Changes the settings in group 0, and succeeds once all groups of the tables have them, or are dropped. */
  *#changeSettings(request: RequestOf<"define" | "drop" | "restore-tables">, deadline: Millis): Task<TableResult> {
    const host = this.#host;
    const result = yield* call<"written">(host, ...routed(MAIN, request), deadline);
    if (isFailed(result)) return result;
    const unread = yield* this.#refreshed(deadline);
    if (unread !== undefined) return withEffect(unread, true);
    const { routes } = this;
    const names =
      request.kind === "restore-tables"
        ? request.tables.map(({ name, typed }) => (typed ? "" : name))
        : [request.table];
    const tables = names.flatMap((name) => listed(routes.catalog, name) ?? []);
    const probes = tables.flatMap(({ name }) => routes.of(name).map(probeOf));
    const failure = (yield* callAll(host, probes, deadline)).find(isFailed);
    if (failure !== undefined || tables.some(({ partitions, isDropped }) => isDropped || partitions.length === 0))
      return withEffect(failure ?? ELSEWHERE, true);
    if (request.kind !== "restore-tables" || result.items[0]?.text === undefined) return result;
    // Group 0 has no items of a partitioned table, so it cannot know whether that table is empty.
    const outcomes = JSON.parse(result.items[0].text) as { isEmpty: boolean }[];
    for (const { name: table } of tables) {
      const scan = { kind: "scan", table, limit: 1, isEventual: false } as const;
      const scans = routes.of(table).map((target) => routed(target, scan, { isFree: true }));
      const pages = allOrFailure(yield* callAll<"read">(host, scans, deadline));
      if (!Array.isArray(pages)) return withEffect(pages, true);
      outcomes[names.indexOf(table)]!.isEmpty = pages.every(({ items }) => items.length === 0);
    }
    return { ...result, items: [{ version: 0, text: JSON.stringify(outcomes) }] };
  }
}
