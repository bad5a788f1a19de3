/**
 * A recovery or a restore can cost one group its share of a transaction that the others keep, and the lost disk may
 * never return. So each group keeps a **receipt** of its latest transactions. A group that begins a new era asks all
 * groups for an **audit**: each compares its receipts with the operation ids that the others remember, and hands in the
 * items of every incomplete transaction for `leftBehind()`.
 *
 * Both requests are optional fields of the step "tick".
 *
 * Limits: RECEIPTS_WEIGHT_MAX of receipts and GAPS_MAX gaps in each group.
 */

import { list, object } from "../../dynamo/protocol/shapes.ts";
import { REPLY_ADDRESS, hashIn, parseAddress } from "../rows/address.ts";
import { type Row, WRITTEN, batchesOf, rowWeight } from "../rows/entry.ts";
import { firstIndexOf } from "../raft/era.ts";
import * as shapes from "../group-message.ts";
import { keyItem } from "../plain/item.ts";
import { leftPages } from "../recovery/left-behind.ts";
import type { PendingEntries } from "../serving/pending-entries.ts";
import type { Replica } from "../raft/replica.ts";
import { PAGE_WEIGHT } from "../rows/rows.ts";
import { BATCH_ITEMS_MAX, type LeftItem, TRANSACTION_ITEMS_MAX, type TableRequest } from "../table-request.ts";
import { ownerOf } from "./catalog.ts";
import { partitionIn } from "./descriptor.ts";
import { JsonRow } from "./json-row.ts";
import type { LoggedStep, PartitionStep } from "./partition-request.ts";
import { MAIN, Routes, routed } from "./routes.ts";
import { type Task, type Tasks, call, callAll, isFailed, randomId } from "./tasks.ts";
import { RECEIPTS, operationOf } from "./transaction-rows.ts";

/** Enough for about a thousand transactions of two items. */
const RECEIPTS_WEIGHT_MAX = 512 * 1_024;
/** Lets the other groups settle their own histories first. */
const PAUSE_MS = 1_000;
const GAPS_MAX = 8;

type Tick = Extract<PartitionStep, { type: "tick" }>;

/** The last era for which this group has asked all groups for an audit. */
const ANNOUNCED = new JsonRow("announced", shapes.era);
/**
 * For the latest recoveries, the indexes between the last operation that survived and the start of the new era. A step
 * with such an index is lost, which this row still shows after the surviving operation ids have been forgotten.
 */
const GAPS = new JsonRow("gaps", list(GAPS_MAX, object({ era: shapes.era, after: shapes.count, upTo: shapes.count })));
/** Present while this group owes an audit. */
export const AUDIT = new JsonRow("audit", object({}));
const positions = list(BATCH_ITEMS_MAX, shapes.count);

export class Receipts {
  readonly #replica: Replica;
  readonly #pending: PendingEntries;
  /** At least the weight of the stored receipts. */
  #weight = 0;

