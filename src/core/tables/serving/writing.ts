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
import type { ReadAsk } from "./reading.ts";
import type { Replica } from "../raft/replica.ts";
import { isRestore, restore, restoresTyped } from "./restoring.ts";
import type { RowView } from "../rows/row-view.ts";
import { GROUP_BYTES_MAX, type TableAsk, type TableReport, type TableResult } from "../table-request.ts";
import { ruleRow } from "../raft/vote-rule.ts";

export type WriteAsk = Exclude<
  TableAsk,
  ReadAsk | { kind: "archive" | "draw" | "dynamodb-read" | "export" | "plan-recovery" | "resign" }
>;

/** The next entry of the log: the rows that the request writes, or its rejection. `clock` is the time of expiry. */
export function decisionOf(
  ask: WriteAsk,
  replica: Replica,
  pending: PendingEntries,
  clock: Millis,
  meter?: Meter,
): Decision {
  const { log } = replica;
  const { view } = pending;
  const index = log.last.index + 1;
  try {
    const decision = evaluate(ask, replica, view, index, clock, meter);
    // The locks and decisions of transactions do not count, so that a full table accepts deletes across its groups.
    const written = decision.rows.filter((row) => row[2] === index && !isBookkeeping(row));
    if (ask.kind === "define" || ask.kind === "dynamodb-write") assertRecordable(written, replica.host);
    const growth = written.reduce((sum, row) => sum + weightOf(row) - weightOf(view.at(row[0])), 0);
    // Left-behind items and the group's internal settings must fit even when the group is full.
    const reserve = ask.kind === "hand-in" ? 2 * GROUP_BYTES_MAX : 0;
    const { bytesMax } = replica;
    if (growth > 0 && ask.kind !== "set-votes" && log.rows.bytes + pending.weight + growth > bytesMax + reserve)
      throw new Refused({ code: "full", ...(bytesMax !== GROUP_BYTES_MAX && { bytesMax }) });
    if (meter !== undefined && "writes" in ask) {
      // The entry of a transaction across groups has intents in place of the resulting rows.
      const { rows } = ask.route?.transaction
        ? decide(ownWrites(ask), index, view, replica.host.wall, ask.kind === "batch")
        : decision;
      chargeWrite(ask, rows, view, (budget, units) => meter.add(budget, units));
    }
    return decision;
  } catch (error) {
    if (error instanceof Refused) return { rows: [], failure: error.failure };
    throw error;
  }
}

function evaluate(
  ask: WriteAsk,
  { host, group }: Replica,
  view: RowView,
  index: number,
  clock: Millis,
  meter?: Meter,
): Decision {
  if ("writes" in ask && ask.route?.transaction) return transactionEntry(ask, group, index, view, host.wall);
  if (ask.kind === "write") return decide(ask.writes, index, view, host.wall);
  if (ask.kind === "batch") return batchEntry(ask.writes, index, view, host.wall);
  if (ask.kind === "dynamodb-write")
    return entryOf(host.dynamoDb!()!.write(ask, { view, index, wall: host.wall, meter }));
  if (ask.kind === "define") return define(ask.table, ask.settings, index, view);
  if (ask.kind === "drop") return drop(ask.table, ask.index, index, view);
  if (ask.kind === "stage") return stage(ask, index, view, ask.target.typed ? host.dynamoDb!() : undefined);
  if (isRestore(ask))
    return restore(ask, { view, index, wall: host.wall, engine: restoresTyped(ask) ? host.dynamoDb!() : undefined });
  if (ask.kind === "recover" || ask.kind === "partition") return { rows: [] };
  if (ask.kind === "set-votes") return { rows: [ruleRow(ask.rule, index)] };
  return { rows: leftRows(ask.items, index, Math.max(clock, host.wall), view) };
}

const weightOf = (row: Row | undefined): number => (typeof row?.[1] === "string" ? rowWeight(row) : 0);

export function resultOfEntry(ask: WriteAsk, entry: Entry, report: TableReport): TableResult {
  if (entry.failure !== undefined) return { outcome: "failed", failure: entry.failure };
  if (ask.kind === "dynamodb-write") return { outcome: "dynamodb", ...replyIn(entry), report };
  const share = "writes" in ask ? transactionResult(entry) : undefined;
  // After a drop, the retry of a transaction across groups may have no coordinator to collect the other items.
  if (share !== undefined && ask.route?.transaction === undefined)
    return { outcome: "written", failed: share.failed, refused: share.refused, items: [], report };
  if (share !== undefined) return { outcome: "written", ...share, report };
  if (ask.kind === "batch") return { outcome: "written", ...batchResult(entry), report };
  const items =
    ask.kind === "hand-in" || ask.kind === "stage" ? [] : entry.rows.slice(isRestore(ask) ? -1 : 0).map(foundIn);
  return { outcome: "written", failed: entry.failed, items, report };
}

/** The reply to a retry whose entry has been compacted, so that only its outcome is left. */
export function resultOfOutcome(ask: WriteAsk, outcome: Outcome | undefined, report: TableReport): TableResult {
  const failed = outcome?.[2] ?? WRITTEN;
  if (failed === INVALID)
    return { outcome: "failed", failure: { code: "invalid", fault: "This operation was refused before" } };
  if (ask.kind === "dynamodb-write") return { outcome: "dynamodb", isError: failed >= 0, report };
  if (ask.kind === "batch" && failed === WRITTEN) return { outcome: "written", refused: [], items: [], report };
  return { outcome: "written", failed: failed < 0 ? undefined : failed, items: [], report };
}
