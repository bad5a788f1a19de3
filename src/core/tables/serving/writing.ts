/** Evaluates every kind of write into a log entry, and turns that entry into the reply once it is committed. */

import type { Millis } from "../../protocol/identifiers.ts";
import { batchEntry, batchResult } from "../plain/batch.ts";
import type { Meter } from "../capacity/meter.ts";
import { chargeWrite } from "../capacity/plain-units.ts";
import { define } from "../plain/define.ts";
import { drop } from "../plain/drop.ts";
import { entryOf, replyIn } from "./dynamodb-engine.ts";
import { type Entry, INVALID, type Outcome, type Row, WRITTEN, foundIn, rowWeight } from "../rows/entry.ts";
import { Refused, decide } from "../plain/item.ts";
import { leftRows } from "../recovery/left-behind.ts";
import { isBookkeeping, ownWrites, transactionEntry, transactionResult } from "../partitions/transaction-rows.ts";
import type { Decision, PendingEntries } from "./pending-entries.ts";
import { assertRecordable } from "../point-in-time/history-setting.ts";
import { stage } from "../point-in-time/staged-restore.ts";
import type { ReadRequest } from "./reading.ts";
import type { Replica } from "../raft/replica.ts";
import { isRestore, restore, restoresTyped } from "./restoring.ts";
import type { RowView } from "../rows/row-view.ts";
import { isOfStream } from "../rows/stream-rows.ts";
import { GROUP_BYTES_MAX, type TableRequest, type TableReport, type TableResult } from "../table-request.ts";
import { ruleRow } from "../raft/vote-rule.ts";

export type WriteRequest = Exclude<
  TableRequest,
  ReadRequest | { kind: "archive" | "draw" | "dynamodb-read" | "export" | "plan-recovery" | "resign" }
>;

/** The next entry of the log: the rows that the request writes, or its rejection. `clock` is the time of expiry. */
export function decisionOf(
  request: WriteRequest,
  replica: Replica,
  pending: PendingEntries,
  clock: Millis,
  meter?: Meter,
): Decision {
  const { log } = replica;
  const { view } = pending;
  const index = log.last.index + 1;
  try {
    const decision = evaluate(request, replica, view, index, clock, meter);
    // The locks and decisions of transactions do not count, so that a full table accepts deletes across its groups.
    const written = decision.rows.filter((row) => row[2] === index && !isBookkeeping(row) && !isOfStream(row));
    if (request.kind === "define" || request.kind === "dynamodb-write") assertRecordable(written, replica.host);
    const growth = written.reduce((sum, row) => sum + weightOf(row) - weightOf(view.at(row[0])), 0);
    // Left-behind items and the group's internal settings must fit even when the group is full.
    const reserve = request.kind === "hand-in" ? 2 * GROUP_BYTES_MAX : 0;
    const { bytesMax } = replica;
    const bytes = log.rows.bytes + pending.weight - pending.streamWeight;
    if (growth > 0 && request.kind !== "set-votes" && bytes + growth > bytesMax + reserve)
      throw new Refused({ code: "full", ...(bytesMax !== GROUP_BYTES_MAX && { bytesMax }) });
    if (meter !== undefined && "writes" in request) {
      // The entry of a transaction across groups has intents in place of the resulting rows.
      const { rows } = request.route?.transaction
        ? decide(ownWrites(request), index, view, replica.host.wall, request.kind === "batch")
        : decision;
      chargeWrite(request, rows, view, (budget, units) => meter.add(budget, units));
    }
    return decision;
  } catch (error) {
    if (error instanceof Refused) return { rows: [], failure: error.failure };
    throw error;
  }
}

function evaluate(
  request: WriteRequest,
  { host, group }: Replica,
  view: RowView,
  index: number,
  clock: Millis,
  meter?: Meter,
): Decision {
  if ("writes" in request && request.route?.transaction)
    return transactionEntry(request, group, index, view, host.wall);
  if (request.kind === "write") return decide(request.writes, index, view, host.wall);
  if (request.kind === "batch") return batchEntry(request.writes, index, view, host.wall);
  if (request.kind === "dynamodb-write")
    return entryOf(host.dynamoDb!()!.write(request, { view, index, wall: host.wall, meter }));
  if (request.kind === "define") return define(request.table, request.settings, index, view);
  if (request.kind === "drop") return drop(request.table, request.index, index, view);
  if (request.kind === "stage") return stage(request, index, view, request.target.typed ? host.dynamoDb!() : undefined);
  if (isRestore(request))
    return restore(request, {
      view,
      index,
      wall: host.wall,
      engine: restoresTyped(request) ? host.dynamoDb!() : undefined,
    });
  if (request.kind === "recover" || request.kind === "partition") return { rows: [] };
  if (request.kind === "set-votes") return { rows: [ruleRow(request.rule, index)] };
  return { rows: leftRows(request.items, index, Math.max(clock, host.wall), view) };
}

const weightOf = (row: Row | undefined): number => (typeof row?.[1] === "string" ? rowWeight(row) : 0);

export function resultOfEntry(request: WriteRequest, entry: Entry, report: TableReport): TableResult {
  if (entry.failure !== undefined) return { outcome: "failed", failure: entry.failure };
  if (request.kind === "dynamodb-write") return { outcome: "dynamodb", ...replyIn(entry), report };
  const share = "writes" in request ? transactionResult(entry) : undefined;
  // After a drop, the retry of a transaction across groups may have no coordinator to collect the other items.
  if (share !== undefined && request.route?.transaction === undefined)
    return { outcome: "written", failed: share.failed, refused: share.refused, items: [], report };
  if (share !== undefined) return { outcome: "written", ...share, report };
  if (request.kind === "batch") return { outcome: "written", ...batchResult(entry), report };
  const items =
    request.kind === "hand-in" || request.kind === "stage"
      ? []
      : entry.rows.slice(isRestore(request) ? -1 : 0).map(foundIn);
  return { outcome: "written", failed: entry.failed, items, report };
}

/** The reply to a retry whose entry has been compacted, so that only its outcome is left. */
export function resultOfOutcome(request: WriteRequest, outcome: Outcome | undefined, report: TableReport): TableResult {
  const failed = outcome?.[2] ?? WRITTEN;
  if (failed === INVALID)
    return { outcome: "failed", failure: { code: "invalid", fault: "This operation was refused before" } };
  if (request.kind === "dynamodb-write") return { outcome: "dynamodb", isError: failed >= 0, report };
  if (request.kind === "batch" && failed === WRITTEN) return { outcome: "written", refused: [], items: [], report };
  return { outcome: "written", failed: failed < 0 ? undefined : failed, items: [], report };
}