  /** All entries of earlier leaders must be committed. */
  constructor(replica: Replica, pending: PendingEntries, tasks: Tasks) {
    this.#replica = replica;
    this.#pending = pending;
    this.onAppended(this.#stored());
    for (const task of [this.#evict(), this.#announce(), this.#audit()]) tasks.start(task);
  }

  onAppended(rows: readonly Row[]): void {
    for (const row of rows) if (row[0].startsWith(RECEIPTS)) this.#weight += rowWeight(row);
  }

  /** The rows of a tick's entry. The reply lists the positions of the `sought` steps that this group has lost. */
  rowsOf({ isAudit, sought }: Tick, index: number): Row[] {
    if (isAudit === true) return [AUDIT.row({}, index)];
    if (sought === undefined) return [];
    const lost = [...sought.keys()].filter((i) => this.#hasLost(sought[i]!));
    return [[REPLY_ADDRESS, JSON.stringify(lost), 0, 0]];
  }

  #hasLost({ operation, index, isPrepare }: LoggedStep): boolean {
    const { rows } = this.#replica.log;
    // A home that had lost its decision for a while may have told this participant to abort.
    if (isPrepare && (rows.outcomeOf(operationOf(operation, "finish"))?.[2] ?? WRITTEN) !== WRITTEN) return true;
    if (GAPS.in(rows, this.#pending.rows)?.some(({ after, upTo }) => index > after && index <= upTo)) return true;
    return index > rows.forgottenUpTo && this.#pending.indexOf(operation) !== index;
  }

  #stored(): Row[] {
    return [...this.#pending.view.within(RECEIPTS)].filter(([, text]) => text !== null);
  }

  #delete(rows: readonly Row[]): void {
    for (const run of batchesOf(rows, ([address]) => rowWeight([address, null, 0, 0]), PAGE_WEIGHT))
      this.#pending.append({ rows: run.map(([address]) => [address, null, this.#replica.log.last.index + 1, 0]) });
  }

  #tick(fields: Omit<Tick, "type">): TableRequest {
    return { kind: "partition", step: { type: "tick", ...fields }, operation: randomId(this.#replica.host) };
  }

  *#pause(): Task {
    yield { at: this.#replica.host.now + PAUSE_MS };
  }

  *#evict(): Task {
    for (;;) {
      yield { until: () => this.#weight > 1.125 * RECEIPTS_WEIGHT_MAX };
      const rows = this.#stored().sort((a, b) => a[2] - b[2]);
      this.#weight = rows.reduce((sum, row) => sum + rowWeight(row), 0);
      let count = 0;
      while (this.#weight > RECEIPTS_WEIGHT_MAX) this.#weight -= rowWeight(rows[count++]!);
      this.#delete(rows.slice(0, count));
    }
  }

  /** The first leader of an era runs this before it commits any request. */
  #recordGap(): void {
    const { log, era } = this.#replica;
    const gaps = GAPS.in(log.rows, this.#pending.rows) ?? [];
    if (firstIndexOf(era) === 0 || gaps.at(-1)?.era === era) return;
    const gap = { era, after: log.rows.lastOperationIndex, upTo: log.commitIndex };
    this.#pending.append({ rows: [GAPS.row([...gaps, gap].slice(-GAPS_MAX), log.last.index + 1)] });
  }

  *#announce(): Task {
    const { host, log, era } = this.#replica;
    // A partition that has lost everything, even its era, looks like a new one as soon as it has its range again.
    if (this.#replica.group !== 0 && partitionIn(log.rows) === undefined)
      this.#pending.append({ rows: [ANNOUNCED.row("", log.last.index + 1)] });
    this.#recordGap();
    const announced = ANNOUNCED.in(log.rows, this.#pending.rows);
    if (announced === undefined ? firstIndexOf(era) === 0 : announced === era) return;
    for (const asked = new Set<number>(); ;) {
      yield* this.#pause();
      const catalog = yield* call<"rows">(host, 0, { kind: "catalog", isEventual: false });
      if (isFailed(catalog)) continue;
      const groups = [MAIN, ...new Routes(catalog.rows).all].flatMap(({ group }) => (asked.has(group) ? [] : group));
      const results = yield* callAll(
        host,
        groups.map((group) => [group, this.#tick({ isAudit: true })]),
      );
      for (const [i, result] of results.entries()) if (!isFailed(result)) asked.add(groups[i]!);
      if (!results.some(isFailed)) break;
    }
    this.#pending.append({ rows: [ANNOUNCED.row(era, log.last.index + 1)] });
  }

  *#audit(): Task {
    const due = (): Row | undefined => {
      const row = this.#pending.rows.get(AUDIT.address) ?? this.#replica.log.rows.get(AUDIT.address);
      return row?.[1] === null ? undefined : row;
    };
    for (;;) {
      yield { until: () => due() !== undefined };
      const request = due()!;
      // An unavailable group must not delay what the others have to say.
      const done = new Set([this.#replica.group]);
      for (let isOpen = true; isOpen && due() === request;) {
        yield* this.#pause();
        const catalog = yield* call<"rows">(this.#replica.host, 0, { kind: "catalog", isEventual: false });
        if (isFailed(catalog)) continue;
        const routes = new Routes(catalog.rows);
        isOpen = false;
        const receipts = this.#stored().flatMap((row) => {
          const { steps = [], addresses = [] } = shapes.parsed(shapes.receipt, row[1]) ?? {};
          const all = steps.flatMap((step) => [step, ...inheritedSteps(routes, step, addresses)]);
          return all.map((step) => ({ row, step, addresses }));
        });
        for (const group of new Set(receipts.map(({ step }) => step.group))) {
          if (done.has(group) || this.#replica.host.partitions!.isRetired(group)) continue;
          const ofGroup = receipts.filter(({ step }) => step.group === group);
          if (yield* this.#compare(ofGroup, routes)) done.add(group);
          else isOpen = true;
        }
      }
      if (due() === request) this.#delete([request]);
    }
  }

  /** Names the items of the transactions whose steps their group has lost. Returns false if that must be repeated. */
  *#compare(
    receipts: readonly { row: Row; step: LoggedStep; addresses: readonly string[] }[],
    routes: Routes,
  ): Task<boolean> {
    for (const run of batchesOf(receipts, () => 1, BATCH_ITEMS_MAX)) {
      const request = this.#tick({ sought: run.map(({ step }) => step) });
      const reply = yield* call<"written">(this.#replica.host, run[0]!.step.group, request);
      if (isFailed(reply)) return false;
      const torn = (shapes.parsed(positions, reply.items[0]?.text) ?? []).flatMap((position) => run[position] ?? []);
      if (torn.length === 0) continue;
      if (!(yield* this.#handIn(new Set(torn.flatMap(({ addresses }) => addresses)), routes))) return false;
      this.#delete(torn.map(({ row }) => row));
    }
    return true;
  }

  /** Nobody has the lost states, so the items are listed as they are now. */
  *#handIn(addresses: ReadonlySet<string>, routes: Routes): Task<boolean> {
    const { host } = this.#replica;
    const listed = yield* call<"tables">(host, 0, { kind: "tables", isEventual: false });
    if (isFailed(listed)) return false;
    const keys = [...addresses].map(parseAddress).flatMap(({ table, key }) => {
      const settings = listed.tables.find(({ name, typed }) => name === table && !typed)?.settings;
      return settings === undefined ? [] : { table, key, item: keyItem(settings, key) };
    });
    // A table that has just been created again has no partition yet.
    if (keys.some(({ table }) => routes.of(table).length === 0)) return false;
    let hasNamed = false;
    for (const run of batchesOf(keys, () => 1, TRANSACTION_ITEMS_MAX)) {
      const reads = yield* callAll<"read">(
        host,
        run.map(({ table, item }) => {
          const get = { kind: "get", keys: [{ table, key: item }], isEventual: false } as const;
          // A table with a small capacity would throttle some of these reads in every attempt.
          return routed(routes.owner(table, item), get, { isFree: true });
        }),
      );
      const items: LeftItem[] = [];
      for (const [i, read] of reads.entries()) {
        // The table has been dropped, or created again with other keys.
        if (isFailed(read) && ["invalid", "no-table"].includes(read.failure.code)) continue;
        if (isFailed(read)) return false;
        const [{ table, key }, { version, text }] = [run[i]!, read.items[0]!];
        const item = shapes.parsed(shapes.deepItem, text) ?? null;
        items.push({ era: read.report.era, table, key, version, item, halfApplied: true });
      }
      for (const page of leftPages(items))
        if (isFailed(yield* call(host, 0, { kind: "hand-in", items: page }))) return false;
      hasNamed ||= items.length > 0;
    }
    if (hasNamed) this.#replica.note("left-behind");
    return true;
  }
}

/** The step in each group to which a later split has moved one of the items. That group continues the same log. */
function inheritedSteps(routes: Routes, step: LoggedStep, addresses: readonly string[]): LoggedStep[] {
  const heirs = addresses.flatMap((address) => {
    const targets = routes.of(parseAddress(address).table);
    const owner = ownerOf(targets, hashIn(address));
    let child = owner;
    // A parent's range begins below those of its children.
    while (child !== undefined && child.parent !== step.group)
      child = targets.find(({ group, from }) => group === child!.parent && from < child!.from);
    // A table's first partition names group 0 as its parent, but has no items from there.
    return step.group !== 0 && child !== undefined && child.bornAt >= step.index ? [owner!.group] : [];
  });
  return [...new Set(heirs)].map((group) => ({ ...step, group }));
}
