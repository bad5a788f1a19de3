/**
 * Brings a partition's group and the catalog into agreement. The group reports its splits, and then takes its range and
 * its table's settings from the catalog.
 */

import { count } from "../group-message.ts";
import { firstIndexOf } from "../raft/era.ts";
import { END } from "../rows/address.ts";
import type { Row } from "../rows/entry.ts";
import { changedAfter, leftPages } from "../recovery/left-behind.ts";
import type { PendingEntries } from "../serving/pending-entries.ts";
import type { Replica } from "../raft/replica.ts";
import type { LeftItem } from "../table-request.ts";
import { groupsOf, isRetired, ownerOf, withReport } from "./catalog.ts";
import { DESCRIPTOR, partitionIn } from "./descriptor.ts";
import { orderOf } from "./founding.ts";
import { JsonRow } from "./json-row.ts";
import type { OpenTransactions } from "./open-transactions.ts";
import type { PartitionStep, SplitReport } from "./partition-request.ts";
import { Routes, copiedAddresses, probeOf } from "./routes.ts";
import { STAMPS, afterRecovery, firstStamps, localSince } from "./stamps.ts";
import { committed } from "./table-lifecycle.ts";
import { type Task, call, isFailed, randomId } from "./tasks.ts";

/**
 * Present while the group has items that a split in another history has taken from its range. Those that changed after
 * this index are not in the new group.
 */
const UNMOVED = new JsonRow("unmoved", count);

export class CatalogSync {
  readonly #replica: Replica;
  readonly #pending: PendingEntries;
  readonly #open: OpenTransactions;
  #reports = 0;

  constructor(replica: Replica, pending: PendingEntries, open: OpenTransactions) {
    this.#replica = replica;
    this.#pending = pending;
    this.#open = open;
  }

