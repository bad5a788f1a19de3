/**
 * Decides at a leader whether a request may be served now, must wait for a lock, a split or an export, or was routed by
 * an outdated catalog. It also runs the leader's background work. In group 0 it exists only once there is a catalog.
 */

import type { Millis } from "../../dynamo/protocol/identifiers.ts";
import { addressOf, hashIn } from "../rows/address.ts";
import { firstIndexOf } from "../raft/era.ts";
import { deepItem, parsed } from "../group-message.ts";
import { settingsAddress } from "../plain/item.ts";
import type { Decision, PendingEntries } from "../serving/pending-entries.ts";
import type { Replica } from "../raft/replica.ts";
import type { Rows } from "../rows/rows.ts";
import {
  type WritesRequest,
  has,
  isPoll,
  isRead,
  isWrite,
  operationIdOf,
  sinceOf,
  writesItems,
} from "../request-kinds.ts";
import type { TableRequest, TableResult } from "../table-request.ts";
import { CATALOG, catalogIn, groupsOf, listed, withHandedIn, withReport, withRetired } from "./catalog.ts";
import { needsRouter } from "./needs-router.ts";
import { DESCRIPTOR, isRoutedTo, partitionIn } from "./descriptor.ts";
import { checkEntry, checkPartitions } from "./invariants.ts";
import { OpenTransactions } from "./open-transactions.ts";
import type { PartitionStep } from "./partition-request.ts";
import { Receipts } from "./receipts.ts";
import { addressIn } from "./routes.ts";
import { Splitter } from "./splitter.ts";
import { StalledLocks } from "./stalled-locks.ts";
import { STAMPS, localSince, withStamp } from "./stamps.ts";
import { manageTables } from "./table-lifecycle.ts";
import { ELSEWHERE, Tasks, failed } from "./tasks.ts";
import { RECEIPTS, finishRows, isPrepare, operationOf, ownItems, ownWrites, resolution } from "./transaction-rows.ts";

/** How long an export may hold back writes, and how long an ended hold is remembered so that it cannot begin again. */
const HOLD_MS = 3_000;
const HOLD_REMEMBERED_MS = 60_000;
/** A read of a whole range holds back new locks for this long, so that a stream of transactions cannot starve it. */
const PRIORITY_MS = 500;
const READ_WEIGHT = 0.25;

interface Waiting {
  /** The addresses of the request's items, or the common prefix of those in its range. */
  readonly scope: readonly string[] | string;
  hasWaited: boolean;
}

export class Gate {
  readonly #replica: Replica;
  readonly #pending: PendingEntries;
  readonly #tasks = new Tasks();
  readonly #open: OpenTransactions;
  readonly #receipts: Receipts;
  readonly #stalled: StalledLocks;
  readonly #splitter: Splitter | undefined;
  readonly #waiting = new WeakMap<TableRequest, Waiting>();
  /** The time at which each export's hold ends. */
  readonly #holds = new Map<string, Millis>();
  /** The holds that did not wait for uncommitted entries, because the disk fails. They end when it recovers. */
  readonly #heldByDisk = new Set<string>();
  #priorityUntil: Millis = 0;
  #isPaused = false;