  /** Returns the catalog that the group now agrees with, or undefined after a failure. No split may be in progress. */
  *run(wanted?: SplitReport["wanted"]): Task<Routes | undefined> {
    const { host, log, group } = this.#replica;
    const ownOrder = orderOf(this.#replica, this.#reports++);
    for (;;) {
      const latestStamp = STAMPS.in(log.rows)?.at(-1)?.upTo ?? 0;
      const read = yield* call<"rows">(host, 0, { kind: "catalog", isEventual: false });
      if (isFailed(read)) return undefined;
      const routes = new Routes(read.rows);
      const table = routes.catalog.tables.find((each) => groupsOf(each).some((listed) => listed.group === group));
      if (table === undefined) return (yield* this.#giveUp(routes)) ? routes : undefined;
      const children = partitionIn(log.rows)?.children ?? [];
      // A group that has lost everything may have a lesser era now, and must still give up the splits of the lost one.
      const lost = partitionIn(log.rows) === undefined ? table.reserved.filter(({ parent }) => parent === group) : [];
      const order = [ownOrder, ...lost.map((each) => `${each.order}+`)].sort().at(-1)!;
      const report = { table: table.name, parent: group, order, children, wanted };
      if (withReport(routes.catalog, report) === routes.catalog) {
        this.#adopt(routes, table.name, table.isDropped, read.report.index);
        if (latestStamp > read.report.index) this.#dropLostStamps(read.report.index);
        return routes;
      }
      if (!(yield* this.#tell({ type: "report", ...report }))) return undefined;
    }
  }

  *#tell(step: PartitionStep): Task<boolean> {
    const { host } = this.#replica;
    return !isFailed(yield* call(host, 0, { kind: "partition", step, operation: randomId(host) }));
  }

  #adopt(routes: Routes, table: string, isSealed: boolean, mainIndex: number): void {
    const { log, era, group } = this.#replica;
    const targets = routes.of(table);
    const own = targets.find((each) => each.group === group);
    // The group is only reserved, so its parent has not finished the split yet.
    if (own === undefined) return;
    const index = log.last.index + 1;
    const { from, slot, route } = own;
    const [tabs, children] = [partitionIn(log.rows)?.tabs ?? [], targets.filter(({ parent }) => parent === group)];
    // Children are listed in the order of their splits, which is the order in which the catalog can accept them.
    const range = { table, from, slot, tabs, children: children.reverse(), count: targets.length };
    const rows = [
      DESCRIPTOR.row({ ...range, ...route, isSealed, wasListed: true, era }, index),
      ...copiedAddresses(table).map((address): Row => [address, routes.view.at(address)?.[1] ?? null, index, 0]),
    ].filter(([address, text]) => (log.rows.get(address)?.[1] ?? null) !== text);
    if (partitionIn(log.rows)?.era !== era)
      rows.push(STAMPS.row(afterRecovery(STAMPS.in(log.rows, this.#pending.rows) ?? [], mainIndex), index));
    const before = partitionIn(log.rows);
    if (before !== undefined && route.to < before.to) {
      const births = children.filter((child) => child.from < before.to).map(({ bornAt }) => bornAt);
      rows.push(UNMOVED.row(Math.min(index, firstIndexOf(era) || index, ...births), index));
    }
    if (rows.length > 0) this.#pending.append({ rows });
  }

  /**
   * Group 0 was restored to an index below this group's latest stamp. New writes would share that stamp's old position,
   * and once that is forgotten, all of them would be rejected until group 0 had caught up.
   */
  #dropLostStamps(mainIndex: number): void {
    const { log } = this.#replica;
    if (localSince(STAMPS.in(log.rows, this.#pending.rows) ?? [], mainIndex + 1) >= log.rows.forgottenUpTo) return;
    this.#pending.append({ rows: [STAMPS.row(firstStamps(mainIndex + 1), log.last.index + 1)] });
  }

  /** Whether `handInUnmoved` must succeed before the items beyond the range are deleted. */
  get hasUnmoved(): boolean {
    return UNMOVED.in(this.#replica.log.rows, this.#pending.rows) !== undefined;
  }

  *handInUnmoved(): Task<boolean> {
    const { log, era } = this.#replica;
    yield* committed(this.#replica);
    const own = partitionIn(log.rows)!;
    const items = changedAfter(log, era, UNMOVED.in(log.rows)!, { ...own, from: own.to, to: END });
    if (!(yield* this.#handIn(items))) return false;
    if (items.length > 0) this.#replica.note("left-behind");
    this.#pending.append({ rows: [[UNMOVED.address, null, log.last.index + 1, 0]] });
    return true;
  }

  *#handIn(all: readonly LeftItem[]): Task<boolean> {
    for (const items of leftPages(all))
      if (isFailed(yield* call(this.#replica.host, 0, { kind: "hand-in", items }))) return false;
    return true;
  }

  /** The catalog has lost this group. If its parent does not report it again, its items are left behind. */
  *#giveUp(routes: Routes): Task<boolean> {
    const { host, log, era, group } = this.#replica;
    const descriptor = partitionIn(log.rows);
    if (isRetired(routes.catalog, group, descriptor?.wasListed === true ? era : undefined)) return true;
    if (descriptor !== undefined) {
      const owner = ownerOf(routes.of(descriptor.table), descriptor.from);
      if (owner !== undefined && isFailed(yield* call(host, ...probeOf(owner)))) return false;
      if (!descriptor.isSealed)
        this.#pending.append({ rows: [DESCRIPTOR.row({ ...descriptor, isSealed: true }, log.last.index + 1)] });
      yield* committed(this.#replica);
      if (this.#open.intents + this.#open.decisions > 0) return false;
      if (!(yield* this.#handIn(changedAfter(log, era, 0)))) return false;
      this.#replica.note("left-behind");
    }
    // A node that the recovery has not reached may have a newer copy.
    const isRecovered = descriptor === undefined || firstIndexOf(era) > 0;
    return yield* this.#tell({ type: "retire", group, ...(isRecovered && { era }) });
  }
}