  /** All entries of earlier leaders must be committed. */
  constructor(replica: Replica, pending: PendingEntries, isCopied: (index: number) => boolean) {
    this.#replica = replica;
    this.#pending = pending;
    this.#open = new OpenTransactions(replica, pending, this.#tasks, isCopied);
    this.#receipts = new Receipts(replica, pending, this.#tasks);
    this.#stalled = new StalledLocks(replica, pending, this.#tasks, (step) => {
      const decision = this.decisionOf(step);
      this.onAppended(decision);
      return decision;
    });
    this.#splitter = replica.group === 0 ? undefined : new Splitter(replica, pending, this.#open);
    this.#tasks.start(this.#splitter?.run() ?? manageTables(replica, pending, this.#tasks));
  }

  get wakeAt(): Millis {
    const ends = [this.#priorityUntil, ...this.#holds.values()].filter((at) => at > this.#replica.host.now);
    return Math.min(this.#isPaused ? Infinity : this.#tasks.wakeAt, ...ends);
  }

  /** Background work appends entries, so it pauses during a leadership transfer. */
  advance(isTransferring: boolean): void {
    const { now } = this.#replica.host;
    this.#isPaused = isTransferring;
    if (!isTransferring) this.#tasks.advance(now);
    if (this.#open.intents === 0) this.#priorityUntil = 0;
    for (const [id, until] of this.#holds) if (now > until + HOLD_REMEMBERED_MS) this.#holds.delete(id);
    for (const id of this.#heldByDisk) {
      if (this.#replica.disk.isFailing && this.#holds.has(id)) continue;
      this.#heldByDisk.delete(id);
      this.#holds.set(id, now);
    }
  }

  /** Returns a result that ends the request, or undefined if the request may be served in this step. */
  admit(request: TableRequest): TableResult | "wait" | undefined {
    const pending = this.#pending;
    const { route } = request;
    const operation = operationIdOf(request);
    if (route !== undefined && operation !== undefined && pending.indexOf(operation) !== undefined) return undefined;
    // The transaction was aborted while this request was on its way.
    const abort = route?.transaction && operationOf(route.transaction.id, isPrepare(request) ? "finish" : "resolve");
    if (abort !== undefined && pending.indexOf(abort) !== undefined) return ELSEWHERE;
    return this.#splitter === undefined ? this.#admitToMain(request) : this.#admitToPartition(request, this.#splitter);
  }

  /** See `Splitter.copiedAt`. */
  get copiedAt(): Millis {
    return this.#splitter?.copiedAt ?? -Infinity;
  }

  get locks(): ReadonlySet<string> {
    return this.#open.locks;
  }

  /** The rows that an admitted read must see. */
  get rows(): Rows {
    return this.#stalled.rows;
  }

  /** A transaction may renew the item that it has locked, and a split's new group would delete its copy again. */
  mayExpire(address: string): boolean {
    const frozenFrom = this.#splitter?.frozenFrom;
    const isMoving = frozenFrom !== undefined && hashIn(address) >= frozenFrom;
    return !isMoving && !this.locks.has(address);
  }

  /** An index of this group from before the first attempt of a write. */
  sinceOf(since: number): number {
    return this.#splitter === undefined || since === Infinity ? since : localSince(this.#stamps, since);
  }

  /** A write with this stamp was rejected as forgotten. A later stamp may be from a history that group 0 has lost. */
  onForgotten(stamp: number): void {
    const latest = this.#stamps.at(-1);
    if (this.#splitter === undefined || latest === undefined || stamp >= latest.upTo) return;
    this.#splitter.isSyncDue ||= latest.after < this.#replica.log.rows.forgottenUpTo;
  }

  /** Must precede the evaluation of a write, because it may append an entry. */
  recordStamp(request: TableRequest): void {
    const { log, host } = this.#replica;
    const stamp = request.kind === "partition" ? request.stamp : sinceOf(request);
    if (stamp === undefined || this.sinceOf(stamp) < Infinity) return;
    const stamps = withStamp(this.#stamps, stamp, log.last.index, host.operationsMax);
    this.#pending.append({ rows: [STAMPS.row(stamps, log.last.index + 1)] });
  }

  onAppended({ rows }: Decision): void {
    const { log } = this.#replica;
    checkEntry(rows, log.last.index, {
      descriptor: partitionIn(log.rows),
      locks: this.locks,
      frozenFrom: this.#splitter?.frozenFrom,
      hasOperation: (operation) => this.#pending.indexOf(operation) !== undefined,
    });
    this.#open.onAppended(rows);
    this.#receipts.onAppended(rows);
  }

  /** The entry for an internal step. These steps free space and locks, so no size limit applies to them. */
  decisionOf(step: PartitionStep): Decision {
    const { log, host } = this.#replica;
    const [{ view }, index] = [this.#pending, log.last.index + 1];
    const answer = (isYes: boolean): Decision => ({ rows: [], failed: isYes ? undefined : 0 });
    if (step.type === "finish") {
      const rows = finishRows(step.id, step.commits, index, view);
      if (rows.length > 0 && step.receipt !== undefined) rows.push([RECEIPTS + step.id, step.receipt, index, 0]);
      return { ...answer(step.commits), rows };
    }
    if (step.type === "resolve") return resolution(view, step.id);
    if (step.type === "tick") return { rows: this.#receipts.rowsOf(step, index) };
    if (step.type === "release") {
      const until = this.#holds.get(step.id) ?? 0;
      this.#holds.set(step.id, host.now);
      return answer(host.now < until);
    }
    const catalog = catalogIn(view);
    let next = step.type === "report" ? withReport(catalog, step) : catalog;
    if (step.type === "retire" && catalog.tables.flatMap(groupsOf).every(({ group }) => group !== step.group))
      next = step.era === undefined ? withRetired(catalog, [step.group]) : withHandedIn(catalog, step.group, step.era);
    for (const { partitions } of next.tables) checkPartitions(partitions);
    return { rows: next === catalog ? [] : [CATALOG.row(next, index)] };
  }

  get #stamps() {
    return STAMPS.in(this.#replica.log.rows, this.#pending.rows) ?? [];
  }

  #admitToMain(request: TableRequest): TableResult | undefined {
    const latest = catalogIn(this.#pending.view);
    const catalogs = [latest, CATALOG.in(this.#replica.log.rows) ?? latest];
    if (catalogs.some((catalog) => needsRouter(request, catalog))) return ELSEWHERE;
    if (writesItems(request) && (this.#mayPrecedeDrop(request, latest.droppedAt) || this.#mayPrecedeRecovery(request)))
      return failed({ code: "forgotten", mayTakeEffect: false, index: this.#replica.log.commitIndex });
    const isDropping =
      (request.kind === "define" || request.kind === "drop") && listed(latest, request.table)?.isDropped === true;
    return isDropping ? ELSEWHERE : undefined;
  }

  /** Whether a group of a dropped table may have committed this write, and taken its operation id along. */
  #mayPrecedeDrop(request: WritesRequest, droppedAt: number): boolean {
    const { since = Infinity, operation } = request;
    if (since >= droppedAt || this.#pending.indexOf(operation) !== undefined) return false;
    return ownWrites(request).some(
      ({ table }) => (this.#pending.view.at(settingsAddress(table))?.[2] ?? Infinity) > since,
    );
  }

  /** Whether a recovery may have lost this group's share of the transaction, while other groups have kept theirs. */
  #mayPrecedeRecovery({ route, since = Infinity, operation }: WritesRequest): boolean {
    if (route?.transaction === undefined || this.#pending.indexOf(operation) !== undefined) return false;
    return since < firstIndexOf(this.#replica.era);
  }

  #admitToPartition(request: TableRequest, splitter: Splitter): TableResult | "wait" | undefined {
    const { log, era } = this.#replica;
    // Internal steps, recoveries and the pages of an export's snapshot do not depend on the range.
    if (request.route === undefined) return undefined;
    if (splitter.isTrimming || this.#pending.rows.has(DESCRIPTOR.address)) return "wait";
    const descriptor = partitionIn(log.rows);
    if (descriptor === undefined || !isRoutedTo(descriptor, request, era)) {
      splitter.isSyncDue = true;
      return ELSEWHERE;
    }
    if (request.kind === "get" && request.keys.length === 0)
      return descriptor.isSealed && this.#open.intents + this.#open.decisions > 0 ? "wait" : undefined;
    if (descriptor.isSealed) return ELSEWHERE;
    if (request.kind === "partition" || isPoll(request)) return undefined;
    return this.#mustWait(request, splitter) ? "wait" : undefined;
  }

  #mustWait(request: TableRequest, splitter: Splitter): boolean {
    const { now } = this.#replica.host;
    const { locks, intents } = this.#open;
    if (request.kind === "export") {
      if (!this.#holds.has(request.id)) this.#holds.set(request.id, now + HOLD_MS);
      const { isFailing } = this.#replica.disk;
      if (isFailing) this.#heldByDisk.add(request.id);
      return now < this.#holds.get(request.id)! && (intents > 0 || (this.#pending.weight > 0 && !isFailing));
    }
    const waiting = this.#waiting.get(request) ?? this.#arrive(request, splitter);
    const { scope } = waiting;
    const isTouched = (address: string): boolean =>
      typeof scope === "string" ? address.startsWith(scope) : scope.includes(address);
    if (this.#replica.disk.isFailing && isRead(request))
      return [...locks].some(isTouched) && !this.#stalled.mayPass(request);
    if (typeof scope === "string") {
      const isLocked = [...locks].some(isTouched);
      if (isLocked && !waiting.hasWaited) [waiting.hasWaited, this.#priorityUntil] = [true, now + PRIORITY_MS];
      return isLocked;
    }
    if (scope.some((address) => locks.has(address))) return true;
    if (isRead(request)) return false;
    if ([...this.#holds.values()].some((until) => now < until)) return true;
    const { frozenFrom } = splitter;
    if (isPrepare(request)) return frozenFrom !== undefined || now < this.#priorityUntil;
    return frozenFrom !== undefined && scope.some((address) => hashIn(address) >= frozenFrom);
  }

  #arrive(request: TableRequest, { sampler }: Splitter): Waiting {
    const waiting = { scope: this.#scopeOf(request), hasWaited: false };
    const weight = isWrite(request) ? 1 : READ_WEIGHT;
    for (const address of [waiting.scope].flat()) if (address !== "") sampler.record(address, weight);
    this.#waiting.set(request, waiting);
    return waiting;
  }

  #scopeOf(request: TableRequest): Waiting["scope"] {
    const { view } = this.#pending;
    if (has(request, "access", "keys"))
      return ownItems(request).flatMap(({ table, item = {} }) => addressIn(view, table, item) ?? []);
    if (request.kind === "restore-items")
      return request.items.flatMap((text) => addressIn(view, request.target.name, parsed(deepItem, text) ?? {}) ?? []);
    return request.kind === "query" && request.index === undefined ? addressOf(request.table, [request.partition]) : "";
  }
}
